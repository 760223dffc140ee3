// SPDX-License-Identifier: Apache-2.0
/* Encrypts one direction of a snapshot stream with AES-256-CTR. The key must not be reused. Integrity comes from the
 * pack format, which verifies every byte against a digest. Not thread-safe. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_CIPHER_H
#define ORLOP_RUNTIME_SNAPSHOT_CIPHER_H

#include "runtime/snapshot/pack.h"

enum { SNAPSTORE_KEY_BYTES = 32 };

struct snapstore_cipher {
    struct snapstore_pipe below; /* the wrapped pipe */
    void *ctx;                   /* EVP_CIPHER_CTX */
};

/* Wraps *PIPE with the cipher. */
must_use int snapstore_cipher_init(struct snapstore_cipher *c,
                                   const uint8_t key[static SNAPSTORE_KEY_BYTES],
                                   struct snapstore_pipe *pipe, struct err *err);
void snapstore_cipher_fini(struct snapstore_cipher *c); /* accepts a zeroed struct */

#endif
