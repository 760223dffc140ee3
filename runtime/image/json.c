// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/json.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "runtime/image/limits.h"

struct shape {
    int depth;
    size_t values; /* about */
};

/* Before the parser, which is recursive, and takes some hundred bytes for each value. */
static struct shape shape_of(const char *s, size_t n) {
    struct shape most = {0};
    int depth = 0;
    bool quoted = false;
    for (size_t i = 0; i < n; i++) {
        if (quoted) {
            if (s[i] == '\\')
                i++;
            else if (s[i] == '"')
                quoted = false;
            continue;
        }
        if (s[i] == '"')
            quoted = true;
        else if (s[i] == '{' || s[i] == '[')
            depth++;
        else if (s[i] == '}' || s[i] == ']')
            depth--;
        most.values += s[i] == '{' || s[i] == '[' || s[i] == ',';
        if (depth > most.depth) most.depth = depth;
    }
    return most;
}

int image__json_admit(const char *data, size_t n, const char *what, struct err *err) {
    if (n <= IMAGE_TENANT_JSON_MAX && shape_of(data, n).values <= IMAGE_TENANT_VALUES_MAX) return 0;
    return err_say(err, -EFBIG, "the %s of a tenant's image is limited to %d KiB and %d values",
                   what, IMAGE_TENANT_JSON_MAX >> 10, IMAGE_TENANT_VALUES_MAX);
}

int image__json_load(const char *data, size_t n, const char *what, json_t **ret, struct err *err) {
    return image__json_load_up_to(data, n, IMAGE_JSON_MAX, what, ret, err);
}

int image__json_load_up_to(const char *data, size_t n, size_t max, const char *what, json_t **ret,
                           struct err *err) {
    if (n > max) return err_say(err, -EFBIG, "%s: larger than %zu MiB", what, max >> 20);
    if (shape_of(data, n).depth > IMAGE_JSON_DEPTH_MAX)
        return err_set(err, -EINVAL, "%s: nested deeper than %d", what, IMAGE_JSON_DEPTH_MAX);
    json_error_t e;
    json_t *j = json_loadb(data, n, JSON_REJECT_DUPLICATES, &e);
    if (j) {
        *ret = j;
        return 0;
    }
    if (json_error_code(&e) == json_error_out_of_memory) return err_set(err, -ENOMEM, "%s", what);
    return err_set(err, -EINVAL, "%s: not valid JSON (line %d: %.80s)", what, e.line, e.text);
}

/* The member, or NULL for an absent or null one. */
static json_t *member(const json_t *obj, const char *key) {
    json_t *v = json_object_get(obj, key);
    return json_is_null(v) ? NULL : v;
}

int image__json_string(const json_t *obj, const char *key, const char **ret, struct err *err) {
    json_t *v = member(obj, key);
    if (v && !json_is_string(v)) return err_set(err, -EINVAL, "\"%s\" must be a string", key);
    *ret = json_string_value(v);
    return 0;
}

int image__json_u64(const json_t *obj, const char *key, uint64_t *ret, struct err *err) {
    json_t *v = member(obj, key);
    if (v && (!json_is_integer(v) || json_integer_value(v) < 0))
        return err_set(err, -EINVAL, "\"%s\" must be a whole number of 0 or more", key);
    *ret = (uint64_t) json_integer_value(v);
    return 0;
}

int image__json_object(const json_t *obj, const char *key, json_t **ret, struct err *err) {
    json_t *v = member(obj, key);
    if (v && !json_is_object(v)) return err_set(err, -EINVAL, "\"%s\" must be an object", key);
    *ret = v;
    return 0;
}

int image__json_array(const json_t *obj, const char *key, json_t **ret, struct err *err) {
    json_t *v = member(obj, key);
    if (v && !json_is_array(v)) return err_set(err, -EINVAL, "\"%s\" must be a list", key);
    *ret = v;
    return 0;
}

int image__json_strv(const json_t *obj, const char *key, struct strv *ret, struct err *err) {
    json_t *a = NULL;
    int r = image__json_array(obj, key, &a, err);
    if (r < 0) return r;
    for (size_t i = 0; i < json_array_size(a); i++) {
        const char *s = json_string_value(json_array_get(a, i));
        if (!s) return err_set(err, -EINVAL, "\"%s\" must be a list of strings", key);
        r = strv_add(ret, s);
        if (r < 0) return err_set(err, r, "\"%s\"", key);
    }
    return 0;
}

int image__json_keys(const json_t *obj, const char *key, struct strv *ret, struct err *err) {
    json_t *o = NULL;
    int r = image__json_object(obj, key, &o, err);
    if (r < 0) return r;
    for (void *i = json_object_iter(o); i; i = json_object_iter_next(o, i)) {
        r = strv_add(ret, json_object_iter_key(i));
        if (r < 0) return err_set(err, r, "\"%s\"", key);
    }
    return 0;
}

char *image__json_text(const json_t *j) {
    size_t n = json_dumpb(j, NULL, 0, JSON_COMPACT);
    if (n == 0) return NULL;
    auto_free char *text = mem_alloc(n + 1);
    if (!text || json_dumpb(j, text, n, JSON_COMPACT) != n) return NULL;
    text[n] = 0;
    return steal_ptr(&text);
}
