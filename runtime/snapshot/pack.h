// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/pack.h - trees from one store into another, as a stream.
 *
 * Format   for each tree: the length of its listing (8 bytes), the listing, and the bytes of chunks in the order in which
 *          it names them, each once. In a dialogue the receiver answers each listing with one bit for each of its
 *          pieces, and only those come. Both ends are told which trees they are: nothing else is believed.
 * Thread   [any]; blocks for as long as the pipe does.
 * Errors   those of snapstore.h, and the pipe's.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PACK_H
#define ORLOP_RUNTIME_SNAPSHOT_PACK_H

#include "runtime/snapshot/snapstore.h"

struct snapstore_pipe {
    /* All N bytes, or a negative errno with a sentence. */
    int (*read)(void *ctx, void *data, size_t n, struct err *err);
    int (*write)(void *ctx, const void *data, size_t n, struct err *err);
    void *ctx;
};
/* On a blocking descriptor, which must stay at *FD. -ENODATA: it has ended. */
struct snapstore_pipe snapstore_pipe_of(int *fd);

struct snapstore_pack {
    const struct snapstore_id *trees;
    size_t n_trees;
    struct snapstore_pipe pipe;
    bool dialogue;              /* else the sender only writes, and the receiver only reads */
    const uint64_t *most_bytes; /* for the receiver: of the files of each tree. NULL: any */
    uint64_t
        most_listing_bytes; /* likewise: of a listing, which is in memory before it can be checked. 0: any */
};

must_use int snapstore_send(const struct snapstore *s, const struct snapstore_pack *p,
                            struct err *err);
/* After 0 the trees are there and durable. *RET_BYTES: of the chunks that were lacking.
 * -EBADMSG: what came is not those trees. */
must_use int snapstore_receive(const struct snapstore *s, const struct snapstore_pack *p,
                               uint64_t *ret_bytes, struct err *err);

#endif
