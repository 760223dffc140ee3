// SPDX-License-Identifier: Apache-2.0
/* Sandbox for helper processes that parse untrusted input: an empty root, a private PID namespace, minimal
 * capabilities and a system call allowlist. The process cannot fork, is the OOM killer's first choice, and has
 * stdout and stderr on /dev/null.
 * Call before creating threads; it cannot be undone. Execution continues in a child. The parent waits, exits with
 * the child's status (128 + N for signal N), and terminates it on SIGTERM. */
#ifndef ORLOP_CONFINE_CONFINE_H
#define ORLOP_CONFINE_CONFINE_H

#include <stdint.h>

#include "proto/base/err.h"

#define CONFINE_SOCKET "socket" /* in the new root */

struct confinement {
    uint64_t capabilities;    /* capabilities to keep */
    const char *const *calls; /* allowed system calls, NULL-terminated */
    bool network;             /* also allow IP sockets and threads */
    /* The only reachable Unix socket, mounted at /CONFINE_SOCKET; also allows threads. Optional. */
    const char *socket;
    /* Optional: populates the empty new ROOT while the old root is still readable. */
    int (*furnish)(void *ctx, int root, struct err *err);
    void *ctx;
};

/* Open descriptors remain usable. */
must_use int confine_self(const struct confinement *c, struct err *err);

#endif
