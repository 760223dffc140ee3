// SPDX-License-Identifier: Apache-2.0
/* Task entries: create, assign, drain, stop and status reports. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "apply_release.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_left_behind.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/prefetch.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/interim.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/replica_rules.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/slots.h"
#include "scheduler/state/swap_locks.h"

/* --- planned entries ------------------------------------------------------------------------- */

static int find_for(const struct state *s, const char *id, uint64_t mod, struct task **ret,
                    struct err *why) {
    struct task *t = *ret = state_task(s, id);
    if (!t) return err_say(why, -ENOENT, "no such task: %s", id);
    if (!state__mod_is(t->service->mod, t->service->mod_before, mod, s->applied_idx))
        return err_say(why, -ESTALE, "service %s has changed meanwhile", t->service->name);
    return 0;
}

static void wanted_changed(struct state *s, struct task *t) {
    state__bump(&t->service->mod, &t->service->mod_before, s->applied_idx);
    state__touch_task(s, t);
    state__touch_service(s, t->service);
}

/* The predecessor on a down node: given up here, not at NodeDown. Its address stays held. */
static int orphan(struct state *s, struct task *t) {
    if (!t || rule_final(t)) return 0;
    if (t->want == ORLOP__WANT__WANT_RUN && !rule_is_replaceable_on_down_node(t))
        return 0; /* it stays beside */
    if (t->want != ORLOP__WANT__WANT_RUN && data_in_task(t) && !t->superseded) return 0;
    if (rule_healthy(t)) release__note_working(t);
    data__on_task_orphaned(t);
    unsaved__on_task_orphaned(t);
    t->status.state = ORLOP__TASK_STATE__ORPHANED;
    t->ended_ms = s->now_ms;
    state__touch_task(s, t);
    state__emit(s, CHANGE_TASK_STATE, t->service->app, t->service, t,
                "replaced while its node was down");
    return 0;
}

static bool is_surplus(const struct service *svc, uint32_t slot) {
    if (release_keeps_for_logs(svc)) return false;
    return slot > rule_replicas(svc) || rule_is_gap(svc, slot);
}

/* Deletes a slot's ended tasks, except the newest ones (for logs and `why`), the last one that ran (for its files),
 * and those that have data or unsaved data. */
static int prune(struct state *s, struct service *svc, uint32_t slot) {
    size_t ended = 0;
    bool ran = false;
    for (struct task *t = rule_newest(s, svc, slot), *older; t; t = older) {
        older = t->older;
        bool last = !ran && rule_started(t);
        ran |= last;
        if (!rule_final(t) || t->holds) continue;
        bool unwanted = is_surplus(svc, slot) || t->forget;
        bool kept = !unwanted && (++ended <= STATE_ENDED_PER_SLOT || last || data_in_task(t));
        int r = unsaved__update(s, t, unwanted);
        if (!r && !kept && !t->unsaved) r = state__delete_task(s, t);
        if (r < 0) return r;
    }
    return 0;
}

static bool is_finished(const struct service *svc) {
    return svc->removed && list_empty(&svc->tasks) && !release_keeps_for_logs(svc);
}

int apply__settle_ended(struct state *s, struct service *svc, uint32_t slot) {
    int r = prune(s, svc, slot);
    if (r < 0) return r;
    /* A removed service goes with its last task, unless the whole app does (AppDelete). */
    return is_finished(svc) ? state__delete_service(s, svc) : 0;
}

int apply__release_data(struct state *s, struct task *t, unsigned parts) {
    unsaved__release(t, parts);
    state__touch_service(s, t->service);
    return apply__settle_ended(s, t->service, t->slot);
}

int apply__prune_unwanted(struct state *s, struct service *svc) {
    list_each_safe (it, &svc->tasks) {
        struct task *t = list_entry(it, struct task, service_link);
        if (!rule_final(t) || t->holds || !is_surplus(svc, t->slot)) continue;
        int r = unsaved__update(s, t, true);
        if (!r && !t->unsaved) r = state__delete_task(s, t);
        if (r < 0) return r;
    }
    return is_finished(svc) ? state__delete_service(s, svc) : 0;
}

/* "<inc>.<idx>.<n>", at the end of BUF. snprintf would take a twentieth of a placement. */
static const char *nth_id(const struct state *s, uint64_t n, char buf[static STATE_TASK_ID_MAX]) {
    const uint64_t parts[] = {n, s->applied_idx, s->inc};
    char *at = buf + STATE_TASK_ID_MAX;
    for (size_t i = 0; i < array_len(parts); i++) {
        uint64_t v = parts[i];
        *--at = i ? '.' : '\0';
        do *--at = (char) ('0' + v % 10);
        while (v /= 10);
    }
    return at;
}

static int follow(struct task *t, const struct task *old, bool continues) {
    Orlop__TaskOrders orders = ORLOP__TASK_ORDERS__INIT;
    orders.new_volumes = old->more->orders.renew_volumes || data_outlives_task(old);
    orders.client = old->more->orders.next_client;
    int r = task__set_orders(t, &orders);
    return !r && continues ? task__set_first_task_id(t, task_root(old)) : r;
}

int apply__service_for(const struct state *s, const char *app, const char *name, uint64_t mod,
                       struct service **ret, struct err *why) {
    struct service *svc = state_service(s, app, name);
    *ret = svc;
    if (!svc) return err_say(why, -ENOENT, "app %s has no service %s", app, name);
    if (!state__mod_is(svc->mod, svc->mod_before, mod, s->applied_idx))
        return err_say(why, -ESTALE, "service %s has changed meanwhile", svc->name);
    return 0;
}

/* Else a few moves would have the next reboot wait for the longest pause. */
static uint32_t tries_after(const struct task *old) {
    if (old && rule_final(old) && replica_rules_of(old->service)->keeps_old_replica(old))
        return old->tries + 1;
    if (!old || !rule_current(old) || !rule_replaceable(old)) return 0;
    bool was_stopped = old->want == ORLOP__WANT__WANT_STOP && !old->lost;
    return was_stopped && state_version_at_least(old->service, RULES_STOP_IS_NO_TRY)
               ? 0
               : old->tries + 1;
}

static int create(struct state *s, struct service *svc, uint32_t slot, const char *replaces,
                  struct err *why) {
    int r = replica_rules_of(svc)->may_create(s, svc, slot, replaces, &s->leeway, why);
    if (r < 0) return r;
    struct task *old = rule_newest(s, svc, slot);
    uint32_t tries = tries_after(old);
    int accepted = replica_rules_of(svc)->slot_needs_old_version(svc, slot)
                       ? apply__may_go_back(s, svc, &(struct update_count){0})
                       : 0;
    if (accepted < 0) return accepted;
    struct spec *spec = accepted ? svc->update.good : state_spec_of(svc);
    bool continues = old && !accepted && rule_successor_reuses_files(old);
    r = orphan(s, old ? replica_rules_of(old->service)->find_abandoned_older_task(old) : NULL);
    if (!r) r = orphan(s, old);
    if (r < 0) return r;
    char id[STATE_TASK_ID_MAX];
    struct task *t;
    r = state__add_task(s, svc, nth_id(s, ++s->next_task, id), slot, spec, &t);
    if (r < 0) return r;
    t->status.state = ORLOP__TASK_STATE__PENDING;
    t->want = ORLOP__WANT__WANT_RUN;
    t->generation = svc->generation;
    t->created_ms = s->now_ms;
    t->tries = tries;
    r = old ? follow(t, old, continues) : 0;
    if (!r) r = swaps__tag_task_with_swap(s, t);
    if (r < 0) return r;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx); /* nodes hear of it once it has one */
    state__emit(s, CHANGE_TASK_CREATED, svc->app, svc, t, NULL);
    return prune(s, svc, slot);
}

int apply__task_create(struct state *s, const Orlop__EntryTaskCreate *e, struct err *why) {
    struct service *svc;
    int r = apply__service_for(s, e->app, e->service, e->mod, &svc, why);
    return r < 0 ? r : create(s, svc, e->slot, e->replaces, why);
}

static int assign(struct state *s, struct task *t, struct node *n,
                  Orlop__TaskAddress *const *addresses, size_t n_addresses,
                  struct quota_tally *tally, struct err *why) {
    int r = rule_may_assign(s, t, n, addresses, n_addresses, why);
    if (!r) r = quota_tally_check_and_add(tally, t, n, why);
    if (!r) r = devices__choose(t, n);
    if (!r) r = task__set_addresses(t, addresses, n_addresses);
    for (size_t i = 0; i < n_addresses && !r; i++) {
        struct network *net = state_network(s, addresses[i]->network);
        r = net_hold(s, net, addresses[i]->address, n);
        if (!r)
            r = net_ipv6_reserve_static(s, net, addresses[i]->address, t->def->def->networks[i]);
    }
    if (r < 0) return r;
    t->status.state = ORLOP__TASK_STATE__ASSIGNED;
    t->assigned_idx = s->applied_idx;
    state__assign_task_to_node(t, n, true);
    r = locality_record_task(s, t);
    if (r < 0) return r;
    const int n_left_behind = data__on_task_assigned(t);
    if (n_left_behind < 0) return n_left_behind;
    state__touch_task(s, t);
    state__touch_service(s, t->service);
    state__emit(s, CHANGE_TASK_ASSIGNED, t->service->app, t->service, t, NULL);
    return n_left_behind ? prune(s, t->service, t->slot) : 0;
}

int apply__task_assign(struct state *s, const Orlop__EntryTaskAssign *e, struct quota_tally *tally,
                       struct err *why) {
    struct task *t = state_task(s, e->task);
    struct node *n = state_node(s, e->node);
    if (!t || !n) return err_say(why, -ENOENT, "task %s or node %s is gone", e->task, e->node);
    if (!state__mod_is(n->mod, n->mod_before, e->mod, s->applied_idx))
        return err_say(why, -ESTALE, "node %s has changed meanwhile", n->name);
    /* It would make volumes whose room a change on its way has given to others. */
    if (s->rules >= RULES_WANTED_IS_PLACED &&
        !((rule_current(t) || replica_rules_of(t->service)->keeps_old_replica(t)) &&
          rule_wants(t->service, t->slot)))
        return err_say(why, -ECANCELED, "task %s is not wanted", t->id);
    int r = rule_check_address_networks(s, t->spec, t->def->def, e->addresses, e->n_addresses, why);
    return r < 0 ? r : assign(s, t, n, e->addresses, e->n_addresses, tally, why);
}

enum { AHEAD = 16 };

/* What assign() reads of the nodes of N tasks, link after link: waits for memory overlap when they follow each other at once. */
static void expect_nodes(const struct state *s, const uint32_t *numbers, size_t n, bool labels) {
    const struct node *nodes[AHEAD];
    size_t known = 0;
    for (size_t i = 0; i < n; i++)
        if (numbers[i] < s->n_numbered && (nodes[known] = s->numbered[numbers[i]])) known++;
    for (size_t i = 0; i < known; i++) {
        expect(&nodes[i]->up);
        expect(&nodes[i]->n_light);
        expect(&nodes[i]->inventory->cpu_millis);
        expect(nodes[i]->tasks.prev);
        if (!labels) continue;
        expect(nodes[i]->labels.index);
        expect(nodes[i]->labels.entries);
    }
}

/* The same of the table, for the next N tasks. */
static void expect_tasks(const struct state *s, size_t n) {
    enum { MANY = 1 << 16 };
    if (map_len(&s->tasks) <= MANY) return;
    char bufs[AHEAD][STATE_TASK_ID_MAX];
    const char *ids[AHEAD];
    for (size_t i = 0; i < n; i++) ids[i] = nth_id(s, s->next_task + 1 + i, bufs[i]);
    for (size_t i = 0; i < n; i++) map_prefetch(&s->tasks, ids[i]);
}

static void expect_next(const struct state *s, const Orlop__EntryTasksMake *e, size_t first,
                        const struct spec_service *def) {
    const Orlop__Placement *how = def ? def->def->placement : NULL;
    size_t n = e->n_slots - first < AHEAD ? e->n_slots - first : AHEAD;
    expect_tasks(s, n);
    expect_nodes(s, &e->nodes[first], n, how && how->n_constraints);
}

/* What is refused of it is planned again: it counts as done when one task was made. */
int apply__tasks_make(struct state *s, const Orlop__EntryTasksMake *e, struct quota_tally *tally,
                      struct err *why) {
    Orlop__TaskAddress addresses[CHECK_NETWORKS_MAX], *list[CHECK_NETWORKS_MAX];
    struct service *svc;
    size_t made = 0;
    if (s->rules < RULES_MANY_TASKS || e->n_networks > CHECK_NETWORKS_MAX ||
        e->n_nodes != e->n_slots || e->n_addresses != e->n_slots * e->n_networks)
        return err_say(why, -EINVAL, "invalid log entry for bulk task creation");
    int r = apply__service_for(s, e->app, e->service, e->mod, &svc, why);
    if (r < 0) return r;
    for (size_t k = 0; k < e->n_networks; k++) {
        orlop__task_address__init(list[k] = &addresses[k]);
        addresses[k].network = e->networks[k];
    }
    const struct spec_service *def = rule_wanted(svc);
    bool has_networks = def && rule_check_address_networks(s, state_spec_of(svc), def->def, list,
                                                           e->n_networks, NULL) == 0;
    for (size_t i = 0; i < e->n_slots && r != -ENOMEM; i++) {
        struct node *n = state_node_numbered(s, e->nodes[i]);
        if (i % AHEAD == 0) expect_next(s, e, i, def);
        r = create(s, svc, e->slots[i], "", NULL);
        made += r == 0;
        if (r < 0 || !has_networks || !n || n->mod > e->planned_idx) continue;
        if (svc->newest[e->slots[i]]->def != def) continue; /* canary_slot_needs_old_version() */
        for (size_t k = 0; k < e->n_networks; k++)
            addresses[k].address = e->addresses[i * e->n_networks + k];
        r = assign(s, state_newest(svc, e->slots[i]), n, list, e->n_networks, tally, NULL);
    }
    if (r == -ENOMEM) return r;
    return made ? 0
                : err_say(why, -ESTALE, "the planned replicas of %s already have tasks", svc->name);
}

int apply__task_place(struct state *s, const Orlop__EntryTaskPlace *e, struct err *why) {
    struct task *t = state_task(s, e->task);
    struct node *n = state_node(s, e->node);
    if (!t || !n) return err_say(why, -ENOENT, "task %s or node %s is gone", e->task, e->node);
    if (t->node || !rule_final(t) || rule_started(t) || rule_is_gap(t->service, t->slot))
        return err_say(why, -ECANCELED, "task %s is not waiting for its first start", e->task);
    int r = state_policy.check_place(t, n, why);
    if (!r) r = quota_nodes_check_assignment(t, n, why);
    if (r < 0) return r;
    state__assign_task_to_node(t, n, false);
    state__touch_task(s, t);
    /* The copy creates its volumes. */
    return s->rules >= RULES_DATA_RECORDS ? locality_record_task(s, t) : 0;
}

void apply__drain_task(struct state *s, struct task *t) {
    t->want = ORLOP__WANT__WANT_DRAIN;
    t->drain_idx = s->applied_idx;
    t->drain_ms = s->now_ms;
    wanted_changed(s, t);
    state__emit(s, CHANGE_TASK_DRAINING, t->service->app, t->service, t, NULL);
}

int apply__task_drain(struct state *s, const Orlop__EntryTaskDrain *e, struct err *why) {
    struct task *t;
    int r = find_for(s, e->task, e->mod, &t, why);
    if (!r) r = replica_rules_of(t->service)->may_drain(s, t, e->alone, &s->leeway, why);
    if (!r) apply__drain_task(s, t);
    return r;
}

int apply__stop_task(struct state *s, struct task *t) {
    t->want = ORLOP__WANT__WANT_STOP;
    wanted_changed(s, t);
    if (rule_final(t)) return 0; /* its node clears up */
    state__emit(s, CHANGE_TASK_STOPPING, t->service->app, t->service, t, NULL);
    if (t->node) return 0;
    return apply__end_task(s, t, ORLOP__TASK_STATE__SHUTDOWN, false, "stopped before its start");
}

int apply__task_stop(struct state *s, const Orlop__EntryTaskStop *e, struct err *why) {
    struct task *t;
    int r = find_for(s, e->task, e->mod, &t, why);
    if (!r) r = replica_rules_of(t->service)->may_stop(s, t, why);
    if (r < 0) return r;
    t->forced = e->forced;
    return apply__stop_task(s, t);
}

/* --- the end of a task ----------------------------------------------------------------------- */

/* A one-shot is done when all its replicas are: a fact that outlives them. */
static void look_for_fact(struct state *s, struct task *last) {
    struct service *svc = last->service;
    if (release_migration_rerun_failed(last) && !state__has_completed_hash(svc, last->def->hash)) {
        state__record_completed_hash(svc, last->def->hash);
        state__emit(s, CHANGE_FACT, svc->app, svc, last, "it had succeeded before the rollback");
    }
    if (last->status.state != ORLOP__TASK_STATE__COMPLETE || !rule_current(last)) return;
    if (!last->status.exit_known || last->status.exit_code != 0) return;
    uint32_t done = 0;
    struct slots seen = {0};
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (t->status.state == ORLOP__TASK_STATE__COMPLETE && rule_current(t) &&
            slots_add(&seen, t->slot))
            done++;
    }
    if (done < rule_active(svc) || state__has_completed_hash(svc, last->def->hash)) return;
    state__record_completed_hash(svc, last->def->hash);
    if (legacy_applies(svc->app))
        legacy_after_completion(svc);
    else if (!svc->trial && last->def->awaited)
        svc->has_worked = true;
    state__emit(s, CHANGE_FACT, svc->app, svc, last, NULL);
}

static int now_gone(struct state *s, struct task *t) {
    t->status.gone = true;
    state__touch_task(s, t);
    state__touch_service(s, t->service);
    struct service *svc = t->service;
    uint32_t slot = t->slot;
    int r = state__release_task_resources(s, t);
    if (r < 0) return r;
    state__emit(s, CHANGE_TASK_GONE, svc->app, svc, t, NULL);
    return apply__settle_ended(s, svc, slot);
}

int apply__end_task(struct state *s, struct task *t, Orlop__TaskState state, bool lost,
                    const char *reason) {
    if (!rule_final(t)) {
        t->status.state = state;
        t->lost = lost;
        t->ended_ms = s->now_ms;
        t->status.ended_unix_ms = s->now_ms;
        int r = task__set_reason(t, reason);
        if (r < 0) return r;
        state__emit(s, CHANGE_TASK_STATE, t->service->app, t->service, t, reason);
    }
    return t->status.gone ? 0 : now_gone(s, t);
}

/* --- what nodes say -------------------------------------------------------------------------- */

/* An end is the top: a node decides it once and for all, and the agent that tells it need not know
 * which attempt the one before it had come to. OLD is none. */
static bool newer(const struct task_status *old, const Orlop__TaskStatus *st) {
    if (rule_state_is_final(st->state)) return true;
    if (st->boot != old->boot) return st->boot > old->boot;
    if (st->attempt != old->attempt) return st->attempt > old->attempt;
    return st->state >= old->state; /* the same state again: its health or restarts may be new */
}

static void tell(struct state *s, const struct task *t, const struct task_status *before,
                 bool new_reason) {
    const struct service *svc = t->service;
    if (before->attempt && (before->boot != t->status.boot || before->attempt != t->status.attempt))
        state__emit(s, CHANGE_TASK_RESTARTED, svc->app, svc, t, t->status.reason);
    if (before->state != t->status.state)
        state__emit(s, CHANGE_TASK_STATE, svc->app, svc, t, t->status.reason);
    else if (before->health != t->status.health)
        state__emit(s, CHANGE_TASK_HEALTH, svc->app, svc, t, t->more->health_output);
    else if (before->paused != t->status.paused)
        state__emit(s, CHANGE_TASK_PAUSED, svc->app, svc, t, NULL);
    else if (t->status.oom && new_reason && t->status.state == ORLOP__TASK_STATE__RUNNING)
        state__emit(s, CHANGE_TASK_OOM, svc->app, svc, t, t->status.reason);
}

/* It has not begun to be prepared there: why is all that is new. */
static int take_waiting(struct state *s, struct task *t, const Orlop__TaskStatus *st) {
    if (s->rules < RULES_TASK_WAITS || t->status.state != ORLOP__TASK_STATE__ASSIGNED) return 0;
    return task__set_reason(t, st->reason);
}

static int set_status(struct task *t, const Orlop__TaskStatus *st) {
    uint32_t ports[LIMIT_STATUS_PORTS];
    Orlop__TaskStatus filtered = *st;
    filtered.unmonitored =
        st->unmonitored && state_version_at_least(t->service, RULES_STATUS_FLAGS);
    filtered.setup_blocked =
        st->setup_blocked && state_version_at_least(t->service, RULES_STATUS_FLAGS);
    filtered.silent_ports = ports;
    filtered.n_silent_ports = 0;
    for (size_t i = 0; i < st->n_silent_ports && i < array_len(ports); i++)
        if (!interim_drops_port(t, st->silent_ports[i]))
            ports[filtered.n_silent_ports++] = st->silent_ports[i];
    return task__set_status(t, &filtered);
}

int apply__merge_status(struct state *s, struct node *n, const Orlop__TaskStatus *st) {
    struct task *t = state_task(s, st->task);
    if (!t || t->node != n) return 0;
    if (st->state == ORLOP__TASK_STATE__ASSIGNED) return take_waiting(s, t, st);
    bool gone = st->gone && rule_state_is_final(st->state);
    if (rule_final(t)) data__on_task_status(t, st);
    if (rule_final(t)) return gone && !t->status.gone ? now_gone(s, t) : 0;
    if (st->state < ORLOP__TASK_STATE__PREPARING || st->state > ORLOP__TASK_STATE__REJECTED ||
        !newer(&t->status, st))
        return 0;
    if (t->ready_ms && (t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY ||
                        s->now_ms >= t->ready_ms + UPDATE_CANARY_MS))
        release__note_working(t);
    bool ran_well = rule_healthy(t);
    size_t silent = t->status.n_silent_ports;
    struct task_status before = t->status; /* its numbers; its texts are gone after the next line */
    bool new_reason = !str_eq(t->status.reason, st->reason);
    int r = set_status(t, st);
    if (r < 0) return r;
    data__on_task_status(t, st);
    if (!rule_healthy(t))
        t->ready_ms = 0;
    else if (!t->ready_ms || before.attempt != t->status.attempt || before.boot != t->status.boot ||
             (before.unmonitored && !t->status.unmonitored)) /* its monitoring starts again */
        t->ready_ms = s->now_ms;
    if (rule_final(t) || rule_healthy(t) != ran_well || t->status.n_silent_ports != silent ||
        t->status.failures != before.failures || t->status.unmonitored != before.unmonitored)
        state__touch_service(s, t->service);
    if (rule_final(t)) {
        t->ended_ms = s->now_ms;
        state__touch_task(s, t);
    }
    tell(s, t, &before, new_reason);
    look_for_fact(s, t);
    if (apply__join_if_completed(t->service) < 0) return -ENOMEM;
    return gone ? now_gone(s, t) : 0;
}

int apply__task_status(struct state *s, const Orlop__EntryTaskStatus *e, struct err *why) {
    struct node *n = state_node(s, e->node);
    if (!n) return err_say(why, -ENOENT, "there is no node %s", e->node);
    for (size_t i = 0; i < e->n_tasks; i++) {
        int r = apply__merge_status(s, n, e->tasks[i]);
        if (r < 0) return r;
    }
    return 0;
}
