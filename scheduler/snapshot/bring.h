// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/bring.h - a node shall have these trees.
 *
 * Role     it gets what it lacks of them from nodes that have them: directly, by the port of images, or else through the
 *          leader. If one fails, the next is asked. Writes nothing to the log: who wants the trees kept holds the node's
 *          sweeps, or has a row that names them there.
 * Thread   [loop]. DONE is never called inside a call of this header.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_BRING_H
#define ORLOP_SCHEDULER_SNAPSHOT_BRING_H

#include "scheduler/core/sched.h"

struct bringing;

struct bring_tree {
    const char *tree;  /* "": nothing */
    char *const *from; /* nodes that have it */
    size_t n_from;
    uint64_t bytes; /* as its row says: one that has more is refused */
};

struct bring_order {
    const char *app; /* "<tenant>@<app>" */
    const char *node;
    const struct bring_tree *trees;
    size_t n_trees;
    /* The last word. ERR->code 0: they are durable there. -EAGAIN, -EBUSY, -ECONNRESET, -ESHUTDOWN may pass. */
    void (*done)(void *ctx, const struct err *err);
    void *ctx;
};

/* O is copied. 1: the node is among those that have each, and there is nothing to do. 0: DONE will come. */
must_use int bring_begin(struct sched *s, const struct bring_order *o, struct bringing **ret,
                         struct err *why);
void bring_cancel(struct bringing *b); /* before DONE, which does not come then; NULL allowed */

#endif
