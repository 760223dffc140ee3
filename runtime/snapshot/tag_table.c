// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/tag_table.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#include "proto/base/fd.h"

enum {
    BUCKET_SLOTS = 16, /* read with one system call; a full bucket overflows into the next */
    BUCKET_ITEMS = 12, /* on average, at most */
    BUCKETS_MIN = 64,
    GROWTH_FACTOR = 4,
};

struct slot {
    struct chunk_fingerprint tag; /* zeros: empty */
    struct chunk_location where;
};

struct bucket {
    struct slot slots[BUCKET_SLOTS];
};

static bool is_empty(const struct slot *s) {
    static const struct chunk_fingerprint zeros;
    return memcmp(&s->tag, &zeros, sizeof zeros) == 0;
}

static int read_bucket(const struct tag_table *t, uint64_t number, struct bucket *ret) {
    return snapdir_pread_all(t->fd, ret, sizeof *ret, number * sizeof *ret);
}

/* Finds the slot with TAG, or else the empty one where it belongs. */
static int find_slot(const struct tag_table *t, const struct chunk_fingerprint *tag,
                     struct slot *ret, uint64_t *ret_offset) {
    const uint64_t first = str_hash(tag, sizeof *tag) % t->n_buckets;
    for (uint64_t probe = 0; probe < t->n_buckets; probe++) {
        const uint64_t number = (first + probe) % t->n_buckets;
        struct bucket b;
        const int r = read_bucket(t, number, &b);
        if (r < 0) return r;

        for (size_t i = 0; i < BUCKET_SLOTS; i++) {
            if (!is_empty(&b.slots[i]) && memcmp(&b.slots[i].tag, tag, sizeof *tag) != 0) continue;
            *ret = b.slots[i];
            *ret_offset = number * sizeof b + i * sizeof *ret;
            return 0;
        }
    }
    return -EIO; /* it is never full, so the file is damaged */
}

static int insert(struct tag_table *t, const struct slot *item) {
    struct slot found;
    uint64_t offset;
    int r = find_slot(t, &item->tag, &found, &offset);
    if (r < 0 || !is_empty(&found)) return r;

    r = fd_pwrite_all(t->fd, item, sizeof *item, offset);
    if (r < 0) return r;
    t->n++;
    return 1;
}

static int copy_items(const struct tag_table *from, struct tag_table *to) {
    for (uint64_t number = 0; number < from->n_buckets; number++) {
        struct bucket b;
        int r = read_bucket(from, number, &b);
        for (size_t i = 0; r >= 0 && i < BUCKET_SLOTS && !is_empty(&b.slots[i]); i++)
            r = insert(to, &b.slots[i]);
        if (r < 0) return r;
    }
    return 0;
}

static int grow(struct tag_table *t) {
    const uint64_t wanted = MAX(t->expected / BUCKET_ITEMS + 1, t->n_buckets * GROWTH_FACTOR);
    struct tag_table larger = {.store = t->store,
                               .n_buckets = MAX(wanted, BUCKETS_MIN),
                               .fd = snapdir_open_scratch(t->store)};
    if (larger.fd < 0) return larger.fd;

    const off_t size = (off_t) (larger.n_buckets * sizeof(struct bucket));
    const int r = ftruncate(larger.fd, size) < 0 ? -errno : copy_items(t, &larger);
    tag_table_fini(r < 0 ? &larger : t);
    if (r == 0) *t = larger;
    return r;
}

void tag_table_fini(struct tag_table *t) {
    if (t->n_buckets) fd_close(&t->fd);
    t->n = t->n_buckets = 0;
}

int tag_table_add(struct tag_table *t, const struct chunk_fingerprint *tag,
                  struct chunk_location where) {
    const int r = t->n < t->n_buckets * BUCKET_ITEMS ? 0 : grow(t);
    return r < 0 ? r : insert(t, &(struct slot){*tag, where});
}

int tag_table_find(const struct tag_table *t, const struct chunk_fingerprint *tag,
                   struct chunk_location *ret) {
    struct slot found;
    uint64_t offset;
    if (!t->n) return 0;

    const int r = find_slot(t, tag, &found, &offset);
    if (r < 0 || is_empty(&found)) return r;
    if (ret) *ret = found.where;
    return 1;
}
