// SPDX-License-Identifier: Apache-2.0
/* Delivers termination signals through a descriptor, so that a command can clean up. */
#ifndef ORLOP_CLI_LINUX_SIGNALS_H
#define ORLOP_CLI_LINUX_SIGNALS_H

#include "cli/core/cli.h"

/* Returns a signalfd for INT, TERM and HUP in *RET. Prints errors and returns an exit code. */
must_use int signals_open_signalfd(int *ret);
/* FD is a signalfd, a pidfd, or -1 (never readable). */
bool signals_readable(int fd);

#endif
