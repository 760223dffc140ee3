// SPDX-License-Identifier: Apache-2.0
/* I38: a rejected release runs nowhere, and an undecided one only in its rollout. The check tells releases apart by the
 * tags of their images, and does not ask the scheduler which one is accepted. */
#include <errno.h>

#include "scheduler/features/jobs/state/jobs.h" /* before check.h */

#include "scheduler/core/sched.h" /* before check.h */

#include "check.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

static unsigned release_of(const struct spec *p, const struct service *svc) {
    uint32_t number;
    const char *tag = strchr(spec_find(p, svc->name)->def->image, ':');
    ensure(tag && str_to_u32(tag + 1, UINT32_MAX, &number) == 0);
    return number;
}

static bool was_accepted(unsigned release) {
    return check.accepted_releases >> release % 64 & 1;
}

/* T does not take over from a replica that works, or that was stopped for it. */
static bool adds_capacity(const struct task *t) {
    const struct task *old = t->older;
    return !old || (!rule_beside(t->service, t->slot, t) && rule_forgotten(old) &&
                    old->want == ORLOP__WANT__WANT_RUN);
}

/* A job waits for every update of its release, so it can lag behind the API. A worker that is being removed is no
 * part of the release. */
static bool job_waits_for_worker(const struct service *api) {
    const struct spec *requested = api->app->spec->requested;
    void *value;
    if (api->update.phase) return false;
    for (size_t i = 0; map_next(&api->app->services, &i, NULL, &value);) {
        const struct service *svc = value;
        if (svc->update.phase && (!requested || spec_find(requested, svc->name))) return true;
    }
    return false;
}

static bool is_migrated(const struct app *a) {
    const struct service *migration = map_get(&a->services, "migrate");
    const struct spec_service *def = spec_find(a->spec, "migrate");
    ensure(migration && def);
    list_each (it, &migration->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (t->status.state == ORLOP__TASK_STATE__COMPLETE && rule_current(t)) return true;
    }
    return !def->def->replicas;
}

/* A snapshot that was taken while a job lagged behind the API has both definitions, and a restore deploys both. */
static bool is_restored_lag(const struct service *run, unsigned release, unsigned accepted) {
    const struct service *job = map_get(&run->app->services, jobs_run_of(run)->service);
    return check.restored && release_of(run->app->spec, job) == release &&
           check.ahead_of_jobs >> accepted % 64 & 1;
}

void check_release(const struct change *c) {
    const bool completed = c->task && c->task->status.state == ORLOP__TASK_STATE__COMPLETE;
    if (c->kind != CHANGE_APP_APPLIED && c->kind != CHANGE_UPDATE && c->kind != CHANGE_JOB_RUN &&
        c->kind != CHANGE_TASK_CREATED && c->kind != CHANGE_SWAP &&
        c->kind != CHANGE_APP_REMOVING && !(completed && c->kind == CHANGE_TASK_STATE))
        return;
    if (c->kind == CHANGE_UPDATE || c->kind == CHANGE_SWAP) sim_trace("%s", c->text);
    const struct service *api = state_service(&check_truth, "one", "api");
    if (!api || api->app != c->app) return;
    struct check_service *known = check_service(api->id);
    if (c->app->removing) {
        known->accepted = 0; /* the next deployment is a first one */
        return;
    }
    const unsigned newest = release_of(c->app->spec, api);
    if (newest > check.last_release) check.restored = false;
    if (c->kind == CHANGE_SWAP) check.restored = true;
    if (newest < check.last_release && !was_accepted(newest))
        sim_violated("I38", "a restore or a revert deploys release %u, which was never accepted",
                     newest);
    if (newest > check.last_release && known->worker_updates)
        known->skipped_by_jobs = known->accepted;
    if (newest > check.last_release) check.last_release = newest;
    known->worker_updates = job_waits_for_worker(api);
    if (!api->update.phase && (!known->accepted || was_accepted(newest) || is_migrated(c->app)))
        known->accepted = newest;
    check.accepted_releases |= UINT64_C(1) << known->accepted % 64;
    if (known->worker_updates) check.ahead_of_jobs |= UINT64_C(1) << known->accepted % 64;
    unsigned release = known->accepted;
    if (c->kind == CHANGE_JOB_RUN) release = release_of(c->service->oneoff, c->service);
    if (c->kind == CHANGE_JOB_RUN && release < newest && was_accepted(release) &&
        (known->worker_updates || (known->accepted && known->skipped_by_jobs == known->accepted) ||
         is_restored_lag(c->service, release, known->accepted)))
        return;
    if (c->kind == CHANGE_TASK_CREATED && c->service == api &&
        (update_has_failed(api) || (canary_is_active(api) && adds_capacity(c->task))))
        release = release_of(c->task->spec, api);
    if (release != known->accepted)
        sim_violated("I38", "%s starts with release %u, but release %u is accepted",
                     c->service->name, release, known->accepted);
}

/* --- replaced by the linker ------------------------------------------------------------------ */

/* NOLINTBEGIN(bugprone-reserved-identifier) */
__typeof__(sched_propose_one) __real_sched_propose_one, __wrap_sched_propose_one;
__typeof__(compat_upgrade) __real_compat_upgrade, __wrap_compat_upgrade;
__typeof__(plan_state_version) __real_plan_state_version, __wrap_plan_state_version;

/* No simulated node has a proxy, so the leader would promote at once. This makes a stage last until the faults end. */
int __wrap_sched_propose_one(struct sched *s, Orlop__Entry__WhatCase what, void *body,
                             sched_cb done, void *ctx) {
    if (sim.chaos && what == ORLOP__ENTRY__WHAT_CANARY_VERDICT) return -EAGAIN;
    return __real_sched_propose_one(s, what, body, done, ctx);
}

static bool stays_at_version_8(void) {
    return sim.naive && str_eq(sim.naive, "version-8");
}

int __wrap_compat_upgrade(struct state *s, const Orlop__EntryRules *e, struct err *why) {
    Orlop__EntryRules limited = *e;
    if (stays_at_version_8()) limited.rules = 8;
    return __real_compat_upgrade(s, &limited, why);
}

void __wrap_plan_state_version(struct plan *p) {
    if (!stays_at_version_8()) __real_plan_state_version(p);
}
/* NOLINTEND(bugprone-reserved-identifier) */
