// SPDX-License-Identifier: Apache-2.0
#include "proto/base/text.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { REPLACEMENT = 0xfffd, HIGH = 0xd800, LOW = 0xdc00, SURROGATES_END = 0xe000, GROWTH = 3 };
enum { INVALID = 0x110000 }; /* not a code point: valid text may contain U+FFFD itself */

static char *put_utf8(char *to, uint32_t c) {
    size_t trailing = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    static const unsigned char lead[] = {0, 0xc0, 0xe0, 0xf0};
    *to++ = (char) (lead[trailing] | c >> 6 * trailing);
    while (trailing--) *to++ = (char) (0x80 | (c >> 6 * trailing & 0x3f));
    return to;
}

/* Decodes one UTF-16 character into *RET, and returns its length in bytes. */
static size_t from_utf16(const unsigned char *s, size_t n, bool little, uint32_t *ret) {
    uint32_t unit[2] = {0};
    for (size_t i = 0; i < 2 && 2 * i + 1 < n; i++)
        unit[i] = (uint32_t) s[2 * i + !little] | (uint32_t) s[2 * i + little] << 8;
    bool pair = unit[0] >= HIGH && unit[0] < LOW && unit[1] >= LOW && unit[1] < SURROGATES_END;
    *ret = pair ? 0x10000 + ((unit[0] - HIGH) << 10) + (unit[1] - LOW) : unit[0];
    if (n < 2 || !*ret || (*ret >= HIGH && *ret < SURROGATES_END)) *ret = INVALID;
    return n < 2 ? n : pair ? 4 : 2;
}

static bool is_utf16(const char *text, size_t n, bool *ret_little) {
    *ret_little = n >= 2 && memcmp(text, "\xff\xfe", 2) == 0;
    return *ret_little || (n >= 2 && memcmp(text, "\xfe\xff", 2) == 0);
}

/* Returns the end of what it has written. */
static char *transcode_to_utf8(const char *text, size_t n, char *to, int *ret_bad) {
    static const unsigned char utf8[] = {0xef, 0xbb, 0xbf};
    bool little, wide = is_utf16(text, n, &little);
    size_t at = wide ? 2 : n >= 3 && memcmp(text, utf8, 3) == 0 ? 3 : 0;
    while (at < n) {
        uint32_t c;
        size_t k = wide ? from_utf16((const unsigned char *) text + at, n - at, little, &c)
                        : str_utf8(text + at, n - at, &c);
        if (!k || c == INVALID) {
            c = REPLACEMENT;
            *ret_bad = 1;
        }
        to = put_utf8(to, c);
        at += k ? k : 1;
    }
    *to = 0;
    return to;
}

int text_to_utf8(char **text, size_t *n) {
    int bad = 0;
    bool may_have_bom = *n && (unsigned char) **text >= 0xef;
    if (!may_have_bom && str_is_utf8(*text, *n)) return 0;
    char *converted = mem_alloc(*n * GROWTH + 1); /* realloc could leave copies of a secret */
    if (!converted) return -ENOMEM;
    size_t len = (size_t) (transcode_to_utf8(*text, *n, converted, &bad) - converted);
    explicit_bzero(*text, *n);
    mem_free(*text);
    *text = converted;
    *n = len;
    return bad;
}

int text_from_utf16(char **text, size_t *n) {
    bool little;
    return is_utf16(*text, *n, &little) ? text_to_utf8(text, n) : 0;
}
