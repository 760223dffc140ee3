// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/find.h - which node has an image.
 *
 * Role     all that are connected are asked, FIND_AT_ONCE at a time, in the order of their names. Who has not
 *          answered after FIND_SILENT_MS is passed over.
 * Thread   [loop]. No callback comes within a call.
 * Owns     itself: it is gone after `over`, after `found` has said that it will do, and some time after find_stop.
 */
#ifndef ORLOP_SCHEDULER_FIND_H
#define ORLOP_SCHEDULER_FIND_H

#include "scheduler/core/sched.h"

enum {
    FIND_AT_ONCE = 16,
    FIND_OF_ONE_MAX = 8, /* searches that one node has under way (fetch.c) */
    FIND_DIGEST_MAX = 72,
    FIND_SILENT_MS = BUS_DEAD_MS,
};

struct find;

struct find_ops {
    bool (*found)(void *ctx, const char *node); /* true: it will do */
    void (*over)(void *ctx);                    /* all others have answered */
};

/* EXCEPT is not asked; NULL: all are. -ENOENT: there is nobody to ask. */
must_use int find_begin(struct sched *s, const char *digest, const struct bus_conn *except,
                        const struct find_ops *ops, void *ctx, struct find **ret);
void find_stop(struct find *f); /* NULL allowed */

#endif
