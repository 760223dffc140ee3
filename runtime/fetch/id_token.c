// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/id_token.h"

#include <cjose/cjose.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { KEYS_MAX = 64, RSA_BITS_MIN = 2048, SUBJECT_MAX = 255 };

bool json_has_text(const json_t *value, const char *text) {
    for (size_t i = 0; i < json_array_size(value); i++)
        if (json_is_string(json_array_get(value, i)) &&
            json_has_text(json_array_get(value, i), text))
            return true;
    return json_is_string(value) && str_eq(json_string_value(value), text);
}

/* --- the signature --------------------------------------------------------------------------- */

/* NULL for "none", and for HMAC, with which a public key would serve as the secret. */
static const char *key_type_of(const char *algorithm) {
    static const char *const types[][2] = {{"RS256", "RSA"}, {"RS384", "RSA"}, {"RS512", "RSA"},
                                           {"PS256", "RSA"}, {"PS384", "RSA"}, {"PS512", "RSA"},
                                           {"ES256", "EC"},  {"ES384", "EC"},  {"ES512", "EC"}};
    for (size_t i = 0; i < array_len(types); i++)
        if (str_eq(algorithm, types[i][0])) return types[i][1];
    return NULL;
}

static bool is_absent_or(const json_t *object, const char *key, const char *text) {
    return !json_object_get(object, key) || str_eq(json_text_of(object, key), text);
}

static bool may_have_signed(const json_t *key, const json_t *header) {
    const char *algorithm = json_text_of(header, "alg");
    return str_eq(json_text_of(key, "kty"), key_type_of(algorithm)) &&
           is_absent_or(key, "use", "sig") && is_absent_or(key, "alg", algorithm) &&
           is_absent_or(header, "kid", json_text_of(key, "kid"));
}

static bool is_signed_by(cjose_jws_t *jws, json_t *key) {
    cjose_err ignored;
    cjose_jwk_t *jwk = cjose_jwk_import_json(key, &ignored);
    if (!jwk) return false;
    const bool is_weak = str_eq(json_text_of(key, "kty"), "RSA") &&
                         cjose_jwk_get_keysize(jwk, &ignored) < RSA_BITS_MIN;
    const bool is_valid = !is_weak && cjose_jws_verify(jws, jwk, &ignored);
    cjose_jwk_release(jwk);
    return is_valid;
}

static int check_signature(cjose_jws_t *jws, const json_t *keys, struct err *err) {
    const json_t *header = cjose_jws_get_protected(jws), *list = json_object_get(keys, "keys");
    if (!key_type_of(json_text_of(header, "alg")) || json_object_get(header, "crit"))
        return err_say(err, -ENOKEY,
                       "the ID token must be signed with RSA or ECDSA, not with \"%.20s\", and "
                       "have no critical extension",
                       json_text_of(header, "alg"));

    for (size_t i = 0; i < json_array_size(list) && i < KEYS_MAX; i++)
        if (may_have_signed(json_array_get(list, i), header) &&
            is_signed_by(jws, json_array_get(list, i)))
            return 0;
    return err_say(err, -ENOKEY, "the ID token is not signed by any key of the provider");
}

/* --- the claims ------------------------------------------------------------------------------ */

static int check_times(const json_t *claims, int64_t now_s, struct err *err) {
    const json_t *expiry = json_object_get(claims, "exp"), *start = json_object_get(claims, "nbf");
    if (!json_is_number(expiry) || json_number_value(expiry) <= (double) (now_s - ID_TOKEN_SKEW_S))
        return err_say(
            err, -ENOKEY,
            "the ID token has expired; check the clocks of the provider and the cluster");
    if (start &&
        (!json_is_number(start) || json_number_value(start) > (double) (now_s + ID_TOKEN_SKEW_S)))
        return err_say(
            err, -ENOKEY,
            "the ID token is not valid yet; check the clocks of the provider and the cluster");
    return 0;
}

static int check_claims(const json_t *claims, const struct id_token_expectation *want,
                        struct err *err) {
    const json_t *audience = json_object_get(claims, "aud");
    const bool names_party = json_array_size(audience) > 1 || json_object_get(claims, "azp");
    const size_t subject_len = strlen(json_text_of(claims, "sub"));
    if (!str_eq(json_text_of(claims, "iss"), want->issuer))
        return err_say(err, -ENOKEY, "the ID token is from another issuer, \"%.100s\"",
                       json_text_of(claims, "iss"));
    if (!json_has_text(audience, want->client_id) ||
        (names_party && !str_eq(json_text_of(claims, "azp"), want->client_id)))
        return err_say(err, -ENOKEY, "the ID token is for another client");
    if (!str_eq(json_text_of(claims, "nonce"), want->nonce))
        return err_say(err, -ENOKEY, "the ID token is from another sign-in");
    if (!subject_len || subject_len > SUBJECT_MAX)
        return err_say(err, -ENOKEY, "the ID token has no valid subject");
    return check_times(claims, want->now_s, err);
}

int id_token_verify(const char *token, const json_t *keys, const struct id_token_expectation *want,
                    json_t **ret, struct err *err) {
    cjose_err ignored;
    uint8_t *payload;
    size_t len;
    cjose_jws_t *jws =
        strlen(token) <= ID_TOKEN_MAX ? cjose_jws_import(token, strlen(token), &ignored) : NULL;
    if (!jws) return err_say(err, -ENOKEY, "the provider has sent no signed ID token");

    json_auto_t *claims = NULL;
    int r = check_signature(jws, keys, err);
    if (!r && cjose_jws_get_plaintext(jws, &payload, &len, &ignored))
        claims = json_loadb((const char *) payload, len, JSON_REJECT_DUPLICATES, NULL);
    cjose_jws_release(jws);

    if (!r && !json_is_object(claims)) r = err_say(err, -ENOKEY, "the ID token has no claims");
    if (!r) r = check_claims(claims, want, err);
    if (!r) *ret = json_incref(claims);
    return r;
}
