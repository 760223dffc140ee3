// SPDX-License-Identifier: Apache-2.0
#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "age_int.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/base64.h"

enum { TEXT_MAX = 80 };

bool age__get_base64(const char *text, size_t n, uint8_t *ret, size_t len) {
    char canonical[TEXT_MAX];
    if (BASE64_SIZE(len) > sizeof canonical ||
        base64_decode(text, n, BASE64_UNPADDED, ret, len) != (ssize_t) len)
        return false;
    base64_encode(ret, len, BASE64_UNPADDED, canonical);
    return strlen(canonical) == n && memcmp(canonical, text, n) == 0;
}

/* Keys are in Bech32 (BIP 173): 5 bits per character, and a six-character checksum. */
static uint32_t bech32_step(uint32_t sum, uint32_t value) {
    static const uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd,
                                         0x2a1462b3};
    uint32_t top = sum >> 25;
    sum = (sum & 0x1ffffff) << 5 ^ value;
    for (size_t i = 0; i < array_len(generator); i++)
        if (top >> i & 1) sum ^= generator[i];
    return sum;
}

static const char letters[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
enum { LETTERS = 52, CHECK = 6 };

static uint32_t bech32_begin(const char *prefix) {
    uint32_t sum = 1;
    for (const char *c = prefix; *c; c++) sum = bech32_step(sum, (uint32_t) *c >> 5);
    sum = bech32_step(sum, 0);
    for (const char *c = prefix; *c; c++) sum = bech32_step(sum, (uint32_t) *c & 31);
    return sum;
}

static void encode_key(const uint8_t *key, const char *prefix, char ret[static AGE_TEXT_MAX]) {
    uint32_t sum = bech32_begin(prefix);
    char *to = stpcpy(ret, prefix);
    *to++ = '1';
    for (size_t bit = 0; bit < (size_t) 5 * LETTERS; bit += 5) {
        const size_t at = bit / 8;
        const uint32_t pair = (uint32_t) key[at] << 8 | (at + 1 < AGE_KEY_LEN ? key[at + 1] : 0U);
        const uint32_t value = pair >> (11 - bit % 8) & 31;
        sum = bech32_step(sum, value);
        *to++ = letters[value];
    }
    for (size_t i = 0; i < CHECK; i++) sum = bech32_step(sum, 0);
    for (size_t i = CHECK; i-- > 0;) *to++ = letters[(sum ^ 1) >> 5 * i & 31];
    *to = '\0';
}

bool age_format_key_pair(const uint8_t secret[static AGE_KEY_LEN],
                         char private_key[static AGE_TEXT_MAX],
                         char public_key[static AGE_TEXT_MAX]) {
    uint8_t key[AGE_KEY_LEN];
    if (!age__public_of(secret, key)) return false;
    encode_key(key, "age", public_key);
    encode_key(secret, "age-secret-key-", private_key);
    for (char *c = private_key; *c; c++) *c = (char) toupper((unsigned char) *c);
    return true;
}

static bool decode_key(const char *text, const char *prefix, bool upper, uint8_t *ret) {
    size_t n = strlen(prefix);
    uint32_t sum = bech32_begin(prefix), bits = 0, have = 0, at = 0;
    if (strlen(text) != n + 1 + LETTERS + CHECK || text[n] != '1') return false;
    for (size_t i = 0; i < n; i++)
        if ((upper ? tolower((unsigned char) text[i]) : text[i]) != prefix[i]) return false;
    for (size_t i = 0; i < LETTERS + CHECK; i++) {
        int c = (unsigned char) text[n + 1 + i];
        if (upper ? islower(c) : isupper(c)) return false;
        const char *p = memchr(letters, tolower(c), sizeof letters - 1);
        if (!p) return false;
        sum = bech32_step(sum, (uint32_t) (p - letters));
        if (i >= LETTERS) continue;
        bits = bits << 5 | (uint32_t) (p - letters);
        have += 5;
        if (have < 8) continue;
        have -= 8;
        ret[at++] = (uint8_t) (bits >> have);
    }
    return sum == 1 && (bits & ((1u << have) - 1)) == 0;
}

int age_add_public_key(struct age_keys *w, const char *text, struct err *err) {
    if (w->n_keys == AGE_KEYS_MAX)
        return err_say(err, -ENOSPC, "a file can be encrypted for at most %d keys", AGE_KEYS_MAX);
    if (strncasecmp(text, "age-secret-key-", 15) == 0) /* never echo a private key */
        return err_say(err, -EINVAL,
                       "this is a private key: encrypt the backup with the public key (age1...)");
    if (!decode_key(text, "age", false, w->keys[w->n_keys]))
        return err_say(err, -EINVAL,
                       "'%.80s' is not an age public key (age1...); 'age-keygen' creates one",
                       text);
    w->n_keys++;
    return 0;
}

int age_add_private_key(struct age_keys *w, const char *text, struct err *err) {
    if (w->n_keys == AGE_KEYS_MAX)
        return err_say(err, -ENOSPC, "at most %d keys are tried", AGE_KEYS_MAX);
    if (!decode_key(text, "age-secret-key-", true, w->keys[w->n_keys]))
        return err_say(err, -EINVAL, "this is not an age private key (AGE-SECRET-KEY-1...)");
    w->n_keys++;
    return 0;
}
