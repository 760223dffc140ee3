// SPDX-License-Identifier: Apache-2.0
/* What comes with a snapshot from elsewhere: a listing stays within its top and is written again as it came. And the texts
 * of a store outside. */
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/validate/snapshot_file.h"
#include "runtime/backup/layout.h"
#include "runtime/fetch/bucket.h"
#include "runtime/fs/tar.h"
#include "runtime/snapshot/delta.h"
#include "runtime/snapshot/listing.h"
#include "runtime/snapshot/tree_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_again(const struct listing *l, uint32_t entry, unsigned depth, struct buf *b) {
    const struct listing_entry *e = &l->entries[entry];
    struct listing_xattr x;
    ensure(depth <= SNAPSTORE_DEPTH_MAX && (!entry || listing_is_valid_file_name(e->name)));
    ensure(e->head->mode || e->head->size < entry);
    listing_append_entry(b, depth, e->name, e->head);
    for (size_t at = 0; listing_next_xattr(e->head, &at, &x);)
        listing_put_xattr(b, x.name, x.value, x.len);
    buf_add(b, listing_data(e->head), e->head->data_len);
    for (uint32_t k = entry + 1; k < e->end; k = l->entries[k].end) {
        ensure(S_ISDIR(e->head->mode) && l->entries[k].parent == entry);
        write_again(l, k, depth + 1, b);
    }
}

static void as_listing(const uint8_t *data, size_t size) {
    auto_listing struct listing l = {0};
    uint64_t bytes = 0;
    struct buf b;
    if (!size || listing_parse(mem_dup(data, size), size, &l, NULL) < 0) return;
    buf_init(&b, size);
    buf_puts(&b, LISTING_MAGIC);
    write_again(&l, 0, 0, &b);
    ensure(b.len == size && !memcmp(b.data, data, size));
    buf_fini(&b);
    for (struct listing_cursor k = {0}; listing_next_chunk(&l, &k); bytes += k.len)
        ensure(k.len > 0 && k.len <= CHUNK_BYTES);
    ensure(bytes == l.bytes);
    /* A restore computes the offsets in sparse.tar from the listing, and may select one path. */
    struct sparse_archive sparse = {0};
    if (sparse_archive_init(&sparse, &l) == 0) ensure(sparse.size % TAR_BLOCK == 0);
    sparse_archive_fini(&sparse);
    auto_free char *path = mem_strdup(l.entries[l.n > 1].name);
    if (listing_narrow_to_subtree(&l, path, "selected", NULL) == 0)
        ensure(l.n > 1 && l.entries[1].end == l.n);
}

/* Both readers of a listing must accept the same input, and find the same chunks. */
static void as_tree_file(const uint8_t *data, size_t size) {
    auto_listing struct listing l = {0};
    auto_tree_file struct tree_file t = TREE_FILE_CLOSED;
    auto_fd int fd = memfd_create("listing", MFD_CLOEXEC);
    if (!size) return;
    ensure(fd >= 0 && fd_write_all(fd, data, size) == 0);

    ensure(tree_file_load(&t, fd, NULL) == listing_parse(mem_dup(data, size), size, &l, NULL));
    ensure(t.outline.n == l.n && t.pieces == l.pieces && t.bytes == l.bytes);
    for (uint32_t i = 0; i < l.n; i++) {
        size_t n;
        const char *chunks = (const char *) listing_file_chunks(l.entries[i].head, &n);
        ensure(t.tables[i].n == n && (!n || l.data + t.tables[i].at == chunks));
    }
}

static void as_texts(const uint8_t *data, size_t size) {
    Orlop__Bucket bucket;
    struct arena a;
    char id[16];
    arena_init(&a, 1 << 20);
    if (size >= SNAP_FILE_PREFIX_BYTES) ensure(snap_file_head_len(data) <= SNAP_FILE_HEAD_MAX);
    if (snap_bucket_parse(&a, data, size, &bucket, NULL) == 0)
        ensure(!strpbrk(bucket.url, "?#@% \r\n") && !strpbrk(bucket.region, ": \r\n"));
    const char *xml = size ? arena_strndup(&a, (const char *) data, size) : NULL;
    if (xml && bucket_xml_element_text(xml, "Code", id, sizeof id))
        ensure(!strpbrk(id, "<\033\r\n"));
    arena_fini(&a);
}

/* The input starts with the lengths of the old and the new chunk. */
static void as_chunk_difference(const uint8_t *data, size_t size) {
    static uint8_t chunk[CHUNK_BYTES];
    static struct delta_codec *codec;
    uint16_t lengths[2];
    if (size < sizeof lengths) return;
    if (!codec) codec = delta_codec_new();

    memcpy(lengths, data, sizeof lengths);
    const struct delta_bytes delta = {data + sizeof lengths, size - sizeof lengths};
    const int r = delta_decode_chunk(codec, delta, chunk, lengths[0], lengths[1] + 1U);
    ensure(r == 0 || r == -EBADMSG);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    as_chunk_difference(data, size);
    as_listing(data, size);
    as_tree_file(data, size);
    as_texts(data, size);
    return 0;
}
