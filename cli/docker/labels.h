// SPDX-License-Identifier: Apache-2.0
/* A container's labels, plus the Compose and Swarm labels that Docker's tools expect. */
#ifndef ORLOP_CLI_DOCKER_LABELS_H
#define ORLOP_CLI_DOCKER_LABELS_H

#include <jansson.h>

#include "api.pb-c.h"
#include "service.h"

/* Points into the task and into itself. */
struct docker_labels {
    const Orlop__TaskInfo *of;
    struct {
        const char *key, *value;
    } added[5]; /* override the container's labels */
    size_t n_added;
    char slot[12], other[SWARM_ID_MAX];
};

void docker_labels_init(struct docker_labels *l, const Orlop__TaskInfo *t);
const char *docker_labels_get_generated(const struct docker_labels *l,
                                        const char *key); /* NULL: none */
/* True if a label matches the filter WISH: "KEY" or "KEY=VALUE". */
bool docker_labels_match_filter(const struct docker_labels *l, const char *wish);
json_t *docker_labels(const Orlop__TaskInfo *t); /* a new reference */

#endif
