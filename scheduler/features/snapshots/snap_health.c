// SPDX-License-Identifier: Apache-2.0
#include "snap_health.h"

#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "proto/model/schedule.h"
#include "replication.h"
#include "scheduler/api/why.h"
#include "scheduler/problems/problems.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/rules.h"
#include "snap_schedule.h"
#include "state/info.h"
#include "state/pb_list.h"

/* The snapshots that this cluster has taken of one app, oldest first. */
struct history {
    const Orlop__Snap **v;
    size_t n, cap;
};

static int list_app_snapshots(const struct app *a, struct history *ret) {
    const Orlop__Snap *m;
    for (size_t i = 0; (m = snaps_next_of_app(a->state, a->name, &i));) {
        if (m->imported) continue;
        if (array_grow(&ret->v, &ret->cap, ret->n + 1) < 0) return -ENOMEM;
        ret->v[ret->n++] = m;
    }
    return 0;
}

static const Orlop__SnapshotPolicy *policy_of(const struct service *svc) {
    const struct spec_service *def = svc->oneoff ? NULL : rule_wanted(svc);
    return def ? def->def->snapshot : NULL;
}

static const Orlop__Snap *last_scheduled(const struct history *h, const char *schedule) {
    for (size_t i = h->n; i-- > 0;)
        if (str_eq(h->v[i]->schedule, schedule)) return h->v[i];
    return NULL;
}

/* --- problems -------------------------------------------------------------------------------- */

struct health_check {
    const struct problem_sink *to;
    const struct snapshots *x; /* NULL: only the state is known */
    struct history history;
};

static void report_schedule_problem(const struct health_check *c, const struct service *svc,
                                    const Orlop__SnapshotPolicy *p) {
    struct schedule when;
    if (!*p->schedule || schedule_parse(p->schedule, p->zone, &when, NULL) < 0) return;
    const Orlop__Snap *last = last_scheduled(&c->history, p->schedule);
    const char *failure =
        c->x ? snap_schedule_failure(c->x, svc->app->name, p->schedule, last) : NULL;
    int64_t due_s =
        schedule_next(&when, (last ? last->moment_unix_ms : svc->app->updated_ms) / 1000);
    if (failure)
        problem_report(c->to, (struct finding){.kind = PROBLEM_SNAPSHOT_FAILED, .service = svc},
                       "the scheduled snapshot failed: %s", failure);
    else if (due_s < (c->to->now_ms - SNAP_OVERDUE_MS) / 1000)
        problem_report(c->to,
                       (struct finding){.kind = PROBLEM_SNAPSHOT_OVERDUE,
                                        .service = svc,
                                        .delay_ms = PROBLEM_STARTUP_MS},
                       "the scheduled snapshot is more than an hour late; the last one is %s",
                       last ? last->name : "missing");
}

/* The copy targets come from the revision saved in the snapshot, not from the current one. */
static bool policy_copies_to_target(const struct service *svc, const Orlop__Snap *m,
                                    const char *target) {
    const Orlop__App *app = snaps_manifest(svc->app->state, m->manifest);
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__SnapshotPolicy *p = app->services[i]->snapshot;
        if (p && str_eq(app->services[i]->name, svc->name))
            return pb_list_has(p->copies, p->n_copies, target);
    }
    return false;
}

/* Checks the snapshots since the last one that reached TARGET. Returns true if it reported a failed copy. */
static bool report_copy_problem(const struct health_check *c, const struct service *svc,
                                const char *target) {
    const struct state *s = svc->app->state;
    struct err why = {0};
    const char *failure = replication_check_target(s, target, &why) < 0 ? why.text : NULL;
    char retry[ERR_TEXT_MAX] = "";
    bool behind = false;
    for (size_t i = c->history.n; !failure && i-- > 0;) {
        const Orlop__Snap *m = c->history.v[i];
        if (!snap_covers(m, svc->name) || !policy_copies_to_target(svc, m, target)) continue;
        if (snap_has_copy(s, m, target)) {
            behind = behind && m->moment_unix_ms < c->to->now_ms - SNAP_OVERDUE_MS;
            break;
        }
        behind = true;
        if (c->x) failure = replication_failure(c->x, m, target);
        if (failure)
            snprintf(retry, sizeof retry,
                     "fix the cause; the copy is retried, or run `orlop snapshot copy %s %s`",
                     tenant_bare(m->name), target);
    }
    if (failure)
        problem_report(c->to,
                       (struct finding){.kind = PROBLEM_COPY_FAILED,
                                        .service = svc,
                                        .remedy = *retry ? retry : NULL},
                       "cannot copy snapshots to %s: %s", target, failure);
    else if (behind)
        problem_report(c->to,
                       (struct finding){.kind = PROBLEM_COPY_OVERDUE,
                                        .service = svc,
                                        .delay_ms = SNAP_OVERDUE_MS},
                       "the copy to %s is more than an hour behind", target);
    return failure != NULL;
}

/* With two or more targets, at least one is not the service's node. */
static void report_copy_on_source_node(const struct health_check *c, const struct service *svc,
                                       const Orlop__SnapshotPolicy *p) {
    if (p->n_copies != 1) return;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (t->newer || !t->node || !str_eq(t->node->name, p->copies[0])) continue;
        if (!locality_is_pinned(t, NULL) && !swaps_has_anonymous(t)) continue;
        problem_report(c->to, (struct finding){.kind = PROBLEM_COPY_SAME_NODE, .service = svc},
                       "its only snapshot copy goes to node %s, which also has the original",
                       t->node->name);
        return;
    }
}

/* A problem needs a service: the one with the schedule, or else the first. */
static void report_failed_test_restore(const struct problem_sink *to, const struct app *a) {
    const Orlop__SnapVerification *last = snaps_verification(a->state, a->name);
    const struct service *svc = NULL;
    void *value;
    for (size_t i = 0; last && *last->error && map_next(&a->services, &i, NULL, &value);) {
        const Orlop__SnapshotPolicy *p = policy_of(value);
        if (!svc || (p && *p->verify)) svc = value;
    }
    if (svc)
        problem_report(
            to,
            (struct finding){.kind = PROBLEM_VERIFY_FAILED,
                             .service = svc,
                             .template =
                                 a->owner.set
                                     ? "fix the cause; a cluster administrator can then run `orlop "
                                       "snapshot verify -p APP` or `orlop backup verify APP`"
                                     : NULL,
                             .since_ms = last->unix_ms},
            "the test restore%s%s failed: %s", *last->snapshot ? " of " : "", last->snapshot,
            last->error);
}

int snap_health_problems(const struct problem_sink *to, const struct app *a,
                         const struct app_facts *facts) {
    struct health_check c = {.to = to, .x = facts->sched ? snapshots_of(facts->sched) : NULL};
    report_failed_test_restore(to, a);
    if (!a->spec->takes_snapshots || a->removing) return 0;
    int r = list_app_snapshots(a, &c.history);
    map_each_while (!r, struct service, svc, &a->services) {
        const Orlop__SnapshotPolicy *p = policy_of(svc);
        if (!p) continue;
        report_schedule_problem(&c, svc, p);
        report_copy_on_source_node(&c, svc, p);
        for (size_t k = 0; k < p->n_copies; k++)
            if (report_copy_problem(&c, svc, p->copies[k])) break;
    }
    mem_free(c.history.v);
    return r;
}

/* --- other readers --------------------------------------------------------------------------- */

int snap_health_note_bad_copy_target(struct describe *d, const struct service *svc,
                                     Orlop__ServiceStatus *out) {
    const Orlop__SnapshotPolicy *p = svc->app->spec->takes_snapshots ? policy_of(svc) : NULL;
    for (size_t i = 0; p && i < p->n_copies; i++) {
        struct err why = {0};
        if (replication_check_target(d->s, p->copies[i], &why) == 0) continue;
        out->notes[out->n_notes] =
            describe_printf(d, "cannot copy snapshots to %s: %s", p->copies[i], why.text);
        return out->notes[out->n_notes++] ? 0 : -ENOMEM;
    }
    return 0;
}

void snap_health_explain(struct why *w, const struct service *svc) {
    struct problem_cursor at = {.only = svc->app->name};
    if (!policy_of(svc) && !snaps_verification(w->d.s, svc->app->name)) return;
    for (const Orlop__Problem *m; w->n < WHY_LINES_MAX && (m = problems_next(w->sched, &at));) {
        bool is_noted = w->n && str_ends(w->lines[w->n - 1], m->text);
        if (str_eq(m->service, svc->name) && str_starts(m->code, "snapshot.") && !is_noted)
            why_printf(w, "%s: %s", svc->name, m->text);
    }
}

static int64_t last_copy_ms(const struct history *h, const struct service *svc,
                            const char *target) {
    for (size_t i = h->n; i-- > 0;)
        if (snap_covers(h->v[i], svc->name) && snap_has_copy(svc->app->state, h->v[i], target) &&
            !snap_was_taken_on(h->v[i], target))
            return h->v[i]->moment_unix_ms;
    return 0;
}

int snap_health_visit_success_times(const struct app *a,
                                    void (*add)(void *ctx, const struct service *svc,
                                                const char *target, int64_t unix_ms),
                                    void *ctx) {
    struct history h = {0};
    if (!a->spec->takes_snapshots) return 0;
    int r = list_app_snapshots(a, &h);
    map_each_while (!r, struct service, svc, &a->services) {
        const Orlop__SnapshotPolicy *p = policy_of(svc);
        if (!p) continue;
        const Orlop__Snap *last = last_scheduled(&h, p->schedule);
        if (*p->schedule) add(ctx, svc, "", last ? last->moment_unix_ms : 0);
        for (size_t k = 0; k < p->n_copies; k++)
            add(ctx, svc, p->copies[k], last_copy_ms(&h, svc, p->copies[k]));
    }
    mem_free(h.v);
    return r;
}
