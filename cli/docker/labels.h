// SPDX-License-Identifier: Apache-2.0
/* cli/docker/labels.h - the labels of a container: its own, and those by which Docker's tools know whose it is. [any] */
#ifndef ORLOP_CLI_DOCKER_LABELS_H
#define ORLOP_CLI_DOCKER_LABELS_H

#include <jansson.h>

#include "api.pb-c.h"
#include "service.h"

/* It borrows from its task, and from itself. */
struct docker_labels {
    const Orlop__TaskInfo *of;
    struct {
        const char *key, *value;
    } added[5]; /* they count before its own */
    size_t n_added;
    char slot[12], other[SWARM_ID_MAX];
};

void docker_labels_init(struct docker_labels *l, const Orlop__TaskInfo *t);
const char *docker_labels_added(const struct docker_labels *l, const char *key); /* NULL: none */
/* WISH: "KEY", or "KEY=VALUE". */
bool docker_labels_have(const struct docker_labels *l, const char *wish);
json_t *docker_labels(const Orlop__TaskInfo *t); /* a new reference */

#endif
