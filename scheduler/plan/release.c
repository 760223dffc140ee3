// SPDX-License-Identifier: Apache-2.0
#include "release.h"

#include "proto/base/str.h"
#include "scheduler/state/apply/apply_release.h"
#include "scheduler/state/release/candidate.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/rules.h"
#include <errno.h>
#include <stdio.h>

enum { RETRY_REFUSED_MS = 2000 };

static bool has_started(const struct service *svc, const struct spec_service *def) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_lives(t) && rule_started(t) && spec_is_alike(t->def, def)) return true;
    return false;
}

/* The gate keeps waiting for a container that is restarted, or unhealthy. Without a limit, so would the candidate. */
static const struct service *never_healthy_dependency(const struct service *svc,
                                                      const Orlop__Service *def, int64_t now_ms) {
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->depends_on[i];
        const struct service *d = map_get(&svc->app->services, dep->service);
        const bool must_be_healthy =
            d && !dep->optional && dep->condition == ORLOP__DEPENDENCY__CONDITION__HEALTHY;
        if (must_be_healthy && trial_fails_without_rejection(d, now_ms)) return d;
    }
    return NULL;
}

/* The dependency whose failure keeps DEF, the candidate's definition of SVC, from ever starting; or NULL. */
static const struct service *failed_dependency(struct gate_memo *gates, const struct service *svc,
                                               const struct spec_service *def, int64_t now_ms) {
    if (trial_is_stopped(svc) || has_started(svc, def)) return NULL;

    const struct service *d = gate_find_failure(gates, svc, def);
    if (!d) return never_healthy_dependency(svc, def->def, now_ms);

    const bool reports_its_own_failure = trial_decides(d) && !trial_has_passed(d, now_ms);
    return reports_its_own_failure ? NULL : d;
}

/* Returns the result of the trial of SVC. A failure is stored in V. */
static enum trial_result judge(struct gate_memo *gates, const struct service *svc, int64_t now_ms,
                               struct verdict *v) {
    const struct spec_service *def = state_def_in(svc->app->spec, svc);
    const bool waits = gate_check_with(gates, svc->app->state, svc, def, NULL) != GATE_OPEN;

    struct update_count c;
    enum trial_result result = trial_result(svc, now_ms, waits, &c);
    if (c.wake_ms < v->wake_ms) v->wake_ms = c.wake_ms;
    if (!trial_decides(svc)) return TRIAL_PASSED;

    const struct service *dependency =
        result == TRIAL_OPEN && waits ? failed_dependency(gates, svc, def, now_ms) : NULL;
    if (dependency) {
        snprintf(c.reason, sizeof c.reason, "%s, which %s depends on, failed", dependency->name,
                 svc->name);
        result = TRIAL_FAILED;
    }

    if (result == TRIAL_FAILED && v->what != VERDICT_REJECT) {
        v->what = VERDICT_REJECT;
        v->service = svc;
        snprintf(v->reason, sizeof v->reason, "%s", c.reason);
    }
    return result;
}

static void judge_candidate(struct gate_memo *gates, const struct app *a, int64_t now_ms,
                            struct verdict *v) {
    const struct service *open = NULL;
    map_each (const struct service, svc, &a->services) {
        if (!svc->trial || judge(gates, svc, now_ms, v) != TRIAL_OPEN) continue;
        if (!open || trial_is_stopped(svc)) open = svc;
    }
    if (v->what == VERDICT_REJECT) return;

    v->what = open ? VERDICT_WAIT : VERDICT_ACCEPT;
    v->service = open;
}

static void judge_failed_candidate(const struct app *a, int64_t now_ms, struct verdict *v) {
    v->what = VERDICT_REJECT;
    map_each (const struct service, svc, &a->services) {
        if (!trial_is_changing_data(svc, now_ms)) continue;

        struct update_count c;
        (void) trial_result(svc, now_ms, true, &c);
        if (c.wake_ms < v->wake_ms) v->wake_ms = c.wake_ms;
        v->what = VERDICT_WAIT;
        v->service = svc;
    }
}

static void check_switch(const struct app *a, const struct spec *p, const char *action,
                         int64_t now_ms, struct verdict *v) {
    struct err why = {0};
    if (apply_check_switch(a, p, &why) == 0) return;

    v->what = VERDICT_REFUSED;
    v->wake_ms = now_ms + RETRY_REFUSED_MS;
    snprintf(v->reason, sizeof v->reason, "the release cannot be %s: %.300s", action, why.text);
}

void plan_release_verdict(struct gate_memo *gates, const struct app *a, int64_t now_ms,
                          struct verdict *ret) {
    const struct candidate *c = a->release.candidate;
    *ret = (struct verdict){.wake_ms = INT64_MAX};
    if (!c) return;

    if (c->failed) {
        judge_failed_candidate(a, now_ms, ret);
        if (ret->what == VERDICT_REJECT)
            check_switch(a, a->release.accepted, "reverted", now_ms, ret);
    } else {
        judge_candidate(gates, a, now_ms, ret);
        if (ret->what == VERDICT_ACCEPT) check_switch(a, c->manifest, "accepted", now_ms, ret);
    }

    /* An acceptance or a rejection includes the joins. */
    map_each_while (!verdict_is_due(ret), struct service, svc, &a->services)
        if (trial_must_join(svc, now_ms)) ret->what = VERDICT_JOIN;
}

bool plan__release_step(struct plan *p, const struct app *a) {
    if (!a->release.candidate) return false;

    struct verdict v;
    plan_release_verdict(&p->gates, a, p->now_ms, &v);
    if (v.wake_ms != INT64_MAX) plan__wake(p, v.wake_ms);
    if (!verdict_is_due(&v)) return false;

    Orlop__EntryReleaseStep *e =
        plan__add(p, ORLOP__ENTRY__WHAT_RELEASE_STEP, &orlop__entry_release_step__descriptor);
    if (!e) return true;
    e->app = a->name;
    e->revision = state_revision(a);
    if (v.what == VERDICT_ACCEPT) e->step = ORLOP__ENTRY_RELEASE_STEP__STEP__ACCEPT;
    if (v.what == VERDICT_REJECT) e->step = ORLOP__ENTRY_RELEASE_STEP__STEP__REJECT;

    if (v.what == VERDICT_REJECT && v.service) {
        e->service = v.service->name;
        e->reason = arena_strdup(&p->arena, v.reason);
        if (e->reason)
            str_make_printable(str_writable(e->reason), ""); /* it may end in truncated UTF-8 */
        else
            p->error = -ENOMEM;
    }

    /* Not every step emits an event that would trigger the next plan. */
    plan__wake(p, p->now_ms);
    return true;
}
