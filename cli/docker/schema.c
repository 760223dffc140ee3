// SPDX-License-Identifier: Apache-2.0
#include "schema.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "create_parts.h"
#include "proto/base/mem.h"

enum { NAME_MAX_BYTES = 64, WARNINGS_MAX = 16 };

static const struct schema text = {"", SCHEMA_TEXT, NULL};

static json_t *validate_value(json_t *v, const struct schema *s, const char *path, struct err *err);

static bool has_type(const json_t *v, enum schema_type type) {
    switch (type) {
    case SCHEMA_TEXT:
        return json_is_string(v);
    case SCHEMA_INTEGER:
        return json_is_integer(v);
    case SCHEMA_COUNT:
        return json_is_integer(v) && json_integer_value(v) >= 0;
    case SCHEMA_REAL:
        return json_is_number(v);
    case SCHEMA_FLAG:
        return json_is_boolean(v);
    case SCHEMA_WORDS:
        return json_is_string(v) || json_is_array(v);
    case SCHEMA_TEXTS:
    case SCHEMA_LIST:
    case SCHEMA_OBJECTS:
        return json_is_array(v);
    case SCHEMA_PAIRS:
    case SCHEMA_OBJECT:
    case SCHEMA_MAP:
        return json_is_object(v);
    case SCHEMA_ANY:
    case SCHEMA_REFUSED:
        break;
    }
    return true;
}

static json_t *report_type_error(enum schema_type type, const char *path, struct err *err) {
    static const char *const words[] = {[SCHEMA_TEXT] = "a string",
                                        [SCHEMA_INTEGER] = "an integer",
                                        [SCHEMA_COUNT] = "a non-negative integer",
                                        [SCHEMA_REAL] = "a number",
                                        [SCHEMA_FLAG] = "true or false",
                                        [SCHEMA_TEXTS] = "a list of strings",
                                        [SCHEMA_WORDS] = "a string or a list of strings",
                                        [SCHEMA_PAIRS] = "an object of strings",
                                        [SCHEMA_OBJECT] = "an object",
                                        [SCHEMA_LIST] = "a list",
                                        [SCHEMA_MAP] = "an object",
                                        [SCHEMA_OBJECTS] = "a list of objects",
                                        [SCHEMA_ANY] = "anything",
                                        [SCHEMA_REFUSED] = "empty"};
    (void) err_say(err, -EINVAL, "%s must be %s", *path ? path : "the body", words[type]);
    return NULL;
}

/* Finds KEY in MEMBERS, ignoring case, and copies its canonical spelling to RET. Returns NULL if it
 * is unknown. */
static const struct schema *find_member(const struct schema *members, const char *key,
                                        char ret[static NAME_MAX_BYTES]) {
    size_t len = strlen(key);
    for (const struct schema *m = members; m && m->names; m++)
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

/* Go sends an unset struct as an object of empty values. */
static bool is_unset(json_t *v) {
    const char *key;
    json_t *member;
    json_object_foreach(v, key, member) {
        if (!create_is_empty_value(member)) return false;
    }
    return json_is_object(v) || create_is_empty_value(v);
}

static int validate_member(json_t *to, const char *key, json_t *v, const struct schema *members,
                           const char *parent, struct err *err) {
    char name[NAME_MAX_BYTES] = "";
    const struct schema *m = find_member(members, key, name);
    if (m && m->type == SCHEMA_REFUSED && is_unset(v)) return 0;
    if (json_is_null(v) || (create_is_empty_value(v) && !(m && has_type(v, m->type)))) return 0;
    auto_free char *path = need(mem_printf("%s%s%.64s", parent, *parent ? "." : "", key));
    if (!m || m->type == SCHEMA_REFUSED)
        return err_say(err, -EINVAL, "%s is not supported by Orlop", path);
    if (json_object_get(to, name)) return err_say(err, -EINVAL, "%s is given twice", path);
    json_t *value = validate_value(v, m, path, err);
    if (value) create_set(to, name, value);
    return value ? 0 : -EINVAL;
}

/* Accepts null values, which clients send for ports, volumes and networks. */
static int validate_map_entry(json_t *to, const char *key, json_t *v, const struct schema *each,
                              const char *parent, struct err *err) {
    auto_free char *path = need(mem_printf("%s.%.64s", parent, key));
    json_t *value = !json_is_null(v)            ? validate_value(v, each, path, err)
                    : each->type == SCHEMA_TEXT ? json_string("")
                                                : json_null();
    if (value) create_set(to, key, value);
    return value ? 0 : -EINVAL;
}

static json_t *validate_object(json_t *from, const struct schema *s, const char *path,
                               struct err *err) {
    json_t *out = need(json_object()), *v;
    const char *key;
    json_object_foreach(from, key, v) {
        int r =
            s->type == SCHEMA_OBJECT
                ? validate_member(out, key, v, s->of, path, err)
                : validate_map_entry(out, key, v, s->type == SCHEMA_MAP ? s->of : &text, path, err);
        if (r == 0) continue;
        json_decref(out);
        return NULL;
    }
    return out;
}

static json_t *validate_list(json_t *from, const struct schema *s, const char *path,
                             struct err *err) {
    const struct schema object = {"", SCHEMA_OBJECT, s->of}, *each = s->type == SCHEMA_LIST ? s->of
                                                                     : s->type == SCHEMA_OBJECTS
                                                                         ? &object
                                                                         : &text;
    json_t *out = need(json_array()), *v;
    size_t i;
    json_array_foreach(from, i, v) {
        auto_free char *at = need(mem_printf("%s[%zu]", path, i));
        json_t *item = validate_value(v, each, at, err);
        if (!item) {
            json_decref(out);
            return NULL;
        }
        create_push(out, item);
    }
    return out;
}

/* The schema tables bound the recursion depth. */
static json_t *validate_value(json_t *v, const struct schema *s, const char *path,
                              struct err *err) {
    if (!has_type(v, s->type)) return report_type_error(s->type, path, err);
    if (s->type != SCHEMA_ANY && json_is_object(v)) return validate_object(v, s, path, err);
    if (s->type != SCHEMA_ANY && json_is_array(v)) return validate_list(v, s, path, err);
    return json_incref(v);
}

json_t *schema_validate(const json_t *body, const struct schema *members, struct err *err) {
    const struct schema object = {"", SCHEMA_OBJECT, members};
    return validate_value((json_t *) (uintptr_t) body, &object, "", err);
}

static void drop_nested_unknown_fields(json_t *v, const struct schema *s, json_t *warnings) {
    const char *key;
    json_t *each;
    size_t i;
    if (s->type == SCHEMA_OBJECT) schema_drop_unknown(v, s->of, warnings);
    json_array_foreach(s->type == SCHEMA_OBJECTS ? v : NULL, i, each) {
        schema_drop_unknown(each, s->of, warnings);
    }
    json_object_foreach(s->type == SCHEMA_MAP ? v : NULL, key, each) {
        drop_nested_unknown_fields(each, s->of, warnings);
    }
}

void schema_drop_unknown(json_t *body, const struct schema *members, json_t *warnings) {
    char name[NAME_MAX_BYTES];
    const char *key;
    json_t *v;
    void *next;
    json_object_foreach_safe(body, next, key, v) {
        const struct schema *m = find_member(members, key, name);
        if (m) {
            drop_nested_unknown_fields(v, m, warnings);
            continue;
        }
        if (warnings && !is_unset(v) && json_array_size(warnings) < WARNINGS_MAX)
            create_push(warnings, json_sprintf("unknown field %s is ignored", key));
        (void) json_object_del(body, key);
    }
}

const char *schema_text(const json_t *object, const char *name) {
    const char *value = json_string_value(json_object_get(object, name));
    return value ? value : "";
}

json_int_t schema_integer(const json_t *object, const char *name) {
    return json_integer_value(json_object_get(object, name));
}

bool schema_flag(const json_t *object, const char *name) {
    return json_is_true(json_object_get(object, name));
}
