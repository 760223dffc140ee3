// SPDX-License-Identifier: Apache-2.0
#include "rules_place.h"

#include <errno.h>
#include <stdio.h>

#include "preemption.h"
#include "proto/base/host.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/volume_groups.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/release/replica_rules.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/swap_locks.h"

static int fits(uint64_t want, uint64_t reserved, uint64_t capacity) {
    return want == 0 || (reserved <= capacity && want <= capacity - reserved);
}

uint64_t rule_reserved_memory_bytes(const Orlop__Service *s) {
    if (microvm_wanted(s)) return microvm_total_memory_bytes(s);
    return s->resources ? s->resources->memory_reservation_bytes : 0;
}

struct reservation rule_resource_reservation(const struct spec_service *def) {
    const Orlop__Resources *r = def->def->resources;
    return (struct reservation){r ? r->cpu_reservation_millis : 0,
                                rule_reserved_memory_bytes(def->def)};
}

struct node rule_node_without_own_claim(const struct node *n, const struct task *t) {
    const struct preemption *own = t ? preemption_claim(t) : NULL;
    const struct reservation less = own && own->node == n ? own->room : (struct reservation){0};
    return (struct node){.name = n->name,
                         .state = n->state,
                         .inventory = n->inventory,
                         .cpu_reserved_millis = n->cpu_reserved_millis,
                         .memory_reserved_bytes = n->memory_reserved_bytes,
                         .cpu_claimed_millis = n->cpu_claimed_millis - less.cpu_millis,
                         .memory_claimed_bytes = n->memory_claimed_bytes - less.memory_bytes,
                         .told_bytes = n->told_bytes};
}

static const char *preemption_claim_suffix(uint64_t claimed) {
    return claimed ? ", or held for a higher priority" : "";
}

int rule_fits(const struct node *n, const struct spec_service *def, struct err *why) {
    const struct reservation want = rule_resource_reservation(def);
    uint64_t memory = n->memory_reserved_bytes + n->memory_claimed_bytes;
    uint64_t cpu = n->cpu_reserved_millis + n->cpu_claimed_millis;
    if (!fits(want.memory_bytes, memory, place_policy_memory_bytes(n)))
        return err_say(
            why, -ENOSPC, "%s needs %lu MiB of memory; %lu of %lu MiB are reserved on node %s%s",
            def->def->name, (unsigned long) (want.memory_bytes >> 20),
            (unsigned long) (memory >> 20), (unsigned long) (place_policy_memory_bytes(n) >> 20),
            n->name, preemption_claim_suffix(n->memory_claimed_bytes));
    if (!fits(want.cpu_millis, cpu, place_policy_cpu_millis(n)))
        return err_say(why, -ENOSPC,
                       "%s needs %.10g CPUs; %.10g of %.10g are reserved on node %s%s",
                       def->def->name, (double) want.cpu_millis / 1000, (double) cpu / 1000,
                       (double) place_policy_cpu_millis(n) / 1000, n->name,
                       preemption_claim_suffix(n->cpu_claimed_millis));
    return 0;
}

int rule_spec_fits(const struct node *n, const struct spec_service *def, struct err *why) {
    const uint64_t most = RULE_SPEC_BYTES;
    if (def->task_bytes <= most && n->told_bytes <= most - def->task_bytes) return 0;
    return err_say(why, -ENOSPC,
                   "%s needs %lu KiB for its definition, secrets and configs; node %s allows %lu "
                   "MiB, and %lu are in use",
                   def->def->name, (unsigned long) (def->task_bytes >> 10), n->name,
                   (unsigned long) (most >> 20), (unsigned long) (n->told_bytes >> 20));
}

/* Counts SVC's tasks on N, except those that stop once their replacement has started. */
static uint32_t count_replicas_on_node(const struct service *svc, const struct node *n,
                                       const struct task **ret_last) {
    uint32_t here = 0;
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        if (t->service != svc || !t->holds || rule_final(t)) continue;
        if (!rule_settled(t) && replica_rules_of(t->service)->starts_first(t)) continue;
        *ret_last = t;
        here++;
    }
    return here;
}

/* Fast check, without scanning the node's tasks, that count_replicas_on_node() plus MORE is below MOST. */
static bool is_below_replica_limit(const struct service *svc, const struct node *n, uint32_t most,
                                   uint32_t more) {
    return more < most && derived_build_replica_counts((struct service *) (uintptr_t) svc) == 0 &&
           derived_mate(&svc->mates, n->number)->count < most - more;
}

/* Compares parsed addresses: "0.0.0.0" and "::" are wildcards, and an IPv6 address has many
 * spellings. */
static bool addresses_overlap(const char *a, const char *b) {
    struct host_ip x, y;
    return !host_to_ip(a, &x) || !host_to_ip(b, &y) ||
           (x.v4 == y.v4 && memcmp(x.v6, y.v6, sizeof x.v6) == 0);
}

bool rule_ports_conflict(const struct state *s, const Orlop__Port *a, const Orlop__Port *b,
                         bool cross_tenant) {
    if (!a->published || a->published != b->published || a->protocol != b->protocol) return false;
    if (cross_tenant && s->rules >= RULES_PORTS_OF_OTHERS)
        return addresses_overlap(a->host_ip, b->host_ip);
    return !*a->host_ip || !*b->host_ip || str_eq(a->host_ip, b->host_ip);
}

static bool publishes(const struct state *s, const struct spec_service *def,
                      const Orlop__Port *port) {
    for (size_t i = 0; def && i < def->def->n_ports; i++)
        if (rule_ports_conflict(s, def->def->ports[i], port, true)) return true;
    return false;
}

/* Whether SVC no longer publishes PORT. Its old tasks may take a day to stop, but get no traffic on
 * it and use no quota for it. */
static bool has_unpublished(const struct service *svc, const Orlop__Port *port) {
    const struct state *s = svc->app->state;
    const struct spec *good = svc->update.good;
    return s->rules >= RULES_PORTS_OF_OTHERS && !publishes(s, rule_wanted(svc), port) &&
           !(good && publishes(s, spec_find(good, svc->name), port));
}

/* The task of another service on N that has PORT there; NULL: none. */
static const struct task *find_port_holder(const struct node *n, const struct service *but,
                                           const Orlop__Port *port) {
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        if (t->service == but || !t->holds || rule_final(t)) continue;
        for (size_t i = 0; i < t->def->def->n_ports; i++) {
            const Orlop__Port *other = t->def->def->ports[i];
            bool cross_tenant = !tenant_same(but->app->name, t->service->app->name);
            if (!other->host || !rule_ports_conflict(n->state, other, port, cross_tenant)) continue;
            if (!cross_tenant || !has_unpublished(t->service, port)) return t;
        }
    }
    return NULL;
}

/* Only one task per node can have a host-mode port. HERE counts the service's tasks on N; HOLDER is
 * one of them. */
static int check_host_ports(const struct node *n, const struct service *svc,
                            const struct spec_service *def, uint32_t here,
                            const struct task *holder, struct err *why) {
    for (size_t i = 0; i < def->def->n_ports; i++) {
        const Orlop__Port *port = def->def->ports[i];
        const struct task *other = port->host ? find_port_holder(n, svc, port) : NULL;
        if (!port->host || (!here && !other)) continue;
        char name[STATE_NAME_MAX];
        bool anothers =
            other && svc->app->owner.set && !tenant_same(svc->app->name, other->service->app->name);
        if (anothers) /* do not reveal another tenant's container */
            snprintf(name, sizeof name, "another container");
        else if (other || holder)
            state_task_name(other ? other : holder, name);
        else
            snprintf(name, sizeof name, "%s-%s-1", tenant_bare(svc->app->name), svc->name);
        return err_say(why, -ENOSPC, "port %u of node %s is taken by %s", port->published, n->name,
                       name);
    }
    return 0;
}

bool rule_has_host_port(const struct spec_service *def) {
    for (size_t i = 0; i < def->def->n_ports; i++)
        if (def->def->ports[i]->host) return true;
    return false;
}

static bool restores_anonymous(const Orlop__Swap *w, const struct service *svc, uint32_t slot) {
    if (w->back) return swaps_has_anonymous(state_newest(svc, slot));
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SnapPlace *p = w->fills[i]->place;
        if (p->kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS && *w->fills[i]->tree &&
            p->slot == slot && str_eq(p->service, svc->name))
            return true;
    }
    return false;
}

/* Whether a swap has stopped a replica of SVC that can only start again on N. */
static bool is_restored_on(const struct node *n, const struct service *svc,
                           const struct spec_service *def) {
    const struct state *s = svc->app->state;
    const Orlop__Swap *w = snaps_find_app_swap(s, svc->app->name);
    char what[LOCALITY_TEXT_MAX];
    if (!w || !snaps_swap_includes_service(w, svc->name)) return false;
    if (spec_is_global(def))
        return swaps_will_restart_slot(svc, n->number) && rule_wants(svc, n->number);
    for (uint32_t slot = 1; slot <= rule_replicas(svc); slot++) {
        const struct node *home =
            restores_anonymous(w, svc, slot)
                ? snaps_swap_node(s, svc, slot)
                : data_required_node(s, svc, state_spec_of(svc), def, slot, what);
        if (home == n && swaps_will_restart_slot(svc, slot)) return true;
    }
    return false;
}

int rule_refuse_inactive_node(const struct node *n, struct err *why) {
    return err_say(why, -ENOSPC, "node %s accepts no new containers: run `orlop node activate %s`",
                   n->name, n->name);
}

int rule_check_node_constraints(const struct node *n, const struct service *svc,
                                const struct spec_service *def, uint32_t more, struct err *why) {
    const Orlop__Placement *p = def->def->placement;
    const struct task *holder = NULL;
    if (n->mode != ORLOP__NODE_MODE__NODE_ACTIVE && !is_restored_on(n, svc, def))
        return rule_refuse_inactive_node(n, why);
    int r = rule_allows(n, def, why);
    uint32_t most = p ? p->max_replicas_per_node : 0;
    if (r < 0 || (!most && !rule_has_host_port(def))) return r; /* avoid the slow count */
    if (!rule_has_host_port(def) && is_below_replica_limit(svc, n, most, more)) return 0;
    uint32_t here = count_replicas_on_node(svc, n, &holder) + more;
    r = check_host_ports(n, svc, def, here, holder, why);
    if (r < 0) return r;
    if (!most || here < most) return 0;
    return err_say(why, -ENOSPC, "%s allows at most %u replicas on a node; node %s has %u",
                   svc->name, most, n->name, here);
}

/* A move has not succeeded until the replica has started on the requested node. */
static bool is_still_moving(const Orlop__Swap *w, const struct task *t) {
    if (w->kind != ORLOP__SWAP__KIND__MOVE || w->back) return false;
    while (t && !(t->more->orders.swap == w->id && rule_started(t))) t = t->older;
    return !t;
}

/* SLOT must wait for the node on which a swap has put its files, even if that node cannot run it. */
static bool swaps_needs_node(const struct service *svc, uint32_t slot) {
    const Orlop__Swap *w = snaps_find_app_swap(svc->app->state, svc->app->name);
    return w && (sandbox_is_app(svc->app->spec->app) || restores_anonymous(w, svc, slot) ||
                 is_still_moving(w, state_newest(svc, slot)));
}

/* The node on which a swap has put the files of SLOT. A replica without volume data is not pinned to
 * a node that cannot run it: it starts from its image elsewhere, as after the loss of a node. */
static const struct node *pinned_by_swap(const struct state *s, const struct service *svc,
                                         const struct spec_service *def, uint32_t slot) {
    const struct node *n = spec_is_global(def) ? NULL : snaps_swap_node(s, svc, slot);
    if (!n || !state_version_at_least(svc, RULES_INDEPENDENT)) return n;
    if (n->up && rule_check_node_constraints(n, svc, def, 0, NULL) == 0 &&
        rule_fits(n, def, NULL) == 0)
        return n;
    return swaps_needs_node(svc, slot) ? n : NULL;
}

const struct node *rule_required_node(const struct state *s, const struct service *svc,
                                      const struct spec *spec, const struct spec_service *def,
                                      uint32_t slot, char what[static LOCALITY_TEXT_MAX]) {
    const struct node *pinned = pinned_by_swap(s, svc, def, slot);
    if (!pinned || locality_node_of_volumes(s, spec, def, slot, what))
        return data_required_node(s, svc, spec, def, slot, what);
    snprintf(what, LOCALITY_TEXT_MAX, "its restored data");
    return pinned;
}

/* Node-local data pins a task to its node, and a global service's slot is a node number. */
static int check_required_node(const struct state *s, const struct task *t, const struct node *n,
                               struct err *why) {
    char what[LOCALITY_TEXT_MAX];
    const struct node *home = rule_required_node(s, t->service, t->spec, t->def, t->slot, what);
    if (home && home != n)
        return err_say(why, -ESTALE, "%s is on node %s, not on %s", what, home->name, n->name);
    if (spec_is_global(t->def) && n->number != t->slot)
        return err_say(why, -ESTALE, "replica %u does not belong on node %s", t->slot, n->name);
    int r = locality_check_volumes(t, why);
    if (!r) r = locality_check_no_second_copy(s, t->spec, t->def, t->slot, n, why);
    return r ? r : volume_group_check_node(n, t->service, t->spec, t->def, t->slot, why);
}

static int has_room_for(const struct node *n, const struct task *t, struct err *why) {
    if (!t->more->preemption) return rule_fits(n, t->def, why);
    const struct node seen = rule_node_without_own_claim(n, t);
    return rule_fits(&seen, t->def, why);
}

int rule_check_address_networks(const struct state *s, const struct spec *spec,
                                const Orlop__Service *def, Orlop__TaskAddress *const *addresses,
                                size_t n_addresses, struct err *why) {
    if (n_addresses != def->n_networks)
        return err_say(why, -EINVAL, "a task of %s needs one address for each network", def->name);
    for (size_t i = 0; i < n_addresses; i++) {
        const struct network *net = state_network_of(s, spec, def->networks[i]->network);
        if (!net || net->id != addresses[i]->network)
            return err_say(why, -ESTALE, "network %s has changed", def->networks[i]->network);
    }
    return 0;
}

int rule_may_assign(const struct state *s, const struct task *t, const struct node *n,
                    Orlop__TaskAddress *const *addresses, size_t n_addresses, struct err *why) {
    if (t->status.state != ORLOP__TASK_STATE__PENDING || t->want != ORLOP__WANT__WANT_RUN)
        return err_say(why, -ECANCELED, "task %s is not pending", t->id);
    if (!n->up) return err_say(why, -EHOSTDOWN, "node %s is down", n->name);
    const struct node *joined;
    int r = rule_joined_node(t, &joined, why);
    if (r == 0 && joined && joined != n)
        r = err_say(why, -ESTALE, "task %s shares namespaces with a task on node %s", t->id,
                    joined->name);
    if (r == 0) r = check_required_node(s, t, n, why);
    if (r == 0) r = rule_check_node_constraints(n, t->service, t->def, 0, why);
    if (r == 0) r = has_room_for(n, t, why);
    if (r == 0 && s->rules >= RULES_DEVICES) r = devices_check_free(n, t->def->def, NULL, why);
    for (size_t i = 0; i < n_addresses && r == 0; i++) {
        const struct network *net = state_network(s, addresses[i]->network);
        r = net_address_free(s, net, addresses[i]->address, t->service, why);
        if (r == 0)
            r = net_ipv6_check_free(net, addresses[i]->address, t->def->def->networks[i], why);
    }
    return r;
}
