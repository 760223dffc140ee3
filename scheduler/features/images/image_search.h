// SPDX-License-Identifier: Apache-2.0
/* Locates nodes that have an image. Queries connected nodes in name order, FIND_AT_ONCE at a time, with a timeout of
 * FIND_SILENT_MS. Callbacks are asynchronous, on the loop thread. A search frees itself after `over`, after `found`
 * returns true, or some time after find_stop. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SEARCH_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SEARCH_H

#include "scheduler/core/sched.h"

enum {
    FIND_AT_ONCE = 16,
    FIND_OF_ONE_MAX = 8, /* concurrent searches per node (image_relay.c) */
    FIND_DIGEST_MAX = 72,
    FIND_SILENT_MS = BUS_DEAD_MS,
};

struct find;

struct find_ops {
    bool (*found)(void *ctx, const char *node); /* true: stop searching */
    void (*over)(void *ctx);                    /* no nodes are left */
};

/* Skips EXCEPT, which may be NULL. -ENOENT: there is no node to query. */
must_use int find_begin(struct sched *s, const char *digest, const struct bus_conn *except,
                        const struct find_ops *ops, void *ctx, struct find **ret);
void find_stop(struct find *f); /* NULL allowed */

#endif
