// SPDX-License-Identifier: Apache-2.0
#include "sparse_copy.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/mem.h"

enum { PAGE = 4096, CHUNK_BYTES = 64 << 10 };

/* Returns the length of the leading run of non-zero pages if FULL, or of zero pages otherwise. */
static size_t page_run_length(const char *p, size_t n, bool full) {
    static const char zeros[PAGE];
    size_t at = 0;
    while (at < n && (memcmp(p + at, zeros, n - at < PAGE ? n - at : PAGE) != 0) == full)
        at += PAGE;
    return at < n ? at : n;
}

/* Skips zero pages, which are a quarter of those that a kernel has touched. */
static int write_nonzero_pages(int to, const char *bytes, size_t n, off_t at) {
    for (size_t i = page_run_length(bytes, n, false); i < n;
         i += page_run_length(bytes + i, n - i, false)) {
        size_t some = page_run_length(bytes + i, n - i, true);
        ssize_t written = pwrite(to, bytes + i, some, at + (off_t) i);
        if (written != (ssize_t) some) return written < 0 ? -errno : -ENOSPC;
        i += some;
    }
    return 0;
}

/* Preserves holes. Uses read and write because a mapping is slower, and reading a memfd's hole
 * through a mapping allocates it. */
int sparse_copy_range(int from, int to, off_t start, off_t end) {
    auto_free char *bytes = mem_alloc(CHUNK_BYTES);
    if (!bytes) return -ENOMEM;
    for (off_t at = start; at < end;) {
        at = lseek(from, at, SEEK_DATA);
        if (at < 0) return errno == ENXIO ? 0 : -errno;
        if (at >= end) break;
        size_t want = end - at < CHUNK_BYTES ? (size_t) (end - at) : CHUNK_BYTES;
        ssize_t n = pread(from, bytes, want, at);
        int r = n > 0 ? write_nonzero_pages(to, bytes, (size_t) n, at) : -EIO;
        if (r < 0) return r;
        at += n;
    }
    return 0;
}

int sparse_copy_file(int from, int to, off_t size) {
    return ftruncate(to, size) < 0 ? -errno : sparse_copy_range(from, to, 0, size);
}
