// SPDX-License-Identifier: Apache-2.0
/* A change feed whose rows are encoded once and shared by many readers. A row is an Overview with one object;
 * concatenated rows form one valid message. Rows are ordered by last change, so a reader's position is one number
 * and slow readers skip superseded versions.
 * Each pass puts or keeps every existing object. The others become tombstones until all readers have seen them. No
 * I/O; not thread-safe. */
#ifndef ORLOP_SCHEDULER_API_FEED_H
#define ORLOP_SCHEDULER_API_FEED_H

#include "http.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/list.h"
#include "proto/base/map.h"

enum feed_kind { FEED_APP, FEED_SERVICE, FEED_NODE, FEED_CONTAINER, FEED_PROBLEM, FEED__KINDS };

struct change_feed {
    struct map rows[FEED__KINDS];
    struct list order;
    uint64_t last; /* the number of the last change */
    uint64_t pass;
    size_t n_gone; /* tombstones */
};

void feed_init(struct change_feed *b);
void feed_fini(struct change_feed *b);

/* Keeps the row and returns true if MARK, a fingerprint of its content, is unchanged since feed_put(). */
bool feed_keep_row_if_unchanged(struct change_feed *b, enum feed_kind kind, const char *key,
                                uint64_t mark);
/* Stores ROW; it counts as a change only if its encoding differs. -ENOMEM. */
must_use int feed_put(struct change_feed *b, enum feed_kind kind, const char *key, uint64_t mark,
                      const Orlop__Overview *row);
/* READ is the position of the slowest reader. -ENOMEM. */
must_use int feed_sweep_unseen_rows(struct change_feed *b, uint64_t read);
/* Appends the rows after position READ until TO has MOST bytes. Returns the new position. */
uint64_t feed_read(const struct change_feed *b, uint64_t read, size_t most, struct buf *to);

#endif
