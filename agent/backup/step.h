// SPDX-License-Identifier: Apache-2.0
/* The steps of NodeBackupRequest. They block, and return 0 or a negative errno with a message in
 * `err`. */
#ifndef ORLOP_AGENT_BACKUP_STEP_H
#define ORLOP_AGENT_BACKUP_STEP_H

#include "proto/base/paths.h"
#include "proto/codec/arena.h"
#include "runtime/backup/restic.h"
#include "runtime/image/image.h"

struct backup_step {
    const Orlop__NodeBackupRequest *request;
    Orlop__NodeBackupResponse response;
    struct arena arena; /* of both */
    const struct paths *paths;
    struct image_store *images;
    struct restic restic;
    struct buf output; /* of restic */
    const char *path;  /* an empty directory, which is deleted afterwards */
    int dir;           /* the same */
    struct err err;
};

/* repository.c */
must_use int backup_step_init(struct backup_step *s);
must_use int backup_step_check(struct backup_step *s);
must_use int backup_step_list(struct backup_step *s);
must_use int backup_step_expire(struct backup_step *s);
/* Runs restic with its standard output in `output`. */
must_use int backup_restic(struct backup_step *s, const char *const *args);
/* Runs `restic backup --json`, and puts the new snapshot into the response. */
must_use int backup_restic_save(struct backup_step *s, struct restic_command command);
/* -ENOSPC unless BYTES more fit into `dir`. */
must_use int backup_check_space(struct backup_step *s, uint64_t bytes);

/* data.c */
must_use int backup_step_upload(struct backup_step *s);
must_use int backup_step_download(struct backup_step *s);

/* catalog.c */
must_use int backup_step_commit(struct backup_step *s);
must_use int backup_step_read(struct backup_step *s);
must_use int backup_step_load_images(struct backup_step *s);

#endif
