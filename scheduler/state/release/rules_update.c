// SPDX-License-Identifier: Apache-2.0
#include "rules_update.h"

#include <errno.h>

#include "canary.h"
#include "proto/base/backoff.h"
#include "proto/base/str.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/slots.h"
#include "update.h"

/* It may take requests, though its node is not heard. */
static bool may_serve(const struct task *t) {
    return rule_ready(t) ||
           (state_version_at_least(t->service, RULES_SERVING_STAYS) && rule_healthy(t));
}

/* A return to the accepted release has no update that could fail. That release may never have listened on all the
 * ports of the rejected OLD, so NEWER takes over once it has had the time to. */
static bool overrules_rejected(const struct task *old, const struct task *newer, int64_t now_ms) {
    return old->def->failed && !old->service->update.phase &&
           state_version_at_least(old->service, RULES_ACCEPTED) &&
           !spec_is_alike(old->def, newer->def) && update_never_listened(newer, now_ms) &&
           !reach_lost_by(newer, NULL);
}

const struct task *rule_stays(const struct task *old, const struct task *newer, int64_t now_ms,
                              int64_t *wake_ms) {
    if (rule_abandoned(newer) && rule_settled(old)) return old;
    /* OLD wrote its first data after its replacement was planned. */
    if (data_in_anonymous(old) && newer->node && newer->node != old->node) return old;
    if (canary_keeps(newer) && !rule_abandoned(newer) && !rule_displaced(newer) &&
        (rule_abandoned(old) || rule_displaced(old)))
        return rule_ready(newer) || !may_serve(old) ? newer : NULL;
    if (rule_settled(newer) && newer->node && !rule_ready(newer) && update_reverts_crashed(old))
        return NULL;
    if (rule_settled(newer) && overrules_rejected(old, newer, now_ms)) return newer;
    if (rule_settled(newer))
        return update_is_stable(newer, now_ms, wake_ms) || !may_serve(old) ? newer : NULL;
    if (state_version_at_least(old->service, RULES_LAST_GOOD) && rule_abandoned(old) &&
        rule_ready(newer))
        return newer; /* OLD cannot take over again; NEWER is replaced in turn */
    if (rule_settled(old)) return rule_ready(old) || !rule_ready(newer) ? old : NULL;
    if (state_version_at_least(old->service, RULES_LAST_GOOD) && rule_ready(old) &&
        update_is_last_good(old) && !update_is_last_good(newer))
        return old; /* NEWER was superseded before it had stood */
    return rule_ready(newer) ? newer : old;
}

bool rule_blocks(const struct task *old) {
    return !rule_slot_free(old) && !update_starts_first(old);
}

bool rule_move_cancelled(const struct task *t) {
    const struct task *old = !t->node && t->older ? rule_beside(t->service, t->slot, t) : NULL;
    return old && state_version_at_least(t->service, RULES_MOVE_CALLED_OFF) && rule_settled(old) &&
           rule_healthy(old) && rule_blocks(old);
}

/* Slots with two tasks that live. */
static uint32_t doubled(const struct service *svc) {
    struct slots seen = {0};
    uint32_t n = 0;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (rule_lives(t) && !slots_add(&seen, t->slot)) n++;
    }
    return n;
}

/* An entry changes one slot: it takes one of what the update has to SPARE, and one more if that slot had failed. */
static uint64_t entries_within(uint64_t spare) {
    return spare / 2;
}

static void look_at(struct budget_cache *l, const struct service *svc) {
    if (l->svc != svc) *l = (struct budget_cache){.svc = svc};
}

void rule_use_budget(struct budget_cache *l) {
    l->beside -= l->beside > 0;
    l->away -= l->away > 0;
}

bool rule_lets_in(const struct task *old) {
    if (update_reverts_crashed(old)) return true;
    return !rule_settled(old) && rule_ready(old) && update_starts_first(old);
}

/* Start first: a second task in the slot of SERVES, which goes on until that one stands. */
static int may_create_beside(const struct state *s, const struct task *serves,
                             const struct task *newest, struct budget_cache *l, struct err *why) {
    const struct service *svc = serves->service;
    bool alone = newest == serves || rule_out(newest);
    if (!alone || !rule_lets_in(serves))
        return err_say(why, -EBUSY, "slot %u of %s is taken by task %s", serves->slot, svc->name,
                       serves->id);
    if (update_reverts_crashed(serves) || l->beside) return 0;
    uint64_t are = doubled(svc),
             most = update_budget(s, svc, s->now_ms, newest == serves ? NULL : newest);
    if (are >= most)
        return err_say(why, -EBUSY, "other replicas of %s are being replaced", svc->name);
    if (s->now_ms < rule_update_at_ms(svc))
        return err_say(why, -EAGAIN, "the update delay of %s has not elapsed", svc->name);
    l->beside = entries_within(most - are);
    return 0;
}

struct task *rule_kept_is_abandoned(const struct task *newest) {
    if (!state_version_at_least(newest->service, RULES_KEPT_GOES_ON) || !rule_out(newest) ||
        rule_over(newest))
        return NULL;
    struct task *kept = newest->older;
    while (kept && !rule_lives(kept)) kept = kept->older;
    return kept && rule_abandoned(kept) ? kept : NULL;
}

int rule_may_create(const struct state *s, const struct service *svc, uint32_t slot,
                    const char *replaces, struct budget_cache *l, struct err *why) {
    look_at(l, svc);
    if (!rule_wants(svc, slot))
        return err_say(why, -ECANCELED, "slot %u of %s is not wanted", slot, svc->name);
    const struct task *t = rule_newest(s, svc, slot);
    if (!str_eq(replaces, t ? t->id : ""))
        return err_say(why, -ESTALE, "slot %u of %s has another task now", slot, svc->name);
    if (!t || rule_kept_is_abandoned(t)) return 0;
    const struct task *older = rule_beside(svc, slot, t);
    if (rule_abandoned(t) && !(older && rule_settled(older))) return 0;
    const struct task *serves = rule_beside(svc, slot, NULL);
    int r = serves ? may_create_beside(s, serves, t, l, why) : 0;
    if (r < 0) return r;
    if (!serves && !rule_out(t))
        return err_say(why, -EBUSY, "slot %u of %s is taken by task %s", slot, svc->name, t->id);
    if (rule_over(t))
        return err_say(why, -ECANCELED, "task %s has ended and will not be replaced", t->id);
    if (rule_final(t) && s->now_ms - t->ended_ms < rule_backoff_ms(t))
        return err_say(why, -EAGAIN, "the replacement of task %s is in back-off", t->id);
    return 0;
}

/* Its node says when, by a clock of its own: but it was not after the schedulers heard of it. */
static int64_t started_ms(const struct task *t) {
    int64_t said = t->status.started_unix_ms;
    if (!state_version_at_least(t->service, RULES_STARTS_ARE_PAST)) return said;
    if (t->ready_ms) return said < t->ready_ms ? said : t->ready_ms;
    return said <= t->service->app->state->now_ms ? said : t->created_ms;
}

int64_t rule_update_at_ms(const struct service *svc) {
    int64_t last = 0, delay = (int64_t) update_config(svc)->delay_ms;
    if (!delay) return 0;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (rule_current(t) && started_ms(t) > last) last = started_ms(t);
    }
    return last && last <= INT64_MAX - delay ? last + delay : 0;
}

bool rule_is_left(const struct task *t) {
    const struct service *svc = t->service;
    if (update_is_blocked(svc))
        return rule_lives(t) && t->node && !rule_displaced(t) && rule_is_as(t, update_target(svc));
    if (update_reverts_crashed(t)) return false;
    if (t->renew && state_version_at_least(svc, RULES_ACCEPTED)) return false; /* `restart` */
    return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_PAUSED && rule_ready(t) &&
           !rule_displaced(t) && (!svc->update.good || t->generation >= svc->current_from);
}

/* Stop first, as many slots at a time as the update says (one): never more of the service away at
 * once. How many more than VICTIM may go; negative: not even that one. */
static int64_t spare_beside(const struct state *s, const struct task *victim) {
    uint32_t ready = 0;
    struct slots seen = {0};
    const struct wish wish = rule_desired(victim->service);
    list_each (it, &victim->service->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (t != victim && rule_desires(&wish, t->slot) && update_counts(t, s->now_ms) &&
            slots_add(&seen, t->slot))
            ready++;
    }
    return (int64_t) (ready + update_budget(s, victim->service, s->now_ms, NULL)) -
           rule_active(victim->service);
}

static int may_replace(const struct state *s, const struct task *t, bool alone,
                       struct budget_cache *l, struct err *why) {
    if (rule_settled(t)) return err_say(why, -ECANCELED, "task %s is wanted", t->id);
    if (rule_is_left(t))
        return err_say(why, -ECANCELED, "the update of %s is paused", t->service->name);
    if (rule_ready(t) && !alone && update_starts_first(t))
        return err_say(why, -EBUSY, "task %s serves until its replacement does", t->id);
    if (!rule_ready(t) || l->away) return 0; /* what does not serve anyway costs nothing */
    int64_t spare = spare_beside(s, t);
    if (spare < 0)
        return err_say(why, -EBUSY, "another replica of %s is not ready", t->service->name);
    if (s->now_ms < rule_update_at_ms(t->service))
        return err_say(why, -EAGAIN, "the update delay of %s has not elapsed", t->service->name);
    l->away = entries_within((uint64_t) spare);
    return 0;
}

int rule_may_drain(const struct state *s, const struct task *t, bool alone, struct budget_cache *l,
                   struct err *why) {
    look_at(l, t->service);
    if (!rule_lives(t) || !t->node)
        return err_say(why, -ECANCELED, "task %s is not running, or is already draining", t->id);
    if (!rule_wants(t->service, t->slot) || (canary_must_restart(t) && canary_can_be_spared(t)))
        return 0;
    const struct task *newest = rule_newest(s, t->service, t->slot);
    bool older = newest != t;
    const struct task *o =
        older && rule_has_slot(newest) ? newest : rule_beside(t->service, t->slot, t);
    if (!o || (alone && !o->node)) return may_replace(s, t, alone, l, why);
    const struct task *stays = rule_stays(older ? t : o, older ? o : t, s->now_ms, NULL);
    return stays == o ? 0 : err_say(why, -EBUSY, "task %s must keep running for now", t->id);
}

int rule_may_stop(const struct state *s, const struct task *t, struct err *why) {
    (void) s;
    if (t->want == ORLOP__WANT__WANT_STOP)
        return err_say(why, -ECANCELED, "task %s is stopping", t->id);
    if (rule_final(t) && !t->holds) return err_say(why, -ECANCELED, "task %s has ended", t->id);
    if (t->want == ORLOP__WANT__WANT_DRAIN) return 0;
    if (rule_wants(t->service, t->slot) && rule_current(t) && !rule_move_cancelled(t))
        return err_say(why, -ECANCELED, "task %s is wanted", t->id);
    if (rule_final(t) || !t->node || !t->node->up) return 0;
    return err_say(why, -EBUSY, "task %s is not drained", t->id);
}

int64_t rule_backoff_ms(const struct task *t) {
    if (t->want != ORLOP__WANT__WANT_RUN || !(rule_current(t) || canary_keeps(t))) return 0;
    return backoff_nth(t->tries, 1000, 60000);
}
