// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/blocks.h - which node has which part of a network.
 *
 * Role     a network is routed to the nodes in blocks: each takes one when it needs addresses, so
 *          that others have a few routes to it and not one for each task. When no block is free, or
 *          an address is asked for by name, it lies in the block of another node and has a route of
 *          its own. Nothing of it is stored: it follows from who holds what.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_STATE_BLOCKS_H
#define ORLOP_SCHEDULER_STATE_BLOCKS_H

#include "state.h"

enum { BLOCK_PREFIX = 28, BLOCK_SIZE = 1 << (32 - BLOCK_PREFIX) };

struct block {
    uint32_t address;             /* the first */
    uint16_t holders[BLOCK_SIZE]; /* numbers of nodes; 0: nobody */
    uint16_t held;                /* a bit for each */
    uint16_t owner;               /* who has most of it */
};

/* NODE has a task with ADDRESS of N, or had: nodes hear of the routes that this changes. */
must_use int blocks_take(struct state *s, struct network *n, uint32_t address,
                         const struct node *node);
void blocks_leave(struct state *s, struct network *n, uint32_t address);
void blocks_fini(struct network *n);

/* The number of the node whose task has ADDRESS; 0: none has. */
uint32_t blocks_holder(const struct network *n, uint32_t address);
/* The block of ADDRESS; NULL: nobody has anything of it. */
const struct block *blocks_of(const struct network *n, uint32_t address);

/* All of which somebody has something, in no order; NULL at the end. W is zeroed at first. There are at most blocks_most. */
struct blocks_walk {
    const struct block *page;
    size_t pos, left;
};
const struct block *blocks_next(const struct network *n, struct blocks_walk *w);
size_t blocks_most(const struct network *n);

static inline uint32_t blocks_first(uint32_t address) {
    return address & ~(uint32_t) (BLOCK_SIZE - 1);
}

#endif
