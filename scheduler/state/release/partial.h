// SPDX-License-Identifier: Apache-2.0
/* A restore or rollback of some services. Secrets, configs and volumes are defined once for the whole app, so
 * this decides which of them return to their earlier definition. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_PARTIAL_H
#define ORLOP_SCHEDULER_STATE_RELEASE_PARTIAL_H

#include "api.pb-c.h"
#include "proto/base/str.h"
#include "scheduler/state/spec.h"

/* Whether R deploys SERVICE, by its name or with the whole app. */
bool partial_selects(const Orlop__AppApplyRequest *r, const char *service);
/* Gives the resources of APP that the services ONLY do not need their definition in NOW. Borrows from both. -ENOMEM. */
must_use int partial_keep_other_resources(struct arena *arena, const Orlop__App *now,
                                          const struct strv *only, Orlop__App *app);
/* Gives the networks of APP their definition in NOW, because the other services must stay on them. -ENOMEM. */
must_use int partial_keep_networks(struct arena *arena, const struct spec *now, Orlop__App *app);

/* Gives the other services of APP the secrets and configs that they share with the services ONLY, even if they have
 * joined the accepted release with versions of their own. -ENOMEM. */
must_use int partial_share_contents(struct arena *arena, const struct strv *only, Orlop__App *app);

#endif
