// SPDX-License-Identifier: Apache-2.0
/* Divides networks into per-node address blocks, so that peers need an IP route per block rather than per task.
 * If no block is free, or an address is static, it can lie in another node's block and gets a host route. Blocks are
 * derived from task addresses and are not persisted. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_NETWORK_BLOCKS_H
#define ORLOP_SCHEDULER_STATE_NETWORK_BLOCKS_H

#include "scheduler/state/state.h"

enum { BLOCK_PREFIX = 28, BLOCK_SIZE = 1 << (32 - BLOCK_PREFIX) };

struct block {
    uint32_t address;             /* the first */
    uint16_t holders[BLOCK_SIZE]; /* node number for each address; 0: free */
    uint16_t held;                /* bit mask of the addresses in use */
    uint16_t owner;               /* the node with the most addresses */
};

/* Record that a task on NODE acquired or released ADDRESS, and notify nodes of changed IP routes. */
must_use int blocks_assign_address(struct state *s, struct network *n, uint32_t address,
                                   const struct node *node);
void blocks_release_address(struct state *s, struct network *n, uint32_t address);
void blocks_fini(struct network *n);

/* The number of the node whose task has ADDRESS; 0: none has. */
uint32_t blocks_holder(const struct network *n, uint32_t address);
/* The block of ADDRESS; NULL if it is unused. */
const struct block *blocks_of(const struct network *n, uint32_t address);

/* Iterates over used blocks in no order; NULL at the end. W starts zeroed. blocks_count_upper_bound() bounds their number. */
struct blocks_walk {
    const struct block *page;
    size_t pos, left;
};
const struct block *blocks_next(const struct network *n, struct blocks_walk *w);
size_t blocks_count_upper_bound(const struct network *n);

static inline uint32_t blocks_first(uint32_t address) {
    return address & ~(uint32_t) (BLOCK_SIZE - 1);
}

#endif
