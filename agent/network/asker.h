// SPDX-License-Identifier: Apache-2.0
/* agent/network/asker.h - which task asks for a name, and which nameservers the host may ask for it.
 *
 * Role     the host reaches what no tenant does, as the tasks of others: a tenant's own servers (`dns:`) that it
 *          would not reach by itself are left out.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_AGENT_NETWORK_ASKER_H
#define ORLOP_AGENT_NETWORK_ASKER_H

#include "agent.pb-c.h"
#include "proto/check.h"
#include "proto/pools.h"
#include "runtime/base/map.h"

/* Of TASKS (struct astore_task) the one that has ADDRESS now; NULL: none. PLACES: begins as {0}, and is kept from
 * call to call; map_fini. */
const Orlop__TaskSpec *asker_find(const struct map *tasks, struct map *places, uint32_t address);

/* NETWORKS: struct astore_object. *RET borrows from TASK. How many; 0: the host's are asked. */
size_t asker_servers(const Orlop__TaskSpec *task, const struct map *networks,
                     const struct pools *pools, char *ret[static CHECK_NAMESERVERS_MAX]);

#endif
