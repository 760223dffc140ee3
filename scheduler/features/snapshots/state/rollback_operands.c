// SPDX-License-Identifier: Apache-2.0
/* Decides whether the operands of a restore name services or volumes, and explains those that it cannot restore. */
#include <errno.h>

#include "data_only.h"
#include "info.h"
#include "proto/model/restore_operand.h"
#include "rollback_internal.h"

static bool is_saved_volume(const struct rollback *b, const char *operand) {
    for (size_t i = 0; i < b->snap->n_parts; i++)
        if (restore_operand_matches_volume(operand, tenant_bare(b->snap->parts[i]->place->volume)))
            return true;
    return false;
}

static bool is_saved_service(const struct rollback *b, const char *operand) {
    return spec_find(b->spec, operand) && snap_covers(b->snap, operand);
}

/* If a service and a volume have the same name, it means the service, unless the copy has only data and there is no --path. */
static bool means_saved_volume(const struct rollback *b, const char *operand) {
    return is_saved_volume(b, operand) &&
           (!spec_find(b->spec, operand) || (b->snap->data_only && str_empty(b->options->path)));
}

static int fail_mixed(const char *service, const char *volume, struct err *why) {
    return err_say(
        why, -ENOENT,
        "%.64s is a service, and %.100s is a volume; restore them with separate commands", service,
        volume);
}

static int fail_not_saved(const struct rollback *b, const char *operand, struct err *why) {
    const Orlop__Snap *m = b->snap;
    const char *name = restore_operand_volume_name(operand);
    const char *source_kind = m->imported ? "the saved app" : "snapshot";
    const char *source = m->imported ? tenant_bare(m->app) : m->name;

    /* The user may have meant a volume by its key in the Compose file. */
    const Orlop__Volume *v = spec_volume(b->spec, name);
    if (v && is_saved_volume(b, tenant_bare(v->name)))
        return err_say(why, -ENOENT,
                       "%.64s is a volume's key in the Compose file; name it as %s%.100s", name,
                       RESTORE_VOLUME_PREFIX, tenant_bare(v->name));

    const bool is_volume = restore_operand_is_only_volume(operand);
    return err_say(why, -ENOENT, "%s %.64s has no %s '%.100s'%s", source_kind, source,
                   is_volume ? "volume" : "service or volume", name,
                   !is_volume && lacks_definition(b->spec->app) ? "; it has only volumes" : "");
}

int rollback__resolve_operands(struct rollback *b, struct err *why) {
    const char *const *operands = b->options->services;
    b->by_volume = b->options->n_services && means_saved_volume(b, operands[0]);

    for (size_t i = 0; i < b->options->n_services; i++) {
        const bool is_service = is_saved_service(b, operands[i]);
        const bool is_volume = means_saved_volume(b, operands[i]);
        if (b->by_volume ? is_volume : is_service) continue;

        if (is_service) return fail_mixed(operands[i], operands[0], why);
        if (is_volume) return fail_mixed(operands[0], operands[i], why);
        return fail_not_saved(b, operands[i], why);
    }
    return 0;
}
