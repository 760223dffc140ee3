// SPDX-License-Identifier: Apache-2.0
/* The phases of one service's rolling update: release/update.h. */
#include "apply_internal.h"
#include "apply_release.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/legacy.h"
#include <errno.h>
#include <stdio.h>

static const char *phase_word(Orlop__UpdatePhase phase) {
    static const char *const words[] = {"done", "rolling", "rolling back", "paused", "rolled back"};
    return words[phase];
}

int apply__may_go_back(const struct state *s, struct service *svc, struct update_count *c) {
    struct err why = {0};
    if (!update_can_roll_back(s, svc, NULL)) return 0;
    if (!svc->app->owner.set || s->rules < RULES_BACK_IN_QUOTA) return 1;
    int r = state_policy.check_rollback(svc, &why);
    if (!r) r = quota_nodes_check_rollback(svc, &why);
    if (r == 0 || r == -ENOMEM) return r ? r : 1;
    size_t len = strnlen(c->reason, sizeof c->reason / 2);
    snprintf(c->reason + len, sizeof c->reason - len, "; it cannot be reverted: %.150s", why.text);
    return 0;
}

/* Its addresses and VIPs are those of the revision that counts. */
static int enter_phase(struct state *s, struct service *svc, Orlop__UpdatePhase phase,
                       struct update_count *c) {
    bool was_back = update_has_failed(svc) || update_is_blocked(svc);
    int may = was_back ? 1 : apply__may_go_back(s, svc, c);
    if (may < 0) return may;
    if (!may) {
        svc->update.unrunnable = steal_ptr(&svc->update.good);
        phase = ORLOP__UPDATE_PHASE__UPDATE_PAUSED;
    }
    net_unreserve(s, svc);
    svc->update.phase = phase;
    svc->update.fallback = ORLOP__UPDATE_FALLBACK__FALLBACK_NONE;
    svc->update.since_ms = s->now_ms;
    if (!was_back && svc->update.good) svc->current_from = svc->update.good_from;
    int r = net_reserve(s, svc);
    return r < 0 ? r : net_settle_vips(s, svc);
}

/* No event: most updates of a service with depends_on wait for a moment. */
int apply__block_update(struct state *s, struct service *svc, bool blocked, struct err *why) {
    struct update *u = &svc->update;
    if (blocked == (u->fallback != ORLOP__UPDATE_FALLBACK__FALLBACK_NONE))
        return err_say(why, -ECANCELED, "the planned update step of %s is stale", svc->name);
    int may = blocked ? apply__may_go_back(s, svc, &(struct update_count){0}) : 0;
    if (may < 0) return may;
    net_unreserve(s, svc);
    if (may) {
        svc->current_from = u->good_from;
    } else if (update_is_blocked(svc)) {
        u->good_from = svc->current_from; /* a restart may have raised it */
        svc->current_from = svc->generation;
    }
    u->fallback = !blocked ? ORLOP__UPDATE_FALLBACK__FALLBACK_NONE
                  : may    ? ORLOP__UPDATE_FALLBACK__FALLBACK_ACTIVE
                           : ORLOP__UPDATE_FALLBACK__FALLBACK_REFUSED;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    int r = net_reserve(s, svc);
    return r < 0 ? r : net_settle_vips(s, svc);
}

void apply__announce_update(struct service *svc, const char *reason) {
    struct state *s = svc->app->state;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);

    char text[UPDATE_REASON_MAX + 40];
    snprintf(text, sizeof text, "%s%s%s", phase_word(svc->update.phase), *reason ? ": " : "",
             reason);
    state__emit(s, CHANGE_UPDATE, svc->app, svc, NULL, text);
}

int apply__enter_update_phase(struct service *svc, Orlop__UpdatePhase phase,
                              struct update_count *c) {
    int r = enter_phase(svc->app->state, svc, phase, c);
    if (!r && *c->reason) r = update_set_reason(svc, c->reason);
    if (!r) apply__announce_update(svc, c->reason);
    return r;
}

int apply__update_step(struct state *s, const Orlop__EntryUpdateStep *e, struct err *why) {
    struct service *svc;
    const int r = apply__service_for(s, e->app, e->service, e->mod, &svc, why);
    if (r < 0) return r;
    if (legacy_applies(svc->app)) return legacy_update_step(svc, e, why);

    const bool is_rolling = svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING;
    if (is_rolling && e->phase == svc->update.phase)
        return apply__block_update(s, svc, e->blocked, why);

    struct update_count c;
    update_count(s, svc, s->now_ms, false, &c);
    if (*e->no_place) update_has_no_place(svc, e->no_place, &c);
    const bool is_due = e->phase != svc->update.phase && e->phase == update_next(svc, &c);
    /* An update completes only with its release. */
    if (!is_due || e->phase == ORLOP__UPDATE_PHASE__UPDATE_DONE)
        return err_say(why, -ECANCELED, "the planned update step of %s is stale", svc->name);

    if (is_rolling) return apply__reject_candidate(svc->app, svc->name, c.reason);
    return apply__enter_update_phase(svc, e->phase, &c);
}

int apply__update_revert(struct service *svc, const char *reason) {
    if (legacy_applies(svc->app)) return legacy_revert_update(svc, reason);
    return apply__reject_candidate(svc->app, svc->name, reason);
}
