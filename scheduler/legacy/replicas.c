// SPDX-License-Identifier: Apache-2.0
#include "replicas.h"

#include <errno.h>

#include "proto/base/backoff.h"
#include "proto/base/str.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/replica_rules.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/slots.h"
#include "update.h"
#include "versions.h"

/* --- the canary stage ------------------------------------------------------------------------ */

bool legacy_canary_keeps_old_replica(const struct task *t) {
    const struct service *svc = t->service;
    return canary_is_active(svc) && state_version_at_least(svc, RULES_ACCEPTED) && !t->renew &&
           t->generation >= svc->update.good_from && !canary_is_unproven(t) && !rule_current(t);
}

/* The accepted replica that runs, or ran, beside the canary T. NULL: T started alone in its slot. */
static const struct task *accepted_replica_in_slot(const struct task *t) {
    const struct task *old = t->older;
    while (old && canary_is_unproven(old)) old = old->older;
    return old && (!rule_final(old) || old->ended_ms > t->created_ms) ? old : NULL;
}

bool legacy_canary_lost_old_replica(const struct task *t) {
    const struct task *old = accepted_replica_in_slot(t);
    return old && old->want == ORLOP__WANT__WANT_RUN &&
           state_version_at_least(t->service, RULES_ACCEPTED) &&
           (rule_replaceable(old) || rule_is_replaceable_on_down_node(old));
}

bool legacy_canary_must_restart(const struct task *t) {
    if (!rule_lives(t) || !t->node || !t->node->up) return false;
    if (!canary_is_active(t->service) || !canary_is_unproven(t)) return false;
    return legacy_canary_lost_old_replica(t);
}

bool legacy_canary_slot_needs_old_version(const struct service *svc, uint32_t slot) {
    if (!canary_is_active(svc) || !state_version_at_least(svc, RULES_ACCEPTED)) return false;
    const struct spec_service *accepted = state_def_in(svc->update.good, svc);
    if (accepted->def->mode != rule_wanted(svc)->def->mode ||
        (slot > 1 && rule_allows_one_replica(accepted->def)))
        return false;
    const struct task *last = state_newest(svc, slot), *live = rule_beside(svc, slot, NULL);
    if (live) return rule_is_replaceable_on_down_node(live) || rule_must_leave_node(live);
    if (last && last->want == ORLOP__WANT__WANT_STOP && canary_is_unproven(last) &&
        accepted_replica_in_slot(last))
        return true;
    /* The canary takes the place of a replica that was stopped for it, or that has failed. */
    return !last || rule_went_with_node(last) || canary_count(svc) >= canary_wanted_replicas(svc);
}

/* --- creating, draining and stopping tasks --------------------------------------------------- */

/* Whether T may be serving requests, even if its node is not responding. */
static bool may_serve(const struct task *t) {
    return rule_ready(t) ||
           (state_version_at_least(t->service, RULES_SERVING_STAYS) && rule_healthy(t));
}

/* A return to the accepted release has no update that could fail. That release may never have listened on all the
 * ports of the rejected OLD, so NEWER takes over once it has had time to listen. */
static bool may_replace_rejected_task(const struct task *old, const struct task *newer,
                                      int64_t now_ms) {
    return !old->service->update.phase && app_history_was_dropped(old) &&
           state_version_at_least(old->service, RULES_ACCEPTED) &&
           !spec_is_alike(old->def, newer->def) && legacy_update_never_listened(newer, now_ms) &&
           !reach_is_worse_than_predecessor(newer, NULL);
}

const struct task *legacy_rule_choose_task_to_keep(const struct task *old, const struct task *newer,
                                                   int64_t now_ms, int64_t *wake_ms) {
    if (rule_is_replaceable_on_down_node(newer) && rule_settled(old)) return old;
    /* OLD wrote its first data after its replacement was planned. */
    if (data_in_anonymous_volumes(old) && newer->node && newer->node != old->node) return old;
    if (legacy_canary_keeps_old_replica(newer) && !rule_is_replaceable_on_down_node(newer) &&
        !rule_must_leave_node(newer) &&
        (rule_is_replaceable_on_down_node(old) || rule_must_leave_node(old)))
        return rule_ready(newer) || !may_serve(old) ? newer : NULL;
    if (rule_settled(newer) && newer->node && !rule_ready(newer) &&
        legacy_update_reverts_crashed(old))
        return NULL;
    if (rule_settled(newer) && may_replace_rejected_task(old, newer, now_ms)) return newer;
    if (rule_settled(newer))
        return legacy_update_is_stable(newer, now_ms, wake_ms) || !may_serve(old) ? newer : NULL;
    if (state_version_at_least(old->service, RULES_LAST_GOOD) &&
        rule_is_replaceable_on_down_node(old) && rule_ready(newer))
        return newer; /* OLD cannot take over again; NEWER is replaced in turn */
    if (rule_settled(old)) return rule_ready(old) || !rule_ready(newer) ? old : NULL;
    if (state_version_at_least(old->service, RULES_LAST_GOOD) && rule_ready(old) &&
        update_is_last_good(old) && !update_is_last_good(newer))
        return old; /* NEWER was superseded before it became stable */
    return rule_ready(newer) ? newer : old;
}

bool legacy_rule_must_stop_before_successor(const struct task *old) {
    return !rule_slot_free(old) && !legacy_update_starts_first(old);
}

bool legacy_rule_move_cancelled(const struct task *t) {
    const struct task *old = !t->node && t->older ? rule_beside(t->service, t->slot, t) : NULL;
    return old && state_version_at_least(t->service, RULES_MOVE_CALLED_OFF) && rule_settled(old) &&
           rule_healthy(old) && legacy_rule_must_stop_before_successor(old);
}

/* Counts the slots that have two live tasks. */
static uint32_t count_slots_with_two_tasks(const struct service *svc) {
    struct slots seen = {0};
    uint32_t n = 0;
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_lives(t) && !slots_add(&seen, t->slot)) n++;
    return n;
}

/* A log entry changes one slot, and uses one unit of the update's SPARE budget, or two if that slot had failed. */
static uint64_t entries_allowed_by_budget(uint64_t spare) {
    return spare / 2;
}

static void select_budget_cache_service(struct budget_cache *l, const struct service *svc) {
    if (l->svc != svc) *l = (struct budget_cache){.svc = svc};
}

bool legacy_rule_allows_start_first(const struct task *old) {
    if (legacy_update_reverts_crashed(old)) return true;
    return !rule_settled(old) && rule_ready(old) && legacy_update_starts_first(old);
}

/* start-first update: checks for a second task in the slot of SERVES, which runs until the new task is stable. */
static int check_start_first_allowed(const struct state *s, const struct task *serves,
                                     const struct task *newest, struct budget_cache *l,
                                     struct err *why) {
    const struct service *svc = serves->service;
    bool alone = newest == serves || rule_out(newest);
    if (!alone || !legacy_rule_allows_start_first(serves))
        return err_say(why, -EBUSY, "slot %u of %s is taken by task %s", serves->slot, svc->name,
                       serves->id);
    if (legacy_update_reverts_crashed(serves) || l->beside) return 0;
    uint64_t are = count_slots_with_two_tasks(svc),
             most = legacy_update_budget(s, svc, s->now_ms, newest == serves ? NULL : newest);
    if (are >= most)
        return err_say(why, -EBUSY, "other replicas of %s are being replaced", svc->name);
    if (s->now_ms < legacy_rule_next_update_step_ms(svc))
        return err_say(why, -EAGAIN, "the update delay of %s has not elapsed", svc->name);
    l->beside = are < most ? entries_allowed_by_budget(most - are) : 0;
    return 0;
}

struct task *legacy_rule_find_abandoned_older_task(const struct task *newest) {
    if (!state_version_at_least(newest->service, RULES_KEPT_GOES_ON) || !rule_out(newest) ||
        rule_over(newest))
        return NULL;
    struct task *kept = newest->older;
    while (kept && !rule_lives(kept)) kept = kept->older;
    return kept && rule_is_replaceable_on_down_node(kept) ? kept : NULL;
}

int legacy_rule_may_create(const struct state *s, const struct service *svc, uint32_t slot,
                           const char *replaces, struct budget_cache *l, struct err *why) {
    select_budget_cache_service(l, svc);
    if (!rule_wants(svc, slot))
        return err_say(why, -ECANCELED, "slot %u of %s is not wanted", slot, svc->name);
    const struct task *t = rule_newest(s, svc, slot);
    if (!str_eq(replaces, t ? t->id : ""))
        return err_say(why, -ESTALE, "slot %u of %s has another task now", slot, svc->name);
    if (!t || legacy_rule_find_abandoned_older_task(t)) return 0;
    const struct task *older = rule_beside(svc, slot, t);
    if (rule_is_replaceable_on_down_node(t) && !(older && rule_settled(older))) return 0;
    const struct task *serves = rule_beside(svc, slot, NULL);
    int r = serves ? check_start_first_allowed(s, serves, t, l, why) : 0;
    if (r < 0) return r;
    if (!serves && !rule_out(t))
        return err_say(why, -EBUSY, "slot %u of %s is taken by task %s", slot, svc->name, t->id);
    if (rule_over(t))
        return err_say(why, -ECANCELED, "task %s has ended and will not be replaced", t->id);
    if (rule_final(t) && s->now_ms - t->ended_ms < legacy_rule_backoff_ms(t))
        return err_say(why, -EAGAIN, "the replacement of task %s is in back-off", t->id);
    return 0;
}

/* T's start time by its node's clock, capped at the time when the schedulers learned of the start. */
static int64_t started_ms(const struct task *t) {
    int64_t said = t->status.started_unix_ms;
    if (!state_version_at_least(t->service, RULES_STARTS_ARE_PAST)) return said;
    if (t->ready_ms) return said < t->ready_ms ? said : t->ready_ms;
    return said <= t->service->app->state->now_ms ? said : t->created_ms;
}

int64_t legacy_rule_next_update_step_ms(const struct service *svc) {
    int64_t last = 0, delay = (int64_t) update_config(svc)->delay_ms;
    if (!delay) return 0;
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_current(t) && started_ms(t) > last) last = started_ms(t);
    return last && last <= INT64_MAX - delay ? last + delay : 0;
}

bool legacy_rule_is_kept_by_paused_update(const struct task *t) {
    const struct service *svc = t->service;
    if (update_is_blocked(svc))
        return rule_lives(t) && t->node && !rule_must_leave_node(t) &&
               rule_is_as(t, update_target(svc));
    if (legacy_update_reverts_crashed(t)) return false;
    if (t->renew && state_version_at_least(svc, RULES_ACCEPTED)) return false; /* `restart` */
    return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_PAUSED && rule_ready(t) &&
           !rule_must_leave_node(t) && (!svc->update.good || t->generation >= svc->current_from);
}

/* stop-first update: at most `parallelism` slots may be unavailable at once. Returns how many tasks besides VICTIM
 * may stop, or a negative number if not even VICTIM may. */
static int64_t spare_unavailability_budget(const struct state *s, const struct task *victim) {
    uint32_t ready = 0;
    struct slots seen = {0};
    const struct wish wish = rule_desired(victim->service);
    list_each_entry (const struct task, t, &victim->service->tasks, service_link) {
        if (t != victim && rule_desires(&wish, t->slot) && legacy_update_counts(t, s->now_ms) &&
            slots_add(&seen, t->slot))
            ready++;
    }
    return (int64_t) (ready + legacy_update_budget(s, victim->service, s->now_ms, NULL)) -
           rule_active(victim->service);
}

static int may_replace(const struct state *s, const struct task *t, bool alone,
                       struct budget_cache *l, struct err *why) {
    if (rule_settled(t)) return err_say(why, -ECANCELED, "task %s is wanted", t->id);
    if (legacy_rule_is_kept_by_paused_update(t))
        return err_say(why, -ECANCELED, "the update of %s is paused", t->service->name);
    if (rule_ready(t) && !alone && legacy_update_starts_first(t))
        return err_say(why, -EBUSY, "task %s serves until its replacement does", t->id);
    if (!rule_ready(t) || l->away) return 0; /* stopping a task that is not ready uses no budget */
    int64_t spare = spare_unavailability_budget(s, t);
    if (spare < 0)
        return err_say(why, -EBUSY, "another replica of %s is not ready", t->service->name);
    if (s->now_ms < legacy_rule_next_update_step_ms(t->service))
        return err_say(why, -EAGAIN, "the update delay of %s has not elapsed", t->service->name);
    l->away = entries_allowed_by_budget((uint64_t) spare);
    return 0;
}

int legacy_rule_may_drain(const struct state *s, const struct task *t, bool alone,
                          struct budget_cache *l, struct err *why) {
    select_budget_cache_service(l, t->service);
    if (!rule_lives(t) || !t->node)
        return err_say(why, -ECANCELED, "task %s is not running, or is already draining", t->id);
    if (!rule_wants(t->service, t->slot) ||
        (legacy_canary_must_restart(t) && canary_can_be_spared(t)))
        return 0;
    const struct task *newest = rule_newest(s, t->service, t->slot);
    bool older = newest != t;
    const struct task *o =
        older && rule_has_slot(newest) ? newest : rule_beside(t->service, t->slot, t);
    if (!o || (alone && !o->node)) return may_replace(s, t, alone, l, why);
    const struct task *stays =
        legacy_rule_choose_task_to_keep(older ? t : o, older ? o : t, s->now_ms, NULL);
    return stays == o ? 0 : err_say(why, -EBUSY, "task %s must keep running for now", t->id);
}

int legacy_rule_may_stop(const struct state *, const struct task *t, struct err *why) {
    if (t->want == ORLOP__WANT__WANT_STOP)
        return err_say(why, -ECANCELED, "task %s is stopping", t->id);
    if (rule_final(t) && !t->holds) return err_say(why, -ECANCELED, "task %s has ended", t->id);
    if (t->want == ORLOP__WANT__WANT_DRAIN) return 0;
    if (rule_wants(t->service, t->slot) && rule_current(t) && !legacy_rule_move_cancelled(t))
        return err_say(why, -ECANCELED, "task %s is wanted", t->id);
    if (rule_final(t) || !t->node || !t->node->up) return 0;
    return err_say(why, -EBUSY, "task %s is not drained", t->id);
}

int64_t legacy_rule_backoff_ms(const struct task *t) {
    if (t->want != ORLOP__WANT__WANT_RUN ||
        !(rule_current(t) || legacy_canary_keeps_old_replica(t)))
        return 0;
    return backoff_nth(t->tries, 1000, 60000);
}

const struct replica_rules legacy_replica_rules = {
    .may_create = legacy_rule_may_create,
    .may_drain = legacy_rule_may_drain,
    .may_stop = legacy_rule_may_stop,
    .find_abandoned_older_task = legacy_rule_find_abandoned_older_task,
    .starts_first = legacy_update_starts_first,
    .keeps_old_replica = legacy_canary_keeps_old_replica,
    .slot_needs_old_version = legacy_canary_slot_needs_old_version,
};
