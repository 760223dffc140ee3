// SPDX-License-Identifier: Apache-2.0
/* The routes to Orlop's own HTTP API (state/own_hosts.h), as proxies, listeners and users see them. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_OWN_ROUTES_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_OWN_ROUTES_H

#include "scheduler/listeners/http_port.h"
#include "state/own_hosts.h"

/* The published route of KIND, in A. NULL: out of memory. */
Orlop__Route *own_route_new(const struct state *s, enum own_route kind, struct arena *a);
/* Adds the routes and their certificates to a proxy's view. -ENOMEM. */
must_use int own_routes_add_to_view(const struct state *s, struct arena *a, Orlop__ViewProxy *out);

/* The URL of the dashboard, or "" if it is not published or has no certificate yet. Returns RET. */
const char *own_routes_api_url(const struct state *s, char ret[static HTTP_PUBLISHED_URL_MAX]);
/* The domain below which the ports of sandboxes are published, with a port unless that is 443; "": none. It is in RET. */
const char *own_routes_sandbox_domain(const struct state *s,
                                      char ret[static HTTP_PUBLISHED_URL_MAX]);
/* As feature.published_http. */
void own_routes_describe_listeners(const struct sched *s, struct http_published *ret);

#endif
