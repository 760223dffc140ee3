// SPDX-License-Identifier: Apache-2.0
/* Replicates imported images. The leader copies an image that is in no registry, and in use on only one node, to a
 * second node so that its containers can fail over. Nothing is persisted: a new leader checks again. Loop thread
 * only.
 * IMAGE_COPIES_AT_ONCE copies run cluster-wide, plus one if all involve the same node. A node accepts a copy only if it
 * has space and is fetching no other image. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_COPIES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_COPIES_H

#include "scheduler/core/sched.h"

enum {
    IMAGE_COPIES_AT_ONCE = 2,
    IMAGE_COPIES_SCAN_MS = 5000,
    IMAGE_COPIES_STATUS_MS = 500,      /* scan interval for status requests */
    IMAGE_COPIES_RETRY_MS = 30000,     /* after a refusal, by another node if there is one */
    IMAGE_COPIES_VERIFY_MS = 600000,   /* interval for re-verifying a copy */
    IMAGE_COPIES_TIMEOUT_MS = 3600000, /* timeout; allows for a large image on a slow link */
};

struct image_copies {
    struct sched *sched;
    struct map rows;   /* digest -> struct copy */
    unsigned open;     /* pending copy requests */
    int64_t looked_ms; /* time of the last scan */
};

void image_copies_scan(struct image_copies *c);  /* call once a second */
void image_copies_clear(struct image_copies *c); /* cancels all copies and frees the rows */

/* Whether SVC's image DIGEST exists on only one node and in no registry. TEXT gets the warning. */
bool image_copies_warn_if_single(struct image_copies *c, const struct service *svc,
                                 const char *digest, char text[static ERR_TEXT_MAX]);

/* Whether a request to NODE to copy DIGEST is pending. */
bool image_copies_pending(const struct image_copies *c, const char *digest, const char *node);

/* Selects the node for a copy of HOLDER's image, or NULL. REFUSED counts failed attempts, to vary the choice.
 * IS_THERE tests whether a node is connected. */
const struct node *image_copies_choose_node(const struct state *s, const char *digest,
                                            const struct node *holder, unsigned refused,
                                            bool (*is_there)(void *ctx, const char *node),
                                            void *ctx);

#endif
