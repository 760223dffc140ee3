// SPDX-License-Identifier: Apache-2.0
#include "variables.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"

enum { LONGEST = 4 << 20, DEPTH_MAX = 16, NAME_SHOWN = 60, CHANGED_MAX = 1024 };

/* --- definitions ------------------------------------------------------------------------------ */

static bool is_named(const char *entry, const char *name, size_t n) {
    return strncmp(entry, name, n) == 0 && (entry[n] == '=' || !entry[n]);
}

const char *variables_find(const struct variables *v, const char *name, size_t n) {
    for (size_t i = v->all.n; i-- > 0;)
        if (is_named(v->all.v[i], name, n)) return v->all.v[i];
    return NULL;
}

void variables_set(struct variables *v, const char *name, size_t n, const char *value) {
    char *entry = need(mem_printf("%.*s%s%s", (int) n, name, value ? "=" : "", value ? value : ""));
    for (size_t i = 0; i < v->all.n; i++) {
        if (!is_named(v->all.v[i], name, n)) continue;
        mem_free(str_writable(v->all.v[i]));
        v->all.v[i] = entry;
        return;
    }
    ensure(strv_take(&v->all, entry) == 0);
}

/* --- patterns: `*`, `?`, and `\` to escape a character ---------------------------------------- */

/* Consumes one byte of the pattern; 0 at the end. *RET_ESCAPED: it followed a backslash. */
static char next_pattern_byte(const char **p, bool *ret_escaped) {
    *ret_escaped = **p == '\\' && (*p)[1];
    *p += *ret_escaped;
    return **p ? *(*p)++ : 0;
}

static size_t utf8_length(const char *s) {
    size_t n = *s != 0;
    while (n && ((unsigned char) s[n] & 0xc0) == 0x80) n++;
    return n;
}

/* Whether P matches exactly the first N bytes of S. Backtracks to the last `*` on a mismatch. */
static bool matches(const char *p, const char *s, size_t n) {
    const char *end = s + n, *star = NULL, *tried = NULL;
    for (;;) {
        const char *next = p;
        bool escaped;
        char c = next_pattern_byte(&next, &escaped);
        if (c == '*' && !escaped) {
            star = p = next;
            tried = s;
        } else if (!c && s == end) {
            return true;
        } else if (s < end && c && ((c == '?' && !escaped) || c == *s)) {
            s += c == '?' && !escaped ? utf8_length(s) : 1;
            p = next;
        } else if (star && tried < end) {
            s = ++tried;
            p = star;
        } else {
            return false;
        }
    }
}

/* The length of the shortest (MOST: longest) prefix (END: suffix) of S that P matches, or -1. */
static long match_length(const char *p, const char *s, bool end, bool most) {
    size_t all = strlen(s);
    for (size_t i = 0; i <= all; i++) {
        size_t n = most ? all - i : i;
        /* Inside a UTF-8 sequence. */
        if (((unsigned char) s[end ? all - n : n] & 0xc0) == 0x80) continue;
        if (matches(p, end ? s + all - n : s, n)) return (long) n;
    }
    return -1;
}

static void replace_pattern(const char *p, const char *by, bool each, const char *s,
                            struct buf *to) {
    bool done = false, empty = !*s;
    while (*s || (empty && !done)) {
        long n = done && !each ? -1 : match_length(p, s, false, true);
        if (n > 0 || (n == 0 && empty)) {
            buf_puts(to, by);
            s += n;
            done = true;
        } else if (*s) {
            buf_putc(to, *s++);
        } else {
            return;
        }
    }
}

/* --- parsing ---------------------------------------------------------------------------------- */

struct reading {
    const struct variables *v;
    struct variables_text *t;
    const char *variable; /* the outermost one */
    unsigned depth;
    struct err *err;
};

static int syntax_error(const struct reading *r, const char *from, const char *why) {
    r->t->at = from;
    return err_say(r->err, -EINVAL, "%s", why);
}

static int expand_variable(struct reading *r, struct buf *to);

static int expand_quoted(struct reading *r, bool raw, struct buf *to) {
    const char *from = r->t->at;
    const char quote = *r->t->at++, escape = r->t->escape;
    for (char c; (c = *r->t->at) != quote;) {
        if (!c) return syntax_error(r, from, "unterminated quote");
        if (quote == '"' && c == '$') {
            int e = expand_variable(r, to);
            if (e < 0) return e;
            continue;
        }
        if (quote == '"' && c == escape) { /* escapes only some characters */
            char next = r->t->at[1];
            if (raw) buf_putc(to, c);
            r->t->at += next && (next == '"' || next == '$' || next == escape);
        }
        buf_putc(to, *r->t->at++);
    }
    r->t->at++;
    return 0;
}

/* Expands up to STOP and consumes it (0: to the end). RAW keeps escapes, for a pattern. */
static int expand_word(struct reading *r, char stop, bool raw, struct buf *to) {
    for (char c; (c = *r->t->at) != 0;) {
        int e = 0;
        if (stop && c == stop) {
            r->t->at++;
            return 0;
        }
        if (c == '$') {
            e = expand_variable(r, to);
        } else if (r->t->quotes && (c == '\'' || c == '"')) {
            e = expand_quoted(r, raw, to);
        } else if (c == r->t->escape) {
            if (raw) buf_putc(to, c);
            if (*++r->t->at) buf_putc(to, *r->t->at++);
        } else {
            buf_putc(to, *r->t->at++);
        }
        if (e < 0) return e;
    }
    return stop ? syntax_error(r, r->variable, "missing '}' after a variable") : 0;
}

static size_t name_length(const char *s) {
    size_t n = 0;
    if (isdigit((unsigned char) *s)) return strspn(s, "0123456789");
    while (isalnum((unsigned char) s[n]) || s[n] == '_') n++;
    return n;
}

/* *RET is NULL if the variable is unset. */
static int value_of(const struct reading *r, const char *from, const char *name, size_t n,
                    const char **ret) {
    const char *entry = variables_find(r->v, name, n);
    *ret = entry && entry[n] ? entry + n + 1 : NULL;
    if (*ret || (!entry && r->v->whole)) return 0;
    r->t->at = from;
    return err_say(r->err, -ENODATA, "the Dockerfile does not define $%.*s",
                   n < NAME_SHOWN ? (int) n : NAME_SHOWN, name);
}

/* `${V/PATTERN/BY}` replaces the first match, and `${V//PATTERN/BY}` all. */
static int expand_replacement(struct reading *r, const char *from, const char *value,
                              struct buf *to) {
    struct buf pattern, by;
    bool each = *r->t->at == '/';
    r->t->at += each;
    buf_init(&pattern, LONGEST);
    buf_init(&by, LONGEST);
    int e = expand_word(r, '/', true, &pattern);
    if (e == 0) e = expand_word(r, '}', true, &by);
    if (e == 0 && strchr(buf_str(&by), '$'))
        e = syntax_error(r, from, "'$' in the replacement of a pattern is not supported");
    if (e == 0) replace_pattern(buf_str(&pattern), buf_str(&by), each, value, to);
    buf_fini(&pattern);
    buf_fini(&by);
    return e;
}

static void strip_match(const char *pattern, char end, const char *value, struct buf *to) {
    bool most = *pattern == end;
    long n = match_length(pattern + most, value, end == '%', most);
    size_t all = strlen(value), gone = n < 0 ? 0 : (size_t) n;
    buf_add(to, end == '%' ? value : value + gone, all - gone);
}

/* Expands `${V:-WORD}` and similar forms, starting at the operator. */
static int expand_modifier(struct reading *r, const char *from, const char *value, struct buf *to) {
    struct buf w;
    bool empty_too = *r->t->at == ':';
    r->t->at += empty_too;
    char op = *r->t->at;
    if (!op || !strchr("+-?#%", op)) return syntax_error(r, from, "unsupported variable modifier");
    r->t->at++;
    buf_init(&w, LONGEST);
    int e = expand_word(r, '}', op == '#' || op == '%', &w);
    const char *text = buf_str(&w);
    bool set = value && (*value || !empty_too);
    if (e == 0 && op == '?' && !set)
        e = syntax_error(r, from, *text ? text : "a required variable has no value");
    else if (e == 0 && (op == '#' || op == '%'))
        strip_match(text, op, value ? value : "", to);
    else if (e == 0 && op == '+')
        buf_puts(to, set ? text : "");
    else if (e == 0)
        buf_puts(to, set ? value : text);
    buf_fini(&w);
    return e;
}

static int expand_braced(struct reading *r, const char *from, struct buf *to) {
    const char *name = r->t->at += 2, *value;
    size_t n = name_length(name);
    if (!n) return syntax_error(r, from, "missing variable name after '${'");
    int e = value_of(r, from, name, n, &value);
    if (e < 0) return e;
    r->t->at += n;
    if (value && strlen(value) > CHANGED_MAX && *r->t->at && strchr("#%/", *r->t->at))
        return syntax_error(r, from, "the value is too long for a pattern modifier");
    if (*r->t->at == '/') {
        r->t->at++;
        return expand_replacement(r, from, value ? value : "", to);
    }
    if (*r->t->at != '}') return expand_modifier(r, from, value, to);
    r->t->at++;
    buf_puts(to, value ? value : "");
    return 0;
}

static int expand_variable(struct reading *r, struct buf *to) {
    const char *from = r->t->at, *value;
    if (!r->depth) r->variable = from;
    if (r->depth == DEPTH_MAX) return syntax_error(r, from, "variables are nested too deeply");
    if (from[1] == '{') {
        r->depth++;
        int e = expand_braced(r, from, to);
        r->depth--;
        return e;
    }
    size_t n = name_length(from + 1);
    /* Special shell parameters are unset here. */
    if (!n && from[1] && strchr("@*#?-$!", from[1])) n = 1;
    int e = n ? value_of(r, from, from + 1, n, &value) : 0;
    if (e < 0) return e;
    r->t->at += n + 1;
    buf_puts(to, !n ? "$" : value ? value : "");
    return 0;
}

static int take_expanded_text(int e, struct buf *b, char **ret, struct err *err) {
    if (e == 0 && buf_error(b)) e = err_say(err, -EFBIG, "the expanded text is too long");
    if (e == 0)
        *ret = need(buf_take(b));
    else
        buf_fini(b);
    return e;
}

int variables_expand(const struct variables *v, struct variables_text *t, char **ret,
                     struct err *err) {
    struct reading r = {.v = v, .t = t, .err = err};
    struct buf b;
    buf_init(&b, LONGEST);
    return take_expanded_text(expand_word(&r, 0, false, &b), &b, ret, err);
}

int variables_expand_one(const struct variables *v, struct variables_text *t, char **ret,
                         struct err *err) {
    struct reading r = {.v = v, .t = t, .err = err};
    struct buf b;
    buf_init(&b, LONGEST);
    return take_expanded_text(expand_variable(&r, &b), &b, ret, err);
}
