// SPDX-License-Identifier: Apache-2.0
#include "problems.h"

#include <errno.h>
#include <sys/random.h>

#include "causes.h"
#include "limits.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/cluster/recover.h"
#include "scheduler/core/feature.h"
#include "scheduler/session/agents.h"
#include "scheduler/session/path_faults.h"
#include "scheduler/state/previews.h"

enum {
    TAKEOVER_MS = 15000, /* a new leader resolves nothing before the nodes have reported to it */
    JOURNAL_RETRY_MS = 10000,
};

static void on_transition(void *ctx, const Orlop__Problem *m, bool open) {
    struct sched *s = ctx;
    events_problem(s->events, m, open, sched_now_ms(s));
    sched__wake_loop(s); /* webhooks and event streams */
}

int problems_new(struct sched *s, struct problems **ret) {
    struct problems *p = mem_zalloc(sizeof *p);
    if (!p) return -ENOMEM;
    p->live = (struct problem_table){.notify = on_transition, .ctx = s};
    p->journal.events = s->events;
    (void) !getrandom(&p->journal.origin, sizeof p->journal.origin, 0); /* 8 bytes: never short */
    p->journal.origin |= 1;
    *ret = p;
    return 0;
}

void problems_free(struct problems *p) {
    if (!p) return;
    problem_table_clear(&p->live);
    problem_table_clear(&p->leaderless);
    problem_table_clear(&p->previews);
    problem_table_clear(&p->journal.logged);
    journal_records_fini(&p->journal.records);
    audit_log_clear(&p->journal.audit);
    map_fini(&p->scan.changed);
    mem_free(p);
}

/* Resolves without the usual delay, so that a later tenant of the same name cannot see the events. */
static void resolve_app_problems(struct problem_table *t, const char *app) {
    problem_table_end_pass(t, app, INT64_MAX);
}

static void resolve_deleted_apps(struct sched *s, struct problem_table *t) {
    const char *scope;
    for (size_t i = 0; map_next(&t->scopes, &i, &scope, NULL);)
        if (*scope && !state_app(&s->state, scope)) resolve_app_problems(t, scope);
}

/* A new leader continues with the logged problems, so they keep their start times and do not open twice. */
static struct problem_table *get_leader_problem_table(struct sched *s) {
    struct problems *p = s->problems;
    struct problem_cursor at = {0};
    if (p->started_idx == s->started_idx) return &p->live;
    p->started_idx = s->started_idx;
    problem_table_clear(&p->live);
    problem_table_clear(&p->previews);
    journal_records_drop_staged(&p->journal.records);
    for (const struct problem *old; (old = problem_table_next(&p->journal.logged, &at));) {
        struct problem *copy = problem_table_put(&p->live, &old->m);
        if (!copy) sched_die("out of memory for the problem list");
        copy->resolve_ms = clock_mono_ms() + TAKEOVER_MS;
    }
    resolve_deleted_apps(s, &p->live);
    return &p->live;
}

const struct problem_table *problems_table(struct sched *s) {
    return get_leader_problem_table(s);
}

/* A broken preview is no problem of the cluster: its table has no events, and `status` does not read it. */
static struct problem_table *table_of_app(struct sched *s, const char *app) {
    struct problem_table *live = get_leader_problem_table(s);
    return state_preview(&s->state, app) ? &s->problems->previews : live;
}

static void clamp_start_times(const struct problem_table *t, int64_t now_ms) {
    struct problem_cursor at = {0};
    for (struct problem *p; (p = problem_table_next(t, &at));)
        if (p->m.since_unix_ms > now_ms) p->m.since_unix_ms = now_ms;
}

void problems_observe(struct sched *s, const struct change *c) {
    if (c->kind == CHANGE_CLOCK_SET) {
        clamp_start_times(&s->problems->live, c->time_ms);
        clamp_start_times(&s->problems->journal.logged, c->time_ms);
    }
    if (c->kind == CHANGE_JOURNAL &&
        journal_apply(&s->problems->journal, c->journal, s->state.now_ms) < 0)
        sched_die("out of memory for the event journal");
    if (!s->ready) return;
    /* Without memory, the next full scan covers the app. */
    if (c->app) (void) map_set(&s->problems->scan.changed, c->app->name, s);
    if (c->kind == CHANGE_APP_DELETED) {
        resolve_app_problems(get_leader_problem_table(s), c->app->name);
        resolve_app_problems(&s->problems->previews, c->app->name);
    }
    if (c->kind == CHANGE_RESTORED) resolve_deleted_apps(s, get_leader_problem_table(s));
}

static void add_to_table(struct problem_table *t, const Orlop__Problem *m, int64_t delay_ms) {
    if (problem_table_add(t, m, delay_ms, clock_mono_ms()) < 0)
        sched_die("out of memory for the problem list");
}

static void add_finding(void *ctx, const Orlop__Problem *found, int64_t delay_ms) {
    struct sched *s = ctx;
    char app[TENANT_FULL_MAX], cause[PROBLEM_KEY_MAX];
    struct problem_table *t = s->ready
                                  ? table_of_app(s, tenant_full(found->tenant, found->app, app))
                                  : &s->problems->leaderless;
    Orlop__Problem m = *found;
    m.cause = problem_find_cause(t, &s->state, found, cause);
    add_to_table(t, &m, delay_ms);
}

void problems_scheduler_facts(struct sched *s, struct scheduler_facts *ret) {
    struct store_view view = {0};
    if (s->store) store_get_membership_status(s->store, &view);
    *ret = (struct scheduler_facts){
        .has_leader = s->ready,
        .awaits_learner = view.awaits_learner,
        .is_demoted = s->cluster && recover_is_demoted(s->cluster, &view),
        .had_leader = view.has_advanced,
        .state_unknown = !s->ready && (view.replay_pending || !map_len(&s->state.nodes)),
        .leader = "",
        .self = ""};
    size_t n = s->state.n_members;
    const struct member *members =
        !s->ready && s->cluster ? cluster_members(s->cluster, &n) : s->state.members;
    ret->n = n ? (uint32_t) n : 1;
    for (size_t i = 0; i < n; i++) {
        const struct member *m = &members[i];
        bool reachable = m->id == view.self, too_old = false;
        if (reachable) ret->self = m->node;
        if (reachable && s->ready) ret->leader = m->node;
        for (size_t k = 0; k < view.n; k++) {
            if (view.members[k].id != m->id) continue;
            reachable |= view.members[k].heard;
            too_old = view.members[k].too_old;
        }
        if (reachable) continue;
        ret->too_old[ret->n_down] = too_old;
        ret->down[ret->n_down++] = m->node;
    }
}

static void derive_node_problems(struct sched *s, const struct problem_sink *to) {
    map_each (const struct node, n, &s->state.nodes) {
        const struct agents_info info = agents_info_of(s->agents, n->name);
        Orlop__PathFault faults[NODE_PATH_FAULTS_MAX];
        /* A failed disk can be why the node is down, so its last report stays. */
        struct node_facts facts = {.too_old = info.too_old,
                                   .disk_stalled_ms = info.disk_stalled_ms,
                                   .volumes_disk_stalled_ms = info.volumes_disk_stalled_ms,
                                   .disk_read_only = info.disk_read_only,
                                   .volumes_disk_read_only = info.volumes_disk_read_only,
                                   .path_faults = faults,
                                   .n_path_faults = path_faults_of(s->agents, n, faults)};
        if (n->up || info.connected) {
            facts.disk = info.disk;
            facts.volumes_disk = info.volumes_disk;
            facts.disk_users = info.disk_users;
            facts.memory_shortage = info.memory_shortage;
            facts.limits = info.limits;
            facts.clock_skew_ms = info.clock_known ? info.clock_skew_ms : 0;
            facts.cert_until_s = info.cert_until_s;
        }
        problems_derive_node(to, n, &facts);
    }
}

/* Adds the last leader's problems, except scheduler.down, for which this scheduler has newer data. */
static void add_last_leader_problems(struct problems *p) {
    struct problem_cursor at = {0};
    for (const struct problem *old; (old = problem_table_next(&p->journal.logged, &at));)
        if (!str_eq(old->m.code, problem_defs[PROBLEM_SCHEDULER_DOWN].code))
            add_to_table(&p->leaderless, &old->m, 0);
}

void problems_refresh_cluster(struct sched *s, bool has_leader) {
    struct problems *p = s->problems;
    struct scheduler_facts facts;
    if (has_leader) problem_table_clear(&p->leaderless);
    if (has_leader && !s->ready) return;
    struct problem_table *t = s->ready ? get_leader_problem_table(s) : &p->leaderless;
    const struct problem_sink to = {add_finding, s, sched_now_ms(s)};
    problems_scheduler_facts(s, &facts);
    problems_derive_schedulers(&to, &facts);
    if (s->ready) {
        derive_node_problems(s, &to);
        limits_check_state(&to, &s->state);
    } else if (facts.had_leader) { /* the problems from before a restart may be long resolved */
        add_last_leader_problems(p);
    }
    feature_each (f, cluster_problems)
        if (s->ready) f->cluster_problems(s, &to);
    problem_table_end_pass(t, "", clock_mono_ms());
    problem_table_end_pass(&p->previews, "", clock_mono_ms());
}

void problems_refresh_app(struct sched *s, const struct app *a, const struct app_facts *facts) {
    const struct problem_sink to = {add_finding, s, sched_now_ms(s)};
    (void) map_del(&s->problems->scan.changed, a->name);
    if (problems_derive_app(&to, a, facts) < 0)
        log_warn("problems.derive", "app=%s error=\"out of memory\"", a->name);
    else
        problem_table_end_pass(table_of_app(s, a->name), a->name, clock_mono_ms());
}

static void on_replicated(void *ctx, int status, uint64_t) {
    struct problems *p = ctx;
    p->proposing = false;
    if (status < 0) p->retry_ms = clock_mono_ms() + JOURNAL_RETRY_MS;
}

void problems_replicate(struct sched *s) {
    struct problems *p = s->problems;
    Orlop__EntryJournal e = ORLOP__ENTRY_JOURNAL__INIT;
    if (p->proposing || clock_mono_ms() < p->retry_ms) return;
    if (journal_pack_entry(&p->journal, get_leader_problem_table(s), &e.data) < 0 || !e.data.len)
        return;
    p->proposing = true;
    int r = sched_propose_one(s, ORLOP__ENTRY__WHAT_JOURNAL, &e, on_replicated, p);
    if (r < 0) on_replicated(p, r, 0);
    mem_free(e.data.data);
}

const Orlop__Problem *problems_next(struct sched *s, struct problem_cursor *at) {
    const struct problem_table *t =
        s->ready ? table_of_app(s, at->only ? at->only : "") : &s->problems->leaderless;
    for (const struct problem *p; (p = problem_table_next(t, at));)
        if (p->open && p->present) return &p->m;
    return NULL;
}
