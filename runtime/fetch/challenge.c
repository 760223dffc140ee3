// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/challenge.h"

#include <string.h>
#include <strings.h>

#include "proto/base/str.h"

static const char *skip(const char *s, const char *what) {
    return s + strspn(s, what);
}

/* The value at S, quoted or not, into RET (SIZE > 0): "" when it does not fit. Returns what is behind it. */
static const char *value(const char *s, char *ret, size_t size) {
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
    bool ours = false; /* parameters are those of the first Bearer */
    *ret = (struct fetch_challenge){0};
    for (const char *s = skip(text, " \t,="); *s; s = skip(s, " \t,=")) {
        size_t n = strcspn(s, " \t,=");
        const char *next = skip(s + n, blank);
        if (*next != '=') { /* a scheme */
            ours = is_word(s, n, "Bearer") && !ret->bearer;
            ret->bearer |= ours;
            ret->basic |= is_word(s, n, "Basic");
            s = next;
            continue;
        }
        next = skip(next + 1, blank);
        if (ours && is_word(s, n, "realm"))
            s = value(next, ret->realm, sizeof ret->realm);
        else if (ours && is_word(s, n, "service"))
            s = value(next, ret->service, sizeof ret->service);
        else
            s = value(next, other, sizeof other);
    }
}
