// SPDX-License-Identifier: Apache-2.0
/* Evaluates while parsing. Branches that are not taken (not LIVE) are parsed with null values. `range` parses its
 * body once per element. */
#include "go_template.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "go_template_functions.h"
#include "proto/base/mem.h"

enum { DEPTH_MAX = 16, WORD_MAX = 64 };

/* How a block ended. */
enum stop { STOP_TEXT, STOP_END, STOP_ELSE, STOP_ERROR };

struct run {
    const char *at;
    json_t *dot, *root; /* borrowed */
    struct buf *out;
    struct err *err;
    unsigned depth, steps;
};

static json_t *eval_pipeline(struct run *r, bool live);
static enum stop eval_block(struct run *r, bool live);

static json_t *template_error(struct run *r, const char *what) {
    if (!r->err->code) err_say(r->err, -EINVAL, "%s", what);
    return NULL;
}

/* --- words ------------------------------------------------------------------------------------- */

static void skip_blanks(struct run *r) {
    while (isspace((unsigned char) *r->at)) r->at++;
}

static bool consume_text(struct run *r, const char *text) {
    if (!str_starts(r->at, text)) return false;
    r->at += strlen(text);
    return true;
}

static bool is_identifier_char(char c) {
    return isalnum((unsigned char) c) || c == '_';
}

static bool read_identifier(struct run *r, char ret[static WORD_MAX]) {
    size_t n = 0;
    while (is_identifier_char(r->at[n])) n++;
    if (n >= WORD_MAX) n = 0;
    memcpy(ret, r->at, n);
    ret[n] = 0;
    r->at += n;
    return n > 0;
}

/* Consumes the end of an action, and the whitespace after "-}}". */
static bool consume_closing_braces(struct run *r) {
    skip_blanks(r);
    if (consume_text(r, "-}}")) {
        skip_blanks(r);
        return true;
    }
    if (consume_text(r, "}}")) return true;
    (void) template_error(r,
                          *r->at ? "unexpected text in action" : "unclosed action: missing '}}'");
    return false;
}

static bool is_at_command_end(const struct run *r) {
    return !*r->at || *r->at == '|' || *r->at == ')' || str_starts(r->at, "}}") ||
           str_starts(r->at, "-}}");
}

/* --- values ------------------------------------------------------------------------------------ */

static json_t *parse_string_literal(struct run *r) {
    struct buf b;
    char quote = *r->at++;
    buf_init(&b, GO_TEMPLATE_OUT_MAX);
    while (*r->at && *r->at != quote) {
        char c = *r->at++;
        if (c == '\\' && quote == '"' && *r->at) {
            c = *r->at++;
            c = c == 't' ? '\t' : c == 'n' ? '\n' : c;
        }
        buf_putc(&b, c);
    }
    json_t *v = *r->at ? json_string(buf_str(&b)) : template_error(r, "unterminated string");
    if (*r->at) r->at++;
    buf_fini(&b);
    return v ? v : template_error(r, "string is not UTF-8");
}

static json_t *parse_integer_literal(struct run *r) {
    char *end;
    errno = 0;
    long long n = strtoll(r->at, &end, 10);
    if (errno || end == r->at || is_identifier_char(*end) || *end == '.')
        return template_error(r, "invalid number");
    r->at = end;
    return need(json_integer(n));
}

static json_t *report_unknown_field(struct run *r, json_t *of, const char *name) {
    struct buf b;
    const char *key, *between = "";
    json_t *value;
    buf_init(&b, 4096);
    json_object_foreach(of, key, value) {
        buf_printf(&b, "%s%s", between, key);
        between = ", ";
    }
    if (!r->err->code)
        err_say(r->err, -EINVAL, "unknown field '%s'%s%s", name, b.len ? "; available: " : "",
                buf_str(&b));
    buf_fini(&b);
    return NULL;
}

/* ".", ".Name", ".Name.More" of BASE. */
static json_t *eval_field_chain(struct run *r, json_t *base, bool live) {
    char name[WORD_MAX];
    while (*r->at == '.') {
        r->at++;
        if (!read_identifier(r, name)) break; /* the dot alone */
        if (!live) continue;
        json_t *next = json_object_get(base, name);
        if (!next) return report_unknown_field(r, base, name);
        base = next;
    }
    return live ? json_incref(base) : need(json_null());
}

static json_t *eval_parenthesized(struct run *r, bool live) {
    r->at++;
    if (++r->depth > DEPTH_MAX) return template_error(r, "template is nested too deeply");
    json_t *v = eval_pipeline(r, live);
    r->depth--;
    if (!v) return NULL;
    skip_blanks(r);
    json_t *found =
        consume_text(r, ")") ? eval_field_chain(r, v, live) : template_error(r, "a ')' is missing");
    json_decref(v);
    return found;
}

static json_t *eval_operand(struct run *r, bool live) {
    char name[WORD_MAX];
    char c = *r->at;
    if (c == '"' || c == '`') return parse_string_literal(r);
    if (c == '(') return eval_parenthesized(r, live);
    if (c == '.') return eval_field_chain(r, r->dot, live);
    if (c == '$' && !is_identifier_char(r->at[1])) {
        r->at++;
        return eval_field_chain(r, r->root, live);
    }
    if (isdigit((unsigned char) c) || c == '-') return parse_integer_literal(r);
    if (read_identifier(r, name)) {
        if (str_eq(name, "true") || str_eq(name, "false")) return json_boolean(*name == 't');
        if (!r->err->code)
            err_say(r->err, -EINVAL, "unknown function '%s'; available: %s", name,
                    go_function_names());
        return NULL;
    }
    return template_error(r, c == '$' ? "variables are not supported" : "invalid action");
}

/* Parses a call's arguments and appends LAST, the piped value. Takes ownership of LAST. */
static json_t *eval_arguments(struct run *r, json_t *last, bool live) {
    json_t *list = need(json_array());
    for (skip_blanks(r); !r->err->code && !is_at_command_end(r); skip_blanks(r)) {
        json_t *v = eval_operand(r, live);
        if (v) ensure(json_array_append_new(list, v) == 0);
    }
    if (last) ensure(json_array_append_new(list, last) == 0);
    if (!r->err->code) return list;
    json_decref(list);
    return NULL;
}

static json_t *eval_label_lookup(struct run *r, json_t *in, json_t *args) {
    const char *key = json_string_value(json_array_get(args, 0));
    if (!json_is_object(in) || json_array_size(args) != 1 || !key)
        return template_error(r, "only functions take arguments, and .Label takes one name");
    json_t *found = json_object_get(in, key);
    return found ? json_incref(found) : need(json_string(""));
}

/* Takes ownership of LAST, the piped value, which is NULL at the start of a pipeline. */
static json_t *eval_command(struct run *r, json_t *last, bool live) {
    char name[WORD_MAX];
    const char *begin = r->at;
    const struct go_function *f = read_identifier(r, name) ? go_function_find(name) : NULL;
    json_t *first = NULL, *result;
    if (!f) {
        r->at = begin;
        first = eval_operand(r, live);
        if (!first) {
            json_decref(last);
            return NULL;
        }
    }
    json_auto_t *args = eval_arguments(r, last, live);
    if (!args || !live)
        result = args ? need(json_null()) : NULL;
    else if (f)
        result = go_function_call(f, args, r->err);
    else
        result = json_array_size(args) ? eval_label_lookup(r, first, args) : json_incref(first);
    json_decref(first);
    return result;
}

static json_t *eval_pipeline(struct run *r, bool live) {
    json_t *v = NULL;
    do {
        skip_blanks(r);
        v = eval_command(r, v, live);
        skip_blanks(r);
    } while (v && consume_text(r, "|"));
    return v;
}

/* --- blocks ------------------------------------------------------------------------------------ */

static bool eval_body_with_dot(struct run *r, json_t *dot, bool live, enum stop *ret) {
    json_t *before = r->dot;
    r->dot = dot;
    *ret = eval_block(r, live);
    r->dot = before;
    if (*ret == STOP_TEXT) (void) template_error(r, "an 'end' is missing");
    return !r->err->code;
}

static bool eval_if_or_with(struct run *r, bool live, bool with);

/* After `else` comes "}}", or an `if` that shares the same `end`. */
static bool eval_else_branch(struct run *r, bool live) {
    enum stop stop;
    skip_blanks(r);
    if (str_starts(r->at, "if") && !is_identifier_char(r->at[2])) {
        r->at += 2;
        return eval_if_or_with(r, live, false);
    }
    if (!consume_closing_braces(r) || !eval_body_with_dot(r, r->dot, live, &stop)) return false;
    return stop == STOP_END || template_error(r, "duplicate 'else'");
}

static bool eval_if_or_with(struct run *r, bool live, bool with) {
    enum stop stop;
    if (++r->depth > DEPTH_MAX) return template_error(r, "template is nested too deeply");
    json_t *v = eval_pipeline(r, live);
    bool is = v && live && go_truth(v);
    bool done = v && consume_closing_braces(r) &&
                eval_body_with_dot(r, with && live ? v : r->dot, is, &stop) &&
                (stop == STOP_END || eval_else_branch(r, live && !is));
    json_decref(v);
    r->depth--;
    return done;
}

static int by_key(const void *a, const void *b) {
    return strcmp(*(const char *const *) a, *(const char *const *) b);
}

/* The values of an object in the order of their keys, as Go iterates over a map. Takes ownership of V. */
static json_t *values_sorted_by_key(json_t *v) {
    size_t n = json_object_size(v), i = 0;
    const char **keys = need(mem_array(n + 1, sizeof *keys)), *key;
    json_t *list = need(json_array()), *each;
    json_object_foreach(v, key, each) keys[i++] = key;
    if (n) qsort(keys, n, sizeof *keys, by_key);
    for (i = 0; i < n; i++) ensure(json_array_append(list, json_object_get(v, keys[i])) == 0);
    mem_free(keys);
    json_decref(v);
    return list;
}

static bool eval_range(struct run *r, bool live) {
    enum stop stop = STOP_END;
    if (++r->depth > DEPTH_MAX) return template_error(r, "template is nested too deeply");
    json_t *list = eval_pipeline(r, live), *each;
    if (json_is_object(list)) list = values_sorted_by_key(list);
    size_t i, n = json_array_size(list);
    bool done = list && consume_closing_braces(r);
    const char *begin = r->at;
    if (done && live && !json_is_array(list) && !json_is_null(list))
        done = template_error(r, "'range' needs a list");
    json_array_foreach(list, i, each) {
        if (!done) break;
        r->at = begin;
        done = eval_body_with_dot(r, each, live, &stop);
    }
    if (done && !n) done = eval_body_with_dot(r, r->dot, false, &stop);
    if (done && stop == STOP_ELSE) done = eval_else_branch(r, live && !n);
    json_decref(list);
    r->depth--;
    return done;
}

/* Values from tenants and images are untrusted, so control characters must not reach a terminal. */
static void print_sanitized(const json_t *v, struct buf *out) {
    size_t from = out->len;
    go_print(v, out);
    if (out->len == from || !isatty(STDOUT_FILENO)) return;
    str_make_printable(out->data + from, "\r\n\t");
    out->len = from + strlen(out->data + from);
}

static bool eval_and_print(struct run *r, bool live) {
    json_t *v = eval_pipeline(r, live);
    if (v && live) print_sanitized(v, r->out);
    json_decref(v);
    return v && consume_closing_braces(r);
}

/* Evaluates one "{{ }}". Returns STOP_TEXT if the block continues. */
static enum stop eval_action(struct run *r, bool live) {
    char name[WORD_MAX];
    if (++r->steps > GO_TEMPLATE_STEPS_MAX || buf_error(r->out))
        return template_error(r, "output or step limit exceeded"), STOP_ERROR;
    skip_blanks(r);
    if (consume_text(r, "/*")) {
        const char *end = strstr(r->at, "*/");
        if (!end) return template_error(r, "unclosed comment"), STOP_ERROR;
        r->at = end + 2;
        return consume_closing_braces(r) ? STOP_TEXT : STOP_ERROR;
    }
    const char *begin = r->at;
    bool done;
    (void) read_identifier(r, name);
    if (str_eq(name, "end")) return consume_closing_braces(r) ? STOP_END : STOP_ERROR;
    if (str_eq(name, "else")) return STOP_ELSE;
    if (str_eq(name, "if") || str_eq(name, "with")) {
        done = eval_if_or_with(r, live, *name == 'w');
    } else if (str_eq(name, "range")) {
        done = eval_range(r, live);
    } else {
        r->at = begin;
        done = eval_and_print(r, live);
    }
    return done ? STOP_TEXT : STOP_ERROR;
}

/* Copies the text up to END, and expands the literal "\t" and "\n" that a shell passes. */
static void emit_literal_text(struct run *r, const char *end) {
    while (r->at < end) {
        if (r->at[0] == '\\' && end - r->at > 1 && (r->at[1] == 't' || r->at[1] == 'n')) {
            buf_putc(r->out, r->at[1] == 't' ? '\t' : '\n');
            r->at += 2;
        } else {
            buf_putc(r->out, *r->at++);
        }
    }
}

static enum stop eval_block(struct run *r, bool live) {
    for (;;) {
        const char *open = strstr(r->at, "{{");
        const char *end = open ? open : r->at + strlen(r->at);
        bool trim = open && open[2] == '-' && isspace((unsigned char) open[3]);
        while (trim && end > r->at && isspace((unsigned char) end[-1])) end--;
        if (live) emit_literal_text(r, end);
        if (!open) {
            r->at = end;
            return STOP_TEXT;
        }
        r->at = open + (trim ? 3 : 2);
        enum stop stop = eval_action(r, live);
        if (stop != STOP_TEXT) return stop;
    }
}

static int run(const char *template, json_t *row, bool live, struct buf *out, struct err *err) {
    struct run r = {.at = template, .dot = row, .root = row, .out = out, .err = err};
    *err = (struct err){0};
    enum stop stop = eval_block(&r, live);
    if (!err->code && (stop == STOP_END || stop == STOP_ELSE))
        (void) template_error(&r, "unexpected 'end' or 'else'");
    if (!err->code && buf_error(out)) (void) template_error(&r, "output or step limit exceeded");
    return err->code;
}

int go_template_run(const char *template, json_t *row, struct buf *out, struct err *err) {
    return run(template, row, true, out, err);
}

int go_template_check(const char *template, struct err *err) {
    struct buf none;
    buf_init(&none, 1);
    int r = run(template, NULL, false, &none, err);
    buf_fini(&none);
    return r;
}
