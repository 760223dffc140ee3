// SPDX-License-Identifier: Apache-2.0
#include "backup_plan.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/output/render.h"
#include "data.pb-c.h"
#include "proto/base/mem.h"

enum { PLAN_ROWS_MAX = 20 };

/* An unknown size comes first, because measuring times out on the largest directories. */
static int compare_largest_first(const void *a, const void *b) {
    const Orlop__DataInfo *x = *(Orlop__DataInfo *const *) a, *y = *(Orlop__DataInfo *const *) b;
    if (x->size_known != y->size_known) return x->size_known - y->size_known;
    if (x->size_bytes != y->size_bytes) return x->size_bytes < y->size_bytes ? 1 : -1;
    return strcmp(x->name, y->name);
}

static void print_excluded_entries(const Orlop__DataList *list) {
    size_t n = 0;
    for (size_t i = 0; i < list->n_entries; i++) {
        const Orlop__DataInfo *e = list->entries[i];
        if (*e->excluded && n++ < PLAN_ROWS_MAX)
            render_message("not saved: %s %s, because %s", e->kind, e->name, e->excluded);
    }
    if (n > PLAN_ROWS_MAX)
        render_message("not saved: %zu more; see 'orlop data ls'", n - PLAN_ROWS_MAX);
}

static void drop_entries_without_backup(Orlop__DataList *list) {
    size_t kept = 0;
    for (size_t i = 0; i < list->n_entries; i++) {
        Orlop__DataInfo *e = list->entries[i];
        const bool is_gone =
            str_eq(e->state, "lost") || str_eq(e->state, "missing") || str_eq(e->state, "standby");
        if (!*e->excluded && !is_gone) list->entries[kept++] = e;
    }
    list->n_entries = kept;
}

static void print_largest_entries(const Orlop__DataList *list) {
    static const char *const head[] = {"NAME", "KIND", "APP", "NODE", "SIZE"};
    char size[RENDER_BYTES_MAX];
    struct table_out t;
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < list->n_entries && i < PLAN_ROWS_MAX; i++) {
        const Orlop__DataInfo *e = list->entries[i];
        table_cell(&t, "%s", e->name);
        table_cell(&t, "%s", e->kind);
        table_cell(&t, "%s", e->app);
        table_cell(&t, "%s", e->node);
        table_cell(&t, "%s", e->size_known ? render_bytes(e->size_bytes, size) : "unknown");
    }
    table_print(&t);
    if (list->n_entries > PLAN_ROWS_MAX)
        printf("and %zu more; see 'orlop data ls'\n", list->n_entries - PLAN_ROWS_MAX);
}

static void print_total(const Orlop__DataList *list) {
    char size[RENDER_BYTES_MAX];
    uint64_t bytes = 0;
    bool is_exact = !list->omitted;
    for (size_t i = 0; i < list->n_entries; i++) {
        bytes += list->entries[i]->size_bytes;
        is_exact &= list->entries[i]->size_known;
    }
    printf("Data to back up: %s%s, before compression and deduplication\n",
           is_exact ? "" : "at least ", render_bytes(bytes, size));
}

int backup_plan_print(struct client *c, bool with_excluded) {
    Orlop__DataListRequest q = ORLOP__DATA_LIST_REQUEST__INIT;
    Orlop__DataList *list;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    q.sizes = true;
    const int r = client_call(c, ORLOP__DATA_METHOD__DATA_LIST, &q, &a, &list);
    if (r) return r;

    if (with_excluded) print_excluded_entries(list);
    drop_entries_without_backup(list);
    if (list->n_entries) {
        qsort(list->entries, list->n_entries, sizeof(Orlop__DataInfo *), compare_largest_first);
        print_largest_entries(list);
    }
    print_total(list);
    fflush(stdout); /* the progress follows on stderr */
    return 0;
}
