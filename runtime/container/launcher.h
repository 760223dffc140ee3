// SPDX-License-Identifier: Apache-2.0
/* Threads that clone a child with vfork semantics, because copying page tables costs more than creating all the
 * namespaces. Each thread blocks until its child execs or exits. Call from the keeper's thread.
 * The child may use only its launcher's memory, constants and its stack, and must not fork or map memory. The OOM
 * killer skips vfork children (mm/oom_kill.c), so a container's limit cannot kill the keeper. The child leaves the
 * keeper undumpable. */
#ifndef ORLOP_CONTAINER_LAUNCHER_H
#define ORLOP_CONTAINER_LAUNCHER_H

#include <sys/types.h>

#include "proto/base/budget.h"

struct launcher;
struct clone_args;

/* Returns an idle launcher. NULL if all are busy, out of memory or on an unsupported architecture: fork instead. */
struct launcher *launcher_take(void);

/* Memory for the child's data. Cleared after its exec or exit, or when L is taken again. */
struct budget *launcher_memory(struct launcher *l);

/* The child runs RUN(ARG), which never returns. The pid, or a negative errno. */
must_use pid_t launcher_clone(struct launcher *l, struct clone_args *args, void (*run)(void *),
                              void *arg);

#endif
