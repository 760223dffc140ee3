// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/datadir.h - the log's directory: may it be bootstrapped, or does it hold a log?
 *
 * Role     a marker file of our own stands guard, so that no bootstrap
 *          passes over a log that has lost files. The marker says "new" until
 *          the bootstrap is complete, then "ready" for ever.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_DATADIR_H
#define ORLOP_SCHEDULER_DATADIR_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/base/err.h"

/* Open DIR (made when missing, 0700). *ret_bootstrap: it is empty now and is to be bootstrapped,
 * then datadir_ready is to be called. A directory with files but no marker is refused (-EEXIST).
 * Returns the directory's fd, the caller's. */
must_use int datadir_open(const char *dir, bool *ret_bootstrap, struct err *err);
must_use int datadir_ready(int dirfd, struct err *err);

/* Which member of the Raft the log is of; 1 where nothing says so. */
struct datadir_member {
    uint64_t id;
    bool no_entry; /* it has joined and got none yet: an empty log is no damage */
};
must_use int datadir_member(int dirfd, struct datadir_member *ret, struct err *err);
must_use int datadir_set_member(int dirfd, const struct datadir_member *m, struct err *err);

/* The log's other members are lost: it is to go on, or goes on, alone. */
must_use int datadir_set_recover(int dirfd, bool on, struct err *err);
bool datadir_is_recovering(int dirfd);

bool datadir_is_full(int dirfd, uint64_t reserve); /* fewer bytes than that are free */
/* Hold 16 MiB of the disk, or what there is, for a start when nothing else is free; give it back. */
void datadir_reserve(int dirfd);
void datadir_release(int dirfd);

#endif
