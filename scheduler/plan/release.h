// SPDX-License-Identifier: Apache-2.0
/* Decides what happens next to an app's candidate release: state/release/README.md. Pure. */
#ifndef ORLOP_SCHEDULER_PLAN_RELEASE_H
#define ORLOP_SCHEDULER_PLAN_RELEASE_H

#include "plan.h"
#include "scheduler/state/release/update.h"

struct verdict {
    enum {
        VERDICT_NONE,    /* there is no candidate */
        VERDICT_WAIT,    /* for `service` */
        VERDICT_REFUSED, /* it cannot be accepted or dropped now, for `reason` */
        VERDICT_JOIN,
        VERDICT_ACCEPT,
        VERDICT_REJECT, /* `service` has failed for `reason`; NULL if the candidate had failed before */
    } what;
    const struct service *service;
    char reason[UPDATE_REASON_MAX];
    int64_t wake_ms; /* when it can change without a log entry */
};

void plan_release_verdict(struct gate_memo *gates, const struct app *a, int64_t now_ms,
                          struct verdict *ret);
/* Whether the next plan acts on V. */
static inline bool verdict_is_due(const struct verdict *v) {
    return v->what >= VERDICT_JOIN;
}

/* True: it has proposed a step, and the rest of the plan for A depends on the result. */
bool plan__release_step(struct plan *p, const struct app *a);

#endif
