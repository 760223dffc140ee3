// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/chunks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

enum {
    CHUNKS_MAX = 1 << 26, /* 4 TiB */
    BLOCK_BYTES = 4096,
    SMALL_BYTES = 16 << 10,
    STRIDE_BYTES = 4 << 20, /* free space is checked and writeback started at this interval */
    FILE_NAME_MAX = SNAPDIR_NAME_MAX + 8,
};
constexpr size_t INDEX_MAX = (size_t) CHUNKS_MAX * sizeof(struct chunk_record) + SNAPSTORE_ID_BYTES;

int chunk_io_init(struct chunk_io *h, const struct snapdir *s) {
    *h = (struct chunk_io){.fd = -1, .data = mem_alloc(CHUNK_BYTES)};
    return h->data ? fingerprint_init(&h->printer, s->key) : -ENOMEM;
}

void chunk_io_fini(struct chunk_io *h) {
    fingerprint_fini(&h->printer);
    keyed_id_fini(&h->keyed);
    delta_codec_free(steal_ptr(&h->codec));
    mem_free(steal_ptr(&h->data));
    fd_close(&h->fd);
}

static const char *segment_file_name(const struct chunks *c, uint32_t segment, const char *end,
                                     char buf[static FILE_NAME_MAX]) {
    snprintf(buf, FILE_NAME_MAX, "%s.%s", c->segments.v[segment], end);
    return buf;
}

/* ---- hash tables by ID and by fingerprint ---- */

/* Returns the slot that holds KEY, or the empty slot for it. KEY matches LEN bytes at OFFSET of a
 * record. The hash is salted and covers the whole key, because the IDs in a pack are untrusted. */
static uint32_t *find_slot(const struct chunks *c, uint32_t *table, const void *key, size_t offset,
                           size_t len) {
    uint64_t hash = c->salt, word;
    for (size_t i = 0; i < len; i += sizeof word) {
        memcpy(&word, (const char *) key + i, sizeof word);
        hash = (hash ^ word) * 0x9e3779b97f4a7c15;
        hash = (hash ^ hash >> 29) * (c->salt | 1);
        hash ^= hash >> 32;
    }
    for (;; hash++) {
        uint32_t *p = &table[hash & (2 * c->room - 1)];
        if (*p == CHUNK_NONE || !memcmp((const char *) &c->all[*p].is + offset, key, len)) return p;
    }
}

static uint32_t *slot_by_id(const struct chunks *c, const struct snapstore_id *id) {
    return find_slot(c, c->by_id, id, offsetof(struct chunk_record, id), sizeof *id);
}

static uint32_t *slot_by_fingerprint(const struct chunks *c,
                                     const struct chunk_fingerprint *print) {
    return find_slot(c, c->by_print, print, offsetof(struct chunk_record, print), sizeof *print);
}

/* Concurrent captures can store duplicates. Lookups find the first. */
static void insert_into_hash_tables(struct chunks *c, uint32_t number) {
    uint32_t *p = slot_by_fingerprint(c, &c->all[number].is.print);
    if (*p == CHUNK_NONE) *p = number;
    if (!c->all[number].has_id) return;
    p = slot_by_id(c, &c->all[number].is.id);
    if (*p == CHUNK_NONE) *p = number;
}

static int grow_tables(struct chunks *c) {
    uint32_t room = c->room ? 2 * c->room : 256;
    if (room > CHUNKS_MAX) return -EFBIG;
    struct chunk *all = mem_resize(c->all, room, sizeof *all);
    if (all) c->all = all;
    uint32_t *tables = all ? mem_array(4 * (size_t) room, sizeof *tables) : NULL;
    if (!tables) return -ENOMEM;
    memset(tables, 0xff, 4 * (size_t) room * sizeof *tables);
    mem_free(c->by_id);
    c->by_id = tables;
    c->by_print = tables + 2 * (size_t) room;
    c->room = room;
    for (uint32_t i = 0; i < c->n; i++) insert_into_hash_tables(c, i);
    return 0;
}

static int append_chunk(struct chunks *c, const struct chunk_record *is, bool has_id) {
    int r = c->n == c->room ? grow_tables(c) : 0;
    if (r < 0) return r;
    c->all[c->n] =
        (struct chunk){.is = *is, .segment = (uint32_t) c->segments.n - 1, .has_id = has_id};
    insert_into_hash_tables(c, c->n++);
    return 0;
}

uint32_t chunks_find(const struct chunks *c, const struct snapstore_id *id, uint32_t len) {
    uint32_t number = *slot_by_id(c, id);
    return number != CHUNK_NONE && c->all[number].is.len == len ? number : CHUNK_NONE;
}

bool chunks_cover(const struct chunks *c, const struct listing *l) {
    for (struct listing_cursor k = {0}; listing_next_chunk(l, &k);)
        if (chunks_find(c, k.id, k.len) == CHUNK_NONE) return false;
    return true;
}

/* ---- stored chunks ---- */

static int load_index(struct chunks *c, const char *file) {
    auto_free char *data = NULL;
    size_t len;
    char name[SNAPDIR_NAME_MAX];
    struct chunk_record is;
    int r = fd_read_file(c->shelf->chunks, file, INDEX_MAX, &data, &len);
    if (r == 0) r = snapstore__verify_checksum(data, len);
    if (r < 0) return r == -EBADMSG ? 0 : r;
    snprintf(name, sizeof name, "%.*s", (int) strcspn(file, "."), file);
    r = strv_add(&c->segments, name);
    for (size_t at = 0; r == 0 && at + sizeof is < len; at += sizeof is) {
        memcpy(&is, data + at, sizeof is);
        if (is.len <= CHUNK_BYTES) r = append_chunk(c, &is, true);
    }
    return r;
}

static int load_indexes(struct chunks *c) {
    struct strv names = {0};
    int r = snapdir_list_sorted_names(c->shelf->chunks, SIZE_MAX, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++)
        if (str_ends(names.v[i], ".index")) r = load_index(c, names.v[i]);
    strv_fini(&names);
    return r;
}

int chunks_open(const struct snapdir *s, struct chunks **ret, struct err *err) {
    auto_chunks struct chunks *c = mem_zalloc(sizeof *c);
    if (!c) return err_set(err, -ENOMEM, "cannot read the snapshot store");
    *c = (struct chunks){.shelf = s, .lock = PTHREAD_MUTEX_INITIALIZER, .new_fd = -1};
    int r = getrandom(&c->salt, sizeof c->salt, 0) < 0 ? -errno : grow_tables(c);
    if (r == 0) r = load_indexes(c);
    if (r < 0) return err_set(err, r, "cannot read the snapshot store");
    c->first_new = c->n;
    *ret = steal_ptr(&c);
    return 0;
}

void chunks_free(struct chunks *c) {
    char file[FILE_NAME_MAX];
    if (!c) return;
    if (c->new_fd >= 0) /* uncommitted; a sweep removes it if this fails */
        (void) unlinkat(c->shelf->chunks,
                        segment_file_name(c, (uint32_t) c->segments.n - 1, "data", file), 0);
    fd_close(&c->new_fd);
    strv_fini(&c->segments);
    mem_free(c->all);
    mem_free(c->by_id);
    mem_free(c);
}

static int read_chunk(const struct chunks *c, struct chunk_io *h, const struct chunk *k) {
    char file[FILE_NAME_MAX];
    if (h->fd < 0 || h->segment != k->segment) {
        fd_close(&h->fd);
        h->segment = k->segment;
        h->fd = openat(c->shelf->chunks, segment_file_name(c, k->segment, "data", file),
                       O_RDONLY | O_CLOEXEC);
        if (h->fd < 0) return errno == ENOENT ? -EBADMSG : -errno;
    }
    ssize_t n = snapdir_pread(h->fd, h->data, k->is.len, k->is.at);
    if (n < 0) return (int) n;
    return (uint64_t) n == k->is.len ? 0 : -EBADMSG;
}

/* The fingerprint is many times faster than SHA-256. It also differs if the store's key was replaced, so the ID decides then. */
static int verify_chunk(struct chunk_io *h, const struct chunk_record *is) {
    struct chunk_fingerprint print;
    struct snapstore_id id;
    int r = fingerprint_compute(&h->printer, h->data, is->len, &print);
    if (r < 0 || !memcmp(&print, &is->print, sizeof print)) return r;
    r = snapstore__digest(h->data, is->len, &id);
    return r < 0 || snapstore_id_eq(&id, &is->id) ? r : -EBADMSG;
}

int chunks_read(const struct chunks *c, struct chunk_io *h, uint32_t number, struct err *err) {
    int r = number == CHUNK_NONE ? -EBADMSG : read_chunk(c, h, &c->all[number]);
    if (r == 0) r = verify_chunk(h, &c->all[number].is);
    if (r == -EBADMSG) return err_say(err, r, "the snapshot store on this node is damaged");
    return r < 0 ? err_set(err, r, "cannot read the snapshot store") : 0;
}

/* ---- new chunks ---- */

static int begin_segment(struct chunks *c) {
    char name[SNAPDIR_NAME_MAX], file[FILE_NAME_MAX];
    int r = snapdir_random_name(name);
    if (r == 0) r = strv_add(&c->segments, name);
    if (r < 0) return r;
    c->new_fd =
        openat(c->shelf->chunks, segment_file_name(c, (uint32_t) c->segments.n - 1, "data", file),
               O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return c->new_fd < 0 ? -errno : 0;
}

/* Sets IS->at. Full-size chunks are block-aligned, so that punching one out frees all of its
 * space. */
static int reserve_chunk(struct chunks *c, struct chunk_record *is, bool has_id, struct err *err) {
    int r = snapdir_check_quota(c->shelf, c->new_bytes + is->len, err);
    if (r < 0) return r;
    r = c->new_fd < 0 ? begin_segment(c) : 0;
    is->at = c->new_bytes + (is->len == CHUNK_BYTES ? -c->new_bytes % BLOCK_BYTES : 0);
    if (r == 0) r = append_chunk(c, is, has_id);
    if (r < 0) return err_set(err, r, "cannot add to the snapshot store");
    c->new_bytes = is->at + is->len;
    return 0;
}

static int write_chunk(const struct chunks *c, const struct chunk_io *h,
                       const struct chunk_record *is, bool hurry, struct err *err) {
    uint64_t stride = (is->at + is->len) / STRIDE_BYTES;
    bool crosses = stride != is->at / STRIDE_BYTES;
    int r = crosses ? snapdir_check_free_space(c->shelf, c->new_fd, STRIDE_BYTES, err) : 0;
    if (r < 0) return r;
    r = fd_pwrite_all(c->new_fd, h->data, is->len, is->at);
    if (r < 0) return err_set(err, r, "cannot write to the snapshot store");
    if (crosses && stride > 1 && !hurry) /* early writeback; the commit reports errors */
        (void) sync_file_range(c->new_fd, (off_t) (stride - 2) * STRIDE_BYTES, STRIDE_BYTES,
                               SYNC_FILE_RANGE_WRITE);
    return 0;
}

int chunks_add(struct chunks *c, struct chunk_io *h, uint32_t len, bool hurry, uint32_t *ret_number,
               struct err *err) {
    struct chunk_record is = {.len = len};
    int r = fingerprint_compute(&h->printer, h->data, len, &is.print);
    if (r < 0) return err_set(err, r, "cannot add to the snapshot store");
    pthread_mutex_lock(&c->lock);
    uint32_t number = *slot_by_fingerprint(c, &is.print);
    bool is_new = number == CHUNK_NONE;
    if (is_new) {
        number = c->n;
        r = reserve_chunk(c, &is, false, err);
    }
    pthread_mutex_unlock(&c->lock);
    *ret_number = number;
    const struct snapstore *o = &c->shelf->options;
    if (r == 0 && o->forward) r = o->forward(o->forward_ctx, is_new ? h->data : NULL, len, err);
    if (r < 0 || !is_new) return r;
    if ((!hurry || o->forward) && snapstore__digest(h->data, len, &is.id) == 0) {
        pthread_mutex_lock(&c->lock);
        c->all[number].is.id = is.id;
        c->all[number].has_id = true;
        pthread_mutex_unlock(&c->lock);
    }
    return o->forward ? 0 : write_chunk(c, h, &is, hurry, err);
}

int chunks_compute_id(struct chunks *c, struct chunk_io *h, uint32_t number, struct err *err) {
    struct chunk *k = &c->all[number];
    int r = read_chunk(c, h, k);
    if (r == 0) r = snapstore__digest(h->data, k->is.len, &k->is.id);
    k->has_id = r == 0;
    return r < 0 ? err_set(err, r, "cannot read back from the snapshot store") : 0;
}

int chunks_reserve_incoming(struct chunks *c, const struct snapstore_id *id, uint32_t len,
                            uint32_t *ret_number, struct err *err) {
    struct chunk_record is = {.id = *id, .len = len};
    if (*slot_by_id(c, id) != CHUNK_NONE)
        return err_say(err, -EBADMSG, "the list of files gives one chunk two lengths");
    *ret_number = c->n;
    return reserve_chunk(c, &is, true, err);
}

int chunks_write_reserved(struct chunks *c, struct chunk_io *h, uint32_t number, struct err *err) {
    struct chunk_record *is = &c->all[number].is;
    int r = fingerprint_compute(&h->printer, h->data, is->len, &is->print);
    return r < 0 ? err_set(err, r, "cannot add to the snapshot store")
                 : write_chunk(c, h, is, false, err);
}

/* ---- committing and pruning a segment, whose chunks are [FROM, TO) ---- */

static uint32_t count_used(const struct chunks *c, uint32_t from, uint32_t to) {
    uint32_t n = 0;
    for (uint32_t i = from; i < to; i++) n += c->all[i].used;
    return n;
}

static int write_index(const struct chunks *c, uint32_t from, uint32_t to) {
    char file[FILE_NAME_MAX];
    struct buf b;
    buf_init(&b, INDEX_MAX);
    for (uint32_t i = from; i < to; i++)
        if (c->all[i].used) buf_add(&b, &c->all[i].is, sizeof c->all[i].is);
    int r = snapstore__append_checksum(&b);
    if (r == 0)
        r = snapdir_write_atomically(c->shelf, c->shelf->chunks,
                                     segment_file_name(c, c->all[from].segment, "index", file),
                                     b.data, b.len);
    buf_fini(&b);
    return r;
}

/* Punches old gaps too, because an earlier sweep may have been interrupted. */
static int punch_unused_chunks(const struct chunks *c, int fd, uint32_t from, uint32_t to) {
    uint64_t end = 0;
    for (uint32_t i = from; i < to; i++) {
        if (!c->all[i].used) continue;
        uint64_t first = end + -end % BLOCK_BYTES,
                 last = c->all[i].is.at / BLOCK_BYTES * BLOCK_BYTES;
        if (first < last &&
            fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) first,
                      (off_t) (last - first)) < 0 &&
            errno != EOPNOTSUPP)
            return -errno;
        end = c->all[i].is.at + c->all[i].is.len;
    }
    return ftruncate(fd, (off_t) end) < 0 ? -errno : 0;
}

/* Counts from the directory, because other captures add chunks concurrently. MORE chunks are
 * written but not yet indexed. */
static int check_small_chunk_limit(const struct chunks *c, uint64_t more, struct err *err) {
    uint64_t most = c->shelf->options.most_small_chunks, n = more, bytes = 0;
    struct strv names = {0};
    if (!most) return 0;
    int r = snapdir_list_sorted_names(c->shelf->chunks, SIZE_MAX, &names);
    for (size_t i = 0; i < names.n; i++) {
        struct stat st;
        if (fstatat(c->shelf->chunks, names.v[i], &st, 0) < 0) continue; /* removed meanwhile */
        if (str_ends(names.v[i], ".index"))
            n += (uint64_t) st.st_size / sizeof(struct chunk_record);
        else
            bytes += (uint64_t) st.st_blocks * 512;
    }
    strv_fini(&names);
    if (r < 0) return err_set(err, r, "cannot read the snapshot store");
    if (n <= most + bytes / SMALL_BYTES) return 0;
    return err_say(err, -EDQUOT,
                   "the tenant's snapshots would have too many small files on a node: remove some "
                   "with `orlop snapshot rm`");
}

int chunks_commit(struct chunks *c, struct err *err) {
    int r = 0;
    uint32_t used = count_used(c, c->first_new, c->n);
    if (used) {
        r = punch_unused_chunks(c, c->new_fd, c->first_new, c->n);
        if (r == 0 && (fsync(c->new_fd) < 0 || fsync(c->shelf->chunks) < 0)) r = -errno;
        if (r == 0 && (r = check_small_chunk_limit(c, used, err)) < 0) return r;
        if (r == 0) r = write_index(c, c->first_new, c->n);
        if (r == 0) { /* other captures may now reference the segment */
            fd_close(&c->new_fd);
            c->first_new = c->n;
            c->new_bytes = 0;
        }
    }
    /* Sync even without new chunks: this capture may use an index that its writer has not synced
     * yet. */
    if (r == 0 && fsync(c->shelf->chunks) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot write to the snapshot store") : 0;
}

static uint32_t end_of_segment(const struct chunks *c, uint32_t from) {
    uint32_t to = from;
    while (to < c->n && c->all[to].segment == c->all[from].segment) to++;
    return to;
}

static int remove_with_suffix(const struct chunks *c, const struct strv *names, const char *end,
                              const struct map *kept) {
    char name[SNAPDIR_NAME_MAX];
    for (size_t i = 0; i < names->n; i++) {
        snprintf(name, sizeof name, "%.*s", (int) strcspn(names->v[i], "."), names->v[i]);
        if (str_ends(names->v[i], end) && !map_get(kept, name) &&
            unlinkat(c->shelf->chunks, names->v[i], 0) < 0)
            return -errno;
    }
    return fsync(c->shelf->chunks) < 0 ? -errno : 0;
}

/* Runs first because it needs no free space. Indexes are deleted before their data. */
static int remove_unused_segments(struct chunks *c) {
    struct map kept = {0};
    struct strv names = {0};
    int r = snapdir_list_sorted_names(c->shelf->chunks, SIZE_MAX, &names);
    for (uint32_t from = 0, to; r == 0 && from < c->n; from = to) {
        to = end_of_segment(c, from);
        if (count_used(c, from, to)) r = map_set(&kept, c->segments.v[c->all[from].segment], c);
    }
    if (r == 0) r = remove_with_suffix(c, &names, ".index", &kept);
    if (r == 0) r = remove_with_suffix(c, &names, ".data", &kept);
    strv_fini(&names);
    map_fini(&kept);
    return r;
}

static bool has_reclaimable_space(const struct chunks *c, const struct stat *st, uint32_t from,
                                  uint32_t to) {
    uint64_t bytes = 0;
    for (uint32_t i = from; i < to; i++) bytes += c->all[i].is.len;
    return (uint64_t) st->st_blocks * 512 > bytes + bytes / 16 + CHUNK_BYTES;
}

static int prune_segment(const struct chunks *c, uint32_t from, uint32_t to) {
    char file[FILE_NAME_MAX];
    struct stat st;
    uint32_t used = count_used(c, from, to);
    if (!used) return 0;
    auto_fd int fd =
        openat(c->shelf->chunks, segment_file_name(c, c->all[from].segment, "data", file),
               O_WRONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0) return errno == ENOENT ? 0 : -errno;
    if (used == to - from && !has_reclaimable_space(c, &st, from, to)) return 0;
    int r = write_index(c, from, to);
    if (r == 0 && fsync(c->shelf->chunks) < 0) r = -errno;
    return r < 0 ? r : punch_unused_chunks(c, fd, from, to);
}

int chunks_prune(struct chunks *c, struct err *err) {
    int r = remove_unused_segments(c);
    for (uint32_t from = 0, to; r == 0 && from < c->n; from = to) {
        to = end_of_segment(c, from);
        r = prune_segment(c, from, to);
    }
    return r < 0 ? err_set(err, r, "cannot clean up the snapshot store") : 0;
}
