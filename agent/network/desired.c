// SPDX-License-Identifier: Apache-2.0
#include "agent/network/desired.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/store/changes.h"
#include "proto/base/mem.h"
#include "proto/model/ipv6.h"
#include "proto/model/microvm.h"

static void *retain_store_object(struct wanted *w, struct astore_object *o) {
    astore_hold(o);
    w->held[w->n_held++] = o;
    return o->message;
}

static size_t retain_all_store_objects(struct wanted *w, const struct map *m, void **v) {
    const char *key;
    void *value;
    size_t n = 0;
    for (size_t i = 0; map_next(m, &i, &key, &value);) v[n++] = retain_store_object(w, value);
    return n;
}

static struct astore_object *find_network_object(const struct astore *s, uint32_t id) {
    char key[16];
    snprintf(key, sizeof key, "%" PRIu32, id);
    return map_get(astore_networks(s), key);
}

const Orlop__ViewNetwork *desired_net_find_network(const struct astore *s, uint32_t id) {
    const struct astore_object *o = find_network_object(s, id);
    return o ? o->message : NULL;
}

/* ---- local tasks ---- */

static size_t count_addresses(const struct map *tasks) {
    size_t n = 0;
    const char *key;
    void *value;
    for (size_t i = 0; map_next(tasks, &i, &key, &value);)
        n += ((const struct astore_task *) value)->spec->n_addresses;
    return n;
}

static const char *copy_policy(struct wanted *w, const char *text) {
    if (!*text) return "";
    return strv_add(&w->policies, text) < 0 ? NULL : w->policies.v[w->policies.n - 1];
}

/* A container's own interface limits what it sends (runtime/net/attach.c). A guest could remove such a limit. */
static int add_egress_policy(struct wanted *w, const struct net_local *l,
                             const Orlop__ViewNetwork *n, const Orlop__TaskSpec *task,
                             const char *address6) {
    const Orlop__Service *s = task->spec;
    const char *policy = task->sandbox ? task->sandbox->egress : s ? s->egress : "";
    struct net_egress e = {.task = l->task,
                           .address = l->address,
                           .tenant = copy_policy(w, n->egress),
                           .service = copy_policy(w, policy),
                           .send_bytes = s && microvm_wanted(s) ? n->link_bytes : 0};
    if (!e.tenant || !e.service) return -ENOMEM;
    (void) ipv6_parse(address6, &e.address6);
    return *e.tenant || *e.service || e.send_bytes ? vec_push(&w->egress, e) : 0;
}

static int add_local_task_addresses(struct wanted *w, const struct astore *s,
                                    const struct astore_task *t) {
    if ((t->end && t->end->gone) || astore_task_has_no_room(t)) return 0;
    /* DNS queries use the default route; see prepare_task_links. */
    size_t first = w->n_local, asks = SIZE_MAX;
    for (size_t i = 0; i < t->spec->n_addresses; i++) {
        const Orlop__ViewNetwork *n = desired_net_find_network(s, t->spec->addresses[i]->network);
        if (!n) continue; /* the network was removed, and the task will follow */
        if (n->macvlan) continue;
        if (!n->internal && asks == SIZE_MAX) asks = w->n_local;
        char *id = w->ids[w->n_local];
        snprintf(id, TASK_ID_MAX, "%s", t->spec->task);
        w->local[w->n_local++] =
            (struct net_local){id, t->spec->addresses[i]->address, n->id, n->gateway, false};
        if (add_egress_policy(w, &w->local[w->n_local - 1], n, t->spec,
                              t->spec->addresses[i]->address6) < 0)
            return -ENOMEM;
    }
    if (w->n_local > first) w->local[asks == SIZE_MAX ? first : asks].asks = true;
    return 0;
}

/* ---- published ports ---- */

static int by_pointer(const void *a, const void *b) {
    const Orlop__Port *const *x = a, *const *y = b;
    return ((uintptr_t) *x > (uintptr_t) *y) - ((uintptr_t) *x < (uintptr_t) *y);
}

static int collect_forwarded_ports(struct wanted *w, const struct ports *p) {
    size_t n = 0;
    for (size_t i = 0; i < w->n_services; i++) n += w->services[i]->n_ports;
    if (!n) return 0;
    w->forwarded = mem_array(n, sizeof *w->forwarded);
    if (!w->forwarded) return -ENOMEM;
    for (size_t i = 0; i < w->n_services; i++)
        for (size_t k = 0; k < w->services[i]->n_ports; k++)
            if (ports_forwards(p, w->services[i]->ports[k]))
                w->forwarded[w->n_forwarded++] = w->services[i]->ports[k];
    if (w->n_forwarded) qsort(w->forwarded, w->n_forwarded, sizeof *w->forwarded, by_pointer);
    return 0;
}

bool desired_net_is_port_forwarded(const struct wanted *w, const Orlop__Port *port) {
    return w->n_forwarded &&
           bsearch(&port, w->forwarded, w->n_forwarded, sizeof port, by_pointer) != NULL;
}

/* ---- the desired state ---- */

static void sort_macvlan_last(struct wanted *w, const struct astore *s) {
    for (size_t i = 0; i < w->n_networks; i++) {
        Orlop__ViewNetwork *n = w->networks[i];
        if (n->macvlan) continue;
        w->networks[i] = w->networks[w->n_routed_networks];
        w->networks[w->n_routed_networks++] = n;
    }
    for (size_t i = 0; i < w->n_services; i++) {
        Orlop__ViewService *v = w->services[i];
        const Orlop__ViewNetwork *n = v->vip ? NULL : desired_net_find_network(s, v->network);
        if (n && n->macvlan) continue;
        w->services[i] = w->services[w->n_routed_services];
        w->services[w->n_routed_services++] = v;
    }
}

static struct wanted init_desired_state(const struct astore *s, bool whole) {
    const struct astore_info *i = astore_info(s);
    return (struct wanted){.idx = i->idx,
                           .whole = whole,
                           .pools = i->pools,
                           .own = {i->number, i->address},
                           .nat = i->nat};
}

int desired_net_build_full(struct wanted *ret, const struct astore *s, const struct ports *p) {
    const struct map *networks = astore_networks(s), *services = astore_services(s);
    const struct map *peers = astore_peers(s);
    size_t addresses = count_addresses(astore_tasks(s));
    const char *key;
    void *value;
    *ret = init_desired_state(s, true);
    ret->ports = true;
    ret->networks = mem_array(map_len(networks), sizeof *ret->networks);
    ret->services = mem_array(map_len(services), sizeof *ret->services);
    ret->peers = mem_array(map_len(peers), sizeof *ret->peers);
    ret->local = mem_array(addresses, sizeof *ret->local);
    ret->ids = mem_array(addresses, sizeof *ret->ids);
    ret->held =
        mem_array(map_len(networks) + map_len(services) + map_len(peers), sizeof *ret->held);
    if (!ret->networks || !ret->services || !ret->peers || !ret->local || !ret->ids || !ret->held)
        return -ENOMEM;
    ret->n_networks = retain_all_store_objects(ret, networks, (void **) ret->networks);
    ret->n_services = retain_all_store_objects(ret, services, (void **) ret->services);
    ret->n_peers = retain_all_store_objects(ret, peers, (void **) ret->peers);
    sort_macvlan_last(ret, s);
    for (size_t i = 0; map_next(astore_tasks(s), &i, &key, &value);)
        if (add_local_task_addresses(ret, s, value) < 0) return -ENOMEM;
    return collect_forwarded_ports(ret, p);
}

/* Adds the changed services that still exist, and the IDs of the deleted ones. */
static void add_services(struct wanted *w, const struct astore *s, const struct store_changes *c) {
    for (size_t i = 0; i < c->n_services; i++) {
        char key[24];
        snprintf(key, sizeof key, "%" PRIu64, c->services[i]);
        struct astore_object *o = map_get(astore_services(s), key);
        if (o)
            w->services[w->n_services++] = retain_store_object(w, o);
        else
            w->services_gone[w->n_services_gone++] = c->services[i];
    }
}

/* They all exist, because the removal of a network is not a delta. */
static void add_rerouted_networks(struct wanted *w, const struct astore *s,
                                  const struct store_changes *c) {
    for (size_t i = 0; i < c->n_rerouted; i++)
        w->networks[w->n_networks++] =
            retain_store_object(w, find_network_object(s, c->rerouted[i]));
    if (w->n_networks)
        w->n_peers = retain_all_store_objects(w, astore_peers(s), (void **) w->peers);
}

int desired_net_build_incremental(struct wanted *ret, const struct astore *s, const struct ports *p,
                                  const struct store_changes *c) {
    *ret = init_desired_state(s, false);
    size_t n_peers = c->n_rerouted ? map_len(astore_peers(s)) : 0;
    ret->ports = c->ports;
    ret->networks = mem_array(c->n_rerouted, sizeof *ret->networks);
    ret->peers = mem_array(n_peers, sizeof *ret->peers);
    ret->services = mem_array(c->n_services, sizeof *ret->services);
    ret->services_gone = mem_array(c->n_services, sizeof *ret->services_gone);
    ret->held = mem_array(c->n_services + c->n_rerouted + n_peers, sizeof *ret->held);
    ret->addresses = mem_dup(c->addresses, c->n_addresses * sizeof *c->addresses);
    ret->n_addresses = c->n_addresses;
    ret->local = mem_array(c->n_addresses, sizeof *ret->local);
    ret->ids = mem_array(c->n_addresses, sizeof *ret->ids);
    if (!ret->services || !ret->services_gone || !ret->held || !ret->addresses || !ret->local ||
        !ret->ids || !ret->networks || !ret->peers)
        return -ENOMEM;
    add_rerouted_networks(ret, s, c);
    add_services(ret, s, c);
    sort_macvlan_last(ret, s);
    for (size_t i = 0; i < c->tasks.n; i++) {
        const struct astore_task *t = astore_task(s, c->tasks.v[i]);
        if (t && add_local_task_addresses(ret, s, t) < 0) return -ENOMEM;
    }
    return collect_forwarded_ports(ret, p);
}

void desired_net_fini(struct wanted *w) {
    for (size_t i = 0; i < w->n_held; i++) astore_release(w->held[i]);
    mem_free(w->networks);
    mem_free(w->services);
    mem_free(w->peers);
    mem_free(w->local);
    mem_free(w->ids);
    mem_free(w->egress.v);
    strv_fini(&w->policies);
    mem_free(w->services_gone);
    mem_free(w->addresses);
    mem_free(w->forwarded);
    mem_free(w->held);
    arena_fini(&w->avoided);
    *w = (struct wanted){0};
}
