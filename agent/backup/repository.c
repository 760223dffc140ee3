// SPDX-License-Identifier: Apache-2.0
/* The steps that concern the repository as a whole: keys, locks, listing and retention. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <sys/statvfs.h>

#include "agent/backup/step.h"
#include "agent/backup/tags.h"
#include "agent/snapshot/dirs.h"
#include "proto/base/mem.h"

enum { FORGET_IDS_PER_COMMAND = 1000 };

int backup_restic(struct backup_step *s, const char *const *args) {
    const struct restic_command command = {.args = args, .output = &s->output};
    return restic_run(&s->restic, &command, &s->err);
}

static int copy_string_field(struct backup_step *s, const json_t *object, const char *key,
                             char **ret) {
    const char *text = json_string_value(json_object_get(object, key));
    if (str_empty(text)) return err_say(&s->err, -EBADMSG, "restic's output has no \"%s\"", key);
    *ret = arena_strdup(&s->arena, text);
    return *ret ? 0 : err_set(&s->err, -ENOMEM, "cannot read restic's output");
}

int backup_restic_save(struct backup_step *s, struct restic_command command) {
    command.output = &s->output;
    int r = restic_run(&s->restic, &command, &s->err);
    if (r < 0) return r;
    const char *line = strstr(buf_str(&s->output), "{\"message_type\":\"summary\"");
    json_auto_t *summary = line ? json_loads(line, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    s->response.bytes = (uint64_t) json_integer_value(json_object_get(summary, "data_added"));
    return copy_string_field(s, summary, "snapshot_id", &s->response.restic_id);
}

int backup_check_space(struct backup_step *s, uint64_t bytes) {
    struct statvfs fs;
    if (fstatvfs(s->dir, &fs) < 0) return err_set(&s->err, -errno, "cannot examine %s", s->path);
    uint64_t available = (uint64_t) fs.f_bavail * fs.f_frsize;
    bytes += SNAPDIR_KEEP_FREE_BYTES;
    if (available >= bytes) return 0;
    return err_say(&s->err, -ENOSPC,
                   "the disk of %s is too full: %" PRIu64 " MiB are needed, and %" PRIu64
                   " MiB are free",
                   s->paths->state, bytes >> 20, available >> 20);
}

/* ---- setup ---- */

static int open_or_create(struct backup_step *s) {
    const char *const *read_config = RESTIC_ARGS("cat", "config", "--no-lock", "--quiet");
    int r = backup_restic(s, read_config);
    if (r != -ENOMEDIUM) return r;
    r = backup_restic(s, RESTIC_ARGS("init")); /* refuses to overwrite a repository */
    return r < 0 ? r : backup_restic(s, read_config);
}

/* Derived instead of random, so that a repeated setup adds no key: restic tries only 20. Guessing the
 * passphrase from it is no cheaper than from the repository's key file. */
static int derive_node_password(struct backup_step *s) {
    enum { SCRYPT_N = 1 << 15, SCRYPT_R = 8, SCRYPT_P = 8, SCRYPT_MEMORY = 64 << 20 };
    const char *passphrase = s->request->repository->passphrase;
    json_auto_t *config = json_loads(buf_str(&s->output), 0, NULL);
    const char *id = json_string_value(json_object_get(config, "id"));
    struct snapstore_id key;
    if (!id) return err_say(&s->err, -EBADMSG, "cannot parse the repository's configuration");
    char *hex = s->response.node_password = arena_alloc(&s->arena, SNAPSTORE_HEX_MAX);
    if (!hex || !EVP_PBE_scrypt(passphrase, strlen(passphrase), (const uint8_t *) id, strlen(id),
                                SCRYPT_N, SCRYPT_R, SCRYPT_P, SCRYPT_MEMORY, key.v, sizeof key.v))
        return err_set(&s->err, -ENOMEM, "cannot derive the nodes' key");
    snapstore_id_hex(&key, hex);
    return 0;
}

/* `key list` locks the repository, which proves that we can write, read and delete. */
static int find_node_key(struct backup_step *s) {
    s->restic.password = s->response.node_password;
    int r = backup_restic(s, RESTIC_ARGS("key", "list", "--json"));
    if (r < 0) return r;
    json_auto_t *keys = json_loads(buf_str(&s->output), 0, NULL);
    const json_t *current = NULL;
    for (size_t i = 0; i < json_array_size(keys); i++)
        if (json_is_true(json_object_get(json_array_get(keys, i), "current")))
            current = json_array_get(keys, i);
    return copy_string_field(s, current, "id", &s->response.node_key_id);
}

static int add_node_key(struct backup_step *s) {
    const struct restic_command add = {.args = RESTIC_ARGS("key", "add", "--user", "orlop-nodes",
                                                           "--new-password-file", "/dev/stdin"),
                                       .input = s->response.node_password};
    s->restic.password = s->request->repository->passphrase;
    int r = restic_run(&s->restic, &add, &s->err);
    return r < 0 ? r : find_node_key(s);
}

int backup_step_init(struct backup_step *s) {
    s->restic.password = s->request->repository->passphrase;
    s->restic.key_id = "";
    int r = open_or_create(s);
    if (r == 0) r = derive_node_password(s);
    if (r < 0) return r;
    r = find_node_key(s);
    /* A cluster that was lost while it deleted backups has left its lock. */
    if (r == -ENOLCK && backup_step_check(s) == 0) r = find_node_key(s);
    if (r == -EKEYREJECTED) r = add_node_key(s);
    if (r < 0) return r;
    s->restic.key_id = s->response.node_key_id;
    return backup_step_list(s);
}

/* restic removes the locks of this host's dead processes, and those not refreshed for 30 minutes. */
int backup_step_check(struct backup_step *s) {
    struct view_mount mount;
    int r = view_mount_init(&mount, NULL, &s->err);
    view_mount_fini(&mount);
    return r < 0 ? r : backup_restic(s, RESTIC_ARGS("unlock"));
}

/* ---- listing and retention ---- */

static int read_index(struct backup_step *s, struct backup_index *ret) {
    const struct restic_command list = {
        .args = RESTIC_ARGS("snapshots", "--no-lock", "--json", "--tag", BACKUP_TAG),
        .output = &s->output,
        /* The data of a catalog that restic has skipped would seem unused. */
        .strict = s->request->step == ORLOP__NODE_BACKUP_REQUEST__STEP__EXPIRE};
    int r = restic_run(&s->restic, &list, &s->err);
    return r < 0 ? r : backup_index_parse(&s->arena, buf_str(&s->output), ret, &s->err);
}

int backup_step_list(struct backup_step *s) {
    struct backup_index index = {0};
    int r = read_index(s, &index);
    s->response.backups = index.catalogs;
    s->response.n_backups = index.n_catalogs;
    return r;
}

static int forget_snapshots(struct backup_step *s, const struct strv *ids, bool prune) {
    int r = 0;
    for (size_t done = 0; r == 0 && done < ids->n;) {
        const char *args[FORGET_IDS_PER_COMMAND + 4] = {"forget", "--quiet"};
        size_t n = 2;
        while (done < ids->n && n < FORGET_IDS_PER_COMMAND + 2) args[n++] = ids->v[done++];
        if (prune && done == ids->n) args[n] = "--prune";
        r = backup_restic(s, args);
    }
    return r;
}

/* Catalogs go first, so that an interruption leaves no backup without its data. */
int backup_step_expire(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    struct backup_index index = {0};
    auto_strv struct strv catalogs = {0}, data = {0};
    int r = q->retention ? read_index(s, &index) : err_say(&s->err, -EINVAL, "no retention policy");
    if (r == 0)
        r = backup_index_expired(&index, q->retention, q->info->number, &catalogs, &data, &s->err);
    if (r == 0) r = forget_snapshots(s, &catalogs, data.n == 0);
    return r < 0 ? r : forget_snapshots(s, &data, true);
}
