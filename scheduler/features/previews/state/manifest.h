// SPDX-License-Identifier: Apache-2.0
/* What a preview's manifest needs beyond the changes for a clone (features/snapshots/state/clone_app.h): its own host names, and
 * none of the original's secrets. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_MANIFEST_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_MANIFEST_H

#include "scheduler/state/state.h"

/* -EBUSY unless M accepts deployments. */
must_use int preview_check_ready(const Orlop__Preview *m, struct err *why);

/* Moves the routes of APP, the manifest of a ready preview, below the previews' domain. IS_PARTIAL: APP may lack some of
 * the services. Memory is from A. */
must_use int preview_rewrite_routes(const struct state *s, Orlop__App *app, bool is_partial,
                                    struct arena *a, struct err *why);

/* Drops the secrets that APP does not use. -EPERM if it has a secret, a host path or a volume with driver options that the
 * original has too, unless that is shared. */
must_use int preview_check_sharing(const struct state *s, Orlop__App *app, struct err *why);

#endif
