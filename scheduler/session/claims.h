// SPDX-License-Identifier: Apache-2.0
/* Validates a worker node's inventory, so that a compromised node cannot attract other nodes' containers, secrets or
 * traffic. Values reported at join time are trusted. Later, another node's host name is ignored, and added memory or
 * CPUs are used only for tasks that fit nowhere else. A new size is accepted while the node is cordoned or drained.
 * Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_CLAIMS_H
#define ORLOP_SCHEDULER_SESSION_CLAIMS_H

#include "scheduler/state/state.h"

/* Sanitizes SAID, the inventory in NODE's Hello, which is allocated in A. TRUSTED: it is a scheduler node. */
void claims_sanitize_inventory(const struct state *s, const char *node, bool trusted,
                               struct arena *a, Orlop__Inventory *said);
/* Then adds a worker node's verified addresses to SAID: those it joined with or has connected from, including FROM
 * (0: not IPv4). -ENOMEM. */
must_use int claims_update_known_addresses(const struct state *s, const char *node, uint32_t from,
                                           struct arena *a, Orlop__Inventory *said);
/* Returns INV's unverified addresses, in A. -ENOMEM. */
must_use int claims_list_unverified_addresses(const Orlop__Inventory *inv, struct arena *a,
                                              uint32_t **ret, size_t *ret_n);
/* -EEXIST: SAID has the WireGuard key of another node, up or down, and would receive its traffic. */
must_use int claims_check_wireguard_key(const struct state *s, const char *node,
                                        const Orlop__Inventory *said, struct err *why);

#endif
