// SPDX-License-Identifier: Apache-2.0
/* Streams trees between snapshot stores. Thread-safe; blocks on the pipe. Errors are the pipe's and those of
 * snapstore.h.
 * Each tree is sent as its listing's length (8 bytes), the listing, and each distinct chunk in listing order. In
 * dialogue mode, the receiver responds to a listing with one bit per piece, and gets only those chunks. Both ends
 * know the tree IDs in advance, and all data is verified against them. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PACK_H
#define ORLOP_RUNTIME_SNAPSHOT_PACK_H

#include "runtime/snapshot/snapstore.h"

struct snapstore_pipe {
    /* Transfer exactly N bytes, or return a negative errno with a message. */
    int (*read)(void *ctx, void *data, size_t n, struct err *err);
    int (*write)(void *ctx, const void *data, size_t n, struct err *err);
    /* Optional. Compression has kept N bytes off the pipe; they still count as progress. */
    void (*saved)(void *ctx, size_t n);
    void *ctx;
};
/* Wraps a blocking descriptor. FD must outlive the pipe. -ENODATA: end of file. */
struct snapstore_pipe snapstore_pipe_of(int *fd);

struct snapstore_pack {
    const struct snapstore_id *trees;
    size_t n_trees;
    struct snapstore_pipe pipe;
    bool dialogue;              /* else the sender only writes, and the receiver only reads */
    const uint64_t *most_bytes; /* receiver's limit on the file data of each tree, or NULL */
    uint64_t
        most_listing_bytes; /* receiver's limit on a listing, which is buffered unverified; 0: none */
    /* NULL, or in dialogue mode the `bases` with which the trees were captured. Their patches are then sent
     * (pack_delta.h), and only a restore verifies them. */
    const struct snapstore_id *bases;
};

must_use int snapstore_send(const struct snapstore *s, const struct snapstore_pack *p,
                            struct err *err);
/* On success the trees are durable, and *RET_BYTES is the size of the new chunks. -EBADMSG: the data does not match
 * the IDs. */
must_use int snapstore_receive(const struct snapstore *s, const struct snapstore_pack *p,
                               uint64_t *ret_bytes, struct err *err);

#endif
