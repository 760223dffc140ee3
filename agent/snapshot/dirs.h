// SPDX-License-Identifier: Apache-2.0
/* Paths of snapshot stores, staged restores (swaps) and their targets. Any thread unless marked. */
#ifndef ORLOP_AGENT_SNAPSHOT_DIRS_H
#define ORLOP_AGENT_SNAPSHOT_DIRS_H

#include "agent/core/core.h"
#include "agent/prepare/dirs.h"
#include "runtime/snapshot/snapstore.h"
#include "snapshot.pb-c.h"

enum {
    SNAPDIR_PATH_MAX = PREPARE_PATH_MAX + 256,
    SNAPDIR_TENANT_SMALL_CHUNKS = 2000000, /* 200 MB of our memory */
};
#define SNAPDIR_STORES "snapshots"
#define SNAPDIR_NO_TENANT "_"
#define SNAPDIR_SWAPS "swaps"
#define SNAPDIR_VOLUME_SWAPS "volumes/.swaps"
#define SNAPDIR_MEMORY "memory" /* temporary memory dumps; removed at agent startup */

/* Returns the store of OF's tenant ("<tenant>@<name>"). BUF holds its path. */
struct snapstore snapdir_tenant_store(const struct paths *p, const char *of,
                                      const atomic_bool *cancel, char buf[static SNAPDIR_PATH_MAX]);

/* Validates an untrusted PLACE: its names must be safe in paths, and belong to APP's tenant. */
must_use int snapdir_validate_part(const Orlop__SnapPlace *place, const char *app, struct err *err);
const char *snapdir_volume_path(const struct paths *p, const char *volume,
                                char buf[static SNAPDIR_PATH_MAX]);
/* Returns PLACE's staging directory in swap ID, or the swap's directory if PLACE is NULL. */
const char *snapdir_swap_staging_path(const struct paths *p, uint64_t id,
                                      const Orlop__SnapPlace *place,
                                      char buf[static SNAPDIR_PATH_MAX]);
/* The same for a volume or a path in it. It is swapped in by a rename, and so must be staged on the mount that has the volumes.
 * RET_UNUSED gets the directory for the other layout. */
void snapdir_volume_staging_paths(const struct paths *p, uint64_t id, const Orlop__SwapFill *fill,
                                  char ret[static SNAPDIR_PATH_MAX],
                                  char ret_unused[static SNAPDIR_PATH_MAX]);
/* Finds a container's files in the last prepared task of its slot; ROOT, if set, selects only tasks with that root.
 * Returns NULL if there are none, and always for memory. [loop] */
const char *snapdir_latest_replica_part_path(const struct core *c, const char *app,
                                             const Orlop__SnapPlace *place, const char *root,
                                             char buf[static SNAPDIR_PATH_MAX]);
/* The same in T's own directory. */
const char *snapdir_existing_task_part_path(const struct paths *p, const struct task *t,
                                            const Orlop__SnapPlace *place,
                                            char buf[static SNAPDIR_PATH_MAX]);
bool snapdir_task_matches_replica(const struct task *t, const char *app,
                                  const Orlop__SnapPlace *place);
/* True if the volume in DIR was created manually with driver options, so that its data is elsewhere. */
bool snapdir_volume_has_driver_opts(const char *dir);

/* True if the resolved host PATH is the state directory, or above it. */
bool snapdir_path_contains_state_dir(const struct paths *p, const char *path);

/* Moves the files restored for T's slot to T, unless it has its own. [loop] */
must_use int snapdir_install_restored_parts(const struct paths *p, const struct task *t,
                                            struct err *err);

#endif
