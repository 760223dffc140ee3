// SPDX-License-Identifier: Apache-2.0
/* What a passphrase file means. As in `restic -p`, it is UTF-8, or UTF-16 with a byte order mark, and
 * neither the mark nor surrounding white space is part of the passphrase. Releases up to 0.4.0 used the
 * bytes of the first line instead, so decryption also tries that "raw" form. Thread-safe. */
#ifndef ORLOP_PROTO_IDENTITY_PASSPHRASE_H
#define ORLOP_PROTO_IDENTITY_PASSPHRASE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

enum { PASSPHRASE_MAX = 4096 };

struct passphrase {
    char text[PASSPHRASE_MAX]; /* the first line that is not blank, decoded and trimmed */
    char raw[PASSPHRASE_MAX];  /* the bytes before the first CR, LF or NUL */
    bool more_lines;           /* restic would use them too */
    const char *defect;        /* why it must not encrypt anything new; NULL: it may */
};
void passphrase_wipe(struct passphrase *p);
#define auto_passphrase __attribute__((cleanup(passphrase_wipe)))

/* Parses the N bytes of a file, or of a typed or stored passphrase. */
void passphrase_parse(const char *data, size_t n, struct passphrase *ret);
/* Whether restic treats two stored passphrases as the same. */
bool passphrase_eq(const char *a, const char *b);

enum { PASSPHRASE_TRUNCATED = 1 };
/* As age_decrypt. Returns PASSPHRASE_TRUNCATED if the key was only the start of a UTF-16 file. */
must_use int passphrase_decrypt(const struct passphrase *p, const uint8_t *data, size_t len,
                                uint8_t **ret, size_t *ret_len, struct err *err);

#endif
