// SPDX-License-Identifier: Apache-2.0
#include "node_path.h"

#include <stdio.h>

#include "defaults.h"

enum { SITE_PREFIX_LEN = 16 }; /* the usual size of a cloud's private network */

struct node_nat node_nat_from_pb(const Orlop__NodeNat *m) {
    if (!m) return (struct node_nat){0};
    uint32_t port = m->port ? m->port : DEFAULT_WIREGUARD_PORT;
    return (struct node_nat){m->address, m->address ? port : 0, m->shares_address != 0};
}

Orlop__NodeNat *node_nat_to_pb(const struct node_nat *nat, Orlop__NodeNat *m) {
    orlop__node_nat__init(m);
    m->address = nat->address;
    m->port = nat->port;
    m->shares_address = nat->shares_address != 0;
    return nat->address || nat->shares_address ? m : NULL;
}

bool node_nat_is_valid(uint32_t address, uint32_t port) {
    uint32_t first = address >> 24;
    bool link_local = address >> 16 == 0xa9fe;
    return first != 0 && first != 127 && first < 224 && !link_local && port <= UINT16_MAX;
}

static struct host_ip ip_of(uint32_t v4, const ProtobufCBinaryData *v6) {
    struct host_ip ip = {.v4 = v4};
    if (v6->len == sizeof ip.v6) memcpy(ip.v6, v6->data, sizeof ip.v6);
    return ip;
}

struct path_end path_end_of_inventory(const char *name, const Orlop__Inventory *inv) {
    return (struct path_end){name, ip_of(inv->address, &inv->address6), node_nat_from_pb(inv->nat),
                             inv->wireguard_key.len > 0};
}

struct path_end path_end_of_peer(const Orlop__ViewPeer *p) {
    return (struct path_end){p->node, ip_of(p->address, &p->address6), node_nat_from_pb(p->nat),
                             p->wireguard_key.len > 0};
}

bool node_path_prefers_public(const struct path_end *from, const struct path_end *to) {
    if (!to->nat.address || to->nat.address == from->nat.address) return false;
    uint32_t difference = from->address.v4 ^ to->address.v4;
    return difference == 0 || difference >> (32 - SITE_PREFIX_LEN) != 0;
}

static bool is_encrypted(const struct path_end *a, const struct path_end *b) {
    return a->wireguard && b->wireguard;
}

static const char *format_endpoint(const struct path_end *to, bool encrypted, bool public,
                                   char ret[static NODE_PATH_ENDPOINT_MAX]) {
    char text[HOST_IP_MAX];
    struct host_ip ip = public ? (struct host_ip){.v4 = to->nat.address} : to->address;
    unsigned port = encrypted ? DEFAULT_WIREGUARD_PORT : DEFAULT_OVERLAY_PORT;
    *ret = 0;
    if (host_is_known(&to->address))
        snprintf(ret, NODE_PATH_ENDPOINT_MAX, host_is_v6(&ip) ? "[%s]:%u" : "%s:%u",
                 host_from_ip(&ip, text), public ? to->nat.port : port);
    return ret;
}

const char *node_path_endpoint(const struct path_end *from, const struct path_end *to,
                               char ret[static NODE_PATH_ENDPOINT_MAX]) {
    bool encrypted = is_encrypted(from, to);
    return format_endpoint(to, encrypted, encrypted && node_path_prefers_public(from, to), ret);
}

static const struct path_end *find_end_without_address(const struct path_end *a,
                                                       const struct path_end *b) {
    return !host_is_known(&a->address) ? a : !host_is_known(&b->address) ? b : NULL;
}

const char *node_path_describe_fault(const struct path_end *from, const struct path_end *to,
                                     const Orlop__PathFault *fault,
                                     char ret[static NODE_PATH_TEXT_MAX]) {
    char own[NODE_PATH_ENDPOINT_MAX], public[NODE_PATH_ENDPOINT_MAX] = "";
    char target[3 * NODE_PATH_ENDPOINT_MAX + 32];
    const struct path_end *unknown = find_end_without_address(from, to);
    bool encrypted = is_encrypted(from, to);
    if (encrypted && to->nat.address) format_endpoint(to, true, true, public);
    snprintf(target, sizeof target, "node %.64s at %s%s%s (UDP)", to->name, public,
             *public ? " or " : "", format_endpoint(to, encrypted, false, own));
    if (unknown)
        snprintf(
            ret, NODE_PATH_TEXT_MAX,
            "node %.64s cannot reach node %.64s: the address of %.64s is unknown or belongs to "
            "another node",
            from->name, to->name, unknown->name);
    else if (fault->kind == ORLOP__PATH_FAULT__KIND__MTU)
        snprintf(ret, NODE_PATH_TEXT_MAX,
                 "packets of %u bytes are lost between node %.64s and %s, but small packets arrive",
                 fault->bytes, from->name, target);
    else
        snprintf(ret, NODE_PATH_TEXT_MAX, "node %.64s cannot reach %s%s", from->name, target,
                 fault->kind == ORLOP__PATH_FAULT__KIND__ONE_WAY
                     ? ", but the opposite direction works"
                     : "");
    return ret;
}

const char *node_path_remedy(const struct path_end *from, const struct path_end *to,
                             const Orlop__PathFault *fault) {
    bool across_nat = from->nat.address != to->nat.address;
    if (find_end_without_address(from, to))
        return "give each node its own IP address; equal addresses at different sites need "
               "WireGuard and this release on all nodes";
    if (host_is_v6(&from->address) != host_is_v6(&to->address))
        return "use either IPv4 or IPv6 on all nodes";
    if (fault->kind == ORLOP__PATH_FAULT__KIND__MTU)
        return "set the MTU of both nodes' network interfaces to that of the network between them";
    if (across_nat && !is_encrypted(from, to))
        return "crossing NAT needs WireGuard in both kernels: install it, or connect the nodes "
               "with "
               "a VPN; within one private network, allow this UDP port";
    if (across_nat && from->nat.address && to->nat.address)
        return "both nodes are behind NAT: allow or forward this UDP port to one of them, or "
               "connect "
               "them with a VPN such as Tailscale";
    return "allow this UDP port in both directions in the firewalls and security groups between "
           "the nodes";
}
