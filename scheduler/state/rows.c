// SPDX-License-Identifier: Apache-2.0
#include "rows.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"

/* The top-level message follows this header; everything that it points to is in the arena. */
struct row {
    struct arena arena;
    struct row_usage usage;
};
static_assert(sizeof(struct row) % alignof(uint64_t) == 0, "the message must be aligned");

static struct row *header_of(void *m) {
    return (struct row *) m - 1;
}

int row_new(const ProtobufCMessage *m, size_t budget, const char *what, void **ret,
            struct err *why) {
    struct row *row = mem_zalloc(sizeof *row + m->descriptor->sizeof_message);
    if (!row) return -ENOMEM;
    arena_init(&row->arena, budget);
    const void *copy = arena_copy(&row->arena, m);
    if (!copy) {
        int r = arena_error(&row->arena, what, why);
        row_free(row + 1);
        return r;
    }
    *ret = memcpy(row + 1, copy, m->descriptor->sizeof_message);
    return 0;
}

void row_free(void *m) {
    if (!m) return;
    arena_fini(&header_of(m)->arena);
    mem_free(header_of(m));
}

struct row_usage *row_usage(void *m) {
    return &header_of(m)->usage;
}

void *rows_list(struct arena *a, const struct map *table, size_t *ret_n) {
    void **v = arena_alloc(a, (map_len(table) + 1) * sizeof *v);
    *ret_n = 0;
    for (size_t i = 0; v && (v[*ret_n] = map_next_value(table, &i));) ++*ret_n;
    return v;
}

void rows_fini(struct map *table, void (*free_row)(void *m)) {
    void *m;
    for (size_t i = 0; (m = map_next_value(table, &i));) free_row(m);
    map_fini(table);
}
