// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/members.h - Raft's members follow the table; numbers and addresses of those who join or have moved.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_MEMBERS_H
#define ORLOP_SCHEDULER_CLUSTER_MEMBERS_H

#include "internal.h"

void members_turn(struct cluster *c); /* as leader: the next step */
/* Say to OTHER who and where we are, or, while joining, ask the peers for an id. */
void members_greet(struct cluster *c, const struct member *other, struct bus_conn *conn);
bool members_have_moved(const struct cluster *c); /* the book does not have our address */

/* MEMBER_HELLO, of api/methods.c. */
void members_hello(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
