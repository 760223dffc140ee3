// SPDX-License-Identifier: Apache-2.0
/* tests/bench/netloop.h - a network that is kept until stdin ends, as the agent's loop does: it hears of
 * tasks' links, which come later. */
#ifndef ORLOP_TESTS_BENCH_NETLOOP_H
#define ORLOP_TESTS_BENCH_NETLOOP_H

#include "runtime/net/net.h"

void netloop(struct net *net);

/* Gives N the IPv6 subnet fd00::/64 if BENCH_IPV6 is set. */
void netloop_add_ipv6(Orlop__ViewNetwork *n);

#endif
