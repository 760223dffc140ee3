// SPDX-License-Identifier: Apache-2.0
/* Problems of services, jobs, rollouts and routes. A service has at most one of each kind, however many replicas it has. */
#include <errno.h>

#include "derive.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"
#include "scheduler/features/jobs/state/jobs.h"
#include "scheduler/plan/gate.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/update.h"

struct subject {
    const struct problem_sink *to;
    const struct app_facts *facts;
    const struct service *svc;
    struct gate_memo *gates;
};

/* One example of each condition among a service's replicas. */
struct replicas {
    const struct task *looping, *oom, *pending, *stranded;
    uint32_t paused;
};

static struct finding finding_of(const struct subject *x, enum problem_kind kind) {
    return (struct finding){.kind = kind, .service = x->svc};
}

/* After a restart, agents report the cause of the previous exit only as text. */
static bool was_oom_killed(const struct task *t, int64_t now_ms) {
    if (t->status.state == ORLOP__TASK_STATE__COMPLETE) return false;
    if (t->status.oom) return true;
    return strstr(t->more->last_end, "out of memory") &&
           (!t->ready_ms || now_ms - t->ready_ms < PROBLEM_OOM_MS);
}

static struct replicas scan_replicas(const struct subject *x) {
    const struct wish wish = rule_desired(x->svc);
    struct replicas r = {0};
    list_each (it, &x->svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (t->want != ORLOP__WANT__WANT_RUN || !rule_desires(&wish, t->slot)) continue;
        if (rule_final(t) && (t->newer || !rule_current(t))) continue;
        if (rule_lives(t) && t->node && !t->node->up) {
            if (!t->node->returning_idx) r.stranded = t;
            continue;
        }
        if (x->facts->crash_loops(t, x->to->now_ms)) r.looping = t;
        if (was_oom_killed(t, x->to->now_ms)) r.oom = t;
        if (t->status.state == ORLOP__TASK_STATE__PENDING) r.pending = t;
        r.paused += rule_paused(t);
    }
    return r;
}

static bool check_placement(const struct subject *x, const struct task *t) {
    struct finding f = finding_of(x, PROBLEM_UNSCHEDULABLE);
    struct err why;
    if (!t || t->status.state != ORLOP__TASK_STATE__PENDING) return false;
    x->facts->trouble(x->facts->ctx, t, &why);
    if (why.code != -ENOSPC) return false;
    f.since_ms = t->created_ms;
    problem_report(x->to, f, "%s", why.text);
    return true;
}

static void check_crashes(const struct subject *x, const struct replicas *r) {
    char name[STATE_NAME_MAX];
    const struct task *t = r->looping;
    if (t)
        problem_report(x->to, finding_of(x, PROBLEM_CRASH_LOOP),
                       "%s has exited %u times in a row%s%s", state_task_name(t, name),
                       t->status.failures, *t->more->last_end ? ", last: " : "", t->more->last_end);
    if (r->oom)
        problem_report(x->to, finding_of(x, PROBLEM_OOM_KILLED),
                       "%s ran out of memory, and the kernel killed one of its processes",
                       state_task_name(r->oom, name));
}

static void check_availability(const struct subject *x, const Orlop__ServiceStatus *st,
                               const struct replicas *r) {
    int64_t wanted = (int64_t) rule_active(x->svc) - st->ended - r->paused;
    uint32_t ready = st->ready + st->older_ready;
    bool certain = st->failed || r->stranded;
    if (ready >= wanted) return;
    if (ready && !certain && update_is_under_way(x->svc)) return; /* replicas stop in turn */
    struct finding f = finding_of(x, ready ? PROBLEM_DEGRADED : PROBLEM_UNAVAILABLE);
    if (r->stranded) f.remedy = "start or reconnect the node that is down";
    if (!certain) f.delay_ms = PROBLEM_STARTUP_MS;
    problem_report(x->to, f, "%u of %lld replicas are ready%s%s", ready, (long long) wanted,
                   *st->detail ? ": " : "", st->detail);
}

/* STUCK: a replica cannot be placed, or cannot leave a node that is down. */
static void check_rollout(const struct subject *x, const Orlop__ServiceStatus *st, bool stuck) {
    const struct service *svc = x->svc;
    struct finding f = finding_of(x, PROBLEM_ROLLOUT_BLOCKED);
    struct err why = {0};
    f.since_ms = svc->update.since_ms;
    if (update_has_failed(svc)) {
        f.kind = PROBLEM_ROLLOUT_FAILED;
        problem_report(x->to, f, "%s", st->update_text);
        return;
    }
    if (update_is_blocked(svc)) {
        enum gate g = gate_check_with(x->gates, svc->app->state, svc, update_target(svc), &why);
        if (g == GATE_OPEN) return;
        if (g == GATE_WAITS) f.delay_ms = UPDATE_PROGRESS_MS; /* a migration may take minutes */
    } else if (!update_is_under_way(svc) || !(stuck || st->blocked)) {
        return;
    }
    problem_report(x->to, f, "revision %llu cannot be rolled out: %s",
                   (unsigned long long) svc->app->spec->revision, why.code ? why.text : st->detail);
}

static int check_service(const struct subject *x) {
    const Orlop__ServiceStatus *st = x->facts->service(x->facts->ctx, x->svc);
    if (!st) return -ENOMEM;
    const struct replicas r = scan_replicas(x);
    bool unplaced = check_placement(x, r.pending);
    check_crashes(x, &r);
    check_rollout(x, st, unplaced || (r.stranded && !rule_abandoned(r.stranded)));
    if (!rule_is_oneshot(x->svc))
        check_availability(x, st, &r);
    else if (st->failed && !st->blocked && !unplaced)
        problem_report(x->to, finding_of(x, PROBLEM_JOB_FAILED), "%s", st->detail);
    return 0;
}

/* False: RUN has no result, because it is still active, a user has stopped it, or the next run has replaced it. */
static bool check_run(const struct subject *x, const struct service *run) {
    const struct task *t = jobs_task(run);
    const char *name = jobs_container_name(run), *stopped = run->job.text;
    struct finding f = finding_of(x, PROBLEM_JOB_FAILED);
    struct err why;
    if (!t) return false;
    if (jobs_completed(run)) return true;
    f.since_ms = t->ended_ms;
    if (stopped && strstr(stopped, "takes its place")) return false;
    if (stopped) {
        if (strstr(stopped, "timeout")) f.kind = PROBLEM_JOB_TIMED_OUT;
        problem_report(x->to, f, "%s was stopped: %s", name, stopped);
        return true;
    }
    if (run->n_resting || !(rule_final(t) || x->facts->crash_loops(t, x->to->now_ms))) return false;
    x->facts->trouble(x->facts->ctx, t, &why);
    problem_report(x->to, f, "%s: %s", name, why.text);
    return true;
}

/* The newest run that has a result decides. */
static void check_job(const struct subject *x, const struct runs *all) {
    const struct runs runs = jobs_runs_of(all, x->svc->name);
    if (x->svc->job.stopped || !runs.n) return;
    (void) check_placement(x, jobs_task(runs.v[0]));
    for (size_t i = 0; i < runs.n; i++)
        if (check_run(x, runs.v[i])) return;
}

static int check_routes(const struct subject *x) {
    const struct spec_service *now = routes_def(x->svc);
    bool has_proxies = ingress_settings(x->svc->app->state)->routing->n_nodes > 0;
    for (size_t i = 0; now && i < now->def->n_routes; i++) {
        const Orlop__Route *route = now->def->routes[i];
        if (route->of_labels && !has_proxies) continue; /* Traefik may be serving it */
        const Orlop__RouteInfo *m = x->facts->route(x->facts->ctx, x->svc, route);
        if (!m) return -ENOMEM;
        if (!*m->trouble) continue;
        bool expiring = str_starts(m->trouble, "its certificate expires");
        struct finding f =
            finding_of(x, expiring ? PROBLEM_ROUTE_CERTIFICATE : PROBLEM_ROUTE_UNAVAILABLE);
        if (has_proxies && !expiring) f.delay_ms = PROBLEM_STARTUP_MS;
        problem_report(x->to, f, "%s: %s", m->url, m->trouble);
    }
    return 0;
}

/* The exit of a container from `docker run` or `orlop run` is a result for its caller. */
static bool is_monitored(const struct service *svc) {
    if (svc->oneoff || !rule_wanted(svc)) return false;
    return !svc->app->spec->app->ports_at_run || rule_has_ports(svc);
}

int problems_derive_app(const struct problem_sink *to, const struct app *a,
                        const struct app_facts *facts) {
    struct gate_memo gates = {0};
    struct runs runs = {0};
    void *svc;
    int r = a->spec->has_jobs ? jobs_runs(a, &runs) : 0;
    for (size_t i = 0; !r && map_next(&a->services, &i, NULL, &svc);) {
        const struct subject x = {to, facts, svc, &gates};
        if (!is_monitored(svc)) continue;
        if (jobs_schedule(svc, NULL))
            check_job(&x, &runs);
        else
            r = check_service(&x);
        if (!r && a->spec->has_routes && rule_active(svc)) r = check_routes(&x);
    }
    mem_free(runs.v);
    return r;
}
