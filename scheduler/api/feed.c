// SPDX-License-Identifier: Apache-2.0
#include "feed.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/arena.h"
#include "proto/codec/sanitize.h"

struct board_row {
    struct list link;
    uint64_t change, pass, mark;
    uint8_t *bytes;
    size_t len;
    enum feed_kind kind;
    bool gone;
    char key[];
};

void feed_init(struct change_feed *b) {
    *b = (struct change_feed){0};
    list_init(&b->order);
}

static void drop_row(struct board_row *r) {
    list_del(&r->link);
    mem_free(r->bytes);
    mem_free(r);
}

void feed_fini(struct change_feed *b) {
    list_each_safe (it, &b->order) drop_row(list_entry(it, struct board_row, link));
    for (size_t i = 0; i < FEED__KINDS; i++) map_fini(&b->rows[i]);
}

bool feed_keep_row_if_unchanged(struct change_feed *b, enum feed_kind kind, const char *key,
                                uint64_t mark) {
    struct board_row *r = map_get(&b->rows[kind], key);
    if (!r || r->gone || r->mark != mark) return false;
    r->pass = b->pass;
    return true;
}

static int update_row_if_changed(struct change_feed *b, struct board_row *r,
                                 const Orlop__Overview *m) {
    size_t len;
    auto_free uint8_t *bytes = pb_pack(&m->base, &len);
    if (!bytes) return -ENOMEM;
    (void) sanitize_strings(m->base.descriptor, bytes, len);
    r->pass = b->pass;
    if (r->bytes && len == r->len && memcmp(bytes, r->bytes, len) == 0) return 0;
    mem_free(r->bytes);
    r->bytes = steal_ptr(&bytes);
    r->len = len;
    b->n_gone = b->n_gone - r->gone + m->n_gone;
    r->gone = m->n_gone;
    r->change = ++b->last;
    list_del(&r->link);
    list_add_tail(&b->order, &r->link);
    return 0;
}

int feed_put(struct change_feed *b, enum feed_kind kind, const char *key, uint64_t mark,
             const Orlop__Overview *row) {
    struct board_row *r = map_get(&b->rows[kind], key);
    if (!r) {
        size_t len = strlen(key) + 1;
        r = mem_zalloc(sizeof *r + len);
        if (!r || map_set(&b->rows[kind], key, r) < 0) {
            mem_free(r);
            return -ENOMEM;
        }
        memcpy(r->key, key, len);
        r->kind = kind;
        list_add_head(&b->order, &r->link); /* change number 0 sorts first */
    }
    r->mark = mark;
    return update_row_if_changed(b, r, row);
}

static int replace_row_with_tombstone(struct change_feed *b, struct board_row *r) {
    static const char *const names[FEED__KINDS] = {"app", "service", "node", "container",
                                                   "problem"};
    Orlop__OverviewGone gone = ORLOP__OVERVIEW_GONE__INIT, *list = &gone;
    Orlop__Overview m = ORLOP__OVERVIEW__INIT;
    gone.kind = names[r->kind];
    gone.key = r->key;
    m.gone = &list;
    m.n_gone = 1;
    return update_row_if_changed(b, r, &m);
}

int feed_sweep_unseen_rows(struct change_feed *b, uint64_t read) {
    int e = 0;
    list_each_safe (it, &b->order) {
        struct board_row *r = list_entry(it, struct board_row, link);
        if (r->gone && r->change <= read) {
            (void) map_del(&b->rows[r->kind], r->key);
            b->n_gone--;
            drop_row(r);
        } else if (!e && !r->gone && r->pass != b->pass) {
            e = replace_row_with_tombstone(b, r);
        }
    }
    b->pass++;
    return e;
}

uint64_t feed_read(const struct change_feed *b, uint64_t read, size_t most, struct buf *to) {
    struct list *at =
        read ? b->order.next->prev : b->order.next; /* the list end, or the first row */
    while (at->prev != &b->order && list_entry(at->prev, struct board_row, link)->change > read)
        at = at->prev;
    for (; at != &b->order && to->len < most; at = at->next) {
        const struct board_row *r = list_entry(at, struct board_row, link);
        (void) buf_add(to, r->bytes, r->len); /* the buffer keeps its error */
        read = r->change;
    }
    return at == &b->order ? b->last : read;
}
