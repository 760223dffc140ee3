// SPDX-License-Identifier: Apache-2.0
/* Keeps each held local image (state/local_images.h) on two nodes that are not draining. The leader asks the nodes that
 * should have an image, requests a copy if too few do, and records the result in the state. Loop thread only.
 * IMAGE_COPIES_AT_ONCE copies run cluster-wide, plus one if all involve the same node. A node accepts a copy only if it
 * has space and is fetching no other image. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_COPIES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_COPIES_H

#include "image_locations.h"

enum {
    IMAGE_COPIES_WANTED = 2,
    IMAGE_COPIES_AT_ONCE = 2,
    IMAGE_COPIES_SCAN_MS = 5000,
    IMAGE_COPIES_RETRY_MS = 30000,     /* after a failure, with another node if there is one */
    IMAGE_COPIES_VERIFY_MS = 600000,   /* interval for checking a copy again */
    IMAGE_COPIES_TIMEOUT_MS = 3600000, /* allows for a large image on a slow link */
    IMAGE_LABEL_MAX = 128,
};

struct tracked_image {
    struct image_copies *owner;
    struct image_locations locations;
    uint64_t size_bytes; /* 0: unknown */

    /* From the last scan: */
    bool is_held;
    char label[IMAGE_LABEL_MAX];
    char tenant[TENANT_NAME_MAX + 1]; /* whose quota pays for a copy, or "" */

    /* A check or a copy, one at a time: */
    struct node_call *call;
    bool is_copying;
    int64_t deadline_ms;

    /* Failed copies since the last success: */
    unsigned failures;
    int64_t retry_ms;
    struct err error;

    char digest[];
};

struct image_copies {
    struct sched *sched;
    struct map images;                                       /* digest -> struct tracked_image */
    unsigned checking, copying;                              /* open requests */
    struct tracked_image *running[IMAGE_COPIES_AT_ONCE + 1]; /* those that are being copied */
    uint64_t scanned_idx;                                    /* the state that the last scan saw */
    int64_t scanned_ms, recorded_ms;
    bool copy_awaits_scan;
};

void image_copies_tick(struct image_copies *c);  /* call once a second */
void image_copies_clear(struct image_copies *c); /* cancels all requests and frees the images */

/* Brings C->images up to date with the state, unless it was so MAX_AGE_MS ago. It is empty on a follower. -ENOMEM. */
must_use int image_copies_scan(struct image_copies *c, int64_t max_age_ms);
/* Scans, and proposes the changes to the state's records. */
void image_copies_record_now(struct image_copies *c);
/* NODE has received or deleted DIGEST. */
void image_copies_check_again(struct image_copies *c, const char *digest, const char *node);

/* Whether a request to NODE to copy DIGEST is pending. */
bool image_copies_pending(const struct image_copies *c, const char *digest, const char *node);
/* Names an image in messages and lists: "NAME@sha256:" and 12 digits. */
const char *image_copies_label(const char *image, const char *digest,
                               char ret[static IMAGE_LABEL_MAX]);

#endif
