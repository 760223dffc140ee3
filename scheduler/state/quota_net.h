// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/quota_net.h - may a tenant take more of the pools of subnets and virtual addresses?
 *
 * Role     both rest for minutes after their use, so that who makes and removes in a loop would have all of them. Those at
 *          rest therefore count for who had them. One tenant has an eighth of a pool, all of them three quarters:
 *          shares.h.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_STATE_QUOTA_NET_H
#define ORLOP_SCHEDULER_STATE_QUOTA_NET_H

#include "state.h"

/* P in the place of A (NULL: none), or, with ONEOFF, its service beside it. -EDQUOT, -ENOSPC. */
must_use int quota_net_check(const struct state *s, const struct app *a, const struct spec *p,
                             const char *oneoff, struct err *why);
/* A tenant's SVC as the revision has it that its update goes back to. */
must_use int quota_net_check_back(const struct service *svc, struct err *why);
/* One more network by hand. */
must_use int quota_net_check_one(const struct state *s, const char *tenant, struct err *why);

#endif
