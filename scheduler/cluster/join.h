// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/join.h - certificates for those who come with a token.
 *
 * Role     JOIN is answered by the leader, once the log has the new member.
 * Thread   [loop].
 * Limits   JOIN_NAMES_MAX names are tried; who has no valid token causes no write. A tenant's tokens, and each that
 *          is over, have a pace (pace.h).
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_JOIN_H
#define ORLOP_SCHEDULER_CLUSTER_JOIN_H

#include "scheduler/core/sched.h"

enum { JOIN_NAMES_MAX = 1000 };

/* Of api/methods.c. */
void join_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* BODY is a request to join with a token that no pace holds for. */
bool join_is_invited(struct sched *s, const uint8_t *body, size_t len);

/* The name that WANTED becomes: what a host's name may have, and not taken by anybody yet. False: there
 * is none left. */
bool join_name(const struct state *s, const char *wanted, char ret[static CERT_NAME_MAX + 1]);

#endif
