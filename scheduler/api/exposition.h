// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/exposition.h - tables of numbers as Prometheus' text format, version 0.0.4.
 *
 * Role     the format wants all lines of a metric together, and a container has some thirty metrics. So rows are kept, with
 *          their labels once, and the text is made piece by piece as the client reads it.
 * Thread   one owner. Pure.
 */
#ifndef ORLOP_SCHEDULER_API_EXPOSITION_H
#define ORLOP_SCHEDULER_API_EXPOSITION_H

#include "proto/arena.h"
#include "runtime/base/buf.h"

enum { EXPOSITION_PIECE = 64 << 10 };

/* One of a table's numbers. Those of one metric follow each other, and the first of them has HELP. */
struct exposed {
    const char *name;
    const char *type, *help; /* NULL: more of the one before */
    size_t at;               /* in a row's values */
    bool millionths;
    const char *label;  /* besides the row's, as it is written; NULL: none */
    const char *suffix; /* "_bucket"; NULL: none */
};

struct exposition_row {
    struct exposition_row *next;
    const char *labels;
    int64_t values[]; /* below 0: it has no such line */
};

struct exposition_table {
    const struct exposed *columns; /* ends without a name */
    size_t n_values;
    struct exposition_row *first, *last;
};

/* A row with no value yet; NULL: A is exhausted. LABELS: name, value, ..., NULL; one without a value is left out. */
int64_t *exposition_add(struct exposition_table *t, struct arena *a, const char *const *labels);

struct exposition_place { /* zero: the beginning */
    size_t table, column;
    const struct exposition_row *row; /* the next; NULL: the column has not begun */
    bool headed;                      /* the metric has had its HELP and TYPE */
};

/* About EXPOSITION_PIECE bytes more, in whole lines. False: there is nothing behind them. */
bool exposition_write(const struct exposition_table *tables, size_t n, struct exposition_place *at,
                      struct buf *out);

#endif
