// SPDX-License-Identifier: Apache-2.0
/* A build context as a Merkle tree, like Git's. Its objects are file contents, link targets and directory listings
 * (BuildListing), named by their SHA-256. The client and the builder each scan their copy, and the builder requests the
 * objects that differ. Times and owners are not included, so a fresh checkout transfers nothing. */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_FILE_TREE_H
#define ORLOP_CLI_OPERATIONS_BUILD_FILE_TREE_H

#include <stdint.h>

#include "proto/base/map.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"

enum { FILE_TREE_HASH = 32, FILE_TREE_LISTING_MAX = 64 << 20 };

struct file_object {
    const char *path; /* of a regular file; NULL: the object is DATA */
    const uint8_t *data;
    size_t len;
};

struct file_tree {
    struct arena arena;
    struct map objects;
};

void file_tree_init(struct file_tree *t);
void file_tree_fini(struct file_tree *t);
/* Adds the objects of DIR, without what the .dockerignore patterns IGNORED exclude, and without sockets, pipes and
 * devices. RET is the hash of DIR's listing. */
must_use int file_tree_scan(struct file_tree *t, const char *dir, const struct strv *ignored,
                            uint8_t ret[static FILE_TREE_HASH], struct err *err);
/* NULL: no such object. */
const struct file_object *file_tree_find(const struct file_tree *t,
                                         const uint8_t hash[static FILE_TREE_HASH]);

/* Hashes FD from its offset to its end. */
must_use int file_tree_hash_fd(int fd, uint8_t ret[static FILE_TREE_HASH]);

#endif
