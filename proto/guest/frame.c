// SPDX-License-Identifier: Apache-2.0
#include "frame.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/codec/arena.h"

enum { READ_BYTES = 64 << 10, KEEP_BYTES = 256 << 10 };

void guest_channel_init(struct guest_channel *c, int fd, size_t frame_max) {
    *c = (struct guest_channel){.fd = fd, .frame_max = frame_max};
    buf_init(&c->in, GUEST_PREFIX + frame_max + READ_BYTES);
    buf_init(&c->out, GUEST_PREFIX + GUEST_DOWN_MAX);
}

void guest_channel_fini(struct guest_channel *c) {
    buf_fini(&c->in);
    buf_fini(&c->out);
}

/* Discards the first *N bytes. Frees an emptied buffer that a large frame has enlarged. */
static void consume(struct buf *b, size_t *n) {
    if (*n == b->len && b->cap > KEEP_BYTES)
        buf_fini(b);
    else
        buf_consume(b, *n);
    *n = 0;
}

int guest_channel_read(struct guest_channel *c) {
    char bytes[8 << 10];
    consume(&c->in, &c->taken);
    for (size_t all = 0; all < READ_BYTES;) {
        ssize_t n = read(c->fd, bytes, sizeof bytes);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0 && errno == ECONNRESET) n = 0; /* the peer closed without reading everything */
        if (n < 0 && errno != EAGAIN) return -errno;
        if (n <= 0) return all ? 0 : n < 0 ? -EAGAIN : -EPIPE;
        int r = buf_add(&c->in, bytes, (size_t) n);
        if (r < 0) return r;
        all += (size_t) n;
    }
    return 0;
}

static size_t frame_length(const char *at) {
    const unsigned char *p = (const unsigned char *) at;
    return (size_t) p[0] | (size_t) p[1] << 8 | (size_t) p[2] << 16 | (size_t) p[3] << 24;
}

int guest_channel_next(struct guest_channel *c, const ProtobufCMessageDescriptor *desc,
                       struct arena *a, void *ret, struct err *err) {
    size_t have = c->in.len - c->taken;
    if (have < GUEST_PREFIX) return 0;
    const char *at = c->in.data + c->taken;
    size_t n = frame_length(at);
    if (n > c->frame_max)
        return err_say(err, -EMSGSIZE, "a frame of %zu bytes, more than %zu", n, c->frame_max);
    if (have - GUEST_PREFIX < n) return 0;
    void *m = arena_unpack(a, desc, at + GUEST_PREFIX, n);
    if (!m) return err_say(err, -EBADMSG, "malformed %s frame", desc->short_name);
    c->taken += GUEST_PREFIX + n;
    memcpy(ret, &m, sizeof m);
    return 1;
}

int guest_channel_queue_frame(struct guest_channel *c, const ProtobufCMessage *m) {
    size_t n = protobuf_c_message_get_packed_size(m);
    if (c->sent) consume(&c->out, &c->sent);
    if (n > GUEST_DOWN_MAX) return -EMSGSIZE;
    if (c->out.len + GUEST_PREFIX + n > c->out.max) return -ENOBUFS;
    auto_free uint8_t *frame = mem_alloc(GUEST_PREFIX + n);
    if (!frame) return -ENOMEM;
    for (int i = 0; i < GUEST_PREFIX; i++) frame[i] = (uint8_t) (n >> (8 * i));
    protobuf_c_message_pack(m, frame + GUEST_PREFIX);
    return buf_add(&c->out, frame, GUEST_PREFIX + n);
}

int guest_channel_flush(struct guest_channel *c) {
    while (guest_channel_pending(c)) {
        ssize_t n = write(c->fd, c->out.data + c->sent, guest_channel_pending(c));
        if (n < 0 && errno == EINTR) continue;
        if (n < 0 && errno == EAGAIN) return 0;
        if (n <= 0) return n < 0 ? -errno : -EPIPE;
        c->sent += (size_t) n;
    }
    if (c->sent) consume(&c->out, &c->sent);
    return 0;
}
