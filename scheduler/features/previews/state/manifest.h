// SPDX-License-Identifier: Apache-2.0
/* What a preview's manifest needs beyond the changes for a clone (features/snapshots/state/clone_app.h): its own host names, and
 * none of the original's secrets. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_MANIFEST_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_MANIFEST_H

#include "proto/base/str.h"
#include "scheduler/state/state.h"

/* -EBUSY unless M accepts deployments. */
must_use int preview_check_ready(const Orlop__Preview *m, struct err *why);

/* As feature.rewrite_app, after clone_app_again(). Moves the routes of a preview below the previews' domain. -EPERM if it has a
 * secret, a host path or a volume with driver options that the original has too, unless that is shared. */
must_use int preview_rewrite_app(const struct state *s, Orlop__App *app, const struct strv *only,
                                 struct arena *a, struct strv *warnings, struct err *why);

#endif
