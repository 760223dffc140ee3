// SPDX-License-Identifier: Apache-2.0
/* Evicts conntrack entries above twice a tenant's quota, per category (party_of). The nftables limits miss closed,
 * reopened and host-initiated connections, and a full table affects everyone. The table is scanned whenever its free
 * space halves; failed deletions wait for the next scan. Runs on the event loop. */
#ifndef ORLOP_RUNTIME_NET_CT_QUOTA_H
#define ORLOP_RUNTIME_NET_CT_QUOTA_H

#include "conntrack.h"
#include "state.h"

enum { CT_QUOTA_POLL_MS = 500 };

struct ct_quota {
    uint32_t fewest; /* lowest entry count since the last scan */
    int64_t after_mono_ms;
};

int64_t ct_quota_deadline_ms(const struct ct_quota *x,
                             const struct net__state *s); /* -1: no tenant has a quota */
void ct_quota_evict_if_table_fills(struct ct_quota *x, struct conntrack *c,
                                   const struct net__state *s);

#endif
