// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/challenge.h"

#include <string.h>
#include <strings.h>

#include "proto/base/str.h"

static const char *skip_chars(const char *s, const char *what) {
    return s + strspn(s, what);
}

/* Copies the optionally quoted value at S to RET (SIZE > 0), or "" if it is too long. Returns the
 * position after it. */
static const char *parse_value(const char *s, char *ret, size_t size) {
    bool quoted = *s == '"';
    size_t n = 0;
    if (quoted) s++;
    for (; *s && (quoted ? *s != '"' : !strchr(" \t,", *s)); s++) {
        if (quoted && *s == '\\' && s[1]) s++;
        if (n < size) ret[n] = *s;
        n++;
    }
    ret[n < size ? n : 0] = 0;
    return quoted && *s ? s + 1 : s;
}

static bool is_word(const char *s, size_t n, const char *word) {
    return strlen(word) == n && strncasecmp(s, word, n) == 0;
}

void fetch_challenge_parse(const char *text, struct fetch_challenge *ret) {
    static const char blank[] = " \t";
    char other[8];
    bool in_bearer = false; /* inside the first Bearer challenge */
    *ret = (struct fetch_challenge){0};
    for (const char *s = skip_chars(text, " \t,="); *s; s = skip_chars(s, " \t,=")) {
        size_t n = strcspn(s, " \t,=");
        const char *next = skip_chars(s + n, blank);
        if (*next != '=') { /* a scheme */
            in_bearer = is_word(s, n, "Bearer") && !ret->bearer;
            ret->bearer |= in_bearer;
            ret->basic |= is_word(s, n, "Basic");
            s = next;
            continue;
        }
        next = skip_chars(next + 1, blank);
        if (in_bearer && is_word(s, n, "realm"))
            s = parse_value(next, ret->realm, sizeof ret->realm);
        else if (in_bearer && is_word(s, n, "service"))
            s = parse_value(next, ret->service, sizeof ret->service);
        else
            s = parse_value(next, other, sizeof other);
    }
}
