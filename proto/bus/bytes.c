// SPDX-License-Identifier: Apache-2.0
#include "bytes.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"

static int resize(struct wire_bytes *b, size_t cap) {
    uint8_t *p = mem_resize(b->p, cap, 1);
    if (!p) return -ENOMEM;
    b->p = p;
    b->cap = cap;
    return 0;
}

static void compact(struct wire_bytes *b) {
    if (b->at == 0) return;
    memmove(b->p, b->p + b->at, b->len - b->at);
    b->len -= b->at;
    b->at = 0;
}

int bytes_prepare_receive_buffer(struct wire_bytes *rx, size_t need) {
    bool was_full = rx->len == rx->cap;
    size_t keep = rx->len <= BYTES_RX_MIN ? BYTES_RX_MIN : BYTES_RX_BULK;
    compact(rx);
    if (rx->len == 0 && rx->cap > keep && need <= keep) {
        mem_free(rx->p);
        *rx = (struct wire_bytes){0};
    }
    if (rx->cap == 0) return resize(rx, keep == BYTES_RX_MIN ? BYTES_RX_MIN : BYTES_RX_STEP);
    size_t limit = need > BYTES_RX_BULK ? need : BYTES_RX_BULK;
    if (!was_full || rx->cap >= limit) return 0;
    size_t cap = rx->cap < BYTES_RX_STEP ? BYTES_RX_STEP
                 : rx->cap * 2 < limit   ? rx->cap * 2
                                         : limit;
    int r = resize(rx, cap);
    return r < 0 && rx->len < rx->cap ? 0 : r;
}

/* Compacts once a quarter of the buffer is consumed. That bounds copying to three moves per byte,
 * and keeps the buffer size close to the queue limit, which queues.c relies on. */
uint8_t *bytes_append_uninitialized(struct wire_bytes *b, size_t n) {
    if (b->cap - b->len < n && b->at >= b->cap / 4) compact(b);
    if (b->cap - b->len < n) {
        size_t cap = b->cap ? b->cap : BYTES_OUT_MIN;
        while (cap - b->len < n) cap *= 2; /* n is at most a frame: no overflow */
        if (resize(b, cap) < 0) return NULL;
    }
    uint8_t *p = b->p + b->len;
    b->len += n;
    return p;
}
