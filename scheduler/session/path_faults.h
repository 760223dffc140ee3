// SPDX-License-Identifier: Apache-2.0
/* The failed probes that nodes report in their heartbeats. In memory on the leader. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_PATH_FAULTS_H
#define ORLOP_SCHEDULER_SESSION_PATH_FAULTS_H

#include "agent_state.h"
#include "proto/model/node_path.h"

void path_faults_record(struct agent *g, const Orlop__Heartbeat *h);
/* Lists the faults that N has reported, by node number, and returns their count. Omits those explained by a node that
 * is down, stalled or behind with its network view. */
size_t path_faults_of(const struct agents *a, const struct node *n,
                      Orlop__PathFault ret[static NODE_PATH_FAULTS_MAX]);

#endif
