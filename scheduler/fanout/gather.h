// SPDX-License-Identifier: Apache-2.0
/* Collects metrics from many nodes within a deadline. Unlike with fanout.h, a node that is down, slow or too old is
 * only reported as missing. A gather frees itself and its arena when the client's stream closes. Loop thread only.
 * It queries GATHER_AT_ONCE nodes at a time, for GATHER_NODE_MS each and GATHER_ALL_MS in total; the client then has
 * GATHER_READ_MS to read. GATHERINGS_MAX and GATHERINGS_BYTES limit all gathers together, with shares for tenants. */
#ifndef ORLOP_SCHEDULER_FANOUT_GATHER_H
#define ORLOP_SCHEDULER_FANOUT_GATHER_H

#include "proto/model/fair_share.h"
#include "scheduler/core/sched.h"

enum {
    GATHER_AT_ONCE = 128,
    GATHER_NODE_MS = 3000,
    GATHER_ALL_MS = 8000, /* Prometheus waits for 10 s */
    GATHER_READ_MS = 60000,
    GATHER_BYTES = 32 << 20,
    GATHERINGS_MAX = 256,
    GATHERINGS_BYTES = 256 << 20,
};

struct gather;

struct gather_ops {
    size_t size; /* of `ctx` */
    /* Once for each node. NODE and M are borrowed; M is NULL if the node did not respond. */
    void (*heard)(struct gather *g, const char *node, const void *m);
    /* Called after the last node, and whenever the client's stream becomes writable. */
    void (*answer)(struct gather *g);
    void (*fini)(struct gather *g); /* NULL allowed */
};

struct gather {
    struct sched *sched;
    struct bus_stream *client;
    struct arena arena;
    void *ctx; /* zeroed, in the arena */
};

/* OF is "<tenant>@...", or a name without a tenant. NULL: STREAM has been failed. */
struct gather *gather_open(struct sched *s, struct bus_stream *stream, const char *of,
                           const struct gather_ops *ops);
/* Adds NODE to the targets. An allocation failure marks the arena exhausted. */
void gather_add_node(struct gather *g, const char *node);
/* Sends REQ, which must outlive G. The client gets an error if the arena ends up exhausted. */
void gather_send(struct gather *g, uint32_t method, const ProtobufCMessage *req,
                 const ProtobufCMessageDescriptor *answer);

#endif
