// SPDX-License-Identifier: Apache-2.0
/* State machine of the host-guest protocol. It does no I/O and is not thread-safe.
 * Both ends validate every frame here, before sending and after receiving. This protects the host from a malicious
 * guest: unknown processes, duplicate exits, output beyond the credit.
 * Each direction of a process starts with GUEST_WINDOW bytes of credit and never exceeds GUEST_CREDIT_MAX, which
 * bounds buffering. Process 0 is the workload; exec numbers increase. `ended` or `failed` is a process's last
 * message. */
#ifndef ORLOP_PROTO_GUEST_SESSION_H
#define ORLOP_PROTO_GUEST_SESSION_H

#include <stdint.h>

#include "guest.pb-c.h"
#include "proto/base/err.h"

enum {
    GUEST_VERSION = 1,
    GUEST_WINDOW = 64 << 10,
    GUEST_CREDIT_MAX = 256 << 10,
    GUEST_PROCESSES_MAX = 128, /* concurrent, including the workload */
};

struct guest_process {
    bool used, started, input_ended;
    uint64_t number;
    uint32_t output, input; /* bytes that may still be sent */
};

struct guest_session {
    bool greeted, asked; /* hello was sent (again by a cloned VM); the start was sent */
    uint32_t stills;     /* unacknowledged freeze requests */
    bool checking_idle;  /* check_idle is unanswered */
    uint64_t last_exec;
    struct guest_process processes[GUEST_PROCESSES_MAX];
};

/* Validates a host-to-guest message. -ESRCH: its process has just exited, so drop M. -EAGAIN: input exceeds the
 * credit. -EMFILE: too many processes. Otherwise -EPROTO. The state is unchanged on failure. */
must_use int guest_session_check_host_frame(struct guest_session *s, const Orlop__GuestDown *m,
                                            struct err *err);
/* Validates a guest-to-host message. On failure, the host terminates the micro-VM. */
must_use int guest_session_check_guest_frame(struct guest_session *s, const Orlop__GuestUp *m,
                                             struct err *err);

/* NULL if no such process exists. */
const struct guest_process *guest_session_find(const struct guest_session *s, uint64_t number);

#endif
