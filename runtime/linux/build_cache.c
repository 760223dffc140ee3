// SPDX-License-Identifier: Apache-2.0
#include "build_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/fs/usage.h"

uint64_t build_cache_bytes(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    struct disk_usage sum = {0};
    disk_usage_add(AT_FDCWD, paths_state(p, "build", path), &sum);
    return sum.bytes;
}

int build_cache_remove(const struct paths *p, uint64_t *ret_freed, struct err *err) {
    static const char *const parts[] = {"build/cache", "build/tmp", "build/made", "build/mirrors"};
    char path[PATHS_FULL_MAX];
    auto_fd int lock = open(paths_state(p, "build/lock", path), O_RDWR | O_CLOEXEC);
    *ret_freed = 0;
    if (lock < 0) return errno == ENOENT ? 0 : err_set(err, -errno, "cannot open %s", path);
    if (flock(lock, LOCK_EX | LOCK_NB) < 0)
        return err_say(err, -EBUSY, "a build is running; remove the build cache after it finishes");
    uint64_t before = build_cache_bytes(p);
    for (size_t i = 0; i < array_len(parts); i++) {
        int r = fd_remove_tree(AT_FDCWD, paths_state(p, parts[i], path));
        if (r < 0) return err_set(err, r, "cannot remove %s", path);
    }
    *ret_freed = before - build_cache_bytes(p);
    return 0;
}
