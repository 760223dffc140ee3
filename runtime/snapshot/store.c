// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/references.h"
#include "runtime/snapshot/tree_file.h"

int snapdir_check_cancel(const struct snapdir *s, struct err *err) {
    bool cancelled = s->options.cancel && atomic_load(s->options.cancel);
    return cancelled ? err_say(err, -ECANCELED, "the operation was cancelled") : 0;
}

int snapdir_check_free_space(const struct snapdir *s, int fd, uint64_t bytes, struct err *err) {
    struct statvfs v;
    if (fstatvfs(fd, &v) < 0) return err_set(err, -errno, "cannot check free disk space");
    uint64_t free_bytes = (uint64_t) v.f_bavail * v.f_frsize, keep = s->options.keep_free_bytes;
    if (free_bytes >= keep && free_bytes - keep >= bytes) return 0;
    return err_say(
        err, -ENOSPC,
        "the disk is too full: %llu MiB are needed, %llu are free, and %llu must stay free",
        (unsigned long long) (bytes >> 20) + 1, (unsigned long long) free_bytes >> 20,
        (unsigned long long) keep >> 20);
}

int snapdir_check_quota(const struct snapdir *s, uint64_t bytes, struct err *err) {
    const uint64_t most = s->options.most_written_bytes;
    if (!most || bytes <= most) return 0;
    return err_say(err, -EDQUOT,
                   "the tenant's snapshots would grow above its quota: free space with `orlop "
                   "snapshot rm`");
}

int snapdir_random_name(char ret[static SNAPDIR_NAME_MAX]) {
    unsigned long long v[2];
    if (getrandom(v, sizeof v, 0) < 0) return -errno;
    snprintf(ret, SNAPDIR_NAME_MAX, "%016llx%016llx", v[0], v[1]);
    return 0;
}

int snapdir_list_sorted_names(int dir, size_t max, struct strv *ret) {
    auto_dir DIR *d = fd_entries(dir);
    int r = 0;
    for (const struct dirent *e; r == 0 && (e = fd_next_entry(d));)
        r = ret->n < max ? strv_add(ret, e->d_name) : -EFBIG;
    if (r == 0) r = -errno;
    strv_sort(ret);
    return r;
}

ssize_t snapdir_pread(int fd, void *data, size_t len, uint64_t at) {
    size_t done = 0;
    while (done < len) {
        ssize_t n = pread(fd, (char *) data + done, len - done, (off_t) (at + done));
        if (n == 0) break;
        if (n < 0 && errno != EINTR) return -errno;
        if (n > 0) done += (size_t) n;
    }
    return (ssize_t) done;
}

int snapdir_pread_all(int fd, void *data, size_t len, uint64_t at) {
    const ssize_t got = snapdir_pread(fd, data, len, at);
    if (got < 0) return (int) got;
    return (size_t) got == len ? 0 : -EBADMSG;
}

int snapdir_read_file_chunk(int fd, const struct listing_head *h, const struct listing_chunk *p,
                            uint8_t *data) {
    struct snapstore_id id;
    ssize_t n =
        snapdir_pread(fd, data, listing_chunk_len(h->size, p->place), p->place * CHUNK_BYTES);
    if (n < 0) return (int) n;
    int r = snapstore__digest(data, (size_t) n, &id);
    if (r < 0) return r;
    return n == listing_chunk_len(h->size, p->place) && snapstore_id_eq(&id, &p->id) ? 0 : -EBADMSG;
}

int snapdir_draft_begin(const struct snapdir *s, struct snapdir_draft *ret) {
    const int r = snapdir_random_name(ret->name);
    if (r < 0) return r;
    ret->work = s->work;
    ret->fd = openat(s->work, ret->name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return ret->fd < 0 ? -errno : 0;
}

int snapdir_draft_rename(struct snapdir_draft *d, int dir, const char *name, unsigned flags) {
    if (renameat2(d->work, d->name, dir, name, flags) < 0) return -errno;
    fd_close(&d->fd);
    return 0;
}

void snapdir_draft_discard(struct snapdir_draft *d) {
    if (d->fd >= 0) (void) unlinkat(d->work, d->name, 0); /* the next sweep retries */
    fd_close(&d->fd);
}

/* Not every file system has O_TMPFILE. */
int snapdir_open_scratch(const struct snapdir *s) {
    struct snapdir_draft d;
    const int r = snapdir_draft_begin(s, &d);
    if (r < 0) return r;
    (void) unlinkat(s->work, d.name, 0); /* the next sweep retries */
    return d.fd;
}

static int write_temp_and_rename(const struct snapdir *s, int dir, const char *name,
                                 const void *data, size_t len, unsigned rename_flags) {
    auto_draft struct snapdir_draft d = SNAPDIR_NO_DRAFT;
    int r = snapdir_draft_begin(s, &d);
    if (r == 0) r = fd_write_all(d.fd, data, len);
    /* Files in `known` are only valid during this boot, so they need no fsync. */
    if (r == 0 && dir != s->known && fsync(d.fd) < 0) r = -errno;
    return r < 0 ? r : snapdir_draft_rename(&d, dir, name, rename_flags);
}

int snapdir_write_atomically(const struct snapdir *s, int dir, const char *name, const void *data,
                             size_t len) {
    return write_temp_and_rename(s, dir, name, data, len, 0);
}

static int open_or_create_dir(int dir, const char *name, bool make, int *ret) {
    int r = make ? fd_mkdirs(dir, name, 0700) : 0;
    if (r < 0) return r;
    *ret = openat(dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *ret < 0 ? -errno : 0;
}

int snapdir_make_work_dir(const struct snapdir *s, char ret_name[static SNAPDIR_NAME_MAX],
                          struct err *err) {
    int dir = -1, r = snapdir_random_name(ret_name);
    if (r == 0) r = open_or_create_dir(s->work, ret_name, true, &dir);
    return r < 0 ? err_set(err, r, "cannot write to the snapshot store") : dir;
}

/* Syncs all ancestors on this file system, because they may be new too. */
static int sync_ancestors(int from) {
    auto_fd int dir = -1;
    struct stat here, below = {0};
    for (int r = open_or_create_dir(from, ".", false, &dir); r == 0;) {
        if (fstat(dir, &here) < 0) return -errno;
        if (below.st_ino && (here.st_dev != below.st_dev || here.st_ino == below.st_ino)) return 0;
        if (fsync(dir) < 0) return -errno;
        below = here;
        auto_fd int done = steal_fd(&dir);
        r = open_or_create_dir(done, "..", false, &dir);
    }
    return 0; /* an unreadable ancestor was not created by us */
}

/* The key is written last, so it marks the store as complete. */
static int ensure_fingerprint_key(const struct snapdir *s) {
    uint8_t key[FINGERPRINT_KEY_BYTES];
    if (faccessat(s->top, "key", F_OK, 0) == 0) return 0;
    if (getrandom(key, sizeof key, 0) < 0) return -errno;
    int r = sync_ancestors(s->top);
    if (r == 0) r = write_temp_and_rename(s, s->top, "key", key, sizeof key, RENAME_NOREPLACE);
    if (r < 0 && r != -EEXIST) return r;
    return fsync(s->top) < 0 ? -errno : 0;
}

static int read_fingerprint_key(struct snapdir *s) {
    auto_fd int fd = openat(s->top, "key", O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -errno : fd_read_full(fd, s->key, sizeof s->key);
    if (n < 0) return (int) n;
    return n == sizeof s->key ? 0 : -EIO;
}

static int take_lock(int top, enum shelf_use use) {
    while (flock(top, use == SNAPDIR_SWEEP ? LOCK_EX | LOCK_NB : LOCK_SH) < 0)
        if (errno != EINTR) return errno == EWOULDBLOCK ? -EBUSY : -errno;
    return 0;
}

static int switch_to_references_dir(struct snapdir *s, bool make) {
    const char *name = s->options.references;
    auto_fd int all = -1;
    fd_close(&s->trees);
    fd_close(&s->known);
    int r = listing_is_valid_file_name(name)
                ? open_or_create_dir(s->top, REFERENCES_DIR, make, &all)
                : -EINVAL;
    if (r == 0) r = open_or_create_dir(all, name, make, &s->trees);
    return r < 0 ? r : open_or_create_dir(all, name, false, &s->known);
}

int snapdir_open(struct snapdir *s, const struct snapstore *options, enum shelf_use use,
                 struct err *err) {
    bool make = use == SNAPDIR_WRITE;
    s->options = *options;
    s->options.path = NULL;
    int r = open_or_create_dir(AT_FDCWD, options->path, make, &s->top);
    if (r == 0) r = take_lock(s->top, use);
    if (r == 0) r = open_or_create_dir(s->top, "trees", make, &s->trees);
    if (r == 0) r = open_or_create_dir(s->top, "chunks", make, &s->chunks);
    if (r == 0) r = open_or_create_dir(s->top, "known", make, &s->known);
    if (r == 0) r = open_or_create_dir(s->top, "work", make, &s->work);
    if (r == 0 && make) r = ensure_fingerprint_key(s);
    if (r == 0) r = read_fingerprint_key(s);
    if (r == 0 && options->references) r = switch_to_references_dir(s, make);
    return r < 0 ? err_set(err, r, "cannot open the snapshot store %s", options->path) : 0;
}

void snapdir_close(struct snapdir *s) {
    if (s->top >= 0) (void) flock(s->top, LOCK_UN); /* a child that is about to exec shares it */
    fd_close(&s->trees);
    fd_close(&s->chunks);
    fd_close(&s->known);
    fd_close(&s->work);
    fd_close(&s->top);
}

int snapdir_open_tree(const struct snapdir *s, const struct snapstore_id *id, struct err *err) {
    char hex[SNAPSTORE_HEX_MAX];
    struct snapstore_id found;
    auto_fd int fd = openat(s->trees, snapstore_id_hex(id, hex), O_RDONLY | O_CLOEXEC);
    const int r = fd < 0 ? -errno : snapstore__digest_file(fd, &found);
    if (r == -ENOENT) return err_say(err, r, "snapshot data %.12s is not on this node", hex);
    if (r < 0) return err_set(err, r, "cannot read the list of files %.12s", hex);
    if (!snapstore_id_eq(id, &found))
        return err_say(err, -EBADMSG, "the list of files %.12s is damaged", hex);
    return steal_fd(&fd);
}

static int read_whole_file(int fd, char **ret, size_t *ret_len) {
    struct stat st;
    if (fstat(fd, &st) < 0) return -errno;
    if (st.st_size > LISTING_MAX) return -EFBIG;

    *ret_len = (size_t) st.st_size;
    *ret = mem_alloc(*ret_len + 1); /* the file may be empty */
    return *ret ? snapdir_pread_all(fd, *ret, *ret_len, 0) : -ENOMEM;
}

int snapdir_read_listing(int fd, struct listing *ret, struct err *err) {
    auto_free char *data = NULL;
    size_t len = 0;
    const int r = read_whole_file(fd, &data, &len);
    return r < 0 ? err_set(err, r, "cannot read the list of files")
                 : listing_parse(steal_ptr(&data), len, ret, err);
}

int snapdir_read_tree(const struct snapdir *s, const struct snapstore_id *id, struct listing *ret,
                      struct err *err) {
    auto_fd int fd = snapdir_open_tree(s, id, err);
    return fd < 0 ? fd : snapdir_read_listing(fd, ret, err);
}

static int write_tree_error(struct err *err, int code) {
    return err_set(err, code, "cannot write the list of files in the snapshot");
}

int snapdir_put_tree_draft(const struct snapdir *s, const struct snapstore_id *id,
                           struct snapdir_draft *listing, struct err *err) {
    char hex[SNAPSTORE_HEX_MAX];
    struct timespec now[2];
    int r = fsync(listing->fd) < 0 ? -errno : 0;
    if (r == 0) r = snapdir_draft_rename(listing, s->trees, snapstore_id_hex(id, hex), 0);
    clock_gettime(CLOCK_REALTIME, &now[0]); /* the file system's own time lags */
    now[1] = now[0];
    if (r == 0 && (utimensat(s->trees, hex, now, 0) < 0 || fsync(s->trees) < 0)) r = -errno;
    return r < 0 ? write_tree_error(err, r) : 0;
}

int snapdir_put_tree(const struct snapdir *s, const struct snapstore_id *id, const void *data,
                     size_t len, struct err *err) {
    auto_draft struct snapdir_draft listing = SNAPDIR_NO_DRAFT;
    int r = snapdir_draft_begin(s, &listing);
    if (r == 0) r = fd_write_all(listing.fd, data, len);
    return r < 0 ? write_tree_error(err, r) : snapdir_put_tree_draft(s, id, &listing, err);
}

int snapstore_check_path_exists(const struct snapstore *s, const struct snapstore_id *id,
                                const char *path, struct err *err) {
    auto_snapdir struct snapdir dir = SNAPDIR_CLOSED;
    auto_listing struct listing l = {0};
    int r = snapdir_open(&dir, s, SNAPDIR_READ, err);
    if (r == 0) r = snapdir_read_tree(&dir, id, &l, err);
    return r < 0 ? r : listing_narrow_to_subtree(&l, path, SNAPSTORE_ENTRY, err);
}

int snapstore_stat(const struct snapstore *s, const struct snapstore_id *id,
                   struct snapstore_tree *ret, struct err *err) {
    auto_snapdir struct snapdir shelf = SNAPDIR_CLOSED;
    auto_tree_file struct tree_file t = TREE_FILE_CLOSED;
    int r = snapdir_open(&shelf, s, SNAPDIR_READ, err);
    if (r == 0) r = tree_file_open(&t, &shelf, id, err);
    if (r == 0)
        *ret = (struct snapstore_tree){
            .id = *id, .files = t.outline.n, .bytes = t.bytes, .listing_bytes = t.len};
    return r;
}
