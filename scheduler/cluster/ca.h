// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/ca.h - the cluster's CA. Its key is in the replicated state, so that every
 * scheduler can sign, also when the others are away.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_CA_H
#define ORLOP_SCHEDULER_CLUSTER_CA_H

#include "scheduler/core/sched.h"

/* Our own certificate, signed by ourselves when it is old or another CA is there; as leader, the end of a
 * CA that nobody needs any more. After entries were applied, and each minute. */
void ca_turn(struct cluster *c);

/* Whom a follower does not know may have just joined, or be forged with a CA that has gone: it must show its certificate anew. */
void ca_hang_up_unknown(struct cluster *c);

/* Of api/methods.c. */
void ca_init(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void ca_show(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void ca_rotate(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
