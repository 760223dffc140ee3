// SPDX-License-Identifier: Apache-2.0
/* A restore or rollback of some services. Secrets, configs and volumes are defined once for the whole app, so
 * this decides which of them return to their earlier definition. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_PARTIAL_H
#define ORLOP_SCHEDULER_STATE_RELEASE_PARTIAL_H

#include "proto/base/str.h"
#include "scheduler/state/spec.h"

enum partial_resource { PARTIAL_SECRET, PARTIAL_CONFIG, PARTIAL_VOLUME };

/* Whether the services ONLY of APP need the resource NAME. An empty list selects the whole app. */
bool partial_reverts(const Orlop__App *app, const struct strv *only, enum partial_resource kind,
                     const char *name);

/* Gives all other resources of APP their definition in NOW. The result borrows from both. -ENOMEM. */
must_use int partial_keep_other_resources(struct arena *arena, const Orlop__App *now,
                                          const struct strv *only, Orlop__App *app);

#endif
