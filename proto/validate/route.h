// SPDX-License-Identifier: Apache-2.0
/* Validates ingress routes for the Compose loader, the scheduler and the proxy. Hosts and paths are restricted to
 * characters that have no special meaning to the proxy. The functions are pure. See deploy/manual/routes.md. */
#ifndef ORLOP_PROTO_VALIDATE_ROUTE_H
#define ORLOP_PROTO_VALIDATE_ROUTE_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/str.h"

enum {
    ROUTE_HOST_MAX = 253,
    ROUTE_PATH_MAX = 200,
    ROUTE_KEY_MAX = ROUTE_HOST_MAX + ROUTE_PATH_MAX + 5,
    ROUTES_OF_SERVICE_MAX = 32,
    ROUTES_MAX = 4000,          /* of the cluster */
    ROUTES_MAX_BEFORE = 1000,   /* up to state version 9 */
    ROUTE_HISTORIES_MAX = 1000, /* routes in one response that has their time series */
    ROUTES_OF_TENANT_MAX = 100,
    ROUTE_TENANT_HOSTS_MAX = 64, /* Tenant.hosts */
    ROUTE_NODES_MAX = 64,
    ROUTE_PEM_MAX = 12 << 10, /* certificates and key: the proxy takes them in one piece */
    ROUTE_HTTP_PORT = 80,
    ROUTE_HTTPS_PORT = 443,
};

/* These return 0, or -EINVAL with a message. */
must_use int route_check_host(const char *host, struct err *err);
must_use int route_check_path(const char *path, struct err *err);
/* Accepts a host with an optional "*." prefix. */
must_use int route_check_host_pattern(const char *pattern, struct err *err);
must_use int route_check(const Orlop__Route *r, struct err *err);
/* Checks that service S of app A can be a route's backend. */
must_use int route_check_service_is_routable(const Orlop__App *a, const Orlop__Service *s,
                                             struct err *err);

bool route_matches_pattern(const char *host, const char *pattern);
static inline bool route_same_place(const Orlop__Route *a, const Orlop__Route *b) {
    return str_eq(a->host, b->host) && str_eq(a->path, b->path) && a->match == b->match;
}
/* Builds the prefix that matches "HOST/PATH/?" of the route's requests, such as "shop.example.org/api/". Returns BUF. */
const char *route_key(const Orlop__Route *r, char buf[static ROUTE_KEY_MAX]);

#endif
