// SPDX-License-Identifier: Apache-2.0
/* The log forwarding cursor, stored in a task's file `sent`. Any thread.
 * It holds five 64-bit numbers: file and offset per stream, and a hash. It is overwritten by one write(2) without
 * fsync, so a power failure can duplicate lines. */
#ifndef ORLOP_AGENT_LOGS_CURSOR_H
#define ORLOP_AGENT_LOGS_CURSOR_H

#include "runtime/keeper/logfile.h"

/* -ENOENT: nothing was sent yet; -EBADMSG: damaged. *ret is the log's beginning then. */
must_use int log_cursor_read(const char *path, struct log_place *ret);
must_use int log_cursor_write(const char *path, const struct log_place *p);

#endif
