// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <linux/magic.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/vfs.h>

#include "proto/base/clock.h"
#include "proto/base/port.h"

int64_t clock_boot_ms(void) {
    return clock__ns(CLOCK_BOOTTIME) / 1000000;
}

const char *port_error_text(int code) {
    return strerrordesc_np(code);
}

const uint8_t *port_process_random_key(void) {
    return (const uint8_t *) getauxval(AT_RANDOM);
}

int port_rename_no_replace(int from_dir, const char *from, int to_dir, const char *to) {
    return renameat2(from_dir, from, to_dir, to, RENAME_NOREPLACE) < 0 ? -errno : 0;
}

int port_is_overlay(const char *path) {
    struct statfs fs;
    return statfs(path, &fs) < 0 ? -errno : fs.f_type == OVERLAYFS_SUPER_MAGIC;
}

void port_use_single_malloc_arena(void) {
    (void) mallopt(M_ARENA_MAX, 1);
}

void port_set_malloc_thresholds(int mapped, int trimmed) {
    (void) mallopt(M_MMAP_THRESHOLD, mapped);
    (void) mallopt(M_TRIM_THRESHOLD, trimmed);
}
