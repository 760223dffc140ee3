// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/method.h - what a method of the API is: one row of methods.c.
 *
 * Role     a list of what is allowed: a method without a row is refused. No column has a default; 0 means "not said", and
 *          tests/unit/scheduler/test_methods.c refuses it.
 * Thread   [any]. Pure.
 * See      README.md of scheduler: how to add a method
 */
#ifndef ORLOP_SCHEDULER_API_METHOD_H
#define ORLOP_SCHEDULER_API_METHOD_H

#include "proto/flow.h"
#include "scheduler/core/roles.h"

enum method_effect {
    /* It answers from the state, or looks names up there: the leader first asks a majority whether it still leads, so that
     * nobody reads the past. What the client sends behind the request is not kept meanwhile. */
    METHOD_READS = 1,
    /* It changes nothing, and is answered at once: from what nodes have, or from what this scheduler has seen. */
    METHOD_LOOKS,
    /* It may change something, by the log or on a node, and counts for several of a tenant's requests (requests.h). */
    METHOD_WRITES,
};

enum method_tenants {
    TENANTS_NEVER = 1, /* it is about the whole cluster */
    TENANTS_MAY,       /* a tenant's people, and administrators for it: of what the tenant has */
    TENANTS_BY_ADMIN,  /* administrators for a tenant, but not its own people */
    TENANTS_IGNORED,   /* it is about who asks, of whatever tenant */
};

enum method_by {
    BY_THIS = 1, /* the scheduler that is asked */
    BY_LEADER,   /* the others pass it on */
    BY_LEADER_OR_THIS, /* the same; while too few are heard for any to lead, from what this one knew last */
    BY_NODE,           /* the leader's handler asks one node or all (route.h) */
    BY_TRUSTED_NODE, /* it decides for others, or has a password: the client's own node, or one on a scheduler's machine */
};

/* How a node is waited for. */
enum method_node {
    NODE_NONE = 1, /* no node answers it */
    NODE_QUICK,    /* from memory or a page of its disk: one that is silent for long is left out */
    NODE_SLOW,     /* it may take minutes */
    NODE_ONCE, /* the same, and its input may be a pipe: the client is not told to ask again for a node that is late */
};

/* REQ lives until the handler returns. The handler answers, fails or accepts STREAM. */
typedef void (*method_handler)(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req);

struct method {
    uint32_t number;
    enum roles_need need; /* the least role */
    enum method_effect effect;
    enum method_tenants tenants;
    enum method_by by;
    enum method_node node;
    const ProtobufCMessageDescriptor *request;
    method_handler handler;
    enum flow flow;
    const ProtobufCMessageDescriptor *answer; /* NULL: bytes, or it is not for clients */
};

struct methods {
    const struct method *rows;
    size_t n;
};

/* NULL: there is no such method. */
static inline const struct method *method_find(const struct methods *all, uint32_t number) {
    for (size_t i = 0; i < all->n; i++)
        if (all->rows[i].number == number) return &all->rows[i];
    return NULL;
}

#endif
