// SPDX-License-Identifier: Apache-2.0
/* Scheduler startup, shutdown and handling of committed entries. This module wires all others together; they depend
 * only on core/sched.h. Loop thread only. */
#ifndef ORLOP_SCHEDULER_LOOP_H
#define ORLOP_SCHEDULER_LOOP_H

#include "scheduler/core/sched.h"

must_use int sched_init(struct sched *s, uv_loop_t *loop, const struct paths *paths,
                        struct err *err);
void sched_close(struct sched *s); /* closes all handles, so the loop exits */
void sched_fini(struct sched *s);  /* after the loop has exited */
extern const struct store_ops sched_store_ops;

#endif
