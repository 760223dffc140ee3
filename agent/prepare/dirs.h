// SPDX-License-Identifier: Apache-2.0
/* Paths of task and attempt files in the state and run directories. Any thread. */
#ifndef ORLOP_AGENT_PREPARE_DIRS_H
#define ORLOP_AGENT_PREPARE_DIRS_H

#include "proto/base/err.h"
#include "proto/base/paths.h"
#include "runtime/linux/anonymous_volume.h"

enum { PREPARE_PATH_MAX = PATHS_FULL_MAX + 128 };
/* Subdirectories that the replica's next task may inherit. */
#define PREPARE_ANONYMOUS ANONYMOUS_DIR
#define PREPARE_ROOT "upper"
#define PREPARE_MEMORY "memory" /* from a snapshot; never inherited (memory.h) */
/* The docker.sock directory among an attempt's private files, and its mount point. */
#define PREPARE_SOCKET_DIR "docker"
#define PREPARE_SOCKET "docker.sock"
#define PREPARE_SOCKET_TARGET "/.orlop-docker"
bool prepare_has_anonymous_volumes(const struct paths *p, const char *task);
/* Atomically moves PART from the finished task FROM to TO, unless TO has it. Returns 1 if TO has it now, 0 if
 * neither does. */
must_use int prepare_move_task_subdir(const struct paths *p, const char *part, const char *from,
                                      const char *to);

const char *prepare_task_dir(const struct paths *p, const char *id,
                             char buf[static PREPARE_PATH_MAX]);
/* Returns the host path of a writable file such as "/etc/hosts". */
const char *prepare_etc_file_path(const struct paths *p, const char *task, const char *target,
                                  char buf[static PREPARE_PATH_MAX + 16]);
const char *prepare_private_dir(const struct paths *p, const char *sandbox,
                                char buf[static PREPARE_PATH_MAX]);

/* Mounts the tmpfs RUN/private. Idempotent. */
must_use int prepare_mount_private_tmpfs(const struct paths *p, struct err *err);
void prepare_unmount_private_tmpfs(const struct paths *p);

#endif
