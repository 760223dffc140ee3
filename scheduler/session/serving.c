// SPDX-License-Identifier: Apache-2.0
#include "serving.h"

#include "proto/model/microvm.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/rules.h"

struct serving serving_summarize_service(const struct service *svc, const struct node *n) {
    struct serving v = {n, SIZE_MAX};
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_serving_to(t, n) && t->status.n_silent_ports < v.least_silent)
            v.least_silent = t->status.n_silent_ports;
    return v;
}

bool serving_is_last_resort_task(const struct serving *v, const struct task *t) {
    return v->least_silent == SIZE_MAX && t->want != ORLOP__WANT__WANT_RUN && t->node &&
           (t->node->up || t->node == v->node) && !rule_paused(t) &&
           (t->status.state == ORLOP__TASK_STATE__RUNNING ||
            t->status.state == ORLOP__TASK_STATE__STOPPING) &&
           (t->status.health == ORLOP__HEALTH__HEALTH_NONE ||
            t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY) &&
           !canary_is_unproven(t) && (!t->def->failed || rule_current(t));
}

/* Whether T's node checks for listeners. Must match task_published_ports() in the agent. */
static bool has_watched_ports(const struct task *t) {
    const Orlop__Service *def = t->def->def;
    if (*def->network_mode || microvm_wanted(def)) return false;
    for (size_t i = 0; i < def->n_ports; i++)
        if (def->ports[i]->protocol == ORLOP__PORT__PROTOCOL__TCP &&
            (!def->ports[i]->slot || def->ports[i]->slot == t->slot))
            return true;
    return def->n_routes > 0;
}

/* Running is not enough: a program may need time before it accepts requests. */
static bool is_known_to_accept_requests(const struct task *t) {
    return !t->status.failures && !t->status.n_silent_ports && !canary_is_unproven(t) &&
           !reach_is_worse_than_predecessor(t, NULL) &&
           (t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY || has_watched_ports(t));
}

enum { ANY_NETWORK = 0 };

static bool is_on_network(const struct task *t, uint32_t network) {
    for (size_t i = 0; i < t->n_addresses; i++)
        if (t->addresses[i].network == network) return true;
    return network == ANY_NETWORK;
}

static bool can_serve(const struct serving *v, const struct task *t, uint32_t network) {
    return rule_serving_to(t, v->node) && t->status.n_silent_ports <= v->least_silent &&
           is_on_network(t, network);
}

/* A host-mode port only reaches tasks on the same node. */
static bool can_take_over_ports(const struct task *t, const struct task *o) {
    for (size_t i = 0; i < t->def->def->n_ports; i++)
        if (t->def->def->ports[i]->host && t->node != o->node) return false;
    return true;
}

/* Whether T is a superseded canary, and such tasks are at most half of those that can serve. A later release's
 * promotion does not validate T. But if T's release has replaced most replicas, the rest could not carry the load. */
static bool is_superseded_minority(const struct serving *v, const struct task *t,
                                   uint32_t network) {
    int64_t lead = 0;
    if (!canary_is_superseded(t)) return false;
    list_each_entry (const struct task, o, &t->service->tasks, service_link)
        if (can_serve(v, o, network) && can_take_over_ports(t, o))
            lead += canary_is_superseded(o) ? -1 : 1;
    return lead >= 0;
}

/* A canary gets only its share of the routes' requests, even if no accepted replica is left in its own slot. */
static bool canary_yields_to_accepted(const struct serving *v, const struct task *t,
                                      uint32_t network) {
    if (!canary_is_unproven(t)) return is_superseded_minority(v, t, network);
    if (t->service->held || canary_lost_old_replica(t)) return true;
    list_each_entry (const struct task, o, &t->service->tasks, service_link)
        if (can_serve(v, o, network) && !canary_is_unproven(o) && can_take_over_ports(t, o))
            return true;
    return false;
}

/* A slot's older task gets the requests until the newer one is known to respond, so clients never
 * alternate between two versions of a replica. */
bool serving_task_gets_requests(const struct serving *v, const struct task *t, uint32_t network) {
    if (!can_serve(v, t, network) || canary_yields_to_accepted(v, t, network)) return false;
    for (const struct task *o = t->newer; o; o = o->newer)
        if (can_serve(v, o, network) && is_known_to_accept_requests(o) && can_take_over_ports(t, o))
            return false;
    for (const struct task *o = t->older; o && !is_known_to_accept_requests(t); o = o->older)
        if (can_serve(v, o, network) && can_take_over_ports(o, t) &&
            !canary_yields_to_accepted(v, o, network))
            return false;
    return true;
}

static bool is_routed(const struct network *n) {
    return n && !n->internal && !n->macvlan;
}

static uint32_t first_routed_in_spec(const struct service *svc, const struct spec *spec) {
    const struct spec_service *def = state_def_in(spec, svc);
    for (size_t i = 0; def && i < def->def->n_networks; i++) {
        const struct network *n =
            state_network_of(svc->app->state, spec, def->def->networks[i]->network);
        if (is_routed(n)) return n->id;
    }
    return 0;
}

static uint32_t first_routed_of_task(const struct task *t) {
    for (size_t i = 0; i < t->n_addresses; i++)
        if (is_routed(state_network(t->service->app->state, t->addresses[i].network)))
            return t->addresses[i].network;
    return 0;
}

uint32_t serving_inbound_network(const struct service *svc, const struct node *n) {
    const struct spec_service *def = rule_wanted(svc);
    uint32_t wanted = def ? first_routed_in_spec(svc, state_spec_of(svc)) : 0, former = 0;
    if (!wanted) return 0;
    /* This runs for every node, so it counts tasks only if some can be on another network. */
    if (svc->n_vips <= def->def->n_networks &&
        (!svc->update.good || first_routed_in_spec(svc, svc->update.good) == wanted))
        return wanted;
    const struct serving v = serving_summarize_service(svc, n);
    int64_t lead = 0;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        uint32_t network = is_on_network(t, wanted) ? wanted : first_routed_of_task(t);
        if (!network || !serving_task_gets_requests(&v, t, ANY_NETWORK)) continue;
        if (t->node == n && rule_has_host_port(def)) return network;
        lead += network == wanted ? 1 : -1;
        if (network != wanted) former = network;
    }
    return lead < 0 ? former : wanted;
}

bool serving_endpoint(const struct serving *v, const struct task *t, uint32_t network,
                      Orlop__Endpoint *ret) {
    for (size_t i = 0; i < t->n_addresses && t->holds && !rule_final(t); i++) {
        if (t->addresses[i].network != network) continue;
        *ret = (Orlop__Endpoint) ORLOP__ENDPOINT__INIT;
        ret->task = t->id;
        ret->address = t->addresses[i].address;
        ret->leaving = serving_is_last_resort_task(v, t);
        ret->serving = ret->leaving || serving_task_gets_requests(v, t, network);
        ret->slot = t->slot;
        return true;
    }
    return false;
}
