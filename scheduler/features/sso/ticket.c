// SPDX-License-Identifier: Apache-2.0
#include "ticket.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/codec/base64.h"

static void encode_word(const uint8_t data[static SHA256_DIGEST_LENGTH],
                        char ret[static TICKET_WORD_MAX]) {
    char text[BASE64_SIZE(SHA256_DIGEST_LENGTH)];
    memcpy(ret, base64_encode(data, SHA256_DIGEST_LENGTH, BASE64_JOSE, text), TICKET_WORD_MAX);
}

void ticket_make(const uint8_t random[static TICKET_RANDOM_LEN], int64_t now_ms,
                 char ret[static TICKET_TEXT_MAX]) {
    char word[TICKET_WORD_MAX];
    encode_word(random, word);
    snprintf(ret, TICKET_TEXT_MAX, "%" PRId64 ".%s", now_ms, word);
}

bool ticket_is_recent(const char *ticket, int64_t now_ms) {
    char *rest;
    const long long made_ms = strtoll(ticket, &rest, 10);
    const bool is_well_formed =
        *rest == '.' && strlen(rest) == TICKET_WORD_MAX && strlen(ticket) < TICKET_TEXT_MAX;
    return is_well_formed && made_ms <= now_ms && made_ms > now_ms - TICKET_LIFETIME_MS;
}

static bool derive_word(const uint8_t *key, const char *purpose, const char *subject,
                        char ret[static TICKET_WORD_MAX]) {
    uint8_t mac[SHA256_DIGEST_LENGTH];
    auto_free char *text = mem_printf("%s %s", purpose, subject);
    if (!text ||
        !HMAC(EVP_sha256(), key, TICKET_KEY_LEN, (const uint8_t *) text, strlen(text), mac, NULL))
        return false;
    encode_word(mac, ret);
    return true;
}

bool ticket_derive(const uint8_t key[static TICKET_KEY_LEN], const char *ticket,
                   const char *redirect_uri, struct ticket_secrets *ret) {
    uint8_t hash[SHA256_DIGEST_LENGTH];
    auto_free char *subject = mem_printf("%s %s", ticket, redirect_uri);
    if (!subject || !derive_word(key, "state", subject, ret->state) ||
        !derive_word(key, "nonce", subject, ret->nonce) ||
        !derive_word(key, "verifier", subject, ret->verifier) ||
        !SHA256((const uint8_t *) ret->verifier, strlen(ret->verifier), hash))
        return false;
    encode_word(hash, ret->challenge);
    return true;
}

bool ticket_has_state(const struct ticket_secrets *t, const char *state) {
    return strlen(state) == strlen(t->state) && CRYPTO_memcmp(state, t->state, strlen(state)) == 0;
}
