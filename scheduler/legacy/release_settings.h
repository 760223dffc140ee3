// SPDX-License-Identifier: Apache-2.0
/* The settings of a release are what takes effect without replacing a container: replica counts, routes with their
 * secrets, priorities, snapshot policies, and which services exist. Removals wait for acceptance (staged.h). The rest
 * applies when the rollout starts, and a rejection undoes it (apply/apply_revert.c).
 * A setting stays if a later command has changed it again, as `scale` does, or if it
 * belongs to a service whose new definition stays. Pure. */
#ifndef ORLOP_SCHEDULER_LEGACY_RELEASE_SETTINGS_H
#define ORLOP_SCHEDULER_LEGACY_RELEASE_SETTINGS_H

#include "scheduler/state/release/draft.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/state.h"

/* D is A's newest revision. Undoes the deployments that led to the update of FAILED or, if that is NULL, to any
 * unfinished update. Returns whether D has changed. */
bool release_settings_undo(struct draft *d, const struct app *a, const struct service *failed);
/* Whether the deployments that led to the update of SVC have changed a setting. */
bool release_settings_changed(const struct service *svc);

#endif
