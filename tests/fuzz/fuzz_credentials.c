// SPDX-License-Identifier: Apache-2.0
/* Files with secrets: htpasswd files, passphrases, the credentials of a backup repository, and deploy tokens. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/ingress/password_hash.h"
#include "cli/client/deploy_token.h"
#include "proto/base/str.h"
#include "proto/identity/passphrase.h"
#include "proto/model/backup.h"
#include "proto/validate/route_options.h"
#include "scratch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_user(void *ctx, const char *user) {
    size_t *count = ctx;
    const char *hash = strchr(user, ':');
    ensure(hash && hash != user && !strpbrk(user, "\r\n"));
    ensure(route_check_password_hash(++hash, NULL) == 0);
    /* Hashing is slow. libcrypt implements the other formats. */
    if (++*count == 1 && (str_starts(hash, "{SHA}") || str_starts(hash, "$apr1$")))
        ensure(!password_hash_matches(hash, user));
}

static void read_htpasswd(const uint8_t *data, size_t size) {
    const ProtobufCBinaryData file = {size, (uint8_t *) (uintptr_t) data};
    struct err err = {0};
    size_t count = 0;
    ensure(route_parse_htpasswd(file, check_user, &count, &err) == 0 ? count > 0 : *err.text != 0);
}

/* A passphrase that may encrypt a backup is the same when it is typed. */
static void read_passphrase(const uint8_t *data, size_t size) {
    struct passphrase file, typed;
    passphrase_parse((const char *) data, size, &file);
    if (file.defect) return;
    passphrase_parse(file.text, strlen(file.text), &typed);
    ensure(*file.text && !typed.defect && str_eq(file.text, typed.text));
}

/* restic gets the values between backquotes on the lines of a file, or in its environment. */
static void read_repository_credentials(const char *text) {
    Orlop__BackupRepository r = ORLOP__BACKUP_REPOSITORY__INIT;
    SCOPED_ARENA(a, 16 << 20);
    r.url = (char[]){"s3:https://storage.test/bucket"};
    r.passphrase = (char[]){"passphrase"};
    if (backup_parse_credentials(&a, text, &r, NULL) < 0 || check_backup_repository(&r, NULL) < 0)
        return;
    for (size_t i = 0; i < r.n_credentials; i++)
        ensure(!strchr(r.credentials[i]->key, '=') && !strpbrk(r.credentials[i]->value, "\r\n"));
}

/* An invalid token leaves no files, and an imported one can be exported again. */
static void read_deploy_token(const char *text) {
    auto_free char *dir = scratch_path("context"), *again = NULL;
    struct err err = {0};
    int r = deploy_token_import(text, dir, &err);
    if (r < 0)
        ensure(r == -EINVAL && access(dir, F_OK) < 0);
    else
        ensure(deploy_token_export(dir, &again, &err) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    auto_free char *text = mem_strndup((const char *) data, size);
    ensure(text);
    read_htpasswd(data, size);
    read_passphrase(data, size);
    read_repository_credentials(text);
    read_deploy_token(text);
    return 0;
}
