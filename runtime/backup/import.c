// SPDX-License-Identifier: Apache-2.0
/* The files first move into a flat directory in work/, and are verified there. */
#include "runtime/backup/import.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/backup/layout.h"
#include "runtime/snapshot/loose.h"
#include "runtime/snapshot/thread_pool.h"

enum { IMPORT_PIECES_PER_JOB = 64, IMPORT_SYNC_EACH_MAX = 256 };

struct tree_import {
    const struct backup_import *what;
    const struct snapdir *store;
    struct chunks *chunks;
    struct listing listing;
    struct sparse_archive sparse;
    uint32_t *names; /* for each entry: a selected name of its data, or 0 */
    uint32_t n_files;
    int dir, files; /* the download, and the flat directory */
};

static int damaged_backup_error(struct err *err) {
    return err_say(err, -EBADMSG, "the backup is damaged: its files do not match their checksums");
}

static int open_beneath_no_symlinks(int dir, const char *path) {
    return sys_openat2(dir, path, O_PATH | O_CLOEXEC, 0, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
}

/* Checks the type first, because opening a device or a FIFO has side effects. Rejects hard links, through
 * which a verified file could be changed. */
static int open_regular(int dir, const char *path, uint64_t *ret_size, struct err *err) {
    char link[32];
    struct stat st;
    auto_fd int found = open_beneath_no_symlinks(dir, path);
    if (found < 0 && found != -ENOENT) return err_set(err, found, "cannot open a downloaded file");
    if (found < 0 || fstat(found, &st) < 0 || !S_ISREG(st.st_mode) || st.st_nlink != 1)
        return damaged_backup_error(err);
    if (ret_size) *ret_size = (uint64_t) st.st_size;
    snprintf(link, sizeof link, "/proc/self/fd/%d", found);
    int fd = open(link, O_RDWR | O_CLOEXEC);
    return fd < 0 ? err_set(err, -errno, "cannot open a downloaded file") : fd;
}

static int read_and_verify_listing(struct tree_import *t, const struct snapstore_id *id,
                                   struct err *err) {
    struct snapstore_id found;
    uint64_t size = 0;
    auto_fd int fd = open_regular(t->dir, LAYOUT_LISTING, &size, err);
    if (fd < 0) return fd;
    if (size > LISTING_MAX) return damaged_backup_error(err);
    auto_free char *data = mem_zalloc(size + 1);
    ssize_t n = data ? fd_read_full(fd, data, size) : -ENOMEM;
    int r = n < 0 ? (int) n : snapstore__digest(data, size, &found);
    if (r < 0) return err_set(err, r, "cannot read a downloaded file");
    if (!snapstore_id_eq(&found, id)) return damaged_backup_error(err);
    return listing_parse(steal_ptr(&data), size, &t->listing, err);
}

static int select_files(struct tree_import *t, struct err *err) {
    const struct listing *l = &t->listing;
    t->dir = open_beneath_no_symlinks(t->what->dir, t->what->name);
    int r =
        t->dir < 0 ? damaged_backup_error(err) : read_and_verify_listing(t, &t->what->tree, err);
    if (r < 0) return r;
    const uint32_t top = listing_find(l, t->what->path);
    if (top == l->n)
        return err_say(err, -ENOENT, "the backup does not have \"%.160s\"", t->what->path);
    t->names = mem_array(l->n, sizeof *t->names);
    if (!t->names || sparse_archive_init(&t->sparse, l) < 0)
        return err_set(err, -ENOMEM, "cannot import the backup");
    for (uint32_t i = top; i < l->entries[top].end; i++) {
        const uint32_t inode = listing_inode(l, i);
        const struct listing_head *h = l->entries[inode].head;
        if (!S_ISREG(h->mode) || !h->data_len || t->names[inode]) continue;
        t->names[inode] = i;
        t->n_files++;
    }
    return 0;
}

static void tree_import_fini(struct tree_import *t) {
    chunks_free(t->chunks);
    sparse_archive_fini(&t->sparse);
    listing_fini(&t->listing);
    mem_free(t->names);
    fd_close(&t->dir);
    fd_close(&t->files);
}

int backup_import_measure(const struct backup_import *what, uint64_t *ret_bytes, bool *ret_sparse,
                          struct err *err) {
    struct tree_import t = {.what = what, .files = -1};
    int r = select_files(&t, err);
    *ret_bytes = 0;
    *ret_sparse = false;
    for (uint32_t i = 0; r == 0 && i < t.listing.n; i++) {
        if (!t.names[i]) continue;
        if (layout_is_sparse(t.listing.entries[i].head))
            *ret_sparse = true;
        else
            *ret_bytes += t.listing.entries[i].head->size;
    }
    if (*ret_sparse) *ret_bytes += t.sparse.size;
    tree_import_fini(&t);
    return r;
}

/* ---- collecting ---- */

static int open_data_dir(const struct tree_import *t, uint32_t entry) {
    if (!entry) return open_beneath_no_symlinks(t->dir, LAYOUT_DATA);
    auto_fd int parent = open_data_dir(t, t->listing.entries[entry].parent);
    return parent < 0 ? parent : open_beneath_no_symlinks(parent, t->listing.entries[entry].name);
}

static int move_plain_files(const struct tree_import *t, struct err *err) {
    char name[LOOSE_NAME_MAX];
    auto_fd int dir = -1;
    for (uint32_t i = 0, opened = UINT32_MAX; i < t->listing.n; i++) {
        if (!t->names[i] || layout_is_sparse(t->listing.entries[i].head)) continue;
        const struct listing_entry *e = &t->listing.entries[t->names[i]];
        if (opened != e->parent) {
            fd_close(&dir);
            dir = open_data_dir(t, opened = e->parent);
        }
        int r = dir < 0                                                     ? dir
                : renameat(dir, e->name, t->files, loose_name(i, name)) < 0 ? -errno
                                                                            : 0;
        if (r == -ENOENT || r == -ENOTDIR || r == -ELOOP) return damaged_backup_error(err);
        if (r < 0) return err_set(err, r, "cannot move a downloaded file");
    }
    return 0;
}

static int extract_sparse(const struct tree_import *t, const struct sparse_member *m,
                          struct err *err) {
    const struct listing_head *h = t->listing.entries[m->entry].head;
    char name[LOOSE_NAME_MAX];
    size_t n;
    const struct listing_chunk *p = listing_file_chunks(h, &n);
    auto_fd int from = open_regular(t->dir, LAYOUT_SPARSE, NULL, err);
    if (from < 0) return from;
    auto_free uint8_t *data = mem_alloc(CHUNK_BYTES);
    auto_fd int to =
        openat(t->files, loose_name(m->entry, name), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int r = to < 0 ? -errno : data ? 0 : -ENOMEM;
    for (size_t i = 0; r == 0 && i < n; i++) {
        const uint64_t offset = m->offset + m->header.len + i * CHUNK_BYTES;
        ssize_t got = snapdir_pread(from, data, listing_chunk_len(h->size, p[i].place), offset);
        r = got < 0 ? (int) got : fd_pwrite_all(to, data, (size_t) got, p[i].place * CHUNK_BYTES);
        if (i % IMPORT_PIECES_PER_JOB == 0) loose_punch_hole(t->store, from, 0, offset);
        if (r == 0) r = snapdir_check_cancel(t->store, NULL);
    }
    return r < 0 ? err_set(err, r, "cannot extract a sparse file") : 0;
}

static int move_files_to_work_dir(const struct tree_import *t, struct err *err) {
    int r = move_plain_files(t, err);
    for (size_t i = 0; r == 0 && i < t->sparse.n; i++)
        if (t->names[t->sparse.members[i].entry]) r = extract_sparse(t, &t->sparse.members[i], err);
    if (r < 0) return r;
    r = fd_remove_tree(t->what->dir, t->what->name);
    return r < 0 ? err_set(err, r, "cannot remove the downloaded files") : 0;
}

/* ---- verifying ---- */

static int zero_range(int fd, uint64_t from, uint64_t to) {
    static const uint8_t zeros[4096];
    if (from >= to || fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) from,
                                (off_t) (to - from)) == 0)
        return 0;
    int r = errno == EOPNOTSUPP ? 0 : -errno;
    for (; r == 0 && from < to; from += sizeof zeros)
        r = fd_pwrite_all(fd, zeros, MIN(sizeof zeros, to - from), from);
    return r;
}

/* No digest covers the bytes between and after the file's chunks. */
static int restore_holes(int fd, const struct listing_head *h, uint64_t size) {
    size_t n;
    const struct listing_chunk *p = listing_file_chunks(h, &n);
    int r = size != h->size && ftruncate(fd, (off_t) h->size) < 0 ? -errno : 0;
    if (layout_is_sparse(h)) return r;
    for (size_t i = 0; r == 0 && i <= n; i++)
        r = zero_range(fd, i ? (p[i - 1].place + 1) * CHUNK_BYTES : 0,
                       i < n ? p[i].place * CHUNK_BYTES : h->size);
    return r;
}

static int verify_and_store_chunks(const struct crew_job *job, struct chunk_io *io,
                                   struct err *err) {
    const struct tree_import *t = job->ctx;
    const struct listing_head *h = ((const struct listing_entry *) job->what)->head;
    size_t n;
    const struct listing_chunk *p = listing_file_chunks(h, &n);
    const uint64_t offset = p[job->from].place * CHUNK_BYTES,
                   len = (p[job->to - 1].place + 1) * CHUNK_BYTES - offset;
    /* Writeback overlaps the hashing. The sync reports its failures. */
    if (t->what->mode == IMPORT_LOOSE && n >= IMPORT_PIECES_PER_JOB)
        (void) sync_file_range(job->fd, (off_t) offset, (off_t) len, SYNC_FILE_RANGE_WRITE);
    for (size_t i = job->from; i < job->to; i++) {
        uint32_t number;
        int r = snapdir_read_file_chunk(job->fd, h, &p[i], io->data);
        if (r < 0)
            return r == -EBADMSG ? damaged_backup_error(err)
                                 : err_set(err, r, "cannot read a downloaded file");
        if (t->chunks)
            r = chunks_add(t->chunks, io, listing_chunk_len(h->size, p[i].place), false, &number,
                           err);
        if (r < 0) return r;
    }
    if (t->chunks) loose_punch_hole(t->store, job->fd, offset, len);
    return 0;
}

static int queue_file_verification(struct tree_import *t, struct thread_pool *pool, uint32_t entry,
                                   struct err *err) {
    struct listing_entry *e = &t->listing.entries[entry];
    char name[LOOSE_NAME_MAX];
    uint64_t size = 0;
    size_t n;
    auto_fd int fd = open_regular(t->files, loose_name(entry, name), &size, err);
    if (fd < 0) return fd;
    int r = restore_holes(fd, e->head, size);
    if (r < 0) return err_set(err, r, "cannot write to a downloaded file");
    (void) listing_file_chunks(e->head, &n);
    struct crew_job job = {.run = verify_and_store_chunks, .ctx = t, .what = e, .fd = fd};
    for (; r == 0 && job.from < n; job.from = job.to) {
        job.to = MIN(n, job.from + IMPORT_PIECES_PER_JOB);
        r = thread_pool_submit(pool, &job, err);
    }
    return r;
}

static int verify_files(struct tree_import *t, struct err *err) {
    struct thread_pool *pool = NULL;
    int r = thread_pool_new(t->store, (struct thread_pool_options){0}, &pool, err);
    for (uint32_t i = 0; r == 0 && i < t->listing.n; i++)
        if (t->names[i]) r = queue_file_verification(t, pool, i, err);
    if (r == 0) r = thread_pool_wait(pool, err);
    thread_pool_free(pool);
    return r;
}

/* ---- storing ---- */

static int fsync_imported_files(const struct tree_import *t) {
    char name[LOOSE_NAME_MAX];
    if (t->n_files > IMPORT_SYNC_EACH_MAX) return syncfs(t->files) < 0 ? -errno : 0;
    for (uint32_t i = 0; i < t->listing.n; i++) {
        if (!t->names[i]) continue;
        auto_fd int fd = openat(t->files, loose_name(i, name), O_RDONLY | O_CLOEXEC);
        if (fd < 0 || fsync(fd) < 0) return -errno;
    }
    return fsync(t->files) < 0 ? -errno : 0;
}

/* Loose files are published after their listing, because garbage collection finds them through it. */
static int store_tree(const struct tree_import *t, const char *work_name, struct err *err) {
    int r = 0;
    if (t->chunks) {
        for (uint32_t i = t->chunks->first_new; i < t->chunks->n; i++)
            t->chunks->all[i].used = true;
        r = chunks_commit(t->chunks, err);
    }
    if (r == 0)
        r = snapdir_put_tree(t->store, &t->what->tree, t->listing.data, t->listing.len, err);
    if (r < 0 || t->chunks) return r;
    r = fsync_imported_files(t);
    if (r == 0) r = loose_publish(t->store, &t->what->tree, work_name);
    return r < 0 ? err_set(err, r, "cannot write to the snapshot store") : 0;
}

int backup_import_tree(const struct snapdir *store, const struct backup_import *what,
                       struct err *err) {
    char name[SNAPDIR_NAME_MAX];
    struct tree_import t = {
        .what = what, .store = store, .files = snapdir_make_work_dir(store, name, err)};
    if (t.files < 0) return t.files;
    int r = select_files(&t, err);
    if (r == 0) r = move_files_to_work_dir(&t, err);
    if (r == 0 && what->mode == IMPORT_CHUNKS) r = chunks_open(store, &t.chunks, err);
    if (r == 0) r = verify_files(&t, err);
    if (r == 0 && what->mode != IMPORT_TEST) r = store_tree(&t, name, err);
    tree_import_fini(&t);
    (void) fd_remove_tree(store->work, name); /* a later sweep retries */
    return r;
}
