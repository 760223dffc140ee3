// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/digest.h"

#include <assert.h>
#include <errno.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "proto/base/hex.h"

const char *snapstore_id_hex(const struct snapstore_id *id, char buf[static SNAPSTORE_HEX_MAX]) {
    return hex_encode(id->v, SNAPSTORE_ID_BYTES, buf);
}

int snapstore_id_parse(const char *hex, struct snapstore_id *ret) {
    if (strspn(hex, "0123456789abcdef") != SNAPSTORE_HEX_MAX - 1 || hex[SNAPSTORE_HEX_MAX - 1])
        return -EINVAL;
    return hex_decode(hex, SNAPSTORE_ID_BYTES, ret->v);
}

int snapstore__digest(const void *p, size_t n, struct snapstore_id *ret) {
    return EVP_Digest(p, n, ret->v, NULL, EVP_sha256(), NULL) == 1 ? 0 : -ENOMEM;
}

static int digest_until_end(EVP_MD_CTX *ctx, int fd) {
    char data[8 << 10];
    for (off_t at = 0;;) {
        const ssize_t n = TEMP_FAILURE_RETRY(pread(fd, data, sizeof data, at));
        if (n <= 0) return n < 0 ? -errno : 0;
        if (EVP_DigestUpdate(ctx, data, (size_t) n) != 1) return -ENOMEM;
        at += n;
    }
}

int snapstore__digest_file(int fd, struct snapstore_id *ret) {
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    int r = ctx && EVP_DigestInit_ex(ctx, EVP_sha256(), NULL) == 1 ? 0 : -ENOMEM;
    if (r == 0) r = digest_until_end(ctx, fd);
    if (r == 0 && EVP_DigestFinal_ex(ctx, ret->v, NULL) != 1) r = -ENOMEM;
    EVP_MD_CTX_free(ctx);
    return r;
}

int snapstore__verify_checksum(const char *data, size_t len) {
    struct snapstore_id id;
    if (len < sizeof id) return -EBADMSG;
    int r = snapstore__digest(data, len - sizeof id, &id);
    if (r < 0) return r;
    return memcmp(&id, data + len - sizeof id, sizeof id) == 0 ? 0 : -EBADMSG;
}

int snapstore__append_checksum(struct buf *b) {
    struct snapstore_id id;
    int r = snapstore__digest(b->data, b->len, &id);
    return r < 0 ? r : buf_add(b, &id, sizeof id);
}

int fingerprint_init(struct fingerprint_ctx *p, const uint8_t key[static FINGERPRINT_KEY_BYTES]) {
    p->ctx = EVP_CIPHER_CTX_new();
    return p->ctx && EVP_EncryptInit_ex(p->ctx, EVP_aes_128_gcm(), NULL, key, NULL) == 1 ? 0
                                                                                         : -ENOMEM;
}

void fingerprint_fini(struct fingerprint_ctx *p) {
    EVP_CIPHER_CTX_free(p->ctx);
    p->ctx = NULL;
}

int fingerprint_compute(struct fingerprint_ctx *p, const void *data, size_t n,
                        struct chunk_fingerprint *ret) {
    static const uint8_t nonce[12]; /* fixed, so that equal chunks have equal fingerprints */
    int len;
    bool ok = EVP_EncryptInit_ex(p->ctx, NULL, NULL, NULL, nonce) == 1 &&
              EVP_EncryptUpdate(p->ctx, NULL, &len, data, (int) n) == 1 &&
              EVP_EncryptFinal_ex(p->ctx, ret->v, &len) == 1 &&
              EVP_CIPHER_CTX_ctrl(p->ctx, EVP_CTRL_GCM_GET_TAG, FINGERPRINT_BYTES, ret->v) == 1;
    return ok ? 0 : -ENOMEM;
}

static_assert(SNAPSTORE_ID_BYTES == FINGERPRINT_BYTES + FINGERPRINT_KEY_BYTES, "a keyed ID fits");

void keyed_id_fini(struct keyed_id_ctx *k) {
    fingerprint_fini(&k->gmac);
}

static int use_key(struct keyed_id_ctx *k, const uint8_t key[static FINGERPRINT_KEY_BYTES]) {
    if (k->gmac.ctx && memcmp(k->key, key, sizeof k->key) == 0) return 0;

    fingerprint_fini(&k->gmac);
    memcpy(k->key, key, sizeof k->key);
    const int r = fingerprint_init(&k->gmac, key);
    if (r < 0) fingerprint_fini(&k->gmac);
    return r;
}

int keyed_id_compute(struct keyed_id_ctx *k, const uint8_t key[static FINGERPRINT_KEY_BYTES],
                     const void *data, size_t n, struct snapstore_id *ret) {
    struct chunk_fingerprint tag;
    int r = use_key(k, key);
    if (r == 0) r = fingerprint_compute(&k->gmac, data, n, &tag);
    if (r < 0) return r;

    memcpy(ret->v, tag.v, sizeof tag.v);
    memcpy(ret->v + sizeof tag.v, key, FINGERPRINT_KEY_BYTES);
    return 0;
}

int keyed_id_verify(struct keyed_id_ctx *k, const struct snapstore_id *id, const void *data,
                    size_t n) {
    struct snapstore_id found;
    const int r = keyed_id_compute(k, id->v + FINGERPRINT_BYTES, data, n, &found);
    return r < 0 || snapstore_id_eq(&found, id) ? r : -EBADMSG;
}
