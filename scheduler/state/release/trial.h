// SPDX-License-Identifier: Apache-2.0
/* How a candidate release tests its services, and with what result. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_TRIAL_H
#define ORLOP_SCHEDULER_STATE_RELEASE_TRIAL_H

#include "update.h"

/* With the default back-off this takes more than a minute, in which a database can start. */
enum { TRIAL_MIGRATION_RESTARTS = 10 };

/* Fills RET with the trial of each service of REQUESTED, which R deploys to A. Returns false if the deployment needs no
 * candidate. */
bool trial_choose_all(const struct app *a, const struct spec *requested,
                      const Orlop__AppApplyRequest *r, enum trial *ret);

enum trial_result { TRIAL_OPEN, TRIAL_PASSED, TRIAL_FAILED };

/* Requires a trial. Sets ret->wake_ms, and ret->reason for a failure. WAITS: its dependencies are not ready. */
enum trial_result trial_result(const struct service *svc, int64_t now_ms, bool waits,
                               struct update_count *ret);
bool trial_has_passed(const struct service *svc, int64_t now_ms);
/* Whether no new container of SVC works, but that is tolerated, or SVC is not tested. */
bool trial_fails_without_rejection(const struct service *svc, int64_t now_ms);
/* Whether the acceptance waits for SVC. */
static inline bool trial_decides(const struct service *svc) {
    return svc->trial != TRIAL_NONE && svc->trial != TRIAL_UNTESTED;
}
/* Whether SVC is an added service that is being monitored. */
bool trial_is_monitoring(const struct service *svc);
/* A user has stopped SVC or scaled it to 0. Its trial continues after a start. */
bool trial_is_stopped(const struct service *svc);

/* Whether SVC has passed, and has changed data by that, so that it must join the accepted release. */
bool trial_must_join(const struct service *svc, int64_t now_ms);
/* Whether a rejection must wait for the result of SVC. */
bool trial_is_changing_data(const struct service *svc, int64_t now_ms);
/* Whether SVC is tested for a candidate that has failed, but cannot be dropped yet. */
bool trial_has_failed_candidate(const struct service *svc);
/* Whether no new container of SVC may start, because its candidate has failed. */
bool trial_is_cancelled(const struct service *svc);

/* Whether the migration T, which may be NULL, counts as failed although it is still being retried. */
bool trial_restarts_endlessly(const struct task *t);

#endif
