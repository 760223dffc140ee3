// SPDX-License-Identifier: Apache-2.0
#include "address.h"

#include <errno.h>
#include <string.h>

#include "nat.h"
#include "proto/base/host.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "scheduler/core/sched.h"

static bool has_v6(const Orlop__Inventory *inv) {
    return inv->address6.len == sizeof((struct host_ip *) 0)->v6;
}

static bool same_v4(const Orlop__Inventory *a, const Orlop__Inventory *b) {
    return a->address && a->address == b->address && !nat_shares_address(a) &&
           !nat_shares_address(b);
}

static bool same_v6(const Orlop__Inventory *a, const Orlop__Inventory *b) {
    return has_v6(a) && has_v6(b) &&
           memcmp(a->address6.data, b->address6.data, b->address6.len) == 0;
}

/* The source address of S's connection. For the local agent, the address that it reports. */
static struct host_ip source_address(const struct session *s) {
    const struct bus_conn *c = bus_stream_conn(s->stream);
    const Orlop__Inventory *inv = s->hello->inventory;
    if (bus_conn_peer(c).uid == (uid_t) -1) return bus_conn_peer_ip(c);
    struct host_ip own = {.v4 = inv->address};
    if (has_v6(inv)) memcpy(own.v6, inv->address6.data, sizeof own.v6);
    return own;
}

static struct session *session_of(const struct agents *a, const struct node *n) {
    const struct agent *g = map_get(&a->by_node, n->name);
    return g && g->session && g->session->stream ? g->session : NULL;
}

typedef bool (*same_address)(const Orlop__Inventory *a, const Orlop__Inventory *b);

/* Returns another node that has INV's address, and is up or reconnecting with it. */
static const struct node *find_address_owner(const struct session *s, const Orlop__Inventory *inv,
                                             same_address same) {
    map_each (const struct node, n, &s->agents->sched->state.nodes) {
        if (!same(n->inventory, inv) || str_eq(n->name, s->hello->node)) continue;
        const struct session *o = session_of(s->agents, n);
        if (n->up || (o && same(o->hello->inventory, inv))) return n;
    }
    return NULL;
}

static bool is_from_v4(const Orlop__Inventory *inv, const struct host_ip *from) {
    return inv->address && inv->address == from->v4;
}

static bool is_from_v6(const Orlop__Inventory *inv, const struct host_ip *from) {
    return has_v6(inv) && memcmp(inv->address6.data, from->v6, sizeof from->v6) == 0;
}

void address_drop_conflicting(struct session *s) {
    Orlop__Inventory *inv = s->hello->inventory;
    struct host_ip from = source_address(s);
    const struct node *v4 = is_from_v4(inv, &from) ? NULL : find_address_owner(s, inv, same_v4);
    const struct node *v6 = is_from_v6(inv, &from) ? NULL : find_address_owner(s, inv, same_v6);
    if (v4) inv->address = 0;
    if (v6) inv->address6.len = 0;
    if (v4 || v6)
        log_warn("session.address",
                 "node=\"%s\" what=\"it claims the address of %s\" next=\"its containers are "
                 "unreachable from other nodes\"",
                 s->hello->node, v4 ? v4->name : v6->name);
}

void address_recheck_after_register(struct agents *a, const char *node) {
    const struct node *n = state_node(&a->sched->state, node);
    struct session *s = n ? session_of(a, n) : NULL;
    if (!s) return;
    if (s->stage > SESSION_REGISTER) { /* its Welcome was based on the earlier state */
        session_fail(s, -EAGAIN, "an earlier registration of this node was applied late");
        return;
    }
    const Orlop__Inventory *inv = n->inventory;
    struct host_ip from = source_address(s);
    if ((!is_from_v4(inv, &from) && find_address_owner(s, inv, same_v4)) ||
        (!is_from_v6(inv, &from) && find_address_owner(s, inv, same_v6)))
        session_fail(s, -EAGAIN, "another node has this address");
}

void address_end_conflicting_sessions(struct session *s) {
    const Orlop__Inventory *inv = s->hello->inventory;
    struct host_ip from = source_address(s);
    map_each (const struct node, n, &s->agents->sched->state.nodes) {
        struct session *o = session_of(s->agents, n);
        if (o && nat_shares_address(inv) && n->inventory->address == inv->address &&
            !nat_shares_address(o->hello->inventory))
            session_fail(o, -EAGAIN, "a node at another site has the same private address");
        if (!o || o == s || !(same_v4(inv, n->inventory) || same_v6(inv, n->inventory))) continue;
        struct host_ip other = source_address(o); /* a system call, so filter first */
        if ((is_from_v4(inv, &from) && same_v4(inv, n->inventory) &&
             !is_from_v4(n->inventory, &other)) ||
            (is_from_v6(inv, &from) && same_v6(inv, n->inventory) &&
             !is_from_v6(n->inventory, &other)))
            session_fail(o, -EAGAIN, "another node has this address");
    }
}
