// SPDX-License-Identifier: Apache-2.0
#include "multicast.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "rules_int.h"

enum { NO_SLOT = MULTICAST_MEMBERS_MAX, RULES_MIN = 16 };

/* A NAT chain sees only packets without a conntrack entry, so established traffic pays nothing, and `guard` has
 * checked the source. The original is dropped before it gets an entry. `dup` decrements the TTL, but mDNS and VRRP
 * must arrive with 255. The sender discards its own copy, which has a local source address. */
static const char chains[] =
    "table ip " TABLE " {\n"
    "  set senders { type ipv4_addr; }\n"
    "  map members { type devgroup . mark : ipv4_addr; }\n"
    "  chain copy {\n"
    "    ip ttl 255 ip ttl set 0\n"
    "  }\n"
    "  chain multicast { type nat hook prerouting priority dstnat - 1; policy accept;\n"
    "    meta pkttype host accept\n"
    "    iifname != \"olv*\" accept\n"
    "    ip saddr != @senders accept\n"
    "    ip protocol != igmp jump copy\n"
    "    drop\n"
    "  }\n"
    "}\n";

static int compare_numbers(const void *a, const void *b) {
    const uint32_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static bool sorted_array_contains(const uint32_t *sorted, size_t n, uint32_t number) {
    return n && bsearch(&number, sorted, n, sizeof number, compare_numbers);
}

static int compare_members(const void *a, const void *b) {
    const struct multicast_member *x = a, *y = b;
    int order = compare_numbers(&x->network, &y->network);
    return order ? order : compare_numbers(&x->address, &y->address);
}

static uint32_t find_member_slot(const struct multicast_members *all,
                                 const struct multicast_member *m) {
    const struct multicast_member *found =
        all->n ? bsearch(m, all->v, all->n, sizeof *m, compare_members) : NULL;
    return found ? found->slot : NO_SLOT;
}

/* V has the N members of one network. Members that are already in nftables keep their slots. */
static void assign_slots(struct multicast_member *v, size_t n,
                         const struct multicast_members *loaded) {
    bool used[NO_SLOT + 1] = {0};
    uint32_t next = 0;
    for (size_t i = 0; i < n; i++) {
        v[i].slot = find_member_slot(loaded, &v[i]);
        used[v[i].slot] = true;
    }
    for (size_t i = 0; i < n; i++) {
        while (next < NO_SLOT && used[next]) next++;
        if (v[i].slot == NO_SLOT && next < NO_SLOT) v[i].slot = next++;
    }
}

/* Merges the N sorted members of ADDED into W, which has room for them. */
static void merge_members(struct multicast_members *w, const struct multicast_member *added,
                          size_t n) {
    size_t end = w->n;
    w->n += n;
    for (; n > 0; n--) {
        size_t first = end;
        while (first > 0 && compare_members(&w->v[first - 1], &added[n - 1]) > 0) first--;
        memmove(w->v + first + n, w->v + first, (end - first) * sizeof *w->v);
        w->v[first + n - 1] = added[n - 1];
        end = first;
    }
}

static int add_members(struct multicast *m, const struct net_local *local, size_t n_local) {
    struct multicast_members *w = &m->wanted;
    auto_free struct multicast_member *added = mem_array(n_local + 1, sizeof *added);
    size_t n_added = 0;
    /* Reserve memory now, so that multicast_write_pending() cannot fail. */
    if (!added || vec_reserve(w, n_local) < 0 || vec_reserve(&m->loaded, w->n + n_local) < 0)
        return -ENOMEM;
    for (size_t i = 0; i < n_local; i++)
        if (sorted_array_contains(m->networks, m->n_networks, local[i].network))
            added[n_added++] =
                (struct multicast_member){local[i].network, local[i].address, NO_SLOT};
    m->pending |= n_added > 0;
    if (!m->pending) return 0;
    qsort(added, n_added, sizeof *added, compare_members);
    merge_members(w, added, n_added);
    size_t unique = 0; /* a task and its replacement can have the same static address */
    for (size_t i = 0; i < w->n; i++)
        if (!unique || compare_members(&w->v[unique - 1], &w->v[i]) != 0) w->v[unique++] = w->v[i];
    w->n = unique;
    for (size_t first = 0, end = 0; first < w->n; first = end) {
        bool lacks_slots = false;
        for (; end < w->n && w->v[end].network == w->v[first].network; end++)
            lacks_slots |= w->v[end].slot == NO_SLOT;
        if (lacks_slots) assign_slots(w->v + first, end - first, &m->loaded);
    }
    return 0;
}

int multicast_apply(struct multicast *m, const struct net_view *view) {
    uint32_t *ids = mem_resize(m->networks, view->n_networks + 1, sizeof *ids);
    if (!ids) return -ENOMEM;
    m->networks = ids;
    m->n_networks = m->wanted.n = 0;
    m->pending = true;
    for (size_t i = 0; i < view->n_networks; i++)
        if (!*view->networks[i]->tenant && !view->networks[i]->isolated)
            ids[m->n_networks++] = view->networks[i]->id;
    qsort(ids, m->n_networks, sizeof *ids, compare_numbers);
    return add_members(m, view->local, view->n_local);
}

int multicast_change(struct multicast *m, const struct net_change *change) {
    if (!change->n_addresses) return 0;
    auto_free uint32_t *changed = mem_dup(change->addresses, change->n_addresses * sizeof *changed);
    if (!changed) return -ENOMEM;
    qsort(changed, change->n_addresses, sizeof *changed, compare_numbers);
    size_t kept = 0;
    for (size_t i = 0; i < m->wanted.n; i++)
        if (!sorted_array_contains(changed, change->n_addresses, m->wanted.v[i].address))
            m->wanted.v[kept++] = m->wanted.v[i];
    m->pending |= kept < m->wanted.n;
    m->wanted.n = kept;
    return add_members(m, change->local, change->n_local);
}

enum set { SENDERS, MEMBERS };

/* Adds or deletes, with one command, the members of A that B lacks. */
static void write_member_difference(struct buf *out, enum set set, bool add,
                                    const struct multicast_members *a,
                                    const struct multicast_members *b) {
    char ip[STR_IPV4_MAX];
    size_t written = 0;
    for (size_t i = 0, k = 0; i < a->n; i++) { /* both are sorted */
        const struct multicast_member *x = &a->v[i];
        while (k < b->n && compare_members(&b->v[k], x) < 0) k++;
        const bool is_in_b =
            k < b->n && compare_members(&b->v[k], x) == 0 && b->v[k].slot == x->slot;
        if (x->slot == NO_SLOT || is_in_b) continue;

        if (written++)
            buf_puts(out, ", ");
        else
            buf_printf(out, "%s element ip " TABLE " %s { ", add ? "add" : "delete",
                       set == SENDERS ? "senders" : "members");
        if (set == MEMBERS)
            buf_printf(out, "%u . 0x%x%s", x->network, MARK + x->slot, add ? " : " : "");
        if (set == SENDERS || add) buf_puts(out, str_from_ipv4(x->address, ip));
    }
    if (written) buf_puts(out, " }\n");
}

void multicast_write_pending(struct multicast *m, struct buf *out) {
    uint32_t needed = RULES_MIN;
    if (!m->pending) return;
    m->pending = false;
    for (size_t i = 0; i < m->wanted.n; i++)
        while (needed <= m->wanted.v[i].slot && needed < NO_SLOT) needed *= 2;
    for (; m->n_rules < needed; m->n_rules++)
        buf_printf(out,
                   "add rule ip " TABLE
                   " copy meta mark set 0x%x dup to meta iifgroup . meta mark map @members\n",
                   MARK + m->n_rules);
    for (enum set set = SENDERS; set <= MEMBERS; set++) {
        write_member_difference(out, set, false, &m->loaded, &m->wanted);
        write_member_difference(out, set, true, &m->wanted, &m->loaded);
    }
    if (m->wanted.n) memcpy(m->loaded.v, m->wanted.v, m->wanted.n * sizeof *m->wanted.v);
    m->loaded.n = m->wanted.n;
}

void multicast_write_all(struct multicast *m, struct buf *out) {
    buf_puts(out, chains);
    m->loaded.n = 0;
    m->n_rules = 0;
    m->pending = true;
    multicast_write_pending(m, out);
}

void multicast_clear(struct multicast *m) {
    mem_free(m->wanted.v);
    mem_free(m->loaded.v);
    mem_free(m->networks);
    *m = (struct multicast){0};
}
