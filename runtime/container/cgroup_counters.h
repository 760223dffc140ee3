// SPDX-License-Identifier: Apache-2.0
/* runtime/container/cgroup_counters.h - all that the kernel counts of a group, for charts.
 *
 * Thread   [pool]
 */
#ifndef ORLOP_CONTAINER_CGROUP_COUNTERS_H
#define ORLOP_CONTAINER_CGROUP_COUNTERS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/counters.h"

/* Fills those of RET that the group has, and leaves the others. Without ALL: COUNTER_CPU_USEC and the memory, from three
 * files. */
void cgroup_read_counters(const char *parent, const char *name, bool all,
                          int64_t ret[static COUNTER__COUNT]);

#endif
