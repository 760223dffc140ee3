// SPDX-License-Identifier: Apache-2.0
#include "preemption.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/shared_ns.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules_move.h"

/* --- eligibility ------------------------------------------------------------------------------ */

const Orlop__Choice *preemption_priority_and_affinity(const struct service *svc) {
    static const Orlop__Choice none = ORLOP__CHOICE__INIT;
    const struct spec_service *newest = state_def_in(state_newest_spec(svc), svc);
    return newest && newest->def->choice ? newest->def->choice : &none;
}

static int add_dependencies(const struct spec *spec, const Orlop__Service *def, struct map *needs) {
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const struct spec_service *d = spec_find(spec, def->depends_on[i]->service);
        if (d && map_set(needs, d->def->name, (void *) (uintptr_t) d->def) < 0) return -ENOMEM;
    }
    return 0;
}

int preemption_claimant(const struct service *svc, struct claimant *ret) {
    const struct spec *spec = state_spec_of(svc);
    const struct spec_service *def = spec_find(spec, svc->name);
    *ret =
        (struct claimant){.svc = svc, .priority = preemption_priority_and_affinity(svc)->priority};
    int r = def && ret->priority ? add_dependencies(spec, def->def, &ret->needs) : 0;
    void *next; /* the map is its own queue: it keeps the order, and nothing is deleted */
    for (size_t i = 0; !r && map_next(&ret->needs, &i, NULL, &next);)
        r = add_dependencies(spec, next, &ret->needs);
    if (r < 0) preemption_claimant_fini(ret);
    return r;
}

void preemption_claimant_fini(struct claimant *c) {
    map_fini(&c->needs);
}

static bool has_same_tenant(const struct service *a, const struct service *b) {
    return tenant_same(a->app->name, b->app->name);
}

uint32_t preemption_rank(const struct claimant *c, const struct service *victim) {
    if (has_same_tenant(c->svc, victim)) return preemption_priority_and_affinity(victim)->priority;
    return c->svc->app->owner.set ? UINT32_MAX : 0;
}

/* Such a task would not be rescheduled, or only together with others. */
static bool is_unmovable(const struct task *t) {
    const char *joined[SHARED_NS_MAX];
    return t->service->oneoff || spec_is_global(t->def) || t->def->sharers ||
           shared_ns_services(t->def->def, joined);
}

/* Whether T's service is being updated or restarted, or T is moving to another node. */
static bool is_changing(const struct task *t) {
    return update_is_under_way(t->service) || !rule_settled(t) ||
           rule_beside(t->service, t->slot, t) || !rule_wants(t->service, t->slot);
}

bool preemption_may_take(const struct claimant *c, const struct task *victim) {
    const struct service *svc = victim->service;
    if (!victim->holds || !rule_lives(victim) || preemption_rank(c, svc) >= c->priority)
        return false;
    if (svc->app == c->svc->app && map_get(&c->needs, svc->name)) return false;
    return !is_unmovable(victim) && !is_changing(victim);
}

bool preemption_is_leaving(const struct claimant *c, const struct task *t) {
    return t->holds && t->want != ORLOP__WANT__WANT_RUN &&
           preemption_rank(c, t->service) != UINT32_MAX &&
           (preemption_left_for(t) || (t->newer && t->newer->node) ||
            !rule_wants(t->service, t->slot));
}

/* --- claims and victim marks ------------------------------------------------------------------ */

void preemption__free(struct task *t) {
    struct preemption *p = t->more->preemption;
    if (!p) return;
    if (p->node) {
        p->node->cpu_claimed_millis -= p->room.cpu_millis;
        p->node->memory_claimed_bytes -= p->room.memory_bytes;
        list_del(&p->link);
        derived_mark_dirty(p->node);
    }
    mem_free(p);
    task__ensure_rare_fields(t)->preemption = NULL; /* already allocated, so it cannot fail */
}

void preemption__drop_claim(struct task *t) {
    if (preemption_claim(t)) preemption__free(t);
}

int preemption__mark_victim(struct task *t, const char *left_for) {
    size_t len = strlen(left_for) + 1;
    preemption__free(t);
    struct task_more *more = task__ensure_rare_fields(t);
    struct preemption *p = more ? mem_zalloc(sizeof *p + len) : NULL;
    if (!p) return -ENOMEM;
    p->task = t;
    memcpy(p->left_for, left_for, len);
    more->preemption = p;
    return 0;
}

int preemption__claim(struct task *t, struct node *n) {
    if (preemption__mark_victim(t, "") < 0) return -ENOMEM;
    struct preemption *p = t->more->preemption;
    p->node = n;
    p->room = rule_resource_reservation(t->def);
    n->cpu_claimed_millis += p->room.cpu_millis;
    n->memory_claimed_bytes += p->room.memory_bytes;
    list_add_tail(&n->claims, &p->link);
    derived_mark_dirty(n);
    return 0;
}
