// SPDX-License-Identifier: Apache-2.0
/* Writes metric tables in the Prometheus text format 0.0.4. The format groups lines by metric, and a container has
 * about 30 metrics, so rows store their labels once and the text is generated in chunks as the client reads. No I/O;
 * not thread-safe. */
#ifndef ORLOP_SCHEDULER_FEATURES_METRICS_EXPOSITION_H
#define ORLOP_SCHEDULER_FEATURES_METRICS_EXPOSITION_H

#include "proto/base/buf.h"
#include "proto/codec/arena.h"

enum { EXPOSITION_PIECE = 64 << 10 };

/* A table column. Columns of the same metric are adjacent, and the first has HELP. */
struct exposition_column {
    const char *name;
    const char *type, *help; /* NULL: continues the previous metric */
    size_t at;               /* index into a row's values */
    bool millionths;         /* the value is printed divided by 1,000,000 */
    const char *label;       /* extra label, preformatted; may be NULL */
    const char *suffix;      /* "_bucket"; NULL: none */
};

struct exposition_row {
    struct exposition_row *next;
    const char *labels;
    int64_t values[]; /* negative: the sample is omitted */
};

struct exposition_table {
    const struct exposition_column *columns; /* terminated by a NULL name */
    size_t n_values;
    struct exposition_row *first, *last;
};

/* Adds an empty row; NULL if A is exhausted. LABELS: name, value, ..., NULL. Empty labels are omitted. */
int64_t *exposition_add(struct exposition_table *t, struct arena *a, const char *const *labels);

struct exposition_cursor { /* zero: the beginning */
    size_t table, column;
    const struct exposition_row *row; /* the next; NULL: the column has not begun */
    bool headed;                      /* HELP and TYPE have been written */
};

/* Appends about EXPOSITION_PIECE bytes of whole lines. False: the output is complete. */
bool exposition_write(const struct exposition_table *tables, size_t n, struct exposition_cursor *at,
                      struct buf *out);

#endif
