// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/old/carry_term.h - term and vote of a log up to 0.2: in `orlop-term`, which has a checksum, and in
 * libraft's metadata1 and metadata2, which have none and were written behind it. */
#ifndef ORLOP_SCHEDULER_CARRY_TERM_H
#define ORLOP_SCHEDULER_CARRY_TERM_H

#include "runtime/base/str.h"
#include "scheduler/raft/term.h"

/* What is not as it should be, though the other has it, is a sentence more in SAID. -EBADMSG: neither can be
 * believed. */
must_use int carry_term(int dirfd, struct strv *said, struct term *ret, struct err *err);

#endif
