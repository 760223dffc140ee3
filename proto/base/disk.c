// SPDX-License-Identifier: Apache-2.0
#include "disk.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/statvfs.h>

enum { LOW_PERCENT = 15, PLENTY_MIB = 2048, PLENTY_INODES = 50000 };

int disk_space_read(const char *path, struct disk_space *ret) {
    struct statvfs v;
    if (statvfs(path, &v) < 0) return -errno;
    *ret = (struct disk_space){.bytes = (uint64_t) v.f_blocks * v.f_frsize,
                               .free_bytes = (uint64_t) v.f_bavail * v.f_frsize,
                               .inodes = v.f_files,
                               .free_inodes = v.f_favail};
    return 0;
}

bool disk_has_less_than(int fd, uint64_t bytes) {
    struct statvfs v;
    return fstatvfs(fd, &v) == 0 && v.f_blocks && (uint64_t) v.f_bavail * v.f_frsize < bytes;
}

/* A percentage alone would warn too late on a small disk, and far too early on a large one. */
static enum disk_level level_of(uint64_t total, uint64_t left, uint64_t full, uint64_t plenty) {
    if (!total || left >= plenty) return DISK_OK;
    if (left < full) return DISK_FULL;
    return left < 2 * full || left < total / 100 * LOW_PERCENT ? DISK_LOW : DISK_OK;
}

enum disk_level disk_bytes_level(const struct disk_space *d) {
    return level_of(d->bytes, d->free_bytes, DISK_FULL_BYTES, (uint64_t) PLENTY_MIB << 20);
}

enum disk_level disk_inodes_level(const struct disk_space *d) {
    return level_of(d->inodes, d->free_inodes, DISK_FULL_INODES, PLENTY_INODES);
}

enum disk_level disk_level(const struct disk_space *d) {
    enum disk_level bytes = disk_bytes_level(d), inodes = disk_inodes_level(d);
    return bytes > inodes ? bytes : inodes;
}

const char *disk_level_name(enum disk_level level) {
    return level == DISK_FULL ? "full" : level == DISK_LOW ? "nearly full" : "ok";
}

const char *disk_describe(const struct disk_space *d, char buf[static DISK_TEXT_MAX]) {
    char bytes[56] = "", inodes[56] = "";
    if (disk_inodes_level(d) != DISK_OK)
        snprintf(inodes, sizeof inodes, "%" PRIu64 " of %" PRIu64 " inodes", d->free_inodes,
                 d->inodes);
    if (disk_bytes_level(d) != DISK_OK || !*inodes)
        snprintf(bytes, sizeof bytes, "%" PRIu64 " of %" PRIu64 " MiB", d->free_bytes >> 20,
                 d->bytes >> 20);
    snprintf(buf, DISK_TEXT_MAX, "%s%s%s free", bytes, *bytes && *inodes ? " and " : "", inodes);
    return buf;
}
