// SPDX-License-Identifier: Apache-2.0
/* The main loop. Applying a batch changes the state, which emits events and marks apps dirty. Once per iteration,
 * sessions then get their deltas, waiters run, and dirty apps are planned. Only one plan is in flight, so each
 * starts from the result of the last. */
#include "loop.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "methods.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/identity/seal.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/events.h"
#include "scheduler/core/fairness.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/roles.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/plan/plan.h"
#include "scheduler/problems/problems.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/persist/state_codec.h"

enum { PLAN_RETRY_MS = 1000, START_RETRY_MS = 1000, PLAN_LONG_US = 5000 };

/* *DATA and *LEN as they were before; what is to be freed then. */
static int opened(struct sched *s, const uint8_t **data, size_t *len, uint8_t **ret,
                  struct err *err) {
    *ret = NULL;
    int r = s->seal ? seal_decrypt(s->seal, *data, *len, ret, len, err) : 0;
    if (*ret) *data = *ret;
    return r;
}

/* --- plans ----------------------------------------------------------------------------------- */

/* Some app is to be planned now; LATER: or at some time. */
static bool has_plans(const struct sched *s, bool later) {
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct app_work *w = value;
        if (w->dirty || (later && w->wake_ms != INT64_MAX)) return true;
    }
    return false;
}

/* It asks every node, and each answer of one is a turn: so only when a plan may want to know. */
static void look_at_acks(struct sched *s) {
    uint64_t acked = has_plans(s, true) ? agents_acked_idx(s->agents) : s->acked_idx;
    if (acked == s->acked_idx) return;
    s->acked_idx = acked;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        struct app_work *w = value;
        if (w->wake_ms != INT64_MAX) w->dirty = true;
    }
}

/* An app that its own plan has not changed: all of it was refused, because what it was made of has
 * changed meanwhile, maybe not the app itself. */
static void plan_refused_again(struct sched *s) {
    int64_t at = sched_now_ms(s) + PLAN_RETRY_MS;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        struct app_work *w = value;
        if (w->planned && !w->dirty && w->wake_ms > at) w->wake_ms = at;
        w->planned = false;
    }
}

/* The disk or the queue is full, or nobody knows: look again, but not at once. */
static void plan_all_later(struct sched *s) {
    int64_t at = sched_now_ms(s) + PLAN_RETRY_MS;
    const char *name;
    for (size_t i = 0; map_next(&s->state.apps, &i, &name, NULL);) {
        struct app_work *w = sched__app_planning_state(s, name);
        if (w->wake_ms > at) w->wake_ms = at;
    }
}

static void planned(void *ctx, int status, uint64_t idx) {
    struct sched *s = ctx;
    (void) idx;
    s->planning = false;
    plan_refused_again(s);
    if (status < 0) plan_all_later(s);
    sched__wake_loop(s);
}

static int64_t earliest_wake(const struct sched *s) {
    int64_t at = s->look_ms;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct app_work *w = value;
        if (w->wake_ms < at) at = w->wake_ms;
    }
    return at;
}

static void on_plan_timer(void *ctx) {
    struct sched *s = ctx;
    int64_t now = sched_now_ms(s);
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        struct app_work *w = value;
        if (w->wake_ms <= now) w->dirty = true;
    }
    sched__wake_loop(s);
}

static void set_timer(struct sched *s, int64_t now) {
    int64_t at = earliest_wake(s);
    if (at == INT64_MAX) {
        timer_stop(&s->plan_timer);
        return;
    }
    timer_start(&s->plan_timer, s->loop, at - now, on_plan_timer, s);
}

static void count_plan(struct sched_plans *plans, int64_t us) {
    int64_t most = SCHED_PLAN_FIRST_US;
    plans->n++;
    plans->cpu_us += (uint64_t) us;
    for (size_t i = 0; i < SCHED_PLAN_BUCKETS; i++, most *= 10) plans->within[i] += us <= most;
}

static int check_images(void *ctx, const struct task *old, const struct node *n, struct err *why) {
    int r = 0;
    feature_each (f, check_images) r = r ? r : f->check_images(ctx, old, n, why);
    return r;
}

static void plan(struct sched *s) {
    if (!s->ready || s->planning || s->closing) return;
    struct plan *p = mem_alloc(sizeof *p);
    if (!p) sched_die("out of memory for a plan");
    int64_t now = sched_now_ms(s), began_ns = cpu_budget_thread_cpu_ns();
    plan_init(p, &s->state, now, s->acked_idx);
    p->check_images = check_images;
    p->ctx = s;
    plan_state_version(p);
    fairness_plan_dirty_apps(s, p);
    if (p->n) {
        int r = sched_propose(s, p->entries, p->n, planned, s);
        s->planning = r == 0;
        if (r < 0) {
            log_warn("plan.propose", "error=%d retry_ms=%d", r, PLAN_RETRY_MS);
            plan_all_later(s);
        }
    }
    if (!p->n && plan_is_over(p)) sched__wake_loop(s); /* for the other apps */
    plan_fini(p);
    mem_free(p);
    int64_t us = (cpu_budget_thread_cpu_ns() - began_ns) / 1000;
    count_plan(&s->plans, us);
    if (us >= PLAN_LONG_US) log_info("plan.long", "cpu_us=%lld", (long long) us);
    set_timer(s, now);
}

/* --- applied --------------------------------------------------------------------------------- */

static void on_turn(uv_idle_t *soon) {
    struct sched *s = soon->data;
    (void) uv_idle_stop(soon);
    if (s->closing) return;
    ops_cancel_outdated(s);
    agents_push(s->agents, s->planning || has_plans(s, false));
    fairness_run_waiters(s);
    if (!s->planning) look_at_acks(s);
    plan(s);
}

enum { DELETED_MAX = 1024 };

static void forget_deleted(struct sched *s) {
    void *d;
    for (size_t i = 0; map_next(&s->deleted, &i, NULL, &d);) mem_free(d);
    map_fini(&s->deleted);
}

static void note_deleted(struct sched *s, const struct change *c) {
    if (c->kind == CHANGE_APP_APPLIED) mem_free(map_del(&s->deleted, c->app->name));
    /* An app with leftovers on a dead node reports its kept volumes before it is deleted. */
    bool early = c->kind == CHANGE_APP_REMOVING && c->text;
    if (c->kind != CHANGE_APP_DELETED && !early) return;
    /* A follower makes no plan that would find it gone. */
    if (!early) mem_free(map_del(&s->apps, c->app->name));
    mem_free(map_del(&s->deleted, c->app->name));
    if (map_len(&s->deleted) >= DELETED_MAX) forget_deleted(s);
    size_t len = strlen(c->text) + 1;
    struct sched_deleted *d = mem_alloc(sizeof *d + len);
    if (!d || map_set(&s->deleted, c->app->name, d) < 0) sched_die("out of memory");
    d->idx = c->idx;
    d->volumes = c->app->remove_volumes;
    memcpy(d->volumes_kept, c->text, len);
}

static bool stays(void *ctx, const struct bus_peer *p) {
    return !*p->name || p->expired || roles_is_member(ctx, p); /* strangers go by themselves */
}

/* Who has left while we did not hear of it: nobody is told name by name. */
static void hang_up_removed(struct sched *s) {
    if (s->bus) bus_disconnect_unless(s->bus, stays, s);
}

/* An entry may be of many apps: the time since its last change went into this one. */
static void count_time(struct sched *s, const struct change *c) {
    int64_t before = s->applying_ns;
    if (!before) return;
    s->applying_ns = cpu_budget_thread_cpu_ns();
    if (c->app) cpu_budget_charge(s, c->app->name, CPU_BUDGET_REQUESTS, s->applying_ns - before);
}

static void observe(void *ctx, const struct change *c) {
    struct sched *s = ctx;
    count_time(s, c);
    if (c->app) sched__app_planning_state(s, c->app->name)->dirty = true;
    if (c->kind == CHANGE_NODE_UP || c->kind == CHANGE_NODE_DOWN || c->kind == CHANGE_NODE_LABELS ||
        c->kind == CHANGE_NODE_MODE || c->kind == CHANGE_NODE_REMOVED ||
        c->kind == CHANGE_PLACING || c->kind == CHANGE_MEMBERS)
        sched_replan_all_apps(s);
    /* After an upgrade without downtime, it may support global services that it could not run before. */
    if (c->kind == CHANGE_NODE_REGISTERED && c->node->up) sched_replan_all_apps(s);
    if (c->kind == CHANGE_RESTORED) { /* nodes say Hello to the new incarnation, in time */
        s->restores++;
        agents_follow(s->agents);
        agents_lead(s->agents);
        sched_replan_all_apps(s);
        hang_up_removed(s);
    }
    if (c->kind == CHANGE_PRINCIPAL_REMOVED && s->bus) bus_disconnect(s->bus, c->text);
    note_deleted(s, c);
    problems_observe(s, c);
    events_note(s->events, c);
}

static void apply(void *ctx, uint64_t idx, const uint8_t *data, size_t len) {
    struct sched *s = ctx;
    auto_free uint8_t *own = NULL;
    struct err err = {0};
    if (opened(s, &data, &len, &own, &err) < 0) {
        log_error("log.open", "idx=%lu error=\"%s\"", (unsigned long) idx, err.text);
        sched_die("cannot read a Raft log entry");
    }
    s->applying_ns = s->ready && map_len(&s->state.tenants) ? cpu_budget_thread_cpu_ns() : 0;
    uint32_t rules = s->state.rules;
    if (apply_bytes(&s->state, idx, data, len) < 0) sched_die("out of memory applying an entry");
    /* After a snapshot, no start has to replay the entries of the old version. A new cluster has none. */
    if (rules != s->state.rules && map_len(&s->state.nodes) && s->store) {
        log_info("state.version", "from=%u to=%u idx=%lu", rules, s->state.rules,
                 (unsigned long) idx);
        store_request_snapshot(s->store);
    }
    s->applied_ns = s->applying_ns ? cpu_budget_thread_cpu_ns() - s->applying_ns : 0;
    s->applying_ns = 0;
    sched__wake_loop(s);
}

static int snapshot(void *ctx, uint8_t **ret, size_t *ret_len) {
    struct sched *s = ctx;
    ProtobufCBinaryData journal = {0};
    int r = journal_pack_snapshot(&s->problems->journal, &journal);
    if (!r) r = state_encode_with_journal(&s->state, journal, ret, ret_len);
    mem_free(journal.data);
    if (r < 0 || (r = sched__encrypt_log_data(s, ret, ret_len)) == 0) return r;
    mem_free(*ret);
    return r;
}

static int restore(void *ctx, uint64_t idx, const uint8_t *data, size_t len) {
    struct sched *s = ctx;
    struct err err = {0};
    auto_free uint8_t *own = NULL;
    state_fini(&s->state);
    int r = opened(s, &data, &len, &own, &err);
    ProtobufCBinaryData journal = {0};
    if (!r) r = state_decode_with_journal(&s->state, data, len, &journal, &err);
    if (!r) r = journal_restore(&s->problems->journal, journal);
    mem_free(journal.data);
    if (r < 0) log_error("snapshot.restore", "error=\"%s\"", err.text);
    if (!r && s->state.applied_idx > idx) r = -EBADMSG;
    state_observe(&s->state, observe, s);
    if (r < 0) return r;
    hang_up_removed(s);
    sched__wake_loop(s); /* no entry need follow the snapshot */
    return 0;
}

/* --- leadership ------------------------------------------------------------------------------ */

static void propose_start(struct sched *s);

static void started(void *ctx, int status, uint64_t idx);

/* Only `apply` knows the older versions, so nothing else may run until the state has left them. */
static void propose_state_version(struct sched *s) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    if (!p) sched_die("out of memory for a plan");
    if (s->cluster) cluster_update_replication(s->cluster);

    plan_init(p, &s->state, sched_now_ms(s), s->acked_idx);
    plan_state_version(p);
    if (p->error || sched_propose(s, p->entries, p->n, started, s) < 0)
        sched_die("the new leader cannot raise the state version");
    plan_fini(p);
}

static void on_start_again(void *ctx) {
    struct sched *s = ctx;
    if (!s->ready && !s->closing && store_is_leader(s->store)) propose_start(s);
}

static void started(void *ctx, int status, uint64_t idx) {
    struct sched *s = ctx;
    if (!store_is_leader(s->store)) return; /* another one leads */
    if (status < 0) { /* a full disk: it may have room again; nothing is planned before */
        log_error("leader.start", "error=%d retry_ms=%d", status, START_RETRY_MS);
        if (!s->closing) timer_start(&s->plan_timer, s->loop, START_RETRY_MS, on_start_again, s);
        return;
    }
    if (store_is_recovering(s->store)) store_finish_recovery(s->store);
    if (s->state.rules < STATE_VERSION_PREVIOUS) {
        propose_state_version(s);
        return;
    }
    s->ready = true;
    s->started_idx = idx;
    log_info("leader.ready", "term=%lu inc=%lu apps=%zu tasks=%zu", (unsigned long) s->term,
             (unsigned long) s->state.inc, map_len(&s->state.apps), map_len(&s->state.tasks));
    hang_up_removed(s); /* a follower lets schedulers in that it does not know */
    agents_lead(s->agents);
    sched_replan_all_apps(s);
}

/* The others are lost: nobody waits for them any more, and what they may have known is void. */
static size_t forget_members(const struct sched *s, Orlop__Entry *entries, Orlop__EntryMember *gone,
                             Orlop__Member *members) {
    size_t n = 0;
    for (size_t i = 0; i < s->state.n_members; i++) {
        if (s->state.members[i].id == store_id(s->store)) continue;
        orlop__member__init(&members[n]);
        orlop__entry_member__init(&gone[n]);
        orlop__entry__init(&entries[n]);
        agents_end_boot_grace(s->agents, s->state.members[i].node);
        members[n].id = s->state.members[i].id;
        gone[n].member = &members[n];
        gone[n].remove = true;
        entries[n].what_case = ORLOP__ENTRY__WHAT_MEMBER;
        entries[n].member = &gone[n];
        n++;
    }
    return n;
}

/* In a log that begins: where this machine reaches nobody. */
static void choose_pools(Orlop__Pools *ret) {
    struct host_subnets r;
    struct pools p;
    struct err err = {0};
    char networks[POOLS_CIDR_MAX], vips[POOLS_CIDR_MAX];
    if (host_subnets_scan(&r, &err) < 0) log_warn("pools.look", "error=\"%s\"", err.text);
    if (!pools_choose_free_ranges(&r, &p))
        log_warn("pools.choose", "what=\"this node has IP routes to all private address ranges\"");
    log_info("pools.choose", "networks=%s vips=%s",
             pools_format_cidr(p.networks, p.networks_len, networks),
             pools_format_cidr(p.vips, p.vips_len, vips));
    pools_to_pb(&p, ret);
}

static void propose_start(struct sched *s) {
    Orlop__Pools pools;
    Orlop__EntryLeaderStart start = ORLOP__ENTRY_LEADER_START__INIT;
    Orlop__EntryIncarnation inc = ORLOP__ENTRY_INCARNATION__INIT;
    Orlop__EntryMember gone[STATE_MEMBERS_MAX];
    Orlop__Member members[STATE_MEMBERS_MAX];
    Orlop__Entry entries[3 + STATE_MEMBERS_MAX] = {ORLOP__ENTRY__INIT, ORLOP__ENTRY__INIT};
    Orlop__Entry *list[3 + STATE_MEMBERS_MAX];
    bool recovering = store_is_recovering(s->store);
    size_t n = s->state.inc && !recovering ? 1 : 2;
    start.term = s->term;
    inc.inc = s->state.inc + 1;
    inc.recovered = recovering;
    entries[0].what_case = ORLOP__ENTRY__WHAT_LEADER_START;
    entries[0].leader_start = &start;
    entries[1].what_case = ORLOP__ENTRY__WHAT_INCARNATION;
    entries[1].incarnation = &inc;
    if (!s->state.inc) {
        choose_pools(&pools);
        orlop__entry__init(&entries[n]);
        entries[n].what_case = ORLOP__ENTRY__WHAT_POOLS;
        entries[n++].pools = &pools;
    }
    if (recovering) n += forget_members(s, entries + n, gone, members);
    for (size_t i = 0; i < n; i++) list[i] = &entries[i];
    int r = sched_propose(s, list, n, started, s);
    if (r < 0) sched_die("the new leader cannot write its first Raft log entry");
}

static void leading(void *ctx, bool now, uint64_t term) {
    struct sched *s = ctx;
    s->ready = false;
    if (s->closing) return;
    if (!now) {
        agents_follow(s->agents);
        sched__wake_loop(s); /* who waits here asks the next one */
        return;
    }
    s->term = term;
    propose_start(s);
}

/* `node demote` proposes its entry alone, so larger batches need not be decrypted and decoded twice. */
static bool removes_member(void *ctx, uint64_t id, const uint8_t *data, size_t len) {
    enum { REMOVAL_BYTES_MAX = 256 };
    auto_free uint8_t *own = NULL;
    struct err err = {0};
    if (len > REMOVAL_BYTES_MAX || opened(ctx, &data, &len, &own, &err) < 0) return false;

    SCOPED_ARENA(a, APPLY_BUDGET_BYTES);
    const Orlop__EntryBatch *b = arena_unpack(&a, &orlop__entry_batch__descriptor, data, len);
    if (!b && a.exhausted) sched_die("out of memory reading an entry");
    if (!b || b->n_entries != 1 || b->entries[0]->what_case != ORLOP__ENTRY__WHAT_MEMBER)
        return false;
    const Orlop__EntryMember *e = b->entries[0]->member;
    return e->remove && e->member && e->member->id == id;
}

const struct store_ops sched_store_ops = {apply, snapshot, restore, leading, removes_member};

static int start_features(struct sched *s) {
    feature_each (f, data_size) {
        if (!(s->feature_data[feature_index(f)] = mem_zalloc(f->data_size))) return -ENOMEM;
    }
    feature_each (f, start) f->start(s);
    return 0;
}

int sched_init(struct sched *s, uv_loop_t *loop, const struct paths *paths, struct err *err) {
    *s = (struct sched){.loop = loop,
                        .paths = *paths,
                        .methods = sched_core_methods,
                        .turn = on_turn,
                        .restores = 1,
                        .look_ms = INT64_MAX};
    list_init(&s->operations);
    list_init(&s->admission);
    list_init(&s->waiting);
    list_init(&s->held);
    list_init(&s->log_readers);
    list_init(&s->event_readers);
    list_init(&s->gatherings);
    list_init(&s->rounds);
    state_init(&s->state);
    state_observe(&s->state, observe, s);
    s->clock_offset_ms = clock_unix_ms() - clock_mono_ms();
    int r = uv_idle_init(loop, &s->soon);
    s->soon.data = s;
    if (!r) r = events_new(&s->events);
    if (!r) r = problems_new(s, &s->problems);
    if (!r) r = agents_new(s, &s->agents);
    if (!r) r = start_features(s);
    return r < 0 ? err_set(err, r, "cannot start the scheduler") : 0;
}

void sched_fini(struct sched *s) {
    void *work;
    feature_each (f, fini) f->fini(s);
    for (size_t i = 0; i < SCHED_FEATURES_MAX; i++) mem_free(s->feature_data[i]);
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &work);) mem_free(work);
    map_fini(&s->apps);
    cpu_budget_fini(s);
    forget_deleted(s);
    agents_free(s->agents);
    problems_free(s->problems);
    events_free(s->events);
    state_fini(&s->state);
}

void sched_close(struct sched *s) {
    if (s->closing) return;
    feature_each (f, stop) f->stop(s);
    s->closing = true;
    s->ready = false;
    ops_cancel_outdated(s);
    agents_close(s->agents);
    timer_stop(&s->plan_timer);
    uv_close((uv_handle_t *) &s->soon, NULL);
}
