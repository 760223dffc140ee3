// SPDX-License-Identifier: Apache-2.0
#include "endpoint.h"

#include <ctype.h>
#include <errno.h>
#include <regex.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* --- paths ------------------------------------------------------------------------------------- */

/* Parses up to three digits. Returns the position after them, or NULL if there are none. */
static const char *parse_version_part(const char *s, unsigned *ret) {
    const char *from = s;
    for (*ret = 0; isdigit((unsigned char) *s) && s - from < 3; s++)
        *ret = *ret * 10 + (unsigned) (*s - '0');
    return s == from ? NULL : s;
}

const char *endpoint_strip_api_version(const char *path, struct err *err) {
    unsigned major, minor;
    if (!str_starts(path, "/v")) return path;
    const char *s = parse_version_part(path + 2, &major);
    if (!s || *s != '.') return path;
    s = parse_version_part(s + 1, &minor);
    if (!s || (*s && *s != '/')) return path;
    if (major > 1 || (major == 1 && minor > ENDPOINT_VERSION_MAX)) {
        (void) err_say(err, -EINVAL,
                       "client version %u.%u is too new. Maximum supported API version is %s",
                       major, minor, ENDPOINT_VERSION);
        return NULL;
    }
    if (major < 1 || minor < ENDPOINT_VERSION_MIN) {
        (void) err_say(err, -EINVAL,
                       "client version %u.%u is too old. Minimum supported API version is %s, "
                       "please upgrade your client to a newer version",
                       major, minor, ENDPOINT_VERSION_OLDEST);
        return NULL;
    }
    return s;
}

bool endpoint_api_version_below(const char *path, unsigned minor) {
    unsigned named;
    return str_starts(path, "/v1.") && parse_version_part(path + strlen("/v1."), &named) &&
           named < minor;
}

bool endpoint_matches(const char *pattern, const char *path, char name[static ENDPOINT_NAME_MAX]) {
    const char *star = strchr(pattern, '*');
    if (!star) return str_eq(pattern, path);
    size_t before = (size_t) (star - pattern), after = strlen(star + 1), n = strlen(path);
    if (n <= before + after || n - before - after >= ENDPOINT_NAME_MAX) return false;
    if (memcmp(path, pattern, before) != 0 || !str_eq(path + n - after, star + 1)) return false;
    snprintf(name, ENDPOINT_NAME_MAX, "%.*s", (int) (n - before - after), path + before);
    return true;
}

bool endpoint_parse_bool(const char *text, bool missing) {
    static const char *const no[] = {"", "0", "no", "false", "none"};
    if (!text) return missing;
    for (size_t i = 0; i < array_len(no); i++)
        if (strcasecmp(text, no[i]) == 0) return false;
    return true;
}

/* --- filters ----------------------------------------------------------------------------------- */

static bool is_known_filter_name(const char *known, const char *name) {
    size_t n = strlen(name);
    if (strchr(name, ',')) return false;
    for (const char *at = known; n && (at = strstr(at, name)); at++)
        if (at > known && at[-1] == ',' && at[n] == ',') return true;
    return false;
}

enum { PATTERN_MAX = 256, PATTERN_REPEATS = 8 };

static bool is_literal(const char *pattern) {
    return !strpbrk(pattern, ".*+?()[]{}|\\^$");
}

/* regcomp() expands repetitions, so counted or nested ones can exhaust memory. Backreferences can
 * take exponential time. */
static bool is_cheap_regex(const char *pattern) {
    unsigned repeats = 0;
    for (const char *p = pattern; *p; p++) {
        if (*p == '{' || (*p == '\\' && (!p[1] || isdigit((unsigned char) *++p)))) return false;
        repeats += strchr("*+?", *p) != NULL;
    }
    return repeats <= PATTERN_REPEATS && strlen(pattern) <= PATTERN_MAX;
}

/* Returns the POSIX form of Go's escape sequence with LETTER, or NULL if it has none. */
static const char *posix_escape(char letter, bool in_brackets) {
    static const struct {
        char letter;
        const char *outside, *inside;
    } escapes[] = {{'d', "[0-9]", "[:digit:]"},
                   {'w', "\\w", "_[:alnum:]"},
                   {'s', "\\s", "[:space:]"},
                   {'D', "[^0-9]", NULL},
                   {'W', "\\W", NULL},
                   {'S', "\\S", NULL},
                   {'b', "\\b", NULL},
                   {'B', "\\B", NULL},
                   {'A', "^", NULL},
                   {'z', "$", NULL}};
    for (size_t i = 0; i < array_len(escapes); i++)
        if (escapes[i].letter == letter)
            return in_brackets ? escapes[i].inside : escapes[i].outside;
    return NULL;
}

/* Translates Go's syntax. In POSIX brackets a backslash is literal, and "[.c.]" quotes a character. P has passed
 * is_cheap_regex. Returns false for an unsupported escape sequence. */
static bool go_regex_to_posix(const char *p, struct buf *ret) {
    const char *first = NULL;     /* the first member of the open brackets */
    const char *class_end = NULL; /* a "-" here does not start a range */
    for (; *p; p++) {
        if (*p == '\\' && ispunct((unsigned char) p[1])) {
            (void) buf_printf(ret, first ? "[.%c.]" : "[[.%c.]]", *++p);
        } else if (*p == '\\') {
            const char *posix = posix_escape(*++p, first);
            if (!posix) return false;
            (void) buf_puts(ret, posix);
            class_end = p + 1;
        } else if (first && str_starts(p, "[:") && strstr(p, ":]")) {
            class_end = strstr(p, ":]") + 2;
            (void) buf_add(ret, p, (size_t) (class_end - p));
            p = class_end - 1;
        } else if (first && (*p == '[' || (*p == '-' && p == class_end))) {
            (void) buf_printf(ret, "[.%c.]", *p);
        } else {
            (void) buf_putc(ret, *p);
            if (*p == '[') first = p + 1 + (p[1] == '^');
            if (*p == ']' && p != first) first = NULL;
        }
    }
    return !buf_error(ret);
}

static bool compile(const char *pattern, regex_t *ret) {
    struct buf posix;
    buf_init(&posix, (size_t) 8 * PATTERN_MAX);
    bool valid = go_regex_to_posix(pattern, &posix) &&
                 regcomp(ret, buf_str(&posix), REG_EXTENDED | REG_NOSUB) == 0;
    buf_fini(&posix);
    return valid;
}

/* Caches recent patterns, because a listing matches them against every row. Returns NULL for an
 * invalid or expensive pattern. */
static const regex_t *compile_cached(const char *pattern) {
    static struct {
        char text[PATTERN_MAX + 1];
        regex_t compiled;
    } cache[8];
    static size_t next;
    if (!*pattern || !is_cheap_regex(pattern)) return NULL;
    for (size_t i = 0; i < array_len(cache); i++)
        if (str_eq(cache[i].text, pattern)) return &cache[i].compiled;
    size_t at = next++ % array_len(cache);
    if (*cache[at].text) regfree(&cache[at].compiled);
    *cache[at].text = '\0';
    if (!compile(pattern, &cache[at].compiled)) return NULL;
    snprintf(cache[at].text, sizeof cache[at].text, "%s", pattern);
    return &cache[at].compiled;
}

/* Returns the values as an array of strings, or NULL if they are invalid. */
static json_t *parse_filter_values(const char *name, json_t *from, struct err *err) {
    json_t *list = need(json_array()), *each;
    const char *key;
    size_t i;
    bool valid = json_is_object(from) || json_is_array(from);
    if (json_is_object(from)) {
        json_object_foreach(from, key, each) {
            if (json_is_true(each)) ensure(json_array_append_new(list, json_string(key)) == 0);
        }
    } else {
        json_array_foreach(from, i, each) {
            valid &= json_is_string(each);
            ensure(json_array_append(list, each) == 0);
        }
    }
    json_array_foreach(list, i, each) {
        const char *text = json_string_value(each);
        if (!valid || !str_eq(name, "name") || is_literal(text) || compile_cached(text)) continue;
        json_decref(list);
        (void) err_say(err, -EINVAL,
                       "filter 'name': expected a regular expression of at most %d bytes and %d "
                       "repetitions, without counts or backreferences",
                       PATTERN_MAX, PATTERN_REPEATS);
        return NULL;
    }
    if (valid) return list;
    json_decref(list);
    (void) err_say(err, -EINVAL, "invalid filter '%.64s': expected a list of strings", name);
    return NULL;
}

json_t *endpoint_parse_filters(const char *text, const char *known, struct err *err) {
    json_error_t why;
    const char *name;
    json_t *each;
    if (str_empty(text)) return need(json_object());
    json_t *all = json_loads(text, JSON_REJECT_DUPLICATES, &why);
    if (!json_is_object(all)) {
        json_decref(all);
        (void) err_say(err, -EINVAL, "invalid filters: %s", all ? "expected an object" : why.text);
        return NULL;
    }
    json_t *filters = need(json_object());
    json_object_foreach(all, name, each) {
        json_t *values = NULL;
        if (is_known_filter_name(known, name))
            values = parse_filter_values(name, each, err);
        else
            (void) err_say(err, -EINVAL, "invalid filter '%.64s'", name);
        if (!values) {
            json_decref(filters);
            filters = NULL;
            break;
        }
        if (json_array_size(values))
            ensure(json_object_set_new(filters, name, values) == 0);
        else
            json_decref(values);
    }
    json_decref(all);
    return filters;
}

bool endpoint_filter_equals(const json_t *filters, const char *name, const char *value) {
    json_t *values = json_object_get(filters, name), *each;
    size_t i;
    json_array_foreach(values, i, each) {
        if (str_eq(json_string_value(each), value)) return true;
    }
    return !values;
}

bool endpoint_filter_matches_bool(const json_t *filters, const char *name, bool value) {
    json_t *values = json_object_get(filters, name), *each;
    size_t i;
    json_array_foreach(values, i, each) {
        if (endpoint_parse_bool(json_string_value(each), false) == value) return true;
    }
    return !values;
}

const char *endpoint_first_filter_value(const json_t *filters, const char *name) {
    return json_string_value(json_array_get(json_object_get(filters, name), 0));
}

static bool pattern_matches(const char *pattern, const char *value) {
    if (is_literal(pattern)) return strstr(value, pattern) != NULL;
    const regex_t *compiled = compile_cached(pattern);
    return compiled && regexec(compiled, value, 0, NULL, 0) == 0;
}

bool endpoint_filter_matches_regex(const json_t *filters, const char *name, const char *value) {
    json_t *values = json_object_get(filters, name), *each;
    size_t i;
    json_array_foreach(values, i, each) {
        if (pattern_matches(json_string_value(each), value)) return true;
    }
    return !values;
}

bool endpoint_filter_matches_prefix(const json_t *filters, const char *name, const char *value) {
    json_t *values = json_object_get(filters, name), *each;
    size_t i;
    json_array_foreach(values, i, each) {
        if (str_starts(value, json_string_value(each))) return true;
    }
    return !values;
}

bool endpoint_filter_matches_image(const json_t *filters, const char *name, const char *image) {
    const char *slash = strrchr(image, '/'); /* an earlier colon is the registry's port */
    const char *tag = slash ? slash : image;
    tag += strcspn(tag, ":@");
    auto_free char *bare = need(mem_strndup(image, (size_t) (tag - image))),
                   *latest = need(mem_printf("%s:latest", bare));
    return endpoint_filter_equals(filters, name, image) ||
           endpoint_filter_equals(filters, name, bare) ||
           (!*tag && endpoint_filter_equals(filters, name, latest));
}

bool endpoint_has_labels(const json_t *wanted, const json_t *labels) {
    json_t *each;
    size_t i;
    json_array_foreach(wanted, i, each) {
        const char *text = json_string_value(each), *equals = strchr(text, '=');
        auto_free char *key =
            need(mem_strndup(text, equals ? (size_t) (equals - text) : strlen(text)));
        const char *value = json_string_value(json_object_get(labels, key));
        if (!value || (equals && !str_eq(equals + 1, value))) return false;
    }
    return true;
}

bool endpoint_filter_matches_labels(const json_t *filters, const json_t *labels) {
    return endpoint_has_labels(json_object_get(filters, "label"), labels);
}

bool endpoint_passes_negated_labels(const json_t *filters, const json_t *labels) {
    const json_t *unwanted = json_object_get(filters, "label!");
    return !unwanted || !endpoint_has_labels(unwanted, labels);
}
