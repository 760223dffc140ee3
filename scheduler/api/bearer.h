// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/bearer.h - who asks with a token of the HTTP API: FOR_BEARER.
 *
 * Role     the worker that reads HTTP has no rights. It sends the client's token with each request, and the scheduler that
 *          answers looks it up: so role, tenant and removal hold as they do for certificates.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_BEARER_H
#define ORLOP_SCHEDULER_API_BEARER_H

#include "scope.h"

enum { BEARER_SESSION_DAYS = 7 };

#define BEARER_UNKNOWN "invalid token: it was removed, has expired, or is mistyped"

/* Q is taken out of FOR_BEARER, and *PEER becomes who has the token. -ENOKEY: there is no such token here, and *PEER has
 * its hash alone. */
must_use int bearer_unwrap(struct sched *s, struct arena *a, struct bus_peer *peer, struct scope *q,
                           struct err *why);

void bearer_show(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void bearer_exchange(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void bearer_end(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
