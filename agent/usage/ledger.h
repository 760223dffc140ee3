// SPDX-License-Identifier: Apache-2.0
/* Sums the CPU time and sent bytes of each tenant until the leader has counted them (scheduler/features/usage).
 * The sums and the counters that they include are one file, so a restart neither loses nor repeats anything that the
 * kernel still counts. Pure except for that file. Thread-safe, and blocking. */
#ifndef ORLOP_AGENT_USAGE_LEDGER_H
#define ORLOP_AGENT_USAGE_LEDGER_H

#include "proto/codec/arena.h"
#include "usage.pb-c.h"

struct ledger;

/* The counters of one attempt, since it started. Negative: unknown. */
struct ledger_sample {
    const char *tenant;
    const char *attempt; /* NULL: the amounts are not counters, and are simply added */
    int64_t cpu_usec, sent_bytes;
    bool ended;
};

/* A damaged file is logged and ignored. NULL: out of memory. */
struct ledger *ledger_new(const char *path);
void ledger_free(struct ledger *l);

void ledger_add(struct ledger *l, const struct ledger_sample *samples, size_t n);
/* Returns the report that follows the one with the ID COUNTED, allocated in A. It is on disk by then. */
must_use int ledger_ack_and_get_report(struct ledger *l, uint64_t counted, struct arena *a,
                                       Orlop__UsageReport *ret);

#endif
