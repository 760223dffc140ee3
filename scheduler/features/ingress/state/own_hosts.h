// SPDX-License-Identifier: Apache-2.0
/* The host names under which the proxies publish Orlop's own HTTP API (proto/model/own_routes.h). No app can have a
 * route on such a host: its pages would share the dashboard's origin. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_OWN_HOSTS_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_OWN_HOSTS_H

#include "proto/model/own_routes.h"
#include "scheduler/state/state.h"

/* "": KIND is not published. */
static inline const char *own_host(const Orlop__Routing *r, enum own_route kind) {
    const char *const hosts[OWN_ROUTES] = {[OWN_ROUTE_API] = r->api_host,
                                           [OWN_ROUTE_WEBHOOKS] = r->webhook_host,
                                           [OWN_ROUTE_SANDBOXES] = r->sandbox_hosts};
    return hosts[kind];
}
static inline bool own_hosts_exist(const Orlop__Routing *r) {
    return *r->api_host || *r->webhook_host || *r->sandbox_hosts;
}
bool own_hosts_include(const Orlop__Routing *r, const char *host);
/* Whether the proxy on NODE can serve them, which needs a scheduler there. */
bool own_hosts_are_served_on(const struct state *s, const char *node);

/* The first checks R alone, the second also the routes of apps, and the third whether the cluster can serve R. */
must_use int own_hosts_check(const Orlop__Routing *r, struct err *why);
must_use int own_hosts_check_unused(const struct state *s, const Orlop__Routing *r,
                                    struct err *why);
must_use int own_hosts_admit(const struct state *s, const Orlop__Routing *r, struct err *why);
/* Checks that the revision P of an app has no route on these hosts. */
must_use int own_hosts_check_revision(const Orlop__Routing *r, const struct spec *p,
                                      struct err *why);

#endif
