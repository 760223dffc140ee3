// SPDX-License-Identifier: Apache-2.0
#include "service_parts.h"

#include "proto/model/data_mount.h"
#include "proto/model/origin.h"
#include "proto/model/revision.h"
#include "scheduler/state/release/content_versions.h"

static Orlop__Mount *mount_at(Orlop__Mount *const *mounts, size_t n, const char *path) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(mounts[i]->target, path)) return mounts[i];
    return NULL;
}

typedef bool mount_filter(const Orlop__Service *def, const Orlop__Mount *m);

/* Gives DEF the mounts of NOW for which STAYS is true, and the others of OLD. They keep the order of NOW, because another
 * order would replace the containers. */
static void merge_mounts(struct draft *d, Orlop__Service *def, const Orlop__Service *now,
                         const Orlop__Service *old, mount_filter *stays) {
    Orlop__Mount **all =
        arena_alloc(d->arena, (now->n_mounts + old->n_mounts + 1) * sizeof(void *));
    size_t n = 0;
    if (!all) return;

    for (size_t i = 0; i < now->n_mounts; i++) {
        Orlop__Mount *earlier = mount_at(old->mounts, old->n_mounts, now->mounts[i]->target);
        if (stays(now, now->mounts[i]))
            all[n++] = now->mounts[i];
        else if (earlier && !stays(old, earlier))
            all[n++] = earlier;
    }
    for (size_t i = 0; i < old->n_mounts; i++)
        if (!stays(old, old->mounts[i]) && !mount_at(all, n, old->mounts[i]->target))
            all[n++] = old->mounts[i];

    def->mounts = all;
    def->n_mounts = n;
}

void service_parts_use_data(struct draft *d, Orlop__Service *def, const struct spec *current) {
    const Orlop__Service *now = spec_find(current, def->name)->def;
    merge_mounts(d, def, now, def, data_mount_holds_data);

    for (size_t i = 0; i < now->n_mounts; i++) {
        const char *key = now->mounts[i]->source;
        if (now->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            draft_put(d, &d->volumes, key, spec_volume(current, key));
    }
}

/* --- code ------------------------------------------------------------------------------------ */

static bool is_not_image(const Orlop__Service *, const Orlop__Mount *m) {
    return m->kind != ORLOP__MOUNT__KIND__IMAGE;
}

static void use_program(Orlop__Service *def, const Orlop__Service *old) {
    def->image = old->image;
    def->image_digest = old->image_digest;
    def->never_pull = old->never_pull;
    def->user = old->user;
    def->working_dir = old->working_dir;

    def->has_entrypoint = old->has_entrypoint;
    def->entrypoint = old->entrypoint;
    def->n_entrypoint = old->n_entrypoint;
    def->has_command = old->has_command;
    def->command = old->command;
    def->n_command = old->n_command;

    def->healthcheck = old->healthcheck;
    def->post_start = old->post_start;
    def->n_post_start = old->n_post_start;
    def->pre_stop = old->pre_stop;
    def->n_pre_stop = old->n_pre_stop;
}

/* The environment stays, and the other settings that can have variables go back. */
static void use_origin_of_program(struct draft *d, Orlop__Service *def, const Orlop__Service *old) {
    Orlop__Origin *o = def->origin;
    const size_t n_old = old->origin ? old->origin->n_interpolations : 0;
    Orlop__Interpolation **all =
        o ? arena_alloc(d->arena, (o->n_interpolations + n_old + 1) * sizeof(void *)) : NULL;
    size_t n = 0;
    if (!all) return;

    for (size_t i = 0; i < o->n_interpolations; i++)
        if (str_starts(o->interpolations[i]->setting, ORIGIN_ENVIRONMENT))
            all[n++] = o->interpolations[i];
    for (size_t i = 0; i < n_old; i++)
        if (!str_starts(old->origin->interpolations[i]->setting, ORIGIN_ENVIRONMENT))
            all[n++] = old->origin->interpolations[i];
    o->interpolations = all;
    o->n_interpolations = n;
}

bool service_parts_code_differs(const struct spec_service *now, const struct spec_service *old) {
    for (size_t i = 0; i < old->def->n_configs; i++)
        if (revisions_resource_changed(now->app, old->app, "config", old->def->configs[i]->source))
            return true;

    Orlop__Service result = *now->def; /* shallow */
    use_program(&result, old->def);
    result.configs = old->def->configs;
    result.n_configs = old->def->n_configs;
    return !draft_messages_equal(&result, now->def);
}

static void add_removed_variables(struct draft *d, Orlop__Service *def, const Orlop__Service *old) {
    Orlop__KeyValue **all =
        arena_alloc(d->arena, (def->n_environment + old->n_environment + 1) * sizeof(void *));
    struct map current = {0};
    if (!all) return;

    for (size_t i = 0; i < def->n_environment; i++) {
        all[i] = def->environment[i];
        draft_put(d, &current, all[i]->key, all[i]);
    }
    for (size_t i = 0; i < old->n_environment; i++)
        if (!map_get(&current, old->environment[i]->key))
            all[def->n_environment++] = old->environment[i];

    def->environment = all;
    map_fini(&current);
}

/* A secret that the app still has keeps its current value. */
static void add_removed_secrets(struct draft *d, Orlop__Service *def, const Orlop__Service *old,
                                const struct spec *target) {
    Orlop__ContentUse **all =
        arena_alloc(d->arena, (def->n_secrets + old->n_secrets + 1) * sizeof(void *));
    if (!all) return;
    for (size_t i = 0; i < def->n_secrets; i++) all[i] = def->secrets[i];
    def->secrets = all;

    for (size_t i = 0; i < old->n_secrets; i++) {
        Orlop__ContentUse *use = old->secrets[i];
        if (revisions_find_secret_at(def, use->target)) continue;
        if (!map_get(&d->secrets, use->source))
            draft_put(d, &d->secrets, use->source, spec_secret(target, use->source));
        all[def->n_secrets++] = use;
    }
}

void service_parts_use_code(struct draft *d, Orlop__Service *def, const struct spec *target) {
    /* A copy, because the draft renames references to secrets and configs. */
    Orlop__Service *old = arena_copy(d->arena, &spec_find(target, def->name)->def->base);
    d->no_memory |= !old;
    if (!old) return;

    use_program(def, old);
    use_origin_of_program(d, def, old);
    merge_mounts(d, def, def, old, is_not_image);
    add_removed_variables(d, def, old);
    add_removed_secrets(d, def, old, target);

    old->n_secrets = 0;
    content_versions_use_for_mounts(d, target, old);
    def->configs = old->configs;
    def->n_configs = old->n_configs;
}
