// SPDX-License-Identifier: Apache-2.0
/* Forwards "(node)" requests of api.proto to one node, or fans them out to all nodes and merges the responses. Loop
 * thread only.
 * A fan-out queries FANOUT_CONCURRENCY nodes at a time. A node is skipped when it disconnects, after FANOUT_QUICK_MS for
 * quick methods, or, if it is a worker node, after FANOUT_SLOW_MS. A worker node's failure does not fail a read: the
 * list reports it in `left_out`. The same applies if its response is too large, or too many of its responses are
 * buffered for the caller, and to any node that is down or skipped. */
#ifndef ORLOP_SCHEDULER_FANOUT_FANOUT_H
#define ORLOP_SCHEDULER_FANOUT_FANOUT_H

#include "scheduler/core/sched.h"

enum { FANOUT_CONCURRENCY = 16, FANOUT_QUICK_MS = BUS_DEAD_MS, FANOUT_SLOW_MS = 600000 };
/* Size limits of a tenant's fan-out request, which holds a name or, for lists, container IDs. */
enum { FANOUT_TENANT_BYTES = 4 << 10, FANOUT_TENANT_LIST_BYTES = 256 << 10 };
enum { FANOUT_LISTS_MAX = 128, FANOUT_TENANT_LISTS = 16 }; /* concurrent, for tenants */
/* Concurrent fan-outs of viewers and non-tenant containers. They count until the nodes respond, even if the client
 * has left. */
enum { FANOUT_VIEWER_QUICK = 256, FANOUT_VIEWER_SLOW = 4 };

/* The node on which STREAM's client runs; NULL for an external client. */
const char *forward_local_node(const struct sched *s, struct bus_stream *stream);

/* Whether NODE also runs a scheduler, and so already controls the cluster. */
bool forward_is_scheduler_node(const struct sched *s, const char *node);

/* A connected trusted node, preferably the leader's; NULL if there is none. */
const char *forward_pick_scheduler_node(const struct sched *s);

/* Splices STREAM to NODE. "" selects the client's node, else a trusted one, else any node if the method allows that. */
void forward_to_node(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                     const ProtobufCMessage *req);

/* Like forward_to_node, but HEARD sees each response, then a NULL BODY once at the end. It may be called before this
 * returns. */
typedef void (*forward_observer)(void *ctx, const char *node, const uint8_t *body, size_t len);
void forward_observed(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                      const ProtobufCMessage *req, forward_observer heard, void *ctx);

/* How the responses of a fan-out are merged. */
struct fanout_ops {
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
    int (*mark)(const struct sched *s, const ProtobufCMessage *req, ProtobufCMessage *sum);
    /* No node has the object. True: the callback responds on STREAM instead of the error WHY. */
    bool (*nobody)(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req,
                   const struct err *why);
    /* For image_names_route_request, with nothing else set: called instead of forwarding if NODE is a worker node. */
    void (*plain)(struct sched *s, struct bus_stream *stream, const char *node,
                  const ProtobufCMessage *req);
};

/* For `merge`: copies LIST, an array of N pointers, with room for N_MORE. NULL: out of memory. */
void *fanout_grow_array(struct arena *a, const void *list, size_t n, size_t n_more);

/* Like forward_to_node, with KIND's callbacks. */
void fanout_one(struct sched *s, struct bus_stream *stream, const char *node, uint32_t method,
                const ProtobufCMessage *req, const struct fanout_ops *kind);

/* Fans out to all connected nodes. "Not found" is ignored unless all nodes report it; it becomes -EAGAIN while a
 * node that is up is disconnected. */
void fanout_all(struct sched *s, struct bus_stream *stream, uint32_t method,
                const ProtobufCMessage *req, const struct fanout_ops *kind);
/* The same, starting with NODE (if NULL or disconnected, with the client's node). */
void fanout_all_starting_with(struct sched *s, struct bus_stream *stream, const char *node,
                              uint32_t method, const ProtobufCMessage *req,
                              const struct fanout_ops *kind);

/* fanout_with_callback does not respond, but passes STREAM to THEN once; NULL if the client has left. */
struct fanout_result {
    const char *node;               /* the first to succeed, preferably trusted; NULL: none */
    const ProtobufCMessage *answer; /* its response, with fanout_ops.first */
    struct err err;                 /* why all failed */
    struct err unknown; /* if none succeeded: why a connected node may have the object anyway */
};
typedef void (*fanout_cb)(void *ctx, struct bus_stream *stream, const struct fanout_result *r);
/* ONLY: that node; NULL: all. */
void fanout_with_callback(struct sched *s, struct bus_stream *stream, const char *only,
                          uint32_t method, const ProtobufCMessage *req,
                          const struct fanout_ops *kind, fanout_cb then, void *ctx);

#endif
