// SPDX-License-Identifier: Apache-2.0
#include "token.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"
#include "proto/platform/os.h"

static const char prefix[] = "orlop-";

int token_generate_secret(struct token *t, struct err *err) {
    if (os_random(t->secret, sizeof t->secret) == 0) return 0;
    return err_set(err, -EIO, "cannot generate a token");
}

static char *put_hex(char *p, const uint8_t *bytes, size_t n) {
    for (size_t i = 0; i < n; i++) p += snprintf(p, 3, "%02x", bytes[i]);
    return p;
}

/* Parses N bytes from lower-case hex. Returns the end, or NULL if the text is invalid. */
static const char *parse_hex(const char *p, uint8_t *bytes, size_t n) {
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < 2 * n; i++, p++) {
        const char *d = *p ? strchr(digits, *p) : NULL;
        if (!d) return NULL;
        bytes[i / 2] = (uint8_t) (bytes[i / 2] << 4 | (d - digits));
    }
    return p;
}

void token_format(const struct token *t, char ret[static TOKEN_TEXT_MAX]) {
    char *p = ret + snprintf(ret, TOKEN_TEXT_MAX, "%s", prefix);
    p = put_hex(p, t->pin, sizeof t->pin);
    *p++ = '-';
    (void) put_hex(p, t->secret, sizeof t->secret);
}

/* Files, email and terminals can add spaces and line breaks to a token. */
static void strip_whitespace(const char *text, char ret[static TOKEN_TEXT_MAX]) {
    size_t n = 0;
    if (str_starts(text, "\xef\xbb\xbf")) text += 3; /* a byte order mark */
    for (; *text && n + 1 < TOKEN_TEXT_MAX; text++)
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
    *put_hex(buf, hash, (TOKEN_ID_MAX - 1) / 2) = 0;
    return buf;
}

static const char api_prefix[] = TOKEN_API_PREFIX;

void token_api_format(const uint8_t secret[static TOKEN_SECRET_LEN],
                      char ret[static TOKEN_TEXT_MAX]) {
    (void) put_hex(ret + snprintf(ret, TOKEN_TEXT_MAX, "%s", api_prefix), secret, TOKEN_SECRET_LEN);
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
