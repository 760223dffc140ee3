// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/memory.h - a task that is to go on from the memory of a snapshot.
 *
 * Role     memory fits its files only until something has run on them: so one attempt gets it, and no other. What has become of
 *          it is a word among the task's files, of which the first counts.
 * Thread   [any], but as said.
 */
#ifndef ORLOP_AGENT_PREPARE_MEMORY_H
#define ORLOP_AGENT_PREPARE_MEMORY_H

#include "agent/prepare/prepared.h"

/* *RET: the folder, the caller's; -1: this attempt starts anew. [pool] */
must_use int prepare_memory_open(const struct prepare_input *in, int *ret, struct err *err);
/* WHY_NOT is NULL or "": it goes on from its memory. */
void prepare_memory_tell(const struct paths *p, const char *task, const char *why_not);

enum prepare_memory { PREPARE_MEMORY_UNKNOWN, PREPARE_MEMORY_RESUMED, PREPARE_MEMORY_ANEW };
/* Of T's present attempt. Unknown, too, where it has got no memory. [loop] */
enum prepare_memory prepare_memory_read(const struct paths *p, const struct task *t,
                                        char why_not[static ERR_TEXT_MAX]);

/* memory_container.c: OUT, which is whole, shall go on from FOLDER. After a failure it is fit to start anew. [pool] */
must_use int memory_container_prepare(const struct prepare_input *in, struct prepared *out,
                                      int folder, struct err *why);

#endif
