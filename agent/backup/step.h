// SPDX-License-Identifier: Apache-2.0
/* The steps of NodeBackupRequest. They block, and return 0 or a negative errno with a message in
 * `err`. */
#ifndef ORLOP_AGENT_BACKUP_STEP_H
#define ORLOP_AGENT_BACKUP_STEP_H

#include "agent/backup/ownership.h"
#include "proto/base/paths.h"
#include "proto/codec/arena.h"
#include "runtime/backup/restic.h"
#include "runtime/image/image.h"

struct json_t;

struct backup_step {
    const Orlop__NodeBackupRequest *request;
    Orlop__NodeBackupResponse response;
    struct arena arena; /* of both */
    const struct paths *paths;
    struct image_store *images;
    struct restic restic;
    struct backup_index index; /* of the last backup_step_list */
    bool index_is_partial;     /* restic could not load a snapshot */
    struct buf output;         /* of restic */
    const char *path;          /* an empty directory, which is deleted afterwards */
    int dir;                   /* the same */
    struct err err;
};

/* repository.c */
must_use int backup_step_check_and_unlock(struct backup_step *s);
must_use int backup_step_list(struct backup_step *s);
must_use int backup_step_expire(struct backup_step *s);
must_use int backup_step_open_as_owner(struct backup_step *s);
must_use int backup_step_claim_ownership(struct backup_step *s);
must_use int backup_step_verify(struct backup_step *s);
/* Lists the repository, and applies backup_check_owner. */
must_use int backup_require_owner(struct backup_step *s, uint64_t newest);
/* Downloads FILE of the restic snapshot ID into `output`. */
must_use int backup_restic_dump(struct backup_step *s, const char *id, const char *file);
/* Copies a string from restic's JSON into `arena`. */
must_use int backup_copy_json_string(struct backup_step *s, const struct json_t *object,
                                     const char *key, const char **ret);
/* Runs restic with its standard output in `output`. */
must_use int backup_run_restic(struct backup_step *s, const char *const *args);
/* Runs `restic backup --json`, and puts the new snapshot into the response. */
must_use int backup_create_restic_snapshot(struct backup_step *s, struct restic_command command);
/* -ENOSPC unless BYTES more fit into `dir`. */
must_use int backup_check_space(struct backup_step *s, uint64_t bytes);

/* keys.c */
must_use int backup_step_init(struct backup_step *s);
must_use int backup_step_add_node_key(struct backup_step *s);
must_use int backup_step_add_keys(struct backup_step *s);
must_use int backup_step_remove_keys(struct backup_step *s);
/* Puts the nodes' key that belongs to the request's passphrase into the response. */
must_use int backup_derive_node_password(struct backup_step *s);
/* Makes the following commands open the repository with PASSWORD. */
void backup_use_password(struct backup_step *s, const char *password);

/* keyring.c */
/* Writes DATA, encrypted, to the new FILE in `dir`. */
must_use int backup_encrypt(struct backup_step *s, const char *file, const char *passphrase,
                            const char *data, size_t len);
/* -EACCES: the passphrase is wrong. Free *RET with mem_free. */
must_use int backup_decrypt(struct backup_step *s, const char *passphrase,
                            const struct buf *encrypted, uint8_t **ret, size_t *ret_len);
/* Appends the passphrases that preceded the request's. Needs `index`, like the next. */
must_use int backup_keyring_read(struct backup_step *s, struct strv *ret);
/* Uploads those and the request's passphrase, encrypted with `new_passphrase`. */
must_use int backup_keyring_write(struct backup_step *s);

/* data.c */
must_use int backup_step_upload(struct backup_step *s);
must_use int backup_step_download(struct backup_step *s);

/* catalog.c */
must_use int backup_step_commit_catalog(struct backup_step *s);
must_use int backup_step_read_catalog(struct backup_step *s);
must_use int backup_step_load_images(struct backup_step *s);

#endif
