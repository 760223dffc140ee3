// SPDX-License-Identifier: Apache-2.0
/* User namespaces for a tenant's containers: Tenant.userns and Tenant.id_range. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_USERNS_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_USERNS_H

#include "scheduler/state/state.h"

/* On the leader: checks the setting of R, and chooses that of a new tenant if R has none. */
must_use int tenant_userns_admit(const struct state *s, const Orlop__TenantSetRequest *r,
                                 struct err *why);
/* In apply: completes T, which replaces OLD (may be NULL). */
void tenant_userns_assign(const struct state *s, const Orlop__Tenant *old, Orlop__Tenant *t);
/* A static copy of the setting. */
const char *tenant_userns_intern(const char *setting);
/* Gives the services of APP a user namespace if its tenant T (may be NULL) requires one. */
void tenant_userns_apply_to_services(const Orlop__Tenant *t, const Orlop__App *app);

#endif
