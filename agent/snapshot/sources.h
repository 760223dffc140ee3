// SPDX-License-Identifier: Apache-2.0
/* Opens the directories of a CaptureRequest, except those of memory, and reports their trees. */
#ifndef ORLOP_AGENT_SNAPSHOT_SOURCES_H
#define ORLOP_AGENT_SNAPSHOT_SOURCES_H

#include "agent/snapshot/dirs.h"
#include "snapshot_api.pb-c.h"

enum {
    SNAP_TENANT_MEMORY = 256 << 20
}; /* agent memory for a tenant's captures: about 800,000 files */

struct snap_sources {
    const Orlop__CaptureRequest *request;
    Orlop__CapturedTree **results; /* one for each place */
    const struct bind_writer *writers;
    /* One for each place that has a directory: */
    struct snapstore_source *v;
    struct snapstore_id *bases;
    struct snapstore_tree *trees;
    size_t *places;
    size_t n;
};

/* Validates Q, and opens volumes and container files. Allocates in A. Close S even after a failure. [loop] */
must_use int snap_sources_open(struct snap_sources *s, struct arena *a, const struct core *core,
                               const Orlop__CaptureRequest *q, struct err *err);
/* Checks that no volume is missing, adds the bind mounts, and for a backup checks the disks of all sources.
 * A file server may block this. [pool] */
must_use int snap_sources_open_binds(struct snap_sources *s, const struct paths *paths,
                                     struct err *err);
/* Copies the sealed `trees` to `results`. */
void snap_sources_encode_results(const struct snap_sources *s);
/* The same for one of the `results`. */
void snap_sources_encode_tree(const struct snapstore_tree *tree, Orlop__CapturedTree *ret);
void snap_sources_close(struct snap_sources *s);

#endif
