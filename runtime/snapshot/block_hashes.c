// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/block_hashes.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"

#define BLOCKS_DIR "blocks"

/* Each file of hashes takes an inode, and whole chunks of a smaller file are cheap to send. */
enum { FILE_MIN_BYTES = 1 << 20 };

int block_hashes_open_series(const struct snapdir *s, const char *series) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, BLOCKS_DIR "/%s", series);
    const int r = fd_mkdirs(s->top, path, 0700);
    if (r < 0) return r;

    const int fd = openat(s->top, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

int block_hashes_open(int series, const char *inode, uint64_t file_size) {
    if (file_size < FILE_MIN_BYTES) return -1;
    return openat(series, inode, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

static uint64_t version_offset(uint64_t place, size_t slot) {
    return (place * CHUNK_VERSIONS + slot) * sizeof(struct chunk_version);
}

void block_hashes_read(int fd, uint64_t place, struct chunk_version ret[static CHUNK_VERSIONS]) {
    const size_t len = CHUNK_VERSIONS * sizeof *ret;
    const ssize_t got = fd < 0 ? 0 : snapdir_pread(fd, ret, len, version_offset(place, 0));
    const size_t whole = got < 0 ? 0 : (size_t) got / sizeof *ret;
    memset(ret + whole, 0, len - whole * sizeof *ret);
}

void block_hashes_write(int fd, uint64_t place, size_t slot, const struct chunk_version *v) {
    if (fd < 0 || fd_pwrite_all(fd, v, sizeof *v, version_offset(place, slot)) == 0) return;
    /* On a full disk, the new tag may have been written without its hashes. */
    (void) !ftruncate(fd, (off_t) version_offset(place, slot));
}

void block_hashes_prune(int series, const struct map *inodes) {
    auto_strv struct strv names = {0};
    if (snapdir_list_sorted_names(series, SIZE_MAX, &names) < 0) return;
    for (size_t i = 0; i < names.n; i++)
        if (!map_get(inodes, names.v[i]))
            (void) unlinkat(series, names.v[i], 0); /* the next capture retries */
}

int block_hashes_sweep(const struct snapdir *s) {
    auto_strv struct strv names = {0};
    auto_fd int all = openat(s->top, BLOCKS_DIR, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (all < 0) return errno == ENOENT ? 0 : -errno;

    int r = snapdir_list_sorted_names(all, SIZE_MAX, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++)
        if (faccessat(s->known, names.v[i], F_OK, 0) < 0) r = fd_remove_tree(all, names.v[i]);
    return r;
}
