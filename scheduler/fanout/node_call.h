// SPDX-License-Identifier: Apache-2.0
/* Requests from the leader to one node or to many, with timeouts, bounded decoding, bounded
 * concurrency and cancellation. Callbacks are asynchronous, on the loop thread. A call frees
 * itself, so its owner may be freed right after cancelling it, also inside a callback. */
#ifndef ORLOP_SCHEDULER_FANOUT_NODE_CALL_H
#define ORLOP_SCHEDULER_FANOUT_NODE_CALL_H

#include "proto/base/timer.h"
#include "scheduler/core/sched.h"

struct node_call {
    struct bus_stream *stream; /* the owner may send on it, end it or fail it */
    size_t responses;          /* received so far */
    bool timed_out;            /* tells a local timeout from the node's own -ETIMEDOUT */
    struct timer timeout;      /* the owner may stop it */
    const struct node_call_ops *ops;
    void *ctx;
    struct node_call **handle;
    char node[];
};

/* Every callback is optional. */
struct node_call_ops {
    const ProtobufCMessageDescriptor *type; /* message type of a response */
    size_t decode_bytes;                    /* memory limit for decoding one */
    bool streaming;                         /* false: responses after the first are dropped */
    /* MESSAGE is borrowed; NULL if it is malformed or over the limit, or if there is no TYPE. */
    void (*response)(void *ctx, struct node_call *c, const void *message);
    /* Replaces RESPONSE for owners that charge the decoding to a tenant. */
    void (*encoded)(void *ctx, struct node_call *c, const uint8_t *body, size_t len);
    /* The last callback; ERR->code is 0 on success. The handle is already NULL. */
    void (*done)(void *ctx, const struct node_call *c, const struct err *err);
};

/* *HANDLE points to the call until it is done, cancelled or detached, and must not move until
 * then. HANDLE may be NULL. -ENOTCONN or an error of bus_request: no callback follows. */
must_use int node_call_start(struct sched *s, const char *node, uint32_t method,
                             const ProtobufCMessage *request, const struct node_call_ops *ops,
                             void *ctx, struct node_call **handle);
/* Ends C with -ETIMEDOUT after TIMEOUT_MS. */
void node_call_set_timeout(struct sched *s, struct node_call *c, int64_t timeout_ms);
/* Forwards the responses of each call to the other's node; only DONE is still called. */
void node_call_relay(struct node_call *a, struct node_call *b);
/* No callback follows these. A detached request continues on the node. C may be NULL. */
void node_call_cancel(struct node_call *c);
void node_call_detach(struct node_call *c);

/* Splices CLIENT to a new request to NODE; it loses its callbacks. RET may be NULL. */
must_use int node_call_relay_client(struct sched *s, const char *node, uint32_t method,
                                    const ProtobufCMessage *request, struct bus_stream *client,
                                    struct bus_stream **ret);

/* Formats the address at which the node CLIENT reaches PORT on NODE. False, and "": there is none. */
bool node_call_peer_address(const struct sched *s, const char *client, const char *node,
                            uint32_t port, char ret[static HOST_MAX]);

/* A fan-out is an array of WIDTH handles, which bounds its concurrency. node_calls_start_in_free_slots passes free
 * handles to NEXT, which tries to start a call to one more node, or returns false if none is left.
 * Call it to begin, and from each DONE. It returns false when the fan-out is complete. */
typedef bool node_calls_next(void *ctx, struct node_call **handle);
must_use bool node_calls_start_in_free_slots(struct node_call **calls, size_t width,
                                             node_calls_next *next, void *ctx);
void node_calls_cancel(struct node_call **calls, size_t width);

#endif
