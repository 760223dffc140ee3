// SPDX-License-Identifier: Apache-2.0
/* The cluster CA. Its key is in the replicated state, so each scheduler can sign without the others. Loop thread
 * only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_CA_H
#define ORLOP_SCHEDULER_CLUSTER_CA_H

#include "scheduler/core/sched.h"

/* Renews this scheduler's certificate when it is old or the CA has changed. The leader also retires unused CAs. Call
 * after entries are applied, and every minute. */
void ca_renew_and_continue_rotation(struct cluster *c);

/* Makes peers that a follower does not know authenticate again: they may be new, or forged with a retired CA. */
void ca_disconnect_unknown_peers(struct cluster *c);

/* API handlers. */
void ca_handle_cluster_init(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req);
void ca_handle_cluster_show(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req);
void ca_rotate(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
