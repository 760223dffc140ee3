// SPDX-License-Identifier: Apache-2.0
/* Tables whose rows are protobuf messages. A row is a deep copy with an arena of its own, and a
 * table is a `struct map` whose values are such messages. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_ROWS_H
#define ORLOP_SCHEDULER_STATE_ROWS_H

#include "proto/base/map.h"
#include "proto/codec/arena.h"

/* Accounting that the table's owner may keep with a row. It starts at zero. */
struct row_usage {
    size_t bytes, users;
};

/* Copies M, the WHAT of error messages, within BUDGET bytes. Fails as arena_error() does. */
must_use int row_new(const ProtobufCMessage *m, size_t budget, const char *what, void **ret,
                     struct err *why);
void row_free(void *m); /* M may be NULL */
struct row_usage *row_usage(void *m);

/* The borrowed rows as a repeated field, allocated in A. NULL: out of memory. */
must_use void *rows_list(struct arena *a, const struct map *table, size_t *ret_n);
/* FREE_ROW is row_free(), or a wrapper that first erases secrets. */
void rows_fini(struct map *table, void (*free_row)(void *m));

#endif
