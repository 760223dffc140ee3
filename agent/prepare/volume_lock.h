// SPDX-License-Identifier: Apache-2.0
/* Per-volume locks, so that populating one volume does not block others. Used in the thread pool: a waiter gives up
 * after VOLUME_LOCK_MS to free its thread, and its task retries. */
#ifndef ORLOP_AGENT_PREPARE_VOLUME_LOCK_H
#define ORLOP_AGENT_PREPARE_VOLUME_LOCK_H

#include "proto/base/err.h"

enum { VOLUME_LOCK_MS = 100 };

struct volume_lock {
    const char *dir; /* the volume's; borrowed */
    struct volume_lock *next;
};

/* -EBUSY: timed out. */
must_use int volume_lock(struct volume_lock *l, const char *dir, struct err *err);
void volume_unlock(struct volume_lock *l);

#endif
