// SPDX-License-Identifier: Apache-2.0
#include "runtime/backup/import.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/backup/layout.h"
#include "runtime/snapshot/thread_pool.h"

enum { IMPORT_PIECES_PER_JOB = 64 };

struct import_file {
    const struct listing_head *head;
    const struct sparse_member *sparse; /* NULL: it is in data/ */
    uint32_t *chunks;                   /* the chunk number of each piece */
};

struct tree_import {
    struct snapdir store;
    struct chunks *chunks;
    struct thread_pool *pool;
    struct listing listing;
    struct sparse_archive sparse;
    struct import_file *files; /* one for each entry */
    uint32_t *numbers;         /* the chunks of all files */
    int dir;
};

static int import_damaged(struct err *err) {
    return err_say(err, -EBADMSG, "the backup is damaged: its files do not match their checksums");
}

static int open_untrusted(int dir, const char *path) {
    return sys_openat2(dir, path, O_PATH | O_CLOEXEC, 0, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
}

/* Checks the type first, because opening a device or a FIFO has side effects. */
static int open_regular(int dir, const char *path, uint64_t *ret_size, struct err *err) {
    char link[32];
    struct stat st;
    auto_fd int found = open_untrusted(dir, path);
    if (found < 0 && found != -ENOENT) return err_set(err, found, "cannot open a downloaded file");
    if (found < 0 || fstat(found, &st) < 0 || !S_ISREG(st.st_mode)) return import_damaged(err);
    if (ret_size) *ret_size = (uint64_t) st.st_size;
    snprintf(link, sizeof link, "/proc/self/fd/%d", found);
    int fd = open(link, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? err_set(err, -errno, "cannot open a downloaded file") : fd;
}

static int import_listing(struct tree_import *t, const struct snapstore_id *id, struct err *err) {
    struct snapstore_id found;
    uint64_t size = 0;
    auto_fd int fd = open_regular(t->dir, LAYOUT_LISTING, &size, err);
    if (fd < 0) return fd;
    if (size > LISTING_MAX) return import_damaged(err);
    auto_free char *data = mem_zalloc(size + 1);
    ssize_t n = data ? fd_read_full(fd, data, size) : -ENOMEM;
    int r = n < 0 ? (int) n : snapstore__digest(data, size, &found);
    if (r < 0) return err_set(err, r, "cannot read a downloaded file");
    if (!snapstore_id_eq(&found, id)) return import_damaged(err);
    return listing_parse(steal_ptr(&data), size, &t->listing, err);
}

static int import_pieces(const struct crew_job *job, struct chunk_io *io, struct err *err) {
    const struct import_file *f = job->what;
    size_t n;
    const struct listing_piece *p = listing_pieces(f->head, &n);
    for (size_t i = job->from; i < job->to; i++) {
        uint32_t len = listing_piece_len(f->head->size, p[i].place);
        uint64_t offset = f->sparse ? f->sparse->offset + f->sparse->header.len + i * CHUNK_BYTES
                                    : p[i].place * CHUNK_BYTES;
        ssize_t got = snapdir_pread(job->fd, io->data, len, offset);
        if (got < 0) return err_set(err, (int) got, "cannot read a downloaded file");
        if (got < (ssize_t) len) return import_damaged(err);
        int r = chunks_add(job->ctx, io, len, false, &f->chunks[i], err);
        if (r < 0) return r;
    }
    return 0;
}

static int submit_file(struct tree_import *t, uint32_t entry, size_t n_pieces, struct err *err) {
    struct import_file *f = &t->files[entry];
    struct buf path;
    buf_init(&path, LISTING_MAX);
    buf_puts(&path, f->sparse ? LAYOUT_SPARSE : LAYOUT_DATA "/");
    if (!f->sparse) layout_path(&t->listing, entry, &path);
    auto_fd int fd = buf_error(&path) ? err_set(err, -ENOMEM, "cannot import the backup")
                                      : open_regular(t->dir, path.data, NULL, err);
    buf_fini(&path);
    struct crew_job job = {.run = import_pieces, .ctx = t->chunks, .what = f, .fd = fd};
    int r = fd < 0 ? fd : 0;
    for (; r == 0 && job.from < n_pieces; job.from = job.to) {
        job.to = job.from + IMPORT_PIECES_PER_JOB;
        if (job.to > n_pieces) job.to = n_pieces;
        r = snapdir_check_cancel(&t->store, err);
        if (r == 0) r = thread_pool_submit(t->pool, &job, err);
    }
    return r;
}

static int import_files(struct tree_import *t, struct err *err) {
    const struct listing *l = &t->listing;
    t->files = mem_array(l->n, sizeof *t->files);
    t->numbers = mem_array(l->pieces + 1, sizeof *t->numbers);
    if (!t->files || !t->numbers || sparse_archive_init(&t->sparse, l) < 0)
        return err_set(err, -ENOMEM, "cannot import the backup");
    for (size_t i = 0; i < t->sparse.n; i++)
        t->files[t->sparse.members[i].entry].sparse = &t->sparse.members[i];
    uint32_t *next = t->numbers;
    for (uint32_t i = 0; i < l->n; i++) {
        size_t n = 0;
        t->files[i].head = l->entries[i].head;
        t->files[i].chunks = next;
        if (S_ISREG(l->entries[i].head->mode)) (void) listing_pieces(l->entries[i].head, &n);
        next += n;
        int r = n ? submit_file(t, i, n, err) : 0;
        if (r < 0) return r;
    }
    return thread_pool_wait(t->pool, err);
}

static int verify_and_commit(struct tree_import *t, struct err *err) {
    const uint32_t *number = t->numbers;
    for (struct listing_cursor k = {0}; listing_next_piece(&t->listing, &k);) {
        struct chunk *c = &t->chunks->all[*number++];
        if (!snapstore_id_eq(&c->is.id, k.id)) return import_damaged(err);
        c->used = true;
    }
    return chunks_commit(t->chunks, err);
}

int backup_import_tree(const struct snapstore *s, int dir, const char *name,
                       const struct snapstore_id *id, struct err *err) {
    auto_fd int top = open_untrusted(dir, name);
    struct tree_import t = {.store = SNAPDIR_CLOSED, .dir = top};
    int r = top < 0 ? import_damaged(err) : import_listing(&t, id, err);
    if (r == 0) r = snapdir_open(&t.store, s, SNAPDIR_WRITE, err);
    if (r == 0) r = chunks_open(&t.store, &t.chunks, err);
    if (r == 0) r = thread_pool_new(&t.store, false, &t.pool, err);
    if (r == 0) r = import_files(&t, err);
    thread_pool_free(t.pool);
    if (r == 0) r = verify_and_commit(&t, err);
    if (r == 0) r = snapdir_put_tree(&t.store, id, t.listing.data, t.listing.len, err);
    chunks_free(t.chunks);
    snapdir_close(&t.store);
    sparse_archive_fini(&t.sparse);
    listing_fini(&t.listing);
    mem_free(t.files);
    mem_free(t.numbers);
    return r;
}
