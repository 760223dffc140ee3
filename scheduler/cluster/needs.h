// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/needs.h - which images a node gets from others.
 *
 * Role     those that something on it runs from, or is moving there with, and those that it was asked to keep: who has a node's keys gets no more.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_NEEDS_H
#define ORLOP_SCHEDULER_NEEDS_H

#include "scheduler/core/sched.h"

bool needs_image(const struct sched *s, const char *node, const char *digest);
/* The same of who is at the other end. Who is on this machine needs no leave. */
bool needs_image_there(const struct sched *s, const struct bus_conn *c, const char *digest);
/* T runs from it, or has it as a volume. */
bool needs_task_has(const struct task *t, const char *digest);

#endif
