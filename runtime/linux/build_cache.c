// SPDX-License-Identifier: Apache-2.0
#include "build_cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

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
    static const char *const parts[] = {"build/cache", "build/tmp", "build/made", "build/mirrors",
                                        "build/apps"};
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

int build_cache_remove_app(const struct paths *p, const char *app, struct err *err) {
    char path[PATHS_FULL_MAX];
    if (!*app || strpbrk(app, "/.")) return err_say(err, -EINVAL, "invalid app name");

    auto_fd int apps = open(paths_state(p, "build/apps", path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int r = apps < 0 ? -errno : fd_remove_tree(apps, app);
    return r < 0 && r != -ENOENT ? err_set(err, r, "cannot remove %s/%s", path, app) : 0;
}

/* The first call after a build starts the count. The file is removed with the cache. */
static time_t cache_age_s(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    struct stat st;
    auto_fd int fd =
        open(paths_state(p, "build/made/since", path), O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd < 0 || fstat(fd, &st) < 0 ? 0 : time(NULL) - st.st_mtime;
}

static size_t count_steps(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    size_t n = 0;
    auto_dir DIR *d = opendir(paths_state(p, "build/cache/overlay-images", path));
    for (const struct dirent *e; d && (e = fd_next_entry(d)) != NULL;) n += !strchr(e->d_name, '.');
    return n;
}

int build_cache_expire(const struct paths *p, uint64_t *ret_freed, struct err *err) {
    enum { DAY_S = 24 * 3600 };
    *ret_freed = 0;
    if (cache_age_s(p) / DAY_S < BUILD_CACHE_DAYS && count_steps(p) < BUILD_CACHE_STEPS) return 0;

    const int r = build_cache_remove(p, ret_freed, err);
    return r == -EBUSY ? 0 : r;
}

static const char request_file[] = "build.needs-space";

int build_space_request(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    auto_fd int fd = open(paths_run(p, request_file, path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd < 0 ? -errno : 0;
}

bool build_space_is_requested(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    return access(paths_run(p, request_file, path), F_OK) == 0;
}

void build_space_end_request(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    (void) unlink(paths_run(p, request_file, path)); /* there may be none */
}
