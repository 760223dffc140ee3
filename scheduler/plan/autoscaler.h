// SPDX-License-Identifier: Apache-2.0
/* The autoscaler. Event loop only.
 * Each metric yields the replica count that meets its target, and the highest wins. Replicas without metrics count
 * as idle when scaling up, and prevent scaling down. The service scales when all recommendations in a window agree
 * on the direction, by the smallest of them. A step up at most doubles the count or adds AUTOSCALER_ADDS. */
#ifndef ORLOP_SCHEDULER_PLAN_AUTOSCALER_H
#define ORLOP_SCHEDULER_PLAN_AUTOSCALER_H

#include "plan.h"
#include "samples.h"

enum { AUTOSCALER_ADDS = 4 };

struct advice {
    uint32_t replicas;         /* between min and max */
    char reason[ERR_TEXT_MAX]; /* describes the deciding metric */
};

/* Recommends a replica count; REPLICAS is the current one. Pure. */
void autoscaler_advise(const Orlop__Service *def, uint32_t replicas, const struct demand *l,
                       struct advice *ret);
/* Adds ADVICE to T. Returns true when the window has elapsed and the step to T->to is due. */
bool autoscaler_update_trend(struct trend *t, const Orlop__Autoscale *a, uint32_t replicas,
                             const struct advice *advice, int64_t now_ms);

/* Call once a second; it sets no wake-up time. Returns 0 or -ENOMEM. */
must_use int autoscaler_plan(struct plan *p, const struct app *a, struct samples *f);

/* For `why`: describes SVC's metrics and the autoscaler's next step. */
enum { AUTOSCALER_TEXT_MAX = 3 * ERR_TEXT_MAX };
void autoscaler_describe(const struct samples *f, const struct service *svc, int64_t now_ms,
                         char ret[static AUTOSCALER_TEXT_MAX]);

#endif
