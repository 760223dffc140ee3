// SPDX-License-Identifier: Apache-2.0
#include "exposition.h"

#include <inttypes.h>
#include <string.h>

enum { EXPOSITION_LABELS_MAX = 16 << 10 };

static void put_escaped(struct buf *b, const char *value) {
    while (*value) {
        size_t plain = strcspn(value, "\\\"\n");
        buf_add(b, value, plain);
        value += plain;
        if (!*value) return;
        buf_putc(b, '\\');
        buf_putc(b, *value == '\n' ? 'n' : *value);
        value++;
    }
}

int64_t *exposition_add(struct exposition_table *t, struct arena *a, const char *const *labels) {
    struct buf b;
    buf_init(&b, EXPOSITION_LABELS_MAX);
    for (; *labels; labels += 2) {
        if (!*labels[1]) continue;
        buf_printf(&b, "%s%s=\"", b.len ? "," : "", labels[0]);
        put_escaped(&b, labels[1]);
        buf_putc(&b, '"');
    }
    struct exposition_row *row = arena_alloc(a, sizeof *row + t->n_values * sizeof *row->values);
    if (row && !buf_error(&b)) row->labels = arena_strdup(a, buf_str(&b));
    buf_fini(&b);
    if (!row || !row->labels) {
        a->exhausted = true;
        return NULL;
    }
    for (size_t i = 0; i < t->n_values; i++) row->values[i] = -1;
    *(t->last ? &t->last->next : &t->first) = row;
    t->last = row;
    return row->values;
}

static void put_line(const struct exposition_column *c, const struct exposition_row *row,
                     struct buf *out) {
    int64_t value = row->values[c->at];
    buf_puts(out, c->name);
    if (c->suffix) buf_puts(out, c->suffix);
    if (*row->labels || c->label) {
        buf_putc(out, '{');
        buf_puts(out, row->labels);
        if (*row->labels && c->label) buf_putc(out, ',');
        if (c->label) buf_puts(out, c->label);
        buf_putc(out, '}');
    }
    if (c->millionths)
        buf_printf(out, " %" PRId64 ".%06" PRId64 "\n", value / 1000000, value % 1000000);
    else
        buf_printf(out, " %" PRId64 "\n", value);
}

static void put_metric_header(const struct exposition_column *c, struct buf *out) {
    while (!c->help) c--;
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", c->name, c->help, c->name, c->type);
}

/* Returns false if OUT filled up before the end of the column. */
static bool put_column(const struct exposition_table *t, struct exposition_cursor *at,
                       struct buf *out) {
    const struct exposition_column *c = &t->columns[at->column];
    if (!at->row && c->help) at->headed = false;
    if (!at->row) at->row = t->first;
    for (; at->row; at->row = at->row->next) {
        if (out->len >= EXPOSITION_PIECE) return false;
        if (at->row->values[c->at] < 0) continue;
        if (!at->headed) put_metric_header(c, out);
        at->headed = true;
        put_line(c, at->row, out);
    }
    return true;
}

bool exposition_write(const struct exposition_table *tables, size_t n, struct exposition_cursor *at,
                      struct buf *out) {
    for (; at->table < n; at->table++, at->column = 0)
        for (; tables[at->table].columns[at->column].name; at->column++)
            if (!put_column(&tables[at->table], at, out)) return true;
    return false;
}
