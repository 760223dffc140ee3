// SPDX-License-Identifier: Apache-2.0
/* The host IDs of containers in user namespaces. A namespace maps user and group IDs 0 to 65535 to one range of host
 * IDs, and is owned by the first ID of that range. Throughout, FIRST is that ID, or 0 for a container without a
 * namespace. Thread-safe; does not allocate. */
#ifndef ORLOP_RUNTIME_LINUX_USERNS_H
#define ORLOP_RUNTIME_LINUX_USERNS_H

#include <stdint.h>

#include "proto/base/err.h"

/* Above the default of /etc/subuid, and below the IDs of micro-VMs (user.h). */
enum { USERNS_BASE = 0x5c000000, USERNS_IDS = 65536, USERNS_RANGES = 1024, USERNS_NOBODY = 65534 };

/* The first ID of the range that contains HOST_ID; 0: none does. */
static inline uint32_t userns_range_of(uint32_t host_id) {
    uint32_t range = (host_id - USERNS_BASE) / USERNS_IDS;
    return range < USERNS_RANGES ? USERNS_BASE + range * USERNS_IDS : 0;
}

/* Both translate an ID that is not mapped to the container's `nobody`. */
static inline uint32_t userns_to_host(uint32_t first, uint32_t id) {
    return !first || id < USERNS_IDS ? first + id : first + USERNS_NOBODY;
}

static inline uint32_t userns_from_host(uint32_t first, uint32_t host_id) {
    return !first || host_id - first < USERNS_IDS ? host_id - first : USERNS_NOBODY;
}

/* FIRST according to the owner of a container's root directory. The container can influence the result, so use it
 * only to translate the owners of its files. */
uint32_t userns_of_root(int root);

/* Opens the namespace that Orlop made for the container in which the process PROC (/proc/PID) runs, even if the
 * process has entered a nested one. -ENODATA: there is none. */
must_use int userns_open(int proc, uint32_t *ret_first);

/* Id-maps the detached mount tree MOUNT: the owners on disk become the owners that the container sees. */
must_use int userns_map_mount(int mount, int userns, struct err *err);

/* The calling thread, which is root, creates files as the host user and group ID from now on, and keeps its
 * capabilities. Id-mapped mounts reject new files from the host's root. 0 switches back. */
void userns_create_files_as(uint32_t id);
/* The same for the effective IDs, by which the kernel checks some sysctls and chooses a namespace's owner. */
void userns_act_as(uint32_t id);

#endif
