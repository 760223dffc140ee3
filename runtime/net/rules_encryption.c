// SPDX-License-Identifier: Apache-2.0
#include "rules_encryption.h"

#include <stdlib.h>

#include "compare.h"
#include "ifname.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "rules_int.h"

/* The destination MAC address of a frame, after the UDP and VXLAN headers. */
#define INNER_RECEIVER "@th,128,48"

static const char *const tables[] = {TABLE, HOLD};

static bool any_encrypted(const struct net__state *s) {
    for (size_t i = 0; s && i < s->n_peers; i++)
        if (net__is_encrypted(&s->peers[i])) return true;
    return false;
}

/* The rules drop: VXLAN outside WireGuard; packets for remote containers outside VXLAN; and responses that must return
 * through the node where their connection entered. */
static void add_no_cleartext_chain(struct buf *out, const char *table, bool dual_stack) {
    static_assert(NET__BLOCK == 28, "the mask below");
    buf_printf(
        out,
        "table inet %s {%s\n"
        "  set encrypted_peers { typeof " INNER_RECEIVER "; }\n"
        "  set remote_blocks { type ipv4_addr; }\n"
        "  set remote_singles { type ipv4_addr; }\n"
        "  chain no_cleartext { type filter hook postrouting priority filter; policy accept;\n"
        "    meta oifgroup & 0xffff0000 == 0x%x accept\n"
        "    oif lo accept\n"
        "    udp dport %d " INNER_RECEIVER " @encrypted_peers drop\n"
        "    ip daddr & 255.255.255.240 @remote_blocks drop\n"
        "    ip daddr @remote_singles drop\n"
        "%s"
        "    ct mark & 0xff000000 == 0x%x ct direction reply drop\n"
        "  }\n"
        "}\n",
        table, str_eq(table, HOLD) ? " flags owner;" : "", NET__GROUP_BASE, DEFAULT_OVERLAY_PORT,
        dual_stack ? "    ip6 daddr . ip6 daddr @samenet6 drop\n" : "", OVERLAY_MARK);
}

static void delete_no_cleartext_chain(struct buf *out, const char *table) {
    static const char *const sets[] = {"encrypted_peers", "remote_blocks", "remote_singles"};
    buf_printf(out, "flush chain inet %s no_cleartext\ndelete chain inet %s no_cleartext\n", table,
               table);
    for (size_t i = 0; i < array_len(sets); i++)
        buf_printf(out, "delete set inet %s %s\n", table, sets[i]);
}

/* One command with the elements that A has and B lacks. */
struct difference {
    struct buf *out;
    const char *verb, *table;
    const struct net__state *a, *b;
};

static void begin_element(const struct difference *d, const char *set, size_t index) {
    if (index)
        buf_puts(d->out, ", ");
    else
        buf_printf(d->out, "%s element inet %s %s { ", d->verb, d->table, set);
}

static void write_encrypted_peer_difference(const struct difference *d) {
    size_t n = 0;
    for (size_t i = 0; i < d->a->n_peers; i++) {
        const struct net__peer *p = &d->a->peers[i], *other = net__state_peer(d->b, p->number);
        uint8_t m[6];
        if (!net__is_encrypted(p) || (other && net__is_encrypted(other))) continue;
        overlay_mac(p->number, m);
        begin_element(d, "encrypted_peers", n++);
        buf_printf(d->out, "0x%02x%02x%02x%02x%02x%02x", m[0], m[1], m[2], m[3], m[4], m[5]);
    }
    if (n) buf_puts(d->out, " }\n");
}

static void write_remote_block_difference(const struct difference *d, const char *set,
                                          uint32_t prefix_len) {
    size_t n = 0;
    for (size_t i = 0; i < d->a->n_places; i++) {
        const struct net__place *p = &d->a->places[i], *other = NULL;
        char ip[STR_IPV4_MAX];
        if (p->prefix_len != prefix_len) continue;
        if (d->b->n_places)
            other = bsearch(p, d->b->places, d->b->n_places, sizeof *p, compare_u32);
        if (other && other->prefix_len == prefix_len) continue;
        begin_element(d, set, n++);
        buf_puts(d->out, str_from_ipv4(p->subnet, ip));
    }
    if (n) buf_puts(d->out, " }\n");
}

static void write_difference(const struct difference *d) {
    write_encrypted_peer_difference(d);
    write_remote_block_difference(d, "remote_blocks", NET__BLOCK);
    write_remote_block_difference(d, "remote_singles", 32);
}

void net__rules_update_no_cleartext(struct buf *out, const struct net__state *old,
                                    const struct net__state *want) {
    static const struct net__state empty;
    bool had = any_encrypted(old), has = any_encrypted(want);
    if (!had) old = &empty;
    for (size_t i = 0; i < array_len(tables); i++) {
        if (had && !has) delete_no_cleartext_chain(out, tables[i]);
        if (!has) continue;
        if (!had) add_no_cleartext_chain(out, tables[i], want->dual_stack);
        write_difference(&(struct difference){out, "delete", tables[i], old, want});
        write_difference(&(struct difference){out, "add", tables[i], want, old});
    }
}
