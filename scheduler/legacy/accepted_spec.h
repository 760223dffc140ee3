// SPDX-License-Identifier: Apache-2.0
/* Which revision has the accepted definition of a service: see accepted.h. */
#ifndef ORLOP_SCHEDULER_LEGACY_ACCEPTED_SPEC_H
#define ORLOP_SCHEDULER_LEGACY_ACCEPTED_SPEC_H

#include "scheduler/state/release/legacy.h"
#include "scheduler/state/state.h"

/* accepted_spec_of() for the runs of a job, which may still have the update of the service that it was before. */
static inline struct spec *accepted_job_spec(const struct service *job) {
    return job->legacy.spec ? job->legacy.spec : state_newest_spec(job);
}

/* The revision with SVC's accepted definition. It lacks SVC if the candidate adds that. */
static inline struct spec *accepted_spec_of(const struct service *svc) {
    if (svc->update.unrunnable) return svc->update.unrunnable;
    return svc->update.good ? svc->update.good : accepted_job_spec(svc);
}

static inline bool accepted_has_candidate(const struct service *svc) {
    return svc->update.good || svc->update.unrunnable || svc->legacy.spec;
}

#endif
