// SPDX-License-Identifier: Apache-2.0
/* Checks IPv6 settings against the cluster state, before networks are created. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_NETWORK_NET_IPV6_CHECK_H
#define ORLOP_SCHEDULER_STATE_NETWORK_NET_IPV6_CHECK_H

#include "scheduler/state/state.h"

/* Checks that TENANT can create the validated network DEF. */
must_use int net_ipv6_check_new(const struct state *s, const char *tenant,
                                const Orlop__Network *def, struct err *why);
/* Checks all networks and static addresses of a new revision. */
must_use int net_ipv6_check_spec(const struct state *s, const struct app *a, const struct spec *p,
                                 struct err *why);

#endif
