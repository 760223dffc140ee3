// SPDX-License-Identifier: Apache-2.0
/* Loose files: a tree's data as whole files instead of chunks, which one restore can move into place.
 *
 * loose/HEX/N has the verified contents of entry N of the tree HEX. Files that are missing there are read from
 * chunks. A restore makes hard links and deletes the directory last, so it can be interrupted and repeated. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_LOOSE_H
#define ORLOP_RUNTIME_SNAPSHOT_LOOSE_H

#include "runtime/snapshot/store.h"

enum { LOOSE_NAME_MAX = 12 };

const char *loose_name(uint32_t entry, char buf[static LOOSE_NAME_MAX]);
/* Returns the tree's directory, locked exclusively. -ENOENT: it has no loose files. */
must_use int loose_lock(const struct snapdir *s, const struct snapstore_id *tree);
/* Durably deletes the directory, which the caller has locked. */
must_use int loose_remove_locked(const struct snapdir *s, const struct snapstore_id *tree);
must_use int loose_remove(const struct snapdir *s, const struct snapstore_id *tree);
/* Replaces the tree's loose files with the directory NAME in work/, which must be durable. */
must_use int loose_publish(const struct snapdir *s, const struct snapstore_id *tree,
                           const char *name);
/* Frees a range of a file on the store's disk after it was copied, if the file system can. */
void loose_punch_hole(const struct snapdir *s, int fd, uint64_t offset, uint64_t len);

#endif
