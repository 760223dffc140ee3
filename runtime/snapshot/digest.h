// SPDX-License-Identifier: Apache-2.0
/* Chunk hashes. The ID is a SHA-256. The fingerprint is a GMAC, which is several times faster. Neither its key nor
 * fingerprints leave the store, so even chosen chunks collide with a probability of only 2^-116. Each context is
 * used by one thread. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_DIGEST_H
#define ORLOP_RUNTIME_SNAPSHOT_DIGEST_H

#include <string.h>

#include "proto/base/buf.h"
#include "runtime/snapshot/snapstore.h"

enum { FINGERPRINT_BYTES = 16, FINGERPRINT_KEY_BYTES = 16 };

struct chunk_fingerprint {
    uint8_t v[FINGERPRINT_BYTES];
};

struct fingerprint_ctx {
    void *ctx; /* EVP_CIPHER_CTX */
};

must_use int snapstore__digest(const void *p, size_t n, struct snapstore_id *ret);
must_use int snapstore__digest_file(int fd, struct snapstore_id *ret); /* keeps the offset */
/* Metadata files end with a checksum of their contents. */
must_use int snapstore__append_checksum(struct buf *b);
must_use int snapstore__verify_checksum(const char *data, size_t len); /* -EBADMSG */

must_use int fingerprint_init(struct fingerprint_ctx *p,
                              const uint8_t key[static FINGERPRINT_KEY_BYTES]);
void fingerprint_fini(struct fingerprint_ctx *p);
must_use int fingerprint_compute(struct fingerprint_ctx *p, const void *data, size_t n,
                                 struct chunk_fingerprint *ret);

/* The chunks of a patch (patch.h) are never stored, and SHA-256 would be most of their cost. They have a *keyed ID* instead:
 * a GMAC, the *tag*, followed by its key. Only nodes see listings, so whoever writes the data cannot choose collisions. */
struct keyed_id_ctx { /* initialize to {0} */
    struct fingerprint_ctx gmac;
    uint8_t key[FINGERPRINT_KEY_BYTES];
};

void keyed_id_fini(struct keyed_id_ctx *k);
must_use int keyed_id_compute(struct keyed_id_ctx *k,
                              const uint8_t key[static FINGERPRINT_KEY_BYTES], const void *data,
                              size_t n, struct snapstore_id *ret);
must_use int keyed_id_verify(struct keyed_id_ctx *k, const struct snapstore_id *id,
                             const void *data, size_t n); /* -EBADMSG */
static inline const struct chunk_fingerprint *keyed_id_tag(const struct snapstore_id *id) {
    return (const struct chunk_fingerprint *) id->v;
}

#endif
