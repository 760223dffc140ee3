// SPDX-License-Identifier: Apache-2.0
/* Serves a tree view with FUSE. The mount is detached: it is in no mount table, and disappears with
 * its descriptors, even after a crash. The serving thread must not access the files. */
#ifndef ORLOP_RUNTIME_BACKUP_VIEW_MOUNT_H
#define ORLOP_RUNTIME_BACKUP_VIEW_MOUNT_H

#include "runtime/backup/view.h"

struct view_mount {
    int root;   /* the mounted directory */
    int device; /* when it is readable, call view_mount_serve_one_request */
    uint64_t read_bytes;
    struct err changed; /* the last read that failed with -ETXTBSY; serving does not fail for it */
    struct tree_view *view;
    uint8_t *reply;
};

/* VIEW is borrowed; NULL only tests that mounting works. Call view_mount_fini even on failure. */
must_use int view_mount_init(struct view_mount *m, struct tree_view *view, struct err *err);
void view_mount_fini(struct view_mount *m);
/* Handles at most one request. After a failure the reader has got EIO, and serving may continue. */
must_use int view_mount_serve_one_request(struct view_mount *m, struct err *err);

#endif
