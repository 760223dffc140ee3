// SPDX-License-Identifier: Apache-2.0
/* The format of a recording: a sequence of headers, each followed by its payload. Little-endian. */
#ifndef ORLOP_TEST_REPLAY_RECORD_H
#define ORLOP_TEST_REPLAY_RECORD_H

#include <stdint.h>

enum record_kind {
    RECORD_START = 1, /* a Snapshot: replay continues from this state */
    RECORD_BATCH,     /* an EntryBatch, committed at IDX */
    RECORD_RESULTS,   /* one int32_t per entry of that batch: 0, or why it was refused */
    RECORD_STATE,     /* a Snapshot: the state that the release had reached */
};

struct record {
    uint32_t kind, len;
    uint64_t idx;
};

#endif
