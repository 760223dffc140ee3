// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/routes.h - the routes of services: who may have which.
 *
 * Role     those of an app's newest revision count, whatever becomes of its update: so no two services ever have the same host
 *          and path. Where they are served, and with which certificates: routing.h.
 * Thread   [loop].
 * Limits   proto/route.h.
 */
#ifndef ORLOP_SCHEDULER_STATE_ROUTES_H
#define ORLOP_SCHEDULER_STATE_ROUTES_H

#include "state.h"

/* Before the log has APP. While older schedulers would take them for a part of the tasks, its labels give no routes. */
must_use int routes_admit(const struct state *s, const Orlop__App *app, struct err *why);
/* P, not sealed yet, is to be in the place of A (NULL: none). Routes that labels gave never refuse it: their service loses
 * them, and says why. ASKED: the log does not have it yet. */
must_use int routes_take(const struct state *s, const struct app *a, struct spec *p, bool asked,
                         struct err *why);

/* The definition whose routes count; NULL: SVC is being removed, or is a one-off. */
const struct spec_service *routes_def(const struct service *svc);
/* A tenant may have lost a host since it made the route. */
bool routes_is_allowed(const struct state *s, const char *tenant, const char *host);
/* The certificate that R brings and its key, in A; no data: it brings none. -ENOENT, -EINVAL: too large, -ENOMEM. */
must_use int routes_given_pem(const struct spec *p, const Orlop__Route *r, struct arena *a,
                              ProtobufCBinaryData *ret, struct err *why);

/* FN for each route of each app, until it returns true. Returns that. */
typedef bool (*routes_visit)(void *ctx, struct service *svc, const Orlop__Route *r);
bool routes_each(const struct state *s, routes_visit fn, void *ctx);
/* Nodes hear of the services with a route for HOST anew; NULL: for any. */
void routes_touch(struct state *s, const char *host);

#endif
