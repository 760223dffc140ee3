// SPDX-License-Identifier: Apache-2.0
#include "loads.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/policy.h"

enum { MATES_ZERO = 1 << 20 }; /* bias for counts in an index, which can be negative */

void loads_fini(struct loads *l) {
    void *load;
    for (size_t i = 0; (load = index_next(&l->nodes, &i));) mem_free(load);
    for (size_t i = 0; (load = index_next(&l->told, &i));) mem_free(load);
    for (size_t i = 0; (load = index_next(&l->reservations, &i));)
        for (struct planned_reservation *r = load, *next; r; r = next) {
            next = r->next;
            mem_free(r);
        }
    index_fini(&l->reservations);
    index_fini(&l->told);
    index_fini(&l->logins);
    index_fini(&l->nodes);
    index_fini(&l->mates);
    index_fini(&l->last);
    mem_free(l->steps);
    *l = (struct loads){0};
}

uint32_t loads_last_step_of(const struct loads *l, const struct service *svc) {
    if (l->n && l->steps[l->n - 1].svc == svc) return l->n;
    return (uint32_t) (uintptr_t) index_get(&l->last, (uintptr_t) svc);
}

static int plan_reservation(struct loads *l, const struct node *n, const Orlop__Service *def,
                            int32_t by) {
    const struct planned_reservation first = {index_get(&l->reservations, n->number), def, by};
    void *copy = mem_dup(&first, sizeof first);
    if (copy && index_set(&l->reservations, n->number, copy) == 0) return 0;
    mem_free(copy);
    return -ENOMEM;
}

/* Also counts what preempting tasks have claimed on N. Otherwise one could lose its devices while its victims stop, and
 * preempt others again and again. Apply does not count claims, because older logs have assignments that ignore them. */
int loads_check_reservations(const struct loads *l, const struct node *n,
                             const struct spec_service *def, const struct task *claimant,
                             struct err *why) {
    if (!devices_reserves(def->def)) return 0;
    struct planned_reservation *planned = l ? index_get(&l->reservations, n->number) : NULL;
    size_t count = 0;
    list_each (it, &n->claims) count++;
    auto_free struct planned_reservation *claims = count ? mem_array(count, sizeof *claims) : NULL;
    if (count && !claims) return err_say(why, -ENOMEM, "out of memory");
    for (const struct list *it = n->claims.next; count--; it = it->next) {
        const struct task *t = list_entry(it, struct preemption, link)->task;
        claims[count] = (struct planned_reservation){planned, t->def->def, t != claimant};
        planned = &claims[count];
    }
    return devices_check_free(n, def->def, planned, why);
}

static int add_step(struct loads *l, const struct node *n, const struct service *svc,
                    const struct spec_service *def, int32_t by, bool of_claim) {
    if (l->n == l->cap && array_grow(&l->steps, &l->cap, l->cap + 1) < 0) return -ENOMEM;
    const struct service *other = l->n ? l->steps[l->n - 1].svc : svc;
    if (other != svc && index_set(&l->last, (uintptr_t) other, (void *) (uintptr_t) l->n) < 0)
        return -ENOMEM;
    if (devices_reserves(def->def) && plan_reservation(l, n, def->def, by) < 0) return -ENOMEM;
    l->steps[l->n] =
        (struct load_step){n, svc, def, by, loads_last_step_of(l, svc) & INT32_MAX, of_claim};
    l->n++;
    return 0;
}

int loads_add(struct loads *l, const struct node *n, const struct service *svc,
              const struct spec_service *def) {
    return add_step(l, n, svc, def, 1, false);
}

int loads_subtract(struct loads *l, const struct node *n, const struct service *svc,
                   const struct spec_service *def) {
    return add_step(l, n, svc, def, -1, false);
}

int loads_release_claim(struct loads *l, const struct node *n, const struct spec_service *def) {
    return add_step(l, n, NULL, def, -1, true);
}

/* --- by node --------------------------------------------------------------------------------- */

struct load load_of(const struct spec_service *def) {
    const struct reservation room = rule_resource_reservation(def);
    return (struct load){room.cpu_millis,           room.memory_bytes,
                         def->task_bytes,           1,
                         spec_is_global(def),       rule_is_light(room.memory_bytes),
                         devices_gpu_load(def->def)};
}

struct load load_of_step(const struct load_step *s) {
    struct load load = load_of(s->def);
    if (s->of_claim) load.gpus = 0;
    return load;
}

static uint64_t mates_key(const struct node *n, const struct service *svc) {
    return index_pair(n->number, (uint32_t) svc->id);
}

static uint32_t planned_replica_delta(const struct loads *l, const struct node *n,
                                      const struct service *svc) {
    uintptr_t v = (uintptr_t) index_get(&l->mates, mates_key(n, svc));
    return v ? (uint32_t) v - MATES_ZERO : 0;
}

static int accumulate_step(struct loads *l, const struct load_step *s) {
    struct load *load = index_get(&l->nodes, s->node->number);
    if (!load) {
        load = mem_zalloc(sizeof *load);
        if (!load || index_set(&l->nodes, s->node->number, load) < 0) {
            mem_free(load);
            return -ENOMEM;
        }
    }
    if (s->svc) {
        uint32_t mates = planned_replica_delta(l, s->node, s->svc) + MATES_ZERO + (uint32_t) s->by;
        if (index_set(&l->mates, mates_key(s->node, s->svc), (void *) (uintptr_t) mates) < 0)
            return -ENOMEM;
    }
    const struct load one = load_of_step(s);
    load_add(load, &one, s->by);
    return 0;
}

int loads_sum_up(struct loads *l) {
    for (; l && l->summed < l->n; l->summed++)
        if (accumulate_step(l, &l->steps[l->summed]) < 0) return -ENOMEM;
    return 0;
}

struct load loads_planned_on_node(const struct loads *l, const struct node *n) {
    ensure(!l || l->summed == l->n);
    const struct load *load = l ? index_get(&l->nodes, n->number) : NULL;
    return load ? *load : (struct load){0};
}

uint32_t loads_planned_replicas(const struct loads *l, const struct node *n,
                                const struct service *svc) {
    ensure(!l || l->summed == l->n);
    return l ? planned_replica_delta(l, n, svc) : 0;
}

/* --- by tenant ------------------------------------------------------------------------------- */

struct told {
    struct quota_spec_bytes sum;
    uint32_t steps; /* steps included in `sum` */
};

/* Excludes a step that only undoes a trial removal. */
static bool adds_task_to(const struct loads *l, uint32_t i, const struct node *n) {
    const struct load_step *s = &l->steps[i], *before = i ? s - 1 : s;
    return s->node == n && s->svc && s->by > 0 &&
           !(before->by < 0 && before->node == n && before->svc == s->svc);
}

/* Returns NULL if memory runs out; the caller then recomputes the sum. */
static struct told *cached_spec_bytes(struct loads *l, const struct node *n, const struct app *a) {
    uint64_t key =
        (uint64_t) (uintptr_t) state_tenant(a->state, a->spec->app->tenant) << 16 | n->number;
    struct told *t = index_get(&l->told, key);
    if (t || !(t = mem_zalloc(sizeof *t))) return t;
    t->sum = quota_nodes_spec_bytes(n, a, &l->logins);
    if (index_set(&l->told, key, t) == 0) return t;
    mem_free(t);
    return NULL;
}

struct quota_spec_bytes loads_spec_bytes(struct loads *l, const struct node *n, const struct app *a,
                                         const struct spec_service *def) {
    struct index *logins = l ? &l->logins : NULL;
    struct told anew = {0}, *t = l ? cached_spec_bytes(l, n, a) : NULL;
    if (!t) (t = &anew)->sum = quota_nodes_spec_bytes(n, a, logins);
    for (; l && t->steps < l->n; t->steps++) {
        const struct load_step *s = &l->steps[t->steps];
        if (adds_task_to(l, t->steps, n)) quota_nodes_add(&t->sum, a, s->svc->app, s->def, logins);
    }
    struct quota_spec_bytes sum = t->sum;
    quota_nodes_add(&sum, a, a, def, logins);
    return sum;
}
