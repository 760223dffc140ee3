// SPDX-License-Identifier: Apache-2.0
/* Chunk hashes. The ID is a SHA-256. The fingerprint is a GMAC, which is several times faster. Neither its key nor
 * fingerprints leave the store, so even chosen chunks collide with a probability of only 2^-116. Each context is
 * used by one thread. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_DIGEST_H
#define ORLOP_RUNTIME_SNAPSHOT_DIGEST_H

#include <string.h>

#include "proto/base/buf.h"
#include "runtime/snapshot/snapstore.h"

enum { PRINT_BYTES = 16, PRINT_KEY_BYTES = 16 };

struct print {
    uint8_t v[PRINT_BYTES];
};

struct printer {
    void *ctx; /* EVP_CIPHER_CTX */
};

must_use int snapstore__digest(const void *p, size_t n, struct snapstore_id *ret);
/* Metadata files end with a checksum of their contents. */
must_use int snapstore__add_sum(struct buf *b);
must_use int snapstore__check_sum(const char *data, size_t len); /* -EBADMSG */

must_use int printer_init(struct printer *p, const uint8_t key[static PRINT_KEY_BYTES]);
void printer_fini(struct printer *p);
must_use int printer_print(struct printer *p, const void *data, size_t n, struct print *ret);

static inline bool snapstore_id_eq(const struct snapstore_id *a, const struct snapstore_id *b) {
    return memcmp(a, b, sizeof *a) == 0;
}

#endif
