// SPDX-License-Identifier: Apache-2.0
/* The canonical model as JSON, and as a Compose file again (YAML that loads to the same model). */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "schema.h"

struct printer {
    struct compose_project *c;
    FILE *out;
    bool yaml;
    bool file; /* it is to be read again */
};

/* ---- what both have in common ---- */

static int by_key(const void *a, const void *b) {
    const struct cf_entry *x = a, *y = b;
    return strcmp(x->key, y->key);
}

/* The entries that are shown, sorted bytewise. */
static struct cf_entry *shown(struct printer *p, const struct cf_node *map, uint32_t *ret_n) {
    struct cf_entry *list = cf_alloc(p->c, map->n * sizeof *list);
    uint32_t n = 0;
    for (uint32_t i = 0; i < map->n; i++) {
        bool extension = map->fixed && str_starts(map->entries[i].key, "x-");
        if (extension && !p->yaml) continue; /* the canonical form has none; a file keeps them */
        list[n++] = map->entries[i];
    }
    if (n) qsort(list, n, sizeof *list, by_key);
    *ret_n = n;
    return list;
}

/* The letters that YAML takes for the end of a line, beside those of ASCII: the one that S begins
 * with, or 0. */
static unsigned line_end(const char *s, size_t *ret_len) {
    static const struct {
        const char *text;
        unsigned code;
    } ends[] = {{"\xC2\x85", 0x85}, {"\xE2\x80\xA8", 0x2028}, {"\xE2\x80\xA9", 0x2029}};
    for (size_t i = 0; i < array_len(ends); i++) {
        *ret_len = strlen(ends[i].text);
        if (str_starts(s, ends[i].text)) return ends[i].code;
    }
    return 0;
}

/* One letter of UTF-8; a path may have bytes that are none. Returns how many it took. */
static size_t letter(FILE *out, const char *s) {
    unsigned char first = (unsigned char) *s;
    size_t n = first < 0x80 ? 1 : first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
    bool good = strnlen(s, n) == n && str_is_utf8(s, n);
    if (good)
        fwrite(s, 1, n, out);
    else
        fputs("\\ufffd", out);
    return good ? n : 1;
}

static void quoted(FILE *out, const char *s) {
    fputc('"', out);
    for (; *s; s++) {
        unsigned char ch = (unsigned char) *s;
        static const char from[] = "\"\\\b\f\n\r\t", to[] = "\"\\bfnrt";
        const char *at = strchr(from, ch);
        size_t len;
        unsigned end = ch < 0x80 ? 0 : line_end(s, &len);
        if (end) {
            fprintf(out, "\\u%04x", end);
            s += len - 1;
        } else if (at) {
            fprintf(out, "\\%c", to[at - from]);
        } else if (ch < 0x20 || ch == 0x7F) {
            fprintf(out, "\\u%04x", ch);
        } else {
            s += letter(out, s) - 1;
        }
    }
    fputc('"', out);
}

/* In a file a "$" is doubled, so that reading the text again does not replace anything; but one that
 * nothing has been put in for yet is for that reader. */
static const char *written(struct printer *p, const char *s) {
    struct cf_text t = {0};
    if (!p->file || p->c->uninterpolated) return s;
    for (const char *q = s; *q; q++) {
        if (*q == '$') cf_text_putc(p->c, &t, '$');
        cf_text_putc(p->c, &t, *q);
    }
    return cf_text_str(p->c, &t);
}

static void indent(FILE *out, unsigned depth) {
    fprintf(out, "%*s", (int) depth * 2, "");
}

/* ---- JSON ---- */

static void json(struct printer *p, const struct cf_node *n, unsigned depth);

static void json_map(struct printer *p, const struct cf_node *n, unsigned depth) {
    uint32_t count;
    struct cf_entry *e = shown(p, n, &count);
    if (!count) {
        fputs("{}", p->out);
        return;
    }
    fputs("{\n", p->out);
    for (uint32_t i = 0; i < count; i++) {
        indent(p->out, depth + 1);
        quoted(p->out, e[i].key);
        fputs(": ", p->out);
        json(p, e[i].value, depth + 1);
        fputs(i + 1 < count ? ",\n" : "\n", p->out);
    }
    indent(p->out, depth);
    fputc('}', p->out);
}

static void json_list(struct printer *p, const struct cf_node *n, unsigned depth) {
    if (!n->n) {
        fputs("[]", p->out);
        return;
    }
    fputs("[\n", p->out);
    for (uint32_t i = 0; i < n->n; i++) {
        indent(p->out, depth + 1);
        json(p, n->items[i], depth + 1);
        fputs(i + 1 < n->n ? ",\n" : "\n", p->out);
    }
    indent(p->out, depth);
    fputc(']', p->out);
}

static void json(struct printer *p, const struct cf_node *n, unsigned depth) {
    switch ((enum cf_kind) n->kind) {
    case CF_NULL:
        fputs("null", p->out);
        break;
    case CF_STR:
        quoted(p->out, written(p, n->s));
        break;
    case CF_BOOL:
    case CF_INT:
    case CF_FLOAT:
        fputs(cf_scalar_text(p->c, n), p->out);
        break;
    case CF_MAP:
        json_map(p, n, depth);
        break;
    case CF_SEQ:
        json_list(p, n, depth);
        break;
    }
}

static void json_member(FILE *out, const char *key, const char *s) {
    fprintf(out, ",\n    \"%s\": ", key);
    quoted(out, s);
}

/* The message as a person gets it, so that it says what is wrong without the rest. */
void compose_print_error(const struct compose_project *c, FILE *out) {
    const struct compose_issue *i;
    size_t n = compose_issues(c, &i);
    while (n > 0 && i->warning) n--, i++;
    if (n == 0) return;
    fprintf(out, "{\n  \"error\": {\n    \"kind\": \"%s\"", i->kind);
    auto_free char *message = mem_printf("%s%s%s", i->path, *i->path ? ": " : "", i->text);
    json_member(out, "message", message ? message : i->text);
    json_member(out, "path", i->path);
    json_member(out, "file", i->file);
    if (i->line) fprintf(out, ",\n    \"line\": %u,\n    \"column\": %u", i->line, i->column);
    fputs("\n  }\n}\n", out);
}

/* ---- YAML ---- */

/* Whether a plain S would read back as the same string. Few characters are trusted. */
static bool plain(struct compose_project *c, const char *s) {
    struct cf_node n = {0};
    static const char safe[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-+@=";
    if (!*s || strspn(s, safe) != strlen(s) || strchr("-=@", *s)) return false;
    bool b;
    if (cf_parse_bool(s, &b)) return false; /* "yes" and the like are for YAML 1.1 readers */
    cf_resolve_plain(c, &n, s);
    return n.kind == CF_STR;
}

/* Durations, sizes and modes as a person writes them: the specification wants strings there. */
static void yaml_number(struct printer *p, const struct cf_node *n) {
    int64_t v = n->kind == CF_INT ? cf_int(n) : 0;
    if (n->kind == CF_FLOAT && !isfinite(n->f)) { /* in an extension: nowhere else does it pass */
        fputs(isnan(n->f) ? ".nan" : n->f < 0 ? "-.inf" : ".inf", p->out);
        return;
    }
    switch ((enum cf_unit) n->unit) {
    case CF_UNIT_NS:
        if (v % 1000000000 == 0)
            fprintf(p->out, "%llds", (long long) (v / 1000000000));
        else if (v % 1000000 == 0)
            fprintf(p->out, "%lldms", (long long) (v / 1000000));
        else
            fprintf(p->out, "%lldns", (long long) v);
        break;
    case CF_UNIT_BYTES:
        fprintf(p->out, "\"%lld\"", (long long) v);
        break;
    case CF_UNIT_MODE:
        fprintf(p->out, "\"%04llo\"", (unsigned long long) v);
        break;
    case CF_UNIT_NONE:
    case CF_UNIT_PATH:
        fputs(cf_scalar_text(p->c, n), p->out);
        break;
    }
}

static void yaml_text(struct printer *p, const char *s) {
    if (plain(p->c, s))
        fputs(s, p->out);
    else
        quoted(p->out, s);
}

/* The value behind "key:" or "-"; a mapping in a list starts on the line of the dash. */
static void yaml(struct printer *p, const struct cf_node *n, unsigned depth, bool in_list) {
    uint32_t count = 0;
    if (n->kind == CF_MAP) {
        struct cf_entry *e = shown(p, n, &count);
        if (!count) fputs(" {}\n", p->out);
        for (uint32_t i = 0; i < count; i++) {
            if (i == 0) fputs(in_list ? " " : depth ? "\n" : "", p->out);
            if (i || !in_list) indent(p->out, depth);
            yaml_text(p, e[i].key);
            fputc(':', p->out);
            yaml(p, e[i].value, depth + 1, false);
        }
        return;
    }
    if (n->kind == CF_SEQ) {
        fputs(n->n ? "\n" : " []\n", p->out);
        for (uint32_t i = 0; i < n->n; i++) {
            indent(p->out, depth);
            fputc('-', p->out);
            yaml(p, n->items[i], depth + 1, true);
        }
        return;
    }
    fputc(' ', p->out);
    if (n->kind == CF_STR)
        yaml_text(p, written(p, n->s));
    else if (n->kind == CF_NULL)
        fputs("null", p->out);
    else
        yaml_number(p, n);
    fputc('\n', p->out);
}

/* ---- the public side ---- */

static void print(struct compose_project *c, void *arg) {
    struct printer *p = arg;
    p->c = c;
    if (p->yaml) {
        yaml(p, c->model, 0, false);
    } else {
        json(p, c->model, 0);
        fputc('\n', p->out);
    }
}

static int print_model(const struct compose_project *project, FILE *out, bool as_yaml,
                       bool as_file) {
    /* The arena grows while sorting; the model does not change. */
    struct compose_project *c = (struct compose_project *) (uintptr_t) project;
    if (!c->model) return -EINVAL;
    struct printer p = {.out = out, .yaml = as_yaml, .file = as_file};
    int r = cf_guard(c, print, &p);
    if (r < 0) return r;
    return ferror(out) ? -EIO : 0;
}

int compose_print_json(const struct compose_project *c, FILE *out) {
    return print_model(c, out, false, false);
}

int compose_print_json_file(const struct compose_project *c, FILE *out) {
    return print_model(c, out, false, true);
}

int compose_print_yaml(const struct compose_project *c, FILE *out) {
    return print_model(c, out, true, true);
}
