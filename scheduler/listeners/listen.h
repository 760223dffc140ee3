// SPDX-License-Identifier: Apache-2.0
/* Non-blocking TCP listeners for the HTTP and Docker APIs. Thread-safe. */
#ifndef ORLOP_SCHEDULER_LISTENERS_LISTEN_H
#define ORLOP_SCHEDULER_LISTENERS_LISTEN_H

#include <stdint.h>

#include "proto/base/err.h"

/* Parses "PORT[,NAME...]". Returns the text after the port, or NULL if it is invalid. */
const char *listen_parse_port(const char *wish, uint16_t *ret_port);
/* Listens on all addresses, dual-stack if available. Returns a socket or a negative errno. */
must_use int listen_everywhere(uint16_t port);
/* The same on 127.0.0.1. */
must_use int listen_on_loopback(uint16_t port);

#endif
