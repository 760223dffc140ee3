// SPDX-License-Identifier: Apache-2.0
/* The single-threaded server of EXECS_SOCKET (vm.h), for `orlop exec`, health checks, hooks and forwarded ports. */
#ifndef ORLOP_VM_EXECS_H
#define ORLOP_VM_EXECS_H

#include "link.h"
#include "proto/base/list.h"
#include "vm.h"

struct execs {
    int listener;
    uint64_t last; /* the last process number assigned */
    struct list all;
    size_t n;
};

/* At PATH. Without a listener there are no execs: ERR says why. */
must_use int execs_init(struct execs *e, const char *path, struct err *err);
void execs_fini(struct execs *e); /* disconnects all clients */

void execs_add_poll_fds(const struct execs *e, const struct link *l, struct watches *w);
/* Does all non-blocking work. An error means that the guest misbehaved. */
must_use int execs_process_io(struct execs *e, struct link *l, struct err *err);
/* Handles a validated message about an exec. */
must_use int execs_handle_guest_message(struct execs *e, const Orlop__GuestUp *m, struct err *err);

#endif
