// SPDX-License-Identifier: Apache-2.0
#include "canary.h"

#include "rules.h"

const Orlop__Canary *canary_config(const struct service *svc) {
    if (!svc->app->spec->has_routes || !state_version_at_least(svc, RULES_CANARY)) return NULL;
    const struct spec_service *newest = state_def_in(state_newest_spec(svc), svc);
    return newest && newest->def->n_routes ? newest->def->canary : NULL;
}

static bool awaits_promotion(const struct service *svc) {
    return svc->update.good && !svc->update.promoted && canary_config(svc);
}

bool canary_is_active(const struct service *svc) {
    return awaits_promotion(svc) && svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING &&
           state_spec_of(svc) == state_newest_spec(svc);
}

bool canary_is_unproven(const struct task *t) {
    const struct service *svc = t->service;
    return awaits_promotion(svc) && !spec_is_alike(state_def_in(svc->update.good, svc), t->def);
}

void canary_skip(struct app *a) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        if (svc->restarted_idx == a->state->applied_idx && awaits_promotion(svc))
            svc->update.promoted = true;
    }
}

uint32_t canary_replicas(const struct service *svc) {
    return (uint32_t) (((uint64_t) rule_active(svc) * canary_config(svc)->percent + 99) / 100);
}
