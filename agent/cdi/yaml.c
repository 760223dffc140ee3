// SPDX-License-Identifier: Apache-2.0
/* nvidia-ctk writes YAML by default. Plain scalars follow YAML 1.1, as in the reference implementation: `0666` is
 * octal. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "agent/cdi/file.h"
#include "proto/base/str.h"

enum { DEPTH_MAX = 32 };

static int next(yaml_parser_t *p, yaml_event_t *e, struct err *err) {
    if (yaml_parser_parse(p, e)) return 0;
    if (p->error == YAML_MEMORY_ERROR) return err_set(err, -ENOMEM, "YAML");
    return err_say(err, -EINVAL, "not valid YAML (line %zu: %.80s)", p->problem_mark.line + 1,
                   p->problem ? p->problem : "not UTF-8");
}

static json_t *number(const char *s) {
    char *end;
    int base = str_starts(s, "0x") ? 16 : *s == '0' ? 8 : 10;
    const char *digits = str_starts(s, "0o") ? s + 2 : s;
    if (*digits < '0' || *digits > '9') return NULL;
    errno = 0;
    long long v = strtoll(digits, &end, base);
    return *end || errno ? NULL : json_integer(v);
}

static json_t *scalar(const yaml_event_t *e) {
    const char *s = (const char *) e->data.scalar.value;
    size_t n = e->data.scalar.length;
    if (e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && !e->data.scalar.tag) {
        if (!*s || str_eq(s, "~") || str_eq(s, "null")) return json_null();
        if (str_eq(s, "true") || str_eq(s, "false")) return json_boolean(*s == 't');
        json_t *v = number(s);
        if (v) return v;
    }
    return json_stringn(s, n);
}

static int read_value(yaml_parser_t *p, const yaml_event_t *e, unsigned depth, json_t **ret,
                      struct err *err);

static int read_list(yaml_parser_t *p, unsigned depth, json_t *list, struct err *err) {
    for (;;) {
        yaml_event_t e;
        json_t *item = NULL;
        int r = next(p, &e, err);
        if (r < 0) return r;
        bool end = e.type == YAML_SEQUENCE_END_EVENT;
        r = end ? 0 : read_value(p, &e, depth, &item, err);
        yaml_event_delete(&e);
        if (end || r < 0) return r;
        if (json_array_append_new(list, item) < 0) return err_set(err, -ENOMEM, "YAML");
    }
}

static int read_member(yaml_parser_t *p, const yaml_event_t *key, unsigned depth, json_t *map,
                       struct err *err) {
    if (key->type != YAML_SCALAR_EVENT)
        return err_say(err, -EINVAL, "line %zu: a key must be text", key->start_mark.line + 1);
    const char *name = (const char *) key->data.scalar.value;
    if (json_object_get(map, name))
        return err_say(err, -EINVAL, "line %zu: duplicate key \"%.60s\"", key->start_mark.line + 1,
                       name);
    yaml_event_t e;
    json_t *value = NULL;
    int r = next(p, &e, err);
    if (r < 0) return r;
    r = read_value(p, &e, depth, &value, err);
    yaml_event_delete(&e);
    if (r < 0) return r;
    return json_object_set_new(map, name, value) < 0
               ? err_say(err, -EINVAL, "line %zu: a key that is not UTF-8",
                         key->start_mark.line + 1)
               : 0;
}

static int read_map(yaml_parser_t *p, unsigned depth, json_t *map, struct err *err) {
    for (;;) {
        yaml_event_t key;
        int r = next(p, &key, err);
        if (r < 0) return r;
        bool end = key.type == YAML_MAPPING_END_EVENT;
        r = end ? 0 : read_member(p, &key, depth, map, err);
        yaml_event_delete(&key);
        if (end || r < 0) return r;
    }
}

static int read_value(yaml_parser_t *p, const yaml_event_t *e, unsigned depth, json_t **ret,
                      struct err *err) {
    size_t line = e->start_mark.line + 1;
    if (depth == DEPTH_MAX) return err_say(err, -EINVAL, "line %zu: nested too deep", line);
    bool map = e->type == YAML_MAPPING_START_EVENT, list = e->type == YAML_SEQUENCE_START_EVENT;
    if (!map && !list && e->type != YAML_SCALAR_EVENT)
        return err_say(err, -EINVAL, "line %zu: aliases are not supported", line);
    json_t *v = map ? json_object() : list ? json_array() : scalar(e);
    if (!v) return err_say(err, -EINVAL, "line %zu: not UTF-8, or out of memory", line);
    int r = map ? read_map(p, depth + 1, v, err) : list ? read_list(p, depth + 1, v, err) : 0;
    if (r < 0)
        json_decref(v);
    else
        *ret = v;
    return r;
}

/* One document. */
static int read_stream(yaml_parser_t *p, json_t **ret, struct err *err) {
    yaml_event_t e;
    for (;;) {
        int r = next(p, &e, err);
        if (r < 0) return r;
        bool before = e.type == YAML_STREAM_START_EVENT || e.type == YAML_DOCUMENT_START_EVENT;
        if (e.type == YAML_STREAM_END_EVENT) r = err_say(err, -EINVAL, "it is empty");
        if (!before && r == 0) r = read_value(p, &e, 0, ret, err);
        yaml_event_delete(&e);
        if (!before || r < 0) return r;
    }
}

int cdi_yaml_load(const char *data, size_t n, json_t **ret, struct err *err) {
    yaml_parser_t p;
    if (!yaml_parser_initialize(&p)) return err_set(err, -ENOMEM, "YAML");
    yaml_parser_set_input_string(&p, (const unsigned char *) data, n);
    int r = read_stream(&p, ret, err);
    yaml_parser_delete(&p);
    return r;
}
