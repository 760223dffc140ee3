// SPDX-License-Identifier: Apache-2.0
/* The definition of an API method: one row of the allowlist in methods.c. No column has a default;
 * tests/unit/scheduler/test_methods.c rejects 0. The scheduler's README explains how to add a method. */
#ifndef ORLOP_SCHEDULER_API_METHOD_H
#define ORLOP_SCHEDULER_API_METHOD_H

#include "proto/model/flow.h"
#include "scheduler/core/roles.h"

enum method_effect {
    /* A linearizable read of the state: the leader first confirms its leadership with a quorum. Data that the client
     * sends after the request is not buffered meanwhile. */
    METHOD_READS = 1,
    /* A read without that confirmation, of node data or this scheduler's local data. */
    METHOD_READS_LOCAL,
    /* May change the state or a node. Counts as several requests in a tenant's rate limit (request_limit.h). */
    METHOD_WRITES,
};

enum method_tenants {
    TENANTS_NEVER = 1, /* cluster-wide */
    TENANTS_MAY,       /* the tenant's users, and administrators acting for it */
    TENANTS_BY_ADMIN,  /* only administrators acting for a tenant */
    TENANTS_IGNORED,   /* concerns the caller, regardless of tenant */
};

enum method_by {
    BY_THIS = 1,       /* the receiving scheduler */
    BY_LEADER,         /* followers forward it */
    BY_LEADER_OR_THIS, /* the same, but served from local state without a quorum */
    BY_NODE,           /* the leader forwards it to one node or all (fanout.h) */
    BY_TRUSTED_NODE, /* affects others or carries credentials: the client's node or a scheduler node */
};

/* Timeout class of the request to a node. */
enum method_node {
    NODE_NONE = 1, /* no node is involved */
    NODE_QUICK,    /* a cheap lookup; an unresponsive node is skipped */
    NODE_SLOW,     /* it may take minutes */
    NODE_ONCE,     /* slow, and its input may be a pipe, so the client must not retry */
};

/* REQ lives until the handler returns. The handler answers, fails or accepts STREAM. */
typedef void (*method_handler)(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req);

struct method {
    uint32_t number;
    enum roles_need need; /* required permission */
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
