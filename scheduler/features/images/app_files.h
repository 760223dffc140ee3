// SPDX-License-Identifier: Apache-2.0
/* Tells the nodes which images, volumes and tasks belong to which app, so that they can measure each app. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_APP_FILES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_APP_FILES_H

#include "api.pb-c.h"
#include "scheduler/state/state.h"

/* Sets Q->apps if Q measures the state directory. The lists are in A, and borrow from S. -ENOMEM. */
must_use int app_files_add(struct arena *a, const struct state *s, Orlop__ImageUsageRequest *q);

#endif
