// SPDX-License-Identifier: Apache-2.0
/* cli/link/dial_stdio.h - a socket as standard input and output: what `docker -H ssh://HOST` runs there.
 *
 * Thread   one; it blocks.
 */
#ifndef ORLOP_CLI_DIAL_STDIO_H
#define ORLOP_CLI_DIAL_STDIO_H

#include "runtime/base/err.h"

/* Until the socket at PATH sends no more. The end of the input closes it by half. */
must_use int dial_stdio(const char *path, struct err *err);

#endif
