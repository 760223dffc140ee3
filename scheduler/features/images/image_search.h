// SPDX-License-Identifier: Apache-2.0
/* Locates nodes that have an image. Queries connected nodes in name order, IMAGE_SEARCH_AT_ONCE at a time, with a timeout of
 * IMAGE_SEARCH_TIMEOUT_MS. Callbacks are asynchronous, on the loop thread. A search frees itself after `over`, after `found`
 * returns true, or in image_search_stop. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SEARCH_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SEARCH_H

#include "scheduler/core/sched.h"

enum {
    IMAGE_SEARCH_AT_ONCE = 16,
    IMAGE_SEARCH_PER_NODE = 8, /* concurrent searches per node (image_relay.c) */
    IMAGE_SEARCH_DIGEST_MAX = 72,
    IMAGE_SEARCH_TIMEOUT_MS = BUS_DEAD_MS,
};

struct image_search;

struct image_search_ops {
    bool (*found)(void *ctx, const char *node); /* true: stop searching */
    void (*over)(void *ctx);                    /* no nodes are left */
};

/* Skips EXCEPT, which may be NULL. -ENOENT: there is no node to query. */
must_use int image_search_begin(struct sched *s, const char *digest, const struct bus_conn *except,
                                const struct image_search_ops *ops, void *ctx,
                                struct image_search **ret);
void image_search_stop(struct image_search *f); /* NULL allowed */

#endif
