// SPDX-License-Identifier: Apache-2.0
/* Carries the original caller's identity in a forwarded request (FOR_MEMBER). A follower may not have applied the
 * caller's removal yet, so the leader authorizes the request again. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_CALLER_H
#define ORLOP_SCHEDULER_API_CALLER_H

#include "scheduler/core/method.h"
#include "scope.h"

/* Wraps Q, received from PEER, in FOR_MEMBER. -ENOMEM. */
must_use int caller_wrap_with_identity(struct arena *a, const struct bus_peer *peer,
                                       struct scope *q);
/* Wraps an authorized Q with only its tenant and its local user's name. -ENOMEM. */
must_use int caller_wrap_with_local_user(struct arena *a, struct scope *q);
/* Sets Q's caller, role and owner, and its local user if the audit log needs it. M may be NULL. */
void caller_identify(const struct state *s, const struct bus_peer *peer, const struct method *m,
                     struct scope *q);
/* -ENOTSUP if REQ shows that its client is older than the previous release. */
must_use int caller_check_release(const struct scope *q, const ProtobufCMessage *req,
                                  struct err *why);
/* Overwrites the fields of REQ that say who has sent it. REQ then borrows from Q. */
void caller_set_request_fields(const struct state *s, const struct scope *q, ProtobufCMessage *req);
/* Unwraps Q and replaces *PEER, which must be a scheduler, with the original caller. */
must_use int caller_unwrap_forwarded(const struct sched *s, struct arena *a, struct bus_peer *peer,
                                     struct scope *q, struct err *why);

#endif
