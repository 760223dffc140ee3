// SPDX-License-Identifier: Apache-2.0
#include "preempt.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/placement/preemption.h"

enum { PRIORITY, LASTING, SERVING, VICTIMS, MISSES, MATES, SIZE, COSTS };

struct candidate {
    const struct task *task;
    struct reservation room;
    uint64_t cost[COSTS];
};

/* A node, and the tasks to preempt on it. */
struct eviction {
    const struct node *node; /* NULL: none has been found */
    uint64_t cost[COSTS];
    const struct task *victims[PREEMPTION_VICTIMS_MAX];
};

struct search {
    struct plan *p;
    struct place x;
    struct claimant who;
    struct affinities leanings;
    bool joined;
    struct eviction best;
};

/* --- one node -------------------------------------------------------------------------------- */

static int compare_costs(const uint64_t *a, const uint64_t *b, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (a[i] != b[i]) return a[i] < b[i] ? -1 : 1;
    return 0;
}

/* Sorts the tasks to spare first: highest cost, then by size (SIZE 1: smallest first), then
 * oldest. */
static int compare_candidates(const struct candidate *a, const struct candidate *b, int size) {
    int c = compare_costs(b->cost, a->cost, VICTIMS);
    if (!c) c = size * compare_costs(&a->cost[SIZE], &b->cost[SIZE], 1);
    if (!c && a->task->created_ms != b->task->created_ms)
        c = a->task->created_ms < b->task->created_ms ? -1 : 1;
    if (!c && a->task->slot != b->task->slot) c = a->task->slot < b->task->slot ? -1 : 1;
    return c ? c : strcmp(a->task->id, b->task->id);
}

static int small_first(const void *a, const void *b) {
    return compare_candidates(a, b, 1);
}

static int large_first(const void *a, const void *b) {
    return compare_candidates(a, b, -1);
}

static void adjust_reserved_resources(struct node *n, struct reservation room, int by) {
    n->cpu_reserved_millis += (uint64_t) (int64_t) by * room.cpu_millis;
    n->memory_reserved_bytes += (uint64_t) (int64_t) by * room.memory_bytes;
}

static struct candidate candidate_of(const struct search *s, const struct task *t) {
    struct candidate c = {.task = t, .room = rule_resource_reservation(t->def)};
    c.cost[PRIORITY] = preemption_rank(&s->who, t->service);
    c.cost[LASTING] = rule_replicas(t->service) == 1 || data_pins_task(t, NULL);
    c.cost[SERVING] = rule_serving(t);
    c.cost[SIZE] = c.room.cpu_millis + (c.room.memory_bytes >> 22); /* 4 GiB count as one CPU */
    return c;
}

static bool is_leaving(const struct search *s, const struct task *t) {
    /* A swap will start it again (swap_holds.h). */
    if (t->service->held && s->who.priority <= preemption_rank(&s->who, t->service)) return false;
    if (!index_get(&s->p->preempting.victims, (uintptr_t) t))
        return preemption_is_leaving(&s->who, t);
    return preemption_rank(&s->who, t->service) != UINT32_MAX;
}

/* Lists the preemptible tasks of N, and returns their number. Subtracts them, and the tasks that
 * are already leaving, from THEN. */
static size_t list_candidates(const struct search *s, const struct node *n, struct node *then,
                              struct candidate *ret, uint64_t *mates) {
    size_t count = 0;
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        *mates += t->service == s->x.svc && place__counts_as_replica(t);
        if (is_leaving(s, t)) {
            adjust_reserved_resources(then, rule_resource_reservation(t->def), -1);
        } else if (preemption_may_take(&s->who, t)) {
            ret[count] = candidate_of(s, t);
            adjust_reserved_resources(then, ret[count++].room, -1);
        }
    }
    return count;
}

/* Spares each candidate in turn if the new task still fits. E has the node and the costs that do
 * not depend on the victims. */
static void minimize_victims(struct search *s, struct node then, const struct candidate *v,
                             size_t n, struct eviction e) {
    for (size_t i = 0; i < n; i++) {
        adjust_reserved_resources(&then, v[i].room, 1);
        if (rule_fits(&then, s->x.def, NULL) == 0) continue;
        adjust_reserved_resources(&then, v[i].room, -1);
        if (e.cost[VICTIMS] == PREEMPTION_VICTIMS_MAX) return;
        e.victims[e.cost[VICTIMS]++] = v[i].task;
        if (v[i].cost[PRIORITY] > e.cost[PRIORITY]) e.cost[PRIORITY] = v[i].cost[PRIORITY];
        e.cost[LASTING] += v[i].cost[LASTING];
        e.cost[SERVING] += v[i].cost[SERVING];
        e.cost[SIZE] += v[i].cost[SIZE];
    }
    if (!s->best.node || compare_costs(e.cost, s->best.cost, COSTS) < 0) s->best = e;
}

/* Counts the service's replicas that are planned for N or have a claim on it. */
static uint32_t incoming_replicas(const struct search *s, const struct node *n) {
    uint32_t more = loads_planned_replicas(s->x.loads, n, s->x.svc);
    list_each (it, &n->claims) {
        const struct task *t = list_entry(it, struct preemption, link)->task;
        more += t->service == s->x.svc && t != s->x.claimant;
    }
    return more;
}

/* Returns 1 if preemption can make room on N, 0 if not, or -ENOMEM. */
static int evaluate_node(struct search *s, const struct node *n) {
    if (!n->up || n == s->x.but || (s->x.only && n != s->x.only)) return 0;
    struct eviction e = {.node = n, .cost[MATES] = incoming_replicas(s, n)};
    struct node then = place__node_with_planned_load(&s->x, n);
    if (place__check_except_capacity(&s->x, n, (uint32_t) e.cost[MATES], s->joined, NULL) < 0 ||
        rule_spec_fits(&then, s->x.def, NULL) < 0)
        return 0;
    auto_free struct candidate *v = mem_array(n->n_tasks + 1, sizeof *v);
    if (!v) return -ENOMEM;
    size_t count = list_candidates(s, n, &then, v, &e.cost[MATES]);
    if (rule_fits(&then, s->x.def, NULL) < 0) return 0;
    e.cost[MISSES] = place__count_unmet_affinities(&s->leanings, n);
    /* Try both orders: one large victim may replace many small ones, or a small one may suffice. */
    qsort(v, count, sizeof *v, small_first);
    minimize_victims(s, then, v, count, e);
    qsort(v, count, sizeof *v, large_first);
    minimize_victims(s, then, v, count, e);
    return 1;
}

/* --- all nodes ------------------------------------------------------------------------------- */

static int search_nodes(struct search *s) {
    const struct node *home = place__required_node(&s->x, s->joined),
                      *sole = home ? home : s->x.only;
    size_t found = 0;
    if (sole) return evaluate_node(s, sole);
    if (s->p->preempting.in_vain == PREEMPT_PLAN_MAX) return 0;
    map_each_while (found < PREEMPT_NODES_MAX, struct node, n, &s->x.s->nodes) {
        int r = evaluate_node(s, n);
        if (r < 0) return r;
        found += (size_t) r;
    }
    s->p->preempting.in_vain += !s->best.node && s->x.svc->app->owner.set;
    return 0;
}

/* T is the task that needs room, or NULL. It keeps the node that it has claimed, if that needs no
 * further victims. */
static bool find_eviction(struct plan *p, const struct place *x, const struct task *t,
                          struct eviction *ret) {
    const struct preemption *claim = t ? preemption_claim(t) : NULL;
    struct search s = {.p = p, .x = *x, .joined = place__has_namespace_sharers(x)};
    s.x.claimant = t;
    p->preempting.all += x->svc->app->owner.set;
    place__affinities(x, &s.leanings);
    int r = loads_sum_up(x->loads);
    if (!r) r = preemption_claimant(x->svc, &s.who);
    const struct node *home = claim ? place__required_node(x, s.joined) : NULL;
    if (!r && claim && (!home || home == claim->node)) r = evaluate_node(&s, claim->node);
    if (r >= 0 && (!s.best.node || s.best.cost[VICTIMS])) r = search_nodes(&s);
    preemption_claimant_fini(&s.who);
    if (r < 0) p->error = r;
    *ret = s.best;
    return r >= 0 && s.best.node;
}

static bool has_priority(const struct service *svc) {
    return preemption_priority_and_affinity(svc)->priority;
}

bool preempt_search_limit_reached(const struct plan *p, const struct service *svc) {
    return p->preempting.all >= PREEMPT_TENANT_MAX && has_priority(svc);
}

static bool may_search(struct plan *p) {
    if (p->preempting.found < PREEMPT_PLAN_MAX) return true;
    plan__wake(p, p->now_ms + PREEMPT_POLL_MS);
    return false;
}

/* The result is cached, because this is called for every replica of a lost or drained node. */
int preempt_find_node(struct plan *p, const struct place *x, const struct node **ret) {
    struct preempting *m = &p->preempting;
    struct eviction e;
    if (!has_priority(x->svc)) return -ENOSPC;
    bool any = !x->only && !place__required_node(x, place__has_namespace_sharers(x));
    if (!any || m->def != x->def || (m->node && m->steps != x->loads->n)) {
        if (any && !may_search(p)) return -ENOSPC;
        if (preempt_search_limit_reached(p, x->svc)) return -EAGAIN;
        m->node = find_eviction(p, x, NULL, &e) ? e.node : NULL;
        m->def = any ? x->def : NULL;
        m->steps = x->loads->n;
        m->found += any && m->node;
    }
    *ret = m->node;
    return m->node ? 0 : -ENOSPC;
}

/* --- entries --------------------------------------------------------------------------------- */

void preempt_subtract_claimed_load(struct plan *p, const struct task *t) {
    const struct preemption *claim = preemption_claim(t);
    if (claim && loads_release_claim(&p->loads, claim->node, t->def) < 0) p->error = -ENOMEM;
}

static Orlop__EntryTaskClaim *add_claim_entry(struct plan *p, const struct task *t) {
    Orlop__EntryTaskClaim *e =
        plan__add(p, ORLOP__ENTRY__WHAT_TASK_CLAIM, &orlop__entry_task_claim__descriptor);
    if (!e) return NULL;
    e->task = t->id;
    preempt_subtract_claimed_load(p, t);
    return e;
}

void preempt_drop_claim(struct plan *p, const struct task *t) {
    if (preemption_claim(t)) (void) add_claim_entry(p, t); /* retried if the plan is full */
}

static void claim_node_and_evict(struct plan *p, const struct task *t,
                                 const struct eviction *from) {
    const char **ids = arena_alloc(&p->arena, (from->cost[VICTIMS] + 1) * sizeof *ids);
    Orlop__EntryTaskClaim *e = ids ? add_claim_entry(p, t) : NULL;
    if (!ids) p->error = -ENOMEM;
    if (!e) return;
    e->node = from->node->name;
    e->victims = ids;
    for (; e->n_victims < from->cost[VICTIMS]; e->n_victims++) {
        const struct task *victim = from->victims[e->n_victims];
        ids[e->n_victims] = victim->id;
        if (index_set(&p->preempting.victims, (uintptr_t) victim, p) < 0) p->error = -ENOMEM;
    }
    if (loads_add(&p->loads, from->node, t->service, t->def) < 0) p->error = -ENOMEM;
    p->preempting.found++;
}

static bool claim_is_unchanged(const struct task *t, const struct eviction *e) {
    return preemption_claim(t) && preemption_claim(t)->node == e->node && !e->cost[VICTIMS];
}

bool preempt_claim_capacity(struct plan *p, const struct place *x, const struct task *t) {
    struct eviction e;
    if (preempt_search_limit_reached(p, t->service)) { /* a claim stays as it is */
        plan__wake(p, p->now_ms + PLAN_ROOM_MS);
        return preemption_claim(t) != NULL;
    }
    if (!has_priority(t->service) || !(preemption_claim(t) || may_search(p)) ||
        !find_eviction(p, x, t, &e)) {
        preempt_drop_claim(p, t);
        return false;
    }
    if (!claim_is_unchanged(t, &e)) claim_node_and_evict(p, t, &e);
    plan__wake(p, p->now_ms + PREEMPT_POLL_MS);
    return true;
}

/* --- explanations ----------------------------------------------------------------------------- */

int preempt_explain(struct plan *p, const struct place *x, const struct task *t, struct err *why) {
    struct eviction e;
    if (!why || !has_priority(t->service)) return -ENOSPC;
    uint32_t priority = preemption_priority_and_affinity(t->service)->priority;
    const struct err without = *why;
    if (!find_eviction(p, x, t, &e))
        return err_say(why, -ENOSPC,
                       "%s; preempting containers below priority %u would not make room",
                       without.text, priority);
    if (claim_is_unchanged(t, &e))
        return err_say(why, -EBUSY,
                       "has priority %u: capacity on node %s is reserved for it, waiting for other "
                       "containers to stop",
                       priority, e.node->name);
    return err_say(why, -EAGAIN,
                   "has priority %u: no node has room, so it will preempt containers on node %s",
                   priority, e.node->name);
}
