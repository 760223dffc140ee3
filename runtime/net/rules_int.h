// SPDX-License-Identifier: Apache-2.0
/* Definitions shared by rules.c (dynamic elements) and rules_chains.c (static chains). */
#ifndef ORLOP_NET_RULES_INT_H
#define ORLOP_NET_RULES_INT_H

#include "rules.h"

#define TABLE "orlop"
#define HOLD "orlop_hold"
enum { MARK = 0x4e000000 /* plus the backend slot number */ };

/* Table `orlop` without what follows the view. */
void net__rules_chains(struct buf *out, const struct net_config *cfg, const struct net_own *own);

#endif
