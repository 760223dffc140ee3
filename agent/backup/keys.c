// SPDX-License-Identifier: Apache-2.0
/* The steps that manage restic's keys. A passphrase has two: its own, and one for the nodes. */
#include <errno.h>
#include <jansson.h>
#include <openssl/evp.h>

#include "agent/backup/step.h"
#include "proto/identity/passphrase.h"

enum { RESTIC_KEYS_TRIED = 20 };

void backup_use_password(struct backup_step *s, const char *password) {
    s->restic.password = password;
    s->restic.key_id = "";
}

static int read_repository_id(struct backup_step *s, const char **ret) {
    int r = backup_run_restic(s, RESTIC_ARGS("cat", "config", "--no-lock", "--quiet"));
    if (r < 0) return r;
    json_auto_t *config = json_loads(buf_str(&s->output), 0, NULL);
    return backup_copy_json_string(s, config, "id", ret);
}

/* Derived instead of random, so that a repeated setup adds no key: restic tries only 20. Guessing the
 * passphrase from it is no cheaper than from the repository's key file. */
static int derive_node_password(struct backup_step *s, const char *passphrase,
                                const char *repository_id, const char **ret) {
    enum { SCRYPT_N = 1 << 15, SCRYPT_R = 8, SCRYPT_P = 8, SCRYPT_MEMORY = 64 << 20 };
    struct snapstore_id key;
    char *hex = arena_alloc(&s->arena, SNAPSTORE_HEX_MAX);
    *ret = hex;
    if (!hex || !EVP_PBE_scrypt(passphrase, strlen(passphrase), (const uint8_t *) repository_id,
                                strlen(repository_id), SCRYPT_N, SCRYPT_R, SCRYPT_P, SCRYPT_MEMORY,
                                key.v, sizeof key.v))
        return err_set(&s->err, -ENOMEM, "cannot derive the nodes' key");
    snapstore_id_hex(&key, hex);
    return 0;
}

/* -EKEYREJECTED: PASSWORD has no key. `key list` locks the repository, which proves that we can write. */
static int find_restic_key(struct backup_step *s, const char *password, const char **ret_id) {
    const struct restic saved = s->restic;
    backup_use_password(s, password);
    int r = backup_run_restic(s, RESTIC_ARGS("key", "list", "--json"));
    s->restic = saved;
    if (r < 0) return r;
    json_auto_t *keys = json_loads(buf_str(&s->output), 0, NULL);
    const json_t *current = NULL;
    for (size_t i = 0; i < json_array_size(keys); i++)
        if (json_is_true(json_object_get(json_array_get(keys, i), "current")))
            current = json_array_get(keys, i);
    return backup_copy_json_string(s, current, "id", ret_id);
}

static int ensure_restic_key(struct backup_step *s, const char *password, const char *user,
                             const char **ret_id) {
    const struct restic_command add = {
        .args = RESTIC_ARGS("key", "add", "--user", user, "--new-password-file", "/dev/stdin"),
        .input = password};
    int r = find_restic_key(s, password, ret_id);
    /* A cluster that was lost while it deleted backups has left its lock. */
    if (r == -ENOLCK && backup_step_check_and_unlock(s) == 0)
        r = find_restic_key(s, password, ret_id);
    if (r != -EKEYREJECTED) return r;
    r = restic_run(&s->restic, &add, &s->err);
    return r < 0 ? r : find_restic_key(s, password, ret_id);
}

static int ensure_node_key(struct backup_step *s, const char *passphrase,
                           const char *repository_id) {
    Orlop__NodeBackupResponse *m = &s->response;
    int r = derive_node_password(s, passphrase, repository_id, &m->node_password);
    return r < 0 ? r : ensure_restic_key(s, m->node_password, "orlop-nodes", &m->node_key_id);
}

int backup_step_init(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    const char *passphrase = q->repository->passphrase;
    const char *id = NULL;
    backup_use_password(s, passphrase);
    int r = read_repository_id(s, &id);
    /* `init` refuses to overwrite a repository. */
    if (r == -ENOMEDIUM && (r = backup_run_restic(s, RESTIC_ARGS("init"))) == 0)
        r = read_repository_id(s, &id);
    if (r == 0) r = backup_step_list(s);
    if (r < 0) return r;
    /* The leader decides on a takeover, and then repeats the step. */
    if (q->unless_foreign && backup_check_owner(&s->index, q, q->last_attempt, NULL) < 0)
        return derive_node_password(s, passphrase, id, &s->response.node_password);
    return ensure_node_key(s, passphrase, id);
}

int backup_step_add_node_key(struct backup_step *s) {
    const char *passphrase = s->request->repository->passphrase;
    const char *id = NULL, *key = NULL;
    backup_use_password(s, passphrase);
    if (s->request->test_only) return find_restic_key(s, passphrase, &key);
    int r = read_repository_id(s, &id);
    return r < 0 ? r : ensure_node_key(s, passphrase, id);
}

int backup_derive_node_password(struct backup_step *s) {
    const char *given = s->request->repository->passphrase;
    auto_passphrase struct passphrase parsed = {0};
    const char *id = NULL;
    passphrase_parse(given, strlen(given), &parsed);
    int r = read_repository_id(s, &id);
    return r < 0 ? r : derive_node_password(s, parsed.text, id, &s->response.node_password);
}

/* The keyring goes first, so that a passphrase that opens the repository also opens its catalogs. */
int backup_step_add_keys(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    const char *id = NULL, *key = NULL;
    int r = backup_require_owner(s, q->last_attempt);
    if (r == 0) r = backup_step_check_and_unlock(s);
    if (r == 0 && !str_eq(q->new_passphrase, q->repository->passphrase))
        r = backup_keyring_write(s);
    if (r == 0) r = read_repository_id(s, &id);
    if (r == 0) r = ensure_node_key(s, q->new_passphrase, id);
    return r < 0 ? r : ensure_restic_key(s, q->new_passphrase, "orlop", &key);
}

static int remove_restic_keys(struct backup_step *s, const char *password) {
    const char *key = NULL;
    for (int i = 0; i < RESTIC_KEYS_TRIED; i++) {
        int r = find_restic_key(s, password, &key);
        if (r < 0) return r == -EKEYREJECTED ? 0 : r;
        r = backup_run_restic(s, RESTIC_ARGS("key", "remove", "--", key));
        if (r < 0) return err_wrap(&s->err, r, "restic key remove %.8s", key);
    }
    return err_say(&s->err, -EIO, "the repository still has the deleted key %.8s", key);
}

int backup_step_remove_keys(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    auto_strv struct strv earlier = {0};
    const char *id = NULL, *node_password = NULL;
    int r = backup_require_owner(s, q->last_attempt);
    if (r == 0) r = backup_keyring_read(s, &earlier);
    if (r == 0) r = read_repository_id(s, &id);
    for (size_t i = 0; r == 0 && i < earlier.n; i++) {
        if (passphrase_eq(earlier.v[i], q->repository->passphrase)) continue;
        r = remove_restic_keys(s, earlier.v[i]);
        if (r == 0) r = derive_node_password(s, earlier.v[i], id, &node_password);
        if (r == 0) r = remove_restic_keys(s, node_password);
    }
    return r;
}
