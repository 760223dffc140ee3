// SPDX-License-Identifier: Apache-2.0
/* Serialized directory trees. The functions are pure.
 * The format is LISTING_MAGIC, then entries in pre-order, sorted by strcmp. Numbers are little-endian.
 * entry   depth:1 name NUL head xattrs data
 * xattrs  each: name NUL length:4 value
 * data    a symlink's target and NUL, or a file's pieces in ascending order; gaps are holes */
#ifndef ORLOP_RUNTIME_SNAPSHOT_LISTING_H
#define ORLOP_RUNTIME_SNAPSHOT_LISTING_H

#include <assert.h>

#include "proto/base/buf.h"
#include "runtime/snapshot/snapstore.h"

#define LISTING_MAGIC "orlop tree 1\n"

enum {
    CHUNK_BYTES = 64 << 10,
    LISTING_MAX = 512 << 20, /* about 800 GiB in one tree */
    LISTING_ENTRIES_MAX = 4 << 20,
    LISTING_XATTRS_MAX = 1 << 20, /* bytes of one entry */
};

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "stored as they are in memory");

struct __attribute__((packed)) listing_head {
    uint32_t mode; /* with its type. 0: a hard link */
    uint32_t uid, gid;
    uint32_t mtime_ns;
    int64_t mtime_s;
    uint64_t size; /* for a device, its number; for a hard link, an earlier entry's index */
    uint32_t xattrs_len, data_len;
};

struct __attribute__((packed)) listing_chunk {
    uint64_t place; /* file offset, in chunks */
    struct snapstore_id id;
};

struct listing_entry {
    const char *name; /* "." for the root */
    const struct listing_head *head;
    uint32_t parent;
    uint32_t end; /* the first entry after this subtree */
};

struct listing {
    char *data;
    size_t len;
    struct listing_entry *entries;
    uint32_t n;
    uint64_t pieces, bytes; /* of all files */
};

/* Takes ownership of DATA, even on failure. A valid listing names nothing outside its root. -EBADMSG. */
must_use int listing_parse(char *data, size_t len, struct listing *ret, struct err *err);
void listing_fini(struct listing *l);
#define auto_listing __attribute__((cleanup(listing_fini)))

/* The entry at PATH ("": the root), or L->n. */
uint32_t listing_find(const struct listing *l, const char *path);
/* Resolves a hard link. */
static inline uint32_t listing_inode(const struct listing *l, uint32_t entry) {
    return l->entries[entry].head->mode ? entry : (uint32_t) l->entries[entry].head->size;
}

/* Reduces L to a tree whose only entry, NAME, is what L has at PATH ("": its root). -ENOENT. */
must_use int listing_narrow_to_subtree(struct listing *l, const char *path, const char *name,
                                       struct err *err);

/* The caller appends the xattrs and data. */
void listing_append_entry(struct buf *b, unsigned depth, const char *name,
                          const struct listing_head *h);
void listing_put_xattr(struct buf *b, const char *name, const void *value, uint32_t len);
bool listing_is_valid_file_name(const char *name);
/* False for attributes that are specific to one file system or node. */
bool listing_keeps_xattr(const char *name);

static inline const char *listing_xattrs(const struct listing_head *h) {
    return (const char *) (h + 1);
}
static inline const char *listing_data(const struct listing_head *h) {
    return listing_xattrs(h) + h->xattrs_len;
}
const struct listing_chunk *listing_file_chunks(const struct listing_head *h, size_t *ret_n);
static inline uint32_t listing_chunk_len(uint64_t size, uint64_t place) {
    uint64_t left = size - place * CHUNK_BYTES;
    return left < CHUNK_BYTES ? (uint32_t) left : CHUNK_BYTES;
}

/* Can a file of SIZE bytes have a chunk at PLACE, if all its earlier chunks are before FIRST_FREE? */
static inline bool listing_place_is_valid(uint64_t size, uint64_t first_free, uint64_t place) {
    return place >= first_free && place < (size + CHUNK_BYTES - 1) / CHUNK_BYTES;
}

struct listing_xattr {
    const char *name, *value;
    uint32_t len;
};
/* for (size_t at = 0; listing_next_xattr(h, &at, &x);) */
bool listing_next_xattr(const struct listing_head *h, size_t *at, struct listing_xattr *ret);

/* All pieces of all files: for (struct listing_cursor k = {0}; listing_next_chunk(l, &k);) */
struct listing_cursor {
    const struct snapstore_id *id;
    uint32_t len;
    uint32_t entry;
    size_t next;
};
bool listing_next_chunk(const struct listing *l, struct listing_cursor *k);
static inline const struct listing_chunk *listing_chunk_at(const struct listing *l,
                                                           const struct listing_cursor *k) {
    size_t n;
    return &listing_file_chunks(l->entries[k->entry].head, &n)[k->next - 1];
}

#endif
