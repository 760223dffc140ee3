// SPDX-License-Identifier: Apache-2.0
/* Admission of macvlan networks (proto/model/macvlan.h), on the leader: only it knows the driver of an external network. */
#ifndef ORLOP_SCHEDULER_STATE_NETWORK_NET_MACVLAN_H
#define ORLOP_SCHEDULER_STATE_NETWORK_NET_MACVLAN_H

#include "scheduler/state/state.h"

/* Whether TENANT ("" for an administrator) may create N, which may be any network or NULL. */
must_use int macvlan_admit_network(const struct state *s, const char *tenant,
                                   const Orlop__Network *n, struct err *why);
/* Also adds the networks for DNS. If it does, *APP is replaced by a copy in A. *APP may be NULL. */
must_use int macvlan_admit_app(const struct state *s, Orlop__App **app, struct arena *a,
                               struct err *why);

#endif
