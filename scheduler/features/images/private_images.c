// SPDX-License-Identifier: Apache-2.0
#include "private_images.h"

#include <errno.h>

#include "bus.pb-c.h"
#include "image_names.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant_image.h"
#include "scheduler/state/policy.h"
#include "state/images.h"

enum { NAMES_PER_TENANT = 100, NAMES_OF_ALL_TENANTS = STATE_IMAGES_MAX / 2 };

static int check_import(const struct state *s, const Orlop__ImageImportRequest *r,
                        const char *stored, struct err *why) {
    const Orlop__ImageName *m;
    size_t own = 0, all = 0;
    if (!*r->name) return err_say(why, -EINVAL, "a tenant's image needs a name");
    if (!stored) return err_say(why, -EINVAL, "'%.100s' is not a valid name for an image", r->name);
    if (images_find(s, stored)) return 0;
    for (size_t i = 0; (m = images_next(s, &i));) {
        all += image_name_is_of_tenant(m->name);
        own += tenant_image_is_of(m->name, r->tenant);
    }
    if (own >= NAMES_PER_TENANT)
        return err_say(why, -EDQUOT, "tenant %s has %zu images; remove one with `orlop image rm`",
                       r->tenant, own);
    return all < NAMES_OF_ALL_TENANTS
               ? 0
               : err_say(why, -ENOSPC, "the limit of %d images for all tenants together is reached",
                         NAMES_OF_ALL_TENANTS);
}

void private_images_import(struct sched *s, struct bus_stream *stream,
                           const Orlop__ImageImportRequest *r) {
    auto_free char *stored = tenant_image_stored_name(r->tenant, r->name);
    const Orlop__Tenant *t = state_tenant(&s->state, r->tenant);
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    struct err why = {0};
    if (check_import(&s->state, r, stored, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    q.tenant = r->tenant;
    q.stored_name = stored;
    q.image_bytes = t->disk_bytes;
    image_names_import(s, stream, &q);
}

/* Works in place, since the name without the tenant is shorter. */
static void strip_tenant_from_name(char *stored) {
    auto_free char *own = tenant_image_name_from_stored(stored);
    snprintf(stored, strlen(stored) + 1, "%s", own ? own : "");
}

static size_t filter_tenant_image_names(const char **names, size_t n, const char *tenant) {
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        if (!tenant_image_is_of(names[i], tenant)) continue;
        strip_tenant_from_name(str_writable(names[i]));
        names[kept++] = names[i];
    }
    return kept;
}

void private_images_filter_list(const ProtobufCMessage *req, ProtobufCMessage *one) {
    const char *tenant = ((const Orlop__ImageListRequest *) (const void *) req)->tenant;
    Orlop__ImageListAnswer *m = (void *) one;
    size_t n = 0;
    for (size_t i = 0; i < m->n_images; i++) {
        Orlop__ImageInfo *image = m->images[i];
        image->n_names = filter_tenant_image_names(image->names, image->n_names, tenant);
        if (image->n_names) m->images[n++] = image;
    }
    m->n_images = n;
}

static void record_removal(struct sched *s, const ProtobufCMessage *req, const ProtobufCMessage *,
                           const char *node) {
    image_names_forget(s, ((const Orlop__ImageRef *) (const void *) req)->name, node);
}

static void filter_removal_response(const ProtobufCMessage *req, ProtobufCMessage *one) {
    Orlop__ImageRemoveAnswer *m = (void *) one;
    m->n_untagged = filter_tenant_image_names(
        m->untagged, m->n_untagged, ((const Orlop__ImageRef *) (const void *) req)->tenant);
}

/* The name must be removable even if its image was lost with a node. */
static bool forget_lost_image(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req, const struct err *why) {
    static const Orlop__ImageRemoveAnswer nothing = ORLOP__IMAGE_REMOVE_ANSWER__INIT;
    const Orlop__ImageName *m =
        images_find(&s->state, ((const Orlop__ImageRef *) (const void *) req)->name);
    if (!m || why->code != -ENOENT) return false;
    image_names_forget(s, m->name, m->node);
    bus_respond_pb(stream, &nothing.base);
    return true;
}

/* Only the name is removed, because another tenant may run the same image. Nodes then evict it like a pulled one. */
void private_images_remove(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r) {
    static const struct fanout_ops kind = {.answer = &orlop__image_remove_answer__descriptor,
                                           .narrow = filter_removal_response,
                                           .done = record_removal,
                                           .nobody = forget_lost_image};
    const Orlop__ImageName *m = images_of_tenant(&s->state, r->tenant, r->name);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    if (!m) {
        bus_fail(stream, -ENOENT, "tenant %s has not imported an image '%.100s'", r->tenant,
                 r->name);
        return;
    }
    q.name = m->name;
    q.tenant = r->tenant;
    q.name_alone = true;
    fanout_all(s, stream, ORLOP__METHOD__IMAGE_REMOVE, &q.base, &kind);
}

bool private_images_resolve(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(r->name, &full, hex, NULL) == 0 && image_name_is_of_tenant(full)) {
        bus_fail(stream, -ENOENT, "no such image: %.100s", r->name);
        return true;
    }
    const Orlop__ImageName *m = images_of_tenant(&s->state, r->tenant, r->name);
    if (!m) return false;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = m->name;
    q.tenant = r->tenant;
    q.known = r->known;
    image_names_resolve(s, stream, &q);
    return true;
}
