// SPDX-License-Identifier: Apache-2.0
#include "reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/disk.h"
#include "proto/base/fd.h"

enum { FILES = 96, FILE_BYTES = 128 << 10, DRAW_BYTES = 1 << 20 };
enum { REMOVAL_INODES = 4, START_INODES = 32, KEPT_FOR_REMOVALS = FILES / 4 };
enum { FILE_PATH_MAX = PATHS_FULL_MAX + 16 };

static char directory[PATHS_FULL_MAX];
static atomic_bool needs_fill;

void reserve_init(const struct paths *p) {
    paths_state(p, "reserve", directory);
    needs_fill = true;
}

static const char *file_path(int number, char buf[static FILE_PATH_MAX]) {
    snprintf(buf, FILE_PATH_MAX, "%s/%d", directory, number);
    return buf;
}

/* statvfs does not tell how much root may still write, so a trial allocation decides. */
static bool disk_is_full_for_root(const struct disk_space *d) {
    if (disk_bytes_level(d) != DISK_FULL) return false;
    auto_fd int fd = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    return fd < 0 ? d->free_bytes < DRAW_BYTES : posix_fallocate(fd, 0, DRAW_BYTES / 2) != 0;
}

static int count_files_to_delete(unsigned needed) {
    struct disk_space d;
    if (!*directory || disk_space_read(directory, &d) < 0) return 0;
    int inodes = d.inodes && d.free_inodes < needed ? (int) (needed - d.free_inodes) : 0;
    int bytes = disk_is_full_for_root(&d) ? DRAW_BYTES / FILE_BYTES : 0;
    return inodes > bytes ? inodes : bytes;
}

void reserve_release_space_if_full(enum reserve_use use) {
    char path[FILE_PATH_MAX];
    bool start = use == RESERVE_FOR_START;
    int wanted = count_files_to_delete(start ? START_INODES : REMOVAL_INODES);
    int deleted = 0, kept = start ? KEPT_FOR_REMOVALS : 0;
    for (int i = FILES - 1; i >= kept && deleted < wanted; i--)
        deleted += unlink(file_path(i, path)) == 0;
    if (!deleted) return;
    needs_fill = true;
    auto_fd int dir = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir >= 0) (void) fsync(dir); /* a journal frees the blocks only when it commits */
}

bool reserve_take_refill_flag(void) {
    return atomic_exchange(&needs_fill, false);
}

int reserve_preallocate_files(void) {
    char path[FILE_PATH_MAX];
    struct stat st;
    int r = mkdir(directory, 0700) < 0 && errno != EEXIST ? -errno : 0;
    for (int i = 0; r == 0 && i < FILES; i++) {
        if (stat(file_path(i, path), &st) == 0 && st.st_size == FILE_BYTES) continue;
        auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
        r = fd < 0 ? -errno : -posix_fallocate(fd, 0, FILE_BYTES);
    }
    if (r == -ENOSPC) needs_fill = true;
    return r;
}
