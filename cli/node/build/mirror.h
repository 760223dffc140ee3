// SPDX-License-Identifier: Apache-2.0
/* Updates the node's copy of a client's build context (cli/operations/build/file_tree.h). The files are the only state,
 * so the next update completes an interrupted one. Listings are validated: no entry leads outside the copy. */
#ifndef ORLOP_CLI_BUILD_MIRROR_H
#define ORLOP_CLI_BUILD_MIRROR_H

#include "cli/operations/build/file_tree.h"

struct mirror_source {
    /* Requests N objects, which then arrive in that order. */
    int (*request)(void *ctx, const uint8_t *hashes, size_t n);
    /* The next chunk, valid until the next call. An empty one ends the object. */
    int (*read)(void *ctx, ProtobufCBinaryData *ret);
    void *ctx;
};

/* Makes DIR, which no other process may change, equal to the tree with the listing ROOT. */
must_use int mirror_update(const char *dir, const uint8_t root[static FILE_TREE_HASH],
                           const struct mirror_source *source, struct err *err);

#endif
