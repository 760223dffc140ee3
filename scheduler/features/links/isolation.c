// SPDX-License-Identifier: Apache-2.0
#include "isolation.h"

#include <stdlib.h>

#include "proto/base/str.h"
#include "proto/model/node_path.h"
#include "scheduler/features/ingress/state/ingress_config.h"

enum { FOR_CLUSTER, FOR_ROUTES, AUDIENCES };

struct node_score {
    uint64_t blocked[AUDIENCES]; /* weighted count of its blocked links */
    bool isolated[AUDIENCES];
};

struct graph {
    const struct state *s;
    struct blocked_link *edges; /* each link in both directions, sorted */
    size_t n;
    struct node_score *nodes; /* by number */
};

static int compare_edges(const void *left, const void *right) {
    const struct blocked_link *x = left, *y = right;
    uint64_t a = index_pair(x->from->number, x->to->number),
             b = index_pair(y->from->number, y->to->number);
    return (a > b) - (a < b);
}

static void build_sorted_edges(struct graph *g, const struct blocked_link *links, size_t n) {
    for (size_t i = 0; i < n; i++) {
        g->edges[i] = links[i];
        g->edges[n + i] = (struct blocked_link){links[i].to, links[i].from};
    }
    qsort(g->edges, 2 * n, sizeof *g->edges, compare_edges);
    for (size_t i = 0; i < 2 * n; i++)
        if (!g->n || compare_edges(&g->edges[g->n - 1], &g->edges[i]) != 0)
            g->edges[g->n++] = g->edges[i];
}

static bool is_proxy_node(const struct node *n) {
    const Orlop__Routing *r = ingress_settings(n->state)->routing;
    for (size_t i = 0; i < r->n_nodes; i++)
        if (str_eq(r->nodes[i], n->name)) return true;
    return false;
}

static bool all_are_isolated(const struct graph *g, size_t audience) {
    list_each_entry (const struct node, n, &g->s->nodes_changed, changed)
        if (n->up && !g->nodes[n->number].isolated[audience]) return false;
    return true;
}

static void mark_isolated(struct graph *g, size_t audience) {
    const struct blocked_link *end = g->edges + g->n;
    for (const struct blocked_link *e = g->edges; e < end; e++)
        g->nodes[e->from->number].blocked[audience] +=
            audience == FOR_ROUTES && is_proxy_node(e->to) ? STATE_NODES_MAX : 1;
    for (const struct blocked_link *e = g->edges; e < end; e++) {
        struct node_score *from = &g->nodes[e->from->number], *to = &g->nodes[e->to->number];
        from->isolated[audience] |= from->blocked[audience] >= to->blocked[audience];
    }
    if (!all_are_isolated(g, audience)) return;
    for (const struct blocked_link *e = g->edges; e < end; e++)
        g->nodes[e->from->number].isolated[audience] = false;
    for (const struct blocked_link *e = g->edges; e < end && e->from == g->edges->from; e++)
        g->nodes[e->to->number].isolated[audience] = true;
}

static Orlop__BlockedLinks *encode_blocked_links(const struct graph *g, struct arena *a) {
    Orlop__BlockedLinks *all = arena_alloc(a, sizeof *all);
    uint32_t *peers = arena_alloc(a, (g->n + 1) * sizeof *peers);
    Orlop__NodeLinks **list = arena_alloc(a, (g->n + 1) * sizeof *list), *m = NULL;
    if (!all || !peers || !list) return NULL;
    orlop__blocked_links__init(all);
    all->nodes = list;
    for (size_t i = 0; i < g->n; i++) {
        const uint32_t number = g->edges[i].from->number;
        if (!m || m->number != number) {
            if (!(m = list[all->n_nodes++] = arena_alloc(a, sizeof *m))) return NULL;
            orlop__node_links__init(m);
            m->number = number;
            m->blocked = &peers[i];
            m->isolated = g->nodes[number].isolated[FOR_CLUSTER];
            m->isolated_for_routes = g->nodes[number].isolated[FOR_ROUTES];
        }
        if (m->n_blocked < NODE_PATH_FAULTS_MAX)
            m->blocked[m->n_blocked++] = g->edges[i].to->number;
    }
    return all;
}

Orlop__BlockedLinks *isolation_find_isolated_nodes(const struct state *s,
                                                   const struct blocked_link *links, size_t n,
                                                   struct arena *a) {
    struct graph g = {.s = s,
                      .edges = arena_alloc(a, (2 * n + 1) * sizeof *g.edges),
                      .nodes = arena_alloc(a, ((size_t) s->last_number + 1) * sizeof *g.nodes)};
    if (!g.edges || !g.nodes) return NULL;
    build_sorted_edges(&g, links, n);
    mark_isolated(&g, FOR_CLUSTER);
    mark_isolated(&g, FOR_ROUTES);
    return encode_blocked_links(&g, a);
}
