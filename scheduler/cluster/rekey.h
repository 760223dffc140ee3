// SPDX-License-Identifier: Apache-2.0
/* Rotates the Raft log's encryption key. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_REKEY_H
#define ORLOP_SCHEDULER_CLUSTER_REKEY_H

#include "internal.h"

/* Advances the rotation. Call after entries are applied, and every minute. */
void rekey_advance_rotation(struct cluster *c);

/* LOG_KEY: stores a decryption key from another scheduler. */
void rekey_handle_new_key(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
