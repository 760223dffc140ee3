// SPDX-License-Identifier: Apache-2.0
#include "dockerfile_lines.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/text.h"

int dockerfile__error(const struct reader *r, struct err *err, const char *fmt, ...) {
    va_list ap;
    char *text;
    va_start(ap, fmt);
    ensure(vasprintf(&text, fmt, ap) >= 0);
    va_end(ap);
    const char *name = r->asks->name ? r->asks->name : "Dockerfile";
    (void) err_say(err, -EINVAL, "%s:%u:%u: %s", name, r->first_line, r->first_column, text);
    mem_free(text);
    return -EINVAL;
}

/* --- output ----------------------------------------------------------------------------------- */

void dockerfile__put(struct reader *r, const char *fmt, ...) {
    va_list ap;
    char *text;
    va_start(ap, fmt);
    ensure(vasprintf(&text, fmt, ap) >= 0);
    va_end(ap);
    buf_puts(&r->out->text, text);
    mem_free(text);
}

char *dockerfile__quote(const char *value) {
    bool plain = *value && !strchr("-[#", *value);
    struct buf b;
    for (const char *s = value; *s; s++)
        plain &= isgraph((unsigned char) *s) && !strchr("\"'\\$<", *s);
    if (plain) return need(mem_strdup(value));
    buf_init(&b, 4 * strlen(value) + 8);
    buf_putc(&b, '\'');
    for (const char *s = value; *s; s++) {
        if (*s == '\'') buf_puts(&b, "'\\'");
        buf_putc(&b, *s);
    }
    buf_putc(&b, '\'');
    return need(buf_take(&b));
}

char *dockerfile__append_heredocs(const struct instruction *in, const char *text) {
    struct buf b;
    buf_init(&b, 4 * LONGEST);
    buf_puts(&b, text);
    for (size_t i = 0; i < in->n_docs; i++)
        buf_printf(&b, "\n%s%s", in->docs[i].body, in->docs[i].name);
    return need(buf_take(&b));
}

json_t *dockerfile__json_string(const char *text) {
    size_t len = strlen(text);
    struct buf b;
    buf_init(&b, 3 * len + 8);
    for (size_t i = 0, n; i < len; i += n ? n : 1) {
        uint32_t character;
        n = str_utf8(text + i, len - i, &character);
        buf_add(&b, n ? text + i : "\xef\xbf\xbd", n ? n : 3);
    }
    auto_free char *valid = need(buf_take(&b));
    return need(json_string(valid));
}

/* ---- lists ---- */

json_t *dockerfile__json_strings(const struct strv *list) {
    json_t *array = need(json_array());
    for (size_t i = 0; i < list->n; i++)
        ensure(json_array_append_new(array, dockerfile__json_string(list->v[i])) == 0);
    return array;
}

json_t *dockerfile__exec_form(const char *text) {
    if (*text != '[') return NULL;
    json_auto_t *valid = dockerfile__json_string(text),
                *list = json_loads(json_string_value(valid), 0, NULL);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!json_is_string(json_array_get(list, i))) return NULL;
    return json_incref(list);
}

void dockerfile__split(const char *text, struct strv *ret) {
    json_auto_t *list = dockerfile__exec_form(text);
    for (size_t i = 0; i < json_array_size(list); i++)
        ensure(strv_add(ret, json_string_value(json_array_get(list, i))) == 0);
    for (size_t n; !list && *text; text += n + strspn(text + n, " \t")) {
        n = strcspn(text, " \t");
        ensure(strv_take(ret, need(mem_strndup(text, n))) == 0);
    }
}

/* ---- names ---- */

bool dockerfile__has_keyword(const char *s, const char *keyword) {
    size_t n = strlen(keyword);
    return strncasecmp(s, keyword, n) == 0 && isblank((unsigned char) s[n]);
}

const char *dockerfile__next_option(const struct reader *r, const char *s, char **ret) {
    if (!str_starts(s, "--")) return NULL;
    size_t n = dockerfile__word_length(r, s);
    *ret = need(mem_strndup(s, n));
    return s + n + strspn(s + n, " \t");
}

char *dockerfile__find_stage_name(const struct reader *r, const char *s) {
    char *name = need(mem_strdup(s));
    for (char *p = name; *p; p++) *p = (char) tolower((unsigned char) *p);
    if (*name && strv_has(&r->stages, name)) return name;
    mem_free(name);
    return NULL;
}

int dockerfile__load_source_image(const struct reader *r, const char *name) {
    auto_free char *stage = dockerfile__find_stage_name(r, name);
    json_auto_t *image = NULL;
    uint64_t number;
    if (r->untrusted || stage || dockerfile__additional_context(r, name) ||
        str_eq(name, "scratch") || str_to_u64(name, r->stages.n, &number) == 0)
        return 0;
    return r->asks->image(r->asks->ctx, name, &image);
}

const char *dockerfile__additional_context(const struct reader *r, const char *name) {
    const char *const *c = r->asks->contexts;
    size_t n = strlen(name);
    for (; c && *c; c++)
        if (strncmp(*c, name, n) == 0 && (*c)[n] == '=') return *c + n + 1;
    return NULL;
}

size_t dockerfile__word_length(const struct reader *r, const char *s) {
    const char *at = s;
    char quote = 0;
    for (; *at && (quote || (*at != ' ' && *at != '\t')); at++) {
        if (*at == r->escape && quote != '\'' && at[1])
            at++;
        else if (quote ? *at == quote : *at == '"' || *at == '\'')
            quote = quote ? 0 : *at;
    }
    return (size_t) (at - s);
}

/* ---- lines ---- */

/* Returns the next line without its terminator, or false at the end. */
static bool next_line(struct reader *r, const char **ret, size_t *ret_n) {
    if (!*r->at) return false;
    size_t n = strcspn(r->at, "\n");
    *ret = r->at;
    *ret_n = n && r->at[n - 1] == '\r' ? n - 1 : n;
    r->at += n + (r->at[n] == '\n');
    r->line++;
    return true;
}

static size_t count_leading_blanks(const char *s, size_t n) {
    size_t i = 0;
    while (i < n && (s[i] == ' ' || s[i] == '\t')) i++;
    return i;
}

static bool is_blank_or_comment(const char *s, size_t n) {
    size_t i = count_leading_blanks(s, n);
    return i == n || s[i] == '#';
}

/* The length of S without its continuation character, or N if it has none. */
static size_t length_before_continuation(const struct reader *r, const char *s, size_t n) {
    size_t end = n;
    while (end && (s[end - 1] == ' ' || s[end - 1] == '\t')) end--;
    return end && s[end - 1] == r->escape ? end - 1 : n;
}

static void join_continuations(struct reader *r, const char *s, size_t n, struct buf *to) {
    size_t kept = length_before_continuation(r, s, n);
    buf_add(to, s, kept);
    while (kept < n && next_line(r, &s, &n)) {
        if (is_blank_or_comment(s, n)) {
            kept = 0;
            n = 1; /* the instruction continues after the comment */
            continue;
        }
        kept = length_before_continuation(r, s, n);
        buf_add(to, s, kept);
    }
}

/* ---- heredocs ---- */

/* Parses a heredoc marker such as "<<EOF" or "3<<-'EOF'". */
static bool parse_heredoc_marker(const char *word, size_t n, struct heredoc *ret) {
    size_t i = 0;
    while (i < n && isdigit((unsigned char) word[i])) i++;
    if (i + 2 >= n || word[i] != '<' || word[i + 1] != '<') return false;
    i += 2;
    bool tabs = word[i] == '-';
    i += tabs;
    bool quoted = i < n && (word[i] == '\'' || word[i] == '"');
    if (quoted && (n - i < 3 || word[n - 1] != word[i])) return false;
    const char *name = word + i + quoted;
    size_t len = n - i - 2 * quoted;
    if (!len || memchr(name, '<', len) || memchr(name, '/', len)) return false;
    *ret = (struct heredoc){need(mem_strndup(name, len)), NULL, quoted, tabs};
    return true;
}

/* If MARKS is true, CRLF line endings are preserved. */
static int read_heredoc_body(struct reader *r, struct heredoc *d, bool marks, struct err *err) {
    const char *s;
    size_t n;
    struct buf body;
    buf_init(&body, LONGEST);
    while (next_line(r, &s, &n)) {
        for (; d->tabs && n && *s == '\t'; s++) n--;
        if (n == strlen(d->name) && memcmp(s, d->name, n) == 0) {
            d->body = need(buf_take(&body));
            return 0;
        }
        buf_add(&body, s, n);
        buf_puts(&body, marks && s[n] == '\r' ? "\r\n" : "\n");
    }
    buf_fini(&body);
    return dockerfile__error(r, err, "unterminated heredoc '%.40s'", d->name);
}

static int read_heredocs(struct reader *r, struct instruction *in, struct err *err) {
    const char *s = in->rest;
    for (size_t n; *s && in->n_docs < HEREDOCS_MAX; s += n) {
        s += strspn(s, " \t");
        n = dockerfile__word_length(r, s);
        in->n_docs += parse_heredoc_marker(s, n, &in->docs[in->n_docs]);
    }
    for (size_t i = 0; i < in->n_docs; i++) {
        int e = read_heredoc_body(r, &in->docs[i], !str_eq(in->keyword, "RUN"), err);
        if (e < 0) return e;
    }
    return 0;
}

/* ---- instructions ---- */

void dockerfile__free_instruction(struct instruction *in) {
    for (size_t i = 0; i < in->n_docs; i++) {
        mem_free(in->docs[i].name);
        mem_free(in->docs[i].body);
    }
    mem_free(in->joined);
    mem_free(in->keyword);
}

/* Reads the instruction whose first line is S. */
static int read_instruction(struct reader *r, const char *s, size_t n, struct instruction *in,
                            struct err *err) {
    struct buf joined;
    buf_init(&joined, LONGEST);
    in->raw = s;
    r->first_line = r->line;
    r->first_column = (unsigned) count_leading_blanks(s, n) + 1;
    join_continuations(r, s, n, &joined);
    in->joined = need(buf_take(&joined));
    for (char *end = strchr(in->joined, 0); end > in->joined && isspace((unsigned char) end[-1]);)
        *--end = 0;
    const char *word = in->joined + strspn(in->joined, " \t");
    size_t len = strcspn(word, " \t");
    in->keyword = need(mem_strndup(word, len));
    for (char *p = in->keyword; *p; p++) *p = (char) toupper((unsigned char) *p);
    in->rest = word + len + strspn(word + len, " \t");
    const char *head = str_eq(in->keyword, "ONBUILD") ? in->rest : word;
    bool may = dockerfile__has_keyword(head, "RUN") || dockerfile__has_keyword(head, "COPY") ||
               dockerfile__has_keyword(head, "ADD");
    return may ? read_heredocs(r, in, err) : 0;
}

/* "# escape=`" on one of the first lines. */
static void parse_escape_directive(struct reader *r, const char *s, size_t n) {
    char word[32] = "";
    size_t len = 0;
    for (size_t i = 0; i < n && len + 1 < sizeof word; i++)
        if (s[i] != ' ' && s[i] != '\t') word[len++] = (char) tolower((unsigned char) s[i]);
    if (str_starts(word, "#escape=") && word[8])
        r->escape = word[8];
    else
        r->past_directives = !str_starts(word, "#syntax=") && !str_starts(word, "#check=");
}

void dockerfile__reader_init(struct reader *r, const char *text, const struct dockerfile_ops *asks,
                             struct dockerfile *out) {
    *r = (struct reader){.at = text_skip_bom(text), .escape = '\\', .asks = asks, .out = out};
    dockerfile__set_platform_args(r);
}

void dockerfile__reader_fini(struct reader *r) {
    for (size_t i = 0; r->states && i < r->stages.n; i++) {
        json_decref(r->states[i].image);
        strv_fini(&r->states[i].env.all);
        strv_fini(&r->states[i].all.all);
        strv_fini(&r->states[i].trusted.all);
    }
    mem_free(r->states);
    strv_fini(&r->stages);
    strv_fini(&r->unseen);
    strv_fini(&r->global.all);
}

int dockerfile__next(struct reader *r, struct instruction *ret, struct err *err) {
    const char *s;
    size_t n;
    while (next_line(r, &s, &n)) {
        if (!is_blank_or_comment(s, n)) {
            *ret = (struct instruction){0};
            int e = read_instruction(r, s, n, ret, err);
            if (e < 0) dockerfile__free_instruction(ret);
            return e < 0 ? e : 1;
        }
        if (!r->first_line && !r->past_directives) parse_escape_directive(r, s, n);
    }
    return 0;
}

/* ---- FROM ---- */

void dockerfile__read_from(const struct reader *r, const char *rest, struct from *ret) {
    static const char platform[] = "--platform=";
    const char *s = rest, *next;
    *ret = (struct from){0};
    for (char *option; (next = dockerfile__next_option(r, s, &option)) != NULL; s = next) {
        if (!ret->platform && str_starts(option, platform))
            ret->platform = need(mem_strdup(option + sizeof platform - 1));
        else
            ret->malformed = true;
        mem_free(option);
    }
    size_t n = strcspn(s, " \t");
    ret->image = need(mem_strndup(s, n));
    s += n + strspn(s + n, " \t");
    bool named = dockerfile__has_keyword(s, "AS");
    if (named) s += 2 + strspn(s + 2, " \t");
    ret->malformed |= named ? !isalpha((unsigned char) *s) || strpbrk(s, " \t\\") : *s != 0;
    ret->name = need(mem_strndup(s, strcspn(s, " \t")));
    for (char *p = ret->name; *p; p++) *p = (char) tolower((unsigned char) *p);
}

void dockerfile__free_from(struct from *f) {
    mem_free(f->platform);
    mem_free(f->image);
    mem_free(f->name);
}
