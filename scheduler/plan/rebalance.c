// SPDX-License-Identifier: Apache-2.0
#include "rebalance.h"

#include <errno.h>

#include "place.h"
#include "proto/base/str.h"
#include "proto/model/shared_ns.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"

static bool shares_namespaces(const struct service *svc) {
    const struct spec_service *now = state_def_in(svc->app->spec, svc);
    const char *joined[SHARED_NS_MAX];
    return now && (now->sharers || shared_ns_services(now->def, joined));
}

static bool may_move(const struct task *t) {
    return rule_settled(t) && rule_serving(t) && rule_wants(t->service, t->slot) &&
           !spec_is_global(t->def) && !data_pins_task(t, NULL);
}

static Orlop__NodeMove *describe_move(struct arena *a, const struct task *t,
                                      const struct node *to) {
    Orlop__NodeMove *m = arena_alloc(a, sizeof *m);
    char name[STATE_NAME_MAX];
    if (!m) return NULL;
    orlop__node_move__init(m);
    m->name = arena_strdup(a, state_task_name(t, name));
    m->task = t->id;
    m->from = t->node->name;
    m->to = to->name;
    return m->name ? m : NULL;
}

/* Returns NULL if T should stay on its node. */
static const struct node *find_better_node(const struct state *s, const struct task *t,
                                           struct loads *loads) {
    const struct node *to;
    const struct place x = {.s = s,
                            .svc = t->service,
                            .spec = t->spec,
                            .def = t->def,
                            .slot = t->slot,
                            .but = t->node,
                            .loads = loads};
    return place_pick(&x, &to, NULL) == 0 && place_is_better(&x, to, t->node) ? to : NULL;
}

/* The earlier move of an equal replica away from TO, or NULL. T can go straight to its destination instead.
 * Replacements are placed again in slot order, so the two moves could otherwise leave TO empty. */
static Orlop__NodeMove **find_chained_move(const struct state *s, Orlop__NodeMove **v, size_t n,
                                           const struct task *t, const struct node *to) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(v[i]->from, to->name) && !str_eq(v[i]->to, t->node->name) &&
            state_task(s, v[i]->task)->service == t->service)
            return &v[i];
    return NULL;
}

int rebalance_find_moves(const struct state *s, struct arena *a, Orlop__NodeMove ***ret,
                         size_t *ret_n) {
    struct loads loads = {0};
    Orlop__NodeMove **v = arena_alloc(a, REBALANCE_MAX * sizeof *v);
    int r = v ? 0 : -ENOMEM;
    *ret_n = 0;
    map_each_while (!r && *ret_n < REBALANCE_MAX, const struct task, t, &s->tasks) {
        const struct node *to =
            may_move(t) && !shares_namespaces(t->service) ? find_better_node(s, t, &loads) : NULL;
        if (!to) continue;
        r = loads_add(&loads, to, t->service, t->def);
        if (!r) r = loads_subtract(&loads, t->node, t->service, t->def);
        Orlop__NodeMove **move = find_chained_move(s, v, *ret_n, t, to);
        if (move)
            to = state_node(s, (*move)->to);
        else
            move = &v[(*ret_n)++];
        if (!r && !(*move = describe_move(a, t, to))) r = -ENOMEM;
    }
    loads_fini(&loads);
    *ret = v;
    return r;
}
