// SPDX-License-Identifier: Apache-2.0
/* Captures the last TAIL_MAX bytes of a health check's or hook's output. It drains the pipe continuously so that the
 * process can finish, but stops after TAIL_READ_MAX to bound the agent's work. Event loop only. */
#ifndef ORLOP_AGENT_HEALTH_TAIL_H
#define ORLOP_AGENT_HEALTH_TAIL_H

#include <uv.h>

#include "proto/base/err.h"

enum { TAIL_MAX = 256, TAIL_READ_MAX = 16 << 20 };

struct tail;

must_use int tail_new(uv_loop_t *loop, struct tail **ret);
void tail_free(struct tail *t);    /* in a later loop turn; NULL allowed */
int tail_fd(const struct tail *t); /* where the process writes; borrowed */
void tail_reset(struct tail *t);   /* call before the next process */
/* Copies the output with its line breaks, as UTF-8. Call before tail_summary, which modifies it. */
void tail_copy(struct tail *t, char ret[static TAIL_MAX + 1]);
/* Returns the output as one line of UTF-8, or "exit code N" if empty. T owns the string. */
const char *tail_summary(struct tail *t, int32_t wait_status);

#endif
