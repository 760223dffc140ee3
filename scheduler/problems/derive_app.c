// SPDX-License-Identifier: Apache-2.0
/* Problems of services and rollouts. A service has at most one of each kind, however many replicas it has. */
#include <errno.h>
#include <stdio.h>

#include "causes.h"
#include "derive.h"
#include "network_faults.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/memory_shortage.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/task_report.h"
#include "scheduler/plan/gate.h"
#include "scheduler/plan/release.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/data/data_left_behind.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/state_feature.h"

struct subject {
    const struct problem_sink *to;
    const struct app_facts *facts;
    const struct service *svc;
    struct gate_memo *gates;
};

/* One example of each condition among a service's replicas. */
struct replicas {
    const struct task *looping, *oom, *pending, *stranded, *impaired, *setup_blocked;
    uint32_t paused;
};

static struct finding finding_of(const struct subject *x, enum problem_kind kind) {
    return (struct finding){.kind = kind, .service = x->svc};
}

static struct finding finding_with_startup_delay(const struct subject *x, enum problem_kind kind) {
    return (struct finding){.kind = kind, .service = x->svc, .delay_ms = PROBLEM_STARTUP_MS};
}

/* After a restart, agents report the cause of the previous exit only as text. A start that
 * failed to allocate also says "out of memory", but nothing was killed. */
static bool was_oom_killed(const struct task *t, int64_t now_ms) {
    if (t->status.state == ORLOP__TASK_STATE__COMPLETE) return false;
    if (t->status.oom) return true;
    return strstr(t->more->last_end, "out of memory") && strstr(t->more->last_end, " killed ") &&
           (!t->ready_ms || now_ms - t->ready_ms < PROBLEM_OOM_MS);
}

/* Such a replica serves between its crashes, so it still counts as ready. */
static bool keeps_crashing_late(const struct task *t, int64_t now_ms) {
    return !rule_final(t) && t->more->late_crashes >= TASK_REPORT_FAILURES &&
           (!t->ready_ms || now_ms - t->ready_ms < LATE_CRASH_MS);
}

static struct replicas scan_replicas(const struct subject *x) {
    const struct wish wish = rule_desired(x->svc);
    struct replicas r = {0};
    list_each_entry (const struct task, t, &x->svc->tasks, service_link) {
        if (t->want != ORLOP__WANT__WANT_RUN || !rule_desires(&wish, t->slot)) continue;
        if (rule_final(t) && (t->newer || !rule_current(t))) continue;
        if (rule_lives(t) && t->node && !t->node->up) {
            if (!t->node->returning_idx) r.stranded = t;
            continue;
        }
        if (x->facts->crash_loops(t, x->to->now_ms) || keeps_crashing_late(t, x->to->now_ms))
            r.looping = t;
        if (was_oom_killed(t, x->to->now_ms)) r.oom = t;
        if (t->status.state == ORLOP__TASK_STATE__PENDING) r.pending = t;
        if (rule_serving(t) && *t->status.reason && !t->status.oom) r.impaired = t;
        if (t->status.setup_blocked) r.setup_blocked = t;
        r.paused += rule_paused(t);
    }
    return r;
}

bool problems_check_placement(const struct problem_sink *to, const struct app_facts *facts,
                              const struct service *svc, const struct task *t) {
    struct finding f = {.kind = PROBLEM_UNSCHEDULABLE, .service = svc};
    struct err why;
    if (!t || t->status.state != ORLOP__TASK_STATE__PENDING) return false;
    facts->trouble(facts->ctx, t, &why);
    if (why.code != -ENOSPC) return false;
    f.since_ms = t->created_ms;
    problem_report(to, f, "%s", why.text);
    return true;
}

static void report_oom_kill(const struct subject *x, const struct task *t) {
    char name[STATE_NAME_MAX];
    struct finding f = finding_of(x, PROBLEM_OOM_KILLED);
    const char *reason = t->status.oom ? t->status.reason : t->more->last_end;
    if (!strstr(reason, MEMORY_SHORTAGE_REASON)) {
        problem_report(x->to, f, "%s ran out of memory, and the kernel killed one of its processes",
                       state_task_name(t, name));
        return;
    }

    f.remedy = "give memory limits to the services that use most of the node's memory, and a "
               "reservation to those that must survive";
    problem_report(x->to, f,
                   "the kernel killed a process of %s, because its node ran out of memory",
                   state_task_name(t, name));
}

/* The container that has written the files may have failed since, and been rolled back. */
static void check_displaced_files(const struct subject *x) {
    enum { REPORTED_MS = 24 * 3600 * 1000 };
    list_each_entry (const struct task, t, &x->svc->tasks, service_link) {
        if (!*t->more->displaced_files || !t->node || x->to->now_ms - t->created_ms > REPORTED_MS)
            continue;
        problem_report(
            x->to, finding_of(x, PROBLEM_FILES_DISPLACED),
            "both the app and a commit have changed some files; the unused versions are %s on %s",
            t->more->displaced_files, t->node->name);
        return;
    }
}

static void check_containers(const struct subject *x, const struct replicas *r) {
    char name[STATE_NAME_MAX];
    const struct task *t = r->looping;
    if (t)
        problem_report(x->to, finding_of(x, PROBLEM_CRASH_LOOP),
                       "%s has exited %u times in a row%s%s", state_task_name(t, name),
                       t->status.failures > t->more->late_crashes ? t->status.failures
                                                                  : t->more->late_crashes,
                       *t->more->last_end ? ", last: " : "", t->more->last_end);
    if (r->oom) report_oom_kill(x, r->oom);
    check_displaced_files(x);
    if (r->impaired)
        problem_report(x->to, finding_with_startup_delay(x, PROBLEM_IMPAIRED), "%s: %s",
                       state_task_name(r->impaired, name), r->impaired->status.reason);
}

bool problems_is_first_start(const struct service *svc, int64_t now_ms) {
    /* `has_worked` is set only when a ready replica changes its status. */
    list_each (it, &svc->tasks)
        if (list_entry(it, struct task, service_link)->ready_ms) return false;

    const struct spec *before = app_history_at(svc->app, 1);
    const bool is_new = !before || !spec_find(before, svc->name);
    return is_new && !svc->has_worked &&
           now_ms - app_history_at(svc->app, 0)->created_ms < PROBLEM_FIRST_START_MS;
}

static bool describe_automatic_recovery(const struct subject *x, char ret[static ERR_TEXT_MAX]) {
    feature_each (f, automatic_recovery)
        if (x->facts->sched && f->automatic_recovery(x->facts->sched, x->svc, ret)) return true;
    return false;
}

static void check_availability(const struct subject *x, const Orlop__ServiceStatus *st,
                               const struct replicas *r) {
    char advice[ERR_TEXT_MAX], remedy[ERR_TEXT_MAX + 40];
    int64_t wanted = (int64_t) rule_active(x->svc) - st->ended - r->paused;
    uint32_t ready = st->ready + st->older_ready;
    bool certain = st->failed || r->stranded || r->setup_blocked;
    if (ready >= wanted) return;
    if (ready && !certain && update_is_under_way(x->svc)) return; /* replicas stop in turn */
    struct finding f = finding_of(x, ready ? PROBLEM_DEGRADED : PROBLEM_UNAVAILABLE);
    if (r->stranded) f.remedy = "start or reconnect the node that is down";
    if (r->stranded && STATE_FEATURES_CALL(find_task_standby, r->stranded, advice)) {
        snprintf(remedy, sizeof remedy, "start the node that is down, or %s", advice);
        f.remedy = remedy;
    }
    const struct task *holder = data_replica_waits_for(x->svc, 1);
    if (holder) {
        snprintf(remedy, sizeof remedy,
                 "start node %s, or run `orlop data rm %s` to start with empty anonymous volumes "
                 "on another node",
                 holder->node->name, holder->id);
        f.remedy = remedy;
    }
    if (describe_automatic_recovery(x, advice)) f.remedy = advice;

    if (!certain) f.delay_ms = PROBLEM_STARTUP_MS;
    if (!certain && !f.remedy && problems_is_first_start(x->svc, x->to->now_ms)) {
        f.severity = PROBLEM_WARNING;
        f.template = "it is starting for the first time; `orlop -p APP why SERVICE` shows what it "
                     "is waiting for";
    }
    problem_report(x->to, f, "%u of %lld replicas are ready%s%s", ready, (long long) wanted,
                   *st->detail ? ": " : "", st->detail);
}

static bool has_closed_port(const struct task *t, int64_t now_ms, struct err *why) {
    const Orlop__Service *def = t->def->def;
    for (size_t i = 0; t->status.n_silent_ports && i < def->n_ports; i++) {
        const struct reach_query q = {t->node, def->ports[i]->target, now_ms};
        if (reach_of(t, q, why) == REACH_NO) return true;
    }
    return false;
}

/* Replicas that are ready, but that clients cannot reach. The ingress feature checks the ports of routes. */
static void check_reachability(const struct subject *x) {
    char name[STATE_NAME_MAX];
    const struct task *isolated = NULL;
    const char *closed = NULL;
    struct err link, port;
    bool serves = false;
    list_each_entry (const struct task, t, &x->svc->tasks, service_link) {
        if (!rule_serving(t)) continue;
        serves = true;
        if (!isolated && reach_of(t, (struct reach_query){0}, &link) == REACH_NO) isolated = t;
        if (!closed && has_closed_port(t, x->to->now_ms, &port)) closed = port.text;
    }
    if (isolated)
        problem_report(x->to, finding_of(x, PROBLEM_UNREACHABLE), "%s is %s%s",
                       state_task_name(isolated, name),
                       link.code == -ENOLINK ? "" : "unreachable: ", link.text);
    if (serves && !closed) closed = x->facts->blocked_port(x->facts->ctx, x->svc);
    if (closed)
        problem_report(x->to, finding_with_startup_delay(x, PROBLEM_PORT_CLOSED), "%s", closed);
}

static void check_network_faults(const struct subject *x) {
    struct network_fault f;
    for (size_t at = 0; network_faults_next(x->facts->agents, x->svc, &at, &f);)
        if (!f.is_note) problem_report(x->to, f.finding, "%s", f.text);
}

/* STUCK: a replica cannot be placed, or cannot leave a node that is down. */
static void check_rollout(const struct subject *x, const Orlop__ServiceStatus *st, bool stuck) {
    const struct service *svc = x->svc;
    struct finding f = finding_of(x, PROBLEM_ROLLOUT_BLOCKED);
    struct err why = {0};
    f.since_ms = svc->update.since_ms;
    if (update_has_failed(svc)) {
        f.kind = PROBLEM_ROLLOUT_FAILED;
        if (!svc->update.follows) problem_report(x->to, f, "%s", st->update_text);
        return;
    }
    if (update_is_blocked(svc)) {
        enum gate g = gate_check_with(x->gates, svc->app->state, svc, update_target(svc), &why);
        if (g == GATE_OPEN) return;
        if (g == GATE_WAITS) f.delay_ms = UPDATE_PROGRESS_MS; /* a migration may take minutes */
    } else if (!update_is_under_way(svc) || !(stuck || st->blocked)) {
        return;
    }
    if (problem_find_down_node(svc, x->to->now_ms))
        f.template =
            "start or reconnect the node that is down; the rollout then continues by itself";
    problem_report(x->to, f, "revision %llu cannot be rolled out: %s",
                   (unsigned long long) svc->app->spec->revision, why.code ? why.text : st->detail);
}

static int check_service(const struct subject *x) {
    const Orlop__ServiceStatus *st = x->facts->service(x->facts->ctx, x->svc);
    if (!st) return -ENOMEM;
    const struct replicas r = scan_replicas(x);
    bool unplaced = problems_check_placement(x->to, x->facts, x->svc, r.pending);
    check_containers(x, &r);
    check_reachability(x);
    check_network_faults(x);
    check_rollout(x, st, unplaced || (r.stranded && !rule_is_replaceable_on_down_node(r.stranded)));
    if (!rule_is_oneshot(x->svc))
        check_availability(x, st, &r);
    else if (st->failed && !st->blocked && !unplaced)
        problem_report(x->to, finding_of(x, PROBLEM_JOB_FAILED), "%s",
                       task_report_strip_failed_prefix(st->detail));
    return 0;
}

/* The exit of a container from `docker run` or `orlop run` is a result for its caller. */
bool problems_is_monitored(const struct service *svc) {
    if (svc->oneoff || !rule_wanted(svc) || svc->app->spec->app->verification) return false;
    return !svc->app->spec->app->ports_at_run || rule_has_ports(svc);
}

static void check_candidate(const struct problem_sink *to, const struct app *a,
                            const struct app_facts *facts, struct gate_memo *gates) {
    struct verdict v;
    plan_release_verdict(gates, a, a->state->now_ms, &v);
    if (v.what == VERDICT_WAIT && trial_is_stopped(v.service)) {
        const struct finding f = {.kind = PROBLEM_ROLLOUT_BLOCKED,
                                  .service = v.service,
                                  .delay_ms = PROBLEM_STARTUP_MS,
                                  .template =
                                      "start it or scale it up, or abandon the release with "
                                      "`orlop app rollback APP --code-only`"};
        problem_report(to, f, "revision %llu is not accepted while this service is stopped",
                       (unsigned long long) a->spec->revision);
    }
    if (v.what != VERDICT_REFUSED || !a->spec->app->n_services) return;

    /* Problems of rollouts belong to a service, so the first one reports for the app. */
    const struct subject x = {to, facts, map_get(&a->services, a->spec->app->services[0]->name),
                              gates};
    problem_report(to, finding_of(&x, PROBLEM_ROLLOUT_BLOCKED), "%s", v.reason);
}

int problems_derive_app(const struct problem_sink *to, const struct app *a,
                        const struct app_facts *facts) {
    struct gate_memo gates = {0};
    int r = 0;
    map_each_while (!r, struct service, svc, &a->services) {
        const struct subject x = {to, facts, svc, &gates};
        if (problems_is_monitored(svc) && !jobs_schedule(svc, NULL)) r = check_service(&x);
        if (release_keeps_for_logs(svc))
            problem_report(to, finding_of(&x, PROBLEM_ROLLOUT_FAILED),
                           "the release that added it was rejected: %s", x.svc->update.reason);
    }
    check_candidate(to, a, facts, &gates);
    feature_each (f, app_problems) r = r ? r : f->app_problems(to, a, facts);
    return r;
}
