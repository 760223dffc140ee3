// SPDX-License-Identifier: Apache-2.0
/* runtime/base/anonymous.h - where a task's anonymous volumes lie. The agent mounts what it finds there; `orlop migrate`
 * puts files there before the first start. [any] */
#ifndef ORLOP_BASE_ANONYMOUS_H
#define ORLOP_BASE_ANONYMOUS_H

#include <stdio.h>
#include <string.h>

#include "paths.h"
#include "str.h"

#define ANONYMOUS_FOLDER "anon" /* in the task's */

/* Of the one that is mounted at TARGET; its files are in `_data` there. */
static inline void anonymous_volume_dir(const struct paths *p, const char *task, const char *target,
                                        char *ret, size_t size) {
    snprintf(ret, size, "%s/tasks/%s/" ANONYMOUS_FOLDER "/%016llx", p->state, task,
             (unsigned long long) str_hash(target, strlen(target)));
}

#endif
