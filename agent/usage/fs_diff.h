// SPDX-License-Identifier: Apache-2.0
/* Measures and lists the changes in a container's writable layer or a volume. Runs in the thread pool.
 * It follows no symlinks, crosses no mounts and is not atomic. Entries beyond WALK_DEPTH_MAX or PATH_MAX count as
 * `unseen`. */
#ifndef ORLOP_AGENT_USAGE_FS_DIFF_H
#define ORLOP_AGENT_USAGE_FS_DIFF_H

#include <stdatomic.h>
#include <stdint.h>

#include "proto/base/str.h"

struct fs_diff {
    const struct strv *layers; /* lower layers, top first; needed for `each` */
    /* Optional. KIND is 'A' (added), 'C' (changed) or 'D' (deleted). A directory precedes its contents. */
    void (*each)(void *ctx, char kind, const char *path);
    void *ctx;
    const atomic_bool *unwanted; /* cancellation flag; may be NULL */
    uint64_t bytes;              /* of its files */
    uint32_t unseen;
};

/* A missing directory counts as empty. */
void fs_diff_scan(const char *folder, struct fs_diff *w);

#endif
