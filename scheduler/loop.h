// SPDX-License-Identifier: Apache-2.0
/* scheduler/loop.h - start and end of a scheduler, and what it does with the entries that the log applies.
 *
 * Role     the one file that knows all parts; they know core/sched.h.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_LOOP_H
#define ORLOP_SCHEDULER_LOOP_H

#include "scheduler/core/sched.h"

must_use int sched_init(struct sched *s, uv_loop_t *loop, const struct paths *paths,
                        struct err *err);
void sched_close(struct sched *s); /* ends all handles; the loop runs out */
void sched_fini(struct sched *s);  /* after the loop has run out */
extern const struct store_ops sched_store_ops;

#endif
