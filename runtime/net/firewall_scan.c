// SPDX-License-Identifier: Apache-2.0
/* Scans nftables chains, including those that iptables-nft created. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <string.h>

#include "firewall_rule.h"
#include "proto/base/str.h"

enum {
    /* Chains with a lower priority set packet marks and the like. They are not used for filtering, and an accept rule
     * there would skip their work. */
    PRIORITY_MIN = -100,
    SCAN_TRIES = 8,
};

/* Names are inserted into nft and iptables commands. */
static bool is_safe_name(const char *name) {
    static const char good[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    return *name && name[strspn(name, good)] == 0;
}

static bool is_filter_hook(uint32_t hook) {
    return hook == NF_INET_FORWARD || hook == NF_INET_LOCAL_IN || hook == NF_INET_LOCAL_OUT;
}

static void read_hook(const struct nlattr *nest, uint32_t *hook, int32_t *priority) {
    const struct nlattr *a;
    netlink_nested(a, nest) {
        uint32_t value;
        if (!netlink_u32(a, &value)) continue;
        if (mnl_attr_get_type(a) == NFTA_HOOK_HOOKNUM) *hook = ntohl(value);
        if (mnl_attr_get_type(a) == NFTA_HOOK_PRIORITY) *priority = (int32_t) ntohl(value);
    }
}

static enum firewall_tool detect_managing_tool(const struct firewall_chain *c) {
    if (str_eq(c->table, "firewalld")) return FIREWALL_FIREWALLD;
    bool iptables =
        c->family != NFPROTO_INET && str_eq(c->table, "filter") &&
        (str_eq(c->name, "INPUT") || str_eq(c->name, "FORWARD") || str_eq(c->name, "OUTPUT"));
    if (!iptables) return FIREWALL_NFT;
    return c->family == NFPROTO_IPV6 ? FIREWALL_IP6TABLES : FIREWALL_IPTABLES;
}

void firewall__parse_chain(struct firewall *f, const struct nlmsghdr *h) {
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg) || f->n == FIREWALL_CHAINS_MAX)
        return;
    struct firewall_chain c = {
        .family = ((const struct nfgenmsg *) mnl_nlmsg_get_payload(h))->nfgen_family};
    if (c.family != NFPROTO_IPV4 && c.family != NFPROTO_IPV6 && c.family != NFPROTO_INET) return;
    const struct nlattr *a;
    uint32_t hook = NF_INET_NUMHOOKS, policy = htonl(NF_ACCEPT);
    int32_t priority = 0;
    char type[16] = "";
    netlink_attrs(a, h, sizeof(struct nfgenmsg)) {
        uint16_t t = mnl_attr_get_type(a);
        bool fits = true;
        if (t == NFTA_CHAIN_TABLE) fits = netlink_text(a, c.table, sizeof c.table);
        if (t == NFTA_CHAIN_NAME) fits = netlink_text(a, c.name, sizeof c.name);
        if (t == NFTA_CHAIN_TYPE) fits = netlink_text(a, type, sizeof type);
        if (t == NFTA_CHAIN_HOOK) read_hook(a, &hook, &priority);
        if (t == NFTA_CHAIN_POLICY) fits = netlink_u32(a, &policy);
        if (!fits) return;
    }
    if (!is_filter_hook(hook) || priority < PRIORITY_MIN || !str_eq(type, "filter")) return;
    if (!is_safe_name(c.table) || !is_safe_name(c.name) || str_starts(c.table, "orlop")) return;
    if (str_starts(c.table, "firewalld_")) return; /* exists only during a reload */
    c.hook = hook;
    c.drops = ntohl(policy) == NF_DROP;
    c.tool = detect_managing_tool(&c);
    if (c.family != NFPROTO_INET && c.tool == FIREWALL_NFT && str_eq(c.table, "security")) return;
    /* One chain represents firewalld. */
    if (c.tool == FIREWALL_FIREWALLD && hook != NF_INET_FORWARD) return;
    /* Tasks send their DNS queries over IPv4, so IPv6 input needs no rule. */
    if (c.family == NFPROTO_IPV6 && (hook == NF_INET_LOCAL_IN || c.tool == FIREWALL_FIREWALLD))
        return;
    f->chains[f->n++] = c;
}

void firewall__parse_rule(struct firewall_chain *c, const struct nlmsghdr *h) {
    const struct nlattr *a;
    uint64_t handle = 0;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg)) return;
    netlink_attrs(a, h, sizeof(struct nfgenmsg)) {
        if (mnl_attr_get_type(a) == NFTA_RULE_HANDLE &&
            mnl_attr_get_payload_len(a) == sizeof handle)
            handle = be64toh(mnl_attr_get_u64(a));
    }
    if (c->tool != FIREWALL_FIREWALLD) {
        const struct firewall_rule_effect e = firewall_rule_read_nft(h);
        if (e.refuses && !e.conditional) c->drops = true; /* it acts as the policy */
        firewall__record_scanned_rule(c, h, h->nlmsg_len, handle);
        return;
    }
    /* firewalld's rules for the interface "ol+" compare the first two bytes of the name. */
    static const struct {
        struct nlattr head;
        char prefix[2];
    } ours = {{sizeof ours, NFTA_DATA_VALUE}, {'o', 'l'}};
    c->n_rules++;
    if (c->n_ours == 0 && memmem(h, h->nlmsg_len, &ours, sizeof ours)) c->n_ours = 1;
}

static int on_chain(const struct nlmsghdr *h, void *arg) {
    firewall__parse_chain(arg, h);
    return 0;
}

static int on_rule(const struct nlmsghdr *h, void *arg) {
    firewall__parse_rule(arg, h);
    return 0;
}

static int list_chains(struct netlink *n, struct firewall *f) {
    alignas(struct nlmsghdr) char buf[256];
    struct nfgenmsg *g;
    f->n = 0;
    f->n_open = 0;
    return netlink_dump(
        n, netlink_begin(buf, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN, 0, sizeof *g, &g),
        on_chain, f);
}

/* Dumps the rules of chain C, or of its whole table if ALL. */
static int dump_rules(struct netlink *n, const struct firewall_chain *c, bool all,
                      netlink_each_cb each, void *arg) {
    alignas(struct nlmsghdr) char buf[512];
    struct nfgenmsg *g;
    struct nlmsghdr *h =
        netlink_begin(buf, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETRULE, 0, sizeof *g, &g);
    g->nfgen_family = c->family;
    mnl_attr_put_strz(h, NFTA_RULE_TABLE, c->table);
    if (!all) mnl_attr_put_strz(h, NFTA_RULE_CHAIN, c->name);
    return netlink_dump(n, h, each, arg);
}

struct port_scan {
    struct firewall *firewall;
    struct strv sets; /* of ports that rules accept; they can be read only after the rules */
};

static int on_rule_for_ports(const struct nlmsghdr *h, void *arg) {
    struct port_scan *scan = arg;
    const struct firewall_rule_effect e = firewall_rule_read_nft(h);
    const bool is_ours = memmem(h, h->nlmsg_len, "orlop:", 6);
    if (is_ours || !e.may_accept) return 0;

    if (*e.set) return strv_add(&scan->sets, e.set);
    for (size_t i = 0; i < e.n_ports; i++) firewall__add_open_ports(scan->firewall, e.ports[i]);
    return 0;
}

static int on_set_elements(const struct nlmsghdr *h, void *arg) {
    firewall_set_read_elements(arg, h);
    return 0;
}

static int list_ports_of_set(struct netlink *n, struct firewall *f, const struct firewall_chain *c,
                             const char *name) {
    alignas(struct nlmsghdr) char buf[512];
    struct nfgenmsg *g;
    struct nlmsghdr *h =
        netlink_begin(buf, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETSETELEM, 0, sizeof *g, &g);
    g->nfgen_family = c->family;
    mnl_attr_put_strz(h, NFTA_SET_ELEM_LIST_TABLE, c->table);
    mnl_attr_put_strz(h, NFTA_SET_ELEM_LIST_SET, name);

    struct firewall_set set = {0};
    const int r = netlink_dump(n, h, on_set_elements, &set);
    if (r == 0) firewall_set_open_ports(&set, f);
    return r;
}

static int list_open_ports(struct netlink *n, struct firewall *f, const struct firewall_chain *c) {
    struct port_scan scan = {.firewall = f};
    int r = dump_rules(n, c, true, on_rule_for_ports, &scan);
    for (size_t i = 0; r == 0 && i < scan.sets.n; i++)
        r = list_ports_of_set(n, f, c, scan.sets.v[i]);
    strv_fini(&scan.sets);
    return r;
}

static int list_rules(struct netlink *n, struct firewall *f, struct firewall_chain *c) {
    bool firewalld = c->tool == FIREWALL_FIREWALLD;
    int r = dump_rules(n, c, firewalld, on_rule, c);
    if (r == 0 && (firewalld || (c->hook == NF_INET_LOCAL_IN && c->drops)))
        r = list_open_ports(n, f, c);
    return r;
}

int firewall_scan(struct firewall *ret, struct err *err) {
    struct netlink n;
    int r = netlink_open(&n, NETLINK_NETFILTER, err);
    if (r < 0) return r;
    r = -EINTR; /* retry if the ruleset changes during the dump */
    for (int i = 0; r == -EINTR && i < SCAN_TRIES; i++) {
        r = list_chains(&n, ret);
        for (size_t k = 0; r == 0 && k < ret->n; k++) {
            r = list_rules(&n, ret, &ret->chains[k]);
            if (r == -ENOENT) r = -EINTR;
        }
    }
    netlink_close(&n);
    if (r < 0 && r != -EINTR) return err_set(err, r, "cannot list the firewall's rules");
    return firewall__scan_legacy(ret, err);
}
