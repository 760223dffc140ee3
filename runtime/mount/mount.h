// SPDX-License-Identifier: Apache-2.0
/* Creates detached bind and file system mounts. An unresponsive server can block a mount uninterruptibly, so each
 * runs in an orlop-mount process (same build) that the agent can abandon.
 * Descriptor 3 (SOCK_SEQPACKET) carries one mount_request, with the container's root if `fills`, and one
 * mount_answer, with the mount. Options may contain passwords and travel only this way. */
#ifndef ORLOP_MOUNT_MOUNT_H
#define ORLOP_MOUNT_MOUNT_H

#include "proto/base/err.h"

enum { MOUNT_WORD_MAX = 4096 };

/* What is to be mounted; strings are never NULL. */
struct mount_how {
    const char *type;             /* file system type; "" for a bind mount */
    const char *source, *options; /* of a file system: its OPTIONS, with commas */
    const char *subpath;          /* bind mounts only; "" = all */
    const char *propagation;      /* bind mounts only, as in Compose; "" = rprivate */
    const char *target;           /* mount point in the container */
    const char *disk_dir; /* if set, copy the source to a disk here instead (disk.h); may be NULL */
    const char *disk_records;       /* for host_disk.h; may be NULL */
    bool volume;                    /* the source is an existing volume directory */
    bool fills;                     /* populate it from the image if empty */
    bool creates;                   /* create a missing source directory */
    bool needs_files;               /* for host_disk.h */
    bool recursive;                 /* with the mounts below */
    bool read_only, writable_below; /* writable_below exempts submounts from read_only */
};

enum mount_word {
    MOUNT_TYPE,
    MOUNT_SOURCE,
    MOUNT_OPTIONS,
    MOUNT_SUBPATH,
    MOUNT_PROPAGATION,
    MOUNT_TARGET,
    MOUNT_DISK_DIR,
    MOUNT_DISK_RECORDS,
    MOUNT_WORDS
};

struct mount_request {
    char words[MOUNT_WORDS][MOUNT_WORD_MAX];
    bool volume, fills, creates, needs_files, recursive, read_only, writable_below;
};

struct mount_response {
    struct err err; /* code 0: it is mounted */
    bool file;      /* the mount is not a directory */
};

must_use int mount_pack(const struct mount_how *how, struct mount_request *ret, struct err *err);
void mount_unpack(struct mount_request *q, struct mount_how *ret); /* borrows Q */

/* Returns the mount or a negative errno; may block indefinitely. ROOT is the container's, or -1. */
must_use int mount_create_detached(const struct mount_how *how, int root, bool *ret_file,
                                   struct err *err);

#endif
