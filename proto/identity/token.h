// SPDX-License-Identifier: Apache-2.0
/* Join tokens ("orlop-PIN-SECRET", in hexadecimal) and HTTP API tokens ("orlop-api-SECRET"). Thread-safe.
 * The pin authenticates the cluster's CA, and the secret the client. The scheduler stores only the secret's hash,
 * whose first digits are the token ID. The two kinds are hashed differently, so neither is accepted as the other. */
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

/* Generates a random secret. */
must_use int token_generate_secret(struct token *t, struct err *err);
void token_format(const struct token *t, char ret[static TOKEN_TEXT_MAX]);
must_use int token_parse(const char *text, struct token *ret, struct err *err);
void token_hash(const uint8_t secret[static TOKEN_SECRET_LEN], uint8_t ret[static TOKEN_HASH_LEN]);
const char *token_id(const uint8_t hash[static TOKEN_HASH_LEN], char buf[static TOKEN_ID_MAX]);

#define TOKEN_API_PREFIX "orlop-api-"
void token_api_format(const uint8_t secret[static TOKEN_SECRET_LEN],
                      char ret[static TOKEN_TEXT_MAX]);
must_use int token_api_parse(const char *text, uint8_t ret[static TOKEN_SECRET_LEN]); /* -EINVAL */
void token_api_hash(const uint8_t secret[static TOKEN_SECRET_LEN],
                    uint8_t ret[static TOKEN_HASH_LEN]);

#endif
