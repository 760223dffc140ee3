// SPDX-License-Identifier: Apache-2.0
/* FIFO byte buffers for connections. Used on the event loop only. */
#ifndef ORLOP_PROTO_BUS_BYTES_H
#define ORLOP_PROTO_BUS_BYTES_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

enum {
    BYTES_RX_MIN = 512, /* enough for PING and PONG */
    BYTES_RX_STEP = 16 << 10,
    BYTES_RX_BULK = 256 << 10, /* exceeded only for a larger frame; freed when empty */
    BYTES_OUT_MIN = 1 << 10,
};

struct wire_bytes {
    uint8_t *p;
    size_t at, len, cap; /* valid: [at, len) */
};

static inline size_t bytes_left(const struct wire_bytes *b) {
    return b->len - b->at;
}

/* Reserves receive space for a frame of NEED bytes (0: unknown) starting at `at`. The buffer grows only when filled,
 * so an announced length alone allocates nothing, and shrinks after a small read. -ENOMEM. */
must_use int bytes_prepare_receive_buffer(struct wire_bytes *rx, size_t need);

/* Appends N bytes, which the caller fills immediately. NULL: out of memory. */
must_use uint8_t *bytes_append_uninitialized(struct wire_bytes *b, size_t n);

#endif
