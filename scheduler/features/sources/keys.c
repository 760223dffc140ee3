// SPDX-License-Identifier: Apache-2.0
/* The labels are part of the stored format: changing one would make users' encrypted files unreadable. */
#include "keys.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <stdio.h>

#include "proto/base/hex.h"
#include "proto/model/preview.h"
#include "scheduler/state/previews.h"
#include "state/age_keys.h"

enum { MAC_LEN = 32 };

static bool mac(const void *key, size_t key_len, const void *data, size_t len,
                uint8_t ret[static MAC_LEN]) {
    return HMAC(EVP_sha256(), key, (int) key_len, len ? data : "", len, ret, NULL) != NULL;
}

static bool derive_key_from_seed(const struct state *s, const char *label,
                                 uint8_t ret[static MAC_LEN]) {
    return mac(s->source_seed, sizeof s->source_seed, label, strlen(label), ret);
}

/* Appends the private key to TO's identities. */
static bool derive_age_key(const struct state *s, const char *app, ProtobufCBinaryData salt,
                           struct source_age_keys *to, char ret_recipient[static AGE_TEXT_MAX]) {
    char label[128 + 2 * AGE_KEY_SALT_LEN], private_key[AGE_TEXT_MAX];
    uint8_t key[MAC_LEN];
    snprintf(label, sizeof label, "age %.100s%s", app, salt.len ? " " : "");
    for (size_t i = 0; i < salt.len; i++) snprintf(label + strlen(label), 3, "%02x", salt.data[i]);
    const bool ok =
        derive_key_from_seed(s, label, key) && age_format_key_pair(key, private_key, ret_recipient);
    if (ok) stpcpy(stpcpy(to->identities + strlen(to->identities), private_key), "\n");
    explicit_bzero(key, sizeof key);
    explicit_bzero(private_key, sizeof private_key);
    return ok;
}

bool source_age_keys(const struct state *s, const char *app, struct source_age_keys *ret) {
    static const Orlop__StoredAgeKey first = ORLOP__STORED_AGE_KEY__INIT;
    const Orlop__Preview *preview = state_preview(s, app);
    char all_previews[128];
    if (preview) {
        snprintf(all_previews, sizeof all_previews, "%.100s" PREVIEW_ALL_SUFFIX, preview->original);
        app = all_previews;
    }

    const Orlop__StoredAgeKey *replaced = age_keys_find(s, app), *m = replaced ? replaced : &first;
    *ret = (struct source_age_keys){0};
    if (!derive_age_key(s, app, m->salt, ret, ret->recipient)) return false;
    return !m->has_previous ||
           derive_age_key(s, app, m->previous_salt, ret, ret->previous_recipient);
}

bool source_webhook_secret(const struct state *s, const Orlop__StoredSource *m,
                           char ret[static SOURCE_SECRET_TEXT_MAX]) {
    char label[128];
    uint8_t key[MAC_LEN] = {0};
    snprintf(label, sizeof label, "webhook %.64s %" PRId64, m->settings->app, m->created_unix_ms);
    const bool ok = derive_key_from_seed(s, label, key);
    hex_encode(key, MAC_LEN, ret);
    return ok;
}

static bool equals_constant_time(const char *given, const char *expected) {
    return strlen(given) == strlen(expected) && CRYPTO_memcmp(given, expected, strlen(given)) == 0;
}

bool source_webhook_is_authentic(const char *secret, const Orlop__SourceHookRequest *r) {
    uint8_t sum[MAC_LEN];
    char expected[SOURCE_SECRET_TEXT_MAX];
    if (!*r->signature) return equals_constant_time(r->token, secret);
    if (!mac(secret, strlen(secret), r->body.data, r->body.len, sum)) return false;
    hex_encode(sum, MAC_LEN, expected);
    return equals_constant_time(r->signature, expected);
}
