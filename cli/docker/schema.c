// SPDX-License-Identifier: Apache-2.0
#include "schema.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "create_parts.h"
#include "proto/base/mem.h"

enum { NAME_MAX_BYTES = 64 };

static const struct shape text = {"", SHAPE_TEXT, NULL};

static json_t *read_value(json_t *v, const struct shape *s, const char *path, struct err *err);

static bool fits(const json_t *v, enum shape_type type) {
    switch (type) {
    case SHAPE_TEXT:
        return json_is_string(v);
    case SHAPE_INTEGER:
        return json_is_integer(v);
    case SHAPE_COUNT:
        return json_is_integer(v) && json_integer_value(v) >= 0;
    case SHAPE_REAL:
        return json_is_number(v);
    case SHAPE_FLAG:
        return json_is_boolean(v);
    case SHAPE_WORDS:
        return json_is_string(v) || json_is_array(v);
    case SHAPE_TEXTS:
    case SHAPE_LIST:
    case SHAPE_OBJECTS:
        return json_is_array(v);
    case SHAPE_PAIRS:
    case SHAPE_OBJECT:
    case SHAPE_MAP:
        return json_is_object(v);
    case SHAPE_ANY:
        break;
    }
    return true;
}

static json_t *refuse_type(enum shape_type type, const char *path, struct err *err) {
    static const char *const words[] = {[SHAPE_TEXT] = "a string",
                                        [SHAPE_INTEGER] = "an integer",
                                        [SHAPE_COUNT] = "a non-negative integer",
                                        [SHAPE_REAL] = "a number",
                                        [SHAPE_FLAG] = "true or false",
                                        [SHAPE_TEXTS] = "a list of strings",
                                        [SHAPE_WORDS] = "a string or a list of strings",
                                        [SHAPE_PAIRS] = "an object of strings",
                                        [SHAPE_OBJECT] = "an object",
                                        [SHAPE_LIST] = "a list",
                                        [SHAPE_MAP] = "an object",
                                        [SHAPE_OBJECTS] = "a list of objects",
                                        [SHAPE_ANY] = "anything"};
    (void) err_say(err, -EINVAL, "%s must be %s", *path ? path : "the body", words[type]);
    return NULL;
}

/* The row of MEMBERS that has KEY, and how it spells it. NULL: none. */
static const struct shape *find(const struct shape *members, const char *key,
                                char ret[static NAME_MAX_BYTES]) {
    size_t len = strlen(key);
    for (const struct shape *m = members; m && m->names; m++)
        for (const char *at = m->names; *at; at += strspn(at, " ")) {
            size_t n = strcspn(at, " ");
            if (n == len && strncasecmp(at, key, n) == 0) {
                snprintf(ret, NAME_MAX_BYTES, "%.*s", (int) n, at);
                return m;
            }
            at += n;
        }
    return NULL;
}

static int read_member(json_t *to, const char *key, json_t *v, const struct shape *members,
                       const char *parent, struct err *err) {
    char name[NAME_MAX_BYTES] = "";
    const struct shape *m = find(members, key, name);
    if (json_is_null(v) || (create_is_default(v) && !(m && fits(v, m->type)))) return 0;
    auto_free char *path = need(mem_printf("%s%s%.64s", parent, *parent ? "." : "", key));
    if (!m) return err_say(err, -EINVAL, "%s is not supported by Orlop", path);
    if (json_object_get(to, name)) return err_say(err, -EINVAL, "%s is given twice", path);
    json_t *value = read_value(v, m, path, err);
    if (value) create_set(to, name, value);
    return value ? 0 : -EINVAL;
}

/* Clients name a port, a volume or a network with a null behind it. */
static int read_entry(json_t *to, const char *key, json_t *v, const struct shape *each,
                      const char *parent, struct err *err) {
    auto_free char *path = need(mem_printf("%s.%.64s", parent, key));
    json_t *value = !json_is_null(v)           ? read_value(v, each, path, err)
                    : each->type == SHAPE_TEXT ? json_string("")
                                               : json_null();
    if (value) create_set(to, key, value);
    return value ? 0 : -EINVAL;
}

static json_t *read_object(json_t *from, const struct shape *s, const char *path, struct err *err) {
    json_t *out = need(json_object()), *v;
    const char *key;
    json_object_foreach(from, key, v) {
        int r = s->type == SHAPE_OBJECT
                    ? read_member(out, key, v, s->of, path, err)
                    : read_entry(out, key, v, s->type == SHAPE_MAP ? s->of : &text, path, err);
        if (r == 0) continue;
        json_decref(out);
        return NULL;
    }
    return out;
}

static json_t *read_list(json_t *from, const struct shape *s, const char *path, struct err *err) {
    const struct shape object = {"", SHAPE_OBJECT, s->of}, *each = s->type == SHAPE_LIST ? s->of
                                                                   : s->type == SHAPE_OBJECTS
                                                                       ? &object
                                                                       : &text;
    json_t *out = need(json_array()), *v;
    size_t i;
    json_array_foreach(from, i, v) {
        auto_free char *at = need(mem_printf("%s[%zu]", path, i));
        json_t *item = read_value(v, each, at, err);
        if (!item) {
            json_decref(out);
            return NULL;
        }
        create_push(out, item);
    }
    return out;
}

/* It goes no deeper than the tables do. */
static json_t *read_value(json_t *v, const struct shape *s, const char *path, struct err *err) {
    if (!fits(v, s->type)) return refuse_type(s->type, path, err);
    if (s->type != SHAPE_ANY && json_is_object(v)) return read_object(v, s, path, err);
    if (s->type != SHAPE_ANY && json_is_array(v)) return read_list(v, s, path, err);
    return json_incref(v);
}

json_t *shape_read(const json_t *body, const struct shape *members, struct err *err) {
    const struct shape object = {"", SHAPE_OBJECT, members};
    return read_value((json_t *) (uintptr_t) body, &object, "", err);
}

const char *shape_text(const json_t *object, const char *name) {
    const char *value = json_string_value(json_object_get(object, name));
    return value ? value : "";
}

json_int_t shape_integer(const json_t *object, const char *name) {
    return json_integer_value(json_object_get(object, name));
}

bool shape_flag(const json_t *object, const char *name) {
    return json_is_true(json_object_get(object, name));
}
