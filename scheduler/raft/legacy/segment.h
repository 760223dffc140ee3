// SPDX-License-Identifier: Apache-2.0
/* Strict parser for libraft's segment files. It distinguishes a clean end, a torn write and corruption; raft 0.15
 * treats all three as the end of an open segment, and silently loses acknowledged entries. No I/O.
 * Format: {u64 1}, then batches {u32 header crc, u32 data crc, header: u64 n, n times {u64 term, u8 type, 3 unused,
 * u32 size}, data}, with n up to SEGMENT_BATCH_MAX. An open segment is zero-filled and written sequentially, one
 * write at a time, in atomic 512-byte sectors. Its size is SEGMENT_BYTES unless its first batch is larger. */
#ifndef ORLOP_SCHEDULER_RAFT_LEGACY_SEGMENT_H
#define ORLOP_SCHEDULER_RAFT_LEGACY_SEGMENT_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "scheduler/raft/libraft.h"

enum { SEGMENT_BATCH_MAX = 4096, SEGMENT_BYTES = 4 << 20 };

enum segment_end {
    SEGMENT_WHOLE = 1, /* zeros follow the last batch, enough to start another */
    SEGMENT_EXACT,     /* fewer zeros or none follow, as in a closed segment */
    SEGMENT_TORN,      /* the last batch lacks sectors, and no complete one follows */
    SEGMENT_CUT,       /* the file ends within a batch */
    SEGMENT_DAMAGED,   /* bytes that raft never wrote */
};

struct segment {
    enum segment_end end;
    size_t size;
    uint64_t entries; /* in whole batches */
    size_t used;      /* offset after the last complete batch */
    size_t behind;    /* bytes from there to the last one that is not zero */
};

void segment_scan(const uint8_t *data, size_t size, struct segment *ret);

struct segment_entry {
    uint64_t term;
    unsigned type;
    const uint8_t *data;
    size_t len;
};
/* Calls CB for each entry of the complete batches. Stops at a negative result and returns it. */
must_use int segment_each(const uint8_t *data, size_t size,
                          int (*cb)(void *ctx, const struct segment_entry *e), void *ctx);

uint32_t segment_crc(const uint8_t *data, size_t size); /* libraft's checksum */

/* A snapshot's .meta: {u64 1, u64 crc of the rest, u64 index, u64 length, configuration}. *ret_conf is
 * in DATA. */
must_use int segment_check_meta(const uint8_t *data, size_t size, uint64_t *ret_index,
                                struct raft_buffer *ret_conf);

#endif
