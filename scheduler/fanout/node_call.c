// SPDX-License-Identifier: Apache-2.0
#include "node_call.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/model/node_path.h"
#include "scheduler/session/agents.h"

static void on_call_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct node_call *c = ctx;
    const struct node_call_ops *ops = c->ops;
    if (!ops || (c->responses++ && !ops->streaming)) return;
    if (ops->encoded) {
        ops->encoded(c->ctx, c, body, len);
    } else if (ops->response) {
        SCOPED_ARENA(a, ops->decode_bytes);
        ops->response(c->ctx, c, ops->type ? arena_unpack(&a, ops->type, body, len) : NULL);
    }
}

static void on_call_closed(void *ctx, struct bus_stream *, const struct err *err) {
    static const struct err timeout = {.code = -ETIMEDOUT, .text = "not responding"};
    struct node_call *c = ctx;
    const struct node_call_ops *ops = c->ops;
    c->timed_out &= err->code == -ECANCELED; /* the stream may have ended before the timer */
    timer_stop(&c->timeout);
    node_call_detach(c);
    if (ops && ops->done) ops->done(c->ctx, c, c->timed_out ? &timeout : err);
    mem_free(c);
}

int node_call_start(struct sched *s, const char *node, uint32_t method,
                    const ProtobufCMessage *request, const struct node_call_ops *ops, void *ctx,
                    struct node_call **handle) {
    static const struct bus_stream_ops stream_ops = {.data = on_call_data,
                                                     .closed = on_call_closed};
    struct bus_conn *conn = agents_conn(s->agents, node);
    if (!conn) return -ENOTCONN;
    size_t size = strlen(node) + 1;
    struct node_call *c = mem_alloc(sizeof *c + size);
    if (!c) return -ENOMEM;
    *c = (struct node_call){.ops = ops, .ctx = ctx, .handle = handle};
    memcpy(c->node, node, size);
    int r = bus_request_pb(conn, method, request, &stream_ops, c, &c->stream);
    if (r < 0)
        mem_free(c);
    else if (handle)
        *handle = c;
    return r;
}

static void on_call_timeout(void *ctx) {
    struct node_call *c = ctx;
    c->timed_out = true;
    bus_cancel(c->stream);
}

void node_call_set_timeout(struct sched *s, struct node_call *c, int64_t timeout_ms) {
    uv_update_time(s->loop); /* a long loop iteration must not count against the node */
    timer_start(&c->timeout, s->loop, timeout_ms, on_call_timeout, c);
}

void node_call_relay(struct node_call *a, struct node_call *b) {
    static const struct bus_stream_ops ops = {.closed = on_call_closed};
    bus_relay(a->stream, b->stream);
    bus_observe(a->stream, &ops, a);
    bus_observe(b->stream, &ops, b);
}

void node_call_detach(struct node_call *c) {
    if (!c) return;
    if (c->handle) *c->handle = NULL;
    c->handle = NULL;
    c->ops = NULL;
}

void node_call_cancel(struct node_call *c) {
    node_call_detach(c);
    if (c) bus_cancel(c->stream);
}

int node_call_relay_client(struct sched *s, const char *node, uint32_t method,
                           const ProtobufCMessage *request, struct bus_stream *client,
                           struct bus_stream **ret) {
    static const struct bus_stream_ops no_callbacks = {0};
    struct bus_conn *conn = agents_conn(s->agents, node);
    struct bus_stream *out = NULL;
    int r = conn ? bus_request_pb(conn, method, request, &no_callbacks, NULL, &out) : -ENOTCONN;
    if (r < 0) return r;
    bus_stream_accept(client, &no_callbacks, NULL);
    bus_relay(client, out);
    if (ret) *ret = out;
    return 0;
}

bool node_call_peer_address(const struct sched *s, const char *client, const char *node,
                            uint32_t port, char ret[static HOST_MAX]) {
    const struct node *n = state_node(&s->state, node), *from = state_node(&s->state, client);
    char text[HOST_IP_MAX];
    *ret = 0;
    if (!n || !port || port > UINT16_MAX) return false;
    const struct path_end to = path_end_of_inventory(node, n->inventory);
    const struct path_end own = from ? path_end_of_inventory(client, from->inventory) : to;
    struct host_ip ip = to.address;
    if (node_path_prefers_public(&own, &to)) ip.v4 = to.nat.address;
    if (!host_is_known(&ip)) return false;
    snprintf(ret, HOST_MAX, host_is_v6(&ip) ? "[%s]:%u" : "%s:%u", host_from_ip(&ip, text),
             (unsigned) port);
    return true;
}

bool node_calls_start_in_free_slots(struct node_call **calls, size_t width, node_calls_next *next,
                                    void *ctx) {
    bool more = true, pending = false;
    for (size_t i = 0; i < width; i++) {
        while (more && !calls[i]) more = next(ctx, &calls[i]);
        pending |= calls[i] != NULL;
    }
    return pending;
}

void node_calls_cancel(struct node_call **calls, size_t width) {
    for (size_t i = 0; i < width; i++) node_call_cancel(calls[i]);
}
