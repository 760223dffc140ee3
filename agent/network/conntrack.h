// SPDX-License-Identifier: Apache-2.0
/* Counts and flushes the conntrack entries of stopping tasks.
 * A table scan can stall the network, so requests are batched, and the next scan waits CONNS_REST times as long as
 * the last one took. Tenants' drain checks wait longer. Call on the event loop; scans run on the network thread. */
#ifndef ORLOP_AGENT_NETWORK_CONNTRACK_H
#define ORLOP_AGENT_NETWORK_CONNTRACK_H

#include "agent/core/core.h"
#include "agent/network/net_thread.h"

struct aconns;

enum { CONNS_REST = 4, CONNS_TENANTS_REST = 100, CONNS_TENANTS_MAX_MS = 1000 };

must_use int aconns_new(struct core *core, struct akernel *kernel, struct aconns **ret);
void aconns_forget(struct aconns *c, const Orlop__TaskSpec *task, enum net_forget what);
/* Raises REC_EV_DRAINED if TASK has no open inbound connections, or the scan fails. The reconciler enforces the
 * drain timeout. */
void aconns_drain_check(struct aconns *c, const Orlop__TaskSpec *task);
void aconns_close(struct aconns *c);

#endif
