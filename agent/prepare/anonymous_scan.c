// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/anonymous_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

/* A symlink whose target is the fingerprint. A volume can come from an untrusted snapshot, and readlink is safe
 * whatever has this name. */
#define INITIAL "initial"

enum { FINGERPRINT_MAX = 48 };

struct fingerprint {
    uint64_t files, sum; /* a sum, because the order of directory entries varies */
    uint64_t files_max;  /* the walk fails at once beyond this */
};

static DIR *open_directory(int parent, const char *name, const struct anonymous_scan *scan) {
    auto_fd int fd = sys_openat2(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                                 RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
    if (fd < 0) return NULL;
    if (scan->on_directory) scan->on_directory(fd, scan->ctx);
    return fd_entries(fd);
}

static uint64_t hash_pair(uint64_t a, uint64_t b) {
    const uint64_t pair[] = {a, b};
    return str_hash(pair, sizeof pair);
}

static bool fingerprint_tree(int parent, const char *name, uint64_t path_hash, unsigned depth,
                             struct anonymous_scan *scan, struct fingerprint *f) {
    auto_dir DIR *d = depth < ANONYMOUS_DEPTH_MAX ? open_directory(parent, name, scan) : NULL;
    if (!d) return false;
    for (const struct dirent *e; (e = fd_next_entry(d));) {
        struct stat st;
        if (++scan->entries > ANONYMOUS_ENTRIES_MAX ||
            fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
            return false;
        uint64_t hash = hash_pair(path_hash, str_hash(e->d_name, strlen(e->d_name)));
        if (S_ISDIR(st.st_mode) && !fingerprint_tree(dirfd(d), e->d_name, hash, depth + 1, scan, f))
            return false;
        if (!S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode)) continue;
        if (++f->files > f->files_max) return false;
        f->sum += hash_pair(hash_pair(hash, (uint64_t) st.st_size),
                            hash_pair((uint64_t) st.st_mtim.tv_sec, (uint64_t) st.st_mtim.tv_nsec));
    }
    return errno == 0;
}

static const char *format_fingerprint(const struct fingerprint *f,
                                      char buf[static FINGERPRINT_MAX]) {
    snprintf(buf, FINGERPRINT_MAX, "%" PRIu64 "-%016" PRIx64, f->files, f->sum);
    return buf;
}

void anonymous_save_initial_fingerprint(const char *dir) {
    char text[FINGERPRINT_MAX];
    struct fingerprint f = {.files_max = ANONYMOUS_ENTRIES_MAX};
    auto_fd int volume = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (volume >= 0 && fingerprint_tree(volume, "_data", 0, 0, &(struct anonymous_scan){0}, &f) &&
        f.files)
        (void) !symlinkat(format_fingerprint(&f, text), volume, INITIAL);
}

static bool volume_is_unchanged(int parent, const char *name, struct anonymous_scan *scan) {
    char initial[FINGERPRINT_MAX] = "", text[FINGERPRINT_MAX];
    auto_dir DIR *d = open_directory(parent, name, scan);
    if (!d || faccessat(dirfd(d), "disk", F_OK, AT_SYMLINK_NOFOLLOW) == 0) return false;
    (void) !readlinkat(dirfd(d), INITIAL, initial, sizeof initial - 1);
    struct fingerprint f = {.files_max = strtoull(initial, NULL, 10)};
    return fingerprint_tree(dirfd(d), "_data", 0, 0, scan, &f) &&
           (!f.files || str_eq(format_fingerprint(&f, text), initial));
}

bool anonymous_volumes_are_unchanged(const char *parent, struct anonymous_scan *scan) {
    auto_fd int fd = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    auto_dir DIR *d = fd < 0 ? NULL : open_directory(fd, ".", scan);
    if (!d) return false;
    for (const struct dirent *e; (e = fd_next_entry(d));)
        if (++scan->entries > ANONYMOUS_ENTRIES_MAX || !volume_is_unchanged(fd, e->d_name, scan))
            return false;
    return errno == 0;
}
