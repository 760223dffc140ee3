// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/socket.h - what a container may ask by its docker.sock (FOR_TASK).
 *
 * Role     the one place where that is decided, by Service.docker_api of a task that runs on the node which asks. Nothing
 *          is believed but which task it is: who has taken a node over has what the services there have, and no more.
 *
 *              ALL    as an administrator; of a tenant, as its people
 *              READ   as a viewer, of the cluster or of its tenant
 *              APP    the methods of socket_app.c, held to its own app
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_SOCKET_H
#define ORLOP_SCHEDULER_API_SOCKET_H

#include "method.h"
#include "scope.h"

enum { SOCKET_LATE_MS = 60000 }; /* beyond its grace, for a container that is told to end */

/* Q is FOR_TASK from PEER on entry, and what is in it on success; *RET is the row of that. STREAM fails when the container
 * ends. -EPERM, -ENOSYS, -EBADMSG, -EAGAIN with a sentence. */
must_use int socket_let_in(struct sched *s, struct bus_stream *stream, const struct bus_peer *peer,
                           struct scope *q, struct arena *a, const struct method **ret,
                           struct err *why);
/* Right before the handler has REQ, which has been filled in for its tenant: the names in it are looked up now. */
must_use int socket_narrow(const struct sched *s, const struct scope *q, ProtobufCMessage *req,
                           struct arena *a, struct err *why);

/* Clients ask for nodes and images before all else. Who is to see none is told of none by this, and goes on. NULL: METHOD
 * is not about such things. */
const struct method *socket_unseen(uint32_t method);

/* socket_app.c: for APP. OWN is who asks. */
bool socket__app_may(uint32_t method);
must_use int socket__app_narrow(const struct state *s, const struct task *own, uint32_t method,
                                ProtobufCMessage *req, struct arena *a, struct err *why);

#endif
