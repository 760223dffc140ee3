// SPDX-License-Identifier: Apache-2.0
/* Captures directories straight into a remote store, so that the sender needs no space for their data. Blocks.
 *
 * The sender keeps a store without chunk data, as an index of what the receiver has. A repeated capture thus sends
 * only the changes. On the pipe are chunks, each after its length (4 bytes), then a length of 0, the tree IDs, and
 * their packs in dialogue mode (pack.h), for which the receiver lacks nothing. One byte ends the stream. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_LIVE_H
#define ORLOP_RUNTIME_SNAPSHOT_LIVE_H

#include "runtime/snapshot/pack.h"

struct snapstore_live {
    const struct snapstore_source *sources;
    size_t n_sources;
    bool at_rest; /* there are no writers, so each file is read at most once */
    struct snapstore_pipe pipe;
};

/* INDEX belongs to one receiver, and is deleted on failure. RET receives a tree for each source. -EAGAIN: the
 * receiver has lost earlier data, and the next call sends everything. */
must_use int snapstore_send_live(const struct snapstore *index, const struct snapstore_live *what,
                                 struct snapstore_tree *ret, struct err *err);
/* Lets the receiver finish. In between, the caller can record the trees. */
must_use int snapstore_end_live(const struct snapstore_pipe *pipe, struct err *err);
/* Receives up to MAX_TREES trees, durably. *RET_BYTES is the size of the chunks that came. */
must_use int snapstore_receive_live(const struct snapstore *s, const struct snapstore_pipe *pipe,
                                    size_t max_trees, uint64_t *ret_bytes, struct err *err);

#endif
