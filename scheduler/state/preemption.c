// SPDX-License-Identifier: Apache-2.0
#include "preemption.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "apply_internal.h"
#include "place_policy.h"
#include "proto/base/mem.h"
#include "proto/model/shared_ns.h"
#include "update.h"

/* --- who for whom ---------------------------------------------------------------------------- */

const Orlop__Choice *preemption_choice(const struct service *svc) {
    static const Orlop__Choice none = ORLOP__CHOICE__INIT;
    const struct spec_service *newest = state_def_in(state_newest_spec(svc), svc);
    return newest && newest->def->choice ? newest->def->choice : &none;
}

static int note_needs(const struct spec *spec, const Orlop__Service *def, struct map *needs) {
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const struct spec_service *d = spec_find(spec, def->depends_on[i]->service);
        if (d && map_set(needs, d->def->name, (void *) (uintptr_t) d->def) < 0) return -ENOMEM;
    }
    return 0;
}

int preemption_claimant(const struct service *svc, struct claimant *ret) {
    const struct spec *spec = state_spec_of(svc);
    const struct spec_service *def = spec_find(spec, svc->name);
    *ret = (struct claimant){.svc = svc, .priority = preemption_choice(svc)->priority};
    int r = def && ret->priority ? note_needs(spec, def->def, &ret->needs) : 0;
    void *next; /* the map is its own queue: it keeps the order, and nothing is deleted */
    for (size_t i = 0; !r && map_next(&ret->needs, &i, NULL, &next);)
        r = note_needs(spec, next, &ret->needs);
    if (r < 0) preemption_claimant_fini(ret);
    return r;
}

void preemption_claimant_fini(struct claimant *c) {
    map_fini(&c->needs);
}

static bool is_of_the_same(const struct service *a, const struct service *b) {
    return tenant_same(a->app->name, b->app->name);
}

uint32_t preemption_rank(const struct claimant *c, const struct service *victim) {
    if (is_of_the_same(c->svc, victim)) return preemption_choice(victim)->priority;
    return c->svc->app->owner.set ? UINT32_MAX : 0;
}

/* It would not come back by itself, or not alone. */
static bool is_fixed(const struct task *t) {
    const char *joined[SHARED_NS_MAX];
    return t->service->oneoff || spec_is_global(t->def) || t->def->sharers ||
           shared_ns_services(t->def->def, joined);
}

/* Its service is being updated or restarted, or it is on its way to another node. */
static bool is_changing(const struct task *t) {
    return update_is_under_way(t->service) || !rule_settled(t) ||
           rule_beside(t->service, t->slot, t) || !rule_wants(t->service, t->slot);
}

bool preemption_may_take(const struct claimant *c, const struct task *victim) {
    const struct service *svc = victim->service;
    if (!victim->holds || !rule_lives(victim) || preemption_rank(c, svc) >= c->priority)
        return false;
    if (svc->app == c->svc->app && map_get(&c->needs, svc->name)) return false;
    return !is_fixed(victim) && !is_changing(victim);
}

bool preemption_is_leaving(const struct claimant *c, const struct task *t) {
    return t->holds && t->want != ORLOP__WANT__WANT_RUN &&
           preemption_rank(c, t->service) != UINT32_MAX &&
           (preemption_left_for(t) || (t->newer && t->newer->node) ||
            !rule_wants(t->service, t->slot));
}

/* --- the rows -------------------------------------------------------------------------------- */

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
    task__more(t)->preemption = NULL; /* it has its own already */
}

void preemption__give_up(struct task *t) {
    if (preemption_claim(t)) preemption__free(t);
}

int preemption__mark(struct task *t, const char *left_for) {
    size_t len = strlen(left_for) + 1;
    preemption__free(t);
    struct task_more *more = task__more(t);
    struct preemption *p = more ? mem_zalloc(sizeof *p + len) : NULL;
    if (!p) return -ENOMEM;
    p->task = t;
    memcpy(p->left_for, left_for, len);
    more->preemption = p;
    return 0;
}

int preemption__claim(struct task *t, struct node *n) {
    if (preemption__mark(t, "") < 0) return -ENOMEM;
    struct preemption *p = t->more->preemption;
    p->node = n;
    p->room = rule_room(t->def);
    n->cpu_claimed_millis += p->room.cpu_millis;
    n->memory_claimed_bytes += p->room.memory_bytes;
    list_add_tail(&n->claims, &p->link);
    derived_mark_dirty(n);
    return 0;
}

/* --- the entry ------------------------------------------------------------------------------- */

static bool is_named(const Orlop__EntryTaskClaim *e, const struct task *t) {
    for (size_t i = 0; i < e->n_victims; i++)
        if (strcmp(e->victims[i], t->id) == 0) return true;
    return false;
}

/* All that are named may be taken, and T fits on N once they have gone. */
static int makes_room(const struct claimant *c, const struct task *t, const struct node *n,
                      const Orlop__EntryTaskClaim *e, struct err *why) {
    struct node then = rule_node_for(n, t);
    size_t found = 0;
    list_each (it, &n->tasks) {
        const struct task *o = list_entry(it, struct task, node_link);
        bool taken = is_named(e, o) && preemption_may_take(c, o);
        found += taken;
        if (!taken && !preemption_is_leaving(c, o)) continue;
        then.cpu_reserved_millis -= rule_room(o->def).cpu_millis;
        then.memory_reserved_bytes -= rule_room(o->def).memory_bytes;
    }
    if (found != e->n_victims)
        return err_say(why, -ESTALE, "some victims on node %s cannot be preempted for task %s",
                       n->name, t->id);
    return rule_fits(&then, t->def, why);
}

static int may_claim(const struct task *t, const struct node *n, const Orlop__EntryTaskClaim *e,
                     struct err *why) {
    struct claimant c;
    if (!n || !n->up) return err_say(why, -EHOSTDOWN, "node %s is down or gone", e->node);
    if (e->n_victims > PREEMPTION_VICTIMS_MAX)
        return err_say(why, -EINVAL, "more than %d victims", PREEMPTION_VICTIMS_MAX);
    if (!rule_current(t) || !rule_wants(t->service, t->slot))
        return err_say(why, -ECANCELED, "task %s is not wanted", t->id);
    int r = rule_belongs(n, t->service, t->def, 0, why);
    if (!r) r = preemption_claimant(t->service, &c);
    if (r) return r;
    r = c.priority ? makes_room(&c, t, n, e, why)
                   : err_say(why, -ECANCELED, "task %s has no priority", t->id);
    preemption_claimant_fini(&c);
    return r;
}

static int take(struct state *s, struct task *victim, const struct task *t) {
    char name[STATE_NAME_MAX], whom[STATE_NAME_MAX + 32] = "a container of a higher priority";
    char text[sizeof whom + 8];
    if (is_of_the_same(t->service, victim->service))
        snprintf(whom, sizeof whom, "%s, which has priority %u", state_task_name(t, name),
                 preemption_choice(t->service)->priority);
    if (preemption__mark(victim, whom) < 0) return -ENOMEM;
    snprintf(text, sizeof text, "for %s", whom);
    state__emit(s, CHANGE_TASK_PREEMPTED, victim->service->app, victim->service, victim, text);
    apply__drain_task(s, victim);
    return 0;
}

int apply__task_claim(struct state *s, const Orlop__EntryTaskClaim *e, struct err *why) {
    struct task *t = state_task(s, e->task);
    struct node *n = state_node(s, e->node);
    int r = place_policy_is_known(s, "priorities", why);
    if (r < 0) return r;
    if (!t || t->node || !rule_lives(t))
        return err_say(why, -ECANCELED, "task %s is not pending", e->task);
    if (!*e->node) {
        preemption__give_up(t);
        return 0;
    }
    r = may_claim(t, n, e, why);
    for (size_t i = 0; i < e->n_victims && !r; i++) r = take(s, state_task(s, e->victims[i]), t);
    return r < 0 ? r : preemption__claim(t, n);
}
