// SPDX-License-Identifier: Apache-2.0
/* Encryption at rest for Raft log entries and Raft snapshots: AES-256-GCM with STATE/cluster/key.
 * Ciphertext starts with a byte that cannot start a protobuf message, so older plaintext stays readable. The key is
 * generated on first encryption, so that a lost key is detected instead of silently replaced. The file `keys` holds
 * earlier keys and the next one, for decryption. Not thread-safe. */
#ifndef ORLOP_PROTO_IDENTITY_SEAL_H
#define ORLOP_PROTO_IDENTITY_SEAL_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

enum { SEAL_KEY_LEN = 32, SEAL_NAME_LEN = 4 };

struct seal;

/* DIR is STATE/cluster, which is created together with the key. */
must_use int seal_new(const char *dir, struct seal **ret, struct err *err);
void seal_free(struct seal *s); /* NULL allowed */
/* Call when encrypted data is known to exist. -ENOKEY if there is no key. */
must_use int seal_check_key_exists(const struct seal *s, struct err *err);
/* Exports the current key for a joining scheduler. */
must_use int seal_get_or_create_key(struct seal *s, uint8_t ret[static SEAL_KEY_LEN],
                                    struct err *err);
must_use int seal_save_key(const char *dir, const uint8_t key[static SEAL_KEY_LEN],
                           struct err *err);

/* Exports all other keys, concatenated, for seal_save_other_keys. The result is borrowed. */
const uint8_t *seal_other_keys(const struct seal *s, size_t *ret_len);
must_use int seal_save_other_keys(const char *dir, const uint8_t *keys, size_t len,
                                  struct err *err);

/* Adds a decryption key. There is no limit, because a compromised scheduler could fill a fixed table to block
 * rotation. */
must_use int seal_add_key(struct seal *s, const uint8_t key[static SEAL_KEY_LEN], struct err *err);
/* Computes the ID of KEY. */
void seal_key_id(const uint8_t key[static SEAL_KEY_LEN], uint8_t ret[static SEAL_NAME_LEN]);
/* Encrypts with the key of this ID from now on. -ENOKEY: it was never added. */
must_use int seal_activate_key(struct seal *s, const uint8_t name[static SEAL_NAME_LEN],
                               struct err *err);

/* Replaces *data (mem_free) and *len with the ciphertext. They are unchanged on failure. */
must_use int seal_encrypt(struct seal *s, uint8_t **data, size_t *len, struct err *err);
/* Decrypts DATA into a new buffer; *ret is NULL if DATA is plaintext. -ENOKEY: unknown key; -EBADMSG: modified. */
must_use int seal_decrypt(struct seal *s, const uint8_t *data, size_t len, uint8_t **ret,
                          size_t *ret_len, struct err *err);

/* The same with the concatenated KEYS instead of those of S. */
must_use int seal_decrypt_with(struct seal *s, const uint8_t *keys, size_t keys_len,
                               const uint8_t *data, size_t len, uint8_t **ret, size_t *ret_len);

#endif
