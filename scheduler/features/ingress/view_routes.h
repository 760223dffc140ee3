// SPDX-License-Identifier: Apache-2.0
/* Ingress routes in a node's view. All nodes get the target ports, to admit the proxies. Only proxy nodes get host
 * names and keys. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_VIEW_ROUTES_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_VIEW_ROUTES_H

#include "scheduler/state/state.h"

/* Adds SVC's routes to OUT, its entry for its first non-internal network. OUT borrows from the state and A. -ENOMEM. */
must_use int view_routes(const struct service *svc, const struct node *node, struct arena *a,
                         Orlop__ViewService *out);
/* Adds the proxy settings to OUT if NODE runs a proxy. -ENOMEM. */
must_use int view_proxy(const struct node *node, struct arena *a, Orlop__Wanted *out);
/* The log index of the last change to the settings or to a proxy node, such as a drain. */
uint64_t view_proxy_version(const struct state *s);

#endif
