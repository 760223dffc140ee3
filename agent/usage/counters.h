// SPDX-License-Identifier: Apache-2.0
/* Samples the kernel's counters for the node and its containers. Network counters come from the host side of each
 * interface, so containers that share the host's or another container's network have none.
 * Event loop only, except counters_read, which runs in the thread pool. */
#ifndef ORLOP_AGENT_USAGE_COUNTERS_H
#define ORLOP_AGENT_USAGE_COUNTERS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"
#include "proto/model/counters.h"

enum { COUNTERS_BYTES = 32 << 20 };

struct counted {
    const char *task, *root, *sandbox, *app;
    char *service; /* for a one-off, the service that it is based on */
    uint32_t slot;
    bool restarted;
    uint32_t *networks;
    size_t n_networks;
    int64_t values[COUNTER__COUNT];
};

struct counters {
    struct arena arena;
    const struct paths *paths;
    bool all; /* false: only CPU time, memory and network */
    struct counted *v;
    size_t n;
    int64_t node[NODE_COUNTER__COUNT];
    int64_t read_ns; /* clock_mono_ns */
};

/* Lists the containers of TENANT, or all for "". Call counters_fini even after -ENOMEM. */
must_use int counters_list_running_tasks(const struct core *c, const char *tenant, bool all,
                                         struct counters *ret);
void counters_read(struct counters *c);
/* Reads the counters of an attempt that has ended, in the thread pool. False: it has not run. */
bool counters_read_final(const struct paths *p, const Orlop__TaskSpec *spec, char *sandbox,
                         const char *cgroup, struct counted *ret);
void counters_fini(struct counters *c);

/* Call in the thread pool before the cgroup of an ended attempt is removed, if the task may restart. NODE_COUNTERS adds its
 * final values to those of later attempts in this boot. Network counters are included if the interfaces still exist.
 * Idempotent; after a failure the counters start at zero. */
void counters_save_for_next_attempt(const struct paths *p, const Orlop__TaskSpec *spec,
                                    char *sandbox, const char *cgroup);

/* NODE_COUNTERS */
struct meters;
void counters_serve(struct core *c, const struct meters *routes, struct bus_stream *s,
                    const uint8_t *body, size_t len);

#endif
