// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/old/carry.h - a log that libraft has written, up to 0.2: read once, and written anew (raftlog.h).
 *
 * Role     reads all of it, whole or not at all. What a power loss cut short is left behind, a damaged file that
 *          others make up for is kept aside, each with a sentence; anything else refuses the start with file
 *          and offset. The old files stay as they are until the new ones are on the disk: who is killed
 *          in between begins again.
 * Thread   [loop], at start only.
 * Limits   a file that is gone is seen where its neighbours' names or the snapshot's index leave a
 *          gap; an open segment cut exactly behind a batch looks like one whose closing was
 *          interrupted: it is named, not refused.
 * See      tests/unit/store/test_carry.c
 */
#ifndef ORLOP_SCHEDULER_CARRY_H
#define ORLOP_SCHEDULER_CARRY_H

#include <stdbool.h>

#include "runtime/base/err.h"
#include "runtime/base/str.h"

/* MAY_BE_EMPTY: it is of a member that has got no entry yet. SAID: what was left behind or put aside, one sentence each, also on failure. -EBADMSG: refused; then
 * the directory is as it was. */
must_use int carry_over(int dirfd, bool may_be_empty, struct strv *said, struct err *err);
/* Delete the old files; there is a new log. */
void carry_clean(int dirfd);

#endif
