// SPDX-License-Identifier: Apache-2.0
/* An app's releases, for code outside the rollout. README.md explains the model. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_RELEASE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_RELEASE_H

#include "scheduler/state/release_claims.h"

/* The accepted release, to be run, saved or copied. Call spec_unpin(). NULL: out of memory. */
struct spec *release_pin_accepted(const struct app *a);
/* The manifest with the accepted definition of SVC. It lacks SVC if the candidate adds that. */
const struct spec *release_accepted_spec_of(const struct service *svc);
/* The manifest from which the runs of a scheduled job are made, and the job's definition in it, or NULL. */
const struct spec *release_job_spec(const struct service *job);
const struct spec_service *release_job_def(const struct service *job);

/* Whether the containers of SVC have a definition that is not accepted yet. */
bool release_is_trying(const struct service *svc);
/* Whether the acceptance of the candidate would change SVC, if only in its settings. */
bool release_is_pending_for(const struct service *svc);
/* Whether SVC remains only for the logs of the container that has caused a rejection. */
static inline bool release_keeps_for_logs(const struct service *svc) {
    return svc->removed && svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK;
}
/* Whether a rejection or a rollback has left SVC stopped, so that the accepted migration does not run again. */
bool release_has_stopped_migration(const struct service *svc);
/* Whether an administrator's deployment removes a service of A when it is accepted. */
bool release_has_pending_admin_removal(const struct app *a);
/* The manifest that A is rolling out, or NULL. */
const struct spec *release_candidate_unless_failed(const struct app *a);
/* -EBUSY if A (may be NULL) has a candidate. For changes that a rollout cannot test. */
must_use int release_check_no_candidate(const struct app *a, struct err *why);

/* Whether SVC has data if it runs DEF: it writes to a volume or host path, or has data in its containers. */
bool release_is_stateful(const struct service *svc, const Orlop__Service *def);
bool release_has_data_in_containers(const struct service *svc);
/* Whether DEF, a service of APP, runs an image that its Compose file builds. Any other is ready-made software. */
bool release_is_own_code(const Orlop__App *app, const Orlop__Service *def);
/* Whether T is a migration that a rollback has repeated without success. It counts as completed. */
bool release_migration_rerun_failed(const struct task *t);

/* For apply: T has worked, so its definition remains something to return to during an outage. */
void release__note_working(const struct task *t);

#endif
