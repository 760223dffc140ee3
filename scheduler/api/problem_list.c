// SPDX-License-Identifier: Apache-2.0
#include "problem_list.h"

#include <stdlib.h>
#include <sys/param.h>

#include "describe.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/list_limit.h"
#include "proto/model/microvm.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/problem_privacy.h"
#include "scheduler/core/task_report.h"
#include "scheduler/state/rules.h"

enum {
    SCAN_SLICE_NS = 15 * 1000 * 1000,
    SCAN_PAUSE_FACTOR = 50,
    FULL_SCAN_PAUSE_FACTOR = 2000, /* up to SCAN_IDLE_MS */
    SCAN_IDLE_MS = 30000,          /* certificates expire and proxies fail without a log entry */
    STATUS_PROBLEMS_MAX = 10000,
    STATUS_PROBLEMS_BYTES = 6 << 20, /* the standbys and the pinned services need the rest */
};

static const Orlop__ServiceStatus *service_status_without_ports(struct describe *d,
                                                                const struct service *svc) {
    const struct agents *agents =
        steal_ptr(&d->agents); /* leaves ports to first_blocked_port_warning */
    const Orlop__ServiceStatus *st = describe_service(d, svc, false);
    d->agents = agents;
    return st;
}

static const char *first_blocked_port_warning(struct describe *d, const struct service *svc) {
    const size_t n_ports = rule_wanted(svc)->def->n_ports;
    const char **notes = n_ports ? arena_alloc(&d->arena, n_ports * sizeof *notes) : NULL;
    size_t n = 0;
    if (notes && describe_closed_ports(d, svc, notes, &n) && !n)
        (void) !describe_taken_ports(d, svc, notes, &n);
    return n ? notes[0] : NULL;
}

struct app_facts problem_list_app_callbacks(struct describe *d) {
    return (struct app_facts){.service = service_status_without_ports,
                              .trouble = describe_trouble,
                              .crash_loops = task_report_crash_loop,
                              .blocked_port = first_blocked_port_warning,
                              .agents = d->agents,
                              .ctx = d};
}

static void refresh_app_problems(struct sched *s, struct describe *d, const struct app *a) {
    struct app_facts facts = problem_list_app_callbacks(d);
    facts.sched = s;
    d->sched = NULL;
    d->without_values = true;
    d->search_steps = 0; /* the result must not depend on the apps before this one */
    problems_refresh_app(s, a, &facts);
}

void problem_list_refresh_app(struct sched *s, const struct app *a) {
    struct describe d;
    describe_init(&d, s);
    refresh_app_problems(s, &d, a);
    arena_fini(&d.arena);
}

/* TENANT "" is an administrator, who sees everything. */
static bool is_visible(const char *tenant, const char *owner) {
    return !*tenant || str_eq(tenant, owner);
}

static bool has_changed_or_problem(const struct problems *p, const struct app *a) {
    return map_get(&p->scan.changed, a->name) || map_get(&p->live.scopes, a->name);
}

/* Refreshes apps from position AT for one time slice. Returns where to continue, or 0 at the end. */
static size_t refresh_apps_for_time_slice(struct sched *s, const char *tenant, bool all,
                                          size_t at) {
    int64_t until_ns = cpu_budget_thread_cpu_ns() + SCAN_SLICE_NS;
    struct describe d;
    bool expired = false;
    void *value;
    describe_init(&d, s);
    while (!expired && map_next(&s->state.apps, &at, NULL, &value)) {
        const struct app *a = value;
        if (!all && !has_changed_or_problem(s->problems, a)) continue;
        if (!is_visible(tenant, a->spec->app->tenant)) continue;
        refresh_app_problems(s, &d, a);
        expired = cpu_budget_thread_cpu_ns() >= until_ns;
    }
    arena_fini(&d.arena);
    return expired ? at : 0;
}

/* A change to one app or node can cause a problem in any other app. But looking at all of them each time would make the cost
 * of a change grow with the cluster, so full scans get a fixed share of the time. */
static bool is_full_scan_due(const struct sched *s, bool is_quiet, int64_t now_ms) {
    const struct problem_scan *scan = &s->problems->scan;
    const int64_t pause_ms = scan->full_cost_ns * FULL_SCAN_PAUSE_FACTOR / 1000000;
    return now_ms - scan->full_started_ms >=
           (is_quiet ? SCAN_IDLE_MS : MIN(pause_ms, SCAN_IDLE_MS));
}

/* Returns false if no app needs a refresh. */
static bool begin_background_scan(struct sched *s, int64_t now_ms) {
    struct problem_scan *scan = &s->problems->scan;
    const bool has_problems = map_len(&s->problems->live.scopes) > 0;
    scan->is_full =
        is_full_scan_due(s, !has_problems && scan->full_idx == s->state.applied_idx, now_ms);
    if (!scan->is_full) return has_problems || map_len(&scan->changed);

    map_fini(&scan->changed);
    scan->full_idx = s->state.applied_idx;
    scan->full_started_ms = now_ms;
    scan->full_cost_ns = 0;
    return true;
}

static void continue_background_scan(struct sched *s) {
    struct problem_scan *scan = &s->problems->scan;
    const int64_t now_ms = clock_mono_ms();
    if (now_ms < scan->paused_until_ms) return;
    if (!scan->next_app && !begin_background_scan(s, now_ms)) return;

    const int64_t began_ns = cpu_budget_thread_cpu_ns();
    scan->next_app = refresh_apps_for_time_slice(s, "", scan->is_full, scan->next_app);
    const int64_t cost_ns = cpu_budget_thread_cpu_ns() - began_ns;
    if (scan->is_full) scan->full_cost_ns += cost_ns;
    scan->paused_until_ms = now_ms + cost_ns * SCAN_PAUSE_FACTOR / 1000000;
}

void problem_list_tick(struct sched *s) {
    problems_refresh_cluster(s, s->ready || !s->cluster || !cluster_has_lost_quorum(s->cluster));
    if (!s->ready) return;
    continue_background_scan(s);
    problems_replicate(s);
}

/* --- CLUSTER_STATUS -------------------------------------------------------------------------- */

static bool is_critical(const Orlop__Problem *m) {
    return str_eq(m->severity, PROBLEM_CRITICAL);
}

/* Likely causes first: the cluster, then nodes, then services. */
static int problem_sort_rank(const Orlop__Problem *m) {
    return (is_critical(m) ? 0 : 3) + (*m->app ? 2 : *m->node ? 1 : 0);
}

static int by_urgency(const void *left, const void *right) {
    const Orlop__Problem *a = *(Orlop__Problem *const *) left,
                         *b = *(Orlop__Problem *const *) right;
    char key_a[PROBLEM_KEY_MAX], key_b[PROBLEM_KEY_MAX];
    if (problem_sort_rank(a) != problem_sort_rank(b))
        return problem_sort_rank(a) - problem_sort_rank(b);
    if (a->since_unix_ms != b->since_unix_ms) return a->since_unix_ms < b->since_unix_ms ? -1 : 1;
    return strcmp(problem_key(a, key_a), problem_key(b, key_b));
}

static int fill_problems(struct sched *s, const char *tenant, Orlop__ClusterStatus *out) {
    const Orlop__Problem *m;
    size_t n = 0;
    for (struct problem_cursor at = {0}; problems_next(s, &at);) n++;
    out->problems = mem_array(n + 1, sizeof *out->problems);
    if (!out->problems) return -ENOMEM;
    for (struct problem_cursor at = {0}; (m = problems_next(s, &at));) {
        if (!is_visible(tenant, m->tenant)) continue;
        out->problems[out->n_problems++] = (Orlop__Problem *) (uintptr_t) m;
        out->critical += is_critical(m);
        out->warnings += !is_critical(m);
    }
    qsort(out->problems, out->n_problems, sizeof *out->problems, by_urgency);
    const size_t listed =
        list_count_fitting(out->problems, MIN(out->n_problems, STATUS_PROBLEMS_MAX), LIST_FIRST,
                           STATUS_PROBLEMS_BYTES);
    out->problems_omitted = (uint32_t) (out->n_problems - listed);
    out->n_problems = listed;
    const char *health = out->critical || !s->ready ? PROBLEM_CRITICAL
                         : out->warnings            ? PROBLEM_WARNING
                                                    : "healthy";
    out->health = health;
    return 0;
}

static int hide_private_causes(struct arena *a, Orlop__ClusterStatus *out) {
    for (size_t i = 0; i < out->n_problems; i++) {
        if (!problem_cause_is_private(out->problems[i])) continue;
        if (!(out->problems[i] = arena_copy(a, &out->problems[i]->base))) return -ENOMEM;
        out->problems[i]->cause = "";
    }
    return 0;
}

static void fill_counts(struct sched *s, const char *tenant, Orlop__ClusterStatus *out) {
    struct scheduler_facts schedulers;
    void *value;
    out->has_leader = s->ready;
    problems_scheduler_facts(s, &schedulers);
    out->state_unknown = schedulers.state_unknown;
    for (size_t i = 0; map_next(&s->state.apps, &i, NULL, &value);) {
        const Orlop__App *app = ((const struct app *) value)->spec->app;
        out->apps += is_visible(tenant, app->tenant) && !sandbox_is_app(app);
    }
    if (*tenant) return;
    out->leader = schedulers.leader;
    out->schedulers = schedulers.n;
    out->schedulers_up = schedulers.n - schedulers.n_down;
    out->nodes = (uint32_t) map_len(&s->state.nodes);
    for (size_t i = 0; map_next(&s->state.nodes, &i, NULL, &value);)
        out->nodes_up += out->has_leader && ((const struct node *) value)->up;
}

void api__cluster_status(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__ClusterStatusRequest *q = (const void *) req;
    Orlop__ClusterStatus m = ORLOP__CLUSTER_STATUS__INIT;
    if (!*q->tenant) problems_refresh_cluster(s, s->ready);
    if (s->ready)
        (void) refresh_apps_for_time_slice(s, q->tenant, true,
                                           0); /* the background scan covers the rest */
    fill_counts(s, q->tenant, &m);
    SCOPED_ARENA(a, DESCRIBE_BUDGET_BYTES);
    int r = fill_problems(s, q->tenant, &m);
    if (!r && *q->tenant) r = hide_private_causes(&a, &m);
    feature_each (f, cluster_status)
        r = r || m.state_unknown ? r : f->cluster_status(s, q->tenant, &a, &m);
    if (r < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, &m.base);
    mem_free(m.problems);
}
