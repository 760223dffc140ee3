// SPDX-License-Identifier: Apache-2.0
/* Removes the built images and the build cache of a removed preview from the nodes that are up. What it misses expires in
 * each node's garbage collection. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_IMAGES_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_IMAGES_H

#include "proto/base/str.h"
#include "scheduler/fanout/operation.h"

/* Zero-initialize it. */
struct preview_images {
    struct strv tags, tag_nodes; /* still to be removed; the node of each tag */
    struct strv digests, nodes;  /* the images to prune, and the nodes that have yet to do it */
    size_t next_tag, next_node;
    bool listed;
};

/* Starts the next request as an action of OP, which continues with NEXT. OP_DONE: there is none left. */
must_use int preview_images_remove_next(struct preview_images *x, struct operation *op,
                                        const Orlop__Preview *m, op_step *next);
void preview_images_fini(struct preview_images *x);

#endif
