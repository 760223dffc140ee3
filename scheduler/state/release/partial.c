// SPDX-License-Identifier: Apache-2.0
#include "partial.h"

#include "content_versions.h"
#include "draft.h"
#include "proto/model/revision.h"

int partial_keep_other_resources(struct arena *arena, const Orlop__App *now,
                                 const struct strv *only, Orlop__App *app) {
    struct draft d;
    draft_init(&d, app, arena);
    for (size_t i = 0; i < now->n_secrets; i++)
        if (!revisions_services_need(app, only, "secret", now->secrets[i]->name))
            draft_put(&d, &d.secrets, now->secrets[i]->name, now->secrets[i]);
    for (size_t i = 0; i < now->n_configs; i++)
        if (!revisions_services_need(app, only, "config", now->configs[i]->name))
            draft_put(&d, &d.configs, now->configs[i]->name, now->configs[i]);
    for (size_t i = 0; i < now->n_volumes; i++)
        if (!revisions_services_need(app, only, "volume", now->volumes[i]->key))
            draft_put(&d, &d.volumes, now->volumes[i]->key, now->volumes[i]);
    return draft_finish(&d, app);
}

static void use_keys(const Orlop__App *app, const struct strv *only, const char *noun,
                     const struct map *contents, Orlop__ContentUse **uses, size_t n) {
    for (size_t i = 0; i < n; i++) {
        const Orlop__Content *used = map_get(contents, uses[i]->source);
        if (used && *used->version_of && map_get(contents, used->version_of) &&
            revisions_services_need(app, only, noun, used->version_of))
            uses[i]->source = used->version_of;
    }
}

int partial_share_contents(struct arena *arena, const struct strv *only, Orlop__App *app) {
    if (!content_versions_exist(app)) return 0;

    struct draft d;
    draft_init(&d, app, arena);
    map_each (Orlop__Service, def, &d.services) {
        if (strv_has(only, def->name)) continue;
        use_keys(app, only, "secret", &d.secrets, def->secrets, def->n_secrets);
        use_keys(app, only, "config", &d.configs, def->configs, def->n_configs);
    }
    return draft_finish(&d, app);
}

int partial_keep_networks(struct arena *arena, const struct spec *now, Orlop__App *app) {
    bool changes = false;
    for (size_t i = 0; i < app->n_networks; i++) {
        const Orlop__Network *n = spec_network(now, app->networks[i]->key);
        changes |= n && !draft_messages_equal(n, app->networks[i]);
    }
    if (!changes) return 0;
    struct draft d;
    draft_init(&d, app, arena);
    draft_use_networks(&d, now);
    return draft_finish(&d, app);
}

bool partial_selects(const Orlop__AppApplyRequest *r, const char *service) {
    return !r->n_only || strv_has(&(struct strv){.v = r->only, .n = r->n_only}, service);
}
