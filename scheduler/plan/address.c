// SPDX-License-Identifier: Apache-2.0
#include "address.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/str.h"
#include "scheduler/state/network/blocks.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/network_admin/net_growth.h"
#include "scheduler/state/network_admin/net_standalone.h"

/* A network's address blocks that are not full, bucketed by owner (node number & mask) and sorted
 * by owner and address. */
struct owned {
    uint32_t mask;
    uint32_t *ends;   /* end offset of each bucket */
    uint64_t *blocks; /* index_pair(node, address); NULL: not listed yet */
};

/* Address allocation state for one network, kept for the duration of a plan. */
struct search {
    struct plan *p;
    const struct network *n;
    const Orlop__Network *def;
    uint32_t first, hosts, prefix_len; /* ip_range, or the whole subnet */
    uint32_t next_host;                /* follows the last allocated host number */
    uint32_t passed;                   /* hosts that find_in_new_block() has already skipped */
    bool used_up;                      /* no free address; none is released during a plan */
    struct owned owned;
    uint32_t node; /* the node of the current allocation */
    const struct service *svc;
};

/* --- blocks ---------------------------------------------------------------------------------- */

/* The plan's changes to a block, packed into an index value. */
struct picked {
    uint16_t bits;  /* allocated addresses */
    uint16_t owner; /* the new owner; 0 if the block already had one */
};

static struct picked planned_block_changes(const struct search *x, uint32_t block) {
    uintptr_t v = (uintptr_t) index_get(&x->p->picked, index_pair(x->n->id, block));
    return (struct picked){(uint16_t) v, (uint16_t) (v >> 16)};
}

/* The node that owns BLOCK, including assignments in this plan. */
static uint32_t block_owner_node(const struct search *x, uint32_t block) {
    const struct block *b = blocks_of(x->n, block);
    return b ? b->owner : planned_block_changes(x, block).owner;
}

/* A bit for each of the aux_addresses in BLOCK. */
static uint32_t aux_address_mask(const struct search *x, uint32_t block) {
    return (uint32_t) (uintptr_t) index_get(&x->p->aux, index_pair(x->n->id, block));
}

/* A bit for each address of BLOCK that is in use, allocated by this plan, or reserved. */
static uint32_t taken_address_mask(const struct search *x, uint32_t block) {
    const struct block *b = blocks_of(x->n, block);
    return (b ? b->held : 0U) | planned_block_changes(x, block).bits | aux_address_mask(x, block);
}

/* ADDRESS must not be taken. With USED, this also allows a released address that is ready for reuse. */
static bool is_usable(const struct search *x, uint32_t address, bool used) {
    const struct network *n = x->n;
    if (address - x->first >= x->hosts || index_get(&n->reserved, address)) return false;
    const struct holding *h = state_holding(x->p->s, n->id, address);
    if (h && (!used || h->barrier_idx > x->p->acked_idx)) return false;
    return net_address_free(x->p->s, n, address, x->svc, NULL) == 0 &&
           net_ipv6_automatic_is_free(n, address);
}

static uint32_t find_in_block(const struct search *x, uint32_t block, bool used) {
    uint32_t taken = taken_address_mask(x, block);
    for (uint32_t i = 0; i < BLOCK_SIZE; i++)
        if (!(taken >> i & 1) && is_usable(x, block + i, used)) return block + i;
    return 0;
}

static int by_value(const void *a, const void *b) {
    uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;
    return x < y ? -1 : x > y;
}

/* A counting sort, because this runs for each network in each plan, and most buckets have at most
 * one block. */
static void sort_blocks_by_owner(const struct network *n, struct owned *o) {
    const struct block *b;
    for (struct blocks_walk w = {0}; (b = blocks_next(n, &w));)
        o->ends[b->owner & o->mask] += b->held != UINT16_MAX;
    for (uint32_t i = 0, begin = 0; i <= o->mask; i++) {
        uint32_t count = o->ends[i];
        o->ends[i] = begin;
        begin += count;
    }
    for (struct blocks_walk w = {0}; (b = blocks_next(n, &w));)
        if (b->held != UINT16_MAX)
            o->blocks[o->ends[b->owner & o->mask]++] = index_pair(b->owner, b->address);
    for (uint32_t i = 0, begin = 0; i <= o->mask; begin = o->ends[i++])
        if (o->ends[i] - begin > 1)
            qsort(&o->blocks[begin], o->ends[i] - begin, sizeof *o->blocks, by_value);
}

static const struct owned *get_blocks_by_owner(struct search *x) {
    struct owned *o = &x->owned;
    if (o->blocks) return o;
    size_t most = blocks_count_upper_bound(x->n), parts = 1;
    while (parts < 4 * most && parts <= STATE_NODES_MAX) parts *= 2;
    o->blocks = arena_alloc(&x->p->arena, most * sizeof *o->blocks + parts * sizeof *o->ends);
    if (!o->blocks) {
        x->p->error = -ENOMEM;
        return NULL;
    }
    o->mask = (uint32_t) parts - 1;
    o->ends = (uint32_t *) (o->blocks + most);
    sort_blocks_by_owner(x->n, o);
    return o;
}

static uint32_t find_in_owned_blocks(struct search *x, bool used) {
    const struct owned *o = get_blocks_by_owner(x);
    if (!o) return 0;
    uint32_t address = 0, number = x->node, part = number & o->mask;
    for (uint32_t i = part ? o->ends[part - 1] : 0; !address && i < o->ends[part]; i++)
        if (o->blocks[i] >> 32 == number) address = find_in_block(x, (uint32_t) o->blocks[i], used);
    return address;
}

static uint64_t network_node_key(const struct search *x) {
    return index_pair(x->n->id, x->node);
}

/* Tries the block that this plan last assigned to the node, then the next unowned one. Skipped
 * blocks cannot become free during a plan, so the search resumes where it stopped. */
static uint32_t find_in_new_block(struct search *x) {
    uintptr_t given = (uintptr_t) index_get(&x->p->given, network_node_key(x));
    uint32_t address = given ? find_in_block(x, (uint32_t) given, true) : 0;
    while (!address && x->passed < x->hosts) {
        uint32_t block = blocks_first(x->first + (x->n->next_host + x->passed) % x->hosts);
        if (!block_owner_node(x, block)) address = find_in_block(x, block, true);
        if (!address) x->passed += BLOCK_SIZE;
    }
    return address;
}

/* --- allocation ------------------------------------------------------------------------------- */

static uint32_t find_anywhere(const struct search *x) {
    for (uint32_t i = 0; i < x->hosts; i++) {
        uint32_t address = x->first + (x->next_host + i) % x->hosts;
        uint32_t block = blocks_first(address);
        if (!(taken_address_mask(x, block) >> (address - block) & 1) && is_usable(x, address, true))
            return address;
    }
    return 0;
}

static int record_allocation(struct search *x, uint32_t address) {
    struct plan *p = x->p;
    uint32_t block = blocks_first(address);
    struct picked was = planned_block_changes(x, block);
    bool is_new = !was.owner && !blocks_of(x->n, block);
    uintptr_t now = (is_new ? x->node : was.owner) << 16 | was.bits | 1U << (address - block);
    x->next_host = (address & ~net_mask(x->n->prefix_len)) + 1;
    int r = index_set(&p->picked, index_pair(x->n->id, block), (void *) now);
    return r < 0 || !is_new ? r
                            : index_set(&p->given, network_node_key(x), (void *) (uintptr_t) block);
}

static struct search init_search(struct plan *p, const struct network *n) {
    struct search x = {.p = p,
                       .n = n,
                       .def = net_definition(n),
                       .first = n->subnet,
                       .prefix_len = n->prefix_len,
                       .next_host = n->next_host};
    x.hosts = ~net_mask(n->prefix_len); /* also the broadcast address' number */
    if (x.def && str_to_cidr4(x.def->ip_range, &x.first, &x.prefix_len) == 0)
        x.hosts = ~net_mask(x.prefix_len) + (x.prefix_len > n->prefix_len);
    return x;
}

static int reserve_address(const struct search *x, uint32_t address) {
    uint32_t block = blocks_first(address);
    uintptr_t bits = aux_address_mask(x, block) | 1U << (address - block);
    return index_set(&x->p->aux, index_pair(x->n->id, block), (void *) bits);
}

/* No task may get a service's ipv6_address as its automatic address, even before that service starts. */
static int reserve_static_ipv6(const struct search *x) {
    if (!x->n->ipv6 || !x->n->app) return 0;
    const Orlop__App *app = x->n->app->spec->app;
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_networks; k++) {
            uint32_t owner =
                net_ipv6_automatic_to_ipv4(x->n, app->services[i]->networks[k]->ipv6_address);
            if (owner && reserve_address(x, owner) < 0) return -ENOMEM;
        }
    return 0;
}

/* Done once per plan, because every allocation has to skip these addresses. */
static int reserve_aux_addresses(const struct search *x) {
    uint32_t address;
    int r = reserve_static_ipv6(x);
    for (size_t i = 0; !r && x->def && i < x->def->n_aux_addresses; i++)
        if (str_to_ipv4(x->def->aux_addresses[i], &address) == 0) r = reserve_address(x, address);
    return r;
}

/* Returns NULL if memory runs out. */
static struct search *get_network_search(struct plan *p, const struct network *n) {
    struct search *x = index_get(&p->networks, n->id);
    if (x) return x;
    x = arena_alloc(&p->arena, sizeof *x);
    if (!x || index_set(&p->networks, n->id, x) < 0) return NULL;
    *x = init_search(p, n);
    return reserve_aux_addresses(x) < 0 ? NULL : x;
}

int address_explain_exhaustion(struct plan *p, const struct network *n, struct err *why) {
    uint32_t room = 0;
    if (!why) return -ENOSPC;
    const struct search x = init_search(p, n);
    for (uint32_t at = x.first; at - x.first < x.hosts; at++) {
        bool is_aux = aux_address_mask(&x, blocks_first(at)) >> at % BLOCK_SIZE & 1;
        room += blocks_holder(n, at) || state_holding(p->s, n->id, at) ||
                (!is_aux && is_usable(&x, at, true));
    }
    char text[STR_IPV4_MAX];
    struct err against = {0};
    if (net_should_grow(p->s, n, n->prefix_len - 1, &against) == -EBUSY)
        return err_say(
            why, -ENOSPC,
            "network %s has no free address: %s/%u has room for %u containers, and cannot grow: %s",
            n->name, str_from_ipv4(x.first, text), x.prefix_len, room, against.text);
    return err_say(why, -ENOSPC,
                   "network %s has no free address: %s/%u has room for %u containers, and released "
                   "addresses are reused only after 2 minutes; set a larger `%s`",
                   n->name, str_from_ipv4(x.first, text), x.prefix_len, room,
                   x.prefix_len > n->prefix_len ? "ip_range" : "subnet");
}

uint32_t address_allocate(struct plan *p, const struct network *n, uint32_t node,
                          const struct service *svc) {
    struct search *x = get_network_search(p, n);
    uint32_t address = 0;
    if (!x) {
        p->error = -ENOMEM;
        return 0;
    }
    if (x->used_up) return 0;
    x->node = node;
    x->svc = svc;
    if (map_len(&p->s->nodes) > 1) {
        address = find_in_owned_blocks(x, false);
        if (!address) address = find_in_owned_blocks(x, true);
        if (!address) address = find_in_new_block(x);
    }
    if (!address) address = find_anywhere(x);
    x->used_up = !address;
    if (address && record_allocation(x, address) < 0) p->error = -ENOMEM;
    return address;
}
