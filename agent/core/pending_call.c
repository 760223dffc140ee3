// SPDX-License-Identifier: Apache-2.0
#include "agent/core/pending_call.h"

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct pending_call *c = ctx;
    (void) err;
    c->stream = NULL;
    c->cancelled = true;
}

void pending_call_accept(struct pending_call *c, struct bus_stream *s) {
    static const struct bus_stream_ops ops = {.closed = on_closed};
    c->stream = s;
    bus_stream_accept(s, &ops, c);
}

struct bus_stream *pending_call_detach_stream(struct pending_call *c) {
    static const struct bus_stream_ops detached = {0};
    if (c->stream) bus_stream_accept(c->stream, &detached, NULL);
    return c->stream;
}
