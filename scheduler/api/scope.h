// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/scope.h - for which tenant is a request?
 *
 * Role     the one place where that is decided: by the certificate of who asks, or because an
 *          administrator, or a scheduler that passes it on, says so with FOR_TENANT. What the request
 *          itself says counts for nothing: its fields `tenant` and `app` are filled in here, so that
 *          a handler finds the tenant's own things and nobody else's.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_SCOPE_H
#define ORLOP_SCHEDULER_API_SCOPE_H

#include "proto/arena.h"
#include "proto/tenant.h"
#include "scheduler/core/sched.h"

struct scope {
    char tenant[TENANT_NAME_MAX]; /* "": of none */
    bool own;                     /* one of its people asks; else an administrator does, for it */
    bool looks;                   /* who asks sees no values: blank.h */
    char
        task[STATE_TASK_ID_MAX]; /* who asks by its docker.sock (socket.h); "": no container does */
    uint32_t method;
    const uint8_t *body; /* borrowed from the request, or from the arena */
    size_t len;
};

/* RET has the request on entry, and what is within FOR_TENANT on success. -EPERM, -ESRCH (no such
 * tenant), -EAGAIN with a sentence. */
must_use int scope_open(const struct sched *s, const struct bus_peer *peer, struct arena *a,
                        struct scope *ret, struct err *why);
/* Before the handler of a request has it. -EPERM: it names another tenant; -EINVAL: its app's lists or names are too long. */
must_use int scope_fill(const char *tenant, ProtobufCMessage *req, struct arena *a,
                        struct err *why);
/* For a handler that answers from what is remembered under the name APP: before this, it was of a tenant that is gone, and had
 * the name of the one that asks. 0: who asks may see all. */
int64_t scope_since_ms(const struct sched *s, const char *app);
/* As it goes to the scheduler that leads. */
must_use int scope_pass_on(struct arena *a, struct scope *ret);

#endif
