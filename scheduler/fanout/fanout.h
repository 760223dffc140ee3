// SPDX-License-Identifier: Apache-2.0
/* Forwards "(node)" requests of api.proto to one node, or fans them out to all nodes and merges the responses. Loop
 * thread only.
 * A fan-out queries ROUTE_AT_ONCE nodes at a time. A node is skipped when it disconnects, after ROUTE_SILENT_MS for
 * quick methods, or, if it is a worker node, after ROUTE_SLOW_MS. A worker node's failure does not fail a read: the
 * list reports it in `left_out`. The same applies if its response is too large, or too many of its responses are
 * buffered for the caller. */
#ifndef ORLOP_SCHEDULER_FANOUT_FANOUT_H
#define ORLOP_SCHEDULER_FANOUT_FANOUT_H

#include "scheduler/core/sched.h"

enum { ROUTE_AT_ONCE = 16, ROUTE_SILENT_MS = BUS_DEAD_MS, ROUTE_SLOW_MS = 600000 };
/* Size limits of a tenant's fan-out request, which holds a name or, for lists, container IDs. */
enum { ROUTE_TENANT_BYTES = 4 << 10, ROUTE_TENANT_LIST_BYTES = 256 << 10 };
enum { ROUTE_LISTS_MAX = 128, ROUTE_LISTS_OF_ONE = 16 }; /* concurrent, for tenants */
/* Concurrent fan-outs of viewers and non-tenant containers. They count until the nodes respond, even if the client
 * has left. */
enum { ROUTE_ONLOOKERS_QUICK = 256, ROUTE_ONLOOKERS_SLOW = 4 };

/* The node on which STREAM's client runs; NULL for an external client. */
const char *route_here(const struct sched *s, struct bus_stream *stream);

/* Whether NODE also runs a scheduler, and so already controls the cluster. */
bool route_trusts(const struct sched *s, const char *node);

/* A connected trusted node, preferably the leader's; NULL if there is none. */
const char *route_trusted_node(const struct sched *s);

/* Splices STREAM to NODE. "" selects the client's node, else a trusted one, else any node if the method allows that. */
void route_one(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
               const ProtobufCMessage *req);

/* Like route_one, but HEARD sees each response, then a NULL BODY once at the end. It may be called before this
 * returns. */
typedef void (*route_heard)(void *ctx, const char *node, const uint8_t *body, size_t len);
void route_overheard(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                     const ProtobufCMessage *req, route_heard heard, void *ctx);

/* How the responses of a fan-out are merged. */
struct route_kind {
    const ProtobufCMessageDescriptor *answer;
    bool first; /* one response suffices; the client's node is preferred */
    /* Merges NODE's response ONE into INTO, which starts empty. Both have the same lifetime. -ENOMEM. */
    int (*merge)(struct arena *a, struct map *seen, ProtobufCMessage *into, ProtobufCMessage *one,
                 const char *node);
    /* The remaining callbacks are optional. False: treat NODE's response as "not found". */
    bool (*counts)(const struct sched *s, const ProtobufCMessage *req, const ProtobufCMessage *one,
                   const char *node);
    /* Removes from ONE what the worker node NODE cannot know or was not asked for. */
    void (*sift)(const struct sched *s, const ProtobufCMessage *req, ProtobufCMessage *one,
                 const char *node);
    /* Removes from ONE what the caller may not see. */
    void (*narrow)(const ProtobufCMessage *req, ProtobufCMessage *one);
    /* NODE succeeded with response ONE. */
    void (*done)(struct sched *s, const ProtobufCMessage *req, const ProtobufCMessage *one,
                 const char *node);
    /* NODE responded "not found". True: count that as success, without a response. */
    bool (*lacks)(const struct sched *s, const ProtobufCMessage *req, const char *node);
    /* Post-processes the merged response. -ENOMEM. */
    int (*finish)(const struct sched *s, struct arena *a, ProtobufCMessage *sum);
    /* Then adds data that only the scheduler has, also on a single node. -ENOMEM. */
    int (*mark)(const struct sched *s, ProtobufCMessage *sum);
    /* No node has the object. True: the callback responds on STREAM instead of the error WHY. */
    bool (*nobody)(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req,
                   const struct err *why);
    /* For image_names_ask, with nothing else set: called instead of forwarding if NODE is a worker node. */
    void (*plain)(struct sched *s, struct bus_stream *stream, const char *node,
                  const ProtobufCMessage *req);
};

/* Like route_one, with KIND's callbacks. */
void route_some(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                const ProtobufCMessage *req, const struct route_kind *kind);

/* Fans out to all connected nodes. "Not found" is ignored unless all nodes report it; it becomes -EAGAIN while a
 * node that is up is disconnected. */
void route_all(struct sched *s, struct bus_stream *stream, uint32_t method,
               const ProtobufCMessage *req, const struct route_kind *kind);
/* The same, starting with NODE (if NULL or disconnected, with the client's node). */
void route_all_from(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                    const ProtobufCMessage *req, const struct route_kind *kind);

/* route_before does not respond, but passes STREAM to THEN once; NULL if the client has left. */
struct route_result {
    const char *node;               /* the first to succeed, preferably trusted; NULL: none */
    const ProtobufCMessage *answer; /* its response, with route_kind.first */
    struct err err;                 /* why all failed */
};
typedef void (*route_then)(void *ctx, struct bus_stream *stream, const struct route_result *r);
/* ONLY: that node; NULL: all. */
void route_before(struct sched *s, struct bus_stream *stream, const char *only, uint32_t method,
                  const ProtobufCMessage *req, const struct route_kind *kind, route_then then,
                  void *ctx);

#endif
