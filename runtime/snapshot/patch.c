// SPDX-License-Identifier: Apache-2.0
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

bool patch_head_is_valid(const struct patch_head *h) {
    return h->chunk_len <= CHUNK_BYTES && h->len && h->len <= delta_bound(h->chunk_len);
}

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

int patch_writer_add(struct patch_writer *w, const struct patch_head *head, const void *difference,
                     struct err *err) {
    const uint64_t end = w->bytes + sizeof *head + head->len;
    const bool checks_space = !w->bytes || end / SPACE_CHECK_BYTES != w->bytes / SPACE_CHECK_BYTES;
    int r = snapdir_check_quota(w->store, end, err);
    if (r == 0 && checks_space)
        r = snapdir_check_free_space(w->store, w->fd, SPACE_CHECK_BYTES, err);
    if (r < 0) return r;

    w->bytes = end;
    r = fd_write_all(w->fd, head, sizeof *head);
    if (r == 0) r = fd_write_all(w->fd, difference, head->len);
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

/* ---- reading in sequence ---- */

int patch_open_file(const struct snapdir *s, const struct snapstore_id *tree) {
    char name[PATCH_NAME_MAX];
    const int fd = openat(s->work, patch_name(tree, name), O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static int read_exactly(int fd, void *data, size_t len, uint64_t at) {
    const ssize_t got = snapdir_pread(fd, data, len, at);
    if (got < 0) return (int) got;
    return (size_t) got == len ? 0 : -EBADMSG;
}

int patch_cursor_next(struct patch_cursor *k) {
    const uint64_t at = k->at + k->head.len;
    const ssize_t got = snapdir_pread(k->fd, &k->head, sizeof k->head, at);
    if (got <= 0) return (int) got;

    k->at = at + sizeof k->head;
    return got == sizeof k->head && patch_head_is_valid(&k->head) ? 1 : -EBADMSG;
}

int patch_cursor_read_difference(const struct patch_cursor *k, void *ret) {
    return read_exactly(k->fd, ret, k->head.len, k->at);
}

/* ---- restoring ---- */

struct record {
    struct chunk_fingerprint chunk;
    uint64_t at; /* of its head */
};

/* What one thread needs at a time. */
struct reader {
    struct reader *next_idle;
    uint32_t base_entry; /* of `base_file` */
    int base_file;
    uint8_t difference[];
};

struct patch {
    struct base_tree base;
    int base_dir, fd;
    struct record *records; /* sorted */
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

static int compare_tags(const void *a, const void *b) {
    return memcmp(a, b, sizeof(struct chunk_fingerprint));
}

static int list_records(struct patch *p) {
    struct patch_cursor k = {.fd = p->fd};
    int r;
    while ((r = patch_cursor_next(&k)) == 1) {
        if (array_grow(&p->records, &p->cap, p->n + 1) < 0) return -ENOMEM;
        p->records[p->n++] = (struct record){k.head.chunk, k.at - sizeof k.head};
    }

    if (p->n) qsort(p->records, p->n, sizeof *p->records, compare_tags);
    return r;
}

static int load_base(struct patch *p, const struct snapdir *s, const struct snapstore_id *id) {
    if (snapdir_read_tree(s, id, &p->base.listing, NULL) < 0)
        return 0; /* the patch may not need it */
    return base_tree_index(&p->base);
}

int patch_open(const struct snapdir *s, const struct snapstore_restore *what, struct patch **ret,
               struct err *err) {
    auto_fd int fd = patch_open_file(s, &what->tree);
    if (fd < 0 && fd != -ENOENT) return read_error(err, fd);
    *ret = NULL;
    if (fd < 0 && !what->base) return 0;

    struct patch *p = mem_alloc(sizeof *p);
    if (!p) return read_error(err, -ENOMEM);
    *p = (struct patch){
        .base_dir = what->base_dir, .fd = steal_fd(&fd), .lock = PTHREAD_MUTEX_INITIALIZER};
    int r = p->fd >= 0 ? list_records(p) : 0;
    if (r == 0 && what->base) r = load_base(p, s, what->base);
    if (r < 0) {
        patch_free(p);
        return read_error(err, r);
    }
    *ret = p;
    return 0;
}

void patch_free(struct patch *p) {
    if (!p) return;
    for (struct reader *t = p->idle, *next; t; t = next) {
        next = t->next_idle;
        fd_close(&t->base_file);
        mem_free(t);
    }
    base_tree_fini(&p->base);
    fd_close(&p->fd);
    mem_free(p->records);
    mem_free(p);
}

static struct reader *take_reader(struct patch *p) {
    pthread_mutex_lock(&p->lock);
    struct reader *t = p->idle;
    if (t) p->idle = t->next_idle;
    pthread_mutex_unlock(&p->lock);
    if (t) return t;

    t = mem_alloc(sizeof *t + delta_bound(CHUNK_BYTES));
    if (t) *t = (struct reader){.base_file = -1};
    return t;
}

static void return_reader(struct patch *p, struct reader *t) {
    pthread_mutex_lock(&p->lock);
    t->next_idle = p->idle;
    p->idle = t;
    pthread_mutex_unlock(&p->lock);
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

static int apply_record(const struct patch *p, struct reader *t, const struct record *record,
                        struct chunk_io *h, uint32_t len) {
    struct patch_cursor k = {.fd = p->fd, .at = record->at};
    int r = patch_cursor_next(&k);
    if (r != 1) return r < 0 ? r : -EBADMSG;

    const struct base_chunk old = base_tree_find(&p->base, &k.head.old);
    r = old.chunk ? read_from_base(p, t, old, h->data) : 0;
    if (r == 0) r = patch_cursor_read_difference(&k, t->difference);
    if (r < 0) return r;

    if (!h->codec && !(h->codec = delta_codec_new())) return -ENOMEM;
    const struct delta_bytes difference = {t->difference, k.head.len};
    return delta_decode_chunk(h->codec, difference, h->data, old.len, len);
}

static int assemble_chunk(const struct patch *p, struct reader *t,
                          const struct chunk_fingerprint *tag, struct chunk_io *h, uint32_t len) {
    const struct record *record =
        p->n ? bsearch(tag, p->records, p->n, sizeof *p->records, compare_tags) : NULL;
    if (record) return apply_record(p, t, record, h, len);

    const struct base_chunk same = base_tree_find(&p->base, tag);
    return same.chunk && same.len == len ? read_from_base(p, t, same, h->data) : -EBADMSG;
}

int patch_read_chunk(struct patch *p, const struct snapstore_id *id, uint32_t len,
                     struct chunk_io *h, struct err *err) {
    struct reader *t = take_reader(p);
    if (!t) return read_error(err, -ENOMEM);
    int r = assemble_chunk(p, t, keyed_id_tag(id), h, len);
    return_reader(p, t);

    if (r == 0) r = keyed_id_verify(&h->keyed, id, h->data, len);
    return r < 0 ? read_error(err, r) : 0;
}
