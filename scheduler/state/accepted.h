// SPDX-License-Identifier: Apache-2.0
/* The accepted release of an app. Pure; event loop only.
 * app.spec is the newest requested revision. A service's definition in it is a candidate until it is accepted:
 *
 *   service that has served   when its update completes (update.h)
 *   migration                 when it completes, because the data has changed by then
 *   scheduled job             when the app's updates and the job's own migrations have succeeded
 *   replacement service       when its replicas are stable (added.h)
 *   any other service         with the migrations that it waits for, or else at once
 *
 * Replica counts, routes and the set of services follow the updates of their release (release_settings.h).
 * Code that runs, copies or saves a service outside a rollout gets its definition here. */
#ifndef ORLOP_SCHEDULER_STATE_ACCEPTED_H
#define ORLOP_SCHEDULER_STATE_ACCEPTED_H

#include "release/accepted_spec.h"

/* The accepted definition of a scheduled job; NULL if it has none yet. */
const struct spec_service *accepted_scheduled_job_def(const struct service *job);

/* If SVC was changed without an update and still waits for a candidate migration: the revision before that. Else NULL. */
const struct spec *accepted_spec_before_migration(const struct service *svc);

/* All accepted definitions and settings of A as one revision. Its number is that of its oldest part, which also decides
 * on ports, addresses and dependencies if the parts contradict each other. Call spec_unpin(). NULL: out of memory. */
struct spec *accepted_pin_combined_spec(const struct app *a);
/* Whether even that gave no valid app, so that RELEASE is the last revision that was accepted as a whole. */
bool accepted_is_older_revision(const struct app *a, const struct spec *release);
/* The accepted release as a shallow manifest in ARENA. With NETWORKS (may be NULL), the services use that revision's networks.
 * -EINVAL: the parts form no valid app. -ENOMEM. */
must_use int accepted_manifest(const struct app *a, const struct spec *networks,
                               struct arena *arena, Orlop__App *ret);

/* Whether T is a migration that a rollback has repeated without success. It counts as completed. */
bool accepted_migration_rerun_failed(const struct task *t);

/* --- for apply; these do nothing before RULES_ACCEPTED ---------------------------------------- */

/* The newest revision has replaced OLD. */
void accepted__on_new_revision(struct service *svc, struct spec *old);
/* T has worked, so its definition remains something to fall back to during an outage. */
void accepted__mark_known_good(const struct task *t);
/* R has been applied to A. CHANGED: it made a revision. */
void accepted__on_deploy_request(struct app *a, const Orlop__AppApplyRequest *r, bool changed);
/* Accepts the migrations and jobs of A that wait for nothing any more. */
void accepted__promote_ready_candidates(struct app *a);
/* Derives the accepted jobs and migrations of a state of version 8 from its unfinished updates. */
void accepted__init_on_version_upgrade(struct state *s);

/* Raft snapshots. -EBADMSG. */
void accepted_encode(const struct service *svc, Orlop__SnapshotService *out);
must_use int accepted_decode(struct service *svc, const Orlop__SnapshotService *m, struct err *err);

#endif
