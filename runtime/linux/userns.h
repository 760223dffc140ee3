// SPDX-License-Identifier: Apache-2.0
/* System calls for containers' user namespaces. runtime/fs/id_map.h explains FIRST. Thread-safe; does not allocate. */
#ifndef ORLOP_RUNTIME_LINUX_USERNS_H
#define ORLOP_RUNTIME_LINUX_USERNS_H

#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"
#include "runtime/fs/id_map.h"

/* Opens the namespace that Orlop made for the container in which the process PROC (/proc/PID) runs, even if the
 * process has entered a nested one. -ENODATA: there is none. */
must_use int userns_open_outermost(int proc, uint32_t *ret_first);

/* For the new namespace of process PID. */
must_use int userns_write_id_maps(pid_t pid, uint32_t first);

/* Id-maps the detached mount tree MOUNT: the owners on disk become the owners that the container sees. */
must_use int userns_idmap_mount(int mount, int userns, struct err *err);

/* The calling thread, which is root, creates files as the host user and group ID from now on, and keeps its
 * capabilities. Id-mapped mounts reject new files from the host's root. 0 switches back. */
void userns_create_files_as(uint32_t id);
/* The same for the effective IDs, by which the kernel checks some sysctls and chooses a namespace's owner. */
must_use int userns_set_effective_ids(uint32_t id);

#endif
