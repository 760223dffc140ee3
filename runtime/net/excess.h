// SPDX-License-Identifier: Apache-2.0
/* runtime/net/excess.h - what tenants keep in the kernel's only table of connections, beyond their shares.
 *
 * Role     the rules count a connection when a task or a client begins it, and until it ends. But packets keep one that
 *          has ended in the table, and one that was reset can begin again without being new. Nor is it counted what the
 *          host has begun, as a question to a task's `dns`. A full table refuses everybody. So each time that half
 *          of its room has gone it is walked, and the excess forgotten.
 * Thread   [loop]
 * Limits   twice its share for each kind that a tenant has: see party_of.
 * Errors   what cannot be forgotten is found by the next walk.
 */
#ifndef ORLOP_NET_EXCESS_H
#define ORLOP_NET_EXCESS_H

#include "conntrack.h"
#include "state.h"

enum { EXCESS_LOOK_MS = 500 };

struct excess {
    uint32_t fewest; /* in the table since the last walk */
    int64_t after_mono_ms;
};

int64_t excess_due(const struct excess *x, const struct net__state *s); /* -1: nobody has a share */
void excess_look(struct excess *x, struct conntrack *c, const struct net__state *s);

#endif
