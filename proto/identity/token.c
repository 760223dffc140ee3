// SPDX-License-Identifier: Apache-2.0
#include "token.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/hex.h"
#include "proto/base/str.h"
#include "proto/base/text.h"
#include "proto/platform/os.h"

static const char prefix[] = "orlop-";

int token_generate_secret(struct token *t, struct err *err) {
    if (os_random(t->secret, sizeof t->secret) == 0) return 0;
    return err_set(err, -EIO, "cannot generate a token");
}

/* Parses N bytes from lower-case hex. Returns the end, or NULL if the text is invalid. */
static const char *parse_hex(const char *p, uint8_t *bytes, size_t n) {
    const bool is_valid = strspn(p, "0123456789abcdef") >= 2 * n && hex_decode(p, n, bytes) == 0;
    return is_valid ? p + 2 * n : NULL;
}

void token_format(const struct token *t, char ret[static TOKEN_TEXT_MAX]) {
    char *p = ret + snprintf(ret, TOKEN_TEXT_MAX, "%s", prefix);
    p += strlen(hex_encode(t->pin, sizeof t->pin, p));
    *p++ = '-';
    hex_encode(t->secret, sizeof t->secret, p);
}

/* Files, email and terminals can add spaces and line breaks to a token. */
static void strip_whitespace(const char *text, char ret[static TOKEN_TEXT_MAX]) {
    size_t n = 0;
    for (text = text_skip_bom(text); *text && n + 1 < TOKEN_TEXT_MAX; text++)
        if (!strchr(" \t\r\n", *text)) ret[n++] = *text;
    ret[n] = 0;
}

int token_parse(const char *typed, struct token *ret, struct err *err) {
    struct token t;
    char text[TOKEN_TEXT_MAX];
    strip_whitespace(typed, text);
    const char *p = str_starts(text, prefix) ? text + strlen(prefix) : NULL;
    if (p) p = parse_hex(p, t.pin, sizeof t.pin);
    p = p && *p == '-' ? parse_hex(p + 1, t.secret, sizeof t.secret) : NULL;
    if (!p || *p)
        return err_say(err, -EINVAL,
                       "invalid or incomplete token: expected %s<32 digits>-<32 digits>", prefix);
    *ret = t;
    return 0;
}

void token_hash(const uint8_t secret[static TOKEN_SECRET_LEN], uint8_t ret[static TOKEN_HASH_LEN]) {
    ensure(EVP_Digest(secret, TOKEN_SECRET_LEN, ret, NULL, EVP_sha256(), NULL) == 1);
}

const char *token_id(const uint8_t hash[static TOKEN_HASH_LEN], char buf[static TOKEN_ID_MAX]) {
    return hex_encode(hash, (TOKEN_ID_MAX - 1) / 2, buf);
}

static const char api_prefix[] = TOKEN_API_PREFIX;

void token_api_format(const uint8_t secret[static TOKEN_SECRET_LEN],
                      char ret[static TOKEN_TEXT_MAX]) {
    hex_encode(secret, TOKEN_SECRET_LEN, stpcpy(ret, api_prefix));
}

int token_api_parse(const char *text, uint8_t ret[static TOKEN_SECRET_LEN]) {
    memset(ret, 0, TOKEN_SECRET_LEN);
    if (!str_starts(text, api_prefix)) return -EINVAL;
    const char *end = parse_hex(text + strlen(api_prefix), ret, TOKEN_SECRET_LEN);
    return end && !*end ? 0 : -EINVAL;
}

void token_api_hash(const uint8_t secret[static TOKEN_SECRET_LEN],
                    uint8_t ret[static TOKEN_HASH_LEN]) {
    char text[TOKEN_TEXT_MAX];
    token_api_format(secret, text);
    ensure(EVP_Digest(text, strlen(text), ret, NULL, EVP_sha256(), NULL) == 1);
}
