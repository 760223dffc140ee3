// SPDX-License-Identifier: Apache-2.0
/* proto/guest/session.h - who may say what on a channel, and when.
 *
 * Role     both ends pass every frame through here: what they send before they send it, what they get
 *          before they look at it. At the host this is what a guest that lies runs into: a process
 *          that nobody started, a second end, more output than there was credit for. Pure.
 * Thread   one owner.
 * Rules    each direction of a process begins with GUEST_WINDOW bytes of credit and never has more
 *          than GUEST_CREDIT_MAX: that is all that either end ever holds for it. Numbers of execs
 *          rise; 0 is the workload. `ended` and `failed` are the last that is said of a process.
 */
#ifndef ORLOP_PROTO_GUEST_SESSION_H
#define ORLOP_PROTO_GUEST_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "guest.pb-c.h"
#include "runtime/base/err.h"

enum {
    GUEST_VERSION = 1,
    GUEST_WINDOW = 64 << 10,
    GUEST_CREDIT_MAX = 256 << 10,
    GUEST_PROCESSES_MAX = 128, /* at a time, with the workload */
};

struct guest_process {
    bool used, started, input_ended;
    uint64_t number;
    uint32_t output, input; /* bytes that may still be sent */
};

struct guest_session {
    bool greeted, asked; /* hello was said, by a copy once more; the workload's start was sent */
    uint32_t stills;     /* that the guest has not answered yet */
    uint64_t last_exec;
    struct guest_process processes[GUEST_PROCESSES_MAX];
};

/* May M go down? At the host before it is sent, in the guest when it has come. -ESRCH: its process has
 * ended meanwhile, which the other end did not know: forget M. -EAGAIN: more input than there is
 * credit for. -EMFILE: too many processes. Else -EPROTO. On failure nothing has changed. */
must_use int guest_session_down(struct guest_session *s, const Orlop__GuestDown *m,
                                struct err *err);
/* The same for what goes up. Whatever the host's end refuses ends the machine. */
must_use int guest_session_up(struct guest_session *s, const Orlop__GuestUp *m, struct err *err);

/* NULL: there is none of this NUMBER now. */
const struct guest_process *guest_session_find(const struct guest_session *s, uint64_t number);

#endif
