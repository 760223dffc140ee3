// SPDX-License-Identifier: Apache-2.0
/* Limits a tenant's share (shares.h) of the subnet and VIP pools. Released addresses count against the tenant during
 * their cooldown; otherwise a create-and-remove loop could exhaust a pool. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_NET_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_NET_H

#include "scheduler/state/state.h"

/* Checks P as the next revision of A (may be NULL), or its service ONEOFF in addition to A. -EDQUOT, -ENOSPC. */
must_use int quota_net_check(const struct state *s, const struct app *a, const struct spec *p,
                             const char *oneoff, struct err *why);
/* Checks the rollback of a tenant's SVC. */
must_use int quota_net_check_update_rollback(const struct service *svc, struct err *why);
/* Checks one more standalone network. */
must_use int quota_net_check_new_network(const struct state *s, const char *tenant,
                                         struct err *why);

#endif
