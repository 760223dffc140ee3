// SPDX-License-Identifier: Apache-2.0
#include "proto/model/ipv6.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/value.h"

enum { POOLED_IPV4_LEN = 16 /* a subnet from the IPv4 pool can grow to this */ };

static const struct cidr pool = {{0xfd, 0x6f, 0x72, 0x6c, 0x6f, 0x70}, 48, true};

static void or_bits(struct cidr *c, size_t last_byte, uint32_t bits) {
    for (size_t i = 0; i < sizeof bits; i++) c->bytes[last_byte - i] |= (uint8_t) (bits >> 8 * i);
}

static struct cidr host_address_in_range(struct cidr range, uint32_t host) {
    or_bits(&range, 15, host);
    range.prefix_len = 128;
    return range;
}

uint32_t ipv6_low_bits(const struct cidr *address) {
    uint32_t bits = 0;
    for (size_t i = 12; i < 16; i++) bits = bits << 8 | address->bytes[i];
    return bits;
}

bool ipv6_parse(const char *text, struct cidr *ret) {
    return text && strchr(text, ':') && !strchr(text, '/') && cidr_parse(text, ret);
}

static bool parse_range(const char *text, struct cidr *ret) {
    return cidr_parse(text, ret) && ret->v6 && !cidr_has_host_bits(ret);
}

/* The all-zeros host address is the routers' anycast address. */
static bool is_usable_host_address(const struct cidr *subnet, const struct cidr *address) {
    return cidr_contains(subnet, address) &&
           memcmp(subnet->bytes, address->bytes, sizeof address->bytes) != 0;
}

static int parse_config(const Orlop__Ipv6Config *c, struct ipv6_network *n, struct err *err) {
    if (!parse_range(c->subnet, &n->subnet))
        return err_say(err, -EINVAL,
                       "\"%.60s\" is not an IPv6 subnet without host bits, such as fd00:1::/64",
                       c->subnet);
    n->range = n->subnet;
    n->gateway = host_address_in_range(n->subnet, 1);
    if (*c->ip_range &&
        !(parse_range(c->ip_range, &n->range) && cidr_contains(&n->subnet, &n->range)))
        return err_say(err, -EINVAL, "ip_range \"%.60s\" is not within %s", c->ip_range, c->subnet);
    if (*c->gateway &&
        !(ipv6_parse(c->gateway, &n->gateway) && is_usable_host_address(&n->subnet, &n->gateway)))
        return err_say(err, -EINVAL, "gateway \"%.60s\" is not a host address in %s", c->gateway,
                       c->subnet);
    return 0;
}

bool ipv6_network_parse(const Orlop__Ipv6Config *c, struct ipv6_network *ret) {
    return c && parse_config(c, ret, NULL) == 0;
}

/* --- the pool --- */

bool ipv6_overlaps_pool(const struct cidr *c) {
    return cidr_overlaps(&pool, c);
}

struct cidr ipv6_pool_subnet(uint32_t network) {
    struct cidr c = pool;
    or_bits(&c, 7, network & 0xffff);
    c.prefix_len = 64;
    return c;
}

static struct cidr reserved_range(uint32_t number) {
    struct cidr c = ipv6_pool_subnet(0xffff);
    or_bits(&c, 11, number);
    c.prefix_len = IPV6_EMBEDDING_LEN;
    return c;
}

struct cidr ipv6_vip_range(uint32_t network) {
    return reserved_range(network & 0xffff);
}

struct cidr ipv6_vip(uint32_t network, uint32_t vip) {
    return host_address_in_range(ipv6_vip_range(network), vip);
}

struct cidr ipv6_of_node(uint32_t number) {
    return host_address_in_range(reserved_range(0x10000), number);
}

/* --- automatic addresses --- */

static uint32_t embedded_ipv4_mask(const struct ipv6_network *n) {
    unsigned bits = 128u - n->range.prefix_len;
    return bits < 32 ? (1u << bits) - 1 : UINT32_MAX;
}

struct cidr ipv6_derive_from_ipv4(const struct ipv6_network *n, uint32_t ipv4) {
    return host_address_in_range(n->range, ipv4 & embedded_ipv4_mask(n));
}

uint32_t ipv6_recover_ipv4(const struct ipv6_network *n, uint32_t subnet, uint32_t prefix_len,
                           const struct cidr *address) {
    uint32_t mask = embedded_ipv4_mask(n),
             ipv4 = (subnet & ~mask) | (ipv6_low_bits(address) & mask);
    const struct cidr automatic = ipv6_derive_from_ipv4(n, ipv4);
    return cidr_compare(&automatic, address) == 0 &&
                   value_subnets_overlap(subnet, prefix_len, ipv4, 32)
               ? ipv4
               : 0;
}

/* --- validation --- */

static int check_subnet(const Orlop__Network *def, const struct ipv6_network *n, struct err *err) {
    static const struct cidr global = {{0x20}, 3, true}, unique_local = {{0xfc}, 7, true};
    const Orlop__Ipv6Config *c = def->ipv6;
    uint32_t ipv4, ipv4_len;
    if (!strchr(c->subnet, '/'))
        return err_say(err, -EINVAL, "subnet %s needs a prefix length, such as /64", c->subnet);
    if (!cidr_contains(&global, &n->subnet) && !cidr_contains(&unique_local, &n->subnet))
        return err_say(err, -EINVAL, "subnet %s is not within 2000::/3 or fc00::/7", c->subnet);
    if (ipv6_overlaps_pool(&n->subnet))
        return err_say(err, -EINVAL, "subnet %s overlaps Orlop's own pool, " IPV6_POOL, c->subnet);
    if (str_to_cidr4(def->subnet, &ipv4, &ipv4_len) < 0) ipv4_len = POOLED_IPV4_LEN;
    if (n->range.prefix_len > IPV6_EMBEDDING_LEN + ipv4_len)
        return err_say(err, -EINVAL,
                       "%s has fewer addresses than the IPv4 subnet: use a /%u or larger, or set a "
                       "smaller IPv4 subnet",
                       *c->ip_range ? c->ip_range : c->subnet, IPV6_EMBEDDING_LEN + ipv4_len);
    return 0;
}

int ipv6_check_network(const Orlop__Network *def, struct err *err) {
    const Orlop__Ipv6Config *c = def->ipv6;
    struct ipv6_network n = {0};
    struct cidr aux;
    if (def->macvlan) return err_say(err, -EINVAL, "IPv6 is not supported with macvlan");
    if (def->mtu && def->mtu < IPV6_LINK_MTU_MIN)
        return err_say(err, -EINVAL, "IPv6 needs an MTU of at least %d", IPV6_LINK_MTU_MIN);
    if (!*c->subnet && (*c->gateway || *c->ip_range || c->n_aux_addresses))
        return err_say(err, -EINVAL,
                       "an IPv6 gateway, ip_range or aux address needs an IPv6 subnet");
    if (!*c->subnet) return 0;
    if (c->n_aux_addresses > CHECK_AUX_MAX)
        return err_say(err, -EINVAL, "%zu aux_addresses; at most %d", c->n_aux_addresses,
                       CHECK_AUX_MAX);
    int r = parse_config(c, &n, err);
    for (size_t i = 0; r == 0 && i < c->n_aux_addresses; i++)
        if (!ipv6_parse(c->aux_addresses[i], &aux) || !cidr_contains(&n.subnet, &aux))
            r = err_say(err, -EINVAL, "aux address \"%.60s\" is not in %s", c->aux_addresses[i],
                        c->subnet);
    return r < 0 ? r : check_subnet(def, &n, err);
}

int ipv6_check_static(const Orlop__Ipv6Config *c, const char *text, struct err *err) {
    struct ipv6_network n = {0};
    struct cidr address, aux;
    if (!ipv6_network_parse(c, &n) || ipv6_overlaps_pool(&n.subnet))
        return err_say(err, -EINVAL,
                       "ipv6_address needs a network with enable_ipv6 and an IPv6 subnet");
    if (!ipv6_parse(text, &address) || !is_usable_host_address(&n.subnet, &address))
        return err_say(err, -EINVAL, "ipv6_address %.60s is not a usable address in %s", text,
                       c->subnet);
    if (cidr_compare(&address, &n.gateway) == 0)
        return err_say(err, -EINVAL, "ipv6_address %.60s is the gateway of %s", text, c->subnet);
    for (size_t i = 0; i < c->n_aux_addresses; i++)
        if (ipv6_parse(c->aux_addresses[i], &aux) && cidr_compare(&aux, &address) == 0)
            return err_say(err, -EINVAL, "ipv6_address %s is one of the aux_addresses", text);
    return 0;
}
