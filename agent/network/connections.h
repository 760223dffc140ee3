// SPDX-License-Identifier: Apache-2.0
/* agent/network/connections.h - the kernel's connections to tasks that leave: wait for their end, forget.
 *
 * Role     one walk over the kernel's table does what is asked for meanwhile, for all tasks. After
 *          one that took long, because the table is long, the next waits CONNS_REST times as long and
 *          gathers: a walk for each of fifty that leave together would hold up the network for seconds.
 *          A walk that counts delays everybody's packets: tenants' drains wait longer for the next.
 * Thread   [loop]; the walk is the network's thread's
 */
#ifndef ORLOP_AGENT_NETWORK_CONNECTIONS_H
#define ORLOP_AGENT_NETWORK_CONNECTIONS_H

#include "agent/core/core.h"
#include "agent/network/kernel.h"

struct aconns;

enum { CONNS_REST = 4, CONNS_TENANTS_REST = 100, CONNS_TENANTS_MAX_MS = 1000 };

must_use int aconns_new(struct core *core, struct akernel *kernel, struct aconns **ret);
void aconns_forget(struct aconns *c, const Orlop__TaskSpec *task, enum net_forget what);
/* REC_EV_DRAINED comes when TASK has no connection left to answer; otherwise nothing comes. An
 * error counts as none: the bound on draining is the reconciler's. */
void aconns_drain_check(struct aconns *c, const Orlop__TaskSpec *task);
void aconns_close(struct aconns *c);

#endif
