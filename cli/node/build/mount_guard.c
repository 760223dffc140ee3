// SPDX-License-Identifier: Apache-2.0
#include "mount_guard.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build_internal.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

struct mount_guard {
    char *marker;
    int lock;
    size_t first, end; /* in the build's sources */
    int64_t changed_ns;
    struct mount_guard *next;
};

static bool is_marker_abandoned(int dir, const char *name) {
    struct stat st;
    auto_fd int fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return errno != ENOENT;
    if (flock(fd, LOCK_SH | LOCK_NB) < 0) return errno != EWOULDBLOCK;
    return fstat(fd, &st) < 0 || st.st_nlink > 0;
}

int mount_guard_track_source(struct build *b, size_t first, char digest[static FILES_HEX],
                             struct err *err) {
    auto_free char *path = need(mem_printf("%s/mounts", b->base.made)),
                   *marker = need(mem_printf("%s/%s.XXXXXX", path, digest));
    auto_strv struct strv abandoned = {0};
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    DIR *dir = opendir(path);
    if (!dir) return err_set(err, -errno, "cannot read directory %s", path);
    /* Keeps other builds from seeing the new marker before it is locked. At worst, they repeat a step. */
    (void) flock(dirfd(dir), LOCK_EX);
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        if (str_starts(e->d_name, digest) && is_marker_abandoned(dirfd(dir), e->d_name))
            ensure(strv_add(&abandoned, e->d_name) == 0);
    auto_fd int lock = mkostemp(marker, O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX) < 0) r = err_set(err, -errno, "cannot create %s", marker);
    (void) closedir(dir);
    if (r < 0) return r;
    strv_sort(&abandoned);
    for (size_t i = 0; i < abandoned.n; i++) result_cache_extend_key(digest, abandoned.v[i]);
    struct mount_guard *g = need(arena_alloc(&b->arena, sizeof *g));
    *g = (struct mount_guard){.marker = need(arena_strdup(&b->arena, marker)),
                              .lock = steal_fd(&lock),
                              .first = first,
                              .end = b->sources.n,
                              .changed_ns = result_cache_newest_ctime_ns(b, first, b->sources.n),
                              .next = b->guards};
    b->guards = g;
    return 0;
}

void mount_guards_release(struct build *b) {
    for (struct mount_guard *g = steal_ptr(&b->guards); g; g = g->next) {
        if (g->changed_ns < b->results.opened_ns &&
            g->changed_ns == result_cache_newest_ctime_ns(b, g->first, g->end))
            (void) unlink(g->marker); /* a failure only repeats a step */
        fd_close(&g->lock);
    }
}
