// SPDX-License-Identifier: Apache-2.0
/* Internals of age.c: cryptographic primitives (age_cipher.c) and text encodings (age_text.c). Thread-safe. */
#ifndef ORLOP_PROTO_AGE_INT_H
#define ORLOP_PROTO_AGE_INT_H

#include <openssl/evp.h>

#include "age.h"
#include "proto/base/buf.h"

enum {
    AGE_TAG = 16,
    AGE_NONCE = 12,
    AGE_FILE_KEY = 16,
    AGE_SALT = 16,
    AGE_SEALED_KEY = AGE_FILE_KEY + AGE_TAG,
    AGE_MAC = 32,
};

/* --- age_cipher.c: false means out of memory or an invalid key --- */

bool age__hkdf(const uint8_t *key, size_t len, const uint8_t *salt, size_t salt_len,
               const char *info, uint8_t ret[static AGE_KEY_LEN]);
/* Encrypts LEN bytes and appends the tag. IN may equal OUT. */
bool age__seal(EVP_CIPHER_CTX *c, const uint8_t *key, const uint8_t *nonce, const uint8_t *in,
               size_t len, uint8_t *out);
/* Decrypts and verifies. LEN excludes the tag. */
bool age__unseal(EVP_CIPHER_CTX *c, const uint8_t *key, const uint8_t *nonce, const uint8_t *in,
                 size_t len, uint8_t *out);
/* Wrap and unwrap the file key for one recipient. */
bool age__wrap(const uint8_t *key, const uint8_t *file_key, uint8_t *ret);
bool age__unwrap(const uint8_t *key, const uint8_t *sealed, uint8_t *ret);
/* Derives a key with scrypt, at a cost of 2^LOG. */
bool age__scrypt_derive_key(const char *passphrase, const uint8_t salt[static AGE_SALT],
                            unsigned log, uint8_t ret[static AGE_KEY_LEN]);
bool age__public_of(const uint8_t *secret, uint8_t ret[static AGE_KEY_LEN]);
/* Derives the wrapping key. SECRET is the ephemeral or the recipient's private key; SHARE and RECIPIENT are public. */
bool age__x25519_derive_wrap_key(const uint8_t *secret, const uint8_t *other, const uint8_t *share,
                                 const uint8_t *recipient, uint8_t ret[static AGE_KEY_LEN]);
bool age__header_mac(const uint8_t *file_key, const char *head, size_t len,
                     uint8_t ret[static AGE_MAC]);

/* --- age_text.c --- */

/* TEXT must be the canonical encoding of exactly LEN bytes. */
bool age__get_base64(const char *text, size_t n, uint8_t *ret, size_t len);

#endif
