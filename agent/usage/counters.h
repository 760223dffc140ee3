// SPDX-License-Identifier: Apache-2.0
/* agent/usage/counters.h - what the kernel has counted of the machine and of each container, at one moment.
 *
 * Role     the loop says which there are, a job of the pool reads them. The network of all comes from one file, as this side of
 *          their links has counted it: so a container in the network of the node or of another has none of its own.
 * Thread   [loop], but for counters_read: [pool]
 */
#ifndef ORLOP_AGENT_USAGE_COUNTERS_H
#define ORLOP_AGENT_USAGE_COUNTERS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"
#include "proto/counters.h"

enum { COUNTERS_BYTES = 32 << 20 };

struct counted {
    char *task, *root, *sandbox, *app;
    char *service; /* of a one-off: the one that it is made of */
    uint32_t slot;
    uint32_t *networks;
    size_t n_networks;
    int64_t values[COUNTER__COUNT];
};

struct counters {
    struct arena arena;
    const struct paths *paths;
    bool all; /* else processor time, memory and network */
    struct counted *v;
    size_t n;
    int64_t node[NODE_COUNTER__COUNT];
    int64_t read_ns; /* clock_mono_ns */
};

/* TENANT: its containers alone; "": all. End RET with counters_fini, also after -ENOMEM. */
must_use int counters_list(const struct core *c, const char *tenant, bool all,
                           struct counters *ret);
void counters_read(struct counters *c);
void counters_fini(struct counters *c);

/* NODE_COUNTERS */
void counters_answer(struct core *c, struct bus_stream *s, const uint8_t *body, size_t len);

#endif
