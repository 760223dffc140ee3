// SPDX-License-Identifier: Apache-2.0
#include "ignore.h"

#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "files.h"
#include "proto/base/mem.h"

enum { FILE_MAX = 1 << 20 };

/* ---- patterns ---- */

/* "./a//b/../c/" -> "a/c" */
static char *normalize_path(const char *s, size_t n) {
    char *out = need(mem_zalloc(n + 1));
    size_t len = 0;
    for (size_t i = 0, end; i < n; i = end + 1) {
        end = i;
        while (end < n && s[end] != '/') end++;
        size_t word = end - i;
        if (word == 0 || (word == 1 && s[i] == '.')) continue;
        if (word == 2 && s[i] == '.' && s[i + 1] == '.') {
            while (len && out[--len] != '/') {
            }
            continue;
        }
        if (len) out[len++] = '/';
        memcpy(out + len, s + i, word);
        len += word;
    }
    out[len] = 0;
    return out;
}

void ignore_parse(const char *text, struct strv *ret) {
    for (size_t n; *text; text += n + (text[n] == '\n')) {
        n = strcspn(text, "\n");
        const char *s = text, *end = text + n;
        if (*s == '#') continue;
        while (s < end && strchr(" \t\r", *s)) s++;
        while (s < end && strchr(" \t\r", end[-1])) end--;
        bool negated = s < end && *s == '!';
        for (s += negated; s < end && strchr(" \t", *s);) s++;
        auto_free char *path = normalize_path(s, (size_t) (end - s));
        if (*path) ensure(strv_take(ret, need(mem_printf("%s%s", negated ? "!" : "", path))) == 0);
    }
}

/* Matches C against the class at P, such as "[a-c]", and sets *END past it. An unterminated "[" is
 * a literal. */
static bool matches_char_class(const char *p, char c, const char **end) {
    const char *q = p + 1;
    bool not = *q == '^', found = false;
    for (q += not ; *q && *q != ']'; q++) {
        if (*q == '\\' && q[1]) q++;
        char from = *q, to = from;
        if (q[1] == '-' && q[2] && q[2] != ']') to = *(q += 2);
        found |= c >= from && c <= to;
    }
    *end = *q ? q + 1 : p + 1;
    return *q ? found != not &&c != '/' : c == '[';
}

static bool glob_matches(const char *p, const char *s);

/* P follows "**": tries it at S and after each slash. */
static bool matches_after_double_star(const char *p, const char *s) {
    if (!*p || glob_matches(p, s)) return true;
    for (; *s; s++)
        if (*s == '/' && glob_matches(p, s + 1)) return true;
    return false;
}

/* P follows "*": tries it at each position in the current path component. */
static bool matches_after_star(const char *p, const char *s) {
    for (;; s++) {
        if (glob_matches(p, s)) return true;
        if (!*s || *s == '/') return false;
    }
}

/* Matches C against the first element of P, and sets *END past that element. */
static bool matches_char(const char *p, char c, const char **end) {
    *end = p + 1;
    if (*p == '?') return c != '/';
    if (*p == '[') return matches_char_class(p, c, end);
    if (*p == '\\' && p[1]) {
        *end = p + 2;
        return p[1] == c;
    }
    return *p == c;
}

static bool glob_matches(const char *p, const char *s) {
    for (; *p; s++) {
        if (p[0] == '*' && p[1] == '*')
            return matches_after_double_star(p + (p[2] == '/' ? 3 : 2), s);
        if (*p == '*') return matches_after_star(p + 1, s);
        bool any = *p == '?';
        if (!*s || !matches_char(p, *s, &p)) return false;
        while (any && ((unsigned char) s[1] & 0xc0) == 0x80) s++; /* one UTF-8 character */
    }
    return !*s;
}

/* As in Docker, "**.log" without other wildcards is a plain suffix match. */
static bool path_matches(const char *pattern, const char *path) {
    bool suffix = str_starts(pattern, "**") && pattern[2] != '/' && !strpbrk(pattern + 2, "*?[]\\");
    return suffix ? str_ends(path, pattern + 2) : glob_matches(pattern, path);
}

/* Whether PATTERN matches PATH or one of its parent directories. */
static bool matches_path_or_parent(const char *pattern, const char *path) {
    if (path_matches(pattern, path)) return true;
    auto_free char *parent = need(mem_strdup(path));
    for (char *slash; (slash = strrchr(parent, '/')) != NULL;) {
        *slash = 0;
        if (path_matches(pattern, parent)) return true;
    }
    return false;
}

bool ignore_matches(const struct strv *patterns, const char *path) {
    bool out = false;
    for (size_t i = 0; i < patterns->n; i++) {
        const char *p = patterns->v[i];
        if (*p == '!' ? out && matches_path_or_parent(p + 1, path)
                      : !out && matches_path_or_parent(p, path))
            out = !out;
    }
    return out;
}

/* Whether the "/" after PART may be escaped or inside a class, rather than a separator. */
static bool may_span_slash(const char *part) {
    const char *class = strrchr(part, '[');
    return strchr(part, '\\') || (class && !strchr(class, ']'));
}

/* Whether PATTERN can match a path below DIR. Compares component by component. */
static bool may_match_below(const char *pattern, const char *dir) {
    for (;;) {
        size_t p = strcspn(pattern, "/"), d = strcspn(dir, "/");
        auto_free char *part = need(mem_strndup(pattern, p)), *name = need(mem_strndup(dir, d));
        if (strstr(part, "**") || (pattern[p] && may_span_slash(part))) return true;
        if (!glob_matches(part, name)) return false;
        if (!dir[d]) return pattern[p] != 0;
        if (!pattern[p])
            return false; /* the pattern matches a parent, which ignore_matches handles */
        pattern += p + 1;
        dir += d + 1;
    }
}

bool ignore_may_reinclude_below(const struct strv *patterns, const char *dir) {
    for (size_t i = 0; i < patterns->n; i++)
        if (*patterns->v[i] == '!' && may_match_below(patterns->v[i] + 1, dir)) return true;
    return false;
}

bool ignore_glob_matches(const char *pattern, const char *name) {
    return glob_matches(pattern, name);
}

char *ignore_normalize_path(const char *path) {
    return normalize_path(path, strlen(path));
}

/* ---- the file ---- */

/* *RET is "" if there is no ignore file. */
static int read_patterns(const char *context, const char *dockerfile, char **ret, struct err *err) {
    auto_free char *own = need(mem_printf("%s.dockerignore", dockerfile)),
                   *general = need(mem_printf("%s/.dockerignore", context));
    struct err why = {0};
    int r = *dockerfile ? files_read_text(own, FILE_MAX, ret, &why) : -ENOENT;
    if (r == -ENOENT) r = files_read_text(general, FILE_MAX, ret, &why);
    if (r == -ENOENT) *ret = need(mem_strdup(""));
    if (r == 0 || r == -ENOENT) return 0;
    return err_say(err, r, "cannot read the .dockerignore of %s: %s", context, why.text);
}

int ignore_read(const char *context, const char *dockerfile, struct strv *ret, struct err *err) {
    auto_free char *text = NULL;
    int r = read_patterns(context, dockerfile, &text, err);
    if (r == 0) ignore_parse(text, ret);
    return r;
}
