// SPDX-License-Identifier: Apache-2.0
/* File encryption compatible with age (age-encryption.org/v1), using OpenSSL: a file key wrapped by scrypt or
 * X25519, an HMAC over the header, and ChaCha20-Poly1305 in 64 KiB chunks.
 * A file has one passphrase or up to AGE_KEYS_MAX keys, and is used by one thread. scrypt briefly needs 128 MiB. */
#ifndef ORLOP_PROTO_AGE_H
#define ORLOP_PROTO_AGE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

enum { AGE_KEY_LEN = 32, AGE_KEYS_MAX = 16, AGE_SCRYPT_LOG = 17 };

/* Recipients when encrypting; identities when decrypting. */
struct age_keys {
    const char *passphrase; /* NULL: use the keys */
    uint8_t keys[AGE_KEYS_MAX][AGE_KEY_LEN];
    size_t n_keys;
};
/* Add a public key ("age1...") or a private key ("AGE-SECRET-KEY-1..."). -EINVAL, -ENOSPC. */
must_use int age_add_public_key(struct age_keys *w, const char *text, struct err *err);
must_use int age_add_private_key(struct age_keys *w, const char *text, struct err *err);

enum { AGE_TEXT_MAX = 80 };
/* Prints SECRET and its public key as age-keygen does. False: out of memory. */
must_use bool age_format_key_pair(const uint8_t secret[static AGE_KEY_LEN],
                                  char private_key[static AGE_TEXT_MAX],
                                  char public_key[static AGE_TEXT_MAX]);

struct age; /* streaming encryptor */

/* These functions call OUT synchronously with the ciphertext. A negative return value aborts. */
must_use int age_encrypt_begin(const struct age_keys *w,
                               int (*out)(void *ctx, const uint8_t *data, size_t len), void *ctx,
                               struct age **ret, struct err *err);
must_use int age_encrypt_update(struct age *a, const uint8_t *data, size_t len);
must_use int age_encrypt_finish(struct age *a); /* without it the file cannot be opened */
void age_free(struct age *a);                   /* NULL allowed */

enum age_lock { AGE_OPEN = 0, AGE_PASSPHRASE, AGE_KEY };
enum age_lock age_detect_encryption(const uint8_t *data,
                                    size_t len); /* AGE_OPEN: not an age file */
/* Decrypts a whole file. -EACCES: wrong key or passphrase; -EBADMSG: modified or truncated. Free *RET with mem_free. */
must_use int age_decrypt(const uint8_t *data, size_t len, const struct age_keys *w, uint8_t **ret,
                         size_t *ret_len, struct err *err);

#endif
