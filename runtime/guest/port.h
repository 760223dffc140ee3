// SPDX-License-Identifier: Apache-2.0
/* Connects the host to a port of the workload. Both functions return a descriptor or a negative errno. */
#ifndef ORLOP_GUEST_PORT_H
#define ORLOP_GUEST_PORT_H

#include <stdint.h>

#include "proto/base/err.h"

must_use int port_listen_unix_socket(const char *path, struct err *err);
/* Connects to PORT on the loopback addresses of the process PIDFD, without waiting. SANDBOX_DAEMON_PORT stands for
 * DAEMON_SOCKET, unless that is NULL. */
must_use int port_connect(int pidfd, const char *daemon_socket, uint32_t port, struct err *err);

#endif
