// SPDX-License-Identifier: Apache-2.0
/* proto/identity/seal.h - what lies on disk, readable only with STATE/cluster/key.
 *
 * Role     AES-256-GCM over the bytes of the log's entries and snapshots. A sealed one begins with a
 *          byte that no protobuf message begins with, so that older plain ones stay readable.
 * Thread   one at a time.
 * Owns     the key. Where there is none it is made with the first bytes that are sealed: who has
 *          lost it can read nothing, and must not be given another one before that is known.
 *          `keys` beside it has those of before, and one that is to come: what they have sealed stays readable.
 */
#ifndef ORLOP_PROTO_IDENTITY_SEAL_H
#define ORLOP_PROTO_IDENTITY_SEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/base/err.h"

enum { SEAL_KEY_LEN = 32, SEAL_NAME_LEN = 4 };

struct seal;

/* DIR: STATE/cluster, made when the key is. */
must_use int seal_new(const char *dir, struct seal **ret, struct err *err);
void seal_free(struct seal *s); /* NULL allowed */
/* -ENOKEY: there is none, where something was sealed for certain. */
must_use int seal_expect_key(const struct seal *s, struct err *err);
/* To be given to a scheduler that joins. */
must_use int seal_key(struct seal *s, uint8_t ret[static SEAL_KEY_LEN], struct err *err);
must_use int seal_save_key(const char *dir, const uint8_t key[static SEAL_KEY_LEN],
                           struct err *err);

/* All but that one, one behind the other; borrowed. For the same, with seal_save_others. */
const uint8_t *seal_others(const struct seal *s, size_t *ret_len);
must_use int seal_save_others(const char *dir, const uint8_t *keys, size_t len, struct err *err);

/* One more to read with. However many there are: a scheduler that was taken over could fill any table, and its key would stay. */
must_use int seal_add(struct seal *s, const uint8_t key[static SEAL_KEY_LEN], struct err *err);
void seal_name(const uint8_t key[static SEAL_KEY_LEN], uint8_t ret[static SEAL_NAME_LEN]);
/* Seal with the one of this name from now on. -ENOKEY: it was never added. */
must_use int seal_use(struct seal *s, const uint8_t name[static SEAL_NAME_LEN], struct err *err);

/* Replace the *len bytes at *data (mem_free) by sealed ones. On failure they are as they were. */
must_use int seal_close(struct seal *s, uint8_t **data, size_t *len, struct err *err);
/* Plain bytes of DATA, in memory of their own; *ret NULL: DATA was never sealed. -ENOKEY: with a key
 * that is not here; -EBADMSG: it was changed. */
must_use int seal_open(struct seal *s, const uint8_t *data, size_t len, uint8_t **ret,
                       size_t *ret_len, struct err *err);

#endif
