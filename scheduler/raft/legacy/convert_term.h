// SPDX-License-Identifier: Apache-2.0
/* Reads the term and vote of releases up to 0.2: from the checksummed `orlop-term`, or from libraft's metadata1 and
 * metadata2, which have no checksum and were written after it. */
#ifndef ORLOP_SCHEDULER_RAFT_LEGACY_CONVERT_TERM_H
#define ORLOP_SCHEDULER_RAFT_LEGACY_CONVERT_TERM_H

#include "proto/base/str.h"
#include "scheduler/raft/term.h"

/* Adds a warning to SAID if one source is damaged. -EBADMSG: both are. */
must_use int convert_load_term_and_vote(int dirfd, struct strv *said, struct term *ret,
                                        struct err *err);

#endif
