// SPDX-License-Identifier: Apache-2.0
/* proto/identity/token.h - join tokens: "orlop-PIN-SECRET", both in hexadecimal.
 *
 * Role     the pin says whom to trust, the secret that one may come in. The scheduler knows a hash of
 *          the secret alone; the first digits of it are how people call the token.
 *          Those of the HTTP API are "orlop-api-SECRET", and have another hash: neither kind passes for the other.
 * Thread   [any].
 */
#ifndef ORLOP_PROTO_IDENTITY_TOKEN_H
#define ORLOP_PROTO_IDENTITY_TOKEN_H

#include "cert.h"

enum {
    TOKEN_SECRET_LEN = 16,
    TOKEN_HASH_LEN = 32,
    TOKEN_TEXT_MAX = 80,
    TOKEN_ID_MAX = 9, /* with the NUL */
};

struct token {
    uint8_t pin[CERT_PIN_LEN];
    uint8_t secret[TOKEN_SECRET_LEN];
};

/* Another secret. */
must_use int token_new(struct token *t, struct err *err);
void token_print(const struct token *t, char ret[static TOKEN_TEXT_MAX]);
must_use int token_parse(const char *text, struct token *ret, struct err *err);
void token_hash(const uint8_t secret[static TOKEN_SECRET_LEN], uint8_t ret[static TOKEN_HASH_LEN]);
const char *token_id(const uint8_t hash[static TOKEN_HASH_LEN], char buf[static TOKEN_ID_MAX]);

void token_api_print(const uint8_t secret[static TOKEN_SECRET_LEN],
                     char ret[static TOKEN_TEXT_MAX]);
must_use int token_api_parse(const char *text, uint8_t ret[static TOKEN_SECRET_LEN]); /* -EINVAL */
void token_api_hash(const uint8_t secret[static TOKEN_SECRET_LEN],
                    uint8_t ret[static TOKEN_HASH_LEN]);

#endif
