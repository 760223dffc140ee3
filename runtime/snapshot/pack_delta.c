// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/pack_delta.h"

#include <errno.h>
#include <sys/param.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/patch.h"

static int transfer_error(const struct pack_delta *d, int code) {
    return code == -EBADMSG
               ? err_say(d->err, code, "the snapshot was changed or damaged in transit")
               : err_set(d->err, code, "cannot transfer the snapshot");
}

static int write_bytes(const struct pack_delta *d, const void *data, size_t len) {
    return d->pipe->write(d->pipe->ctx, data, len, d->err);
}

static int read_bytes(const struct pack_delta *d, void *data, size_t len) {
    return d->pipe->read(d->pipe->ctx, data, len, d->err);
}

static void report_saving(const struct pack_delta *d, size_t len, size_t plain_len) {
    if (d->pipe->saved && len < plain_len) d->pipe->saved(d->pipe->ctx, plain_len - len);
}

/* ---- the listing ---- */

enum {
    SEGMENT_BYTES = 128 << 10,
    WINDOW_MARGIN_BYTES = 64 << 10, /* for what is inserted or deleted within a segment */
    WINDOW_BYTES = SEGMENT_BYTES + 2 * WINDOW_MARGIN_BYTES,
};

struct segment_head {
    uint32_t window_at, window_len; /* in the base's listing */
    uint32_t len;                   /* of the difference */
};

struct segment {
    char window[WINDOW_BYTES], plain[SEGMENT_BYTES];
    char difference[];
};

/* RET stays closed unless both ends have the base. */
static int agree_on_base(const struct pack_delta *d, struct tree_file *ret) {
    const uint8_t is_here = tree_file_open(ret, d->store, d->base, NULL) == 0;
    uint8_t is_there = 0;
    int r = write_bytes(d, &is_here, sizeof is_here);
    if (r == 0) r = read_bytes(d, &is_there, sizeof is_there);
    if (!is_there) tree_file_close(ret);
    return r;
}

/* Sets SAME[N] to the entry of OLD with the path of entry N of NEW, for all below two such directories. It stays 0 if there is none. */
static void match_entries(const struct listing *old, uint32_t old_dir, const struct listing *new,
                          uint32_t new_dir, uint32_t *same) {
    uint32_t o = old_dir + 1, n = new_dir + 1;
    while (o < old->entries[old_dir].end && n < new->entries[new_dir].end) {
        const int order = strcmp(old->entries[o].name, new->entries[n].name);
        if (order == 0) {
            same[n] = o;
            match_entries(old, o, new, n, same);
        }
        if (order <= 0) o = old->entries[o].end;
        if (order >= 0) n = new->entries[n].end;
    }
}

/* Follows where the base's listing has the bytes that correspond to those of the new one. */
struct alignment {
    const struct tree_file *base, *tree;
    const uint32_t *same; /* from match_entries */
    uint32_t next_entry;
    int64_t shift;
};

/* For the segment that starts at AT. Calls must be in ascending order. */
static struct segment_head choose_window(struct alignment *a, uint64_t at) {
    const struct chunk_table *old = a->base->tables, *new = a->tree->tables;
    for (; a->next_entry < a->tree->outline.n && new[a->next_entry].at <= at; a->next_entry++) {
        const uint32_t same = a->same[a->next_entry];
        if (same) a->shift = (int64_t) old[same].at - (int64_t) new[a->next_entry].at;
    }

    const uint64_t wanted = (uint64_t) MAX((int64_t) at + a->shift - WINDOW_MARGIN_BYTES, 0);
    const uint64_t from = MIN(wanted, a->base->len);
    return (struct segment_head){.window_at = (uint32_t) from,
                                 .window_len = (uint32_t) MIN(a->base->len - from, WINDOW_BYTES)};
}

static int send_segment(const struct pack_delta *d, struct alignment *a, uint64_t at,
                        struct segment *s) {
    struct segment_head head = choose_window(a, at);
    const size_t len = MIN(a->tree->len - at, SEGMENT_BYTES);
    int r = snapdir_pread_all(a->base->fd, s->window, head.window_len, head.window_at);
    if (r == 0) r = snapdir_pread_all(a->tree->fd, s->plain, len, at);
    if (r == 0)
        r = delta_encode_listing((struct delta_bytes){s->window, head.window_len},
                                 (struct delta_bytes){s->plain, len}, s->difference);
    if (r < 0) return transfer_error(d, r);

    head.len = (uint32_t) r;
    report_saving(d, sizeof head + head.len, len);
    r = write_bytes(d, &head, sizeof head);
    return r < 0 ? r : write_bytes(d, s->difference, head.len);
}

int pack_delta_send_listing(const struct pack_delta *d, const struct tree_file *tree) {
    auto_tree_file struct tree_file base = TREE_FILE_CLOSED;
    int r = agree_on_base(d, &base);
    if (r < 0) return r;

    auto_free uint32_t *same = mem_array(tree->outline.n, sizeof *same);
    auto_free struct segment *s = mem_alloc(sizeof *s + delta_bound(SEGMENT_BYTES));
    if (!same || !s) return transfer_error(d, -ENOMEM);
    if (base.outline.n) match_entries(&base.outline, 0, &tree->outline, 0, same);

    struct alignment a = {.base = &base, .tree = tree, .same = same};
    for (uint64_t at = 0; r == 0 && at < tree->len; at += SEGMENT_BYTES)
        r = send_segment(d, &a, at, s);
    return r;
}

/* Fills LEN bytes of S->plain. */
static int receive_segment(const struct pack_delta *d, const struct tree_file *base, size_t len,
                           struct segment *s) {
    struct segment_head head = {0};
    int r = read_bytes(d, &head, sizeof head);
    if (r < 0) return r;
    if (!head.len || head.len > delta_bound(len) || head.window_len > WINDOW_BYTES ||
        (uint64_t) head.window_at + head.window_len > base->len)
        return transfer_error(d, -EBADMSG);

    report_saving(d, sizeof head + head.len, len);
    r = read_bytes(d, s->difference, head.len);
    if (r < 0) return r;

    r = snapdir_pread_all(base->fd, s->window, head.window_len, head.window_at);
    if (r == 0)
        r = delta_decode_listing((struct delta_bytes){s->window, head.window_len},
                                 (struct delta_bytes){s->difference, head.len}, s->plain, len);
    return r < 0 ? transfer_error(d, r) : 0;
}

int pack_delta_receive_listing(const struct pack_delta *d, uint64_t len, int fd) {
    auto_tree_file struct tree_file base = TREE_FILE_CLOSED;
    auto_free struct segment *s = mem_alloc(sizeof *s + delta_bound(SEGMENT_BYTES));
    int r = s ? agree_on_base(d, &base) : transfer_error(d, -ENOMEM);
    for (size_t n; r == 0 && (n = MIN(len, SEGMENT_BYTES)) > 0; len -= n) {
        r = receive_segment(d, &base, n, s);
        if (r == 0 && (r = fd_write_all(fd, s->plain, n)) < 0) return transfer_error(d, r);
    }
    return r;
}

/* ---- the patch ---- */

static int read_patch_error(const struct pack_delta *d, int code) {
    return err_set(d->err, code, "cannot read the changes since the previous copy");
}

static int send_record(const struct pack_delta *d, const struct patch_cursor *k, void *difference) {
    int r = patch_cursor_read_difference(k, difference);
    if (r < 0) return read_patch_error(d, r);

    report_saving(d, sizeof k->head + k->head.len, k->head.chunk_len);
    r = write_bytes(d, &k->head, sizeof k->head);
    return r < 0 ? r : write_bytes(d, difference, k->head.len);
}

/* Omits the chunks that had changed again by the capture's last pass. */
static int send_records(const struct pack_delta *d, int patch, struct base_tree *tree) {
    auto_free void *difference = mem_alloc(delta_bound(CHUNK_BYTES));
    if (!difference) return transfer_error(d, -ENOMEM);

    for (struct patch_cursor k = {.fd = patch};;) {
        const int found = patch_cursor_next(&k);
        if (found < 0) return read_patch_error(d, found);
        if (!found) return write_bytes(d, &(struct patch_head){0}, sizeof(struct patch_head));

        const int is_needed = base_tree_find(tree, &k.head.chunk, NULL);
        if (is_needed < 0) return read_patch_error(d, is_needed);

        int r = snapdir_check_cancel(d->store, d->err);
        if (r == 0 && is_needed) r = send_record(d, &k, difference);
        if (r < 0) return r;
    }
}

int pack_delta_send_patch(const struct pack_delta *d, struct base_tree *tree) {
    auto_fd int patch = patch_open_file(d->store, d->tree);
    return patch < 0 ? read_patch_error(d, patch) : send_records(d, patch, tree);
}

static int receive_records(const struct pack_delta *d, uint64_t most_records,
                           struct patch_writer *patch, uint64_t *bytes) {
    auto_free void *difference = mem_alloc(delta_bound(CHUNK_BYTES));
    if (!difference) return transfer_error(d, -ENOMEM);

    for (uint64_t n = 0;; n++) {
        struct patch_head head = {0};
        int r = snapdir_check_cancel(d->store, d->err);
        if (r == 0) r = read_bytes(d, &head, sizeof head);
        if (r < 0 || !head.len) return r;
        if (n == most_records || !patch_head_is_valid(&head)) return transfer_error(d, -EBADMSG);

        report_saving(d, sizeof head + head.len, head.chunk_len);
        r = read_bytes(d, difference, head.len);
        if (r == 0) r = patch_writer_add(patch, &head, difference, d->err);
        if (r < 0) return r;
        *bytes += head.chunk_len;
    }
}

int pack_delta_receive_patch(const struct pack_delta *d, const struct tree_file *tree,
                             uint64_t *bytes) {
    struct patch_writer patch;
    int r = patch_writer_begin(&patch, d->store, d->err);
    if (r == 0) r = receive_records(d, tree->pieces, &patch, bytes);
    if (r == 0) r = patch_writer_publish(&patch, d->tree, d->err);
    patch_writer_fini(&patch);
    return r;
}
