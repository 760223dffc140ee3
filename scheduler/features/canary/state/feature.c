// SPDX-License-Identifier: Apache-2.0
/* The log entries that end a canary stage: the leader's verdict, and a user's decision. */
#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/network_change.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/state_feature.h"

static int end_canary_stage(struct state *s, struct service *svc, bool promote,
                            const char *reason) {
    char text[UPDATE_REASON_MAX];
    if (!promote) return apply__update_revert(svc, reason);
    svc->update.promoted = true;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    snprintf(text, sizeof text, "promoted: %s", reason);
    state__emit(s, CHANGE_UPDATE, svc->app, svc, NULL, text);
    return 0;
}

static bool decision_applies_to_service(const struct service *svc,
                                        const Orlop__CanaryDecideRequest *r) {
    return canary_is_undecided(svc) && rule_wanted(svc) &&
           (!*r->service || str_eq(r->service, svc->name));
}

static int check_decision(const struct state *s, const Orlop__CanaryDecideRequest *r,
                          struct err *why) {
    const struct app *a = state_app(s, r->app);
    if (!str_eq(r->action, "promote") && !str_eq(r->action, "abort"))
        return err_say(why, -EINVAL, "the action must be `promote` or `abort`");
    if (!a) return err_say(why, -ENOENT, "there is no app %.64s", tenant_bare(r->app));
    if (r->revision && r->revision != state_revision(a))
        return err_say(why, -EBUSY, "app %s has changed: it is at revision %llu now",
                       tenant_bare(a->name), (unsigned long long) state_revision(a));
    map_each (struct service, svc, &a->services)
        if (decision_applies_to_service(svc, r)) return legacy_check_revert(svc, why);
    return err_say(why, -ENOENT, "%.64s has no canary release in progress",
                   *r->service ? r->service : tenant_bare(a->name));
}

static int apply_decision(struct state *s, const Orlop__CanaryDecideRequest *r, struct err *why) {
    bool promote = str_eq(r->action, "promote");
    const char *reason =
        promote ? "a user approved the canary release" : "a user aborted the canary release";
    void *svc;
    int e = check_decision(s, r, why);
    const struct app *a = state_app(s, r->app);
    for (size_t i = 0; !e && a && map_next(&a->services, &i, NULL, &svc);) {
        const uint64_t revision = a->spec->revision;
        if (decision_applies_to_service(svc, r)) e = end_canary_stage(s, svc, promote, reason);
        if (a->spec->revision != revision) i = 0; /* a revert can add and delete services */
    }
    return e;
}

static int apply_verdict(struct state *s, const Orlop__EntryCanaryVerdict *e, struct err *why) {
    struct service *svc = state_service(s, e->app, e->service);
    if (!svc || !canary_is_undecided(svc) || !rule_wanted(svc) || canary_id(svc) != e->id)
        return err_say(why, -ECANCELED, "the canary verdict on %.64s is stale", e->service);
    int r = legacy_check_revert(svc, why);
    return r < 0 ? r : end_canary_stage(s, svc, e->promote, e->reason);
}

static int apply_canary_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                              struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_CANARY_DECIDE)
        return apply_decision(s, e->canary_decide, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_CANARY_VERDICT)
        return apply_verdict(s, e->canary_verdict, why);
    return ENTRY_NOT_HANDLED;
}

static int admit_canary_write(const struct state *s, Orlop__Entry__WhatCase what,
                              const void *request, struct err *why) {
    return what == ORLOP__ENTRY__WHAT_CANARY_DECIDE ? check_decision(s, request, why) : 0;
}

static void canary_entry_owner(const Orlop__Entry *e, const char **, const char **app) {
    if (e->what_case == ORLOP__ENTRY__WHAT_CANARY_DECIDE) *app = e->canary_decide->app;
}

const struct state_feature canary_state = {
    .apply = apply_canary_entry,
    .admit = admit_canary_write,
    .entry_owner = canary_entry_owner,
};
