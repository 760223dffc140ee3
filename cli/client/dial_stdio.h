// SPDX-License-Identifier: Apache-2.0
/* Relays stdin and stdout to a Unix socket, for `docker -H ssh://HOST`. */
#ifndef ORLOP_CLI_CLIENT_DIAL_STDIO_H
#define ORLOP_CLI_CLIENT_DIAL_STDIO_H

#include "proto/base/err.h"

/* Blocks until the socket at PATH reaches EOF. EOF on stdin half-closes it. */
/* GREETING, unless it is NULL, is printed to stderr once the socket is connected. */
must_use int dial_stdio(const char *path, const char *greeting, struct err *err);

#endif
