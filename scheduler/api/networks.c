// SPDX-License-Identifier: Apache-2.0
/* Handlers that create, remove and list networks. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "write.h"

static Orlop__NetworkContainer *describe_container(struct arena *a, const struct task *t,
                                                   uint32_t address) {
    char name[STATE_NAME_MAX], text[STR_IPV4_MAX], id[STATE_CONTAINER_MAX];
    Orlop__NetworkContainer *m = pb_new(a, network_container);
    if (!m) return NULL;
    m->name = arena_strdup(a, state_task_name(t, name));
    m->task = t->id;
    m->container = arena_strdup(a, task_container(t, id));
    m->address = arena_strdup(a, str_from_ipv4(address, text));
    return m->name && m->container && m->address ? m : NULL;
}

static int add_containers(const struct state *s, struct arena *a, const struct network *n,
                          const struct app *only, Orlop__NetworkInfo *m) {
    m->containers = arena_alloc(a, (n->n_users + 1) * sizeof *m->containers);
    if (!m->containers) return -ENOMEM;
    map_each (const struct task, t, &s->tasks) {
        if (only && t->service->app != only) continue;
        for (size_t k = 0; t->holds && k < t->n_addresses; k++) {
            if (t->addresses[k].network != n->id) continue;
            Orlop__NetworkContainer *c = describe_container(a, t, t->addresses[k].address);
            if (!c || !(c->address6 = net_ipv6_task_address(s, t, k, a))) return -ENOMEM;
            m->containers[m->n_containers++] = c;
        }
    }
    return 0;
}

static int add_apps(const struct state *s, struct arena *a, const struct network *n,
                    const struct app *only, Orlop__NetworkInfo *m) {
    m->apps = arena_alloc(a, (map_len(&s->apps) + 1) * sizeof *m->apps);
    if (!m->apps) return -ENOMEM;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        if ((!only || value == only) && net_is_used(n, value))
            m->apps[m->n_apps++] = tenant_bare(((const struct app *) value)->name);
    return 0;
}

static Orlop__NetworkInfo *describe_network(const struct state *s, struct arena *a,
                                            const struct network *n, const struct app *only,
                                            bool whole) {
    char address[STR_IPV4_MAX], subnet[STR_IPV4_MAX + 4];
    Orlop__NetworkInfo *m = pb_new(a, network_info);
    if (!m) return NULL;
    m->name = n->name;
    if (n->app) m->app = tenant_bare(n->app->name);
    snprintf(subnet, sizeof subnet, "%s/%u", str_from_ipv4(n->subnet, address), n->prefix_len);
    m->subnet = arena_strdup(a, subnet);
    m->gateway = arena_strdup(a, str_from_ipv4(n->gateway, address));
    m->internal = n->internal;
    m->macvlan = n->macvlan;
    if (n->ipv6) m->ipv6 = n->ipv6->config;
    m->created_unix_ms = n->created_ms;
    const Orlop__Network *def = net_definition(n);
    if (def) {
        m->ip_range = def->ip_range;
        m->aux_addresses = def->aux_addresses;
        m->n_aux_addresses = def->n_aux_addresses;
        m->labels = def->labels;
        m->n_labels = def->n_labels;
    }
    if (!m->subnet || !m->gateway || add_apps(s, a, n, only, m) < 0) return NULL;
    return whole && add_containers(s, a, n, only, m) < 0 ? NULL : m;
}

static int by_name(const void *a, const void *b) {
    const Orlop__NetworkInfo *const *x = a, *const *y = b;
    return strcmp((*x)->name, (*y)->name);
}

/* Containers are only listed if the request names one network. */
void api__network_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__NetworkListRequest *r = (const void *) req;
    struct arena a;
    arena_init(&a, API_BUDGET_BYTES);
    Orlop__NetworkListAnswer m = ORLOP__NETWORK_LIST_ANSWER__INIT;
    m.networks = arena_alloc(&a, (s->state.networks.n + 1) * sizeof(void *));
    bool ok = m.networks != NULL;
    const struct app *only = state_app(&s->state, r->of_app);
    list_each_entry (const struct network, n, &s->state.networks_changed, changed) {
        if (!ok || n->retired || !str_eq(r->tenant, n->tenant)) continue;
        if (*r->name && !str_eq(r->name, n->name)) continue;
        if (*r->of_app && !(only && net_is_used(n, only))) continue;
        m.networks[m.n_networks] = describe_network(&s->state, &a, n, only, *r->name);
        ok = m.networks[m.n_networks++] != NULL;
    }
    if (ok) qsort(m.networks, m.n_networks, sizeof *m.networks, by_name);
    if (!ok)
        bus_fail(stream, -ENOMEM, "out of memory");
    else if (*r->name && !m.n_networks)
        bus_fail(stream, -ENOENT, "network %.200s not found", r->name);
    else
        bus_respond_pb(stream, &m.base);
    arena_fini(&a);
}
