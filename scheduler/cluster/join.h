// SPDX-License-Identifier: Apache-2.0
/* Issues certificates in exchange for join tokens. The leader responds once the new member is in the log; an invalid
 * token causes no write. Tenants' tokens and tokens that are no longer valid are rate limited (cert_limit.h). Up to
 * JOIN_NAMES_MAX names are tried. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_JOIN_H
#define ORLOP_SCHEDULER_CLUSTER_JOIN_H

#include "scheduler/core/sched.h"

enum { JOIN_NAMES_MAX = 1000 };

void join_handle_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* Whether BODY is a join request whose token is exempt from rate limits. */
bool join_has_valid_cluster_token(struct sched *s, const uint8_t *body, size_t len);

/* Derives a valid, unused host name from WANTED. False: all candidates are taken. */
bool join_choose_unique_name(const struct state *s, const char *wanted,
                             char ret[static CERT_NAME_MAX + 1]);

#endif
