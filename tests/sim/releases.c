// SPDX-License-Identifier: Apache-2.0
/* I38: a rejected release runs nowhere, and an undecided one only in its rollout. The check tells releases apart by the
 * tags of their images, and takes as accepted what last ran without a rollout. */
#include <errno.h>

#include "scheduler/features/jobs/state/jobs.h" /* before check.h */

#include "scheduler/core/sched.h" /* before check.h */

#include "check.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/release.h"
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

void check_release(const struct change *c) {
    if (c->kind != CHANGE_APP_APPLIED && c->kind != CHANGE_UPDATE && c->kind != CHANGE_JOB_RUN &&
        c->kind != CHANGE_TASK_CREATED && c->kind != CHANGE_TASK_ASSIGNED &&
        c->kind != CHANGE_SWAP && c->kind != CHANGE_APP_REMOVING && c->kind != CHANGE_RELEASE)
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
    if (newest < check.last_release && !was_accepted(newest))
        sim_violated("I38", "a restore or a revert deploys release %u, which was never accepted",
                     newest);
    if (newest > check.last_release) check.last_release = newest;
    if (!api->update.phase && !c->app->release.candidate) known->accepted = newest;
    check.accepted_releases |= UINT64_C(1) << known->accepted % 64;
    unsigned release = known->accepted;
    if (c->kind == CHANGE_JOB_RUN) release = release_of(c->service->oneoff, c->service);
    /* While its old network is retired, the service has only the candidate's definition. Such a task may wait, but not start. */
    const bool begins =
        c->kind == (api->update.unrunnable ? CHANGE_TASK_ASSIGNED : CHANGE_TASK_CREATED);
    if (begins && c->service == api &&
        (update_has_failed(api) || (canary_is_active(api) && adds_capacity(c->task))))
        release = release_of(c->task->spec, api);
    if (release != known->accepted)
        sim_violated("I38", "%s starts with release %u, but release %u is accepted",
                     c->service->name, release, known->accepted);
}

/* --- replaced by the linker ------------------------------------------------------------------ */

/* NOLINTBEGIN(bugprone-reserved-identifier) */
typeof(sched_propose_one) __real_sched_propose_one, __wrap_sched_propose_one;
typeof(release_job_def) __real_release_job_def, __wrap_release_job_def;

/* No simulated node has a proxy, so the leader would promote at once. This makes a stage last until the faults end. */
int __wrap_sched_propose_one(struct sched *s, Orlop__Entry__WhatCase what, void *body,
                             sched_cb done, void *ctx) {
    if (sim.chaos && what == ORLOP__ENTRY__WHAT_CANARY_VERDICT) return -EAGAIN;
    return __real_sched_propose_one(s, what, body, done, ctx);
}

const struct spec_service *__wrap_release_job_def(const struct service *job) {
    const struct spec_service *accepted = __real_release_job_def(job);
    if (!accepted || !sim.naive || !str_eq(sim.naive, "newest-job")) return accepted;
    const struct spec_service *newest = spec_find(job->app->release.newest, job->name);
    return newest ? newest : accepted;
}
/* NOLINTEND(bugprone-reserved-identifier) */
