// SPDX-License-Identifier: Apache-2.0
/* Incrementally updated reflink copies. Not thread-safe.
 * Cloning costs a transaction per extent, and writes to a cloned file fragment it further. Shared blocks are never
 * overwritten, so equal block addresses imply equal data. Comparing them is much cheaper than cloning again. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_REFLINK_H
#define ORLOP_RUNTIME_SNAPSHOT_REFLINK_H

#include "proto/base/buf.h"

/* State of one copy. Initialize to {0}. */
struct reflink {
    uint64_t number; /* file name within the capture; 0: no copy */
    struct buf extents;
    bool unread; /* the copy holds the file's content, still to be read */
};

/* Updates COPY to match FILE, provided that FILE is not being written. AGAIN: another update will follow. */
must_use int reflink_update_copy(struct reflink *l, int copy, int file, bool again);

#endif
