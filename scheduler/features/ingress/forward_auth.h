// SPDX-License-Identifier: Apache-2.0
/* Which services can answer a route's forward authentication. Proxy nodes resolve the name from their view by the same
 * rules (agent/ingress/options.h). Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_FORWARD_AUTH_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_FORWARD_AUTH_H

#include "scheduler/state/state.h"

/* Whether R has forward authentication with a name or alias of DEF. */
bool forward_auth_targets_service(const Orlop__Route *r, const Orlop__Service *def);
/* Whether a service matches the forward authentication of SVC's route R, unambiguously. */
bool forward_auth_resolves(const struct service *svc, const Orlop__Route *r);

#endif
