// SPDX-License-Identifier: Apache-2.0
/* The arithmetic of one tenant's daily totals. Pure. Sums saturate instead of wrapping. */
#ifndef ORLOP_SCHEDULER_FEATURES_USAGE_STATE_ACCOUNT_H
#define ORLOP_SCHEDULER_FEATURES_USAGE_STATE_ACCOUNT_H

#include "proto/codec/arena.h"
#include "proto/model/tenant.h"
#include "usage.pb-c.h"

enum { USAGE_DAYS_KEPT = 400, USAGE_DAY_MS = 86400000, USAGE_ACCOUNT_BYTES = 256 << 10 };
/* The leader logs a reservation at least this often. A longer gap is an outage or a wrong clock, and is only reported. */
enum { USAGE_CHECKPOINT_MS = 600000, USAGE_GAP_MAX_MS = 900000 };
enum { USAGE_KEY_MAX = TENANT_NAME_MAX + 24 };

/* The key in state.usage_accounts. Keys sort by name, and then by age. */
const char *usage_account_key(const char *tenant, int64_t created_ms,
                              char buf[static USAGE_KEY_MAX]);

/* Returns a copy of M in A that includes its reservation until NOW_MS, and USED (may be NULL) on that day. Only the newest
 * USAGE_DAYS_KEPT days with usage are kept. NULL: out of memory. */
Orlop__UsageAccount *usage_account_advance(struct arena *a, const Orlop__UsageAccount *m,
                                           int64_t now_ms, const Orlop__UsageAmount *used);

/* NULL is an empty reservation. */
bool usage_reservations_equal(const Orlop__UsageReservation *a, const Orlop__UsageReservation *b);

#endif
