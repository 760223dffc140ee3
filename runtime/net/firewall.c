// SPDX-License-Identifier: Apache-2.0
#include "firewall.h"

#include <linux/netfilter.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"

/* The rules that Orlop inserts. Only its devices have names that start with "ol". Each rule's
 * comment identifies it, so add rules but never change one: later releases find this release's
 * rules by their text. */
enum { FROM_US, TO_US, DNS_UDP, DNS_TCP, FRAMES, RULES };
static const struct {
    const char *comment, *nft, *iptables;
} rules[RULES] = {
    [FROM_US] = {"orlop:from", "iifname \"ol*\"", "-i ol+"},
    [TO_US] = {"orlop:to", "oifname \"ol*\"", "-o ol+"},
    [DNS_UDP] = {"orlop:dns-udp", "iifname \"ol*\" udp dport 53", "-i ol+ -p udp --dport 53"},
    [DNS_TCP] = {"orlop:dns-tcp", "iifname \"ol*\" tcp dport 53", "-i ol+ -p tcp --dport 53"},
    [FRAMES] = {"orlop:frames", "udp dport 7671-7672", "-p udp --dport 7671:7672"},
};

static_assert(DEFAULT_OVERLAY_PORT == 7671 && DEFAULT_WIREGUARD_PORT == 7672, "as the texts");

/* DNS is the only host service that tasks may reach regardless of the host's firewall. */
static const struct {
    size_t n[3]; /* how many of the rules each firewall_mode uses */
    uint32_t rules[3];
} wanted_in[NF_INET_NUMHOOKS] = {
    [NF_INET_LOCAL_IN] = {{0, 2, 3}, {DNS_UDP, DNS_TCP, FRAMES}},
    [NF_INET_FORWARD] = {{0, 2, 2}, {FROM_US, TO_US}},
    [NF_INET_LOCAL_OUT] = {{0, 1, 2}, {TO_US, FRAMES}},
};

void firewall__record_scanned_rule(struct firewall_chain *c, const void *rule, size_t size,
                                   uint64_t handle) {
    uint32_t place = c->n_rules++;
    c->ufw = c->ufw || memmem(rule, size, "ufw-", 4);
    for (uint32_t i = 0; i < RULES && c->n_ours < FIREWALL_OURS_MAX; i++) {
        if (!memmem(rule, size, rules[i].comment, strlen(rules[i].comment))) continue;
        c->ours[c->n_ours++] = (struct firewall_rule){handle, place, i};
        return;
    }
}

static bool chain_may_drop_packets(const struct firewall_chain *c) {
    return c->drops || c->n_rules > c->n_ours;
}

static bool has_wanted_rules(const struct firewall_chain *c, size_t n_wanted) {
    if (c->n_ours != n_wanted) return false;
    for (size_t i = 0; i < n_wanted; i++)
        if (c->ours[i].place != i || c->ours[i].what != wanted_in[c->hook].rules[i]) return false;
    return true;
}

bool firewall_allows_orlop_traffic(const struct firewall_chain *c, enum firewall_mode wish) {
    if (c->tool == FIREWALL_FIREWALLD) return c->n_ours > 0;
    if (!chain_may_drop_packets(c)) return true;
    for (size_t i = 0, k; i < wanted_in[c->hook].n[wish]; i++) {
        for (k = 0; k < c->n_ours && c->ours[k].what != wanted_in[c->hook].rules[i]; k++) {
        }
        if (k == c->n_ours) return false;
    }
    return true;
}

static const char *family_name(const struct firewall_chain *c) {
    return c->family == NFPROTO_INET ? "inet" : c->family == NFPROTO_IPV6 ? "ip6" : "ip";
}

/* Deletes by handle, since handles are never reused. */
static void write_nft_commands(const struct firewall_chain *c, size_t n_wanted, struct buf *out) {
    const char *family = family_name(c);
    for (size_t i = 0; i < c->n_ours; i++)
        buf_printf(out, "delete rule %s %s %s handle %llu\n", family, c->table, c->name,
                   (unsigned long long) c->ours[i].handle);
    for (size_t i = n_wanted; i-- > 0;) {
        uint32_t what = wanted_in[c->hook].rules[i];
        buf_printf(out, "insert rule %s %s %s %s accept comment \"%s\"\n", family, c->table,
                   c->name, rules[what].nft, rules[what].comment);
    }
}

/* Deletes by specification, since rule numbers may have shifted by then. */
static void write_iptables_commands(const struct firewall_chain *c, size_t n_wanted,
                                    struct buf *out) {
    static const char rule[] = "%s %s %s -m comment --comment %s -j ACCEPT\n";
    buf_printf(out, "*%s\n", c->table);
    for (size_t i = 0; i < c->n_ours; i++) {
        uint32_t what = c->ours[i].what;
        buf_printf(out, rule, "-D", c->name, rules[what].iptables, rules[what].comment);
    }
    for (size_t i = n_wanted; i-- > 0;) {
        uint32_t what = wanted_in[c->hook].rules[i];
        buf_printf(out, rule, "-I", c->name, rules[what].iptables, rules[what].comment);
    }
    buf_puts(out, "COMMIT\n");
}

static bool are_ports_open(const struct firewall *f, struct firewall_ports ports) {
    for (size_t i = 0; i < f->n_open; i++)
        if (f->open[i].first <= ports.first && ports.last <= f->open[i].last) return true;
    return false;
}

void firewall__add_open_ports(struct firewall *f, struct firewall_ports ports) {
    if (are_ports_open(f, ports)) return;
    if (f->n_open == FIREWALL_OPEN_MAX)
        f->open[0] = FIREWALL_ALL_PORTS;
    else
        f->open[f->n_open++] = ports;
}

bool firewall_blocks_overlay_port(const struct firewall *f) {
    const struct firewall_ports overlay = {DEFAULT_OVERLAY_PORT, DEFAULT_OVERLAY_PORT};
    bool firewalld = false;
    for (size_t i = 0; i < f->n; i++)
        firewalld = firewalld || f->chains[i].tool == FIREWALL_FIREWALLD;
    return firewalld && !are_ports_open(f, overlay);
}

void firewall_write_update_commands(const struct firewall_chain *c, enum firewall_mode wish,
                                    struct buf *out) {
    bool wanted = wish != FIREWALL_NOTHING;
    size_t n = chain_may_drop_packets(c) ? wanted_in[c->hook].n[wish] : 0;
    if (c->tool == FIREWALL_FIREWALLD) {
        if (wanted != (c->n_ours > 0))
            buf_puts(out, wanted ? "--add-interface" : "--remove-interface");
    } else if (has_wanted_rules(c, n)) {
        return;
    } else if (c->tool == FIREWALL_NFT) {
        write_nft_commands(c, n, out);
    } else {
        write_iptables_commands(c, n, out);
    }
}

bool firewall_closer(const struct firewall *f, struct firewall_closer *ret) {
    for (size_t i = 0; i < f->n; i++) {
        const struct firewall_chain *c = &f->chains[i];
        bool firewalld = c->tool == FIREWALL_FIREWALLD;
        if (!firewalld && (c->hook != NF_INET_LOCAL_IN || !c->drops)) continue;
        *ret = (struct firewall_closer){0};
        if (firewalld) {
            *ret = (struct firewall_closer){"firewalld", "firewall-cmd --add-port=PORT/PROTOCOL"};
        } else if (c->ufw) {
            *ret = (struct firewall_closer){"ufw", "ufw allow PORT/PROTOCOL"};
        } else if (c->tool == FIREWALL_NFT) {
            snprintf(ret->name, sizeof ret->name, "nftables");
            snprintf(ret->command, sizeof ret->command,
                     "nft insert rule %s %s %s PROTOCOL dport PORT accept", family_name(c),
                     c->table, c->name);
        } else {
            const char *program = c->tool == FIREWALL_LEGACY ? "iptables-legacy" : "iptables";
            snprintf(ret->name, sizeof ret->name, "%s", program);
            snprintf(ret->command, sizeof ret->command,
                     "%s -I INPUT -p PROTOCOL --dport PORT -j ACCEPT", program);
        }
        return true;
    }
    return false;
}
