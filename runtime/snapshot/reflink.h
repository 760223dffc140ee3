// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/reflink.h - a reflink that follows its file.
 *
 * Role     a reflink costs a transaction for each extent, and each one that is written under leaves more extents. But
 *          a shared block is never written in place: where file and copy still have the same block, they have the same
 *          bytes. To compare where the blocks are is many times cheaper than to share them again.
 * Thread   [any], one owner.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_REFLINK_H
#define ORLOP_RUNTIME_SNAPSHOT_REFLINK_H

#include <stdbool.h>

#include "runtime/base/buf.h"

/* Of a copy; begins as {0}. */
struct reflink {
    uint64_t number; /* its name among the capture's; 0: there is none */
    struct buf extents;
    bool unread; /* it is the file's content */
};

/* COPY becomes what FILE is, if nobody writes that meanwhile. AGAIN: it will be asked to once more. */
must_use int reflink_follow(struct reflink *l, int copy, int file, bool again);

#endif
