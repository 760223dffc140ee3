// SPDX-License-Identifier: Apache-2.0
/* Shared by state.c and state_*.c. Pure. */
#ifndef ORLOP_NET_STATE_INT_H
#define ORLOP_NET_STATE_INT_H

#include "state.h"

int net__by_key(const void *a, const void *b); /* of two net__forward */
int net__by_pair(const void *a,
                 const void *b); /* of two net__self, net__cross, net__remote or net__place */
int net__by_open(const void *a, const void *b);

/* A state of what CHANGE names only, checked against LOADED's networks and without any. */
must_use int net__state_from_change(const struct net_config *cfg, const struct net__state *loaded,
                                    const struct net_change *change, struct net__state **ret,
                                    struct err *err);

/* Adds the other nodes and their address blocks. */
must_use int net__state_add_peers(struct net__state *s, const struct net_config *cfg,
                                  const struct net_view *view, struct err *err);
/* These need the networks, and the remote blocks, respectively. -ENOMEM. */
must_use int net__state_add_ipv6(struct net__state *s, const struct net_view *view);
must_use int net__state_add_ipv6_peers(struct net__state *s, const struct net_view *view);
/* Ports of mode host lead to none but LOCAL tasks. */
must_use int net__state_limit_host_mode_ports(struct net__state *s, const struct net_local *local,
                                              size_t n_local, struct err *err);

#endif
