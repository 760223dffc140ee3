// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/reflink.h"

#include <errno.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/mem.h"

enum { EXTENTS_PER_CALL = 1024, EXTENTS_MAX_BYTES = 64 << 20 };

struct extent {
    uint64_t from, to;
    uint64_t shift; /* physical offset minus logical offset */
};

/* Flushes the file, and lists the extents that hold data. */
static int read_extents(int fd, struct buf *ret) {
    const uint32_t plain = FIEMAP_EXTENT_LAST | FIEMAP_EXTENT_SHARED | FIEMAP_EXTENT_MERGED;
    auto_free struct fiemap *m = mem_zalloc(sizeof *m + EXTENTS_PER_CALL * sizeof *m->fm_extents);
    if (!m) return -ENOMEM;
    buf_init(ret, EXTENTS_MAX_BYTES);
    for (uint64_t at = 0;;) {
        *m = (struct fiemap){.fm_start = at,
                             .fm_length = FIEMAP_MAX_OFFSET,
                             .fm_flags = at ? 0 : FIEMAP_FLAG_SYNC,
                             .fm_extent_count = EXTENTS_PER_CALL};
        if (ioctl(fd, FS_IOC_FIEMAP, m) < 0) return -errno;
        for (uint32_t k = 0; k < m->fm_mapped_extents; k++) {
            const struct fiemap_extent *x = &m->fm_extents[k];
            struct extent e = {x->fe_logical > at ? x->fe_logical : at,
                               x->fe_logical + x->fe_length, x->fe_physical - x->fe_logical};
            at = e.to;
            if (x->fe_flags & FIEMAP_EXTENT_UNWRITTEN) continue;
            if (x->fe_flags & ~plain) e.shift = 1; /* location unknown; real shifts are aligned */
            buf_add(ret, &e, sizeof e);
        }
        if (m->fm_mapped_extents < EXTENTS_PER_CALL || buf_error(ret)) return buf_error(ret);
    }
}

struct walk {
    const struct extent *at, *end;
};

static struct walk extent_cursor_of(const struct buf *b) {
    const struct extent *first = (const void *) b->data;
    return (struct walk){first, first ? first + b->len / sizeof *first : NULL};
}

/* Returns the shift at offset PLACE, or 2 for a hole. Lowers *UNTIL to the end of that extent or
 * hole. */
static uint64_t physical_shift_at(struct walk *w, uint64_t place, uint64_t *until) {
    while (w->at != w->end && w->at->to <= place) w->at++;
    if (w->at == w->end) return 2;
    bool inside = w->at->from <= place;
    uint64_t edge = inside ? w->at->to : w->at->from;
    if (edge < *until) *until = edge;
    return inside ? w->at->shift : 2;
}

static int clone_range(int copy, int file, uint64_t from, uint64_t to) {
    const struct file_clone_range range = {
        .src_fd = file, .src_offset = from, .src_length = to - from, .dest_offset = from};
    return from < to && ioctl(copy, FICLONERANGE, &range) < 0 ? -errno : 0;
}

static int clone_changed_ranges(int copy, const struct buf *had, int file, const struct buf *has) {
    struct walk a = extent_cursor_of(had), b = extent_cursor_of(has);
    struct stat st;
    uint64_t from = 0;
    if (fstat(file, &st) < 0 || ftruncate(copy, st.st_size) < 0) return -errno;
    for (uint64_t place = 0, until; place < (uint64_t) st.st_size; place = until) {
        until = (uint64_t) st.st_size;
        uint64_t shift = physical_shift_at(&a, place, &until);
        if (shift != physical_shift_at(&b, place, &until) || shift == 1) continue;
        int r = clone_range(copy, file, from, place);
        if (r < 0) return r;
        from = until;
    }
    return clone_range(copy, file, from, (uint64_t) st.st_size);
}

static int reclone_changed_extents(const struct reflink *l, int copy, int file) {
    struct buf now = {0};
    int r = read_extents(file, &now);
    if (r == 0) r = clone_changed_ranges(copy, &l->extents, file, &now);
    buf_fini(&now);
    return r;
}

/* Only on XFS does a physical offset identify an extent. btrfs compresses and relocates them. */
static bool has_stable_extents(int fd) {
    struct statfs fs;
    return fstatfs(fd, &fs) == 0 && fs.f_type == XFS_SUPER_MAGIC;
}

int reflink_update_copy(struct reflink *l, int copy, int file, bool again) {
    int r = l->extents.len ? reclone_changed_extents(l, copy, file) : -ENODATA;
    buf_fini(&l->extents);
    if (r < 0 && r != -EIO)
        r = ftruncate(copy, 0) < 0 || ioctl(copy, FICLONE, file) < 0 ? -errno : 0;
    if (r == 0 && again && has_stable_extents(copy) && read_extents(copy, &l->extents) < 0)
        buf_fini(&l->extents);
    return r;
}
