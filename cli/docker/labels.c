// SPDX-License-Identifier: Apache-2.0
#include "labels.h"

#include <stdio.h>
#include <string.h>

#include "create.h"
#include "create_parts.h"
#include "inspect.h"
#include "proto/base/str.h"

static void add_label(struct docker_labels *l, const char *key, const char *value) {
    l->added[l->n_added].key = key;
    l->added[l->n_added++].value = value;
}

/* Docker Compose recognizes only containers with a config-hash label. The app's revision serves as
 * the hash, since it changes with every update. */
void docker_labels_init(struct docker_labels *l, const Orlop__TaskInfo *t) {
    l->of = t;
    l->n_added = 0;
    if (docker_is_standalone(t->service_labels, t->n_service_labels, NULL)) return;
    if (swarm_is_api_created(t->service_labels, t->n_service_labels)) {
        swarm_service_id(t->app, t->service, l->other);
        add_label(l, "com.docker.swarm.node.id", t->node);
        add_label(l, "com.docker.swarm.service.id", l->other);
        add_label(l, "com.docker.swarm.service.name", t->service);
        add_label(l, "com.docker.swarm.task.id", t->task);
        return;
    }
    snprintf(l->slot, sizeof l->slot, "%u", t->slot);
    snprintf(l->other, sizeof l->other, "%u", (unsigned) t->revision);
    add_label(l, "com.docker.compose.container-number", l->slot);
    add_label(l, "com.docker.compose.project", t->app);
    add_label(l, "com.docker.compose.service", t->service);
    add_label(l, "com.docker.compose.config-hash", l->other);
    add_label(l, "com.docker.compose.oneoff", t->oneoff ? "True" : "False");
}

const char *docker_labels_get_generated(const struct docker_labels *l, const char *key) {
    for (size_t i = 0; i < l->n_added; i++)
        if (str_eq(l->added[i].key, key)) return l->added[i].value;
    return NULL;
}

static bool key_matches_filter(const char *key, const char *filter, size_t n) {
    return strncmp(key, filter, n) == 0 && !key[n];
}

bool docker_labels_match_filter(const struct docker_labels *l, const char *filter) {
    size_t n = strcspn(filter, "=");
    const char *value = NULL;
    for (size_t i = 0; !value && i < l->n_added; i++)
        if (key_matches_filter(l->added[i].key, filter, n)) value = l->added[i].value;
    for (size_t i = 0; !value && i < l->of->n_labels; i++)
        if (key_matches_filter(l->of->labels[i]->key, filter, n)) value = l->of->labels[i]->value;
    return value && (!filter[n] || str_eq(filter + n + 1, value));
}

json_t *docker_labels(const Orlop__TaskInfo *t) {
    json_t *all = docker_json_string_map(t->labels, t->n_labels);
    struct docker_labels l;
    docker_labels_init(&l, t);
    for (size_t i = 0; i < l.n_added; i++)
        create_set(all, l.added[i].key, json_string(l.added[i].value));
    return all;
}
