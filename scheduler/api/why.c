// SPDX-License-Identifier: Apache-2.0
/* `orlop why` lists causes before effects. For a service: problems of its dependencies, then of its tasks. For a
 * task: what it waits for or how it exited, as reported by the agent. */
#include "why.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "blocker.h"
#include "describe.h"
#include "handlers.h"
#include "problem_list.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/core/command_hint.h"
#include "scheduler/core/events.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/task_report.h"
#include "scheduler/plan/autoscaler.h"
#include "scheduler/plan/gate.h"
#include "scheduler/plan/release.h"
#include "scheduler/problems/network_faults.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/scale.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

enum { DEPTH_MAX = 32 };
/* Of one service: replicas in a row that have the same trouble, and lines about replicas. */
enum { ALIKE_MAX = 5, REPLICA_LINES_MAX = 40 };

static void add_line(struct why *w, char *line) {
    static char more[] = "output truncated; run `orlop why SERVICE` for a single service";
    if (!line || w->n == WHY_LINES_MAX) return;
    w->lines[w->n] = w->n == WHY_LINES_MAX - 1 ? more : line;
    w->n++;
}

void why_printf(struct why *w, const char *fmt, ...) {
    char text[1024];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    add_line(w, arena_strdup(&w->d.arena, text));
}

void why_attach_log(struct why *w, const struct task *t, int64_t ended_unix_ms) {
    Orlop__WhyLog *m =
        w->n && w->n_logs < WHY_LOGS_MAX ? arena_alloc(&w->d.arena, sizeof *m) : NULL;
    if (!m || !ended_unix_ms || w->n == WHY_LINES_MAX) return;
    orlop__why_log__init(m);
    m->line = (uint32_t) w->n - 1;
    m->app = tenant_bare(t->service->app->name);
    m->task = t->id;
    m->ended_unix_ms = ended_unix_ms;
    w->logs[w->n_logs++] = m;
}

void why_restarts(struct why *w, const struct task *t, const char *name) {
    char text[TASK_REPORT_TEXT_MAX];
    if (!task_report_restarts(t, w->d.now_ms, text)) return;
    char *line = describe_printf(&w->d, "%s: %s", name, text);
    if (!line) return;
    if (!w->n || !str_eq(w->lines[w->n - 1], line)) add_line(w, line); /* it may be its trouble */
    why_attach_log(w, t, t->more->last_ended_unix_ms);
}

/* Rejected or lost: the scheduler goes on trying, whoever has stopped to wait for it. */
static void explain_next(struct why *w, const struct task *t, const char *name) {
    if (t->want != ORLOP__WANT__WANT_RUN || !rule_current(t)) return;
    int64_t left_ms = t->ended_ms + rule_backoff_ms(t) - w->d.now_ms;
    why_printf(w, "%s: that was attempt %u; retrying in %lld s, even if no client is waiting", name,
               t->tries + 1, (long long) (left_ms > 0 ? (left_ms + 999) / 1000 : 0));
}

/* A policy that says "again" is not why: its node saw at the start that it will not get better by
 * itself (there is no such program, no such user). */
static bool ended_by_policy(const struct task *t) {
    const Orlop__RestartPolicy *p = t->def->def->restart;
    return !p || p->condition <= ORLOP__RESTART_POLICY__CONDITION__NO ||
           (p->max_attempts && t->status.restarts);
}

/* What people have stopped is no trouble, but may be what somebody asks about. False: nobody did. */
static bool explain_stopped(struct why *w, const struct service *svc, uint32_t slot) {
    char name[STATE_NAME_MAX];
    const struct task *t = rule_newest(w->d.s, svc, slot);
    if (!slots_has(&svc->resting, slot)) return false;
    if (release_has_stopped_migration(svc))
        why_printf(w, "%s: the accepted definition runs again with the next `orlop start`",
                   svc->name);
    else if (t && !t->forget)
        why_printf(w, "%s: %s; `orlop start %s` starts it", state_task_name(t, name),
                   t->more->orders.kill ? "killed by `orlop kill`" : "stopped by `orlop stop`",
                   svc->name);
    else
        why_printf(w, "%s-%s-%u: removed by `orlop rm`; `orlop up` recreates it",
                   tenant_bare(svc->app->name), svc->name, slot);
    return true;
}

/* T, or the one before it in its slot, has made room. */
static void explain_preempted(struct why *w, const struct task *t, const char *name) {
    const struct task *victim = preemption_left_for(t) || !t->older ? t : t->older;
    if (preemption_left_for(victim) && victim->node)
        why_printf(w, "%s: evicted from node %s for %s", name, victim->node->name,
                   preemption_left_for(victim));
}

/* Nobody can tell a node that is switched off from one whose disk is gone: people have to. */
static void explain_lost_disk(struct why *w, const struct task *t, const char *name) {
    char what[LOCALITY_TEXT_MAX], advice[ERR_TEXT_MAX];
    if (!t->node || t->node->up || t->node->returning_idx || rule_final(t)) return;
    if (map_len(&w->d.s->nodes) < 2 || spec_is_global(t->def)) return;
    if (!locality_is_pinned(t, what) || !str_starts(what, "volume ")) return;
    if (STATE_FEATURES_CALL(find_task_standby, t, advice)) {
        why_printf(w, "%s: waiting for that node. If it does not return, %s", name, advice);
        return;
    }
    why_printf(w,
               "%s: waiting for that node. If its disk is lost, `orlop restore %s "
               "--from SOURCE` restores a backup, or a snapshot that is on another node. To start "
               "empty, run `orlop node rm --force %s`, and remove the volume",
               name, t->service->name, t->node->name);
}

static void explain_suspended(struct why *w, const struct task *t, const char *name) {
    if (t->status.suspended && t->status.state == ORLOP__TASK_STATE__RUNNING)
        why_printf(w, "%s: suspended because it was idle; a connection or `orlop exec` resumes it",
                   name);
}

static void explain_task(struct why *w, const struct task *t) {
    char name[STATE_NAME_MAX];
    struct err why;
    feature_each (f, why_task) {
        if (f->why_task(w, t)) return;
    }
    if (rule_final(t) && rule_newest(w->d.s, t->service, t->slot) == t &&
        explain_stopped(w, t->service, t->slot))
        return;
    state_task_name(t, name);
    explain_preempted(w, t, name);
    describe_trouble(&w->d, t, &why);
    if (!why.code) {
        why_printf(w, "%s is %s%s", name, gate_state_name(t->status.state),
                   t->node && !rule_final(t) ? describe_printf(&w->d, " on node %s", t->node->name)
                                             : "");
        explain_suspended(w, t, name);
        why_restarts(w, t, name);
        return;
    }
    w->healthy = false;
    why_printf(w, "%s: %s", name, why.text);
    explain_lost_disk(w, t, name);
    if (t->status.state == ORLOP__TASK_STATE__FAILED && t->status.started_unix_ms)
        why_attach_log(w, t, t->status.ended_unix_ms);
    if (rule_replaceable(t)) explain_next(w, t, name);
    why_restarts(w, t, name);
    if (t->status.state == ORLOP__TASK_STATE__FAILED && !rule_replaceable(t))
        why_printf(w, "%s: %s", name,
                   ended_by_policy(t)
                       ? "its restart policy does not allow a restart"
                       : "this start failure is not retried under any restart policy; "
                         "fix it, then run `orlop up` or `orlop restart`");
}

static void explain_service(struct why *w, const struct service *svc, unsigned depth);

static void explain_dependencies(struct why *w, const struct service *svc,
                                 const struct spec_service *wanted, unsigned depth) {
    struct err why;
    if (gate_check_with(&w->d.gates, w->d.s, svc, wanted, &why) == GATE_OPEN || depth >= DEPTH_MAX)
        return;
    for (size_t i = 0; i < wanted->def->n_depends_on; i++) {
        const struct service *d = map_get(&svc->app->services, wanted->def->depends_on[i]->service);
        if (d) explain_service(w, d, depth + 1);
    }
    why_printf(w, "%s %s", svc->name, why.text);
    w->healthy = false;
}

/* Nothing of it runs, though something should. What has completed, or ended with 0, has done its part. */
static bool is_away(struct why *w, const struct service *svc) {
    static char yes, no;
    char *is = map_get(&w->away, svc->name); /* a thousand may depend on it */
    if (is) return is == &yes;
    const Orlop__ServiceStatus *st = describe_service(&w->d, svc, false);
    bool away = st && st->replicas && !st->running && !st->ready && !st->ended && !st->oneshot_done;
    (void) !map_set(&w->away, svc->name, away ? &yes : &no); /* else it is found again */
    return away;
}

/* SVC could start, and what it needs has gone since. */
static void explain_lost(struct why *w, const struct service *svc, unsigned depth) {
    const struct spec_service *wanted = rule_wanted(svc) ? update_target(svc) : NULL;
    if (!wanted || depth >= DEPTH_MAX ||
        gate_check_with(&w->d.gates, w->d.s, svc, wanted, NULL) != GATE_OPEN)
        return;
    for (size_t i = 0; i < wanted->def->n_depends_on; i++) {
        const struct service *d = map_get(&svc->app->services, wanted->def->depends_on[i]->service);
        if (!d || !is_away(w, d)) continue;
        explain_service(w, d, depth + 1);
        why_printf(w, "%s depends on %s, which is not running", svc->name, d->name);
        w->healthy = false;
    }
}

/* What is still to be replaced, and how. */
static void explain_outdated(struct why *w, const struct service *svc, uint32_t outdated) {
    const Orlop__UpdateConfig *how = update_config(svc);
    const char *order = "when all others are ready";
    struct err why = {0};
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!rule_lives(t) || rule_current(t) || rule_is_kept_by_paused_update(t)) continue;
        if (update_starts_first(t))
            order = "each once its replacement is stable";
        else if (how->start_first)
            (void) update_can_overlap(t, &why);
    }
    why_printf(w, "%s: %u replica%s of an older revision to be replaced, %u at a time, %s",
               svc->name, outdated, outdated == 1 ? "" : "s",
               how->parallelism ? how->parallelism : outdated, order);
    if (why.code) why_printf(w, "%s: start-first is not possible: %s", svc->name, why.text);
}

static void explain_rest(struct why *w, const struct service *svc) {
    for (uint32_t slot = 1; svc->n_resting && slot <= rule_replicas(svc); slot++)
        (void) explain_stopped(w, svc, slot);
}

/* A thousand replicas that lack the same must not crowd out what is said after them. */
static void explain_replicas(struct why *w, const struct service *svc) {
    struct err last = {0};
    size_t first = w->n;
    unsigned alike = 0, untold = 0;
    const struct task *left = NULL;
    bool gated = gate_check_with(&w->d.gates, w->d.s, svc, rule_wanted(svc), NULL) != GATE_OPEN;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        struct err trouble;
        char name[STATE_NAME_MAX];
        if (rule_newest(w->d.s, svc, t->slot) != t || !rule_current(t) || !rule_wants(svc, t->slot))
            continue;
        bool has_room = w->n - first < REPLICA_LINES_MAX;
        describe_trouble(&w->d, t, &trouble);
        if (!trouble.code && has_room) {
            explain_preempted(w, t, state_task_name(t, name));
            explain_suspended(w, t, name);
            why_restarts(w, t, name);
        }
        if (!trouble.code || (gated && t->status.state == ORLOP__TASK_STATE__PENDING)) continue;
        alike = str_eq(trouble.text, last.text) ? alike + 1 : 1;
        last = trouble;
        if (has_room && alike <= ALIKE_MAX) {
            explain_task(w, t);
        } else {
            untold++;
            left = t;
        }
    }
    if (untold == 1) /* counting it would take a line as well */
        explain_task(w, left);
    else if (untold)
        why_printf(w, "%s: and %u more; `orlop ps -a %s` lists them", svc->name, untold, svc->name);
}

/* Outdated replicas are not explained one by one, but one of them may block the service. */
static void explain_blocker(struct why *w, const struct service *svc,
                            const Orlop__ServiceStatus *st) {
    struct blockers b = {.d = &w->d};
    const char *text = update_is_blocked(svc) ? "" : blocker_of_service(&b, svc, st);
    if (*text) why_printf(w, "%s is blocked: %s", svc->name, text);
    blockers_fini(&b);
}

static void explain_own(struct why *w, const struct service *svc) {
    Orlop__ServiceStatus *st = describe_service(&w->d, svc, false);
    if (!st) return;
    explain_rest(w, svc);
    explain_replicas(w, svc);
    if (st->outdated) explain_blocker(w, svc, st);
    if (st->outdated && st->update != ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK)
        explain_outdated(w, svc, st->outdated);
    if (*st->update_text) why_printf(w, "%s: %s", svc->name, st->update_text);
    if (!st->settled || *st->update_text) w->healthy = false;
    char older[64] = "";
    if (st->older_ready)
        snprintf(older, sizeof older, "; %u old replica%s still serving", st->older_ready,
                 st->older_ready == 1 ? "" : "s");
    const struct task *first = state_newest(svc, 1);
    if (first && release_migration_rerun_failed(first))
        why_printf(w, "%s: counts as completed", svc->name);
    else if (st->ended)
        why_printf(w, "%s: exited with code 0, %u of %u running", svc->name, st->ready,
                   st->replicas);
    else
        why_printf(w, "%s: %u of %u replicas are ready%s", svc->name, st->ready, st->replicas,
                   older);
    for (size_t i = 0; i < st->n_notes; i++) why_printf(w, "%s: %s", svc->name, st->notes[i]);
}

static void explain_network_faults(struct why *w, const struct service *svc) {
    struct network_fault f;
    for (size_t at = 0; network_faults_next(w->sched->agents, svc, &at, &f);) {
        const bool is_note = f.is_note || !problems_is_monitored(svc) || jobs_schedule(svc, NULL);
        why_printf(w, "%s: %s", is_note ? "note" : svc->name, f.text);
        if (!is_note) w->healthy = false;
    }
}

static void explain_scale(struct why *w, const struct service *svc) {
    char text[AUTOSCALER_TEXT_MAX];
    if (svc->scale.text)
        why_printf(w, "%s: scaled %lld s ago %s", svc->name,
                   (long long) (w->d.now_ms - svc->scale.step_ms) / 1000, svc->scale.text);
    if (!w->sched->figures) return;
    autoscaler_describe(w->sched->figures, svc, w->d.now_ms, text);
    why_printf(w, "%s: %s", svc->name, text);
}

/* The preceding lines have given the details. */
static void explain_problems(struct why *w, const struct service *svc) {
    struct problem_cursor at = {.only = svc->app->name};
    for (const Orlop__Problem *m; w->n < WHY_LINES_MAX && (m = problems_next(w->sched, &at));) {
        if (!str_eq(m->service, svc->name)) continue;
        why_printf(w, "%s: %s [%s]; %s", svc->name, m->severity, m->code, m->remedy);
        w->healthy = false;
    }
}

static void explain_service(struct why *w, const struct service *svc, unsigned depth) {
    if (map_get(&w->seen, svc->name)) return;
    if (map_set(&w->seen, svc->name, w) < 0) return;
    const struct spec_service *wanted = rule_wanted(svc);
    if (release_keeps_for_logs(svc)) {
        w->healthy = false;
        why_printf(w, "%s: the release that added it was rejected: %s", svc->name,
                   svc->update.reason);
        return;
    }
    if (!wanted) {
        w->healthy = false;
        why_printf(w, "%s is being removed", svc->name);
        list_each (it, &svc->tasks) {
            const struct task *t = list_entry(it, struct task, service_link);
            if (t->holds) explain_task(w, t);
        }
        return;
    }
    if (rule_replicas(svc)) {
        explain_dependencies(w, svc, update_target(svc), depth);
        explain_lost(w, svc, depth);
    }
    why_egress_denials(w, svc, NULL);
    if (!jobs_schedule(svc, NULL)) explain_own(w, svc);
    const char *rejection = app_history_at(svc->app, 0)->revert_reason;
    if (svc->update.follows && *rejection) why_printf(w, "%s: the cause: %s", svc->name, rejection);
    explain_network_faults(w, svc);
    if (scale_def_if_autoscaled(svc)) explain_scale(w, svc);
    feature_each (f, why_service) f->why_service(w, svc);
    explain_problems(w, svc);
}

static void explain_app(struct why *w, const struct app *a) {
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, a->spec->app->services[i]->name);
        if (svc) explain_service(w, svc, 0);
    }

    void *other;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &other);)
        if (release_keeps_for_logs(other)) explain_service(w, other, 0);

    struct verdict v;
    plan_release_verdict(&w->d.gates, a, w->d.now_ms, &v);
    const unsigned long long revision = state_revision(a);
    if (v.what == VERDICT_WAIT)
        why_printf(w, "revision %llu is a candidate, and waits for %s", revision, v.service->name);
    if (v.what == VERDICT_REFUSED) why_printf(w, "revision %llu: %s", revision, v.reason);
}

/* Of the nodes where A runs: what its containers may miss, whatever they are. */
static void explain_surroundings(struct why *w, const struct app *a) {
    char sentence[POOLS_TEXT_MAX];
    void *value;
    for (size_t i = 0; map_next(&w->d.s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        bool runs = false;
        list_each (it, &n->tasks) {
            const struct task *t = list_entry(it, struct task, node_link);
            runs = runs || (t->service->app == a && rule_lives(t));
        }
        for (size_t k = 0; runs && k < n->inventory->n_reaches; k++)
            if (net_node_meets(w->d.s, n, k, sentence))
                why_printf(w, "note: node %s %s", n->name, sentence);
    }
}

/* Of an app of its own, whose name people have not chosen: so are those of Swarm. NULL: none is called so, or several. */
static const struct service *lone_service(const struct state *s, const Orlop__WhyRequest *r) {
    const struct service *found = NULL;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        const struct service *svc = map_get(&a->services, r->subject);
        if (!svc || map_len(&a->services) > 1 || !tenant_same(r->app, a->name) ||
            !str_starts(tenant_bare(a->name), "service-"))
            continue;
        if (found) return NULL;
        found = svc;
    }
    return found;
}

/* ONLY may be NULL. */
static bool runs_on(const struct node *n, const struct app *a, const struct service *only) {
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (t->service->app == a && (!only || t->service == only) && !t->newer) return true;
    }
    return false;
}

/* A scheduler that cannot write its log affects every app. */
static bool blocks_changes(const struct state *s, const Orlop__Problem *m) {
    return (str_eq(m->code, problem_defs[PROBLEM_DISK_FULL].code) ||
            str_eq(m->code, problem_defs[PROBLEM_INODES_FULL].code)) &&
           (!s->n_members || state_member_on(s, m->node));
}

static void explain_node_problems(struct why *w, const struct app *a, const struct service *only) {
    struct problem_cursor at = {.only = ""};
    unsigned shown = 0;
    if (a->owner.set) return;
    problems_refresh_cluster(w->sched, true);
    for (const Orlop__Problem *m; shown <= ALIKE_MAX && (m = problems_next(w->sched, &at));) {
        const struct node *n = state_node(w->d.s, m->node);
        if (!n || str_eq(m->code, problem_defs[PROBLEM_SCHEDULER_DOWN].code) ||
            !(blocks_changes(w->d.s, m) || runs_on(n, a, only)))
            continue;
        if (shown++ < ALIKE_MAX)
            why_printf(w, "%s [%s]; %s", m->text, m->code, m->remedy);
        else
            why_printf(w, "more nodes have problems; `orlop status` lists them");
    }
}

static void adapt_hints(struct why *w, struct hint_target target) {
    char text[2048];
    for (size_t i = 0; i < w->n; i++) {
        command_hint_adapt(w->lines[i], target, text, sizeof text);
        char *line = arena_strdup(&w->d.arena, text);
        if (line) w->lines[i] = line;
    }
}

static bool explain(struct why *w, const Orlop__WhyRequest *r) {
    const struct state *s = w->d.s;
    const struct service *svc = *r->app ? state_service(s, r->app, r->subject) : NULL;
    const struct task *t = api__find_task_to_inspect(s, r->app, r->subject);
    char full[TENANT_FULL_MAX];
    const struct app *a =
        state_app(s, *r->subject ? tenant_beside(r->app, r->subject, full) : r->app);
    if (!svc && !t && !a) svc = lone_service(s, r);
    if (svc || t) a = svc ? svc->app : t->service->app;
    if (!a) return false;
    problem_list_refresh_app(w->sched, a);
    explain_node_problems(w, a, svc ? svc : t ? t->service : NULL);
    if (svc) {
        explain_service(w, svc, 0);
    } else if (t) {
        const struct spec_service *wanted = rule_wanted(t->service);
        if (t->status.state == ORLOP__TASK_STATE__PENDING && wanted)
            explain_dependencies(w, t->service, wanted, 0);
        if (rule_lives(t)) explain_lost(w, t->service, 0);
        why_egress_denials(w, t->service, t);
        explain_task(w, t);
    } else {
        explain_app(w, a);
    }
    feature_each (f, why_app) f->why_app(w, a);
    explain_surroundings(w, a);
    adapt_hints(w, command_hint_target(a));
    return true;
}

/* Its containers may be refused what the app itself has not asked too much of. */
static void explain_limit(struct why *w, const struct events *e, const char *app) {
    const char *text = events_limit(e, app, w->d.now_ms - WHY_RECENT_MS);
    if (text)
        why_printf(w, "note: tenant %s recently reached its limit of %s", tenant_of(app).name,
                   text);
}

void api__why(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__WhyRequest *r = (const void *) req;
    struct why w = {.sched = s, .healthy = true};
    describe_init(&w.d, s);
    if (explain(&w, r)) {
        explain_limit(&w, s->events, r->app);
        Orlop__WhyAnswer m = ORLOP__WHY_ANSWER__INIT;
        m.lines = w.lines;
        m.n_lines = w.n;
        m.healthy = w.healthy;
        m.logs = w.logs;
        m.n_logs = w.n_logs;
        bus_respond_pb(stream, &m.base);
    } else if (!*r->subject) {
        bus_fail(stream, -ENOENT, "no such app: %s", tenant_bare(r->app));
    } else {
        struct err why;
        (void) names_not_found_error(&s->state, r->app, r->subject, &why);
        bus_fail(stream, -ENOENT, "%s", why.text);
    }
    map_fini(&w.seen);
    map_fini(&w.away);
    arena_fini(&w.d.arena);
}
