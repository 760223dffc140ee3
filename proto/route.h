// SPDX-License-Identifier: Apache-2.0
/* proto/route.h - what may be a route: one reading for the Compose file, the check and the node's proxy.
 *
 * Role     hosts and paths have so few characters that they mean nothing to the proxy but themselves.
 * Thread   [any]. Pure.
 * See      deploy/manual/routes.md
 */
#ifndef ORLOP_PROTO_ROUTE_H
#define ORLOP_PROTO_ROUTE_H

#include <stdbool.h>

#include "manifest.pb-c.h"
#include "runtime/base/err.h"
#include "runtime/base/str.h"

enum {
    ROUTE_HOST_MAX = 253,
    ROUTE_PATH_MAX = 200,
    ROUTE_KEY_MAX = ROUTE_HOST_MAX + ROUTE_PATH_MAX + 2,
    ROUTES_OF_SERVICE_MAX = 32,
    ROUTES_MAX = 1000,           /* of the cluster */
    ROUTES_OF_TENANTS_MAX = 750, /* of these */
    ROUTES_OF_TENANT_MAX = 100,
    ROUTE_TENANT_HOSTS_MAX = 64, /* Tenant.hosts */
    ROUTE_NODES_MAX = 64,
    ROUTE_PEM_MAX = 12 << 10, /* certificates and key: the proxy takes them in one piece */
    ROUTE_HTTP_PORT = 80,
    ROUTE_HTTPS_PORT = 443,
};

/* These: 0, or -EINVAL with a sentence. */
must_use int route_check_host(const char *host, struct err *err);
must_use int route_check_path(const char *path, struct err *err);
/* A host, or "*." before one. */
must_use int route_check_pattern(const char *pattern, struct err *err);
must_use int route_check(const Orlop__Route *r, struct err *err);
/* Can requests be led to S, of the app A? */
must_use int route_check_target(const Orlop__App *a, const Orlop__Service *s, struct err *err);

bool route_matches_pattern(const char *host, const char *pattern);
static inline bool route_same_place(const Orlop__Route *a, const Orlop__Route *b) {
    return str_eq(a->host, b->host) && str_eq(a->path, b->path);
}
/* "shop.example.org/api/": all that it gets begins so, once a "/" is put behind it. Returns BUF. */
const char *route_key(const Orlop__Route *r, char buf[static ROUTE_KEY_MAX]);

#endif
