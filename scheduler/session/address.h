// SPDX-License-Identifier: Apache-2.0
/* Validates the address that a node advertises. It may differ from the connection's source address, as on a
 * multihomed host, but must then not belong to another live node. A duplicate would make firewall rules conflict and
 * misdirect traffic. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_ADDRESS_H
#define ORLOP_SCHEDULER_SESSION_ADDRESS_H

#include "session.h"

/* Removes another node's address from the Hello of S. */
void address_drop_conflicting(struct session *s);
/* Call when NODE's Hello is applied. Forces a reconnect if its address is now taken, or a later Hello superseded it. */
void address_recheck_after_register(struct agents *a, const char *node);
/* If S has proven its address, forces nodes that claimed it without proof to reconnect. The same for a node
 * at another site that has the same private address and no tunnel address yet (nat.h). */
void address_end_conflicting_sessions(struct session *s);

#endif
