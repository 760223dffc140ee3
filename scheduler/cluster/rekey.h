// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/rekey.h - another key for the log.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_REKEY_H
#define ORLOP_SCHEDULER_CLUSTER_REKEY_H

#include "internal.h"

/* The next step towards another key of the log, after entries were applied and each minute. */
void rekey_turn(struct cluster *c);

/* LOG_KEY: another scheduler's key, to read with. */
void rekey_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
