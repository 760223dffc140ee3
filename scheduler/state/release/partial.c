// SPDX-License-Identifier: Apache-2.0
#include "partial.h"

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
