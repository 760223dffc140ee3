// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/folders.h - where stores, swaps and what they are about lie below STATE.
 *
 * Thread   [any] but for folders_of_slot.
 */
#ifndef ORLOP_AGENT_SNAPSHOT_FOLDERS_H
#define ORLOP_AGENT_SNAPSHOT_FOLDERS_H

#include "agent/core/core.h"
#include "agent/prepare/dirs.h"
#include "runtime/snapshot/snapstore.h"
#include "snapshot.pb-c.h"

enum {
    FOLDERS_PATH_MAX = PREPARE_PATH_MAX + 256,
    FOLDERS_KEEP_FREE_BYTES = 128 << 20,   /* more than a scheduler beside us needs to write */
    FOLDERS_TENANT_SMALL_CHUNKS = 2000000, /* 200 MB of our memory */
};
#define FOLDERS_STORES "snapshots"
#define FOLDERS_NO_TENANT "_"
#define FOLDERS_SWAPS "swaps"
#define FOLDERS_MEMORY "memory" /* on its way into a store, or spent: no agent needs another's */

/* That of the tenant of OF, "<tenant>@<name>". Its path is in BUF. */
struct snapstore folders_store(const struct paths *p, const char *of, const atomic_bool *cancel,
                               char buf[static FOLDERS_PATH_MAX]);

/* From outside: its names are safe in paths, and it is of the tenant of APP. */
must_use int folders_check(const Orlop__SnapPlace *place, const char *app, struct err *err);
const char *folders_volume(const struct paths *p, const char *volume,
                           char buf[static FOLDERS_PATH_MAX]);
/* Where the swap ID has what is of PLACE; with PLACE NULL, all. */
const char *folders_swap(const struct paths *p, uint64_t id, const Orlop__SnapPlace *place,
                         char buf[static FOLDERS_PATH_MAX]);
/* The files of a container are with the last task of its slot that was prepared. ROOT (may be NULL): of those that go on
 * with this one. NULL: none has any, as of memory, which is never put aside. [loop] */
const char *folders_of_slot(const struct core *c, const char *app, const Orlop__SnapPlace *place,
                            const char *root, char buf[static FOLDERS_PATH_MAX]);
bool folders_is_of_slot(const struct task *t, const char *app, const Orlop__SnapPlace *place);
/* The volume in DIR was made by hand, and its files lie where its options say. */
bool folders_is_elsewhere(const char *dir);

/* T takes what its swap has left for its slot, unless it has its own. [loop] */
must_use int folders_take_swapped(const struct paths *p, const struct task *t, struct err *err);

#endif
