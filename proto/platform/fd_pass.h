// SPDX-License-Identifier: Apache-2.0
/* Passes file descriptors over a Unix socket. Thread-safe; does not allocate. FLAGS are those of send(2) and recv(2).
 * Both functions retry on EINTR, and return the number of bytes or a negative errno. */
#ifndef ORLOP_PROTO_PLATFORM_FD_PASS_H
#define ORLOP_PROTO_PLATFORM_FD_PASS_H

#include <sys/types.h>

#include "proto/base/err.h"

enum { FD_PASS_MAX = 253 }; /* the kernel's limit for one message */

/* FDS are borrowed. Never raises SIGPIPE. */
must_use ssize_t fd_send(int socket, const void *data, size_t len, const int *fds, size_t n_fds,
                         int flags);
/* *N_FDS is the capacity of FDS on entry, and on return the number received (close-on-exec; none on failure).
 * -EMSGSIZE: the data or the descriptors did not fit, and the message was discarded. */
must_use ssize_t fd_recv(int socket, void *data, size_t cap, int *fds, size_t *n_fds, int flags);

#endif
