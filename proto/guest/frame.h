// SPDX-License-Identifier: Apache-2.0
/* Framing of the channel between orlop-vm and orlop-guest: a little-endian u32 length, then a GuestDown or GuestUp
 * (guest.proto). session.h checks the order of messages.
 * Non-blocking and not thread-safe. The caller owns the descriptor, and polls for writing while output is pending.
 * An oversized frame is rejected by its length prefix. Sending fails above GUEST_DOWN_MAX queued bytes. */
#ifndef ORLOP_PROTO_GUEST_FRAME_H
#define ORLOP_PROTO_GUEST_FRAME_H

#include <protobuf-c/protobuf-c.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

struct arena;

enum {
    GUEST_PREFIX = 4,
    GUEST_DATA_MAX = 32 << 10,            /* input or output in one frame */
    GUEST_UP_MAX = GUEST_DATA_MAX + 1024, /* largest frame that the host accepts */
    GUEST_DOWN_MAX = 12 << 20,            /* a start includes secrets and configs */
    GUEST_UP_BUDGET = 2 * GUEST_UP_MAX,   /* for arena_init, to decode one frame */
    GUEST_DOWN_BUDGET = 2 * GUEST_DOWN_MAX,
};

struct guest_channel {
    int fd;
    size_t frame_max; /* for incoming frames */
    size_t taken;     /* consumed bytes of `in` */
    size_t sent;      /* written bytes of `out` */
    struct buf in, out;
};

/* FD is non-blocking, and SIGPIPE ignored. */
void guest_channel_init(struct guest_channel *c, int fd, size_t frame_max);
void guest_channel_fini(struct guest_channel *c);

/* Reads up to one buffer. -EAGAIN: no data; -EPIPE: the peer closed. Consume all frames before reading again. */
must_use int guest_channel_read(struct guest_channel *c);

/* Decodes the next frame as DESC, in A. Returns 1 and sets *RET, or 0 if it is incomplete. -EMSGSIZE and -EBADMSG
 * are fatal protocol errors. */
must_use int guest_channel_next(struct guest_channel *c, const ProtobufCMessageDescriptor *desc,
                                struct arena *a, void *ret, struct err *err);

/* Queues M. -ENOBUFS: the peer is not reading. */
must_use int guest_channel_queue_frame(struct guest_channel *c, const ProtobufCMessage *m);
/* Writes without blocking. Returns 0 even if output remains, or -EPIPE. */
must_use int guest_channel_flush(struct guest_channel *c);
static inline size_t guest_channel_pending(const struct guest_channel *c) {
    return c->out.len - c->sent;
}

#endif
