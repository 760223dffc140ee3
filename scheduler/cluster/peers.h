// SPDX-License-Identifier: Apache-2.0
/* Connections to the other schedulers. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_PEERS_H
#define ORLOP_SCHEDULER_CLUSTER_PEERS_H

#include "internal.h"

void peers_sync(struct cluster *c); /* connects and disconnects to match the member list */
/* After a leader change: makes clients retry requests forwarded to an unreachable former leader. */
void peers_redial_former_leader(struct cluster *c);
void peers_attach_to_raft(
    struct cluster *c); /* hands the connections to Raft once the log is open */
void peers_close(struct cluster *c);
void peers_update_replication(struct cluster *c); /* see cluster_update_replication */
void peers_set_state_version(struct cluster *c, const char *node,
                             uint32_t version); /* from its hello */
/* The connection for non-Raft requests; NULL if it is down. */
struct bus_conn *peers_request_conn(const struct cluster *c, uint64_t id);

#endif
