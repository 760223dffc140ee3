// SPDX-License-Identifier: Apache-2.0
/* Converts a libraft log from releases up to 0.2 to the format of raftlog.h, at startup. Torn writes are discarded
 * and redundant damaged files renamed, with warnings. Other damage fails with file and offset. The old files stay
 * until the new ones are durable, so the conversion is crash-safe.
 * A missing file is detected only if it leaves a gap in the indexes. An open segment truncated exactly after a batch
 * looks like an interrupted close, and only causes a warning. */
#ifndef ORLOP_SCHEDULER_RAFT_LEGACY_CONVERT_H
#define ORLOP_SCHEDULER_RAFT_LEGACY_CONVERT_H

#include "proto/base/err.h"
#include "proto/base/str.h"

/* MAY_BE_EMPTY: the member has received no entry yet. SAID collects warnings, also on failure. -EBADMSG: damaged;
 * the directory is unchanged. */
must_use int convert_old_log(int dirfd, bool may_be_empty, struct strv *said, struct err *err);
/* Deletes the old files once the new log exists. */
void convert_clean(int dirfd);

#endif
