// SPDX-License-Identifier: Apache-2.0
#include "image_locations.h"

#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/session/agents.h"

static bool is_node_available(const struct sched *s, const struct node *n) {
    return n && n->up && agents_conn(s->agents, n->name);
}

static struct image_location *next_location(const struct image_locations *all, size_t *pos) {
    void *value;
    return map_next(&all->by_node, pos, NULL, &value) ? value : NULL;
}

/* --- changes --- */

void image_locations_fini(struct image_locations *all) {
    struct image_location *l;
    for (size_t i = 0; (l = next_location(all, &i));) mem_free(l);
    map_fini(&all->by_node);
}

struct image_location *image_locations_add(struct image_locations *all, const char *node,
                                           enum copy_state state) {
    struct image_location *l = map_get(&all->by_node, node);
    if (l) return l;

    l = strlen(node) < sizeof l->node ? mem_zalloc(sizeof *l) : NULL;
    if (!l || map_set(&all->by_node, node, l) < 0) {
        mem_free(l);
        return NULL;
    }
    snprintf(l->node, sizeof l->node, "%s", node);
    l->state = state;
    return l;
}

void image_locations_follow_nodes(struct image_locations *all) {
    const struct state *s = &all->sched->state;
    struct image_location *l;

    for (size_t i = 0; (l = next_location(all, &i));) {
        const struct node *n = state_node(s, l->node);
        if (is_node_available(all->sched, n)) continue;
        /* The node may return with an empty disk. */
        if (l->state == COPY_PRESENT) l->state = COPY_EXPECTED;
        l->check_ms = 0;
        if (!n || l->state == COPY_UNKNOWN) mem_free(map_del(&all->by_node, l->node));
    }

    const struct image_location *copy;
    for (size_t i = 0; (copy = image_locations_next_copy(all, &i));)
        if (is_node_available(all->sched, state_node(s, copy->node))) return;

    map_each (const struct node, n, &s->nodes)
        if (is_node_available(all->sched, n))
            (void) image_locations_add(all, n->name, COPY_UNKNOWN);
}

/* --- counting --- */

const struct image_location *image_locations_next_copy(const struct image_locations *all,
                                                       size_t *pos) {
    const struct image_location *l;
    while ((l = next_location(all, pos)))
        if (l->state == COPY_EXPECTED || l->state == COPY_PRESENT) break;
    return l;
}

size_t image_locations_count(const struct image_locations *all, enum copy_state state) {
    const struct image_location *l;
    size_t count = 0;
    for (size_t i = 0; (l = next_location(all, &i));) count += l->state == state;
    return count;
}

size_t image_locations_count_lasting(const struct image_locations *all) {
    const struct image_location *l;
    size_t count = 0;
    for (size_t i = 0; (l = next_location(all, &i));) {
        const struct node *n = state_node(&all->sched->state, l->node);
        count += l->state == COPY_PRESENT && n && n->mode != ORLOP__NODE_MODE__NODE_DRAINING;
    }
    return count;
}

const char *image_locations_only_node(const struct image_locations *all) {
    size_t pos = 0;
    const struct image_location *first = image_locations_next_copy(all, &pos);
    return first && !image_locations_next_copy(all, &pos) ? first->node : NULL;
}

bool image_locations_is_missing(const struct image_locations *all) {
    return image_locations_count(all, COPY_ABSENT) == map_len(&all->by_node);
}

/* --- the next request --- */

struct image_location *image_locations_next_check(const struct image_locations *all,
                                                  int64_t now_ms) {
    struct image_location *l;
    for (size_t i = 0; (l = next_location(all, &i));)
        if (l->check_ms <= now_ms &&
            is_node_available(all->sched, state_node(&all->sched->state, l->node)))
            break;
    return l;
}

static const struct node *find_source_node(const struct image_locations *all) {
    const struct image_location *l;
    for (size_t i = 0; (l = next_location(all, &i));)
        if (l->state == COPY_PRESENT) return state_node(&all->sched->state, l->node);
    return NULL;
}

static bool node_can_store_copy(const struct image_locations *all, const struct node *n,
                                const struct node *source) {
    const struct image_location *l = map_get(&all->by_node, n->name);
    if (l && l->state == COPY_PRESENT) return false;
    return is_node_available(all->sched, n) && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE &&
           str_eq(n->inventory->arch, source->inventory->arch);
}

/* Rendezvous hashing: a new leader picks the same node, and copies spread across the nodes. */
static uint64_t rendezvous_hash(const char *digest, const char *node, unsigned failures) {
    char text[256];
    snprintf(text, sizeof text, "%u %s %s", failures, digest, node);
    return str_hash(text, strlen(text));
}

const struct node *image_locations_choose_node(const struct image_locations *all,
                                               unsigned failures) {
    const struct node *source = find_source_node(all), *best = NULL;
    uint64_t lowest = 0;
    map_each_while (source, const struct node, n, &all->sched->state.nodes) {
        const uint64_t hash = rendezvous_hash(all->digest, n->name, failures);
        if ((best && hash >= lowest) || !node_can_store_copy(all, n, source)) continue;
        best = n;
        lowest = hash;
    }
    return best;
}
