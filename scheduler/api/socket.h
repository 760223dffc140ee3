// SPDX-License-Identifier: Apache-2.0
/* Authorizes requests from a container's docker.sock (FOR_TASK), by the Service.docker_api of a task on the
 * requesting node. Only the task ID is trusted, so a compromised node gains no more than its services have. Loop
 * thread only.
 * ALL: like an administrator or, in a tenant, like its users.
 * READ: like a viewer of the cluster or tenant.
 * APP: the methods in socket_app.c, restricted to the container's app. */
#ifndef ORLOP_SCHEDULER_API_SOCKET_H
#define ORLOP_SCHEDULER_API_SOCKET_H

#include "scheduler/core/method.h"
#include "scope.h"

enum { SOCKET_LATE_MS = 60000 }; /* access after a stopping container's grace period */

/* Unwraps Q, a FOR_TASK request from PEER, and sets *RET to its method. STREAM fails when the container exits.
 * -EPERM, -ENOSYS, -EBADMSG, -EAGAIN. */
must_use int socket_authorize(struct sched *s, struct bus_stream *stream,
                              const struct bus_peer *peer, struct scope *q, struct arena *a,
                              const struct method **ret, struct err *why);
/* Resolves and restricts the names in REQ. Call after scope_apply_tenant, just before the handler. */
must_use int socket_restrict_request(const struct sched *s, const struct scope *q,
                                     ProtobufCMessage *req, struct arena *a, struct err *why);

/* Docker clients query nodes and images first. Returns a stub that reports none, for callers that may not see them;
 * NULL for other methods. */
const struct method *socket_stub_for_denied_method(uint32_t method);

/* socket_app.c, for APP. OWN is the calling task. */
bool socket__app_allows_method(uint32_t method);
must_use int socket__app_restrict_request(const struct state *s, char *app, const struct task *own,
                                          uint32_t method, ProtobufCMessage *req, struct arena *a,
                                          struct err *why);

#endif
