// SPDX-License-Identifier: Apache-2.0
/* Location of a task's anonymous volumes. The agent mounts them; `orlop migrate` fills them before the first start. */
#ifndef ORLOP_RUNTIME_LINUX_ANONYMOUS_VOLUME_H
#define ORLOP_RUNTIME_LINUX_ANONYMOUS_VOLUME_H

#include <stdio.h>
#include <string.h>

#include "proto/base/paths.h"
#include "proto/base/str.h"

#define ANONYMOUS_DIR "anon" /* in the task directory */

/* The directory of the volume mounted at TARGET. Its files are in `_data`. */
static inline void anonymous_volume_dir(const struct paths *p, const char *task, const char *target,
                                        char *ret, size_t size) {
    snprintf(ret, size, "%s/tasks/%s/" ANONYMOUS_DIR "/%016llx", p->state, task,
             (unsigned long long) str_hash(target, strlen(target)));
}

#endif
