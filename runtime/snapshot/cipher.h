// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/cipher.h - a pipe that nobody else can read.
 *
 * Role     AES-256 in counter mode, for one direction, with a key that is used for nothing else. That nothing was changed
 *          is the pack's to find: each of its bytes is held against a digest.
 * Thread   [any], one owner.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_CIPHER_H
#define ORLOP_RUNTIME_SNAPSHOT_CIPHER_H

#include "runtime/snapshot/pack.h"

enum { SNAPSTORE_KEY_BYTES = 32 };

struct snapstore_cipher {
    struct snapstore_pipe below;
    void *ctx; /* EVP_CIPHER_CTX */
};

/* *PIPE goes through C from now on. */
must_use int snapstore_cipher_init(struct snapstore_cipher *c,
                                   const uint8_t key[static SNAPSTORE_KEY_BYTES],
                                   struct snapstore_pipe *pipe, struct err *err);
void snapstore_cipher_fini(struct snapstore_cipher *c); /* {0} too */

#endif
