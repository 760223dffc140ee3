// SPDX-License-Identifier: Apache-2.0
/* Feeds the ledger (ledger.h) with the counters of tenants' containers, and serves NODE_USAGE_REPORT. Event loop only,
 * unless noted. */
#ifndef ORLOP_AGENT_USAGE_BILLING_H
#define ORLOP_AGENT_USAGE_BILLING_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

struct billing {
    struct core *core;
    struct ledger *ledger;
    struct map relayed; /* by tenant: a uint64_t, which is not in the ledger yet */
};

must_use int billing_init(struct billing *b, struct core *core);
void billing_fini(struct billing *b); /* after the last job */

/* For bytes that TENANT sends through the agent, and not through a network interface. NULL: out of memory. */
uint64_t *billing_relayed_bytes_counter(struct billing *b, const char *tenant);
uint64_t billing_drain_relayed_bytes(struct billing *b, const char *tenant);

/* In the thread pool, before the attempt's cgroup is removed. */
void billing_record_final_usage(const struct billing *b, const Orlop__TaskSpec *spec, char *sandbox,
                                const char *cgroup, uint64_t relayed_bytes);

void billing_handle_report_request(struct billing *b, struct bus_stream *s, const uint8_t *body,
                                   size_t len);

#endif
