// SPDX-License-Identifier: Apache-2.0
/* The node's lease for services with `on_partition: stop` or a standby. Event loop only.
 * The scheduler reschedules them after AGENTS_LEASE_MS without a heartbeat, so the lease expires earlier: LEASE_MS
 * after the last acknowledged heartbeat was sent. The reconciler stops them LEASE_WARN_MS before expiry. At expiry
 * the keeper and kernel kill them, even without the agent (runtime/keeper/lease.h). Service.lease_extra_ms delays both. */
#ifndef ORLOP_AGENT_SESSION_LEASE_H
#define ORLOP_AGENT_SESSION_LEASE_H

#include "agent/core/core.h"

/* LEASE_MS / (1 - r) + time to kill < AGENTS_LEASE_MS / (1 + r), for a clock drift r of 0.5%. */
enum { LEASE_MS = 3500, LEASE_WARN_MS = 500 };

struct alease;

must_use int alease_new(struct core *core, struct alease **ret, struct err *err);
/* Renews the lease for the heartbeat sent at SENT_MS (CLOCK_BOOTTIME). NEEDED: there are other nodes. */
void alease_renew(struct alease *l, int64_t sent_ms, bool needed);
void alease_close(struct alease *l); /* the lease stays valid until it expires */

#endif
