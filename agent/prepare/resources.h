// SPDX-License-Identifier: Apache-2.0
/* Converts a service's resource limits to cgroup limits. Runs in the thread pool. */
#ifndef ORLOP_AGENT_PREPARE_RESOURCES_H
#define ORLOP_AGENT_PREPARE_RESOURCES_H

#include "agent.pb-c.h"
#include "proto/codec/arena.h"
#include "runtime/container/cgroup.h"

/* *ret borrows from TASK and A. */
must_use int resources_limits(const Orlop__TaskSpec *task, struct arena *a,
                              struct cgroup_limits *ret, struct err *err);

/* Caps the CPU weight of a tenant's container at its CPU limit, so that more containers give a tenant no extra
 * weight. */
void resources_weigh(struct cgroup_limits *l);

/* Finds the whole disk that holds PATH, since the kernel cannot throttle partitions. */
must_use int resources_disk(const char *path, unsigned *ret_major, unsigned *ret_minor,
                            struct err *err);

/* Adds a read and write limit of BYTES per second on PATH's disk; 0: unlimited. */
must_use int resources_share(uint64_t bytes, const char *path, struct arena *a,
                             struct cgroup_limits *l, struct err *err);

/* Combines limits, weight, disk rate and the tenant's cpuset for TASK. STATE is the state directory. */
must_use int resources_of(const Orlop__TaskSpec *task, const char *state, struct arena *a,
                          struct cgroup_limits *ret, struct err *err);

#endif
