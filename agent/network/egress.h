// SPDX-License-Identifier: Apache-2.0
/* The agent's part of egress policies: filters external DNS queries, passes the addresses of allowed names to the
 * packet filter (runtime/net/egress_filter.h), and counts what both deny. Event loop only. */
#ifndef ORLOP_AGENT_NETWORK_EGRESS_H
#define ORLOP_AGENT_NETWORK_EGRESS_H

#include "agent/dns/filter.h"
#include "agent/network/net_thread.h"

struct aegress;

must_use int aegress_new(struct core *core, struct net_thread *kernel, struct aegress **ret);
/* The network thread must be idle, and the DNS server closed. */
void aegress_free(struct aegress *e);

struct dns_filter *aegress_dns_filter(struct aegress *e);
/* Call when a restricted task has been applied. Polls the kernel's counters until there is none left. */
void aegress_start_polling_counters(struct aegress *e);
/* Sets H->egress_denials, which is valid until the next event. */
void aegress_add_denials_to_heartbeat(struct aegress *e, Orlop__Heartbeat *h);

#endif
