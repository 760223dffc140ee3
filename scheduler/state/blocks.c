// SPDX-License-Identifier: Apache-2.0
#include "blocks.h"

#include <errno.h>

#include "changes.h"
#include "runtime/base/mem.h"

const struct block *blocks_of(const struct network *n, uint32_t address) {
    return index_get(&n->blocks, blocks_first(address));
}

static size_t count(const struct block *b, const struct node *node) {
    size_t n = 0;
    for (size_t i = 0; i < BLOCK_SIZE; i++) n += b->holders[i] == node;
    return n;
}

const struct node *blocks_owner(const struct block *b) {
    const struct node *best = NULL;
    size_t most = 0;
    for (size_t i = 0; i < BLOCK_SIZE; i++) {
        size_t n = b->holders[i] ? count(b, b->holders[i]) : 0;
        if (n <= most) continue;
        most = n;
        best = b->holders[i];
    }
    return best;
}

/* One holder more or less is no news as long as the block is all its owner's. */
static bool is_news(const struct block *b) {
    const struct node *owner = blocks_owner(b);
    return !owner || count(b, owner) + count(b, NULL) < BLOCK_SIZE;
}

/* A single node routes nothing; who joins it begins with a full set. */
static void tell(struct state *s, struct network *n, bool news) {
    if (news && map_len(&s->nodes) > 1) state__touch_network(s, n);
}

int blocks_take(struct state *s, struct network *n, uint32_t address, const struct node *node) {
    struct block *b = index_get(&n->blocks, blocks_first(address));
    if (!b) {
        b = mem_zalloc(sizeof *b);
        if (!b || index_set(&n->blocks, blocks_first(address), b) < 0) {
            mem_free(b);
            return -ENOMEM;
        }
        b->address = blocks_first(address);
    }
    bool news = is_news(b);
    b->holders[address - b->address] = node;
    tell(s, n, news || is_news(b));
    return 0;
}

void blocks_leave(struct state *s, struct network *n, uint32_t address) {
    struct block *b = index_get(&n->blocks, blocks_first(address));
    if (!b) return;
    bool news = is_news(b);
    b->holders[address - b->address] = NULL;
    tell(s, n, news || is_news(b));
    if (count(b, NULL) == BLOCK_SIZE) mem_free(index_del(&n->blocks, b->address));
}

void blocks_fini(struct network *n) {
    void *b;
    for (size_t i = 0; (b = index_next(&n->blocks, &i));) mem_free(b);
    index_fini(&n->blocks);
}
