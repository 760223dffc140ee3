// SPDX-License-Identifier: Apache-2.0
/* Adds a tree that restic has restored to a snapshot store. Blocks. */
#ifndef ORLOP_RUNTIME_BACKUP_IMPORT_H
#define ORLOP_RUNTIME_BACKUP_IMPORT_H

#include "runtime/snapshot/snapstore.h"

/* The untrusted directory NAME in DIR has the files of layout.h. Everything is verified against ID.
 * -EBADMSG: it does not match. After a failure the store is unchanged. */
must_use int backup_import_tree(const struct snapstore *s, int dir, const char *name,
                                const struct snapstore_id *id, struct err *err);

#endif
