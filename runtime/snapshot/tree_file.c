// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/tree_file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"

static int read_error(struct err *err, int code) {
    return err_set(err, code, "cannot read the list of files");
}

/* ---- loading ---- */

struct loader {
    struct tree_file *tree;
    struct buf outline;
    size_t n_entries, cap_tables;
    uint64_t at; /* the next byte to take */
    uint64_t window_at, window_len;
    char window[CHUNK_BYTES];
};

/* Consumes LEN bytes, at most CHUNK_BYTES. *RET is valid until the next call. */
static int take(struct loader *l, size_t len, const char **ret) {
    if (len > l->tree->len - l->at) return -EBADMSG;
    if (l->at + len > l->window_at + l->window_len) {
        l->window_at = l->at;
        l->window_len = MIN(sizeof l->window, l->tree->len - l->at);
        const int r = snapdir_pread_all(l->tree->fd, l->window, l->window_len, l->at);
        if (r < 0) return r;
    }

    *ret = l->window + (l->at - l->window_at);
    l->at += len;
    return 0;
}

static int copy_to_outline(struct loader *l, uint64_t len) {
    for (size_t n; (n = MIN(len, sizeof l->window)) > 0; len -= n) {
        const char *data;
        int r = take(l, n, &data);
        if (r == 0) r = buf_add(&l->outline, data, n);
        if (r < 0) return r;
    }
    return 0;
}

static int copy_name(struct loader *l) {
    for (size_t i = 0; i <= NAME_MAX; i++) {
        const int r = copy_to_outline(l, 1);
        if (r < 0 || !l->outline.data[l->outline.len - 1]) return r;
    }
    return -EBADMSG;
}

static int validate_and_count_chunks(struct loader *l, uint64_t file_size, uint32_t n) {
    uint64_t first_free = 0;
    for (uint32_t i = 0; i < n; i++) {
        const char *data;
        const int r = take(l, sizeof(struct listing_chunk), &data);
        if (r < 0) return r;

        const uint64_t place = ((const struct listing_chunk *) data)->place;
        if (!listing_place_is_valid(file_size, first_free, place)) return -EBADMSG;
        l->tree->bytes += listing_chunk_len(file_size, place);
        first_free = place + 1;
    }
    l->tree->pieces += n;
    return 0;
}

/* Copies the head without the length of the chunks. Returns their number. */
static int copy_head(struct loader *l, struct listing_head *ret) {
    const char *data;
    int r = take(l, sizeof *ret, &data);
    if (r < 0) return r;
    memcpy(ret, data, sizeof *ret);

    const uint32_t table_bytes = S_ISREG(ret->mode) ? ret->data_len : 0;
    if (table_bytes % sizeof(struct listing_chunk)) return -EBADMSG;
    ret->data_len -= table_bytes;
    r = buf_add(&l->outline, ret, sizeof *ret);
    return r < 0 ? r : (int) (table_bytes / sizeof(struct listing_chunk));
}

/* Validates only the chunks. The rest is left to listing_parse. */
static int load_entry(struct loader *l) {
    struct listing_head head;
    if (l->n_entries == LISTING_ENTRIES_MAX) return -EBADMSG;
    int r = array_grow(&l->tree->tables, &l->cap_tables, l->n_entries + 1);
    if (r == 0) r = copy_to_outline(l, 1); /* the depth */
    if (r == 0) r = copy_name(l);
    const int n_chunks = r < 0 ? r : copy_head(l, &head);
    if (n_chunks < 0) return n_chunks;

    r = copy_to_outline(l, (uint64_t) head.xattrs_len + head.data_len);
    if (r < 0) return r;
    l->tree->tables[l->n_entries++] = (struct chunk_table){l->at, (uint32_t) n_chunks};
    return validate_and_count_chunks(l, head.size, (uint32_t) n_chunks);
}

static int load_outline(struct tree_file *t, struct err *err) {
    auto_free struct loader *l = mem_alloc(sizeof *l);
    if (!l) return read_error(err, -ENOMEM);
    memset(l, 0, offsetof(struct loader, window));
    l->tree = t;
    buf_init(&l->outline, LISTING_MAX);

    int r = t->len > LISTING_MAX ? -EBADMSG : copy_to_outline(l, strlen(LISTING_MAGIC));
    while (r == 0 && l->at < t->len) r = load_entry(l);

    const size_t len = l->outline.len;
    r = r < 0 ? read_error(err, r) : listing_parse(buf_take(&l->outline), len, &t->outline, err);
    buf_fini(&l->outline);
    return r;
}

int tree_file_load(struct tree_file *t, int fd, struct err *err) {
    struct stat st;
    if (fstat(fd, &st) < 0 || (t->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0)
        return read_error(err, -errno);

    t->len = (uint64_t) st.st_size;
    const int r = load_outline(t, err);
    if (r < 0) tree_file_close(t);
    return r;
}

int tree_file_open(struct tree_file *t, const struct snapdir *s, const struct snapstore_id *id,
                   struct err *err) {
    auto_fd int fd = snapdir_open_tree(s, id, err);
    return fd < 0 ? fd : tree_file_load(t, fd, err);
}

void tree_file_close(struct tree_file *t) {
    fd_close(&t->fd);
    listing_fini(&t->outline);
    mem_free(t->tables);
    *t = TREE_FILE_CLOSED;
}

/* The result is not written to the store, whose disk may be full. */
int tree_file_narrow_to_subtree(struct tree_file *t, const char *path, const char *name,
                                struct err *err) {
    auto_listing struct listing l = {0};
    int r = snapdir_read_listing(t->fd, &l, err);
    if (r == 0) r = listing_narrow_to_subtree(&l, path, name, err);
    if (r < 0) return r;

    auto_fd int fd = memfd_create("listing", MFD_CLOEXEC);
    r = fd < 0 ? -errno : fd_write_all(fd, l.data, l.len);
    if (r < 0) return read_error(err, r);
    tree_file_close(t);
    return tree_file_load(t, fd, err);
}

/* ---- chunks ---- */

int table_reader_next(struct table_reader *r, struct listing_chunk *ret) {
    if (r->next == r->n_buffered) {
        const uint32_t n = MIN(r->unread.n, TABLE_READER_CHUNKS);
        const int status = snapdir_pread_all(r->fd, r->buffered, n * sizeof *ret, r->unread.at);
        if (status < 0 || !n) return status;

        r->unread = (struct chunk_table){r->unread.at + n * sizeof *ret, r->unread.n - n};
        r->n_buffered = n;
        r->next = 0;
    }
    *ret = r->buffered[r->next++];
    return 1;
}

static int each_chunk_of_file(const struct tree_file *t, uint32_t entry, tree_file_chunk_fn *each,
                              void *ctx) {
    const uint64_t size = t->outline.entries[entry].head->size;
    struct table_reader reader = {.fd = t->fd, .unread = t->tables[entry]};
    struct listing_chunk chunk;
    int r;
    while ((r = table_reader_next(&reader, &chunk)) == 1) {
        r = each(ctx, entry, &chunk, listing_chunk_len(size, chunk.place));
        if (r < 0) break;
    }
    return r;
}

int tree_file_each_chunk(const struct tree_file *t, tree_file_chunk_fn *each, void *ctx) {
    int r = 0;
    for (uint32_t entry = 0; r == 0 && entry < t->outline.n; entry++)
        if (t->tables[entry].n) r = each_chunk_of_file(t, entry, each, ctx);
    return r;
}
