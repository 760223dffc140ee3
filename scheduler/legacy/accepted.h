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
 * Replica counts, routes and the set of services follow the updates of their release (release_settings.h). */
#ifndef ORLOP_SCHEDULER_LEGACY_ACCEPTED_H
#define ORLOP_SCHEDULER_LEGACY_ACCEPTED_H

#include "accepted_spec.h"

/* If SVC was changed without an update and still waits for a candidate migration: the revision before that. Else NULL. */
const struct spec *accepted_spec_before_migration(const struct service *svc);

/* The accepted release as a shallow manifest in ARENA. With NETWORKS (may be NULL), the services use that revision's networks.
 * -EINVAL: the parts form no valid app. -ENOMEM. */
must_use int accepted_manifest(const struct app *a, const struct spec *networks,
                               struct arena *arena, Orlop__App *ret);

/* --- for apply; these do nothing before RULES_ACCEPTED ---------------------------------------- */

/* The newest revision has replaced OLD. */
void accepted__on_new_revision(struct service *svc, struct spec *old);
/* The newest revision has reverted the previous one, because SERVICE failed. */
void legacy_record_revert(const struct app *a, const char *service, enum spec_cause cause,
                          const char *reason);
/* Accepts the migrations and jobs of A that wait for nothing any more. */
void accepted__promote_ready_candidates(struct app *a);
/* Derives the accepted jobs and migrations of a state of version 8 from its unfinished updates. */
void accepted__init_on_version_upgrade(struct state *s);

#endif
