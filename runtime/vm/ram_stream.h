// SPDX-License-Identifier: Apache-2.0
/* Separates the guest's memory from the rest of QEMU's migration stream, which is untrusted. The rest is the stream that QEMU
 * writes for a VM whose memory is in a shared file. The format is that of migration/ram.c, without compression. Pure. */
#ifndef ORLOP_RUNTIME_VM_RAM_STREAM_H
#define ORLOP_RUNTIME_VM_RAM_STREAM_H

#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

#define RAM_STREAM_BLOCK "memory" /* the ID of the memory backend */
enum { RAM_STREAM_PAGE = 4096, RAM_STREAM_ITEM_MAX = 2 * RAM_STREAM_PAGE };

/* Starts zeroed, except for MEMORY_BYTES. */
struct ram_stream {
    uint64_t memory_bytes;
    enum { RAM_STREAM_HEAD, RAM_STREAM_RECORDS, RAM_STREAM_BETWEEN, RAM_STREAM_DEVICES } state;
    uint32_t section;
    bool in_guest_memory, has_ended;
};

struct ram_item {
    enum { RAM_ITEM_STATE, RAM_ITEM_PAGE, RAM_ITEM_ZERO_PAGE } kind;
    uint64_t offset; /* of a page, within MEMORY_BYTES. Its data is the end of the item */
};

/* Returns the length of the next item at DATA. 0: LEN is too short, and below RAM_STREAM_ITEM_MAX. -EBADMSG. */
must_use ssize_t ram_stream_next(struct ram_stream *s, const uint8_t *data, size_t len,
                                 struct ram_item *ret);

#endif
