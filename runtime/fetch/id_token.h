// SPDX-License-Identifier: Apache-2.0
/* Verifies an ID token as OpenID Connect Core 1.0, 3.1.3.7 requires. cjose checks only the signature. No I/O. */
#ifndef ORLOP_FETCH_ID_TOKEN_H
#define ORLOP_FETCH_ID_TOKEN_H

#include <jansson.h>
#include <stdint.h>

#include "proto/base/err.h"

enum { ID_TOKEN_MAX = 256 << 10, ID_TOKEN_SKEW_S = 60 };

struct id_token_expectation {
    const char *issuer, *client_id, *nonce;
    int64_t now_s;
};

/* KEYS is the provider's JWK set. *RET is a new reference to the claims. -ENOKEY: the token is refused. */
must_use int id_token_verify(const char *token, const json_t *keys,
                             const struct id_token_expectation *want, json_t **ret,
                             struct err *err);

/* The member KEY of OBJECT if it is a string, otherwise "". */
static inline const char *json_text_of(const json_t *object, const char *key) {
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

/* Whether VALUE is the string TEXT, or a list that contains it. */
bool json_has_text(const json_t *value, const char *text);

#endif
