// SPDX-License-Identifier: Apache-2.0
#include "usage.h"

#include "walk.h"

enum { INODE_SHARES = 1 << 20 };

/* Counting shares of hard-linked files needs no memory, however many a container has created. */
struct counter {
    struct disk_usage *sum;
    uint64_t inode_shares;
    dev_t dev;
};

static int count_entry(const struct walk_entry *e, void *ctx) {
    struct counter *c = ctx;
    if (e->error) {
        c->sum->partial = true;
        return 0;
    }
    if (e->depth == 0) c->dev = e->st.st_dev;
    if (S_ISDIR(e->st.st_mode) && e->st.st_dev != c->dev) return 0;
    c->sum->bytes += (uint64_t) e->st.st_blocks * 512 / walk_links(e);
    c->inode_shares += INODE_SHARES / walk_links(e);
    if (S_ISDIR(e->st.st_mode) && walk_children(e, 0, count_entry, c) < 0) c->sum->partial = true;
    return 0;
}

void disk_usage_add(int dirfd, const char *path, struct disk_usage *sum) {
    struct counter c = {.sum = sum};
    (void) walk_path(dirfd, path, 0, count_entry, &c);
    sum->inodes += (c.inode_shares + INODE_SHARES / 2) / INODE_SHARES;
}
