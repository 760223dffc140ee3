// SPDX-License-Identifier: Apache-2.0
#include "place_node.h"

#include <errno.h>

#include "proto/join.h"
#include "proto/microvm.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "scheduler/state/rules_place.h"
#include "scheduler/state/stay.h"

struct load {
    uint64_t cpu_millis, memory_bytes,
        told_bytes; /* they wrap below 0, and back when they are added */
    size_t tasks;
};

enum { MATES_ZERO = 1 << 20 }; /* of what an index holds: fewer are negative */

static uint64_t mates_key(const struct node *n, const struct service *svc) {
    return index_pair(n->number, (uint32_t) svc->id);
}

/* No node has the number 0. */
static uint64_t any_mates_key(const struct service *svc) {
    return index_pair(0, (uint32_t) svc->id);
}

bool place__has_mates(const struct loads *l, const struct service *svc) {
    return index_get(&l->mates, any_mates_key(svc));
}

uint32_t place__more_mates(const struct loads *l, const struct node *n, const struct service *svc) {
    uintptr_t v = l ? (uintptr_t) index_get(&l->mates, mates_key(n, svc)) : 0;
    return v ? (uint32_t) v - MATES_ZERO : 0;
}

static int count_mates(struct loads *l, const struct node *n, const struct service *svc, int by) {
    uintptr_t mates = place__more_mates(l, n, svc) + MATES_ZERO + (uint32_t) by;
    int r = index_set(&l->mates, mates_key(n, svc), (void *) (uintptr_t) (uint32_t) mates);
    return r < 0 ? r : index_set(&l->mates, any_mates_key(svc), l);
}

int place__load(struct loads *l, const struct node *n, const struct service *svc,
                const struct spec_service *def, int by) {
    struct load *load = index_get(&l->nodes, n->number);
    if (!load) {
        load = mem_zalloc(sizeof *load);
        if (!load || index_set(&l->nodes, n->number, load) < 0) {
            mem_free(load);
            return -ENOMEM;
        }
    }
    const Orlop__Resources *wanted = def->def->resources;
    uint64_t sign = (uint64_t) (int64_t) by;
    load->cpu_millis += wanted ? sign * wanted->cpu_reservation_millis : 0;
    load->memory_bytes += sign * rule_memory(def->def);
    load->told_bytes += sign * def->task_bytes;
    load->tasks += sign;
    return svc ? count_mates(l, n, svc, by) : 0;
}

struct node place__loaded(const struct loads *l, const struct node *n) {
    const struct load *load = l ? index_get(&l->nodes, n->number) : NULL;
    return (struct node){
        .name = n->name,
        .state = n->state,
        .inventory = n->inventory,
        .cpu_reserved_millis = n->cpu_reserved_millis + (load ? load->cpu_millis : 0),
        .memory_reserved_bytes = n->memory_reserved_bytes + (load ? load->memory_bytes : 0),
        .told_bytes = n->told_bytes + (load ? load->told_bytes : 0)};
}

static uint64_t believed(uint64_t says, uint64_t most) {
    return most && most < says ? most : says;
}

static uint64_t permille(uint64_t part, uint64_t whole) {
    if (!whole) return 0;
    return part >= whole ? 1000 : (uint64_t) ((double) part / (double) whole * 1000);
}

struct filling place__filling(const struct loads *l, const struct node *n) {
    const struct load *load = l ? index_get(&l->nodes, n->number) : NULL;
    const struct load none = {0}, *more = load ? load : &none;
    uint64_t cpu = permille(n->cpu_reserved_millis + more->cpu_millis,
                            believed(n->inventory->cpu_millis, n->inventory->believed_cpu_millis));
    uint64_t memory =
        permille(n->memory_reserved_bytes + more->memory_bytes,
                 believed(n->inventory->memory_bytes, n->inventory->believed_memory_bytes));
    return (struct filling){cpu > memory ? cpu : memory, n->n_tasks + more->tasks};
}

const char *place__label(const struct node *n, const char *spread) {
    static const char prefix[] = "node.labels.";
    return str_starts(spread, prefix) ? map_get(&n->labels, spread + sizeof prefix - 1) : NULL;
}

bool place__is_mate(const struct task *t) {
    return t->holds && !rule_final(t) && t->node->up;
}

/* --- filter ---------------------------------------------------------------------------------- */

static bool joins(const struct spec_service *mate, const struct service *svc) {
    const char *joined[JOIN_MAX];
    size_t n = join_services(mate->def, joined);
    for (size_t i = 0; i < n; i++)
        if (str_eq(joined[i], svc->name)) return true;
    return false;
}

bool place__is_joined(const struct place *p) {
    const struct spec *spec = p->svc->app->spec;
    for (size_t i = 0; i < spec->app->n_services; i++)
        if (joins(&spec->services[i], p->svc)) return true;
    return false;
}

/* Who shares its namespaces comes to the same node, and must be able to. */
static int mates_belong(const struct place *p, const struct node *n, struct err *why) {
    const struct spec *spec = p->svc->app->spec;
    int r = 0;
    for (size_t i = 0; i < spec->app->n_services && !r; i++) {
        char what[STAY_TEXT_MAX];
        if (!joins(&spec->services[i], p->svc)) continue;
        const struct service *mate = map_get(&p->svc->app->services, spec->services[i].def->name);
        if (!mate) continue;
        const struct node *home = stay_home(p->s, mate, spec, &spec->services[i], p->slot, what);
        r = rule_allows(n, &spec->services[i], why);
        if (!r && home && home != n)
            r = err_say(why, -ENOSPC, "%s shares with %s, and %s is on node %s", mate->name,
                        p->svc->name, what, home->name);
    }
    return r;
}

const struct node *place__home(const struct place *p, bool joined) {
    char what[STAY_TEXT_MAX];
    const struct node *home = stay_home(p->s, p->svc, p->spec, p->def, p->slot, what);
    const struct spec *spec = p->svc->app->spec;
    for (size_t i = 0; joined && !home && i < spec->app->n_services; i++) {
        const struct spec_service *def = &spec->services[i];
        const struct service *mate =
            joins(def, p->svc) ? map_get(&p->svc->app->services, def->def->name) : NULL;
        if (mate) home = stay_home(p->s, mate, spec, def, p->slot, what);
    }
    return home;
}

int place__takes(const struct place *p, const struct node *n, bool joined, struct err *why) {
    if (!n->up) return err_say(why, -EHOSTDOWN, "node %s is down", n->name);
    const struct node shadow = place__loaded(p->loads, n);
    int r = rule_belongs(n, p->svc, p->def, place__more_mates(p->loads, n, p->svc), why);
    if (!r) r = rule_fits(&shadow, p->def, why);
    if (!r) r = rule_hears(&shadow, p->def, why);
    return !r && joined ? mates_belong(p, n, why) : r;
}

bool place__lacks_limits(const struct node *n, const struct spec_service *def) {
    const Orlop__Resources *r = def->def->resources;
    return r && r->root_bytes && !microvm_wanted(def->def) && !n->inventory->limits_disk &&
           n->inventory->rules >= RULES_SHARES;
}
