// SPDX-License-Identifier: Apache-2.0
/* Definitions shared by rules.c (dynamic elements) and rules_chains.c (static chains). */
#ifndef ORLOP_NET_RULES_INT_H
#define ORLOP_NET_RULES_INT_H

#include "ifname.h"
#include "rules.h"

#define TABLE "orlop"
#define HOLD "orlop_hold"
enum { MARK = 0x4e000000 /* plus the backend slot number */ };

/* `fib daddr type` reports the first IPv6 address of another node's block as anycast, not as unicast. */
#define ACCEPT_FIRST_OF_BLOCK                                                                      \
    "    fib daddr type anycast fib daddr oifname \"" OVERLAY_DEVICE "\" accept\n"

/* Table `orlop` without what follows the view. */
void net__rules_write_main_table(struct buf *out, const struct net_config *cfg,
                                 const struct net_own *own);

#endif
