// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/gather.h - figures from many nodes, in time.
 *
 * Role     unlike route.h, no node fails or delays the whole: one that is away, silent or of an older release is told as
 *          missing.
 * Thread   [loop].
 * Owns     itself and its arena, until the client's stream is over.
 * Limits   GATHER_AT_ONCE nodes at a time, each for GATHER_NODE_MS, all within GATHER_ALL_MS; then the client has
 *          GATHER_READ_MS to take its answer. GATHERINGS_MAX at a time with GATHERINGS_BYTES, of which tenants have shares.
 */
#ifndef ORLOP_SCHEDULER_API_GATHER_H
#define ORLOP_SCHEDULER_API_GATHER_H

#include "proto/share.h"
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
    /* Once for each node. M is borrowed; NULL: it is missing. */
    void (*heard)(struct gather *g, const char *node, const void *m);
    /* When all have been heard, and again whenever the client takes more. */
    void (*answer)(struct gather *g);
    void (*fini)(struct gather *g); /* NULL allowed */
};

struct gather {
    struct sched *sched;
    struct bus_stream *client;
    struct arena arena;
    void *ctx; /* zeroed, in the arena */
};

/* OF: "<tenant>@...", or what is of none. NULL: STREAM was told why. */
struct gather *gather_open(struct sched *s, struct bus_stream *stream, const char *of,
                           const struct gather_ops *ops);
/* NODE is to be asked. Without memory the arena is exhausted. */
void gather_add(struct gather *g, const char *node);
/* Ask them. REQ lives as long as G. An arena that is exhausted at the end fails the client. */
void gather_ask(struct gather *g, uint32_t method, const ProtobufCMessage *req,
                const ProtobufCMessageDescriptor *answer);

#endif
