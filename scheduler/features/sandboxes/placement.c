// SPDX-License-Identifier: Apache-2.0
#include "placement.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#include "proto/base/str.h"
#include "scheduler/state/placement/rules_place.h"
#include "warm_choice.h"

struct rank { /* lower is better, in this order */
    bool boots;
    uint64_t load, shuffled;
};

uint64_t placement_shuffle(const struct node *n, const char *name) {
    char text[STATE_NAME_MAX + SANDBOX_SNAPSHOT_NAME_MAX];
    snprintf(text, sizeof text, "%s/%s", n->name, name);
    return str_hash(text, strlen(text)) * UINT64_C(0x9e3779b97f4a7c15);
}

/* Containers for each CPU, with the new one. Sandboxes reserve no CPU time, so their number has to stand for it. */
static uint64_t load_of(const struct node *n) {
    const Orlop__Sandbox *m;
    uint64_t tasks = n->n_tasks + 1;
    for (size_t i = 0; (m = sandbox_index_next_active(n->state, &i));) {
        const char *destination = sandbox_destination(n->state, m);
        tasks += destination && str_eq(destination, n->name);
    }
    return tasks * 1000 * 1000 / MAX(n->inventory->cpu_millis, 1);
}

static struct rank rank_of(const struct node *n, const struct placement_wish *wish) {
    return (struct rank){.boots = wish->template && !warm_for_node(n->state, wish->template, n),
                         .load = load_of(n),
                         .shuffled = placement_shuffle(n, wish->id)};
}

static bool is_better(struct rank a, struct rank b) {
    if (a.boots != b.boots) return b.boots;
    return a.load != b.load ? a.load < b.load : a.shuffled < b.shuffled;
}

static int check_node(const struct node *n, const struct spec_service *def, struct err *why) {
    if (!n->up || n->mode != ORLOP__NODE_MODE__NODE_ACTIVE)
        return err_say(why, -ENOSPC, "node %s is down, cordoned or draining", n->name);
    int r = rule_allows(n, def, why);
    return r < 0 ? r : sandbox_check_node_capacity(n, def->def, why);
}

const struct node *placement_choose(const struct state *s, const struct spec_service *def,
                                    const struct placement_wish *wish, struct err *why) {
    struct err refusal = {.text = "no node has registered yet"};
    const struct node *best = NULL;
    struct rank best_rank = {0};
    void *n;
    if (wish->preferred && check_node(wish->preferred, def, &refusal) == 0) return wish->preferred;

    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &n);) {
        if (check_node(n, def, &refusal) < 0) continue;
        const struct rank rank = rank_of(n, wish);
        if (best && !is_better(rank, best_rank)) continue;
        best = n;
        best_rank = rank;
    }
    if (!best) (void) err_say(why, -ENOSPC, "no node can run the sandbox: %.200s", refusal.text);
    return best;
}

int placement_choose_for_app(const struct state *s, const Orlop__App *app,
                             const struct placement_wish *wish, const struct node **ret,
                             struct err *why) {
    struct spec *spec = NULL;
    int r = spec_copy(app, 1, &spec);
    if (!r) r = spec_seal(spec);
    if (r < 0)
        (void) err_set(why, r, "cannot place the sandbox");
    else if (!(*ret = placement_choose(s, &spec->services[0], wish, why)))
        r = -ENOSPC;
    spec_unref(spec);
    return r;
}
