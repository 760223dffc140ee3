// SPDX-License-Identifier: Apache-2.0
/* Restores a bind mount, or one path in a volume or bind mount. The steps and guarantees are those of restore.h. */
#ifndef ORLOP_AGENT_SNAPSHOT_RESTORE_PATH_H
#define ORLOP_AGENT_SNAPSHOT_RESTORE_PATH_H

#include "agent/snapshot/restore.h"
#include "snapshot_api.pb-c.h"

static inline bool restore_is_path(const Orlop__SwapFill *f) {
    return f->place->kind == ORLOP__SNAP_PLACE__KIND__BIND || *f->subpath;
}

/* Whether to stage WHAT, a fill of Q. With `if_missing`, its host path must be missing or empty, and not be restored
 * with a directory above it. The later steps ignore such a fill if it was not staged. */
bool restore_path_is_needed(const Orlop__SwapFill *what, const Orlop__NodeSwapRequest *q);
must_use int restore_path_stage(const struct restore_dir *f, const struct snapstore *store,
                                struct err *err);
/* True if restore_path_stage has left the writing of the files to restore_path_swap. Any thread. */
bool restore_path_is_deferred(const struct restore_dir *f);
must_use int restore_path_swap(const struct restore_dir *f, const struct snapstore *store,
                               struct err *err);
must_use int restore_path_undo(const struct restore_dir *f, struct err *err);
/* Whether the staging directory FILL_DIR is that of a host path. Any thread. */
bool restore_path_has_host_path(const char *fill_dir);
/* Deletes the work directories that the swap in SWAP_DIR has beside or in bind mounts. */
must_use int restore_path_remove_host_work_dirs(const char *swap_dir);

#endif
