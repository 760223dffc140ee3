// SPDX-License-Identifier: Apache-2.0
/* Truncates the list in a response so that the response fits into one message. Any thread. */
#ifndef ORLOP_PROTO_CODEC_LIST_LIMIT_H
#define ORLOP_PROTO_CODEC_LIST_LIMIT_H

#include <protobuf-c/protobuf-c.h>

enum {
    LIST_LIMIT_BYTES = 7 << 20,  /* leaves 1 MiB of BUS_FRAME_MAX for the other fields */
    LIST_ITEM_FRAMING_BYTES = 8, /* an item's tag and length */
};

enum list_end { LIST_FIRST, LIST_LAST };

/* How many of the N messages in ITEMS fit into BYTES, counted from END. */
static inline size_t list_count_fitting(const void *items, size_t n, enum list_end end,
                                        size_t bytes) {
    const ProtobufCMessage *const *v = items;
    size_t used = 0;
    for (size_t fits = 0; fits < n; fits++) {
        const ProtobufCMessage *item = v[end == LIST_FIRST ? fits : n - 1 - fits];
        used += protobuf_c_message_get_packed_size(item) + LIST_ITEM_FRAMING_BYTES;
        if (used > bytes) return fits;
    }
    return n;
}

/* Keeps the items of M's FIELD that fit, from END, and adds the number of the others to M's `omitted`. */
#define LIST_TRUNCATE(m, field, end)                                                               \
    do {                                                                                           \
        const size_t excess_ = (m)->n_##field - list_count_fitting((m)->field, (m)->n_##field,     \
                                                                   end, LIST_LIMIT_BYTES);         \
        if (excess_ && (end) == LIST_LAST) (m)->field += excess_;                                  \
        (m)->n_##field -= excess_;                                                                 \
        (m)->omitted += (uint32_t) excess_;                                                        \
    } while (0)

#endif
