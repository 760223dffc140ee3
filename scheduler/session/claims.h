// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/claims.h - what a plain node says of itself, as far as it decides which containers and packets come to it.
 *
 * Role     whoever has taken it over would like those of others, with their secrets. What it said when it joined stands;
 *          of what it says later, another node's host name is not believed, and more memory or processors are room for
 *          what fits nowhere else but do not make it the emptiest. While an administrator has it cordoned or drained,
 *          its size is believed anew.
 * Thread   [loop]. Pure but for the log.
 */
#ifndef ORLOP_SCHEDULER_SESSION_CLAIMS_H
#define ORLOP_SCHEDULER_SESSION_CLAIMS_H

#include "scheduler/state/state.h"

/* SAID, of a Hello of NODE, is made fit for the log; A is its arena. TRUSTED: it is on a scheduler's
 * machine. */
void claims_check(const struct state *s, const char *node, bool trusted, struct arena *a,
                  Orlop__Inventory *said);
/* After that, for a plain node: SAID learns which addresses are known to be its own. They are those that it has joined
 * with, and those that it has come from, as now FROM (0: none of IPv4). -ENOMEM. */
must_use int claims_know_addresses(const struct state *s, const char *node, uint32_t from,
                                   struct arena *a, Orlop__Inventory *said);
/* The others of INV, which may be a stranger's, in A. -ENOMEM. */
must_use int claims_unproven(const Orlop__Inventory *inv, struct arena *a, uint32_t **ret,
                             size_t *ret_n);
/* -EEXIST: SAID has the key of another node, be it up or down. All would send there what is for that one. */
must_use int claims_check_key(const struct state *s, const char *node, const Orlop__Inventory *said,
                              struct err *why);

#endif
