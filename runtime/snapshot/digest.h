// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/digest.h - the two ways in which a chunk is known.
 *
 * Role     its id is its SHA-256. Its print is its GMAC under a key that never leaves the store, nor do prints: several
 *          times faster, and without the key two chunks have the same with a chance of 2^-116, whoever chooses them.
 * Thread   [any], one owner.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_DIGEST_H
#define ORLOP_RUNTIME_SNAPSHOT_DIGEST_H

#include <string.h>

#include "runtime/base/buf.h"
#include "runtime/snapshot/snapstore.h"

enum { PRINT_BYTES = 16, PRINT_KEY_BYTES = 16 };

struct print {
    uint8_t v[PRINT_BYTES];
};

struct printer {
    void *ctx; /* EVP_CIPHER_CTX */
};

must_use int snapstore__digest(const void *p, size_t n, struct snapstore_id *ret);
/* Our own files end with the digest of what is before it. */
must_use int snapstore__add_sum(struct buf *b);
must_use int snapstore__check_sum(const char *data, size_t len); /* -EBADMSG */

must_use int printer_init(struct printer *p, const uint8_t key[static PRINT_KEY_BYTES]);
void printer_fini(struct printer *p);
must_use int printer_print(struct printer *p, const void *data, size_t n, struct print *ret);

static inline bool snapstore_id_eq(const struct snapstore_id *a, const struct snapstore_id *b) {
    return memcmp(a, b, sizeof *a) == 0;
}

#endif
