// SPDX-License-Identifier: Apache-2.0
/* Transfers a tree that was captured as a patch (patch.h). For pack.c; blocks on the pipe.
 *
 * Each end first writes one byte: whether it has the listing of the base. Unless both do, the new listing is only compressed.
 * It is sent in segments of 128 KiB: a head, and the difference (delta.h) from a window of the base's listing. Then come the
 * records of the patch, and a head of zeros. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PACK_DELTA_H
#define ORLOP_RUNTIME_SNAPSHOT_PACK_DELTA_H

#include "runtime/snapshot/base_tree.h"
#include "runtime/snapshot/pack.h"

struct pack_delta {
    const struct snapdir *store;
    const struct snapstore_pipe *pipe;
    const struct snapstore_id *tree, *base;
    struct err *err;
};

must_use int pack_delta_send_listing(const struct pack_delta *d, const struct tree_file *tree);
/* Writes LEN bytes to FD. The caller verifies them. */
must_use int pack_delta_receive_listing(const struct pack_delta *d, uint64_t len, int fd);

must_use int pack_delta_send_patch(const struct pack_delta *d, struct base_tree *tree);
/* Adds the size of the chunks that the patch describes to *BYTES. */
must_use int pack_delta_receive_patch(const struct pack_delta *d, const struct tree_file *tree,
                                      uint64_t *bytes);

#endif
