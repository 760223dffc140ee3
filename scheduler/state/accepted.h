// SPDX-License-Identifier: Apache-2.0
/* The accepted release of an app. Pure; event loop only.
 * app.spec is the newest requested revision. A service's definition in it is a candidate until it is accepted:
 *
 *   service that has served   when its update completes (update.h)
 *   migration                 when it completes, because the data has changed by then
 *   scheduled job             when the app's updates and the job's own migrations have succeeded
 *   any other service         at once, because it has nothing to fall back to
 *
 * Code that runs, copies or saves a service outside a rollout gets its definition here. */
#ifndef ORLOP_SCHEDULER_STATE_ACCEPTED_H
#define ORLOP_SCHEDULER_STATE_ACCEPTED_H

#include "state.h"

/* accepted_spec_of() for the runs of a job, which may still have the update of the service that it was before. */
static inline struct spec *accepted_job_spec(const struct service *job) {
    return job->acceptance.spec ? job->acceptance.spec : state_newest_spec(job);
}

/* The revision with SVC's accepted definition. It lacks SVC if the candidate adds that. */
static inline struct spec *accepted_spec_of(const struct service *svc) {
    return svc->update.good ? svc->update.good : accepted_job_spec(svc);
}

static inline bool accepted_has_candidate(const struct service *svc) {
    return svc->update.good || svc->acceptance.spec;
}

/* The accepted definition of a scheduled job; NULL if it has none yet. */
const struct spec_service *accepted_job(const struct service *job);

/* All accepted definitions of A as one revision, with the current replica counts. Its number is that of its oldest part.
 * If the parts contradict each other, this is the newest revision. Call spec_unpin(). NULL: out of memory. */
struct spec *accepted_release(const struct app *a);
/* The same as a shallow manifest in ARENA. With NETWORKS (may be NULL), the services use that revision's networks.
 * -EINVAL: the parts contradict each other. -ENOMEM. */
must_use int accepted_manifest(const struct app *a, const struct spec *networks,
                               struct arena *arena, Orlop__App *ret);

/* Whether T is a migration that a rollback has repeated without success. It counts as completed. */
bool accepted_repeat_failed(const struct task *t);

/* --- for apply; these do nothing before RULES_ACCEPTED ---------------------------------------- */

/* The newest revision has replaced OLD. Call this before SVC forgets that it has completed. */
void accepted__revise(struct service *svc, struct spec *old);
/* R has been applied to A, whether or not it made a revision. */
void accepted__submit(struct app *a, const Orlop__AppApplyRequest *r);
/* Accepts the migrations and jobs of A that wait for nothing any more. */
void accepted__settle(struct app *a);
/* Derives the accepted jobs and migrations of a state of version 8 from its unfinished updates. */
void accepted__upgrade(struct state *s);

/* Raft snapshots. -EBADMSG. */
void accepted_encode(const struct service *svc, Orlop__SnapshotService *out);
must_use int accepted_decode(struct service *svc, const Orlop__SnapshotService *m, struct err *err);

#endif
