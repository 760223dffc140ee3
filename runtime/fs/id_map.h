// SPDX-License-Identifier: Apache-2.0
/* The host IDs of containers in user namespaces. A namespace maps user and group IDs 0 to 65535 to one range of host
 * IDs, and is owned by the first ID of that range. Throughout, FIRST is that ID, or 0 for a container without a
 * namespace. Thread-safe; does not allocate. */
#ifndef ORLOP_RUNTIME_FS_ID_MAP_H
#define ORLOP_RUNTIME_FS_ID_MAP_H

#include <stdint.h>
#include <sys/stat.h>

/* Above the default of /etc/subuid, and below the IDs of micro-VMs (runtime/linux/user.h). */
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
static inline uint32_t userns_of_root(int root) {
    struct stat st;
    return fstat(root, &st) == 0 ? userns_range_of(st.st_uid) : 0;
}

#endif
