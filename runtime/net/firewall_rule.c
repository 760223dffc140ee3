// SPDX-License-Identifier: Apache-2.0
#include "firewall_rule.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/xt_multiport.h>
#include <linux/netfilter/xt_tcpudp.h>
#include <string.h>

#include "proto/base/str.h"

enum { PORT_OFFSET = 2, PORT_BYTES = 2 }; /* of the destination port, in TCP and UDP headers */

static void match_ports(struct firewall_rule_effect *e, struct firewall_ports ports) {
    e->ports[0] = ports;
    e->n_ports = 1;
}

/* --- iptables --------------------------------------------------------------------------------- */

static void read_port_match(struct firewall_rule_effect *e, const uint16_t ports[static 2],
                            bool inverted) {
    const bool has_no_port = !inverted && ports[0] == 0 && ports[1] == UINT16_MAX;
    if (has_no_port) return;
    match_ports(e, inverted ? FIREWALL_ALL_PORTS : (struct firewall_ports){ports[0], ports[1]});
}

static void read_multiport(struct firewall_rule_effect *e, const struct xt_multiport_v1 *m) {
    if (m->flags == XT_MULTIPORT_SOURCE) return;
    if (m->invert || m->count > XT_MULTI_PORTS) {
        match_ports(e, FIREWALL_ALL_PORTS);
        return;
    }

    e->n_ports = 0;
    for (size_t i = 0; i < m->count; i++) {
        const uint16_t first = m->ports[i];
        if (m->pflags[i] && i + 1 < m->count) i++; /* a range takes two entries */
        e->ports[e->n_ports++] = (struct firewall_ports){first, m->ports[i]};
    }
}

void firewall_rule_read_match(struct firewall_rule_effect *e, const char *name, const void *info,
                              size_t len) {
    union {
        struct xt_tcp tcp;
        struct xt_udp udp;
        struct xt_multiport_v1 multiport;
    } m = {0};
    if (len) memcpy(&m, info, len < sizeof m ? len : sizeof m);

    e->conditional |= !str_eq(name, "comment");
    if (str_eq(name, "tcp")) read_port_match(e, m.tcp.dpts, m.tcp.invflags & XT_TCP_INV_DSTPT);
    if (str_eq(name, "udp")) read_port_match(e, m.udp.dpts, m.udp.invflags & XT_UDP_INV_DSTPT);
    if (str_eq(name, "multiport")) read_multiport(e, &m.multiport);
    if (str_eq(name, "set") && !e->n_ports) /* an ipset can hold ports */
        match_ports(e, FIREWALL_ALL_PORTS);
}

/* --- attributes; a missing one is NULL, and reads as a default -------------------------------- */

static const struct nlattr *child(const struct nlattr *nest, uint16_t type) {
    const struct nlattr *a;
    if (!nest) return NULL;
    netlink_nested(a, nest) {
        if (mnl_attr_get_type(a) == type) return a;
    }
    return NULL;
}

static uint32_t number_in(const struct nlattr *nest, uint16_t type, uint32_t otherwise) {
    const struct nlattr *a = child(nest, type);
    uint32_t value;
    return a && netlink_u32(a, &value) ? ntohl(value) : otherwise;
}

static void text_in(const struct nlattr *nest, uint16_t type, char *ret, size_t size) {
    const struct nlattr *a = child(nest, type);
    if (!a || !netlink_text(a, ret, size)) *ret = 0;
}

static bool port_in(const struct nlattr *nest, uint16_t type, uint16_t *ret) {
    const struct nlattr *a = child(child(nest, type), NFTA_DATA_VALUE);
    if (!a || mnl_attr_get_payload_len(a) != PORT_BYTES) return false;
    *ret = ntohs(mnl_attr_get_u16(a));
    return true;
}

static const struct nlattr *message_attribute(const struct nlmsghdr *h, uint16_t type) {
    const struct nlattr *a;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg)) return NULL;
    netlink_attrs(a, h, sizeof(struct nfgenmsg)) {
        if (mnl_attr_get_type(a) == type) return a;
    }
    return NULL;
}

/* --- nftables: a rule loads the port, and the expressions that follow narrow it ---------------- */

/* Returns whether the register then holds exactly the destination port. */
static bool read_payload(struct firewall_rule_effect *e, const struct nlattr *data) {
    const uint64_t offset = number_in(data, NFTA_PAYLOAD_OFFSET, 0),
                   len = number_in(data, NFTA_PAYLOAD_LEN, 0);
    const bool includes_port =
        number_in(data, NFTA_PAYLOAD_BASE, 0) == NFT_PAYLOAD_TRANSPORT_HEADER &&
        offset <= PORT_OFFSET && offset + len > PORT_OFFSET;
    if (includes_port) match_ports(e, FIREWALL_ALL_PORTS);
    return includes_port && offset == PORT_OFFSET && len == PORT_BYTES;
}

static void narrow_by_comparison(struct firewall_ports *p, const struct nlattr *data) {
    const uint32_t op = number_in(data, NFTA_CMP_OP, NFT_CMP_NEQ);
    uint16_t port;
    if (!port_in(data, NFTA_CMP_DATA, &port)) return;

    if (op == NFT_CMP_EQ || op == NFT_CMP_GTE) p->first = port;
    if (op == NFT_CMP_EQ || op == NFT_CMP_LTE) p->last = port;
    if (op == NFT_CMP_GT) p->first = (uint16_t) (port + 1);
    if (op == NFT_CMP_LT) p->last = (uint16_t) (port - 1);
}

static void narrow_by_range(struct firewall_ports *p, const struct nlattr *data) {
    struct firewall_ports range;
    if (number_in(data, NFTA_RANGE_OP, NFT_RANGE_NEQ) == NFT_RANGE_EQ &&
        port_in(data, NFTA_RANGE_FROM_DATA, &range.first) &&
        port_in(data, NFTA_RANGE_TO_DATA, &range.last))
        *p = range;
}

static void read_lookup(struct firewall_rule_effect *e, const struct nlattr *data, bool of_port) {
    const bool is_verdict_map = number_in(data, NFTA_LOOKUP_DREG, NFT_REG_1) == NFT_REG_VERDICT;
    const bool inverted = number_in(data, NFTA_LOOKUP_FLAGS, 0) & NFT_LOOKUP_F_INV;
    e->may_accept |= is_verdict_map;
    if (of_port && !inverted) text_in(data, NFTA_LOOKUP_SET, e->set, sizeof e->set);
}

static void read_verdict(struct firewall_rule_effect *e, const struct nlattr *data) {
    const struct nlattr *verdict = child(child(data, NFTA_IMMEDIATE_DATA), NFTA_DATA_VERDICT);
    const int32_t code = (int32_t) number_in(verdict, NFTA_VERDICT_CODE, (uint32_t) NFT_CONTINUE);
    e->may_accept |= code == NF_ACCEPT || code == NFT_JUMP || code == NFT_GOTO;
    e->refuses |= code == NF_DROP;
}

static void read_iptables_match(struct firewall_rule_effect *e, const struct nlattr *data) {
    const struct nlattr *info = child(data, NFTA_MATCH_INFO);
    char name[32];
    text_in(data, NFTA_MATCH_NAME, name, sizeof name);
    firewall_rule_read_match(e, name, info ? mnl_attr_get_payload(info) : NULL,
                             info ? mnl_attr_get_payload_len(info) : 0);
}

static void read_iptables_target(struct firewall_rule_effect *e, const struct nlattr *data) {
    char name[32];
    text_in(data, NFTA_TARGET_NAME, name, sizeof name);
    e->refuses |= str_eq(name, "REJECT");
}

/* HAS_PORT, and the result: the register holds the destination port before, and after, the expression. */
static bool read_expression(struct firewall_rule_effect *e, const struct nlattr *expression,
                            bool has_port) {
    const struct nlattr *data = child(expression, NFTA_EXPR_DATA);
    char name[32];
    text_in(expression, NFTA_EXPR_NAME, name, sizeof name);
    if (str_eq(name, "payload")) return read_payload(e, data);

    if (str_eq(name, "cmp") && has_port) narrow_by_comparison(&e->ports[0], data);
    if (str_eq(name, "range") && has_port) narrow_by_range(&e->ports[0], data);
    if (str_eq(name, "lookup")) read_lookup(e, data, has_port);
    if (str_eq(name, "match")) read_iptables_match(e, data);

    if (str_eq(name, "immediate")) read_verdict(e, data);
    if (str_eq(name, "target")) read_iptables_target(e, data);
    e->refuses |= str_eq(name, "reject");

    const bool compares = str_eq(name, "cmp") || str_eq(name, "range") || str_eq(name, "lookup");
    e->conditional |= compares;
    return has_port && compares;
}

struct firewall_rule_effect firewall_rule_read_nft(const struct nlmsghdr *h) {
    struct firewall_rule_effect e = {0};
    const struct nlattr *a, *expressions = message_attribute(h, NFTA_RULE_EXPRESSIONS);
    bool has_port = false;
    if (!expressions) return e;
    netlink_nested(a, expressions) has_port = read_expression(&e, a, has_port);
    return e;
}

/* --- sets ------------------------------------------------------------------------------------- */

void firewall_set_read_elements(struct firewall_set *s, const struct nlmsghdr *h) {
    const struct nlattr *a, *elements = message_attribute(h, NFTA_SET_ELEM_LIST_ELEMENTS);
    if (!elements) return;
    netlink_nested(a, elements) {
        const bool is_end = number_in(a, NFTA_SET_ELEM_FLAGS, 0) & NFT_SET_ELEM_INTERVAL_END;
        uint16_t *keys = is_end ? s->ends : s->starts;
        size_t *n = is_end ? &s->n_ends : &s->n_starts;
        if (*n < FIREWALL_OPEN_MAX && port_in(a, NFTA_SET_ELEM_KEY, &keys[*n]))
            ++*n;
        else
            s->unreadable = true;
    }
}

/* The kernel lists the elements in no particular order. */
static uint16_t last_port_of_interval(const struct firewall_set *s, uint16_t start) {
    uint16_t last = UINT16_MAX;
    for (size_t i = 0; i < s->n_ends; i++)
        if (s->ends[i] > start && s->ends[i] <= last) last = (uint16_t) (s->ends[i] - 1);
    return last;
}

void firewall_set_open_ports(const struct firewall_set *s, struct firewall *f) {
    if (s->unreadable) firewall__add_open_ports(f, FIREWALL_ALL_PORTS);
    for (size_t i = 0; i < s->n_starts; i++) {
        const uint16_t first = s->starts[i];
        const uint16_t last = s->n_ends ? last_port_of_interval(s, first) : first;
        firewall__add_open_ports(f, (struct firewall_ports){first, last});
    }
}
