// SPDX-License-Identifier: Apache-2.0
#include "net_ipv6.h"

#include <errno.h>
#include <stdlib.h>

#include "blocks.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/changes.h"

static char *cidr_to_arena_string(struct arena *a, const struct cidr *c) {
    char text[CIDR_TEXT_MAX];
    return arena_strdup(a, cidr_text(c, text));
}

/* --- networks --- */

int net_ipv6_init(struct network *n, const Orlop__Ipv6Config *config) {
    if (!config) return 0;
    struct net_ipv6 *v6 = n->ipv6 = mem_zalloc(sizeof *v6);
    if (!v6) return -ENOMEM;
    arena_init(&v6->arena, SPEC_BUDGET_BYTES);
    Orlop__Ipv6Config *c = v6->config = arena_copy(&v6->arena, &config->base);
    v6->aux = arena_alloc(&v6->arena, (config->n_aux_addresses + 1) * sizeof *v6->aux);
    if (!c || !v6->aux) return -ENOMEM;
    const struct cidr pooled = ipv6_pool_subnet(n->id);
    if (!*c->subnet && !(c->subnet = cidr_to_arena_string(&v6->arena, &pooled))) return -ENOMEM;
    if (!ipv6_network_parse(c, &v6->parsed)) return -EINVAL;
    for (size_t i = 0; i < c->n_aux_addresses; i++)
        if (!ipv6_parse(c->aux_addresses[i], &v6->aux[i])) return -EINVAL;
    qsort(v6->aux, c->n_aux_addresses, sizeof *v6->aux, cidr_compare);
    c->gateway = cidr_to_arena_string(&v6->arena, &v6->parsed.gateway);
    return c->gateway ? 0 : -ENOMEM;
}

void net_ipv6_free(struct net_ipv6 *v6) {
    if (!v6) return;
    arena_fini(&v6->arena);
    mem_free(v6->statics.v);
    mem_free(v6);
}

static bool is_aux(const struct net_ipv6 *v6, const struct cidr *address) {
    return bsearch(address, v6->aux, v6->config->n_aux_addresses, sizeof *address, cidr_compare);
}

bool net_ipv6_is_compatible(const struct network *n, const Orlop__Ipv6Config *config) {
    struct ipv6_network wanted;
    struct cidr aux;
    if (!n->ipv6 || !config) return !n->ipv6 && !config;
    if (!ipv6_network_parse(config, &wanted)) return ipv6_overlaps_pool(&n->ipv6->parsed.subnet);
    for (size_t i = 0; i < config->n_aux_addresses; i++)
        if (!ipv6_parse(config->aux_addresses[i], &aux) || !is_aux(n->ipv6, &aux)) return false;
    return config->n_aux_addresses == n->ipv6->config->n_aux_addresses &&
           memcmp(&wanted, &n->ipv6->parsed, sizeof wanted) == 0;
}

/* --- addresses --- */

/* Returns the IPv4 address of the task that has the static ADDRESS, or 0. */
static uint32_t static_holder(const struct net_ipv6 *v6, const struct cidr *address) {
    for (size_t i = 0; i < v6->statics.n; i++)
        if (cidr_compare(&v6->statics.v[i].address, address) == 0) return v6->statics.v[i].ipv4;
    return 0;
}

static struct ipv6_static *static_of(const struct net_ipv6 *v6, uint32_t ipv4) {
    for (size_t i = 0; v6 && i < v6->statics.n; i++)
        if (v6->statics.v[i].ipv4 == ipv4) return &v6->statics.v[i];
    return NULL;
}

bool net_ipv6_automatic_is_free(const struct network *n, uint32_t ipv4) {
    if (!n->ipv6) return true;
    const struct cidr address = ipv6_derive_from_ipv4(&n->ipv6->parsed, ipv4);
    return cidr_compare(&address, &n->ipv6->parsed.gateway) != 0 && !is_aux(n->ipv6, &address) &&
           !static_holder(n->ipv6, &address);
}

uint32_t net_ipv6_automatic_to_ipv4(const struct network *n, const char *text) {
    struct cidr address;
    if (!n->ipv6 || !ipv6_parse(text, &address)) return 0;
    return ipv6_recover_ipv4(&n->ipv6->parsed, n->subnet, n->prefix_len, &address);
}

int net_ipv6_check_free(const struct network *n, uint32_t ipv4, const Orlop__ServiceNetwork *use,
                        struct err *why) {
    struct cidr address;
    if (!ipv6_parse(use->ipv6_address, &address))
        return net_ipv6_automatic_is_free(n, ipv4)
                   ? 0
                   : err_say(
                         why, -EADDRINUSE,
                         "the automatic IPv6 address in network %s is in use: set an ipv6_address",
                         n->name);
    if (!n->ipv6) return err_say(why, -EINVAL, "network %s has no IPv6", n->name);
    uint32_t owner = net_ipv6_automatic_to_ipv4(n, use->ipv6_address);
    if (static_holder(n->ipv6, &address) ||
        (owner && blocks_holder(n, owner) && !static_of(n->ipv6, owner)))
        return err_say(why, -EADDRINUSE, "address %s is in use", use->ipv6_address);
    return ipv6_check_static(n->ipv6->config, use->ipv6_address, why);
}

int net_ipv6_reserve_static(struct state *s, struct network *n, uint32_t ipv4,
                            const Orlop__ServiceNetwork *use) {
    struct ipv6_static held = {.ipv4 = ipv4};
    if (!n->ipv6 || !ipv6_parse(use->ipv6_address, &held.address)) return 0;
    state__touch_network(s, n);
    return vec_push(&n->ipv6->statics, held);
}

void net_ipv6_release(struct state *s, struct network *n, uint32_t ipv4) {
    struct ipv6_static *held = static_of(n->ipv6, ipv4);
    if (!held) return;
    *held = n->ipv6->statics.v[--n->ipv6->statics.n];
    state__touch_network(s, n);
}

bool net_ipv6_matches_static_setting(const struct network *n, uint32_t ipv4,
                                     const Orlop__ServiceNetwork *use) {
    struct cidr address;
    if (!ipv6_parse(use->ipv6_address, &address)) return !static_of(n->ipv6, ipv4);
    return n->ipv6 && static_holder(n->ipv6, &address) == ipv4;
}

/* --- messages --- */

const char *net_ipv6_task_address(const struct state *s, const struct task *t, size_t i,
                                  struct arena *a) {
    const struct network *n = state_network(s, t->addresses[i].network);
    const Orlop__Service *def = t->def->def;
    if (!n || !n->ipv6) return "";
    struct cidr address = ipv6_derive_from_ipv4(&n->ipv6->parsed, t->addresses[i].address);
    if (i < def->n_networks) (void) ipv6_parse(def->networks[i]->ipv6_address, &address);
    return cidr_to_arena_string(a, &address);
}

Orlop__TaskAddress **net_ipv6_task_addresses(const struct state *s, const struct task *t,
                                             struct arena *a) {
    Orlop__TaskAddress **v = task_addresses_to_messages(t, a);
    for (size_t i = 0; v && i < t->n_addresses; i++)
        if (!(v[i]->address6 = net_ipv6_task_address(s, t, i, a))) return NULL;
    return v;
}

int net_ipv6_fill_view(const struct network *n, struct arena *a, Orlop__ViewNetwork *out) {
    if (!n->ipv6) return 0;
    size_t count = n->ipv6->statics.n;
    Orlop__TaskAddress *v = arena_alloc(a, (count + 1) * sizeof *v);
    out->ipv6 = n->ipv6->config;
    out->static_ipv6 = arena_alloc(a, (count + 1) * sizeof *out->static_ipv6);
    if (!v || !out->static_ipv6) return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        orlop__task_address__init(&v[i]);
        v[i].address = n->ipv6->statics.v[i].ipv4;
        v[i].address6 = cidr_to_arena_string(a, &n->ipv6->statics.v[i].address);
        if (!v[i].address6) return -ENOMEM;
        out->static_ipv6[out->n_static_ipv6++] = &v[i];
    }
    return 0;
}
