// SPDX-License-Identifier: Apache-2.0
/* Updates the files of a Git commit in a directory that containers also write to, as `git pull` would in a checkout. A record in
 * that directory has the files of the last update. What the app has added or changed stays so. If the commit changes the
 * same file, its version is written to NAME.orlop-TIME. No symlink is followed. Blocks. */
#ifndef ORLOP_RUNTIME_FS_COMMIT_FILES_H
#define ORLOP_RUNTIME_FS_COMMIT_FILES_H

#include <stddef.h>
#include <sys/types.h>

#include "proto/base/err.h"

struct commit_files {
    int volume;          /* the directory, with the record */
    const char *subpath; /* below it; clean, and created if it is missing */
    const char *source;  /* the commit's file or directory for that path; NULL: it has none */
    uid_t uid;           /* the owner of what is created */
    gid_t gid;
    bool
        writable; /* the first such mount also takes over the files that a read-only one has created */
};

struct commit_files_displaced {
    size_t n;
    char first[256]; /* its new path, relative to the volume */
};

/* Only one call may use a volume at a time. RET is set after a failure too. */
must_use int commit_files_update(const struct commit_files *how, struct commit_files_displaced *ret,
                                 struct err *err);

#endif
