// SPDX-License-Identifier: Apache-2.0
/* Reaps children for the keeper and anchor: peek, record, then reap. The opposite order could lose an exit code in a
 * crash. This order can only duplicate a record, which readers drop by (pid, start ticks). */
#ifndef ORLOP_KEEPER_REAP_H
#define ORLOP_KEEPER_REAP_H

#include <sys/types.h>
#include <sys/wait.h>

#include "records.h"

struct reaped {
    pid_t pid;
    int wait_status;
};

/* Peeks at a dead child without reaping it: 1 if found, 0 if none, -ECHILD if not a child. -EAGAIN for a tracee that
 * only stopped; it stays stopped. */
must_use int reap_peek(idtype_t type, id_t id, struct reaped *ret);

/* Calls TAKE to reap each dead child and returns its error. -EAGAIN if the time budget is spent, since a container
 * can create children without limit. */
must_use int reap_all(int (*take)(void *ctx, const struct reaped *dead), void *ctx);

/* Record what reap_peek saw, then reap; *ret (may be NULL) is what was written. On failure (full
 * disk) the zombie stays: call again later. */
must_use int reap_record(const struct records *r, const struct reaped *dead,
                         struct record_exit *ret);

/* Gets an already reaped process's status from its pidfd. False if it is not reaped, or before Linux 6.15. */
bool reap_status(int pidfd, int *ret_wait_status);

/* Reap without a record: our own roles, exec'ed processes. */
void reap_plain(pid_t pid);

#endif
