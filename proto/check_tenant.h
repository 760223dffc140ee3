// SPDX-License-Identifier: Apache-2.0
/* proto/check_tenant.h - how much work may the app of a tenant be? For check.c.
 *
 * Role     what a service is includes what it uses: each scheduler looks up, packs and hashes all of that once for each
 *          mention, at every change and every start, and everybody waits meanwhile. Apps of no tenant pass.
 * Thread   [any]. Pure.
 * Limits   CHECK_TENANT_* of check_bounds.h.
 */
#ifndef ORLOP_PROTO_CHECK_TENANT_H
#define ORLOP_PROTO_CHECK_TENANT_H

#include "check_service.h"

/* Before anything else looks at them. */
must_use int check__tenants_definitions(const Orlop__App *a, struct err *err);
must_use int check__tenants_uses(const struct check_refs *r, struct err *err);

#endif
