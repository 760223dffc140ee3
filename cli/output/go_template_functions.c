// SPDX-License-Identifier: Apache-2.0
#include "go_template_functions.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"

#define NAMES "and, eq, index, join, json, len, lower, ne, not, or, split, title, truncate, upper"

struct go_function {
    const char *name;
    size_t min, max;
    json_t *(*call)(json_t *args); /* returns NULL for a wrong argument type */
};

static json_t *arg(json_t *args, size_t i) {
    return json_array_get(args, i);
}

static const char *string_arg(json_t *args, size_t i) {
    return json_string_value(arg(args, i));
}

bool go_truth(const json_t *v) {
    switch (json_typeof(v)) {
    case JSON_OBJECT:
        return json_object_size(v) > 0;
    case JSON_ARRAY:
        return json_array_size(v) > 0;
    case JSON_STRING:
        return json_string_length(v) > 0;
    case JSON_INTEGER:
        return json_integer_value(v) != 0;
    case JSON_REAL:
        return json_real_value(v) != 0;
    case JSON_TRUE:
        return true;
    case JSON_FALSE:
    case JSON_NULL:
        break;
    }
    return false;
}

static void print_members(const json_t *v, struct buf *out) {
    const char *key, *between = "";
    json_t *each;
    size_t i;
    buf_putc(out, json_is_array(v) ? '[' : '{');
    json_array_foreach(v, i, each) {
        buf_puts(out, between);
        go_print(each, out);
        between = " ";
    }
    json_object_foreach((json_t *) (uintptr_t) v, key, each) {
        buf_puts(out, between);
        go_print(each, out);
        between = " ";
    }
    buf_putc(out, json_is_array(v) ? ']' : '}');
}

void go_print(const json_t *v, struct buf *out) {
    switch (json_typeof(v)) {
    case JSON_OBJECT:
    case JSON_ARRAY:
        print_members(v, out);
        break;
    case JSON_STRING:
        buf_puts(out, json_string_value(v));
        break;
    case JSON_INTEGER:
        buf_printf(out, "%lld", (long long) json_integer_value(v));
        break;
    case JSON_REAL:
        buf_printf(out, "%g", json_real_value(v));
        break;
    case JSON_TRUE:
    case JSON_FALSE:
        buf_puts(out, json_is_true(v) ? "true" : "false");
        break;
    case JSON_NULL:
        buf_puts(out, "[]"); /* printed as an empty list */
        break;
    }
}

static json_t *to_json(json_t *args) {
    json_t *v = arg(args, 0), *shown = json_is_object(v) ? need(json_copy(v)) : json_incref(v);
    if (json_is_object(v)) json_object_del(shown, "Label");
    char *s = need(json_dumps(shown, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY));
    json_t *r = need(json_string(s));
    free(s);
    json_decref(shown);
    return r;
}

/* As in Go's strings.Title. */
static bool separates_words(unsigned char c) {
    return c < 0x80 && !isalnum(c) && c != '_';
}

static json_t *change_case(json_t *args, int (*to)(int), bool initials_only) {
    if (!string_arg(args, 0)) return NULL;
    char *s = need(mem_strdup(string_arg(args, 0)));
    for (char *c = s; *c; c++)
        if (!initials_only || c == s || separates_words((unsigned char) c[-1]))
            *c = (char) to((unsigned char) *c);
    json_t *r = need(json_string(s));
    mem_free(s);
    return r;
}

static json_t *lower(json_t *args) {
    return change_case(args, tolower, false);
}

static json_t *upper(json_t *args) {
    return change_case(args, toupper, false);
}

static json_t *title(json_t *args) {
    return change_case(args, toupper, true);
}

static json_t *length(json_t *args) {
    json_t *v = arg(args, 0);
    size_t n = json_is_string(v)   ? json_string_length(v)
               : json_is_object(v) ? json_object_size(v)
                                   : json_array_size(v);
    return need(json_integer((json_int_t) n));
}

static json_t *join(json_t *args) {
    json_t *each;
    size_t i;
    struct buf b;
    if (!json_is_array(arg(args, 0)) || !string_arg(args, 1)) return NULL;
    buf_init(&b, GO_TEMPLATE_OUT_MAX);
    json_array_foreach(arg(args, 0), i, each) {
        if (i) buf_puts(&b, string_arg(args, 1));
        go_print(each, &b);
    }
    json_t *r = json_string(buf_str(&b));
    buf_fini(&b);
    return r;
}

static json_t *split(json_t *args) {
    const char *at = string_arg(args, 0), *between = string_arg(args, 1);
    if (!at || str_empty(between)) return NULL;
    json_t *list = need(json_array());
    for (const char *next; (next = strstr(at, between)); at = next + strlen(between))
        ensure(json_array_append_new(list, json_stringn(at, (size_t) (next - at))) == 0);
    ensure(json_array_append_new(list, json_string(at)) == 0);
    return list;
}

static json_t *truncate_text(json_t *args) {
    json_int_t n = json_integer_value(arg(args, 1));
    if (!string_arg(args, 0) || !json_is_integer(arg(args, 1)) || n < 0) return NULL;
    size_t len = json_string_length(arg(args, 0)), most = (size_t) n < len ? (size_t) n : len;
    while (most < len && most && ((unsigned char) string_arg(args, 0)[most] & 0xc0) == 0x80) most--;
    return need(json_stringn(string_arg(args, 0), most));
}

/* Indexes a list by number or an object by key. Further arguments index the result. */
static json_t *template_index(json_t *args) {
    json_t *in = arg(args, 0);
    for (size_t i = 1; i < json_array_size(args); i++) {
        json_t *key = arg(args, i);
        if (json_is_object(in) && !json_is_string(key)) return NULL;
        if (json_is_object(in) && !json_object_get(in, json_string_value(key)))
            return need(json_string(""));
        in = json_is_object(in) ? json_object_get(in, json_string_value(key))
                                : json_array_get(in, (size_t) json_integer_value(key));
    }
    return json_incref(in);
}

static json_t *equal(json_t *args) {
    bool is = false;
    for (size_t i = 1; i < json_array_size(args); i++) is |= json_equal(arg(args, 0), arg(args, i));
    return json_boolean(is);
}

static json_t *differ(json_t *args) {
    return json_boolean(!json_equal(arg(args, 0), arg(args, 1)));
}

static json_t *negate(json_t *args) {
    return json_boolean(!go_truth(arg(args, 0)));
}

/* The first argument whose truth value is WANTED, or the last: Go's `and` and `or`. */
static json_t *first_arg_with_truth_value(json_t *args, bool wanted) {
    size_t i = 0, n = json_array_size(args);
    while (i + 1 < n && go_truth(arg(args, i)) != wanted) i++;
    return json_incref(arg(args, i));
}

static json_t *template_and(json_t *args) {
    return first_arg_with_truth_value(args, false);
}

static json_t *template_or(json_t *args) {
    return first_arg_with_truth_value(args, true);
}

static const struct go_function functions[] = {
    {"and", 1, 16, template_and},
    {"eq", 2, 16, equal},
    {"index", 2, 16, template_index},
    {"join", 2, 2, join},
    {"json", 1, 1, to_json},
    {"len", 1, 1, length},
    {"lower", 1, 1, lower},
    {"ne", 2, 2, differ},
    {"not", 1, 1, negate},
    {"or", 1, 16, template_or},
    {"split", 2, 2, split},
    {"title", 1, 1, title},
    {"truncate", 2, 2, truncate_text},
    {"upper", 1, 1, upper},
};

const struct go_function *go_function_find(const char *name) {
    for (size_t i = 0; i < array_len(functions); i++)
        if (str_eq(functions[i].name, name)) return &functions[i];
    return NULL;
}

const char *go_function_names(void) {
    return NAMES;
}

json_t *go_function_call(const struct go_function *f, json_t *args, struct err *err) {
    size_t n = json_array_size(args);
    json_t *r = n >= f->min && n <= f->max ? f->call(args) : NULL;
    if (!r) err_say(err, -EINVAL, "invalid arguments for '%s'", f->name);
    return r;
}
