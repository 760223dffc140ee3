// SPDX-License-Identifier: Apache-2.0
/* Adds a tree that restic has restored to a snapshot store, without a second copy of its data. Blocks. */
#ifndef ORLOP_RUNTIME_BACKUP_IMPORT_H
#define ORLOP_RUNTIME_BACKUP_IMPORT_H

#include "runtime/snapshot/store.h"

enum import_mode {
    IMPORT_CHUNKS,
    IMPORT_LOOSE, /* for one restore: runtime/snapshot/loose.h */
    IMPORT_TEST,  /* only verifies */
};

struct backup_import {
    int dir;          /* on the store's mount */
    const char *name; /* an untrusted directory in DIR, with the files of layout.h */
    struct snapstore_id tree;
    enum import_mode mode;
    const char *path; /* IMPORT_LOOSE: only the files at this path of the tree; "": all */
};

/* Verifies everything against the tree's ID, and deletes the directory. -EBADMSG: it does not match.
 * -ENOENT: the tree lacks the path. */
must_use int backup_import_tree(const struct snapdir *store, const struct backup_import *what,
                                struct err *err);
/* Finds how much the import needs downloaded, and whether that includes LAYOUT_SPARSE. Reads only LAYOUT_LISTING. */
must_use int backup_import_measure(const struct backup_import *what, uint64_t *ret_bytes,
                                   bool *ret_sparse, struct err *err);

#endif
