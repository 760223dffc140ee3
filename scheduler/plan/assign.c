// SPDX-License-Identifier: Apache-2.0
/* From PENDING to ASSIGNED: the slot is free, a node has room, each network has an address. */
#include "assign.h"

#include <errno.h>

#include "address.h"
#include "gate.h"
#include "place.h"
#include "preempt.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/shared_ns.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volume_groups.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"
#include "swap_holds.h"

/* What still holds the slot of T besides T; NULL = nothing. */
static const struct task *predecessor(const struct task *t) {
    for (const struct task *o = t->older; o; o = o->older)
        if (rule_must_stop_before_successor(o)) return o;
    return NULL;
}

/* N is the I-th network of T. */
static int address_in(struct plan *p, const struct task *t, uint32_t node, size_t i,
                      const struct network *n, uint32_t *ret, struct err *why) {
    const Orlop__ServiceNetwork *use = t->def->def->networks[i];
    int r = 0;
    if (str_to_ipv4(use->ipv4_address, ret) == 0)
        r = net_address_free(p->s, n, *ret, t->service, why);
    else if (!(*ret = address_allocate(p, n, node, t->service)))
        r = address_explain_exhaustion(p, n, why);
    return r < 0 ? r : net_ipv6_check_free(n, *ret, use, why);
}

static int choose_address(struct plan *p, const struct task *t, const struct node *node, size_t i,
                          Orlop__TaskAddress *out, struct err *why) {
    const char *key = t->def->def->networks[i]->network;
    const struct network *n = state_network_of(p->s, t->spec, key);
    if (!n) return err_say(why, -ENOENT, "network %s does not exist any more", key);
    orlop__task_address__init(out);
    out->network = n->id;
    return address_in(p, t, node->number, i, n, &out->address, why);
}

/* The node that has the files with which T goes on. */
static const struct node *home(const struct task *t) {
    for (const struct task *o = t->older; o; o = o->older)
        if (o->node && str_eq(task_root(o), task_root(t))) return o->node;
    return NULL;
}

static struct place place_of(struct plan *p, const struct task *t) {
    swap_holds_reserve_capacity(p, t->service);
    return (struct place){.s = p->s,
                          .svc = t->service,
                          .spec = t->spec,
                          .def = t->def,
                          .slot = t->slot,
                          .loads = &p->loads};
}

/* Where T, which is pending, may be. */
static int place_for(struct plan *p, const struct task *t, struct place *ret, struct err *why) {
    const struct task *old = rule_beside(t->service, t->slot, t);
    *ret = place_of(p, t);
    int r = rule_joined_node(t, &ret->only, why);
    const struct node *own = spec_is_global(t->def) ? state_node_numbered(p->s, t->slot) : NULL;
    if (!r && own && ret->only && ret->only != own)
        r = err_say(
            why, -EAGAIN,
            "this replica belongs on node %s, but shares namespaces with a container on node %s",
            own->name, ret->only->name);
    if (spec_is_global(t->def)) ret->only = own;
    const char *id = shared_ns_any_container(t->def->def);
    const struct task *joined = id ? names_find_task(p->s, t->service->app->name, id) : NULL;
    if (joined && !ret->only) ret->only = joined->node;
    if (old && rule_must_leave_node(old)) ret->but = old->node;
    return r;
}

static const struct node *prefer_node(const struct place *x, const struct node *n,
                                      const struct node *fallback) {
    struct place there = *x;
    there.only = n;
    return place_pick(&there, &n, NULL) == 0 ? n : fallback;
}

/* T starts beside the task that it replaces, whose node therefore looks one replica fuller than it
 * will be. Returns that node if choosing BEST would spread the service worse. */
static const struct node *keep_spread(const struct place *x, const struct task *t,
                                      const struct node *best) {
    const struct task *old = t->older ? rule_beside(t->service, t->slot, t) : NULL;
    if (!old || !old->node || old->node == best || x->only || x->but) return best;
    if (!place_keeps_spread(x, old, best)) return best;
    return prefer_node(x, old->node, best);
}

/* Returns the node of T's predecessor if a blocked link would separate BEST from the services that it works with. */
static const struct node *keep_connected(const struct place *x, const struct task *t,
                                         const struct node *best) {
    if (!x->s->links || !t->older || x->only || x->but) return best;
    const struct task *old = rule_beside(t->service, t->slot, t);
    if (!old) old = t->older;
    return old->node && reach_move_cuts_dependency(best, old) ? prefer_node(x, old->node, best)
                                                              : best;
}

/* The node with room that is reserved for T, or else with the volumes that its new ones must join, or else with its files. */
static const struct node *preferred_node(const struct plan *p, const struct task *t) {
    if (preemption_claim(t)) return preemption_claim(t)->node;
    const struct node *with_volumes = volume_group_node(p->s, &p->new_volumes, t->spec, t->def);
    return with_volumes ? with_volumes : home(t);
}

static int choose_node(struct plan *p, const struct task *t, const struct node **ret,
                       struct err *why) {
    struct place x;
    int r = place_for(p, t, &x, why);
    if (!r) r = locality_check_volumes(t, why);
    if (!r) r = locality_check_removals_acked(t, p->acked_idx, why);
    if (r < 0) return r;
    struct place back = x;
    back.only = preferred_node(p, t);
    back.claimant = t;
    if (back.only && (!x.only || x.only == back.only) && place_pick(&back, ret, NULL) == 0)
        return 0;
    r = place_pick(&x, ret, why);
    *ret = r < 0 ? NULL : keep_connected(&x, t, keep_spread(&x, t, *ret));
    return r;
}

/* place_pick() for the replacement of OLD. While clients reach OLD, an isolated node does not count. */
static int pick_replacement(const struct place *x, const struct task *old, const struct node **ret,
                            struct err *why) {
    int r = place_pick(x, ret, why);
    if (r < 0 || !x->s->links) return r;
    struct err link;
    if (!reach_is_worse_on_node(*ret, old, &link)) return 0;
    if (link.code == -ENOLINK)
        return err_say(why, -ENOSPC, "on node %s it would be %s; see `orlop status`", (*ret)->name,
                       link.text);
    return err_say(why, -ENOSPC, "clients could not reach it on node %s: %s; see `orlop status`",
                   (*ret)->name, link.text);
}

/* preempt_find_node(), with the same condition. */
static int preempt_for_replacement(struct plan *p, const struct place *x, const struct task *old,
                                   const struct node **ret) {
    int r = preempt_find_node(p, x, ret);
    return r == 0 && reach_is_worse_on_node(*ret, old, NULL) ? -ENOSPC : r;
}

/* The node for what is to follow T, which cannot stay where it is. */
static int next_node(struct plan *p, const struct task *t, const struct node **ret,
                     struct err *why) {
    struct place x = place_of(p, t);
    int r = rule_joined_node(t, &x.only, why);
    x.spec = state_spec_of(t->service);
    x.def = rule_wanted(t->service);
    x.but = t->node;
    r = r < 0 || !x.def ? -EAGAIN : pick_replacement(&x, t, ret, why);
    return r == -ENOSPC && !t->move ? preempt_for_replacement(p, &x, t, ret) : r;
}

int plan_moves_to(const struct state *s, const struct task *t, struct err *why) {
    struct plan p;
    const struct node *n;
    plan_init(&p, s, s->now_ms, 0);
    int r = next_node(&p, t, &n, why);
    plan_fini(&p);
    return r;
}

/* Nothing tells when there is. */
bool plan__has_room(struct plan *p, const struct task *t) {
    const struct node *n;
    if (next_node(p, t, &n, NULL) == 0) return true;
    if (map_len(&p->s->nodes) > 1) plan__wake(p, p->now_ms + PLAN_ROOM_MS);
    return false;
}

/* The node for what is to follow T in its slot. ONLY: NULL, or the one that can have room. PUSH: be it that others leave. */
static int next_place(struct plan *p, const struct task *t, const struct node *only, bool push,
                      const struct node **ret, struct err *why) {
    struct place x = place_of(p, t);
    x.spec = state_spec_of(t->service);
    x.def = rule_wanted(t->service);
    int r = x.def ? rule_joined_node(t, &x.only, why) : -EAGAIN;
    if (spec_is_global(t->def)) x.only = t->node;
    if (!x.only) x.only = only;
    if (!r) r = pick_replacement(&x, t, ret, why);
    return r == -ENOSPC && push ? preempt_for_replacement(p, &x, t, ret) : r;
}

enum room plan__room(struct plan *p, const struct task *t, struct err *why) {
    const struct node *n;
    struct err beside = {0};
    bool both = update_can_overlap(t, &beside);
    if (both && next_place(p, t, NULL, false, &n, why ? &beside : NULL) == 0) {
        if (loads_add(&p->loads, n, t->service, rule_wanted(t->service)) < 0) p->error = -ENOMEM;
        return ROOM_BESIDE;
    }
    /* Of two that can overlap the one that leaves is not counted among the replicas anyway. */
    const struct service *svc = both ? NULL : t->service;
    if (loads_subtract(&p->loads, t->node, svc, t->def) < 0) p->error = -ENOMEM;
    /* Nobody had room: nobody but its own node has any more of it. */
    int r = next_place(p, t, both && !why && t->node->up ? t->node : NULL, why != NULL, &n, why);
    if (loads_add(&p->loads, t->node, svc, t->def) < 0) p->error = -ENOMEM;
    if (r == 0 && why) *why = beside;
    return r == 0 ? ROOM_INSTEAD : r == -ENOSPC ? ROOM_NOWHERE : ROOM_UNKNOWN;
}

int plan__check_images(struct plan *p, const struct task *t, struct err *why) {
    const struct node *n = NULL;
    if (!p->check_images || (rule_current(t) && !rule_must_leave_node(t))) return 0;
    if (loads_subtract(&p->loads, t->node, t->service, t->def) < 0) p->error = -ENOMEM;
    int r = next_place(p, t, rule_successor_reuses_files(t) ? t->node : NULL, true, &n, NULL);
    if (loads_add(&p->loads, t->node, t->service, t->def) < 0) p->error = -ENOMEM;
    r = p->check_images(p->ctx, t, r == 0 && n ? n : t->node, why);
    /* A container that only changes its node waits for a retry, and fails no update. */
    return r < 0 && rule_current(t) ? -EINPROGRESS : r;
}

int plan_successor(const struct state *s, const struct task *t, struct err *why) {
    struct plan p;
    plan_init(&p, s, s->now_ms, 0);
    enum room room = rule_wanted(t->service) ? plan__room(&p, t, why) : ROOM_BESIDE;
    plan_fini(&p);
    return room == ROOM_INSTEAD ? -EBUSY : room == ROOM_NOWHERE ? -ENOSPC : 0;
}

void plan__elsewhere(struct plan *p, const struct task *t, const struct task *replaces) {
    const struct node *n;
    if (!plan__has_room(p, t) || next_node(p, t, &n, NULL) < 0) return;
    if (loads_add(&p->loads, n, t->service, t->def) < 0) p->error = -ENOMEM;
    plan__create(p, t->service, t->slot, replaces);
}

/* T has fewer nodes to choose from than its service, so other replicas may fit although T does not. */
static bool has_slot_constraints(struct plan *p, const struct task *t) {
    struct place x;
    return spec_is_global(t->def) || place_for(p, t, &x, NULL) < 0 || x.only || x.but ||
           place__required_node(&x, place__has_namespace_sharers(&x));
}

/* Node and addresses for T; the entry itself is the caller's. */
static int choose(struct plan *p, const struct task *t, const struct node **ret_node,
                  Orlop__TaskAddress ***ret, struct err *why) {
    int r = choose_node(p, t, ret_node, why);
    if (r < 0) return r;
    size_t n = t->def->def->n_networks;
    Orlop__TaskAddress **v = arena_alloc(&p->arena, (n + 1) * sizeof(void *));
    for (size_t i = 0; i < n && v; i++) {
        v[i] = arena_alloc(&p->arena, sizeof **v);
        if (!v[i]) break;
        r = choose_address(p, t, *ret_node, i, v[i], why);
        if (r < 0) return r;
    }
    if (!v || (n && !v[n - 1])) return -ENOMEM;
    *ret = v;
    return 0;
}

/* All that the tenant has is gone through: once for a plan. */
static bool would_pile_up(struct plan *p, const struct task *t) {
    const Orlop__Tenant *of =
        state_policy.replica_is_full(t) ? state_tenant(p->s, t->spec->app->tenant) : NULL;
    if (!of) return false;
    uintptr_t known = (uintptr_t) index_get(&p->above, (uintptr_t) of);
    if (!known) known = 1 + (uintptr_t) state_policy.is_over_quota(p->s, of);
    if (index_set(&p->above, (uintptr_t) of, (void *) known) < 0) p->error = -ENOMEM;
    return known > 1;
}

/* Later choices of this plan must see T on N. */
static int add_to_plan(struct plan *p, const struct task *t, const struct node *n) {
    const int r = volume_group_plan_node(&p->new_volumes, t->spec, t->def, n);
    return r < 0 ? r : loads_add(&p->loads, n, t->service, t->def);
}

bool plan__assign(struct plan *p, const struct task *t) {
    if (would_pile_up(p, t)) {
        preempt_drop_claim(p, t);
        plan__wake(p, p->now_ms + PLAN_ROOM_MS); /* another of its apps may make room */
        return true;
    }
    const struct node *n = NULL;
    struct place x;
    Orlop__TaskAddress **addresses;
    int r = choose(p, t, &n, &addresses, NULL);
    if (r == -ENOSPC && !n && place_for(p, t, &x, NULL) == 0) {
        if (preempt_claim_capacity(p, &x, t)) return true;
    } else if (r < 0) {
        preempt_drop_claim(p, t);
    } else {
        preempt_subtract_claimed_load(p, t);
        r = add_to_plan(p, t, n);
    }
    if (r == -ENOMEM) p->error = r;
    /* Nothing tells when an address has rested long enough, or a lost volume is given up. */
    if (r == -ENOSPC || r == -EADDRINUSE || r == -ENODATA) plan__wake(p, p->now_ms + 1000);
    if (r < 0) return r == -ENODATA || has_slot_constraints(p, t);
    Orlop__EntryTaskAssign *e =
        plan__add(p, ORLOP__ENTRY__WHAT_TASK_ASSIGN, &orlop__entry_task_assign__descriptor);
    if (!e) return false;
    swap_holds_release(p, t);
    e->task = t->id;
    e->node = n->name;
    e->mod = n->mod;
    e->addresses = addresses;
    e->n_addresses = t->def->def->n_networks;
    return true;
}

/* Appends to E up to MOST of SLOTS; their nodes are the last steps of the plan. */
static int choose_nodes(struct plan *p, struct task *t, const uint32_t *slots, size_t most,
                        Orlop__EntryTasksMake *e) {
    while (e->n_slots < most) {
        const struct node *n;
        t->slot = slots[e->n_slots];
        int r = choose_node(p, t, &n, NULL);
        if (!r) r = add_to_plan(p, t, n);
        if (r < 0) return r;
        e->slots[e->n_slots++] = t->slot;
    }
    return 0;
}

/* E ends before the first one that gets no address. */
static int choose_addresses(struct plan *p, const struct task *t, Orlop__EntryTasksMake *e) {
    const struct network *nets[CHECK_NETWORKS_MAX];
    const size_t first = p->loads.n - e->n_slots;
    int r = 0;
    for (size_t k = 0; k < e->n_networks && !r; k++) {
        nets[k] = state_network_of(p->s, t->spec, t->def->def->networks[k]->network);
        e->networks[k] = nets[k] ? nets[k]->id : 0;
        r = nets[k] ? 0 : -ENOENT;
    }
    /* By themselves: so the waits for the nodes' memory overlap. */
    for (size_t i = 0; i < e->n_slots; i++) e->nodes[i] = p->loads.steps[first + i].node->number;
    while (!r && e->n_nodes < e->n_slots) {
        for (size_t k = 0; k < e->n_networks && !r; k++)
            r = address_in(p, t, e->nodes[e->n_nodes], k, nets[k],
                           &e->addresses[e->n_nodes * e->n_networks + k], NULL);
        e->n_nodes += !r;
    }
    while (e->n_slots > e->n_nodes) {
        const struct node *n = p->loads.steps[first + --e->n_slots].node;
        if (loads_subtract(&p->loads, n, t->service, t->def) < 0) r = -ENOMEM;
    }
    e->n_addresses = e->n_nodes * e->n_networks;
    return r;
}

size_t plan__make(struct plan *p, const struct service *svc, const uint32_t *slots, size_t n) {
    size_t room = p->n < PLAN_ENTRIES_MAX ? PLAN_MANY_MAX - p->n_many : 0,
           most = n < room ? n : room;
    Orlop__EntryTasksMake m = ORLOP__ENTRY_TASKS_MAKE__INIT, *e;
    static const struct task_more nothing;
    struct task t = {.service = (struct service *) (uintptr_t) svc, /* as each will be */
                     .spec = state_spec_of(svc),
                     .def = rule_wanted(svc),
                     .more = &nothing};
    m.n_networks = t.def->def->n_networks;
    m.slots = arena_alloc(&p->arena, (2 * most + (most + 1) * m.n_networks + 1) * sizeof *m.slots);
    if (!m.slots) {
        p->error = -ENOMEM;
        return 0;
    }
    m.nodes = m.slots + most;
    m.networks = m.nodes + most;
    m.addresses = m.networks + m.n_networks;
    if (choose_nodes(p, &t, slots, most, &m) == -ENOMEM) p->error = -ENOMEM;
    if (choose_addresses(p, &t, &m) == -ENOMEM) p->error = -ENOMEM;
    if (m.n_slots == most && most < n) p->full = true;
    e = m.n_slots ? plan__add(p, ORLOP__ENTRY__WHAT_TASKS_MAKE, m.base.descriptor) : NULL;
    if (!e) return 0;
    m.app = svc->app->name;
    m.service = svc->name;
    m.mod = svc->mod;
    m.planned_idx = p->s->applied_idx;
    *e = m;
    p->n_many += m.n_slots;
    return m.n_slots;
}

int plan_waiting(const struct state *s, const struct task *t, uint64_t acked_idx, struct err *why) {
    if (gate_check(s, t->service, t->def, why) != GATE_OPEN) return -EAGAIN;
    return plan_waiting_behind_gate(s, t, acked_idx, why);
}

int plan_waiting_behind_gate(const struct state *s, const struct task *t, uint64_t acked_idx,
                             struct err *why) {
    const struct task *old = predecessor(t);
    if (old)
        return err_say(why, -EBUSY, "waits until the container that it replaces is gone (it is %s)",
                       gate_state_name(old->status.state));
    struct plan p;
    plan_init(&p, s, s->now_ms, acked_idx);
    const struct node *n = NULL;
    struct place x;
    Orlop__TaskAddress **addresses;
    int r = choose(&p, t, &n, &addresses, why);
    if (r == -ENOSPC && !n && place_for(&p, t, &x, NULL) == 0) r = preempt_explain(&p, &x, t, why);
    plan_fini(&p);
    if (r < 0 || !state_policy.replica_is_full(t)) return r;
    /* Whether it is above is not asked: one answer may explain a thousand services. */
    return err_say(why, -EDQUOT,
                   "the replica still has three older containers, and waits for them to stop if "
                   "its tenant is over quota");
}
