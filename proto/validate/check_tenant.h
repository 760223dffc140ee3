// SPDX-License-Identifier: Apache-2.0
/* Complexity limits for tenant apps (CHECK_TENANT_* in check_bounds.h); other apps always pass.
 * On every change and start, each scheduler packs and hashes every object that a service refers to, which delays all
 * other requests. The functions are pure. */
#ifndef ORLOP_PROTO_VALIDATE_CHECK_TENANT_H
#define ORLOP_PROTO_VALIDATE_CHECK_TENANT_H

#include "check_service.h"

/* Call before any other processing of the definitions. */
must_use int check__tenant_definition_limits(const Orlop__App *a, struct err *err);
/* Enforces CHECK_TENANT_USES. */
must_use int check__tenant_referenced_bytes(const struct check_refs *r, struct err *err);

#endif
