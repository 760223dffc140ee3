// SPDX-License-Identifier: Apache-2.0
#include "swap_holds.h"

#include <errno.h>

#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"

/* Limits for each phase, so that a stuck swap does not block other apps for ever. */
enum { HOLD_STOPPED_MS = 3600000, HOLD_STARTING_MS = 600000 };

struct swap_hold {
    struct swap_hold *next;
    const Orlop__Swap *swap;
    const struct task *stopped;
    const struct node *node;
    bool counted, released; /* counted: it is in the plan's loads */
};

/* The task that W has stopped in SLOT, if it has released its reservation and no successor has a node. */
static const struct task *stopped_task(const Orlop__Swap *w, const struct service *svc,
                                       uint32_t slot) {
    const struct task *t = swaps_last_assigned(state_newest(svc, slot));
    if (!t || t->holds || t->want == ORLOP__WANT__WANT_RUN || preemption_left_for(t)) return NULL;
    if (!svc->held) return rule_wants(svc, slot) && t->created_ms <= w->since_unix_ms ? t : NULL;
    const bool in_range = spec_is_global(t->def) || slot <= rule_replicas(svc);
    return in_range && !slots_has(&svc->resting, slot) ? t : NULL;
}

/* Where a move, or its undo, starts the containers; otherwise NULL. */
static const struct node *move_destination_node(const struct state *s, const Orlop__Swap *w) {
    for (size_t i = 0; w->kind == ORLOP__SWAP__KIND__MOVE && i < w->n_fills; i++)
        if (!w->fills[i]->was_here == !w->back) return state_node(s, w->fills[i]->node);
    return NULL;
}

static void add_capacity_hold(struct plan *p, const Orlop__Swap *w, const struct task *t,
                              const struct node *n) {
    const struct reservation room = rule_resource_reservation(t->def);
    if (!n->up || !(room.cpu_millis || room.memory_bytes || devices_reserves(t->def->def))) return;
    struct swap_hold *h = arena_alloc(&p->arena, sizeof *h);
    if (!h) {
        p->error = -ENOMEM;
        return;
    }
    *h = (struct swap_hold){.next = p->holds, .swap = w, .stopped = t, .node = n};
    p->holds = h;
}

static void collect_capacity_holds(struct plan *p, const Orlop__Swap *w) {
    const int64_t limit_ms = snaps_swap_holds(w) ? HOLD_STOPPED_MS : HOLD_STARTING_MS;
    if (w->phase == ORLOP__SWAP__PHASE__STAGING || p->now_ms - w->since_unix_ms >= limit_ms) return;
    const struct node *to = move_destination_node(p->s, w);
    for (size_t i = 0; i < w->n_services; i++) {
        const struct service *svc = state_service(p->s, w->app, w->services[i]);
        for (uint32_t slot = 1; svc && slot < svc->n_slots; slot++) {
            const struct task *t = stopped_task(w, svc, slot);
            if (!t) continue;
            add_capacity_hold(p, w, t, to ? to : t->node);
            /* A move that fails returns to its source. */
            if (to && to != t->node && svc->held && !w->back) add_capacity_hold(p, w, t, t->node);
        }
    }
}

/* The services that start together share their holds: a restored revision may divide the capacity
 * differently, or need it for a migration first. */
static bool may_use_held_capacity(const struct swap_hold *h, const struct claimant *c) {
    const struct service *owner = h->stopped->service;
    if (c->priority > preemption_rank(c, owner)) return true;
    return c->svc->app == owner->app && !owner->held &&
           (h->swap->kind != ORLOP__SWAP__KIND__MOVE ||
            snaps_swap_includes_service(h->swap, c->svc->name));
}

void swap_holds_reserve_capacity(struct plan *p, const struct service *svc) {
    if (!map_len(&p->s->swaps) || p->holds_for == svc) return;
    const Orlop__Swap *w;
    for (size_t i = 0; !p->holds_for && (w = snaps_next_swap(p->s, &i));)
        collect_capacity_holds(p, w);
    p->holds_for = svc;
    const struct claimant c = {.svc = svc,
                               .priority = preemption_priority_and_affinity(svc)->priority};
    for (struct swap_hold *h = p->holds; h; h = h->next) {
        const bool counts = !h->released && !may_use_held_capacity(h, &c);
        if (counts == h->counted) continue;
        if ((counts ? loads_add : loads_subtract)(&p->loads, h->node, NULL, h->stopped->def) < 0)
            p->error = -ENOMEM;
        else
            h->counted = counts;
    }
}

void swap_holds_release(struct plan *p, const struct task *t) {
    for (struct swap_hold *h = p->holds; h; h = h->next)
        h->released |= h->stopped->service == t->service && h->stopped->slot == t->slot;
}
