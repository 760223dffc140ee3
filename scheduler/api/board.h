// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/board.h - rows that are packed once, and read by many, each from where it has got to. Pure.
 *
 * Role     a row is an Overview with one thing in it; packed messages in a row are one message with all of them. Rows are
 *          kept in the order of their last change, so a reader is one number, and a slow one skips what was overtaken.
 *          In a pass all that there is is put or kept; the rest is gone then, which is a row, too, until all have read it.
 * Thread   one owner.
 */
#ifndef ORLOP_SCHEDULER_API_BOARD_H
#define ORLOP_SCHEDULER_API_BOARD_H

#include "http.pb-c.h"
#include "runtime/base/buf.h"
#include "runtime/base/list.h"
#include "runtime/base/map.h"

enum board_kind {
    BOARD_APP,
    BOARD_SERVICE,
    BOARD_NODE,
    BOARD_CONTAINER,
    BOARD_PROBLEM,
    BOARD__KINDS
};

struct board {
    struct map rows[BOARD__KINDS];
    struct list order;
    uint64_t last; /* the number of the last change */
    uint64_t pass;
    size_t n_gone;
};

void board_init(struct board *b);
void board_fini(struct board *b);

/* True: the row was put with this MARK, and stays as it is. */
bool board_keep(struct board *b, enum board_kind kind, const char *key, uint64_t mark);
/* It is a change if its bytes are others. -ENOMEM. */
must_use int board_put(struct board *b, enum board_kind kind, const char *key, uint64_t mark,
                       const Orlop__Overview *row);
/* READ: the change up to which all have read. -ENOMEM. */
must_use int board_end_pass(struct board *b, uint64_t read);
/* Adds the rows behind the change READ, until TO has MOST bytes; answers how far that is. */
uint64_t board_read(const struct board *b, uint64_t read, size_t most, struct buf *to);

#endif
