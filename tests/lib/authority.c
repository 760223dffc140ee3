// SPDX-License-Identifier: Apache-2.0
#include "authority.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"

void authority_init(struct authority *a) {
    ensure(cert_new_key(&a->key, NULL) == 0);
    ensure(cert_new_ca(a->key, &a->cert, NULL) == 0);
}

void authority_fini(struct authority *a) {
    cert_wipe_and_free_key(a->key);
    mem_free(a->cert);
    *a = (struct authority){0};
}

char *authority_sign(const struct authority *a, enum role role, const char *name, int64_t now_s,
                     const char *request) {
    static uint64_t ids;
    struct cert_grant grant = {role, name, ++ids, now_s ? now_s : clock_unix_ms() / 1000,
                               CERT_DAYS};
    char *cert;
    ensure(cert_issue(a->cert, a->key, request, &grant, &cert, NULL) == 0);
    return cert;
}

/* KEY is new. */
static char *issue(const struct authority *a, enum role role, const char *name, int64_t now_s,
                   char **ret_key) {
    auto_free char *request = NULL;
    ensure(cert_new_key(ret_key, NULL) == 0 && cert_create_csr(*ret_key, &request, NULL) == 0);
    return authority_sign(a, role, name, now_s, request);
}

struct identity *authority_issue(const struct authority *a, enum role role, const char *name,
                                 int64_t now_s) {
    char *key;
    auto_free char *cert = issue(a, role, name, now_s, &key);
    struct identity *id;
    ensure(identity_new(a->cert, cert, key, &id, NULL) == 0);
    cert_wipe_and_free_key(key);
    return id;
}

void authority_install(const struct authority *a, enum role role, const char *name, int64_t now_s,
                       const char *dir) {
    char *key;
    auto_free char *cert = issue(a, role, name, now_s, &key);
    ensure(identity_save(dir, a->cert, cert, key, NULL) == 0);
    cert_wipe_and_free_key(key);
}

struct identity *authority_stranger(const struct authority *a) {
    struct identity *id;
    ensure(identity_new(a->cert, NULL, NULL, &id, NULL) == 0);
    return id;
}
