// SPDX-License-Identifier: Apache-2.0
/* Bearer token authentication for the HTTP API (FOR_BEARER). The HTTP worker is unprivileged and passes the client's
 * token with each request. The responding scheduler looks it up, so roles, tenants and revocation work as for
 * certificates. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_BEARER_H
#define ORLOP_SCHEDULER_API_BEARER_H

#include "scope.h"

enum { BEARER_SESSION_DAYS = 7 };

#define BEARER_UNKNOWN "invalid token: it was removed, has expired, or is mistyped"

/* Unwraps Q and sets *PEER to the token's identity. -ENOKEY: the token is unknown here; *PEER has only its hash. */
must_use int bearer_authenticate_request(struct sched *s, struct arena *a, struct bus_peer *peer,
                                         struct scope *q, struct err *why);

/* Handlers that describe the caller's token, redeem a login link, and end a session. */
void bearer_handle_token_show(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req);
void bearer_exchange_login_link(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req);
void bearer_revoke_session(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
