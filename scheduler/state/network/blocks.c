// SPDX-License-Identifier: Apache-2.0
#include "blocks.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/state/changes.h"

/* Blocks are allocated sequentially, so they are stored in pages of adjacent blocks. */
enum { PAGE_BLOCKS = 8, PAGE_ADDRESSES = PAGE_BLOCKS * BLOCK_SIZE };

static struct block *page_of(const struct network *n, uint32_t address) {
    return index_get(&n->blocks, address / PAGE_ADDRESSES);
}

static size_t block_index_in_page(uint32_t address) {
    return address % PAGE_ADDRESSES / BLOCK_SIZE;
}

const struct block *blocks_of(const struct network *n, uint32_t address) {
    const struct block *page = page_of(n, address);
    return page && page[block_index_in_page(address)].held ? &page[block_index_in_page(address)]
                                                           : NULL;
}

size_t blocks_count_upper_bound(const struct network *n) {
    return n->blocks.n * PAGE_BLOCKS;
}

const struct block *blocks_next(const struct network *n, struct blocks_walk *w) {
    for (;;) {
        if (!w->left) {
            w->page = index_next(&n->blocks, &w->pos);
            if (!w->page) return NULL;
            w->left = PAGE_BLOCKS;
        }
        const struct block *b = &w->page[PAGE_BLOCKS - w->left--];
        if (b->held) return b;
    }
}

static_assert(STATE_NODES_MAX <= UINT16_MAX && BLOCK_SIZE == 16, "struct block");

uint32_t blocks_holder(const struct network *n, uint32_t address) {
    const struct block *b = blocks_of(n, address);
    return b ? b->holders[address - b->address] : 0;
}

static unsigned count_held_by(const struct block *b, uint16_t node) {
    unsigned n = 0;
    for (size_t i = 0; i < BLOCK_SIZE; i++) n += b->holders[i] == node;
    return n;
}

/* Ties go to the holder of the lowest address. */
static uint16_t majority_holder(const struct block *b) {
    unsigned most = 0, all = BLOCK_SIZE - count_held_by(b, 0);
    uint16_t best = 0;
    for (size_t i = 0; i < BLOCK_SIZE && 2 * most <= all; i++) {
        unsigned n = b->holders[i] ? count_held_by(b, b->holders[i]) : 0;
        if (n <= most) continue;
        most = n;
        best = b->holders[i];
    }
    return best;
}

/* Routes do not change while one node holds all used addresses of the block. */
static bool affects_routes(const struct block *b) {
    return !b->owner || count_held_by(b, b->owner) + count_held_by(b, 0) < BLOCK_SIZE;
}

static void set_holder(struct state *s, struct network *n, struct block *b, uint32_t address,
                       uint32_t node) {
    bool news = affects_routes(b);
    uint32_t at = address - b->address;
    b->holders[at] = (uint16_t) node;
    b->held = (uint16_t) (node ? b->held | 1U << at : b->held & ~(1U << at));
    b->owner = majority_holder(b);
    /* A single node needs no routes, and a joining node gets a full task set. */
    if ((news || affects_routes(b)) && map_len(&s->nodes) > 1) state__touch_network(s, n);
}

int blocks_assign_address(struct state *s, struct network *n, uint32_t address,
                          const struct node *node) {
    struct block *page = page_of(n, address);
    if (!page) {
        page = mem_array(PAGE_BLOCKS, sizeof *page);
        if (!page || index_set(&n->blocks, address / PAGE_ADDRESSES, page) < 0) {
            mem_free(page);
            return -ENOMEM;
        }
    }
    struct block *b = &page[block_index_in_page(address)];
    b->address = blocks_first(address);
    ensure(!b->holders[address - b->address]);
    set_holder(s, n, b, address, node->number);
    return 0;
}

void blocks_release_address(struct state *s, struct network *n, uint32_t address) {
    struct block *page = page_of(n, address);
    if (!blocks_of(n, address)) return;
    set_holder(s, n, &page[block_index_in_page(address)], address, 0);
    for (size_t i = 0; i < PAGE_BLOCKS; i++)
        if (page[i].held) return;
    mem_free(index_del(&n->blocks, address / PAGE_ADDRESSES));
}

void blocks_fini(struct network *n) {
    void *page;
    for (size_t i = 0; (page = index_next(&n->blocks, &i));) mem_free(page);
    index_fini(&n->blocks);
}
