// SPDX-License-Identifier: Apache-2.0
#include "egress_rules.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "rules_family.h"
#include "rules_int.h"

static const char *const tables[] = {TABLE, HOLD};

enum {
    PRIORITY = -190, /* after conntrack; before mangle, whose packet marks we would overwrite */
    BURST_BYTES = 128 << 10, /* admits a 64 KiB GSO packet at any rate */
};
/* The kernel's token arithmetic overflows soon above this. */
constexpr uint64_t RATE_MAX = UINT64_C(16) << 30;

/* A tenant chooses its services' names, so their IDs must not be able to collide with the administrator's. */
uint32_t egress__hash_domain_name(enum egress_level level, const char *name) {
    return (uint32_t) str_hash(name, strlen(name)) << 1 | (uint32_t) level;
}

static void put_non_public_ranges(struct buf *out, bool v6) {
    char text[CIDR_TEXT_MAX];
    size_t n;
    const struct cidr *ranges = cidr_non_public_ranges(&n);
    for (size_t i = 0; i < n; i++)
        if (ranges[i].v6 == v6) buf_printf(out, "%s, ", cidr_text(&ranges[i], text));
}

static void put_sets(struct buf *out) {
    buf_puts(out, "  map egress_sources$6 { type $addr : verdict; }\n"
                  "  set " EGRESS__RESOLVED "$6 { type $addr . mark . $addr; }\n"
                  "  set " EGRESS__DENIED "$6 { type $addr; size 65536; flags dynamic; }\n"
                  "  set egress_sampling$6 { type $addr; size 4096; flags dynamic,timeout; }\n"
                  "  set " EGRESS__SAMPLES "$6 { type $addr . $addr . inet_proto . inet_service; "
                  "size 4096; flags dynamic,timeout; }\n"
                  "  set non_public$6 { type $addr; flags interval; elements = { ${");
    put_non_public_ranges(out, false);
    buf_puts(out, "|");
    put_non_public_ranges(out, true);
    buf_puts(out, "}}; }\n");
}

/* Chain `through` decides which VIPs and container addresses a task may reach. A gateway address is the host's. */
void egress__add_shared_sets_and_chains(struct buf *out, const struct net_config *cfg) {
    size_t start = out->len;
    char ip[STR_IPV4_MAX];
    for (size_t t = 0; t < array_len(tables); t++) {
        buf_printf(out, "table inet %s {%s\n", tables[t], t ? " flags owner;" : "");
        put_sets(out);
        buf_printf(
            out,
            "  chain egress_exempt {\n"
            "    ct direction reply accept\n"
            "    $ip daddr ${%s/%u|" IPV6_VIP_POOL "} accept\n"
            "    meta l4proto { tcp, udp } th dport 53 meta iifgroup . ip daddr @gateway accept\n"
            "    $ip daddr . $ip daddr @samenet$6 fib daddr type unicast accept\n"
            "%s"
            "  }\n"
            "  chain egress_deny {\n"
            "    meta mark set 0\n"
            "    ct state invalid,related drop\n"
            "    update @egress_sampling$6 { $ip saddr timeout 1m limit rate 1/second burst 10 "
            "packets } "
            "update @" EGRESS__SAMPLES
            "$6 { $ip saddr . $ip daddr . meta l4proto . th dport timeout 1m }\n"
            "    add @" EGRESS__DENIED "$6 { $ip saddr counter }\n"
            "    meta l4proto tcp reject with tcp reset\n"
            "    reject with icmpx admin-prohibited\n"
            "  }\n"
            "}\n",
            str_from_ipv4(cfg->vip_pool, ip), cfg->vip_pool_prefix,
            cfg->ipv6 ? ACCEPT_FIRST_OF_BLOCK : "");
    }
    rules_expand_families(out, start, cfg->ipv6);
}

/* Chain `guard` has dropped forged source addresses. */
void egress__add_hook(struct buf *out, const struct net_config *cfg) {
    size_t start = out->len;
    for (size_t t = 0; t < array_len(tables); t++)
        buf_printf(out,
                   "add chain inet %s egress { type filter hook prerouting priority %d; }\n"
                   "add rule inet %s egress meta iifgroup & 0xffff0000 == 0x%x "
                   "$ip saddr vmap @egress_sources$6\n",
                   tables[t], PRIORITY + (int) t, tables[t], NET__GROUP_BASE);
    rules_expand_families(out, start, cfg->ipv6);
}

void egress__delete_hook(struct buf *out) {
    for (size_t t = 0; t < array_len(tables); t++)
        buf_printf(out, "flush chain inet %s egress\ndelete chain inet %s egress\n", tables[t],
                   tables[t]);
}

static void delete_chain(struct buf *out, const char *table, char kind, uint32_t id) {
    buf_printf(out, "flush chain inet %s egress_%c%u\ndelete chain inet %s egress_%c%u\n", table,
               kind, id, table, kind, id);
}

static void begin_rule(struct buf *out, const char *table, char kind, uint32_t id) {
    buf_printf(out, "add rule inet %s egress_%c%u ", table, kind, id);
}

/* --- policies --- */

/* PROTOCOL is NULL for a rule without ports. */
static void put_rule(struct buf *out, const char *table, const struct egress__policy *p,
                     const struct egress_rule *r, const char *protocol) {
    char text[CIDR_TEXT_MAX];
    begin_rule(out, table, 'p', p->id);
    if (protocol && r->first_port == r->last_port)
        buf_printf(out, "%s dport %u ", protocol, r->first_port);
    else if (protocol)
        buf_printf(out, "%s dport %u-%u ", protocol, r->first_port, r->last_port);
    switch (r->kind) {
    case EGRESS_PUBLIC:
        buf_puts(out, "$ip daddr != @non_public$6");
        break;
    case EGRESS_CIDR:
        buf_printf(out, "%s daddr %s", r->cidr.v6 ? "ip6" : "ip", cidr_text(&r->cidr, text));
        break;
    case EGRESS_NAME: /* a lookup key cannot contain a constant, hence the mark */
        buf_printf(out,
                   "meta mark set 0x%x $ip saddr . meta mark . $ip daddr @" EGRESS__RESOLVED "$6",
                   egress__hash_domain_name(p->level, r->name));
        break;
    }
    buf_puts(out, r->denies ? " goto egress_deny\n" : " return\n");
}

void egress__add_policy(struct buf *out, const struct net_config *cfg,
                        const struct egress__policy *p) {
    size_t start = out->len;
    for (size_t t = 0; t < array_len(tables); t++) {
        const char *at = p->text;
        buf_printf(out, "add chain inet %s egress_p%u\n", tables[t], p->id);
        for (struct egress_rule r; egress_next_rule(&at, &r);) {
            if (r.kind == EGRESS_CIDR && r.cidr.v6 && !cfg->ipv6) continue;
            if (!r.first_port) put_rule(out, tables[t], p, &r, NULL);
            if (r.first_port && r.tcp) put_rule(out, tables[t], p, &r, "tcp");
            if (r.first_port && r.udp) put_rule(out, tables[t], p, &r, "udp");
        }
        begin_rule(out, tables[t], 'p', p->id);
        buf_puts(out, "goto egress_deny\n");
    }
    rules_expand_families(out, start, cfg->ipv6);
}

void egress__delete_policy(struct buf *out, const struct egress__policy *p) {
    for (size_t t = 0; t < array_len(tables); t++) delete_chain(out, tables[t], 'p', p->id);
}

/* --- task addresses --- */

/* A connection must outlive the DNS response that allowed it, so it is marked with a hash of the policies that it
 * passed. Returns 0 if they have no name rules. */
static uint32_t policy_conntrack_mark(const struct egress__chain *c) {
    uint64_t hashes[EGRESS_LEVELS] = {0};
    bool names = false;
    for (size_t i = 0; i < EGRESS_LEVELS; i++) {
        const char *text = c->policies[i] ? c->policies[i]->text : "";
        hashes[i] = str_hash(text, strlen(text));
        names |= egress_has_dns_name_rules(text);
    }
    return names ? MARK | (uint32_t) (str_hash(hashes, sizeof hashes) >> 40) : 0;
}

static void put_policy_jumps(struct buf *out, const char *table, const struct egress__chain *c) {
    uint32_t mark = policy_conntrack_mark(c);
    if (mark) {
        begin_rule(out, table, 's', c->id);
        buf_printf(out, "ct mark 0x%x accept\n", mark);
    }
    begin_rule(out, table, 's', c->id);
    buf_puts(out, "jump egress_exempt\n");
    for (size_t i = 0; i < EGRESS_LEVELS; i++) {
        if (!c->policies[i]) continue;
        begin_rule(out, table, 's', c->id);
        buf_printf(out, "jump egress_p%u\n", c->policies[i]->id);
    }
    if (mark) {
        begin_rule(out, table, 's', c->id);
        buf_printf(out, "meta mark set 0 ct state new,established ct mark set 0x%x\n", mark);
    }
}

enum { SOURCE_TEXT_MAX = 2 * CIDR_TEXT_MAX };

/* Returns C's addresses as a placeholder (rules_family.h). */
static const char *format_dual_stack_source(const struct egress__chain *c,
                                            char ret[static SOURCE_TEXT_MAX]) {
    char ip[STR_IPV4_MAX], ip6[CIDR_TEXT_MAX];
    snprintf(ret, SOURCE_TEXT_MAX, "${%s|%s}", str_from_ipv4(c->address, ip),
             cidr_text(&c->address6, ip6));
    return ret;
}

void egress__add_task_chain(struct buf *out, const struct egress__chain *c) {
    char ip[SOURCE_TEXT_MAX];
    size_t start = out->len;
    for (size_t t = 0; t < array_len(tables); t++) {
        buf_printf(out, "add chain inet %s egress_s%u\n", tables[t], c->id);
        if (c->send_bytes) {
            begin_rule(out, tables[t], 's', c->id);
            buf_printf(out, "limit rate over %" PRIu64 " bytes/second burst %d bytes drop\n",
                       c->send_bytes < RATE_MAX ? c->send_bytes : RATE_MAX, BURST_BYTES);
        }
        if (c->policies[EGRESS_TENANT] || c->policies[EGRESS_SERVICE])
            put_policy_jumps(out, tables[t], c);
        buf_printf(out, "add element inet %s egress_sources$6 { %s : goto egress_s%u }\n",
                   tables[t], format_dual_stack_source(c, ip), c->id);
    }
    rules_expand_families(out, start, c->address6.v6);
}

void egress__delete_task_chain(struct buf *out, const struct egress__chain *c) {
    char ip[SOURCE_TEXT_MAX];
    size_t start = out->len;
    for (size_t t = 0; t < array_len(tables); t++) {
        buf_printf(out, "delete element inet %s egress_sources$6 { %s }\n", tables[t],
                   format_dual_stack_source(c, ip));
        delete_chain(out, tables[t], 's', c->id);
    }
    rules_expand_families(out, start, c->address6.v6);
}

/* Deleting a missing element is an error, so it is added first. */
void egress__delete_counters(struct buf *out, const struct egress__chain *c) {
    char ip[SOURCE_TEXT_MAX];
    size_t start = out->len;
    format_dual_stack_source(c, ip);
    buf_printf(out,
               "add element inet " TABLE " " EGRESS__DENIED "$6 { %s }\n"
               "delete element inet " TABLE " " EGRESS__DENIED "$6 { %s }\n",
               ip, ip);
    rules_expand_families(out, start, c->address6.v6);
}

void egress__write_resolved_element(struct buf *out, const char *verb,
                                    const struct egress__chain *c, uint32_t name,
                                    const struct cidr *destination) {
    const struct cidr source = destination->v6 ? c->address6 : cidr_of_ipv4(c->address);
    char from[CIDR_TEXT_MAX], to[CIDR_TEXT_MAX];
    for (size_t t = 0; t < array_len(tables); t++)
        buf_printf(out, "%s element inet %s " EGRESS__RESOLVED "%s { %s . 0x%x . %s }\n", verb,
                   tables[t], source.v6 ? "6" : "", cidr_text(&source, from), name,
                   cidr_text(destination, to));
}
