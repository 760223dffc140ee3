// SPDX-License-Identifier: Apache-2.0
/* The file is a sequence of differences, each after its `struct patch_head`. */
#include "runtime/snapshot/patch.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "runtime/snapshot/base_tree.h"
#include "runtime/snapshot/references.h"

#define PATCH_SUFFIX ".patch"

enum {
    PATCH_NAME_MAX = SNAPSTORE_HEX_MAX + sizeof PATCH_SUFFIX,
    SPACE_CHECK_BYTES = 4 << 20,
};

struct patch_head {
    uint64_t place;
    uint32_t entry, len;
};

static const char *patch_name(const struct snapstore_id *tree, char buf[static PATCH_NAME_MAX]) {
    char hex[SNAPSTORE_HEX_MAX];
    snprintf(buf, PATCH_NAME_MAX, "%s" PATCH_SUFFIX, snapstore_id_hex(tree, hex));
    return buf;
}

bool patch_exists(const struct snapdir *s, const struct snapstore_id *tree) {
    char name[PATCH_NAME_MAX];
    return faccessat(s->work, patch_name(tree, name), F_OK, 0) == 0;
}

void patch_remove(const struct snapdir *s, const struct snapstore_id *tree) {
    char name[PATCH_NAME_MAX];
    (void) unlinkat(s->work, patch_name(tree, name), 0); /* the next sweep retries */
}

/* ---- writing ---- */

static int write_error(struct err *err, int code) {
    return err_set(err, code, "cannot write to the snapshot store");
}

int patch_writer_begin(struct patch_writer *w, const struct snapdir *s, struct err *err) {
    *w = (struct patch_writer){.store = s, .fd = -1};
    const int r = snapdir_random_name(w->draft);
    if (r < 0) return write_error(err, r);
    w->fd = openat(s->work, w->draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return w->fd < 0 ? write_error(err, -errno) : 0;
}

int patch_writer_add(struct patch_writer *w, uint32_t entry, uint64_t place,
                     struct delta_bytes difference, struct err *err) {
    const struct patch_head head = {place, entry, (uint32_t) difference.len};
    const uint64_t end = w->bytes + sizeof head + difference.len;
    const bool checks_space = !w->bytes || end / SPACE_CHECK_BYTES != w->bytes / SPACE_CHECK_BYTES;
    int r = checks_space ? snapdir_check_free_space(w->store, w->fd, SPACE_CHECK_BYTES, err) : 0;
    if (r < 0) return r;

    w->bytes = end;
    r = fd_write_all(w->fd, &head, sizeof head);
    if (r == 0) r = fd_write_all(w->fd, difference.data, difference.len);
    return r < 0 ? write_error(err, r) : 0;
}

int patch_writer_publish(struct patch_writer *w, const struct snapstore_id *tree, struct err *err) {
    char name[PATCH_NAME_MAX];
    const int work = w->store->work;
    if (renameat(work, w->draft, work, patch_name(tree, name)) < 0) return write_error(err, -errno);
    fd_close(&w->fd);
    return 0;
}

void patch_writer_fini(struct patch_writer *w) {
    if (w->fd >= 0) (void) unlinkat(w->store->work, w->draft, 0); /* the next sweep retries */
    fd_close(&w->fd);
}

/* ---- reading ---- */

struct difference {
    struct patch_head head;
    uint64_t at;
};

/* What one thread needs at a time. */
struct reader {
    struct reader *next_idle;
    struct delta_codec *codec;
    uint32_t base_entry; /* of `base_file` */
    int base_file;
    uint8_t encoded[];
};

struct patch {
    const struct listing *listing;
    struct base_tree base;
    int base_dir, fd;
    struct difference *all; /* in the order of the listing */
    size_t n, cap;
    pthread_mutex_t lock;
    struct reader *idle;
};

static int read_error(struct err *err, int code) {
    if (code == -EBADMSG)
        return err_say(err, code,
                       "the previous copy on this node, or its update, is missing or damaged");
    return err_set(err, code, "cannot read the previous copy or its update");
}

static int list_differences(struct patch *p) {
    for (uint64_t at = 0;;) {
        struct patch_head head;
        const ssize_t got = snapdir_pread(p->fd, &head, sizeof head, at);
        if (got <= 0) return (int) got;
        if (got != sizeof head || head.len > delta_bound(CHUNK_BYTES) || p->n == p->listing->pieces)
            return -EBADMSG;
        if (array_grow(&p->all, &p->cap, p->n + 1) < 0) return -ENOMEM;

        p->all[p->n++] = (struct difference){head, at + sizeof head};
        at += sizeof head + head.len;
    }
}

static int load_base(struct patch *p, const struct snapdir *s, const struct snapstore_id *id) {
    if (snapdir_read_tree(s, id, &p->base.listing, NULL) < 0)
        return 0; /* the patch may not need it */
    const int r = base_tree_pair_with(&p->base, p->listing);
    return r < 0 ? r : base_tree_sort_by_id(&p->base);
}

int patch_open(const struct snapdir *s, const struct snapstore_restore *what,
               const struct listing *l, struct patch **ret, struct err *err) {
    char name[PATCH_NAME_MAX];
    auto_fd int fd = openat(s->work, patch_name(&what->tree, name), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno != ENOENT) return read_error(err, -errno);
    *ret = NULL;
    if (fd < 0 && !what->base) return 0;

    struct patch *p = mem_alloc(sizeof *p);
    if (!p) return read_error(err, -ENOMEM);
    *p = (struct patch){.listing = l,
                        .base_dir = what->base_dir,
                        .fd = steal_fd(&fd),
                        .lock = PTHREAD_MUTEX_INITIALIZER};
    int r = p->fd >= 0 ? list_differences(p) : 0;
    if (r == 0 && what->base) r = load_base(p, s, what->base);
    if (r < 0) {
        patch_free(p);
        return read_error(err, r);
    }
    *ret = p;
    return 0;
}

static void reader_free(struct reader *t) {
    delta_codec_free(t->codec);
    fd_close(&t->base_file);
    mem_free(t);
}

void patch_free(struct patch *p) {
    if (!p) return;
    for (struct reader *t = p->idle, *next; t; t = next) {
        next = t->next_idle;
        reader_free(t);
    }
    base_tree_fini(&p->base);
    fd_close(&p->fd);
    mem_free(p->all);
    mem_free(p);
}

static struct reader *take_reader(struct patch *p) {
    pthread_mutex_lock(&p->lock);
    struct reader *t = p->idle;
    if (t) p->idle = t->next_idle;
    pthread_mutex_unlock(&p->lock);
    if (t) return t;

    t = mem_alloc(sizeof *t + delta_bound(CHUNK_BYTES));
    if (!t) return NULL;
    *t = (struct reader){.codec = delta_codec_new(), .base_file = -1};
    if (t->codec) return t;
    reader_free(t);
    return NULL;
}

static void return_reader(struct patch *p, struct reader *t) {
    pthread_mutex_lock(&p->lock);
    t->next_idle = p->idle;
    p->idle = t;
    pthread_mutex_unlock(&p->lock);
}

static int read_exactly(int fd, void *data, size_t len, uint64_t at) {
    const ssize_t got = snapdir_pread(fd, data, len, at);
    if (got < 0) return (int) got;
    return (size_t) got == len ? 0 : -EBADMSG;
}

static int read_from_base(const struct patch *p, struct reader *t, struct base_chunk c,
                          uint8_t *data) {
    if (t->base_file < 0 || t->base_entry != c.entry) {
        fd_close(&t->base_file);
        const int fd = references_open_file_in(p->base_dir, &p->base.listing, c.entry);
        if (fd < 0) return fd == -ETXTBSY ? -EBADMSG : fd;
        t->base_file = fd;
        t->base_entry = c.entry;
    }
    return read_exactly(t->base_file, data, c.len, c.chunk->place * CHUNK_BYTES);
}

static int compare_positions(const void *a, const void *b) {
    const struct patch_head *x = a, *y = b;
    if (x->entry != y->entry) return x->entry < y->entry ? -1 : 1;
    return (x->place > y->place) - (x->place < y->place);
}

static int apply_difference(const struct patch *p, struct reader *t, const struct difference *d,
                            uint8_t *data, uint32_t len) {
    const struct base_chunk old = base_tree_old_version(&p->base, d->head.entry, d->head.place);
    int r = old.chunk ? read_from_base(p, t, old, data) : 0;
    if (r == 0) r = read_exactly(p->fd, t->encoded, d->head.len, d->at);
    if (r < 0) return r;
    return delta_decode_chunk(t->codec, (struct delta_bytes){t->encoded, d->head.len}, data,
                              old.len, len);
}

static int assemble_chunk(const struct patch *p, struct reader *t, uint32_t entry,
                          const struct listing_chunk *c, uint8_t *data, uint32_t len) {
    const struct patch_head key = {.place = c->place, .entry = entry};
    const struct difference *d =
        p->n ? bsearch(&key, p->all, p->n, sizeof *p->all, compare_positions) : NULL;
    if (d) return apply_difference(p, t, d, data, len);

    const struct base_chunk same = base_tree_find(&p->base, &c->id, len);
    return same.chunk ? read_from_base(p, t, same, data) : -EBADMSG;
}

int patch_read_chunk(struct patch *p, uint32_t entry, const struct listing_chunk *c, uint8_t *data,
                     struct err *err) {
    const uint32_t len = listing_chunk_len(p->listing->entries[entry].head->size, c->place);
    struct reader *t = take_reader(p);
    if (!t) return read_error(err, -ENOMEM);
    int r = assemble_chunk(p, t, entry, c, data, len);
    return_reader(p, t);

    struct snapstore_id id;
    if (r == 0) r = snapstore__digest(data, len, &id);
    if (r == 0 && !snapstore_id_eq(&id, &c->id)) r = -EBADMSG;
    return r < 0 ? read_error(err, r) : 0;
}
