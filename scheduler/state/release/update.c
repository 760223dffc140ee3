// SPDX-License-Identifier: Apache-2.0
#include "update.h"

#include <errno.h>
#include <stdio.h>

#include "canary.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/shared_ns.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/slots.h"

/* --- how ------------------------------------------------------------------------------------- */

const Orlop__UpdateConfig update_default_config = {
    .base = PROTOBUF_C_MESSAGE_INIT(&orlop__update_config__descriptor),
    .parallelism = 1,
    .monitor_ms = 1000}; /* most of what cannot run has ended by then; monitor_ms() of the first */

const Orlop__UpdateConfig *update_config(const struct service *svc) {
    const struct spec_service *newest = state_def_in(state_newest_spec(svc), svc);
    if (!newest) return &update_default_config;
    const Orlop__Service *def = newest->def;
    bool back = svc->update.phase >= ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    if (back && def->rollback) return def->rollback;
    return def->update ? def->update : &update_default_config;
}

const struct spec_service *update_target(const struct service *svc) {
    return update_is_blocked(svc) ? state_def_in(state_newest_spec(svc), svc) : rule_wanted(svc);
}

static Orlop__UpdateConfig__Action failure_action(const struct service *svc) {
    const struct spec_service *newest = state_def_in(state_newest_spec(svc), svc);
    if (svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING) {
        const Orlop__UpdateConfig *how = update_config(svc);
        const bool by_default = how == &update_default_config;
        return by_default ? ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK : how->failure_action;
    }
    bool goes_on = newest && newest->def->rollback &&
                   newest->def->rollback->failure_action == ORLOP__UPDATE_CONFIG__ACTION__CONTINUE;
    return goes_on ? ORLOP__UPDATE_CONFIG__ACTION__CONTINUE : ORLOP__UPDATE_CONFIG__ACTION__PAUSE;
}

/* --- start first ----------------------------------------------------------------------------- */

/* MOVES: to another node, which has ports of its own. SHARES_DATA: the Compose file allows two writers. */
static const char *keeps_to_itself(const struct spec_service *s, bool moves, bool shares_data) {
    const Orlop__Service *def = s->def;
    const char *joined[SHARED_NS_MAX];
    if (!moves && s->sharers) return "the namespaces that others share";
    if (!moves && shared_ns_services(def, joined)) return "the namespaces that it shares";
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        if (!moves && *m->of_service && !m->read_only) return m->of_service;
        if (shares_data) continue;
        if (m->kind == ORLOP__MOUNT__KIND__VOLUME && *m->source && !m->read_only) return m->source;
        if (m->kind == ORLOP__MOUNT__KIND__BIND && !m->read_only) return m->source;
    }
    for (size_t i = 0; i < def->n_networks; i++) {
        if (*def->networks[i]->ipv4_address) return def->networks[i]->ipv4_address;
        if (*def->networks[i]->ipv6_address) return def->networks[i]->ipv6_address;
    }
    if (def->n_devices) return def->devices[0]->source;
    if (def->n_device_requests)
        return *def->device_requests[0]->kind ? def->device_requests[0]->kind : "a GPU";
    return str_eq(def->network_mode, "host") && !moves ? "the host's ports" : NULL;
}

bool update_can_overlap(const struct task *old, struct err *why) {
    const struct spec_service *wanted = rule_wanted(old->service);
    bool moves = rule_must_leave_node(old);
    if (wanted && wanted->def->on_partition == ORLOP__SERVICE__ON_PARTITION__STOP) {
        err_say(why, -EBUSY, "`on_partition: stop` forbids two containers at once");
        return false;
    }
    if (update_config(old->service)->stop_first) {
        err_say(why, -EBUSY, "its update order is stop-first");
        return false;
    }
    if (moves && rule_replicas(old->service) > 1) return true; /* they share what they have */
    if (rule_successor_reuses_files(old)) {
        err_say(why, -EBUSY, "the new container reuses the files of the old one");
        return false;
    }
    if (!moves && old->status.anonymous && !old->more->orders.renew_volumes) {
        err_say(why, -EBUSY, "the new container reuses the anonymous volumes of the old one");
        return false;
    }
    const bool shares_data = !moves && update_config(old->service)->start_first &&
                             state_version_at_least(old->service, RULES_SHARED_START_FIRST);
    const char *before = wanted ? keeps_to_itself(old->def, moves, shares_data) : NULL;
    const char *after = before ? keeps_to_itself(wanted, moves, shares_data) : NULL;
    if (!after) return true;
    if (str_eq(before, after))
        err_say(why, -EBUSY, "the old and new containers both need %s%s",
                spec_volume(old->spec, after) ? "volume " : "", after);
    else
        err_say(why, -EBUSY, "the service has data, devices or addresses of its own");
    return false;
}

bool update_starts_first(const struct task *old) {
    return update_can_overlap(old, NULL);
}

bool update_is_stateless(const struct service *svc) {
    list_each (it, &svc->tasks)
        if (list_entry(it, struct task, service_link)->status.anonymous) return false;
    return !keeps_to_itself(update_target(svc), false, false);
}

bool update_is_last_good(const struct task *t) {
    const struct spec *good = t->service->update.good;
    return good && spec_is_alike(state_def_in(good, t->service), t->def);
}

/* The wanted definition ran in the slot before T did, as after `app rollback`. */
static bool returns_to_older(const struct task *t, const struct spec_service *wanted) {
    for (const struct task *o = t->older; o; o = o->older)
        if (rule_started(o) && spec_is_alike(o->def, wanted)) return true;
    return false;
}

bool update_reverts_crashed(const struct task *t) {
    const struct service *svc = t->service;
    if (!t->status.failures || !rule_lives(t) || !t->node || !t->node->up ||
        update_is_blocked(svc) || rule_is_oneshot(svc))
        return false;
    const struct spec_service *wanted = rule_wanted(svc);
    if (!wanted || spec_is_alike(t->def, wanted)) return false;
    bool reverts = update_has_failed(svc) ? svc->update.good != NULL
                                          : !rule_ready(t) && returns_to_older(t, wanted);
    return reverts && !rule_must_leave_node(t) && update_can_overlap(t, NULL);
}

/* --- what the new tasks do ------------------------------------------------------------------- */

bool update_is_silent(const struct task *t) {
    if (reach_is_worse_than_predecessor(t, NULL)) return true;
    if (!t->status.n_silent_ports) return false;
    const struct task *old = rule_beside(t->service, t->slot, t);
    return old && rule_healthy(old) && old->status.n_silent_ports < t->status.n_silent_ports;
}

bool update_never_listened(const struct task *t, int64_t now_ms) {
    return update_is_silent(t) && rule_ready(t) && now_ms >= t->ready_ms + UPDATE_SILENT_MS;
}

enum { PORT_POLL_MS = 1000 };

static bool is_closed(const struct task *t, uint32_t port) {
    for (size_t i = 0; i < t->status.n_silent_ports; i++)
        if (t->more->silent_ports[i] == port) return true;
    return false;
}

/* Some ports may be unused, such as one for a debugger. */
bool update_listens_nowhere(const struct task *t, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_routes; i++)
        if (!is_closed(t, def->routes[i]->port)) return false;
    for (size_t i = 0; i < def->n_ports; i++)
        if (!is_closed(t, def->ports[i]->target)) return false;
    return rule_ready(t);
}

void update_wait_for_port(const struct task *t, int64_t now_ms, struct update_count *c) {
    char name[STATE_NAME_MAX];
    if (now_ms + PORT_POLL_MS < c->wake_ms) c->wake_ms = now_ms + PORT_POLL_MS;
    if (now_ms < t->ready_ms + UPDATE_SILENT_MS) return;
    c->failed++;
    snprintf(c->reason, sizeof c->reason, "nothing listens on port %u of %s",
             t->more->silent_ports[0], state_task_name(t, name));
}

/* A replica of the new revision has shown that it can run for WATCH_MS. */
static bool is_tried(const struct service *svc, int64_t now_ms, int64_t watch_ms) {
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (rule_lives(t) && t->ready_ms && now_ms >= t->ready_ms + watch_ms && rule_current(t) &&
            rule_ready(t))
            return true;
    }
    return false;
}

/* How long T, which is ready, is watched. Where the file does not say, only the first of a new
 * revision is watched for long, and a single replica not if its own health check speaks for it. */
static int64_t monitor_ms(const struct task *t, int64_t now_ms) {
    const struct service *svc = t->service;
    const Orlop__UpdateConfig *how = update_config(svc);
    const bool is_new = svc->trial == TRIAL_ADDED;
    if (how != &update_default_config || !(update_is_advancing(svc) || is_new) ||
        now_ms >= t->ready_ms + UPDATE_CANARY_MS)
        return (int64_t) how->monitor_ms;
    if (rule_replicas(svc) > 1)
        return is_tried(svc, now_ms, UPDATE_CANARY_MS) ? (int64_t) how->monitor_ms
                                                       : UPDATE_CANARY_MS;
    bool checked = t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY && !t->status.n_silent_ports;
    return checked || is_tried(svc, now_ms, DEFAULT_MONITOR_MS) ? (int64_t) how->monitor_ms
                                                                : DEFAULT_MONITOR_MS;
}

bool update_is_stable(const struct task *t, int64_t now_ms, int64_t *wake_ms) {
    if (!rule_ready(t)) return false;
    if (rule_final(t)) return true;          /* completed */
    if (t->status.unmonitored) return false; /* a crash would go unnoticed */
    bool silent = update_is_silent(t);
    if (!silent && canary_is_active(t->service)) return false;
    int64_t at = t->ready_ms + (silent ? UPDATE_SILENT_MS : monitor_ms(t, now_ms));
    if (now_ms >= at) return !silent;
    if (silent && at > now_ms + 1000) at = now_ms + 1000; /* that it listens is no event */
    if (wake_ms && at < *wake_ms) *wake_ms = at;
    return false;
}

bool update_counts(const struct task *t, int64_t now_ms) {
    if (!rule_ready(t)) return false;
    return !update_is_under_way(t->service) || !rule_current(t) ||
           update_is_stable(t, now_ms, NULL);
}

/* The time within which a check of S that is due now has told. */
static int64_t check_ms(const Orlop__Service *s) {
    const Orlop__Healthcheck *h = s->healthcheck;
    uint64_t interval = h && h->interval_ms ? h->interval_ms : DEFAULT_HEALTH_INTERVAL_MS;
    uint64_t timeout = h && h->timeout_ms ? h->timeout_ms : DEFAULT_HEALTH_TIMEOUT_MS;
    return interval + timeout < UPDATE_PROGRESS_MS ? (int64_t) (interval + timeout)
                                                   : UPDATE_PROGRESS_MS;
}

/* When all replicas of D were there again; INT64_MAX: they are not. */
static int64_t whole_since(const struct service *d) {
    struct slots seen = {0};
    uint32_t ready = 0;
    int64_t since = 0;
    list_each (it, &d->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!rule_serving(t) || !rule_wants(d, t->slot) || !slots_add(&seen, t->slot)) continue;
        if (t->ready_ms > since) since = t->ready_ms;
        ready++;
    }
    return ready < rule_active(d) ? INT64_MAX : since;
}

bool update_is_disturbed(const struct task *t, int64_t now_ms, int64_t *wake_ms) {
    const Orlop__Service *def = t->def->def;
    bool disturbed = false;
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const struct service *d = map_get(&t->service->app->services, def->depends_on[i]->service);
        if (!d || !rule_wanted(d) || rule_is_oneshot(d)) continue;
        int64_t since = whole_since(d), until = since == INT64_MAX ? since : since + check_ms(def);
        if (until <= now_ms) continue;
        disturbed = true;
        if (wake_ms && until < *wake_ms) *wake_ms = until;
    }
    return disturbed;
}

static bool ended_badly(const struct task *t) {
    const struct task_status *st = &t->status;
    if (st->state == ORLOP__TASK_STATE__COMPLETE) return !rule_is_oneshot(t->service);
    return st->state == ORLOP__TASK_STATE__FAILED || st->state == ORLOP__TASK_STATE__REJECTED;
}

/* The tasks that judge an update depend on the same, whose tasks are gone through once for all of them. */
struct disturbed {
    bool known, is;
};

static bool is_disturbed(struct disturbed *d, const struct task *t, int64_t now_ms,
                         int64_t *wake_ms) {
    if (!d->known) *d = (struct disturbed){true, update_is_disturbed(t, now_ms, wake_ms)};
    return d->is;
}

/* The node restarts its count of failures after a long run, which may still be too short to stand. */
static uint32_t crashes(const struct task *t) {
    const struct task_status *st = &t->status;
    return st->failures && st->restarts > st->failures ? st->restarts : st->failures;
}

static bool fails(const struct state *s, const struct task *t, int64_t now_ms, bool waits,
                  struct disturbed *d, int64_t *wake_ms) {
    const struct task_status *st = &t->status;
    if (rule_final(t)) return !rule_went_with_node(t) && ended_badly(t);
    if (crashes(t) >= UPDATE_FAILURES) return true;
    if (update_is_silent(t) && rule_ready(t)) return update_never_listened(t, now_ms);
    if (st->state == ORLOP__TASK_STATE__RUNNING)
        return st->health == ORLOP__HEALTH__HEALTH_UNHEALTHY &&
               !(now_ms < t->created_ms + UPDATE_PROGRESS_MS &&
                 is_disturbed(d, t, now_ms, wake_ms));
    if (!t->node ? waits : !t->node->up) return false;
    int64_t since = t->created_ms > s->node_up_ms ? t->created_ms : s->node_up_ms;
    if (t->service->update.since_ms > since) since = t->service->update.since_ms;
    if (now_ms >= since + UPDATE_PROGRESS_MS) return true;
    if (since + UPDATE_PROGRESS_MS < *wake_ms) *wake_ms = since + UPDATE_PROGRESS_MS;
    return false;
}

void update_describe_failure(const struct task *t, char ret[static UPDATE_REASON_MAX]) {
    const struct task_status *st = &t->status;
    char name[STATE_NAME_MAX];
    struct err link;
    state_task_name(t, name);
    const char *next = strstr(st->reason, "; starts again"); /* not when it is told any more */
    int len = next ? (int) (next - st->reason) : 200;
    if (!rule_final(t) && crashes(t) >= UPDATE_FAILURES)
        snprintf(ret, UPDATE_REASON_MAX, "%s ended %u times in a row%s%.*s", name, crashes(t),
                 *st->reason ? ": " : "", len < 200 ? len : 200, st->reason);
    else if (rule_ready(t) && reach_is_worse_than_predecessor(t, &link))
        snprintf(ret, UPDATE_REASON_MAX, "%s%s: %.200s",
                 link.code == -ENOLINK ? "" : "clients cannot reach ", name, link.text);
    else if (update_is_silent(t) && rule_ready(t))
        snprintf(ret, UPDATE_REASON_MAX, "nothing listens on port %u of %s",
                 t->more->silent_ports[0], name);
    else if (st->state == ORLOP__TASK_STATE__RUNNING)
        snprintf(ret, UPDATE_REASON_MAX, "the health check of %s fails%s%.200s", name,
                 *t->more->health_output ? ": " : "", t->more->health_output);
    else if (!rule_final(t))
        snprintf(ret, UPDATE_REASON_MAX, "%s did not start within %d minutes%s%.200s", name,
                 UPDATE_PROGRESS_MS / 60000, *st->reason ? ": " : "", st->reason);
    else if (st->state == ORLOP__TASK_STATE__COMPLETE)
        snprintf(ret, UPDATE_REASON_MAX, "%s ended with exit code %d", name, st->exit_code);
    else if (*st->reason)
        snprintf(ret, UPDATE_REASON_MAX, "%s failed: %.200s", name, st->reason);
    else if (st->exit_known)
        snprintf(ret, UPDATE_REASON_MAX, "%s failed with exit code %d", name, st->exit_code);
    else
        snprintf(ret, UPDATE_REASON_MAX, "%s failed", name);
}

void update_count_failure(const struct task *t, int64_t now_ms, bool waits,
                          struct update_count *c) {
    if (!fails(t->service->app->state, t, now_ms, waits, &(struct disturbed){0}, &c->wake_ms))
        return;
    c->failed++;
    update_describe_failure(t, c->reason);
}

/* An update does not wait for it: it is replaced when its node is back. */
static bool is_away(const struct task *t) {
    return !t->newer && rule_lives(t) && t->node && !t->node->up;
}

/* The one of its slot by which the update is judged, from T on; NULL: none. */
static const struct task *judged(const struct task *t, const struct wish *w) {
    while (t && !(t->want == ORLOP__WANT__WANT_RUN && rule_is_as(t, w->def))) t = t->older;
    return t;
}

/* T had ended beside its replacement before the rollback began, so its failure is not the rollback's. */
static bool ended_before_rollback(const struct task *t) {
    const struct update *u = &t->service->update;
    return u->phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK && t->newer && rule_final(t) &&
           t->ended_ms <= u->since_ms;
}

/* As judged(), but without failures from before a rollback. The replica that such a task was to replace may still run. */
static const struct task *judged_in_phase(const struct task *newest, const struct wish *w) {
    const struct task *t = judged(newest, w);
    while (t && ended_before_rollback(t))
        t = state_version_at_least(w->svc, RULES_STORED_RELEASE) ? judged(t->older, w) : NULL;
    return t;
}

static bool has_outdated(const struct task *t, const struct wish *w) {
    while (t && !(rule_lives(t) && !rule_is_as(t, w->def))) t = t->older;
    return t;
}

/* That of the FAILED slots which was made last. */
static void describe_last(const struct wish *w, const struct slots *failed,
                          char ret[static UPDATE_REASON_MAX]) {
    for (struct list *it = w->svc->tasks.prev; it != &w->svc->tasks; it = it->prev) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!slots_has(failed, t->slot) || judged(t, w) != t) continue;
        update_describe_failure(t, ret);
        return;
    }
}

/* By slots: along the list each task would be a wait for memory. */
void update_count(const struct state *s, const struct service *svc, int64_t now_ms, bool waits,
                  struct update_count *ret) {
    struct slots failed = {0};
    struct disturbed disturbed = {0};
    *ret = (struct update_count){.wake_ms = INT64_MAX};
    const struct wish wish = rule_desired(svc);
    for (uint32_t slot = 1; slot < svc->n_slots; slot++) {
        const struct task *newest = svc->newest[slot];
        if (!newest || !rule_desires(&wish, slot)) continue;
        const struct task *t = judged_in_phase(newest, &wish);
        bool done = is_away(newest);
        ret->away += done && !spec_is_global(newest->def); /* rule_active has not counted those */
        if (t && update_is_stable(t, now_ms, &ret->wake_ms)) {
            ret->standing++;
        } else if (t && fails(s, t, now_ms, waits, &disturbed, &ret->wake_ms)) {
            ret->failed += slots_add(&failed, slot);
            done = true;
        } else if (t && rule_lives(t) && t->node && t->node->up) {
            ret->on_trial = true;
        }
        if (!ret->left && !done) ret->left = has_outdated(newest, &wish);
    }
    if (ret->failed) describe_last(&wish, &failed, ret->reason);
}

void update_has_no_place(const struct service *svc, const char *why, struct update_count *c) {
    c->failed = rule_active(svc);
    snprintf(c->reason, sizeof c->reason,
             "its replacement cannot run, so nothing was stopped: %.300s", why);
}

/* T is one of those that update_count calls failed. */
static bool has_failed(const struct state *s, const struct task *t, int64_t now_ms) {
    int64_t wake_ms = INT64_MAX;
    return t->want == ORLOP__WANT__WANT_RUN && rule_current(t) &&
           !update_is_stable(t, now_ms, NULL) &&
           fails(s, t, now_ms, false, &(struct disturbed){0}, &wake_ms);
}

static bool tolerates_failures(const struct service *svc) {
    return update_is_under_way(svc) && !canary_is_active(svc) &&
           (failure_action(svc) == ORLOP__UPDATE_CONFIG__ACTION__CONTINUE ||
            update_config(svc)->max_failure_permille);
}

bool update_slot_raises_budget(const struct state *s, const struct task *newest, int64_t now_ms) {
    if (!tolerates_failures(newest->service)) return false;
    const struct wish wish = rule_desired(newest->service);
    const struct task *t = judged_in_phase(newest, &wish);
    return t && has_failed(s, t, now_ms);
}

uint64_t update_budget(const struct state *s, const struct service *svc, int64_t now_ms,
                       const struct task *but) {
    if (canary_is_active(svc)) return canary_wanted_replicas(svc);
    const Orlop__UpdateConfig *how = update_config(svc);
    uint64_t most = how->parallelism ? how->parallelism : UINT32_MAX;
    if (!tolerates_failures(svc)) return most;
    struct update_count c;
    update_count(s, svc, now_ms, false, &c);
    if (but && c.failed && has_failed(s, but, s->now_ms)) c.failed--;
    return most + c.failed;
}

Orlop__UpdatePhase update_next(const struct service *svc, const struct update_count *c) {
    if (!update_is_under_way(svc)) return svc->update.phase;
    uint32_t replicas = rule_active(svc);
    if (c->away && c->away >= replicas) return svc->update.phase; /* nobody is left to judge */
    replicas -= c->away;
    if (c->failed && canary_is_undecided(svc)) return ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    bool back = svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    Orlop__UpdateConfig__Action action = failure_action(svc);
    uint64_t allowed = (uint64_t) update_config(svc)->max_failure_permille * replicas;
    if (action != ORLOP__UPDATE_CONFIG__ACTION__CONTINUE && c->failed * UINT64_C(1000) > allowed)
        return action == ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK
                   ? ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK
                   : ORLOP__UPDATE_PHASE__UPDATE_PAUSED;
    if (c->left || c->standing + c->failed < replicas) return svc->update.phase;
    if (replicas && canary_is_undecided(svc) && !canary_is_active(svc)) return svc->update.phase;
    return back ? ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK : ORLOP__UPDATE_PHASE__UPDATE_DONE;
}

/* --- back ------------------------------------------------------------------------------------ */

static bool has_port(const Orlop__Service *def, const Orlop__Port *port) {
    for (size_t i = 0; i < def->n_ports; i++)
        if (port->published && def->ports[i]->published == port->published &&
            def->ports[i]->protocol == port->protocol)
            return true;
    return false;
}

/* Other apps may not take these ports meanwhile (apply/apply_spec.c), but a service of this one may. */
static const Orlop__Service *taker(const struct service *svc, const Orlop__Port *port) {
    const Orlop__App *app = svc->app->spec->app;
    for (size_t i = 0; i < app->n_services; i++)
        if (!str_eq(app->services[i]->name, svc->name) && has_port(app->services[i], port))
            return app->services[i];
    return NULL;
}

bool update_can_roll_back(const struct state *s, const struct service *svc, struct err *why) {
    const struct spec *good = svc->update.good;
    const struct spec_service *def = good ? spec_find(good, svc->name) : NULL;
    if (!def) return false;
    for (size_t i = 0; i < def->def->n_networks; i++) {
        const char *key = def->def->networks[i]->network;
        const struct network *n = state_network_of(s, good, key);
        if (n && !n->retired) continue;
        err_say(why, -ENOENT, "its network %s is gone", key);
        return false;
    }
    for (size_t i = 0; i < def->def->n_ports; i++) {
        const Orlop__Service *other = taker(svc, def->def->ports[i]);
        if (!other) continue;
        err_say(why, -EADDRINUSE, "its port %u is now published by %s",
                def->def->ports[i]->published, other->name);
        return false;
    }
    return true;
}

/* T is meant to run, or will be replaced. */
static bool is_expected_back(const struct task *t) {
    return !t->newer && !slots_has(&t->service->resting, t->slot) &&
           (!rule_final(t) || rule_replaceable(t));
}

bool update_has_served(const struct service *svc, const struct spec *old) {
    const struct spec_service *def = old ? spec_find(old, svc->name) : NULL;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        /* A revision is no worse for its node being down. */
        bool serves = rule_healthy(t);
        serves |= svc->has_worked && !svc->update.phase && is_expected_back(t);
        if (def && serves && str_eq(t->def->hash, def->hash)) return true;
    }
    return false;
}

void update_clear(struct service *svc) {
    spec_unref(svc->update.good);
    spec_unref(svc->update.unrunnable);
    mem_free(svc->update.reason);
    svc->update = (struct update){0};
}

bool update_cancel_if_reverted(struct service *svc, const struct spec_service *def) {
    const struct spec_service *good =
        svc->update.good ? spec_find(svc->update.good, svc->name) : NULL;
    if (!good || !str_eq(good->hash, def->hash)) return false;
    if (update_is_advancing(svc)) svc->current_from = svc->update.good_from;
    update_clear(svc);
    return true;
}

void update_begin(struct state *s, struct service *svc, struct spec *old) {
    struct spec *good = NULL;
    uint64_t from = svc->current_from;
    if (update_is_advancing(svc)) { /* cut short by a newer one */
        good = svc->update.good;
        from = svc->update.good_from;
    } else if (svc->update.good) {
        good = svc->update.good;
    } else if (update_has_served(svc, old)) {
        good = old;
    }
    const uint64_t first_revision = svc->update.first_revision;
    if (good) spec_ref(good);
    update_clear(svc);
    if (!good || rule_is_oneshot(svc)) {
        svc->has_worked = false;
        spec_unref(good);
        return;
    }
    svc->update.phase = ORLOP__UPDATE_PHASE__UPDATE_ROLLING;
    svc->update.good = good;
    svc->update.good_from = from;
    svc->update.first_revision = first_revision;
    svc->update.since_ms = s->now_ms;
}

int update_set_reason(struct service *svc, const char *reason) {
    char *copy = mem_strdup(reason);
    if (!copy) return -ENOMEM;
    mem_free(svc->update.reason);
    svc->update.reason = copy;
    return 0;
}

void update_end(struct service *svc) {
    update_clear(svc);
    svc->has_worked = false;
}
