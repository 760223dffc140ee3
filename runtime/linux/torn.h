// SPDX-License-Identifier: Apache-2.0
/* Distinguishes torn writes from corruption in files that are written sequentially over zeros. A write interrupted
 * by power loss lacks whole sectors (by kill -9, whole pages). Any other mismatch is corruption. */
#ifndef ORLOP_RUNTIME_LINUX_TORN_H
#define ORLOP_RUNTIME_LINUX_TORN_H

#include <stddef.h>
#include <string.h>

enum { TORN_SECTOR = 512 };

static inline bool torn_is_zero(const void *p, size_t n) {
    const char *c = p;
    return n == 0 || (c[0] == 0 && memcmp(c, c + 1, n - 1) == 0);
}

/* True if the part of [FROM, TO) within some sector is all zeros. */
static inline bool torn_lacks_sector(const void *file, size_t from, size_t to) {
    while (from < to) {
        size_t end = (from / TORN_SECTOR + 1) * TORN_SECTOR;
        if (end > to) end = to;
        if (torn_is_zero((const char *) file + from, end - from)) return true;
        from = end;
    }
    return false;
}

#endif
