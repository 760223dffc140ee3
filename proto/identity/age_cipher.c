// SPDX-License-Identifier: Apache-2.0
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <string.h>

#include "age_int.h"

static const char for_scrypt[] = "age-encryption.org/v1/scrypt";
static const char for_x25519[] = "age-encryption.org/v1/X25519";

bool age__hkdf(const uint8_t *key, size_t len, const uint8_t *salt, size_t salt_len,
               const char *info, uint8_t ret[static AGE_KEY_LEN]) {
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    EVP_KDF_CTX *c = kdf ? EVP_KDF_CTX_new(kdf) : NULL;
    char sha256[] = "SHA256";
    OSSL_PARAM p[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, sha256, 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *) (uintptr_t) key, len),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *) (uintptr_t) info,
                                          strlen(info)),
        OSSL_PARAM_construct_end(), OSSL_PARAM_construct_end()};
    if (salt_len)
        p[3] = OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, (void *) (uintptr_t) salt,
                                                 salt_len);
    bool ok = c && EVP_KDF_derive(c, ret, AGE_KEY_LEN, p) == 1;
    EVP_KDF_CTX_free(c);
    EVP_KDF_free(kdf);
    return ok;
}

bool age__seal(EVP_CIPHER_CTX *c, const uint8_t *key, const uint8_t *nonce, const uint8_t *in,
               size_t len, uint8_t *out) {
    int n;
    return EVP_EncryptInit_ex(c, EVP_chacha20_poly1305(), NULL, key, nonce) == 1 &&
           EVP_EncryptUpdate(c, out, &n, in, (int) len) == 1 &&
           EVP_EncryptFinal_ex(c, out + n, &n) == 1 &&
           EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_GET_TAG, AGE_TAG, out + len) == 1;
}

bool age__unseal(EVP_CIPHER_CTX *c, const uint8_t *key, const uint8_t *nonce, const uint8_t *in,
                 size_t len, uint8_t *out) {
    uint8_t tag[AGE_TAG];
    int n;
    memcpy(tag, in + len, AGE_TAG);
    return EVP_DecryptInit_ex(c, EVP_chacha20_poly1305(), NULL, key, nonce) == 1 &&
           EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_TAG, AGE_TAG, tag) == 1 &&
           EVP_DecryptUpdate(c, out, &n, in, (int) len) == 1 &&
           EVP_DecryptFinal_ex(c, out + n, &n) == 1;
}

bool age__wrap(const uint8_t *key, const uint8_t *file_key, uint8_t *ret) {
    static const uint8_t nonce[AGE_NONCE];
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    bool ok = c && age__seal(c, key, nonce, file_key, AGE_FILE_KEY, ret);
    EVP_CIPHER_CTX_free(c);
    return ok;
}

bool age__unwrap(const uint8_t *key, const uint8_t *sealed, uint8_t *ret) {
    static const uint8_t nonce[AGE_NONCE];
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    bool ok = c && age__unseal(c, key, nonce, sealed, AGE_FILE_KEY, ret);
    EVP_CIPHER_CTX_free(c);
    return ok;
}

bool age__scrypt_derive_key(const char *passphrase, const uint8_t salt[static AGE_SALT],
                            unsigned log, uint8_t ret[static AGE_KEY_LEN]) {
    uint8_t all[sizeof for_scrypt - 1 + AGE_SALT];
    memcpy(all, for_scrypt, sizeof for_scrypt - 1);
    memcpy(all + sizeof for_scrypt - 1, salt, AGE_SALT);
    uint64_t n = UINT64_C(1) << log, memory = 1024 * n + (1 << 20);
    return EVP_PBE_scrypt(passphrase, strlen(passphrase), all, sizeof all, n, 8, 1, memory, ret,
                          AGE_KEY_LEN) == 1;
}

bool age__public_of(const uint8_t *secret, uint8_t ret[static AGE_KEY_LEN]) {
    size_t n = AGE_KEY_LEN;
    EVP_PKEY *k = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, secret, AGE_KEY_LEN);
    bool ok = k && EVP_PKEY_get_raw_public_key(k, ret, &n) == 1;
    EVP_PKEY_free(k);
    return ok;
}

static bool derive_shared_secret(const uint8_t *secret, const uint8_t *other,
                                 uint8_t ret[static AGE_KEY_LEN]) {
    size_t n = AGE_KEY_LEN;
    EVP_PKEY *k = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, secret, AGE_KEY_LEN);
    EVP_PKEY *o = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL, other, AGE_KEY_LEN);
    EVP_PKEY_CTX *c = k && o ? EVP_PKEY_CTX_new(k, NULL) : NULL;
    bool ok = c && EVP_PKEY_derive_init(c) == 1 && EVP_PKEY_derive_set_peer(c, o) == 1 &&
              EVP_PKEY_derive(c, ret, &n) == 1;
    EVP_PKEY_CTX_free(c);
    EVP_PKEY_free(o);
    EVP_PKEY_free(k);
    return ok;
}

bool age__x25519_derive_wrap_key(const uint8_t *secret, const uint8_t *other, const uint8_t *share,
                                 const uint8_t *recipient, uint8_t ret[static AGE_KEY_LEN]) {
    uint8_t common[AGE_KEY_LEN], salt[2 * AGE_KEY_LEN];
    memcpy(salt, share, AGE_KEY_LEN);
    memcpy(salt + AGE_KEY_LEN, recipient, AGE_KEY_LEN);
    bool ok = derive_shared_secret(secret, other, common) &&
              age__hkdf(common, sizeof common, salt, sizeof salt, for_x25519, ret);
    OPENSSL_cleanse(common, sizeof common);
    return ok;
}

bool age__header_mac(const uint8_t *file_key, const char *head, size_t len,
                     uint8_t ret[static AGE_MAC]) {
    uint8_t key[AGE_KEY_LEN];
    unsigned n;
    return age__hkdf(file_key, AGE_FILE_KEY, NULL, 0, "header", key) &&
           HMAC(EVP_sha256(), key, sizeof key, (const uint8_t *) head, len, ret, &n) != NULL;
}
