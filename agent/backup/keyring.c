// SPDX-License-Identifier: Apache-2.0
/* Encryption with the passphrase. Catalogs keep the passphrase that they were written with. So each change
 * uploads a keyring: the earlier passphrases, one per line, encrypted with the new one. */
#include <errno.h>
#include <fcntl.h>

#include "agent/backup/step.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/age.h"
#include "proto/identity/passphrase.h"

#define KEYRING_FILE "keyring.age"

enum { KEYRING_MAX_BYTES = 1 << 20 };

static int write_ciphertext(void *ctx, const uint8_t *data, size_t len) {
    return fd_write_all(*(int *) ctx, data, len);
}

int backup_encrypt(struct backup_step *s, const char *file, const char *passphrase,
                   const char *data, size_t len) {
    auto_passphrase struct passphrase parsed = {0};
    passphrase_parse(passphrase, strlen(passphrase), &parsed);
    const struct age_keys keys = {.passphrase = parsed.defect ? passphrase : parsed.text};
    struct age *age = NULL;
    auto_fd int fd = openat(s->dir, file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : age_encrypt_begin(&keys, write_ciphertext, &fd, &age, NULL);
    if (r == 0) r = age_encrypt_update(age, (const uint8_t *) data, len);
    if (r == 0) r = age_encrypt_finish(age);
    age_free(age);
    return r < 0 ? err_set(&s->err, r, "cannot write %s", file) : 0;
}

int backup_decrypt(struct backup_step *s, const char *passphrase, const struct buf *encrypted,
                   uint8_t **ret, size_t *ret_len) {
    auto_passphrase struct passphrase parsed = {0};
    passphrase_parse(passphrase, strlen(passphrase), &parsed);
    int r = passphrase_decrypt(&parsed, (const uint8_t *) buf_str(encrypted), encrypted->len, ret,
                               ret_len, &s->err);
    return r < 0 ? r : 0;
}

static int read_one_keyring(struct backup_step *s, const char *id, struct strv *ret) {
    auto_free uint8_t *data = NULL;
    size_t len = 0;
    int r = backup_restic_dump(s, id, KEYRING_FILE);
    if (r == 0) r = backup_decrypt(s, s->request->repository->passphrase, &s->output, &data, &len);
    if (r == -EACCES) return 0; /* encrypted with a different passphrase */
    if (r < 0) return err_wrap(&s->err, r, "cannot read the keyring in restic snapshot %.8s", id);
    char *rest = arena_strndup(&s->arena, (const char *) data, len);
    for (r = rest ? 0 : -ENOMEM; r == 0 && rest;) {
        const char *line = strsep(&rest, "\n");
        if (!strv_has(ret, line)) r = strv_add(ret, line);
    }
    return r < 0 ? err_set(&s->err, r, "cannot read the keyring") : 0;
}

int backup_keyring_read(struct backup_step *s, struct strv *ret) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < s->index.n_keyrings; i++)
        r = read_one_keyring(s, s->index.keyrings[i], ret);
    return r;
}

int backup_keyring_write(struct backup_step *s) {
    auto_strv struct strv earlier = {0};
    struct buf text;
    int r = backup_keyring_read(s, &earlier);
    if (r < 0) return r;
    buf_init(&text, KEYRING_MAX_BYTES);
    buf_puts(&text, s->request->repository->passphrase);
    for (size_t i = 0; i < earlier.n; i++) buf_printf(&text, "\n%s", earlier.v[i]);
    r = buf_error(&text)
            ? err_set(&s->err, buf_error(&text), "cannot write the keyring")
            : backup_encrypt(s, KEYRING_FILE, s->request->new_passphrase, text.data, text.len);
    buf_fini(&text);
    const struct restic_command command = {
        .args = RESTIC_ARGS("backup", "--quiet", "--json", "--force", "--host", "cluster", "--tag",
                            BACKUP_TAG, "--tag", BACKUP_KEYRING_TAG, KEYRING_FILE),
        .directory = s->path};
    return r < 0 ? r : backup_create_restic_snapshot(s, command);
}
