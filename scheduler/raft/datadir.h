// SPDX-License-Identifier: Apache-2.0
/* The Raft data directory. A marker file prevents bootstrapping over a log that has lost files: it contains "new"
 * until the bootstrap completes, then "ready". Loop thread only. */
#ifndef ORLOP_SCHEDULER_DATADIR_H
#define ORLOP_SCHEDULER_DATADIR_H

#include <stdint.h>

#include "proto/base/err.h"

/* Opens DIR, creating it with mode 0700, and returns an fd that the caller owns. If *ret_bootstrap is set, bootstrap
 * it and call datadir_ready. -EEXIST: it has files but no marker. */
must_use int datadir_open(const char *dir, bool *ret_bootstrap, struct err *err);
must_use int datadir_ready(int dirfd, struct err *err);

/* The Raft member that owns the log. The default ID is 1. */
struct datadir_member {
    uint64_t id;
    bool no_entry; /* it has just joined, so an empty log is valid */
};
must_use int datadir_member(int dirfd, struct datadir_member *ret, struct err *err);
must_use int datadir_set_member(int dirfd, const struct datadir_member *m, struct err *err);

/* Marks the log for recovery as a single-member cluster. */
must_use int datadir_set_recover(int dirfd, bool on, struct err *err);
bool datadir_is_recovering(int dirfd);

bool datadir_is_full(int dirfd, uint64_t reserve); /* fewer bytes than that are free */
/* Reserve up to 16 MiB for starting on a full disk, and release it. */
void datadir_reserve(int dirfd);
void datadir_release(int dirfd);

#endif
