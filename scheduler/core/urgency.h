// SPDX-License-Identifier: Apache-2.0
/* Which log entries may use the reserve of a full disk. Loop thread only. No I/O. See
 * tests/integration/disk/disk_recovery.sh */
#ifndef ORLOP_SCHEDULER_CORE_URGENCY_H
#define ORLOP_SCHEDULER_CORE_URGENCY_H

#include "raft.pb-c.h"
#include "scheduler/state/state.h"

enum urgency {
    URGENCY_UNDECLARED, /* urgency.c lacks this kind of entry: test_urgency fails */
    URGENCY_NONE,       /* new work: refused */
    URGENCY_ROUTINE,    /* keeps accepted work going; a crash loop makes these without end */
    URGENCY_VITAL,      /* ends an outage, removes something, or revokes access */
};

/* The urgency that E declares, regardless of its sender. */
enum urgency urgency_of_entry(const struct state *s, const Orlop__Entry *e);
/* Returns the highest urgency of ENTRIES: one plan covers several apps, and none may delay another's removal. */
enum urgency urgency_of(const struct state *s, Orlop__Entry *const *entries, size_t n);
/* Whether ENTRIES may be logged unencrypted. Release 0.1.0 had no key, and a full disk can prevent its creation after the
 * upgrade. The scheduler must still start and remove apps. */
bool urgency_allows_plain_text(const struct state *s, Orlop__Entry *const *entries, size_t n);

#endif
