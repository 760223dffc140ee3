// SPDX-License-Identifier: Apache-2.0
/* Compatibility with schedulers that predate ingress routes. They would ignore routes silently, and recreate every
 * service with Traefik labels. */
#ifndef ORLOP_CLI_CLIENT_ROUTE_COMPAT_H
#define ORLOP_CLI_CLIENT_ROUTE_COMPAT_H

#include "client.h"
#include "manifest.pb-c.h"

/* Call before deploying APP. For an old scheduler, drops routes derived from labels and rejects explicit ones.
 * Returns an exit code. */
must_use int route_compat_check(struct client *c, const Orlop__App *app, struct arena *a);

#endif
