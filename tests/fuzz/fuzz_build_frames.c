// SPDX-License-Identifier: Apache-2.0
/* What a remote builder sends to the client. The frames are the same however the stream is split into messages. */
#include <errno.h>

#include "cli/operations/build/channel.h"
#include "metrics.pb-c.h"
#include "proto/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct {
    const struct bus_stream_ops *ops;
    void *ctx;
    const uint8_t *rest;
    size_t left, piece, held;
} builder;

int client_request(struct client *, uint32_t, const ProtobufCMessage *,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    builder.ops = ops;
    builder.ctx = *ret = ctx;
    return 0;
}

void client_run_once(struct client *) {
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    if (!builder.left) {
        builder.ops->closed(builder.ctx, NULL, &(struct err){0});
        return;
    }
    ensure(!builder.held); /* else both ends could wait for each other */
    m.data.data = (uint8_t *) (uintptr_t) builder.rest;
    m.data.len = builder.left < builder.piece ? builder.left : builder.piece;
    builder.rest += m.data.len;
    builder.left -= m.data.len;
    auto_free uint8_t *body = need(pb_pack(&m.base, &builder.held));
    builder.ops->data(builder.ctx, NULL, body, builder.held);
}

bool client_interrupted(const struct client *) {
    return false;
}

void bus_consumed(struct bus_stream *s, size_t n) {
    ensure(s && n <= builder.held);
    builder.held -= n;
}

void bus_cancel(struct bus_stream *) {
    builder.left = 0;
}

void bus_stream_hold(struct bus_stream *) {
}

int bus_send_pb(struct bus_stream *, const ProtobufCMessage *) {
    return -EPIPE;
}

static uint64_t hash_frames(const uint8_t *data, size_t size, size_t piece) {
    const Orlop__BuildNode node = ORLOP__BUILD_NODE__INIT;
    struct build_channel channel;
    uint64_t hash = 0;
    builder = (typeof(builder)){.rest = data, .left = size, .piece = piece};
    build_channel_open(&channel, NULL, &node);
    SCOPED_ARENA(a, 16 << 20);
    for (const Orlop__BuildFrame *f; (f = build_channel_receive(&channel, &a));) {
        size_t len;
        auto_free uint8_t *packed = need(pb_pack(&f->base, &len));
        hash = hash * 31 + str_hash((const char *) packed, len);
    }
    ensure(channel.err.code && *channel.err.text);
    build_channel_close(&channel);
    return hash;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    ensure(!size ||
           hash_frames(data + 1, size - 1, 1u + *data) == hash_frames(data + 1, size - 1, 4096));
    return 0;
}
