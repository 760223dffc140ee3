// SPDX-License-Identifier: Apache-2.0
#include "partial.h"

#include "draft.h"

static bool mounts(const Orlop__Service *def, enum partial_resource kind, const char *name) {
    for (size_t i = 0; kind == PARTIAL_SECRET && i < def->n_secrets; i++)
        if (str_eq(def->secrets[i]->source, name)) return true;
    for (size_t i = 0; kind == PARTIAL_CONFIG && i < def->n_configs; i++)
        if (str_eq(def->configs[i]->source, name)) return true;
    for (size_t i = 0; kind == PARTIAL_VOLUME && i < def->n_mounts; i++)
        if (def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME &&
            str_eq(def->mounts[i]->source, name))
            return true;
    return false;
}

bool partial_reverts(const Orlop__App *app, const struct strv *only, enum partial_resource kind,
                     const char *name) {
    bool mounted = false, has_routes = false;
    if (!only->n) return true;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        const bool uses = mounts(def, kind, name),
                   selected = (uses || def->n_routes) && strv_has(only, def->name);
        if (uses && selected) return true;
        mounted |= uses;
        has_routes |= selected;
    }
    /* A secret that no container mounts has the certificate or the passwords of a route. */
    return kind == PARTIAL_SECRET && !mounted && has_routes;
}

int partial_keep_other_resources(struct arena *arena, const Orlop__App *now,
                                 const struct strv *only, Orlop__App *app) {
    struct draft d;
    draft_init(&d, app, arena);
    for (size_t i = 0; i < now->n_secrets; i++)
        if (!partial_reverts(app, only, PARTIAL_SECRET, now->secrets[i]->name))
            draft_put(&d, &d.secrets, now->secrets[i]->name, now->secrets[i]);
    for (size_t i = 0; i < now->n_configs; i++)
        if (!partial_reverts(app, only, PARTIAL_CONFIG, now->configs[i]->name))
            draft_put(&d, &d.configs, now->configs[i]->name, now->configs[i]);
    for (size_t i = 0; i < now->n_volumes; i++)
        if (!partial_reverts(app, only, PARTIAL_VOLUME, now->volumes[i]->key))
            draft_put(&d, &d.volumes, now->volumes[i]->key, now->volumes[i]);
    return draft_finish(&d, app);
}
