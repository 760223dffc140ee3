// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/claims.h - what a plain node says of itself, as far as it decides which containers come to it.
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

#endif
