// SPDX-License-Identifier: Apache-2.0
/* Maps a DNS client's address to its task and upstream servers. Queries are forwarded from the host, so `dns:` servers
 * are dropped if a tenant's container could not reach them, or an egress policy denies them. Any thread; no I/O. */
#ifndef ORLOP_AGENT_NETWORK_DNS_CLIENT_H
#define ORLOP_AGENT_NETWORK_DNS_CLIENT_H

#include "agent.pb-c.h"
#include "agent/dns/filter.h"
#include "proto/base/map.h"
#include "proto/model/pools.h"
#include "proto/validate/check.h"

/* Returns the task in TASKS (struct astore_task) with ADDRESS, or NULL. PLACES is a zero-initialized cache; free it
 * with map_fini. */
const Orlop__TaskSpec *dns_client_find_task_by_address(const struct map *tasks, struct map *places,
                                                       uint32_t address);

/* Returns the number of servers, or 0 to use the host's. NETWORKS holds struct astore_object. *RET borrows from
 * TASK. */
size_t dns_client_allowed_servers(const Orlop__TaskSpec *task, const struct map *networks,
                                  const struct pools *pools,
                                  const char *ret[static CHECK_NAMESERVERS_MAX]);

/* Applies TASK's egress policies to a query for an external name. */
enum dns_access dns_client_check_egress_policy(const Orlop__TaskSpec *task,
                                               const struct map *networks,
                                               const struct dns_query *q);

#endif
