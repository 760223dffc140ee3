// SPDX-License-Identifier: Apache-2.0
#include "usage.h"

#include "walk.h"

enum { INODE_SHARES = 1 << 20 };

/* Each of a file's N hard links counts as 1/N of the file, so no table of visited inodes is needed. */
struct counter {
    struct disk_usage *sum;
    uint64_t inode_shares;
    dev_t dev;
};

static int add_entry_usage(const struct walk_entry *e, void *ctx) {
    struct counter *c = ctx;
    if (e->error) {
        c->sum->partial = true;
        return 0;
    }
    if (e->depth == 0) c->dev = e->st.st_dev;
    if (S_ISDIR(e->st.st_mode) && e->st.st_dev != c->dev) return 0;
    c->sum->bytes += (uint64_t) e->st.st_blocks * 512 / walk_links(e);
    c->inode_shares += INODE_SHARES / walk_links(e);
    if (S_ISDIR(e->st.st_mode) && walk_children(e, 0, add_entry_usage, c) < 0)
        c->sum->partial = true;
    return 0;
}

void disk_usage_add(int dirfd, const char *path, struct disk_usage *sum) {
    struct counter c = {.sum = sum};
    (void) walk_path(dirfd, path, 0, add_entry_usage, &c);
    sum->inodes += (c.inode_shares + INODE_SHARES / 2) / INODE_SHARES;
}
