// SPDX-License-Identifier: Apache-2.0
#include "rules_int.h"

#include <inttypes.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "overlay.h"
#include "proto/base/str.h"
#include "rules_family.h"

/* What each kind of forward uses. */
static const struct kind {
    char chain;           /* chain of K slots: this letter and K */
    const char *served;   /* keys that have a verdict */
    const char *verdicts; /* key -> chain */
    const char *slots;    /* key . mark -> target */
    const char *dnat;
} kinds[NET__KIND__COUNT] = {
    [NET__VIP] = {'n', "served", "svc", "ep", "dnat $ip to $ip daddr . meta mark map @ep$6"},
    [NET__PUB_ANY] = {'p', "held", "pub", "pub_ep",
                      "$family dnat $ip to meta l4proto . th dport . meta mark map @pub_ep$6"},
    [NET__PUB_ONE] = {'h', "heldh", "pubh", "pubh_ep",
                      "dnat $ip to $ip daddr . meta l4proto . th dport . meta mark map @pubh_ep$6"},
};

/* --- elements: consecutive ones of one set are put into one command --- */

struct writer {
    struct buf *out;
    const char *verb, *table, *set; /* of the command that is open; NULL = none */
    bool v6;                        /* elements go to the IPv6 sets */
    const struct ipv6_map *ipv6;    /* of the state that they come from */
};

static void writer_end(struct writer *w) {
    if (w->set) buf_puts(w->out, " }\n");
    w->set = NULL;
}

static void use_family(struct writer *w, bool v6) {
    if (w->v6 != v6) writer_end(w);
    w->v6 = v6;
}

/* Writes the address of a task or gateway in W's family. False if it has none. */
static bool address_text(const struct writer *w, uint32_t ipv4, char ret[static CIDR_TEXT_MAX]) {
    struct cidr address;
    if (!w->v6) return str_from_ipv4(ipv4, ret);
    return ipv6_map_to_ipv6(w->ipv6, ipv4, &address) && cidr_text(&address, ret);
}

printf_like(5, 6) static void element(struct writer *w, const char *verb, const char *table,
                                      const char *set, const char *fmt, ...) {
    if (w->set && str_eq(w->set, set) && w->verb == verb && w->table == table) {
        buf_puts(w->out, ", ");
    } else {
        writer_end(w);
        buf_printf(w->out, "%s element inet %s %s%s { ", verb, table, set, w->v6 ? "6" : "");
        w->verb = verb;
        w->table = table;
        w->set = set;
    }
    char text[200];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    buf_puts(w->out, text);
}

/* Compared by address. */
static const char add[] = "add";
static const char del[] = "delete";
static const char in_table[] = TABLE;
static const char in_hold[] = HOLD;

/* --- forwards --- */

enum { KEY_MAX = 80, CHAINS_KEPT = 64 };
enum { PIECES_PER_S = 256, PIECES_AT_ONCE = 1024 }; /* a tenant keeps some 20 MiB with them */

/* Also switches W to the key's family. */
static const char *key_text(struct writer *w, const struct net__key *k, char buf[static KEY_MAX]) {
    char ip[CIDR_TEXT_MAX];
    use_family(w, k->address6.v6);
    const char *address = w->v6 ? cidr_text(&k->address6, ip) : str_from_ipv4(k->address, ip);
    const char *protocol = k->protocol == IPPROTO_UDP ? "udp" : "tcp";
    if (k->kind == NET__VIP) {
        snprintf(buf, KEY_MAX, "%s", address);
    } else if (k->kind == NET__PUB_ANY) {
        snprintf(buf, KEY_MAX, "%s . %u", protocol, k->port);
    } else {
        snprintf(buf, KEY_MAX, "%s . %s . %u", address, protocol, k->port);
    }
    return buf;
}

static void slot_add(struct writer *w, const struct net__forward *f, uint32_t i) {
    char key[KEY_MAX], ip[CIDR_TEXT_MAX], port[16] = "";
    key_text(w, &f->key, key);
    if (!address_text(w, (uint32_t) (f->slots[i] >> 16), ip)) return;
    if (f->key.kind != NET__VIP)
        snprintf(port, sizeof port, " . %u", (unsigned) (f->slots[i] & 0xffff));
    element(w, add, in_table, kinds[f->key.kind].slots, "%s . 0x%x : %s%s", key, MARK + i, ip,
            port);
}

static void slot_delete(struct writer *w, const struct net__forward *f, uint32_t i) {
    char key[KEY_MAX];
    element(w, del, in_table, kinds[f->key.kind].slots, "%s . 0x%x", key_text(w, &f->key, key),
            MARK + i);
}

static void verdict(struct writer *w, const char *verb, const struct net__forward *f) {
    char key[KEY_MAX];
    const struct kind *k = &kinds[f->key.kind];
    key_text(w, &f->key, key);
    if (verb == del) {
        element(w, verb, in_table, k->verdicts, "%s", key);
    } else {
        element(w, verb, in_table, k->verdicts, "%s : goto %c%u", key, k->chain, f->n_live);
    }
}

/* What has a verdict at all: see after_dnat, and dnat_in. */
static void served(struct writer *w, const char *verb, const struct net__forward *f) {
    char key[KEY_MAX];
    element(w, verb, in_table, kinds[f->key.kind].served, "%s", key_text(w, &f->key, key));
}

/* Where there are other machines: they answer on this port, too. */
static bool is_anywhere(const struct net__state *s, const struct net__forward *f) {
    return s->own.number && f && f->key.kind == NET__PUB_ANY && f->n_live > 0 && !f->here &&
           !f->key.address6.v6;
}

static void anywhere(struct writer *w, const char *verb, const struct net__forward *f) {
    char key[KEY_MAX];
    element(w, verb, in_table, "anywhere", "%s", key_text(w, &f->key, key));
}

/* The shared chain that chooses one of N slots. */
static void chain(struct buf *out, struct net__state *s, uint32_t kind, uint32_t n) {
    if (n == 0 || s->chains[kind][n]) return;
    const struct kind *k = &kinds[kind];
    s->chains[kind][n] = NET__CHAIN_THERE;
    buf_printf(out, "add chain inet " TABLE " %c%u\n", k->chain, n);
    if (n == 1) {
        buf_printf(out, "add rule inet " TABLE " %c1 meta mark set 0x%x\n", k->chain, MARK);
    } else {
        buf_printf(out,
                   "add rule inet " TABLE " %c%u jump retry\n"
                   "add rule inet " TABLE " %c%u meta mark set numgen random mod %u offset 0x%x\n",
                   k->chain, n, k->chain, n, n, MARK);
    }
    size_t start = out->len;
    buf_printf(out, "add rule inet " TABLE " %c%u %s\n", k->chain, n, k->dnat);
    rules_expand_families(out, start, s->dual_stack);
}

/* A service that grows to thousands has had a chain of each size, and whatever changes would cost more for
 * each of them: those that nobody uses any more go. The small ones will be wanted again. */
static void drop_chains(struct buf *out, const struct net__state *loaded, struct net__state *s) {
    for (size_t i = 0; i < s->n_forwards; i++)
        if (s->forwards[i].n_live > 0)
            s->chains[s->forwards[i].key.kind][s->forwards[i].n_live] |= NET__CHAIN_BUSY;
    for (size_t i = 0; i < loaded->n_forwards; i++) {
        const struct net__forward *f = &loaded->forwards[i];
        uint8_t *chain = &s->chains[f->key.kind][f->n_live];
        if (f->n_live <= CHAINS_KEPT || *chain != NET__CHAIN_THERE) continue;
        char letter = kinds[f->key.kind].chain;
        buf_printf(out, "flush chain inet " TABLE " %c%u\ndelete chain inet " TABLE " %c%u\n",
                   letter, f->n_live, letter, f->n_live);
        *chain = 0;
    }
    for (int k = 0; k < NET__KIND__COUNT; k++)
        for (size_t n = 0; n <= NET__SLOTS_MAX; n++) s->chains[k][n] &= NET__CHAIN_THERE;
}

/* --- sets that follow the networks, tasks and uplinks --- */

static void network_element(struct writer *w, const char *verb, const void *item) {
    const struct net__network *n = item;
    const char *tables[] = {in_table, in_hold};
    const struct ipv6_map_network *dual = w->v6 ? ipv6_map_network(w->ipv6, n->subnet) : NULL;
    struct cidr range = cidr_of_ipv4(n->subnet);
    char subnet[CIDR_TEXT_MAX], gateway[CIDR_TEXT_MAX];
    if (n->refused || !address_text(w, n->gateway, gateway)) return;
    range.prefix_len = (uint8_t) n->prefix_len;
    cidr_text(dual ? &dual->v6.subnet : &range, subnet);
    for (int i = 0; i < 2; i++) {
        if (!w->v6) element(w, verb, tables[i], "ours", "%u", n->id);
        element(w, verb, tables[i], "gateway", "%u . %s", n->id, gateway);
        element(w, verb, tables[i], "samenet", "%s . %s", subnet, subnet);
        if (w->v6) continue;
        if (n->internal) element(w, verb, tables[i], "internal", "%u", n->id);
        if (n->isolated) element(w, verb, tables[i], "isolated", "%u", n->id);
        if (n->of_tenant) element(w, verb, tables[i], "tenants", "%u", n->id);
    }
}

static void share_element(struct writer *w, const char *verb, const void *item) {
    const struct net__share *s = item;
    if (verb == del) {
        for (uint32_t i = 0; i < NET__SHARE_PARTS; i++)
            element(w, verb, in_table, "owners", "%u . 0x%x", s->network, i);
        element(w, verb, in_table, "asking", "%u", s->network);
        element(w, verb, in_table, "asked", "%u", s->network);
        return;
    }
    for (uint32_t i = 0; i < NET__SHARE_PARTS; i++)
        element(w, verb, in_table, "owners", "%u . 0x%x : 0x%x", s->network, i, s->owner + i);
    element(w, verb, in_table, "asking", "%u : jump i%u", s->network, s->each);
    element(w, verb, in_table, "asked", "%u : jump o%u", s->network, s->each);
}

static void self_element(struct writer *w, const char *verb, const void *item) {
    const struct net__self *s = item;
    char a[CIDR_TEXT_MAX], b[CIDR_TEXT_MAX], g[CIDR_TEXT_MAX];
    if (!address_text(w, s->source, a) || !address_text(w, s->destination, b) ||
        !address_text(w, s->gateway, g))
        return;
    if (verb == del) {
        element(w, verb, in_table, "self", "%s . %s", a, b);
    } else {
        element(w, verb, in_table, "self", "%s . %s : %s", a, b, g);
    }
}

/* As cross_element, but by the network's subnet: a task of it elsewhere is behind the device that all
 * networks share. */
static void far_cross_element(struct writer *w, const char *verb, const struct net__cross *c) {
    char from[STR_IPV4_MAX], subnet[STR_IPV4_MAX], address[STR_IPV4_MAX];
    str_from_ipv4(c->source, from);
    str_from_ipv4(c->subnet, subnet);
    element(w, verb, in_table, "samenet", "%s . %s/%u", from, subnet, c->prefix_len);
    element(w, verb, in_hold, "samenet", "%s . %s/%u", from, subnet, c->prefix_len);
    if (verb == del) {
        element(w, verb, in_table, "far", "%s . %s/%u", from, subnet, c->prefix_len);
    } else {
        element(w, verb, in_table, "far", "%s . %s/%u : %s", from, subnet, c->prefix_len,
                str_from_ipv4(c->address, address));
    }
}

static void cross_element(struct writer *w, const char *verb, const void *item) {
    const struct net__cross *c = item;
    char a[STR_IPV4_MAX], b[STR_IPV4_MAX];
    str_from_ipv4(c->source, a);
    element(w, verb, in_table, "crossok", "%s . %u", a, c->group);
    element(w, verb, in_hold, "crossok", "%s . %u", a, c->group);
    if (verb == del) {
        element(w, verb, in_table, "cross", "%s . %u", a, c->group);
    } else {
        element(w, verb, in_table, "cross", "%s . %u : %s", a, c->group,
                str_from_ipv4(c->address, b));
    }
    if (c->subnet) far_cross_element(w, verb, c);
}

static void uplink_element(struct writer *w, const char *verb, const void *item) {
    const struct net__uplink *u = item;
    const char *tables[] = {in_table, in_hold};
    for (int i = 0; i < 2; i++) {
        element(w, verb, tables[i], "uplink", "\"%s\"", u->name);
        element(w, verb, tables[i], "uplink_self", "\"%s\" . \"%s\"", u->name, u->name);
    }
}

static void peer_element(struct writer *w, const char *verb, const void *item) {
    const struct net__peer *p = item;
    const char *tables[] = {in_table, in_hold};
    const char *peers = host_is_v6(&p->address) ? "peers6" : "peers";
    char ip[HOST_IP_MAX], hop[STR_IPV4_MAX], mac[OVERLAY_MAC_TEXT];
    uint8_t m[6];
    host_from_ip(&p->address, ip);
    str_from_ipv4(p->hop, hop);
    overlay_mac_text(p->number, mac);
    overlay_mac(p->number, m);
    for (int i = 0; i < 2; i++) /* a number, as the rule reads it: see frames_in */
        element(w, verb, tables[i], peers, "%s . 0x%02x%02x%02x%02x%02x%02x%s", ip, m[0], m[1],
                m[2], m[3], m[4], m[5],
                verb == del            ? ""
                : net__is_encrypted(p) ? " : goto sealed"
                                       : " : goto plain");
    element(w, verb, in_table, "home", "%s . %s", hop, hop);
    if (p->host_v4 && p->host_v4 != p->hop) {
        str_from_ipv4(p->host_v4, ip);
        element(w, verb, in_table, "home", "%s . %s", ip, hop);
    }
    if (verb == del) {
        element(w, verb, in_table, "entry", "%s", mac);
        element(w, verb, in_table, "zone", "%s", mac);
    } else {
        element(w, verb, in_table, "entry", "%s : 0x%x", mac, OVERLAY_MARK + p->number);
        element(w, verb, in_table, "zone", "%s : %u", mac, p->number & 0xffff);
    }
}

static void machine_element(struct writer *w, const char *verb, const void *item) {
    char ip[STR_IPV4_MAX];
    const struct net__machine *m = item;
    str_from_ipv4(m->address, ip);
    element(w, verb, in_table, "machines", "%s", ip);
    element(w, verb, in_hold, "machines", "%s", ip);
    if (m->unproven) element(w, verb, in_table, "unproven", "%s", ip);
}

/* Allows node NUMBER to send from ADDRESS. */
static void source_element(struct writer *w, const char *verb, const char *set, uint32_t number,
                           const char *address) {
    char mac[OVERLAY_MAC_TEXT];
    overlay_mac_text(number, mac);
    element(w, verb, in_table, set, "%s . %s", mac, address);
    element(w, verb, in_hold, set, "%s . %s", mac, address);
}

static void place_element(struct writer *w, const char *verb, const void *item) {
    const struct net__place *p = item;
    struct cidr first = cidr_of_ipv4(p->subnet);
    char ip[CIDR_TEXT_MAX];
    if (w->v6 && !ipv6_map_subnet_to_ipv6(w->ipv6, p->subnet, p->prefix_len, &first)) return;
    if (w->v6) first.prefix_len = 128;
    source_element(w, verb, p->prefix_len == 32 ? "singles" : "blocks", p->number,
                   cidr_text(&first, ip));
}

static void static_element(struct writer *w, const char *verb, const void *item) {
    const struct net__static *s = item;
    char ip[CIDR_TEXT_MAX];
    if (address_text(w, s->address, ip)) source_element(w, verb, "singles", s->number, ip);
}

static void open_element(struct writer *w, const char *verb, const void *item) {
    const struct net__open *o = item;
    char ip[CIDR_TEXT_MAX];
    if (!address_text(w, o->address, ip)) return;
    element(w, verb, in_table, "opens", "%s . %s . %u", ip,
            o->protocol == IPPROTO_UDP ? "udp" : "tcp", o->port);
}

typedef void (*element_cb)(struct writer *w, const char *verb, const void *item);

static bool has(const void *array, size_t n, size_t size, const void *item) {
    size_t low = 0, high = n;
    while (low < high) { /* by all words, as net__state sorts; memcmp would follow the byte order */
        size_t mid = (low + high) / 2;
        const uint32_t *x = (const uint32_t *) (const void *) ((const char *) array + mid * size);
        const uint32_t *y = item;
        int order = 0;
        for (size_t i = 0; order == 0 && i < size / 4; i++) order = x[i] < y[i] ? -1 : x[i] > y[i];
        if (order == 0) return true;
        if (order < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return false;
}

/* VERB for each item of A that B lacks. */
static void each_missing(struct writer *w, const char *verb, element_cb cb, size_t size,
                         const void *a, size_t n_a, const void *b, size_t n_b) {
    for (size_t i = 0; i < n_a; i++) {
        const char *item = (const char *) a + i * size;
        if (!has(b, n_b, size, item)) cb(w, verb, item);
    }
    writer_end(w);
}

/* The chains that count, one pair for all shares of a size. Made anew, they count on: that is in the set.
 * The kernel looks at all that it has counted before it adds one: so a share is counted in parts.
 * When the whole table is loaded anew, counting begins anew. */
static void share_chains(struct buf *out, const struct net__state *loaded,
                         const struct net__state *wanted) {
    uint32_t last = 0;
    for (size_t i = 0; i < wanted->n_shares; i++) {
        const struct net__share *s = &wanted->shares[i];
        if (s->each == last || has(loaded->shares, loaded->n_shares, sizeof *s, s)) continue;
        last = s->each;
        for (const char *way = "io"; *way; way++)
            buf_printf(out,
                       "add chain inet " TABLE " %c%u\n"
                       "flush chain inet " TABLE " %c%u\n"
                       "add rule inet " TABLE " %c%u ct state != new return\n"
                       "add rule inet " TABLE " %c%u meta mark set numgen inc mod %d\n"
                       "add rule inet " TABLE
                       " %c%u meta mark set meta %cifgroup . meta mark map @owners\n"
                       "add rule inet " TABLE
                       " %c%u add @conns { meta mark ct count over %u } goto over\n"
                       "add rule inet " TABLE " %c%u meta mark set 0 goto counted\n",
                       *way, last, *way, last, *way, last, *way, last, NET__SHARE_PARTS, *way, last,
                       *way, *way, last, last, *way, last);
    }
}

static bool has_tenants(const struct net__state *s) {
    for (size_t i = 0; i < s->n_networks; i++)
        if (s->networks[i].of_tenant) return true;
    return false;
}

/* The kernel puts datagrams together before `guard` sees them, those of all in one place, where a piece waits for half
 * a minute. So a tenant's pieces are judged before that: forged ones would become part of others' datagrams, and many
 * would leave no room. Every packet meets this chain: it is there only where tenants are. */
static void pieces_chain(struct buf *out, const struct net__state *loaded,
                         const struct net__state *wanted) {
    if (has_tenants(loaded) == has_tenants(wanted)) return;
    if (has_tenants(loaded)) {
        buf_puts(out, "flush chain inet " TABLE " pieces\ndelete chain inet " TABLE " pieces\n");
        return;
    }
    buf_printf(out,
               "table inet " TABLE " {\n"
               "  set cutting { type mark; size 65536; flags dynamic,timeout; }\n"
               "  chain pieces { type filter hook prerouting priority -450; policy accept;\n"
               "    ip frag-off & 0x3fff == 0 accept\n"
               "    iifgroup != @tenants accept\n"
               "    meta nfproto ipv6 %s\n"
               "    meta length > 1500 drop\n"
               "    fib saddr . iif oif missing drop\n"
               "    meta mark set 0 meta mark set meta iifgroup . meta mark map @owners update "
               "@cutting { meta mark timeout 2m limit rate over %d/second burst %d packets } drop\n"
               "    meta mark set 0\n"
               "  }\n"
               "}\n",
               wanted->dual_stack ? "exthdr frag missing accept" : "drop", PIECES_PER_S,
               PIECES_AT_ONCE);
}

static void missing_machines6(struct writer *w, const char *verb, const struct net__state *a,
                              const struct net__state *b) {
    char ip[CIDR_TEXT_MAX];
    for (size_t i = 0; i < a->n_machines6; i++) {
        const struct cidr *m = &a->machines6[i];
        if (b->n_machines6 && bsearch(m, b->machines6, b->n_machines6, sizeof *m, cidr_compare))
            continue;
        element(w, verb, in_table, "machines", "%s", cidr_text(m, ip));
        element(w, verb, in_hold, "machines", "%s", ip);
    }
}

/* VERB for everything beside the forwards that A has and B has not. */
static void sets(struct writer *w, const char *verb, const struct net__state *a,
                 const struct net__state *b) {
#define EACH_MISSING(cb, list)                                                                     \
    each_missing(w, verb, cb, sizeof *a->list, a->list, a->n_##list, b->list, b->n_##list)
    w->ipv6 = a->ipv6;
    use_family(w, false);
    EACH_MISSING(network_element, networks);
    EACH_MISSING(share_element, shares);
    EACH_MISSING(self_element, selfs);
    EACH_MISSING(cross_element, crosses);
    EACH_MISSING(uplink_element, uplinks);
    EACH_MISSING(peer_element, peers);
    EACH_MISSING(machine_element, machines);
    EACH_MISSING(place_element, places);
    EACH_MISSING(open_element, opens);
    if (!a->dual_stack) return;
    use_family(w, true);
    EACH_MISSING(network_element, networks);
    EACH_MISSING(self_element, selfs);
    EACH_MISSING(place_element, places);
    EACH_MISSING(open_element, opens);
    EACH_MISSING(static_element, statics);
    missing_machines6(w, verb, a, b);
#undef EACH_MISSING
}

void net__rules_whole(struct buf *out, const struct net_config *cfg, struct net__state *s) {
    static const struct net__state nothing;
    net__rules_write_fallback_table(out, cfg, &s->own);
    net__rules_write_main_table(out, cfg, &s->own);
    memset(s->chains, 0, sizeof s->chains);
    struct writer w = {.out = out};
    share_chains(out, &nothing, s);
    pieces_chain(out, &nothing, s);
    sets(&w, add, s, &nothing);
    writer_end(&w);
    for (size_t i = 0; i < s->n_forwards; i++)
        chain(out, s, s->forwards[i].key.kind, s->forwards[i].n_live);
    for (size_t i = 0; i < s->n_forwards; i++)
        for (uint32_t k = 0; k < s->forwards[i].n_live; k++) slot_add(&w, &s->forwards[i], k);
    for (size_t i = 0; i < s->n_forwards; i++)
        if (s->forwards[i].n_live > 0) verdict(&w, add, &s->forwards[i]);
    for (size_t i = 0; i < s->n_forwards; i++)
        if (s->forwards[i].n_live > 0) served(&w, add, &s->forwards[i]);
    for (size_t i = 0; i < s->n_forwards; i++)
        if (is_anywhere(s, &s->forwards[i])) anywhere(&w, add, &s->forwards[i]);
    writer_end(&w);
}

static uint32_t loaded_slots(const struct net__forward *old) {
    return old ? old->n_loaded : 0;
}

static uint32_t live_slots(const struct net__forward *old) {
    return old ? old->n_live : 0;
}

/* One slot in turn: an element is replaced by delete and add, whatever it was. */
static void slots(struct writer *w, const char *verb, const struct net__forward *old,
                  const struct net__forward *f) {
    for (uint32_t i = 0; i < f->n_live; i++) {
        bool there = i < loaded_slots(old);
        /* A stale IPv6 slot may date from an earlier network with the same IPv4 subnet. */
        bool current = there && (!f->key.address6.v6 || i < old->n_live);
        if (current && old->slots[i] == f->slots[i]) continue;
        if (verb == add) slot_add(w, f, i);
        if (verb == del && there) slot_delete(w, f, i);
    }
}

void net__rules_delta(struct buf *out, const struct net__state *loaded, struct net__state *wanted) {
    struct writer w = {.out = out};
    share_chains(out, loaded, wanted);
    pieces_chain(out, loaded, wanted);
    for (size_t i = 0; i < wanted->n_forwards; i++)
        chain(out, wanted, wanted->forwards[i].key.kind, wanted->forwards[i].n_live);
    const char *verbs[] = {del, add};
    for (int v = 0; v < 2; v++) {
        bool adding = verbs[v] == add;
        sets(&w, verbs[v], adding ? wanted : loaded, adding ? loaded : wanted);
        for (size_t i = 0; i < wanted->n_forwards; i++)
            slots(&w, verbs[v], net__state_find(loaded, &wanted->forwards[i].key),
                  &wanted->forwards[i]);
        for (size_t i = 0; i < wanted->n_forwards; i++) {
            const struct net__forward *f = &wanted->forwards[i];
            uint32_t before = live_slots(net__state_find(loaded, &f->key));
            if (before != f->n_live && (adding ? f->n_live : before) > 0) verdict(&w, verbs[v], f);
        }
        for (size_t i = 0; i < wanted->n_forwards; i++) {
            const struct net__forward *f = &wanted->forwards[i];
            uint32_t before = live_slots(net__state_find(loaded, &f->key));
            if (adding ? before == 0 && f->n_live > 0 : before > 0 && f->n_live == 0)
                served(&w, verbs[v], f);
        }
        for (size_t i = 0; i < wanted->n_forwards; i++) {
            const struct net__forward *f = &wanted->forwards[i];
            bool before = is_anywhere(loaded, net__state_find(loaded, &f->key));
            if (before != is_anywhere(wanted, f) && before != adding) anywhere(&w, verbs[v], f);
        }
        writer_end(&w);
    }
    drop_chains(out, loaded, wanted);
}

void net__rules_trim(struct buf *out, const struct net__state *s, int64_t now_mono_ms) {
    struct writer w = {.out = out};
    for (size_t i = 0; i < s->n_forwards; i++) {
        const struct net__forward *f = &s->forwards[i];
        if (!net__forward_due(f, now_mono_ms)) continue;
        for (uint32_t k = f->n_live; k < f->n_loaded; k++) slot_delete(&w, f, k);
    }
    writer_end(&w);
}

void net__rules_remove(struct buf *out, bool dual_stack) {
    if (dual_stack) buf_puts(out, "table ip6 " TABLE "\ndelete table ip6 " TABLE "\n");
    buf_puts(out, "table ip " TABLE "\n"
                  "delete table ip " TABLE "\n"
                  "table inet " TABLE "\n"
                  "delete table inet " TABLE "\n"
                  "table inet " HOLD " { flags owner; }\n"
                  "delete table inet " HOLD "\n");
}
