// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/listen.h - TCP ports for clients that do not speak the bus. Sockets do not block. [any] */
#ifndef ORLOP_SCHEDULER_API_LISTEN_H
#define ORLOP_SCHEDULER_API_LISTEN_H

#include <stdint.h>

#include "runtime/base/err.h"

/* "PORT[,NAME...]": what follows the port. NULL: it is not so. */
const char *listen_read_wish(const char *wish, uint16_t *ret_port);
/* A socket, or a negative errno. Of both families where the machine has both. */
must_use int listen_everywhere(uint16_t port);
/* The same on 127.0.0.1. */
must_use int listen_on_loopback(uint16_t port);

#endif
