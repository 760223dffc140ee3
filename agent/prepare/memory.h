// SPDX-License-Identifier: Apache-2.0
/* Resumes a task from a snapshot's saved memory. The memory matches the files only until something runs on them, so
 * exactly one attempt gets it. The first outcome is recorded in the task's directory. Any thread unless marked. */
#ifndef ORLOP_AGENT_PREPARE_MEMORY_H
#define ORLOP_AGENT_PREPARE_MEMORY_H

#include "agent/prepare/prepared.h"

/* *RET is the memory directory, owned by the caller, or -1 for a cold start. [pool] */
must_use int prepare_memory_claim_snapshot(const struct prepare_input *in, int *ret,
                                           struct err *err);
/* Records the outcome. WHY_NOT is NULL or "" if the task resumed. */
void prepare_memory_save_resume_result(const struct paths *p, const char *task,
                                       const char *why_not);

enum prepare_memory { PREPARE_MEMORY_UNKNOWN, PREPARE_MEMORY_RESUMED, PREPARE_MEMORY_COLD };
/* Returns the outcome for T's current attempt; UNKNOWN also if it had no saved memory. [loop] */
enum prepare_memory prepare_memory_read_resume_result(const struct paths *p, const struct task *t,
                                                      char why_not[static ERR_TEXT_MAX]);

/* Makes the complete spec OUT restore from FOLDER. After a failure, OUT is still valid for a cold start. [pool] */
must_use int memory_container_prepare_restore(const struct prepare_input *in, struct prepared *out,
                                              int folder, struct err *why);

#endif
