// SPDX-License-Identifier: Apache-2.0
/* Transfers snapshot file trees to a node, directly over the image port or through the leader, trying each source in
 * turn. Nothing is logged, so the caller must suspend the node's garbage collection (snap_gc_hold) or reference the
 * trees in the state. DONE runs asynchronously, on the loop thread. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_TREE_TRANSFER_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_TREE_TRANSFER_H

#include "scheduler/core/sched.h"
#include "snapshot_api.pb-c.h"

struct tree_transfer;

struct tree_transfer_item {
    const char *tree;        /* hash of the file tree; "": nothing */
    const char *const *from; /* nodes that have it */
    size_t n_from;
    uint64_t bytes;   /* recorded size; a larger tree is rejected */
    const char *base; /* an earlier version that both nodes probably have, or NULL */
};

struct tree_transfer_request {
    const char *app; /* "<tenant>@<app>" */
    const char *node;
    const struct tree_transfer_item *trees;
    size_t n_trees;
    /* ERR->code 0: the trees are durable on the node. -EAGAIN, -EBUSY, -ECONNRESET and -ESHUTDOWN are transient. */
    void (*done)(void *ctx, const struct err *err);
    void *ctx;
    bool as_patches; /* the trees were captured so, each from its `base` */
};

/* Copies O. Returns 1 if the node already has all trees, or 0 if DONE will be called. */
must_use int tree_transfer_begin(struct sched *s, const struct tree_transfer_request *o,
                                 struct tree_transfer **ret, struct err *why);
/* Instead of O's trees, streams the directories LIVE from SOURCE, for the swap MOVE. Borrows LIVE until DONE. */
must_use int tree_transfer_begin_live(struct sched *s, const struct tree_transfer_request *o,
                                      const char *source, Orlop__CaptureRequest *live,
                                      uint64_t move, struct tree_transfer **ret, struct err *why);
void tree_transfer_cancel(
    struct tree_transfer *b); /* only before DONE, which it suppresses; NULL allowed */

#endif
