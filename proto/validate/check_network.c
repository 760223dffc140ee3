// SPDX-License-Identifier: Apache-2.0
/* Validates a service's ports and networks. */
#include "check_service.h"

#include <errno.h>
#include <stdio.h>

#include "check.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/ipv6.h"
#include "proto/model/value.h"

static bool is_protocol(Orlop__Port__Protocol p) {
    return p == ORLOP__PORT__PROTOCOL__TCP || p == ORLOP__PORT__PROTOCOL__UDP;
}

/* FIRST is the index of the first replica's port. Those of the other replicas follow it. */
static int check_port_range(const Orlop__Service *s, size_t first, struct err *err) {
    const Orlop__Port *p = s->ports[first];
    uint32_t n = 0;
    if (p->first < 1 || p->last > 65535 || p->last < p->first)
        return err_say(err, -EINVAL, "port %u: invalid range %u to %u", p->target, p->first,
                       p->last);
    while (first + n < s->n_ports && s->ports[first + n]->slot == n + 1) n++;
    if (p->slot > 1 || n >= s->replicas) return 0;
    return err_say(err, -EINVAL, "port %u: %u to %u has ports for %u replicas, not for %u",
                   p->target, p->first, p->last, n, s->replicas);
}

int check__ports(const Orlop__Service *s, struct err *err) {
    for (size_t i = 0; i < s->n_ports; i++) {
        const Orlop__Port *p = s->ports[i];
        int range = p->slot ? check_port_range(s, i, err) : 0;
        if (range < 0) return range;
        if (!is_protocol(p->protocol))
            return err_say(err, -EINVAL, "port %u: unknown protocol %d", p->target,
                           (int) p->protocol);
        if (p->target < 1 || p->target > 65535)
            return err_say(err, -EINVAL, "port %u is not between 1 and 65535", p->target);
        if (p->published > 65535)
            return err_say(err, -EINVAL, "published port %u is not between 1 and 65535",
                           p->published);
        int r = check__unless_empty(p->host_ip, value_address, err);
        if (r < 0) return err_wrap(err, r, "port %u", p->target);
    }
    for (size_t i = 0; i < s->n_expose; i++)
        if (!is_protocol(s->expose[i]->protocol) || s->expose[i]->port < 1 ||
            s->expose[i]->port > 65535)
            return err_say(err, -EINVAL, "exposed port %u is not between 1 and 65535",
                           s->expose[i]->port);
    return 0;
}

int check__no_reserved_ports(const Orlop__Service *s, struct err *err) {
    for (size_t i = 0; i < s->n_ports; i++) {
        /* A range is rejected only if all of its ports are reserved. */
        const Orlop__Port *p = s->ports[i];
        uint32_t first = p->slot ? p->first : p->published, last = p->slot ? p->last : first;
        if (default_is_own_port(first) && default_is_own_port(last))
            return err_say(
                err, -EINVAL,
                "port %u cannot be published: ports %d to %d are reserved for cluster traffic",
                first, DEFAULT_PORT, DEFAULT_WIREGUARD_PORT);
    }
    return 0;
}

static int check_static_ipv4(const Orlop__Service *s, const Orlop__ServiceNetwork *n,
                             const Orlop__Network *def, struct err *err) {
    uint32_t address, subnet, prefix_len;
    if (!*n->ipv4_address) return 0;
    int r = value_ipv4(n->ipv4_address, err);
    if (r < 0 || str_to_ipv4(n->ipv4_address, &address) < 0)
        return err_wrap(err, r, "ipv4_address");
    if (s->replicas > 1)
        return err_say(err, -EINVAL, "ipv4_address allows only one replica, not %u", s->replicas);
    if (def->external) return 0; /* its subnet is another app's */
    if (!*def->subnet || str_to_cidr4(def->subnet, &subnet, &prefix_len) < 0)
        return err_say(err, -EINVAL, "ipv4_address needs a network with a subnet; %s has none",
                       def->key);
    uint32_t hosts = UINT32_MAX >> prefix_len, host = address & hosts, gateway;
    if (str_to_ipv4(def->gateway, &gateway) < 0) gateway = subnet + 1;
    if ((address & ~hosts) != subnet || host == 0 || host == hosts || address == gateway)
        return err_say(err, -EINVAL, "ipv4_address %s is not a usable address in %s",
                       n->ipv4_address, def->subnet);
    for (size_t i = 0; i < def->n_aux_addresses; i++)
        if (str_eq(def->aux_addresses[i], n->ipv4_address))
            return err_say(err, -EINVAL, "ipv4_address %s is one of the aux_addresses of %s",
                           n->ipv4_address, def->key);
    return 0;
}

static int check_static_ipv6(const Orlop__Service *s, const Orlop__ServiceNetwork *n,
                             const Orlop__Network *def, struct err *err) {
    struct cidr address;
    if (!*n->ipv6_address) return 0;
    if (!ipv6_parse(n->ipv6_address, &address))
        return err_say(err, -EINVAL, "ipv6_address: \"%.80s\" is not an IPv6 address",
                       n->ipv6_address);
    if (s->replicas > 1)
        return err_say(err, -EINVAL, "ipv6_address allows only one replica, not %u", s->replicas);
    return def->external ? 0 : ipv6_check_static(def->ipv6, n->ipv6_address, err);
}

/* The interface name that the agent uses for the network at index PLACE. */
static const char *interface_of(const Orlop__Service *s, size_t place, char buf[static 16]) {
    if (*s->networks[place]->interface_name) return s->networks[place]->interface_name;
    snprintf(buf, 16, "eth%zu", place % 1000);
    return buf;
}

static int check_mac_and_interface_name(const Orlop__Service *s, size_t place, struct err *err) {
    const Orlop__ServiceNetwork *n = s->networks[place];
    char buf[16], other[16];
    const char *own = interface_of(s, place, buf);
    int r = check__unless_empty(n->mac_address, value_mac, err);
    if (r < 0) return err_wrap(err, r, "mac_address");
    r = check__unless_empty(n->interface_name, value_interface, err);
    if (r < 0) return err_wrap(err, r, "interface_name");
    for (size_t i = 0; i < place; i++)
        if (str_eq(own, interface_of(s, i, other)))
            return err_say(err, -EINVAL, "interface %s is assigned to both networks %s and %s", own,
                           s->networks[i]->network, n->network);
    return 0;
}

int check__networks(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    bool outside = false;
    if (s->n_networks > LIMIT_NETWORKS)
        return err_say(err, -EINVAL, "it is in %zu networks; at most %d", s->n_networks,
                       LIMIT_NETWORKS);
    for (size_t i = 0; i < s->n_networks; i++) {
        const Orlop__ServiceNetwork *n = s->networks[i];
        const Orlop__Network *def = map_get(&refs->networks, n->network);
        if (!def) return err_say(err, -EINVAL, "network %s is not defined", n->network);
        for (size_t k = 0; k < i; k++)
            if (str_eq(s->networks[k]->network, n->network))
                return err_say(err, -EINVAL, "network %s is listed twice", n->network);
        int r = check__at_most(n->n_aliases, "aliases", err);
        for (size_t k = 0; k < n->n_aliases && !r; k++) r = value_alias(n->aliases[k], err);
        if (!r) r = check_static_ipv4(s, n, def, err);
        if (!r) r = check_static_ipv6(s, n, def, err);
        if (!r) r = check_mac_and_interface_name(s, i, err);
        if (r < 0) return r;
        outside |= !def->internal;
    }
    if (s->n_ports && s->n_networks && !outside)
        return err_say(err, -EINVAL, "it publishes ports, but all of its networks are internal");
    return 0;
}
