// SPDX-License-Identifier: Apache-2.0
/* One HTTP request of the leader to the daemon of a sandbox, which is untrusted. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_GUEST_CALL_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_GUEST_CALL_H

#include "scheduler/core/sched.h"

struct guest_request {
    const char *method, *target;
    const char *text; /* the body; NULL: it is the whole of FD */
    int fd;
};

struct guest_response {
    uint32_t status;
    const char *error, *step; /* the headers of a job; "": absent */
    const char *body;
    size_t len;
};

struct guest_call;
/* RESPONSE is borrowed; NULL: there is no valid one. */
typedef void guest_call_done(void *ctx, const struct guest_response *response);

/* Q is borrowed until this returns. *HANDLE points to the call until just before DONE, and must not move. */
must_use int guest_call_start(struct sched *s, const struct task *t, const struct guest_request *q,
                              guest_call_done *done, void *ctx, struct guest_call **handle);
void guest_call_cancel(struct guest_call *c); /* DONE does not follow; NULL allowed */

#endif
