// SPDX-License-Identifier: Apache-2.0
/* Prepares the volumes that stand for a Git source's relative bind mounts (proto/model/checkout_mount.h). */
#ifndef ORLOP_AGENT_PREPARE_CHECKOUT_H
#define ORLOP_AGENT_PREPARE_CHECKOUT_H

#include "agent/prepare/mounts.h"

/* Updates MOUNT's path in the volume DIR. Runs in the thread pool. */
must_use int checkout_update_volume(const struct mounts *m, const Orlop__Mount *mount,
                                    const char *dir, struct err *err);

/* For TaskStatus.displaced_files; NULL if the task has displaced none. Free it. Any thread. */
char *checkout_read_displaced_files(const struct paths *p, const char *task);

#endif
