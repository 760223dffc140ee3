// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/pack_delta.h"

#include <errno.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/base_tree.h"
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

/* RET stays empty unless both ends have the base. */
static int agree_on_base(const struct pack_delta *d, struct listing *ret) {
    const uint8_t is_here = snapdir_read_tree(d->store, d->base, ret, NULL) == 0;
    uint8_t is_there = 0;
    int r = write_bytes(d, &is_here, sizeof is_here);
    if (r == 0) r = read_bytes(d, &is_there, sizeof is_there);
    if (!is_there) listing_fini(ret);
    return r;
}

static struct delta_bytes bytes_of(const struct listing *l) {
    return (struct delta_bytes){l->data, l->len};
}

int pack_delta_send_listing(const struct pack_delta *d, const struct listing *l) {
    auto_listing struct listing base = {0};
    int r = agree_on_base(d, &base);
    if (r < 0) return r;

    auto_free void *encoded = mem_alloc(delta_bound(l->len));
    r = encoded ? delta_encode_listing(bytes_of(&base), bytes_of(l), encoded) : -ENOMEM;
    if (r < 0) return transfer_error(d, r);

    const uint32_t len = (uint32_t) r;
    report_saving(d, len, l->len);
    r = write_bytes(d, &len, sizeof len);
    return r < 0 ? r : write_bytes(d, encoded, len);
}

int pack_delta_receive_listing(const struct pack_delta *d, size_t len, char **ret) {
    auto_listing struct listing base = {0};
    uint32_t encoded_len = 0;
    int r = agree_on_base(d, &base);
    if (r == 0) r = read_bytes(d, &encoded_len, sizeof encoded_len);
    if (r < 0) return r;
    if (!encoded_len || encoded_len > delta_bound(len)) return transfer_error(d, -EBADMSG);

    auto_free void *encoded = mem_alloc(encoded_len);
    auto_free char *data = mem_alloc(len);
    if (!encoded || !data) return transfer_error(d, -ENOMEM);
    report_saving(d, encoded_len, len);
    r = read_bytes(d, encoded, encoded_len);
    if (r < 0) return r;

    const struct delta_bytes difference = {encoded, encoded_len};
    r = delta_decode_listing(bytes_of(&base), difference, data, len);
    if (r < 0) return transfer_error(d, r);
    *ret = steal_ptr(&data);
    return 0;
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
static int send_records(const struct pack_delta *d, int patch, const struct base_tree *tree) {
    auto_free void *difference = mem_alloc(delta_bound(CHUNK_BYTES));
    if (!difference) return transfer_error(d, -ENOMEM);

    for (struct patch_cursor k = {.fd = patch};;) {
        const int found = patch_cursor_next(&k);
        if (found < 0) return read_patch_error(d, found);
        if (!found) return write_bytes(d, &(struct patch_head){0}, sizeof(struct patch_head));

        int r = snapdir_check_cancel(d->store, d->err);
        if (r == 0 && base_tree_find(tree, &k.head.chunk).chunk) r = send_record(d, &k, difference);
        if (r < 0) return r;
    }
}

int pack_delta_send_patch(const struct pack_delta *d, const struct listing *l) {
    auto_fd int patch = patch_open_file(d->store, d->tree);
    if (patch < 0) return read_patch_error(d, patch);

    struct base_tree tree = {.listing = *l}; /* borrowed */
    const int r =
        base_tree_index(&tree) < 0 ? transfer_error(d, -ENOMEM) : send_records(d, patch, &tree);
    mem_free(tree.by_tag);
    return r;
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

int pack_delta_receive_patch(const struct pack_delta *d, const struct listing *l, uint64_t *bytes) {
    struct patch_writer patch;
    int r = patch_writer_begin(&patch, d->store, d->err);
    if (r == 0) r = receive_records(d, l->pieces, &patch, bytes);
    if (r == 0) r = patch_writer_publish(&patch, d->tree, d->err);
    patch_writer_fini(&patch);
    return r;
}
