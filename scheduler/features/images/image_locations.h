// SPDX-License-Identifier: Apache-2.0
/* What the leader knows about the copies of one local image (state/local_images.h), and the decisions that follow from
 * that. No I/O; loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_LOCATIONS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_LOCATIONS_H

#include "proto/validate/check.h"
#include "scheduler/core/sched.h"

enum copy_state {
    COPY_UNKNOWN, /* the node has not been asked yet */
    COPY_ABSENT,
    COPY_EXPECTED, /* according to a record or a tag, or the node had it before it disconnected */
    COPY_PRESENT,
};

struct image_location {
    char node[CHECK_NAME_MAX + 1];
    enum copy_state state;
    int64_t check_ms; /* when to ask the node next */
};

struct image_locations {
    const struct sched *sched;
    const char *digest;
    struct map by_node; /* -> struct image_location */
};

void image_locations_fini(struct image_locations *all);
/* Returns NODE's entry. Only a new one gets STATE. NULL: out of memory. */
struct image_location *image_locations_add(struct image_locations *all, const char *node,
                                           enum copy_state state);
/* Forgets removed nodes, and marks the copies of disconnected ones for a check. If that leaves no copy available, it adds
 * all connected nodes, to search them. */
void image_locations_follow_nodes(struct image_locations *all);

/* Iterates, like map_next(), over the present and expected copies. */
const struct image_location *image_locations_next_copy(const struct image_locations *all,
                                                       size_t *pos);
size_t image_locations_count(const struct image_locations *all, enum copy_state state);
/* The present copies on nodes that are not draining. */
size_t image_locations_count_lasting(const struct image_locations *all);
/* The node that has the only copy. NULL: there are several, or none. */
const char *image_locations_only_node(const struct image_locations *all);
/* Whether no copy is known, and the search for one has ended. */
bool image_locations_is_missing(const struct image_locations *all);

/* A connected node whose check is due, or NULL. */
struct image_location *image_locations_next_check(const struct image_locations *all,
                                                  int64_t now_ms);
/* The node for another copy. FAILURES counts the failed attempts, to vary the choice. NULL: there is no source or no
 * suitable node. */
const struct node *image_locations_choose_node(const struct image_locations *all,
                                               unsigned failures);

#endif
