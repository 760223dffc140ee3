// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/patch.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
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
    *w = (struct patch_writer){.store = s, .draft = SNAPDIR_NO_DRAFT};
    const int r = snapdir_draft_begin(s, &w->draft);
    return r < 0 ? write_error(err, r) : 0;
}

int patch_writer_add(struct patch_writer *w, const struct patch_head *head, const void *difference,
                     struct err *err) {
    const uint64_t end = w->bytes + sizeof *head + head->len;
    const bool checks_space = !w->bytes || end / SPACE_CHECK_BYTES != w->bytes / SPACE_CHECK_BYTES;
    int r = snapdir_check_quota(w->store, end, err);
    if (r == 0 && checks_space)
        r = snapdir_check_free_space(w->store, w->draft.fd, SPACE_CHECK_BYTES, err);
    if (r < 0) return r;

    w->bytes = end;
    r = fd_write_all(w->draft.fd, head, sizeof *head);
    if (r == 0) r = fd_write_all(w->draft.fd, difference, head->len);
    return r < 0 ? write_error(err, r) : 0;
}

int patch_writer_publish(struct patch_writer *w, const struct snapstore_id *tree, struct err *err) {
    char name[PATCH_NAME_MAX];
    const int r = snapdir_draft_rename(&w->draft, w->store->work, patch_name(tree, name), 0);
    return r < 0 ? write_error(err, r) : 0;
}

void patch_writer_fini(struct patch_writer *w) {
    snapdir_draft_discard(&w->draft);
}

/* ---- reading in sequence ---- */

int patch_open_file(const struct snapdir *s, const struct snapstore_id *tree) {
    char name[PATCH_NAME_MAX];
    const int fd = openat(s->work, patch_name(tree, name), O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

int patch_cursor_next(struct patch_cursor *k) {
    const uint64_t at = k->at + k->head.len;
    const ssize_t got = snapdir_pread(k->fd, &k->head, sizeof k->head, at);
    if (got <= 0) return (int) got;

    k->at = at + sizeof k->head;
    return got == sizeof k->head && patch_head_is_valid(&k->head) ? 1 : -EBADMSG;
}

int patch_cursor_read_difference(const struct patch_cursor *k, void *ret) {
    return snapdir_pread_all(k->fd, ret, k->head.len, k->at);
}

/* ---- restoring ---- */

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
    struct tag_table records; /* the offsets of their heads */
    pthread_mutex_t lock;
    struct reader *idle;
};

static int read_error(struct err *err, int code) {
    if (code == -EBADMSG)
        return err_say(err, code,
                       "the previous copy on this node, or its update, is missing or damaged");
    return err_set(err, code, "cannot read the previous copy or its update");
}

static int count_records(int fd, uint64_t *ret) {
    struct patch_cursor k = {.fd = fd};
    int r;
    for (*ret = 0; (r = patch_cursor_next(&k)) == 1;) ++*ret;
    return r;
}

static int index_records(struct patch *p) {
    struct patch_cursor k = {.fd = p->fd};
    int r = count_records(p->fd, &p->records.expected);
    while (r >= 0 && (r = patch_cursor_next(&k)) == 1)
        r = tag_table_add(&p->records, &k.head.chunk,
                          (struct chunk_location){.at = k.at - sizeof k.head});
    return r;
}

int patch_open(const struct snapdir *s, const struct snapstore_restore *what, struct patch **ret,
               struct err *err) {
    auto_fd int fd = patch_open_file(s, &what->tree);
    if (fd < 0 && fd != -ENOENT) return read_error(err, fd);
    *ret = NULL;
    if (fd < 0 && !what->base) return 0;

    struct patch *p = mem_alloc(sizeof *p);
    if (!p) return read_error(err, -ENOMEM);
    *p = (struct patch){.base_dir = what->base_dir,
                        .fd = steal_fd(&fd),
                        .records.store = s,
                        .lock = PTHREAD_MUTEX_INITIALIZER};
    base_tree_init(&p->base, s);
    /* The patch may not need the base. */
    if (what->base) (void) tree_file_open(&p->base.file, s, what->base, NULL);

    const int r = p->fd >= 0 ? index_records(p) : 0;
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
    tag_table_fini(&p->records);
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

static int read_from_base(const struct patch *p, struct reader *t, struct chunk_location c,
                          uint8_t *data) {
    if (t->base_file < 0 || t->base_entry != c.entry) {
        fd_close(&t->base_file);
        const int fd = references_open_file_in(p->base_dir, &p->base.file.outline, c.entry);
        if (fd < 0) return fd == -ETXTBSY ? -EBADMSG : fd;
        t->base_file = fd;
        t->base_entry = c.entry;
    }
    return snapdir_pread_all(t->base_file, data, c.len, c.at);
}

static int apply_record(struct patch *p, struct reader *t, uint64_t record_at, struct chunk_io *h,
                        uint32_t len) {
    struct patch_cursor k = {.fd = p->fd, .at = record_at};
    int r = patch_cursor_next(&k);
    if (r != 1) return r < 0 ? r : -EBADMSG;

    struct chunk_location old = {0};
    r = base_tree_find(&p->base, &k.head.old, &old);
    if (r == 1) r = read_from_base(p, t, old, h->data);
    if (r == 0) r = patch_cursor_read_difference(&k, t->difference);
    if (r < 0) return r;

    if (!h->codec && !(h->codec = delta_codec_new())) return -ENOMEM;
    const struct delta_bytes difference = {t->difference, k.head.len};
    return delta_decode_chunk(h->codec, difference, h->data, old.len, len);
}

static int assemble_chunk(struct patch *p, struct reader *t, const struct chunk_fingerprint *tag,
                          struct chunk_io *h, uint32_t len) {
    struct chunk_location record, same;
    int r = tag_table_find(&p->records, tag, &record);
    if (r != 0) return r < 0 ? r : apply_record(p, t, record.at, h, len);

    r = base_tree_find(&p->base, tag, &same);
    if (r < 0) return r;
    return r == 1 && same.len == len ? read_from_base(p, t, same, h->data) : -EBADMSG;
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
