// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/peers.h - the connections to each other scheduler.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_PEERS_H
#define ORLOP_SCHEDULER_CLUSTER_PEERS_H

#include "internal.h"

void peers_sync(struct cluster *c); /* dial who is in the book, hang up on who is not */
/* Another one leads now: what was passed on to the last one, and is not heard any more, is asked again. */
void peers_follow(struct cluster *c);
void peers_connect(struct cluster *c); /* the log is open: those that are up are Raft's */
void peers_close(struct cluster *c);
/* For requests: it is not Raft's. NULL: it is not up. */
struct bus_conn *peers_conn(const struct cluster *c, uint64_t id);
void peers_note_hears_askers(struct cluster *c, const struct bus_conn *conn);
bool peers_hears_askers(const struct cluster *c, uint64_t id);

#endif
