// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/dirs.h - where the files of a task and of its attempt lie, below STATE and RUN.
 *
 * Thread   [any]
 */
#ifndef ORLOP_AGENT_PREPARE_DIRS_H
#define ORLOP_AGENT_PREPARE_DIRS_H

#include <stdbool.h>

#include "runtime/base/anonymous.h"
#include "runtime/base/err.h"
#include "runtime/base/paths.h"

enum { PREPARE_PATH_MAX = PATHS_FULL_MAX + 128 };
/* Parts of a task's files that the next one of its slot may go on with. */
#define PREPARE_ANONYMOUS ANONYMOUS_FOLDER
#define PREPARE_ROOT "upper"
#define PREPARE_MEMORY "memory" /* of a snapshot; nobody inherits it (memory.h) */
/* Of an attempt's private files: the folder with its docker.sock, and where the container has that. */
#define PREPARE_SOCKET_DIR "docker"
#define PREPARE_SOCKET "docker.sock"
#define PREPARE_SOCKET_TARGET "/.orlop-docker"
/* TASK has anonymous volumes. */
bool prepare_has_anonymous(const struct paths *p, const char *task);
/* Task TO takes PART of FROM, which is gone, unless it has one: in one step, whoever is killed. 1: it has
 * one now; 0: neither has. */
must_use int prepare_inherit(const struct paths *p, const char *part, const char *from,
                             const char *to);

const char *prepare_task_dir(const struct paths *p, const char *id,
                             char buf[static PREPARE_PATH_MAX]);
/* Where TARGET, "/etc/hosts" or such, lies for a container that may write it. */
const char *prepare_etc_file(const struct paths *p, const char *task, const char *target,
                             char buf[static PREPARE_PATH_MAX + 16]);
const char *prepare_private_dir(const struct paths *p, const char *sandbox,
                                char buf[static PREPARE_PATH_MAX]);

/* The tmpfs RUN/private, mounted unless it is. */
must_use int prepare_mount_private(const struct paths *p, struct err *err);
void prepare_unmount_private(const struct paths *p);

#endif
