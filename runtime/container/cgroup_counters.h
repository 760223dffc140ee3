// SPDX-License-Identifier: Apache-2.0
/* Reads a cgroup's resource counters for metrics. Runs on the thread pool. */
#ifndef ORLOP_CONTAINER_CGROUP_COUNTERS_H
#define ORLOP_CONTAINER_CGROUP_COUNTERS_H

#include <stdint.h>

#include "proto/model/counters.h"

/* Sets only the available counters. Without ALL, reads only CPU time and memory (three files). */
void cgroup_read_counters(const char *parent, const char *name, bool all,
                          int64_t ret[static COUNTER__COUNT]);

#endif
