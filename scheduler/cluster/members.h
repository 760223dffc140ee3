// SPDX-License-Identifier: Apache-2.0
/* Reconciles Raft's configuration with the member list, assigns Raft IDs and records address changes. Loop thread
 * only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_MEMBERS_H
#define ORLOP_SCHEDULER_CLUSTER_MEMBERS_H

#include "internal.h"

void members_reconcile_raft_config(struct cluster *c); /* on the leader: makes the next change */
/* On the leader, before ID leaves the member list. Returns 0 if the others keep a leader without it. -EAGAIN: this
 * scheduler is handing over, and the request must be repeated. -EBUSY: they would not. */
must_use int members_prepare_removal(struct cluster *c, uint64_t id, struct err *why);
/* Announces this scheduler's ID and address to OTHER or, while joining, requests an ID. */
void members_send_hello(struct cluster *c, const struct member *other, struct bus_conn *conn);
bool members_own_address_changed(
    const struct cluster *c); /* our address differs from the listed one */

/* MEMBER_HELLO. */
void members_handle_hello(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
