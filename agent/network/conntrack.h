// SPDX-License-Identifier: Apache-2.0
/* Counts and flushes the conntrack entries of stopping tasks.
 * A table scan can stall the network, so requests are batched, and the next scan waits CONNTRACK_QUEUE_REST times as long as
 * the last one took. Tenants' drain checks wait longer. Call on the event loop; scans run on the network thread. */
#ifndef ORLOP_AGENT_NETWORK_CONNTRACK_H
#define ORLOP_AGENT_NETWORK_CONNTRACK_H

#include "agent/core/core.h"
#include "agent/network/net_thread.h"

struct conntrack_queue;

enum {
    CONNTRACK_QUEUE_REST = 4,
    CONNTRACK_QUEUE_TENANTS_REST = 100,
    CONNTRACK_QUEUE_TENANTS_MAX_MS = 1000
};

must_use int conntrack_queue_new(struct core *core, struct net_thread *kernel,
                                 struct conntrack_queue **ret);
void conntrack_queue_flush(struct conntrack_queue *c, const Orlop__TaskSpec *task,
                           enum net_forget what);
/* Raises REC_EV_DRAINED if TASK has no open inbound connections, or the scan fails. The reconciler enforces the
 * drain timeout. */
void conntrack_queue_drain_check(struct conntrack_queue *c, const Orlop__TaskSpec *task);
void conntrack_queue_close(struct conntrack_queue *c);

#endif
