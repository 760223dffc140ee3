// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/loose.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"

#define LOOSE_DIR "loose"

enum { LOOSE_PATH_MAX = sizeof LOOSE_DIR + SNAPSTORE_HEX_MAX, LOOSE_MARGIN_BYTES = 64 << 20 };

const char *loose_name(uint32_t entry, char buf[static LOOSE_NAME_MAX]) {
    snprintf(buf, LOOSE_NAME_MAX, "%u", entry);
    return buf;
}

static const char *loose_path(const struct snapstore_id *tree, char buf[static LOOSE_PATH_MAX]) {
    char hex[SNAPSTORE_HEX_MAX];
    snprintf(buf, LOOSE_PATH_MAX, LOOSE_DIR "/%s", snapstore_id_hex(tree, hex));
    return buf;
}

static int sync_loose_dir(const struct snapdir *s) {
    auto_fd int dir = openat(s->top, LOOSE_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return dir < 0 || fsync(dir) < 0 || fsync(s->top) < 0 ? -errno : 0;
}

int loose_lock(const struct snapdir *s, const struct snapstore_id *tree) {
    char path[LOOSE_PATH_MAX];
    struct stat locked, current;
    for (;;) { /* the previous holder may have replaced the directory */
        auto_fd int dir = openat(s->top, loose_path(tree, path), O_RDONLY | O_CLOEXEC);
        if (dir < 0 || TEMP_FAILURE_RETRY(flock(dir, LOCK_EX)) < 0 || fstat(dir, &locked) < 0 ||
            fstatat(s->top, path, &current, 0) < 0)
            return -errno;
        if (locked.st_ino == current.st_ino) return steal_fd(&dir);
    }
}

int loose_remove_locked(const struct snapdir *s, const struct snapstore_id *tree) {
    char path[LOOSE_PATH_MAX], name[SNAPDIR_NAME_MAX];
    int r = snapdir_random_name(name);
    if (r == 0 && renameat(s->top, loose_path(tree, path), s->work, name) < 0) r = -errno;
    if (r == 0) r = fd_remove_tree(s->work, name);
    return r < 0 ? r : sync_loose_dir(s);
}

int loose_remove(const struct snapdir *s, const struct snapstore_id *tree) {
    auto_fd int dir = loose_lock(s, tree);
    if (dir < 0) return dir == -ENOENT ? 0 : dir;
    return loose_remove_locked(s, tree);
}

int loose_publish(const struct snapdir *s, const struct snapstore_id *tree, const char *name) {
    char path[LOOSE_PATH_MAX];
    int r = fd_mkdirs(s->top, LOOSE_DIR, 0700);
    if (r == 0) r = loose_remove(s, tree);
    if (r == 0 && renameat(s->work, name, s->top, loose_path(tree, path)) < 0) r = -errno;
    return r < 0 ? r : sync_loose_dir(s);
}

void loose_punch_hole(const struct snapdir *s, int fd, uint64_t offset, uint64_t len) {
    /* ext4 counts the blocks as free only after a journal commit. */
    if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) offset, (off_t) len) ==
            0 &&
        len >= CHUNK_BYTES && snapdir_check_free_space(s, s->top, LOOSE_MARGIN_BYTES, NULL) < 0)
        (void) fsync(fd);
}
