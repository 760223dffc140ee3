// SPDX-License-Identifier: Apache-2.0
/* Ownership of ingress routes. Only an app's newest revision counts, even if its update fails, so no two services
 * share a host and path. Proxies and certificates are in ingress_config.h, limits in proto/validate/route.h. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_ROUTES_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_ROUTES_H

#include "scheduler/state/state.h"

/* Checks the routes of the unsealed P, the next revision of A (may be NULL). An invalid route from labels is not an
 * error: the service loses those routes and records why. ASKED: at admission. */
must_use int routes_claim_for_revision(const struct state *s, const struct app *a, struct spec *p,
                                       bool asked, struct err *why);

/* The definition whose routes count; NULL: SVC is being removed, or is a one-off. */
const struct spec_service *routes_active_definition(const struct service *svc);
/* Whether TENANT may use HOST. The permission can be withdrawn after a route was created. */
bool routes_tenant_may_use_host(const struct state *s, const char *tenant, const char *host);
/* R's user-supplied certificate and key, allocated in A; empty if none. -ENOENT, -EINVAL (too large), -ENOMEM. */
must_use int routes_pem_from_secrets(const struct spec *p, const Orlop__Route *r, struct arena *a,
                                     ProtobufCBinaryData *ret, struct err *why);
/* The htpasswd file of R's basic authentication, borrowed from P; empty if none. -ENOENT, -EINVAL. */
must_use int routes_basic_auth_users(const struct spec *p, const Orlop__Route *r,
                                     ProtobufCBinaryData *ret, struct err *why);

/* Calls FN for every route until it returns true, and returns whether it did. */
typedef bool (*routes_visit)(void *ctx, struct service *svc, const Orlop__Route *r);
bool routes_each(const struct state *s, routes_visit fn, void *ctx);
/* Resends services with a route for HOST (NULL: any) to the nodes. */
void routes_mark_services_changed(struct state *s, const char *host);

/* Of the cluster. All tenants together get shares_all() of it. */
size_t routes_max(const struct state *s);

#endif
