// SPDX-License-Identifier: Apache-2.0
/* Tracks the nodes that have or are receiving an image, and selects a source for the next one. A node serves an
 * image while still receiving it, so concurrent transfers form a pipeline. Entries are reference-counted. No I/O;
 * loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SOURCES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SOURCES_H

#include <stdint.h>

#include "proto/base/list.h"

enum {
    IMAGE_SOURCES_NODE_MAX = 65,
    IMAGE_SOURCES_UPLOADS_MAX = 4,   /* at a time: AGENT_IMAGES_SENDINGS_MAX */
    IMAGE_SOURCES_CHAIN_MAX = 16,    /* maximum pipeline length */
    IMAGE_SOURCES_FAILED_MAX = 8,    /* cap on the failure count */
    IMAGE_SOURCES_REFUSED_MS = 1000, /* retry delay */
};

struct holder {
    struct list link;
    char node[IMAGE_SOURCES_NODE_MAX];
    struct holder *from;   /* its source; NULL: it has the whole image */
    unsigned gives;        /* active uploads */
    unsigned users;        /* reference count */
    int64_t not_before_ms; /* back-off after a refusal */
    unsigned failed;       /* failed uploads */
    bool by_scheduler;     /* reachable only through the scheduler */
    bool gone;             /* dropped, but still referenced */
};

struct image_sources {
    struct list all;
};

void image_sources_init(struct image_sources *h);
void image_sources_fini(struct image_sources *h);
/* Adds NODE, or returns its existing entry. NULL: out of memory. */
struct holder *image_sources_add(struct image_sources *h, const char *node);
/* Records that the node does not have the image. */
void image_sources_drop(struct holder *h);
void holder_ref(struct holder *h);
void holder_unref(struct holder *h);
size_t image_sources_count(const struct image_sources *h); /* including nodes still receiving */

/* Selects NODE's source by fewest failures, fewest uploads, then shortest pipeline. Avoids cycles, and uses NOT_FROM
 * only as a last resort. NULL: there is none, or (*ret_busy) all are busy. */
struct holder *image_sources_choose(const struct image_sources *h, const char *node,
                                    const char *not_from, int64_t now_ms, bool *ret_busy);

#endif
