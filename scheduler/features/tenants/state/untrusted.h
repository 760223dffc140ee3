// SPDX-License-Identifier: Apache-2.0
/* The conditions for a tenant's egress policy and for its `untrusted` flag. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_UNTRUSTED_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_UNTRUSTED_H

#include "scheduler/state/state.h"

/* Returns -EINVAL if T is untrusted and lacks a required setting, or if its flag differs from OLD's (NULL: T is new). */
must_use int untrusted_check(const Orlop__Tenant *t, const Orlop__Tenant *old, struct err *why);
/* Leader only. Returns -ENOTSUP, with the remedy, if the cluster cannot enforce T's settings. */
must_use int untrusted_admit_tenant(const struct state *s, const Orlop__Tenant *t, struct err *why);
/* Leader only. Returns -EPERM if a service asks for more egress than its tenant has. Nodes enforce both policies. */
must_use int untrusted_check_app_egress(const struct state *s, const Orlop__App *app,
                                        struct err *why);

#endif
