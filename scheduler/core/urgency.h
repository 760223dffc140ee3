// SPDX-License-Identifier: Apache-2.0
/* Which log entries may use the reserve of a full disk. Loop thread only. No I/O. See
 * tests/integration/disk/disk_recovery.sh */
#ifndef ORLOP_SCHEDULER_CORE_URGENCY_H
#define ORLOP_SCHEDULER_CORE_URGENCY_H

#include "raft.pb-c.h"
#include "scheduler/state/state.h"

enum urgency {
    URGENCY_NONE,    /* new work: refused */
    URGENCY_ROUTINE, /* keeps accepted work going; a crash loop makes these without end */
    URGENCY_VITAL,   /* stops, removals, and what a scheduler needs to lead */
};

/* Returns the highest urgency of ENTRIES: one plan covers several apps, and none may delay another's removal. */
enum urgency urgency_of(const struct state *s, Orlop__Entry *const *entries, size_t n);

#endif
