// SPDX-License-Identifier: Apache-2.0
#include "place_node.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/constraint.h"
#include "proto/model/microvm.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volume_groups.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/reach.h"

/* --- utilization ------------------------------------------------------------------------------ */

static uint64_t cap_reported(uint64_t says, uint64_t most) {
    return most && most < says ? most : says;
}

struct utilization place__utilization(const struct node *n) {
    const Orlop__Inventory *inv = n->inventory;
    const struct placing *how = &n->state->placing;
    return (struct utilization){
        .has = place__has(n),
        .cpu_millis = place_policy_share(cap_reported(inv->cpu_millis, inv->believed_cpu_millis),
                                         how->cpu_percent),
        .memory_bytes = place_policy_share(
            cap_reported(inv->memory_bytes, inv->believed_memory_bytes), how->memory_percent)};
}

enum {
    TASKS_BITS = 18,
    SIZE_BITS = 13, /* in units of 0.25 CPUs, or of 256 MiB */
    RANK_EMPTY = 1 << 2 * SIZE_BITS,
    RANK_CROWDED = 2 * RANK_EMPTY,
    CROWD_LEAST = 64, /* minimum light tasks on a crowded node; also at least 16 per CPU */
};

static uint32_t clamp_to_bits(uint64_t n, unsigned bits) {
    return n >> bits ? (1u << bits) - 1 : (uint32_t) n;
}

uint32_t place__rank(const struct utilization *f, bool pack) {
    uint32_t tasks = clamp_to_bits(f->has.tasks, TASKS_BITS);
    if (!pack) return place__permille(f) << TASKS_BITS | tasks;
    if (f->has.light >= CROWD_LEAST && f->has.light * UINT64_C(1000) / 16 >= f->cpu_millis)
        return RANK_CROWDED + tasks;
    if (f->has.tasks != f->has.global) return 1000 - place__permille(f);
    return RANK_CROWDED - 1 -
           (clamp_to_bits(f->cpu_millis / 250, SIZE_BITS) << SIZE_BITS |
            clamp_to_bits(f->memory_bytes >> 28, SIZE_BITS));
}

bool place__is_open_for_packing(uint32_t packed_rank) {
    return packed_rank < RANK_EMPTY;
}

/* --- prefer and avoid ------------------------------------------------------------------------ */

/* Affinities to services that the app does not have are ignored. */
static void add_affinities(const struct place *p, const char *const *list, size_t n, bool avoid,
                           struct affinities *l) {
    for (size_t i = 0; i < n && i < LIMIT_AFFINITIES; i++) {
        struct constraint c;
        if (constraint_parse_affinity(list[i], &c, NULL) < 0) continue;
        if (!constraint_is_service(&c)) {
            l->nodes[l->n_nodes].constraint = list[i];
            l->nodes[l->n_nodes++].avoid = avoid;
            continue;
        }
        struct service *svc = map_get(&p->svc->app->services, c.value);
        if (svc == p->svc) l->apart |= avoid;
        if (svc == p->svc || !svc) continue;
        l->services[l->n_services].svc = svc;
        l->services[l->n_services++].avoid = avoid;
    }
}

void place__affinities(const struct place *p, struct affinities *ret) {
    const Orlop__Choice *c = preemption_priority_and_affinity(p->svc);
    ret->n_nodes = ret->n_services = 0;
    ret->apart = !p->s->placing.pack;
    add_affinities(p, c->prefer, c->n_prefer, false, ret);
    add_affinities(p, c->avoid, c->n_avoid, true, ret);
}

uint32_t place__count_unmet_affinities(const struct affinities *l, const struct node *n) {
    uint32_t misses = 0;
    for (size_t i = 0; i < l->n_nodes; i++)
        misses += rule_meets(n, l->nodes[i].constraint) == l->nodes[i].avoid;
    return misses;
}

/* --- rules ----------------------------------------------------------------------------------- */

struct node place__node_with_planned_load(const struct place *p, const struct node *n) {
    const struct load more = loads_planned_on_node(p->loads, n);
    struct node seen = rule_node_without_own_claim(n, p->claimant);
    seen.cpu_reserved_millis += more.cpu_millis;
    seen.memory_reserved_bytes += more.memory_bytes;
    seen.told_bytes += more.told_bytes;
    return seen;
}

const char *place__spread_label_value(const struct node *n, const char *spread) {
    static const char prefix[] = "node.labels.";
    return str_starts(spread, prefix) ? map_get(&n->labels, spread + sizeof prefix - 1) : NULL;
}

bool place__counts_as_replica(const struct task *t) {
    return t->holds && !rule_final(t) && t->node->up;
}

static const struct spec_sharer *namespace_sharers_of(const struct service *svc) {
    const struct spec_service *now = state_def_in(svc->app->spec, svc);
    return now ? now->sharers : NULL;
}

bool place__has_namespace_sharers(const struct place *p) {
    return namespace_sharers_of(p->svc) != NULL;
}

/* Services that share namespaces with P's service must be able to run on N too. */
static int check_namespace_sharers(const struct place *p, const struct node *n, struct err *why) {
    const struct spec *spec = p->svc->app->spec;
    int r = 0;
    for (const struct spec_sharer *o = namespace_sharers_of(p->svc); o && !r; o = o->next) {
        char what[LOCALITY_TEXT_MAX];
        const struct service *mate = map_get(&p->svc->app->services, o->def->def->name);
        if (!mate) continue;
        const struct node *home = rule_required_node(p->s, mate, spec, o->def, p->slot, what);
        r = rule_allows(n, o->def, why);
        if (!r && home && home != n)
            r = err_say(why, -ENOSPC, "%s shares namespaces with %s, and %s is on node %s",
                        mate->name, p->svc->name, what, home->name);
    }
    return r;
}

const struct node *place__required_node(const struct place *p, bool joined) {
    char what[LOCALITY_TEXT_MAX];
    const struct node *home = rule_required_node(p->s, p->svc, p->spec, p->def, p->slot, what);
    const struct spec *spec = p->svc->app->spec;
    for (const struct spec_sharer *o = joined ? namespace_sharers_of(p->svc) : NULL; o && !home;
         o = o->next) {
        const struct service *mate = map_get(&p->svc->app->services, o->def->def->name);
        if (mate) home = rule_required_node(p->s, mate, spec, o->def, p->slot, what);
    }
    return home;
}

int place__check_tenant_quota(const struct place *p, const struct node *n, struct err *why) {
    const struct app *a = p->svc->app;
    if (!a->owner.set || quota_nodes_has_room(loads_spec_bytes(p->loads, n, a, p->def))) return 0;
    return err_say(
        why, -ENOSPC,
        "node %s has no more room for container definitions, secrets and configs of tenant %s: use "
        "fewer or smaller ones, or remove exited containers with `orlop rm`",
        n->name, a->spec->app->tenant);
}

/* Checks the tenant's quota, device reservations, volume copies and namespace sharers on N. */
static int check_quota_devices_data_sharers(const struct place *p, const struct node *n,
                                            bool joined, struct err *why) {
    int r = place__check_tenant_quota(p, n, why);
    if (!r) r = loads_check_reservations(p->loads, n, p->def, p->claimant, why);
    if (!r) r = locality_check_no_second_copy(p->s, p->spec, p->def, p->slot, n, why);
    if (!r) r = volume_group_check_node(n, p->svc, p->spec, p->def, p->slot, why);
    return !r && joined ? check_namespace_sharers(p, n, why) : r;
}

/* The rule admits a whole service to a cordoned node if a restore needs one of its replicas there. The planner admits only
 * the replicas that have no other choice. */
static int check_constraints(const struct place *p, const struct node *n, uint32_t more,
                             bool joined, struct err *why) {
    if (n->mode != ORLOP__NODE_MODE__NODE_ACTIVE && n != p->only &&
        n != place__required_node(p, joined))
        return rule_refuse_inactive_node(n, why);
    return rule_check_node_constraints(n, p->svc, p->def, more, why);
}

int place__check_except_capacity(const struct place *p, const struct node *n, uint32_t more,
                                 bool joined, struct err *why) {
    int r = check_constraints(p, n, more, joined, why);
    return r ? r : check_quota_devices_data_sharers(p, n, joined, why);
}

int place__check_node(const struct place *p, const struct node *n, bool joined, struct err *why) {
    if (!n->up) return err_say(why, -EHOSTDOWN, "node %s is down", n->name);
    const struct node shadow = place__node_with_planned_load(p, n);
    int r = check_constraints(p, n, loads_planned_replicas(p->loads, n, p->svc), joined, why);
    if (!r) r = rule_fits(&shadow, p->def, why);
    if (!r) r = rule_spec_fits(&shadow, p->def, why);
    return r ? r : check_quota_devices_data_sharers(p, n, joined, why);
}

/* Whether N cannot enforce DEF's disk limits. Also true if DEF needs devices, and those of N are unknown. */
static bool lacks_disk_limit_or_device_info(const struct node *n, const struct spec_service *def) {
    const Orlop__Resources *r = def->def->resources;
    if (def->def->n_device_requests && !devices_are_known(n)) return true;
    return r && r->root_bytes && !microvm_wanted(def->def) && !n->inventory->limits_disk;
}

uint32_t place__node_penalty(const struct place *p, const struct node *n) {
    bool isolated = p->s->links && reach_is_node_isolated(n, p->svc, p->def, NULL);
    bool cut_off = p->s->links && reach_lacks_dependency(n, p->svc, p->def, NULL);
    return (isolated ? 4u : 0u) + (cut_off ? 2u : 0u) + lacks_disk_limit_or_device_info(n, p->def);
}
