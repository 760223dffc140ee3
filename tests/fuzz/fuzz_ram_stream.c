// SPDX-License-Identifier: Apache-2.0
/* QEMU's migration stream. Pages lie within the guest's memory, and the items do not depend on how the socket splits it. */
#include <sys/param.h>

#include "proto/base/mem.h"
#include "runtime/vm/ram_stream.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { MEMORY_BYTES = 16 * RAM_STREAM_PAGE };

/* The data arrives STEP bytes at a time. Returns a checksum of the pages. */
static uint64_t split_stream(const uint8_t *data, size_t size, size_t step) {
    struct ram_stream s = {.memory_bytes = MEMORY_BYTES};
    uint64_t sum = 0;
    for (size_t at = 0, end = MIN(step, size);;) {
        struct ram_item item;
        const ssize_t len = ram_stream_next(&s, data + at, end - at, &item);
        if (len < 0 || (len == 0 && end == size)) return sum;
        if (len == 0) {
            ensure(end - at < RAM_STREAM_ITEM_MAX);
            end = MIN(end + step, size);
            continue;
        }

        ensure((size_t) len <= end - at);
        at += (size_t) len;
        if (item.kind == RAM_ITEM_STATE) continue;
        ensure(item.offset <= MEMORY_BYTES - RAM_STREAM_PAGE && item.offset % RAM_STREAM_PAGE == 0);
        ensure(item.kind == RAM_ITEM_ZERO_PAGE || len > RAM_STREAM_PAGE);
        sum = sum * 31 + item.offset + at + item.kind;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    ensure(split_stream(data, size, size) == split_stream(data, size, 1 + size % 61));
    return 0;
}
