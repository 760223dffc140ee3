// SPDX-License-Identifier: Apache-2.0
#include "serving.h"

#include "proto/model/microvm.h"
#include "scheduler/state/canary.h"
#include "scheduler/state/rules.h"

struct serving serving_of(const struct service *svc, const struct node *n) {
    struct serving v = {n, SIZE_MAX};
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (rule_serving_to(t, n) && t->status.n_silent_ports < v.least_silent)
            v.least_silent = t->status.n_silent_ports;
    }
    return v;
}

bool serving_leaves(const struct serving *v, const struct task *t) {
    return v->least_silent == SIZE_MAX && t->want != ORLOP__WANT__WANT_RUN && t->node &&
           (t->node->up || t->node == v->node) && !rule_paused(t) &&
           (t->status.state == ORLOP__TASK_STATE__RUNNING ||
            t->status.state == ORLOP__TASK_STATE__STOPPING) &&
           (t->status.health == ORLOP__HEALTH__HEALTH_NONE ||
            t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY);
}

/* Its node looks whether somebody listens on them. */
static bool has_watched_ports(const struct task *t) {
    const Orlop__Service *def = t->def->def;
    if (*def->network_mode || microvm_wanted(def)) return false;
    for (size_t i = 0; i < def->n_ports; i++)
        if (def->ports[i]->protocol == ORLOP__PORT__PROTOCOL__TCP &&
            (!def->ports[i]->slot || def->ports[i]->slot == t->slot))
            return true;
    return false;
}

/* That it runs says little: a program may take a while until it answers. */
static bool is_known_to_answer(const struct task *t) {
    return !t->status.failures && !t->status.n_silent_ports && !canary_is_unproven(t) &&
           (t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY || has_watched_ports(t));
}

static bool could_take(const struct serving *v, const struct task *t, uint32_t network) {
    if (!rule_serving_to(t, v->node) || t->status.n_silent_ports > v->least_silent) return false;
    for (size_t i = 0; i < t->n_addresses; i++)
        if (t->addresses[i].network == network) return true;
    return false;
}

/* A port of mode host leads to tasks of that machine alone. */
static bool can_stand_in(const struct task *t, const struct task *o) {
    for (size_t i = 0; i < t->def->def->n_ports; i++)
        if (t->def->def->ports[i]->host && t->node != o->node) return false;
    return true;
}

/* The newer one of a slot has the requests once it is known to answer, and the older one until then:
 * whoever asks never hears two versions by turns. */
bool serving_takes(const struct serving *v, const struct task *t, uint32_t network) {
    if (!could_take(v, t, network)) return false;
    for (const struct task *o = t->newer; o; o = o->newer)
        if (could_take(v, o, network) && is_known_to_answer(o) && can_stand_in(t, o)) return false;
    for (const struct task *o = t->older; o && !is_known_to_answer(t); o = o->older)
        if (could_take(v, o, network) && can_stand_in(o, t)) return false;
    return true;
}

bool serving_endpoint(const struct serving *v, const struct task *t, uint32_t network,
                      Orlop__Endpoint *ret) {
    for (size_t i = 0; i < t->n_addresses && t->holds && !rule_final(t); i++) {
        if (t->addresses[i].network != network) continue;
        *ret = (Orlop__Endpoint) ORLOP__ENDPOINT__INIT;
        ret->task = t->id;
        ret->address = t->addresses[i].address;
        ret->leaving = serving_leaves(v, t);
        ret->serving = ret->leaving || serving_takes(v, t, network);
        ret->slot = t->slot;
        return true;
    }
    return false;
}
