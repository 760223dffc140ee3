// SPDX-License-Identifier: Apache-2.0
/* One pass over an untrusted directory that may change concurrently. Each name is opened separately with O_PATH, and
 * all checks use that descriptor. */
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"
#include "runtime/snapshot/capture.h"

enum {
    NAME_COST = 48,
    INODE_COST = sizeof(struct inode) + 2 * INODE_KEY_MAX
}; /* including malloc and hash table overhead */

struct scan {
    struct snapstore_capture *capture;
    struct source *source;
    char *names, *value; /* XATTR_LIST_MAX, XATTR_SIZE_MAX */
    struct err *err;
};

const char *scan_inode_key(uint64_t dev, uint64_t ino, char buf[static INODE_KEY_MAX]) {
    snprintf(buf, INODE_KEY_MAX, "%llx:%llx", (unsigned long long) dev, (unsigned long long) ino);
    return buf;
}

struct inode *scan_find_or_add_inode(struct source *s, uint64_t dev, uint64_t ino) {
    char key[INODE_KEY_MAX];
    struct inode *i = map_get(&s->inodes, scan_inode_key(dev, ino, key));
    if (i) return i;
    i = mem_zalloc(sizeof *i);
    if (!i || map_set(&s->inodes, key, i) < 0) {
        mem_free(i);
        return NULL;
    }
    i->stamp = (struct stamp){.dev = dev, .ino = ino};
    i->patch = s->patch;
    return i;
}

static void clear_scanned_entries(struct source *s) {
    while (s->n_found) mem_free(s->found[--s->n_found].name);
    s->bytes = s->listed_bytes = s->names_bytes = s->uncached_bytes = s->busy_bytes = 0;
    s->active = false;
}

void scan_clear_source(struct source *s) {
    clear_scanned_entries(s);
    map_each (struct inode, i, &s->inodes) {
        content_free_spans(i);
        buf_fini(&i->reflink.extents);
        mem_free(i->extra);
        mem_free(i);
    }
    map_fini(&s->inodes);
    mem_free(steal_ptr(&s->found));
}

static int read_file_error(const struct scan *w, int code, const char *name) {
    char shown[NAME_MAX + 1];
    snprintf(shown, sizeof shown, "%s", name);
    str_make_printable(shown, "");
    return err_set(w->err, code, "cannot read \"%.100s\"", shown);
}

static int listing_limit_error(const struct scan *w) {
    return err_say(w->err, -EFBIG, "a directory exceeds the snapshot limit of %d files or 800 GiB",
                   LISTING_ENTRIES_MAX);
}

static int tenant_limit_error(struct err *err) {
    return err_say(err, -EDQUOT, "too many files on one node for a tenant's snapshots in progress");
}

int scan_charge_memory(struct snapstore_capture *c, struct source *s, struct err *err) {
    uint64_t most = c->shelf.options.most_memory_bytes;
    uint64_t before = s->memory_bytes;
    s->memory_bytes = s->names_bytes + s->extra_bytes + map_len(&s->inodes) * INODE_COST;
    uint64_t all = *c->shelf.options.memory_bytes += s->memory_bytes - before;
    return most && all > most ? tenant_limit_error(err) : 0;
}

static uint64_t file_data_bytes(const struct stat *st) {
    uint64_t on_disk = (uint64_t) st->st_blocks * 512, size = (uint64_t) st->st_size;
    if (!S_ISREG(st->st_mode)) return 0;
    return on_disk < size ? on_disk : size;
}

/* ST is NULL for an additional hard link. */
static int add_scanned_entry(struct scan *w, const char *name, unsigned depth, struct inode *i,
                             const struct stat *st) {
    struct source *s = w->source;
    s->listed_bytes += strlen(name) + 2 + sizeof i->head;
    if (st) {
        s->bytes += file_data_bytes(st);
        s->listed_bytes += i->head.xattrs_len + i->head.data_len +
                           file_data_bytes(st) / CHUNK_BYTES * sizeof(struct listing_chunk);
        i->pass = w->capture->pass;
        i->entry = s->n_found;
    }
    if (s->n_found == LISTING_ENTRIES_MAX || s->listed_bytes > LISTING_MAX)
        return listing_limit_error(w);
    if (array_grow(&s->found, &s->cap_found, s->n_found + 1) < 0)
        return read_file_error(w, -ENOMEM, name);
    char *own = mem_strdup(name);
    if (!own) return read_file_error(w, -ENOMEM, name);
    s->found[s->n_found++] = (struct found){.name = own, .inode = i, .depth = depth};
    s->names_bytes += strlen(name) + NAME_COST;
    return scan_charge_memory(w->capture, s, w->err);
}

static int read_xattrs(const struct scan *w, int fd, struct buf *b) {
    char path[40];
    struct strv names = {0};
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd); /* flistxattr refuses O_PATH */
    ssize_t len = listxattr(path, NULL, 0);
    if (len > 0) len = listxattr(path, w->names, XATTR_LIST_MAX);
    int r = len < 0 && errno != EOPNOTSUPP ? -errno : 0;
    for (ssize_t at = 0; r == 0 && at < len; at += (ssize_t) strlen(w->names + at) + 1)
        if (listing_keeps_xattr(w->names + at)) r = strv_add(&names, w->names + at);
    strv_sort(&names);
    for (size_t k = 0; r == 0 && k < names.n; k++) {
        len = getxattr(path, names.v[k], w->value, XATTR_SIZE_MAX);
        if (len >= 0)
            listing_put_xattr(b, names.v[k], w->value, (uint32_t) len);
        else if (errno != ENODATA)
            r = -errno;
    }
    strv_fini(&names);
    return r < 0 ? r : buf_error(b);
}

static int read_symlink_target(const struct scan *w, int fd, struct buf *b) {
    ssize_t len = readlinkat(fd, "", w->value, PATH_MAX - 1);
    if (len < 0) return -errno;
    w->value[len] = 0;
    return buf_add(b, w->value, (size_t) len + 1);
}

static int read_xattrs_and_target(const struct scan *w, struct inode *i, int fd) {
    struct buf b;
    buf_init(&b, LISTING_XATTRS_MAX);
    int r = read_xattrs(w, fd, &b);
    i->head.xattrs_len = (uint32_t) b.len;
    if (r == 0 && S_ISLNK(i->head.mode)) r = read_symlink_target(w, fd, &b);
    i->head.data_len = (uint32_t) b.len - i->head.xattrs_len;
    mem_free(i->extra);
    i->extra = b.len ? mem_dup(b.data, b.len) : NULL;
    if (r == 0 && b.len && !i->extra) r = -ENOMEM;
    buf_fini(&b);
    return r;
}

/* Whether the ctime is old enough to rely on. A change within one clock tick does not alter it, and
 * a write updates it before the data arrives. */
static bool ctime_is_old_enough(const struct scan *w, const struct stat *st) {
    int64_t quiet_ms = w->capture->shelf.options.quiet_ms;
    if (!quiet_ms) quiet_ms = CAPTURE_QUIET_MS;
    if (!st->st_ctim.tv_nsec) quiet_ms += 1000; /* the file system may store whole seconds */
    int64_t until_ms = clock__ns(CLOCK_REALTIME_COARSE) / 1000000 - quiet_ms;
    if (st->st_ctim.tv_sec != until_ms / 1000) return st->st_ctim.tv_sec < until_ms / 1000;
    return st->st_ctim.tv_nsec / 1000000 < until_ms % 1000;
}

static struct listing_head listing_head_from_stat(const struct stat *st) {
    struct listing_head h = {.mode = st->st_mode,
                             .uid = st->st_uid,
                             .gid = st->st_gid,
                             .mtime_s = st->st_mtim.tv_sec,
                             .mtime_ns = (uint32_t) st->st_mtim.tv_nsec};
    if (S_ISREG(st->st_mode)) h.size = (uint64_t) st->st_size;
    if (S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode)) h.size = st->st_rdev;
    return h;
}

static bool is_unchanged(const struct inode *i, const struct stat *st) {
    const struct listing_head now = listing_head_from_stat(st);
    return i->stamp.trusted && i->stamp.ctime_s == st->st_ctim.tv_sec &&
           i->stamp.ctime_ns == st->st_ctim.tv_nsec &&
           !memcmp(&now, &i->head, offsetof(struct listing_head, xattrs_len));
}

static int capture_inode(struct scan *w, struct inode *i, int fd, const struct stat *st,
                         const char *name) {
    struct snapstore_capture *c = w->capture;
    if (c->step == CAPTURE_BEGIN) {
        w->source->uncached_bytes += file_data_bytes(st);
        if (!w->source->honest_times || !ctime_is_old_enough(w, st))
            w->source->busy_bytes += file_data_bytes(st);
        return 0;
    }
    content_free_spans(i);
    if (i->extra) w->source->extra_bytes -= i->head.xattrs_len + i->head.data_len;
    i->head = listing_head_from_stat(st);
    i->stamp.ctime_s = st->st_ctim.tv_sec;
    i->stamp.ctime_ns = st->st_ctim.tv_nsec;
    const bool idle = w->source->honest_times && ctime_is_old_enough(w, st);
    if (!idle) w->source->active = true;
    i->stamp.trusted = c->step == CAPTURE_WARM && idle && !S_ISDIR(st->st_mode);
    int r = read_xattrs_and_target(w, i, fd);
    if (r < 0) return read_file_error(w, r, name);
    w->source->extra_bytes += i->head.xattrs_len + i->head.data_len;
    if (!S_ISREG(st->st_mode) || !st->st_size) return 0;
    auto_fd int file = os_reopen_to_read(fd);
    if (file >= 0) return content_capture_file(c, w->source, i, file, w->err);
    i->stamp.trusted = false;
    w->source->active = true;
    return file == -EWOULDBLOCK && c->step == CAPTURE_WARM
               ? 0
               : read_file_error(w, file, name); /* EWOULDBLOCK: a file lease */
}

bool snapstore_is_temp_name(const char *name) {
    enum { DIGITS = 16 };
    if (!str_starts(name, SNAPSTORE_WORK_PREFIX)) return false;
    name += strlen(SNAPSTORE_WORK_PREFIX);
    return strspn(name, "0123456789abcdef") == DIGITS && !name[DIGITS];
}

static int scan_dir_entry(struct scan *w, int dir, const char *name, unsigned depth);

static int scan_directory(struct scan *w, int dir, const char *name, unsigned depth) {
    struct strv names = {0};
    if (!depth && w->source->only) return scan_dir_entry(w, dir, w->source->only, 1);
    uint64_t most = w->capture->shelf.options.most_memory_bytes / (NAME_MAX + 1);
    bool is_capped = most && most < LISTING_ENTRIES_MAX;
    int r = snapdir_list_sorted_names(dir, is_capped ? most : LISTING_ENTRIES_MAX, &names);
    if (r == -ENOENT) r = 0; /* the directory was removed meanwhile */
    if (r < 0)
        r = r != -EFBIG ? read_file_error(w, r, name)
            : is_capped ? tenant_limit_error(w->err)
                        : listing_limit_error(w);
    /* Pending names are accounted during the recursion, which bounds their total over all
     * levels. */
    w->source->listed_bytes += names.n * sizeof(struct listing_head);
    for (size_t k = 0; k < names.n; k++) w->source->names_bytes += strlen(names.v[k]) + NAME_COST;
    for (size_t k = 0; r == 0 && k < names.n; k++) {
        w->source->listed_bytes -= sizeof(struct listing_head);
        w->source->names_bytes -= strlen(names.v[k]) + NAME_COST;
        if (depth || !snapstore_is_temp_name(names.v[k]))
            r = scan_dir_entry(w, dir, names.v[k], depth + 1);
    }
    strv_fini(&names);
    return r;
}

static int scan_opened(struct scan *w, int fd, const char *name, unsigned depth) {
    struct stat st;
    if (fstat(fd, &st) < 0) return read_file_error(w, -errno, name);
    struct inode *i = scan_find_or_add_inode(w->source, st.st_dev, st.st_ino);
    if (!i) return read_file_error(w, -ENOMEM, name);
    if (i->pass == w->capture->pass) /* seen already: a hard link, or a concurrent rename */
        return S_ISDIR(i->head.mode) || S_ISDIR(st.st_mode)
                   ? 0
                   : add_scanned_entry(w, name, depth, i, NULL);
    int r = capture_inode(w, i, fd, &st, name);
    if (r == 0) r = add_scanned_entry(w, name, depth, i, &st);
    return r == 0 && S_ISDIR(st.st_mode) ? scan_directory(w, fd, name, depth) : r;
}

static int scan_dir_entry(struct scan *w, int dir, const char *name, unsigned depth) {
    struct stat st;
    char key[INODE_KEY_MAX];
    int r = snapdir_check_cancel(&w->capture->shelf, w->err);
    if (r < 0) return r;
    if (depth > SNAPSTORE_DEPTH_MAX)
        return err_say(w->err, -ELOOP, "directories are nested more than %d deep",
                       SNAPSTORE_DEPTH_MAX);
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT) == 0) {
        struct inode *i = map_get(&w->source->inodes, scan_inode_key(st.st_dev, st.st_ino, key));
        if (i && is_unchanged(i, &st))
            return add_scanned_entry(w, name, depth, i, i->pass == w->capture->pass ? NULL : &st);
    }
    auto_fd int fd = sys_openat2(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC, 0,
                                 RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
    if (fd == -ENOENT || fd == -EXDEV) return 0;
    return fd < 0 ? read_file_error(w, fd, name) : scan_opened(w, fd, name, depth);
}

int scan_source(struct snapstore_capture *c, struct source *s, struct err *err) {
    auto_free char *space = mem_alloc(XATTR_LIST_MAX + XATTR_SIZE_MAX);
    if (!space) return err_set(err, -ENOMEM, "cannot read a directory");
    struct scan w = {
        .capture = c, .source = s, .names = space, .value = space + XATTR_LIST_MAX, .err = err};
    clear_scanned_entries(s);
    return scan_opened(&w, s->folder, ".", 0);
}
