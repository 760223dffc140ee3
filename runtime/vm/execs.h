// SPDX-License-Identifier: Apache-2.0
/* The single-threaded exec server of orlop-vm, for `orlop exec`, health checks and hooks. A client sends a memfd
 * with a KeeperExec and its three streams, then EXEC_SIGNAL or EXEC_RESIZE. It receives EXEC_FAILED, or EXEC_ENDED
 * after all output. A disconnect kills the process. Early clients wait for the workload to start. */
#ifndef ORLOP_VM_EXECS_H
#define ORLOP_VM_EXECS_H

#include "link.h"
#include "proto/base/list.h"
#include "vm.h"

#define EXECS_SOCKET VM_RUN "/exec.sock"

enum exec_kind { EXEC_UNSET, EXEC_SIGNAL, EXEC_RESIZE, EXEC_FAILED, EXEC_ENDED };

struct exec_packet {
    uint32_t kind;     /* enum exec_kind */
    uint32_t value[2]; /* signal; rows and columns; errno; wait status */
    char text[ERR_TEXT_MAX];
};

struct execs {
    int listener;
    uint64_t last; /* the last process number assigned */
    struct list all;
    size_t n;
};

/* At PATH. Without a listener there are no execs: ERR says why. */
must_use int execs_init(struct execs *e, const char *path, struct err *err);
void execs_fini(struct execs *e); /* disconnects all clients */

void execs_watch(const struct execs *e, const struct link *l, struct watches *w);
/* Does all non-blocking work. An error means that the guest misbehaved. */
must_use int execs_turn(struct execs *e, struct link *l, struct err *err);
/* Handles a validated message about an exec. */
must_use int execs_take(struct execs *e, const Orlop__GuestUp *m, struct err *err);

#endif
