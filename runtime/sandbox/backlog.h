// SPDX-License-Identifier: Apache-2.0
/* The frames that no client of a command has got, for the next one that connects. Not thread-safe. */
#ifndef ORLOP_RUNTIME_SANDBOX_BACKLOG_H
#define ORLOP_RUNTIME_SANDBOX_BACKLOG_H

#include <sys/types.h>

#include "proto/base/buf.h"

void backlog_init(struct buf *b);
/* Drops the oldest frames if B is full. */
void backlog_add(struct buf *b, const struct buf *frames);

/* Keeps the backlog of an ended command for a minute, or until newer ones need the room. Takes B's content. */
void backlog_keep_ended(pid_t pid, const char *tag, struct buf *b);
/* Appends it to TO, and returns the command's PID; 0: there is none. TAG selects it, unless that is "". */
pid_t backlog_find_ended(pid_t pid, const char *tag, struct buf *to);

#endif
