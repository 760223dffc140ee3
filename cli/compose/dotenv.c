// SPDX-License-Identifier: Apache-2.0
/* Env files: KEY=VALUE lines with quotes, escapes and ${...}. */
#include <ctype.h>
#include <string.h>

#include "cf.h"
#include "proto/base/text.h"

struct dotenv {
    struct compose_project *c;
    uint32_t file;
    uint32_t line;
    const struct cf_env *env; /* the environment, then the keys so far */
    struct cf_node *vars;
    const char *p, *end;
    struct cf_node expanded; /* has the origin of the current value */
};
static bool bad(struct dotenv *d, const char *text) {
    cf_issue_at(d->c, d->file, d->line, 1, "env-file", text);
    return false;
}

/* What Unicode calls white space, within a line: no-break spaces come by copying from web pages. How
 * many bytes of P it takes; 0: it is none. */
static size_t white(const char *p, const char *end) {
    uint32_t ch;
    size_t n = str_utf8(p, (size_t) (end - p), &ch);
    bool ascii = ch == ' ' || ch == '\t' || ch == '\v' || ch == '\f' || ch == '\r';
    bool wide = ch == 0x85 || ch == 0xA0 || ch == 0x1680 || (ch >= 0x2000 && ch <= 0x200A) ||
                ch == 0x2028 || ch == 0x2029 || ch == 0x202F || ch == 0x205F || ch == 0x3000;
    return ascii || wide ? n : 0;
}

static void skip_white(struct dotenv *d) {
    for (size_t n; d->p < d->end && (n = white(d->p, d->end)) > 0;) d->p += n;
}

/* The end of what begins at START without the white space before END. */
static const char *trimmed(const char *start, const char *end) {
    for (const char *p = end; p > start;) {
        do p--;
        while (p > start && ((unsigned char) *p & 0xC0) == 0x80);
        if (white(p, end) != (size_t) (end - p)) break;
        end = p;
    }
    return end;
}

static const char *line_end(const struct dotenv *d) {
    const char *nl = memchr(d->p, '\n', (size_t) (d->end - d->p));
    return nl ? nl : d->end;
}

/* To the next statement; false at the end. */
static bool statement(struct dotenv *d) {
    for (;;) {
        skip_white(d);
        if (d->p < d->end && *d->p == '#') d->p = line_end(d);
        if (d->p == d->end || *d->p != '\n') return d->p < d->end;
        d->p++;
        d->line++;
    }
}

/* Letters of any language. Not what cannot be seen or looks like something else (dashes, quotes,
 * zero-width characters, byte-order marks): nobody could name the variable. */
static bool is_of_name(uint32_t ch) {
    static const struct {
        uint32_t first, last;
    } others[] = {{0x80, 0xA9},     {0xAB, 0xB4},     {0xB6, 0xB9},      {0xBB, 0xBF},
                  {0x2000, 0x206F}, {0x3000, 0x3004}, {0x3008, 0x3020},  {0xFE00, 0xFE0F},
                  {0xFEFF, 0xFEFF}, {0xFFF0, 0xFFFF}, {0xE0000, 0xE0FFF}};
    if (ch < 0x80) return ch && (isalnum((int) ch) || strchr("_.-[]", (int) ch));
    for (size_t i = 0; i < array_len(others); i++)
        if (ch >= others[i].first && ch <= others[i].last) return false;
    return true;
}

/* To the end of a name: "=", ":" or the end of the line. False after an issue. */
static bool skip_name(struct dotenv *d) {
    uint32_t ch = 0;
    for (size_t n; d->p < d->end && !strchr("=:\n", *d->p); d->p += n) {
        n = str_utf8(d->p, (size_t) (d->end - d->p), &ch);
        if (white(d->p, d->end) || (n && is_of_name(ch))) continue;
        return bad(d,
                   !n ? "a variable name that is not UTF-8"
                   : ch < 0x80 && isprint((int) ch)
                       ? cf_printf(d->c, "unexpected character \"%c\" in a variable name", (int) ch)
                       : cf_printf(d->c, "unexpected character U+%04X in a variable name", ch));
    }
    return true;
}

/* *ret_bare: no value follows, the line ended. */
static const char *key(struct dotenv *d, bool *ret_bare) {
    if (d->end - d->p > 6 && memcmp(d->p, "export", 6) == 0 && white(d->p + 6, d->end)) {
        d->p += 6;
        skip_white(d);
    }
    const char *start = d->p;
    if (!skip_name(d)) return NULL;
    const char *end = trimmed(start, d->p);
    *ret_bare = d->p == d->end || *d->p == '\n';
    if (!*ret_bare) d->p++;
    for (const char *p = start; p < end; p++)
        if (*p == ' ' ||
            (!*ret_bare && white(p, end))) { /* a bare one is looked up, and not there */
            bad(d, "a variable name cannot contain a space");
            return NULL;
        }
    return cf_strndup(d->c, start, (size_t) (end - start));
}

static const char *expanded(struct dotenv *d, const char *s) {
    d->expanded = (struct cf_node){.file = d->file, .line = d->line, .column = 1};
    return cf_interpolate_into(d->c, s, d->env, &d->expanded);
}

static const char *unquoted(struct dotenv *d) {
    const char *end = line_end(d), *stop = end;
    for (const char *p = d->p; p + 1 < end; p++)
        if (p[0] == ' ' && p[1] == '#') {
            stop = p;
            break;
        }
    const char *s = cf_strndup(d->c, d->p, (size_t) (trimmed(d->p, stop) - d->p));
    d->p = end;
    return expanded(d, s);
}

static const char *raw(struct dotenv *d) {
    const char *end = line_end(d), *stop = end;
    if (stop > d->p && stop[-1] == '\r') stop--;
    const char *s = cf_strndup(d->c, d->p, (size_t) (stop - d->p));
    d->p = end;
    return s;
}

/* \0 and up to three octal digits. Returns how many bytes of S it took. */
static size_t octal(struct dotenv *d, const char *s, struct cf_text *out) {
    unsigned v = 0;
    size_t i = 1;
    while (i < 4 && s[i] >= '0' && s[i] <= '7') v = v * 8 + (unsigned) (s[i++] - '0');
    if (v >= 0x80) {
        cf_text_putc(d->c, out, (char) (0xC0 | v >> 6));
        cf_text_putc(d->c, out, (char) (0x80 | (v & 0x3F)));
    } else if (v) {
        cf_text_putc(d->c, out, (char) v);
    }
    return i;
}

/* The escapes of a double-quoted value; "\$" becomes "$$", which the expansion then makes a "$". */
static const char *unescape(struct dotenv *d, const char *s) {
    static const char from[] = "abfnrtv\"\\", to[] = "\a\b\f\n\r\t\v\"\\";
    struct cf_text out = {0};
    while (*s) {
        const char *known = *s == '\\' && s[1] ? strchr(from, s[1]) : NULL;
        if (known) {
            cf_text_putc(d->c, &out, to[known - from]);
            s += 2;
        } else if (*s == '\\' && s[1] == '$') {
            cf_text_add(d->c, &out, "$$", 2);
            s += 2;
        } else if (*s == '\\' && s[1] == '0') {
            s += 1 + octal(d, s + 1, &out);
        } else {
            cf_text_putc(d->c, &out, *s++);
        }
    }
    return cf_text_str(d->c, &out);
}

/* A backslash stays before all but the quote, for unescape() to see. */
static const char *quoted(struct dotenv *d, char quote) {
    struct cf_text t = {0};
    uint32_t line = d->line;
    for (const char *p = d->p + 1; p < d->end; p++) {
        if (*p == '\n') d->line++;
        if (*p == quote) {
            d->p = p + 1;
            const char *s = cf_text_str(d->c, &t);
            return quote == '"' ? expanded(d, unescape(d, s)) : s;
        }
        if (*p == '\\' && p + 1 < d->end) {
            p++;
            if (*p != quote) cf_text_putc(d->c, &t, '\\');
            if (*p == '\n') d->line++;
        }
        cf_text_putc(d->c, &t, *p);
    }
    d->line = line;
    bad(d, "unterminated quoted value");
    return NULL;
}

static const char *value(struct dotenv *d, bool is_raw) {
    if (is_raw) return raw(d);
    skip_white(d);
    if (d->p < d->end && (*d->p == '"' || *d->p == '\'')) return quoted(d, *d->p);
    return unquoted(d);
}

static bool entry(struct dotenv *d, bool is_raw) {
    bool bare = false;
    struct cf_node at = {.file = d->file, .line = d->line, .column = 1};
    const char *k = key(d, &bare);
    if (!k) return false;
    d->expanded.has_origin = false;
    const char *v = bare ? cf_variable(d->c, d->env, k, &at) : value(d, is_raw);
    if (!v) return bare;
    v = cf_utf8(d->c, k, v, &at);
    at.has_origin = d->expanded.has_origin;
    at.origin = d->expanded.origin;
    cf_put(d->c, d->vars, k, cf_new_str(d->c, v, &at));
    return true;
}

bool cf_dotenv_parse(struct compose_project *c, uint32_t file, const char *text, size_t len,
                     const struct cf_env *env, bool is_raw, struct cf_node *vars) {
    struct dotenv d = {c, file, 1, cf_env_append(c, env, vars), vars, text, text + len, {0}};
    if (memchr(text, '\0', len)) return bad(&d, "a NUL byte");
    d.p = text_skip_bom(text); /* SOPS keeps the mark in decrypted text */
    while (statement(&d))
        if (!entry(&d, is_raw)) return false;
    return true;
}

bool cf_dotenv(struct compose_project *c, uint32_t file, const struct cf_env *env, bool is_raw,
               struct cf_node *vars) {
    struct cf_file *f = c->files[file];
    f->private = true;
    if (!memchr(f->text, '\0', f->len) && sops_is_encrypted(f->text, f->len))
        return cf_dotenv_load_encrypted(c, file, env, is_raw, vars);
    return cf_dotenv_parse(c, file, f->text, f->len, env, is_raw, vars);
}
