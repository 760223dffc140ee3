// SPDX-License-Identifier: Apache-2.0
#include "stream_frames.h"

/* A head is one byte of flags, and the payload's length in four. */
enum { HEAD_BYTES = 5, FLAG_END = 2 };

void stream_frames_feed(struct stream_frames *s, const char *data, size_t n) {
    for (size_t at = 0; at < n;) {
        if (s->head_len == HEAD_BYTES) {
            const uint32_t skipped = n - at < s->left ? (uint32_t) (n - at) : s->left;
            s->left -= skipped;
            at += skipped;
        } else if (s->head_len++ == 0) {
            s->flags = (uint8_t) data[at++];
        } else {
            s->left = s->left << 8 | (uint8_t) data[at++];
        }

        if (s->head_len < HEAD_BYTES || s->left) continue;
        s->has_ended |= (s->flags & FLAG_END) != 0;
        s->head_len = 0;
    }
}
