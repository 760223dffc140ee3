// SPDX-License-Identifier: Apache-2.0
/* Runs restic 0.14 or later. Blocks; restic is killed if the calling thread exits.
 * The address, the password and S3 keys are passed in memory files. restic accepts other credentials
 * only in its environment. */
#ifndef ORLOP_RUNTIME_BACKUP_RESTIC_H
#define ORLOP_RUNTIME_BACKUP_RESTIC_H

#include <stdatomic.h>

#include "backup.pb-c.h"
#include "proto/base/buf.h"
#include "runtime/backup/restic_messages.h"
#include "runtime/backup/view_mount.h"

struct restic {
    const Orlop__BackupRepository *repository; /* validated by check_backup_repository */
    const char *password;
    const char *key_id; /* the key that PASSWORD opens; "": unknown */
    const char *cache_dir, *temp_dir;
    const atomic_bool *cancel;
    /* Once a second: the bytes that restic has read from a mount, or else written, and the last error
     * that it has retried. */
    void (*progress)(void *ctx, uint64_t bytes, const char *error);
    void *ctx;
};

/* Only ARGS is required. */
struct restic_command {
    const char *const *args;  /* ends with NULL */
    const char *input;        /* standard input, which is a file: /dev/stdin can be reopened */
    struct buf *output;       /* receives standard output */
    const char *directory;    /* the working directory */
    struct view_mount *mount; /* is served meanwhile, and replaces DIRECTORY */
    const char *feature;      /* a feature flag to enable; see restic_has_feature */
    bool strict;              /* fail if restic skips a snapshot that it cannot load */
    bool *skipped_snapshot;   /* receives whether it has skipped one */
};
#define RESTIC_ARGS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* -EKEYREJECTED: wrong password. -ENOLCK: the repository is locked. -ENOMEDIUM: it cannot be opened,
 * perhaps because it does not exist. -EBADMSG: it is damaged. -EROFS: it refuses deletions.
 * -ETXTBSY: files of the mount have changed; the others are uploaded.
 * -ENOSPC, -ECANCELED, -ENOPKG, -EIO. */
must_use int restic_run(const struct restic *r, const struct restic_command *c, struct err *err);
/* restic has feature flags from version 0.17 on, and fails on one that it does not know. */
bool restic_has_feature(const struct restic *r, const char *name);

#endif
