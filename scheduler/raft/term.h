// SPDX-License-Identifier: Apache-2.0
/* Persists Raft's current term and vote. Each change is appended (linux/storelog.h) to both `term-1` and `term-2`
 * before any message is sent, so either file may be damaged. Writes and fsync run on the loop thread, independently
 * of log writes. */
#ifndef ORLOP_SCHEDULER_TERM_H
#define ORLOP_SCHEDULER_TERM_H

#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/str.h"
#include "runtime/linux/storelog.h"

enum { TERM_FILES = 2 };

struct term {
    uint64_t term, vote; /* vote 0: none yet */
};

struct term_files {
    struct storelog file[TERM_FILES];
    struct term now;
};

/* Creates both files with T. */
must_use int term_make(int dirfd, const struct term *t, struct err *err);
/* Rewrites a damaged or missing file, with a warning in SAID. -EBADMSG: both are unusable. */
must_use int term_open(struct term_files *f, int dirfd, struct strv *said, struct err *err);
void term_close(struct term_files *f); /* also accepts TERM_CLOSED */
must_use int term_save(struct term_files *f, const struct term *t, struct err *err);

#define TERM_CLOSED ((struct term_files){.file = {{.fd = -1}, {.fd = -1}}})

#endif
