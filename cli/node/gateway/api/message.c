// SPDX-License-Identifier: Apache-2.0
#include "message.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <strings.h>

#include "cli/core/cli.h"
#include "cli/output/render.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"

struct reading {
    struct arena *arena;
    struct err *err;
    char path[256]; /* path of the current field, for error messages */
};

static int invalid_field(struct reading *r, const char *what) {
    return err_say(r->err, -EINVAL, "%s: %s", *r->path ? r->path : "the request", what);
}

static int too_large(struct reading *r) {
    return err_say(r->err, -E2BIG, "the request is too large");
}

/* --- one value --------------------------------------------------------------------------------- */

static int read_unsigned(struct reading *r, const json_t *j, uint64_t max, uint64_t *ret) {
    json_int_t n = json_integer_value(j);
    *ret = (uint64_t) n;
    if (json_is_integer(j) && n >= 0 && *ret <= max) return 0;
    if (json_is_string(j) && str_to_u64(json_string_value(j), max, ret) == 0) return 0;
    return invalid_field(r, max == UINT32_MAX ? "expected an integer from 0 to 4294967295"
                                              : "expected a non-negative integer");
}

static int read_signed(struct reading *r, const json_t *j, int64_t max, int64_t *ret) {
    const char *text = json_string_value(j);
    bool minus = text && *text == '-';
    uint64_t n = 0;
    *ret = json_integer_value(j);
    if (json_is_integer(j) && *ret <= max && *ret >= -max - 1) return 0;
    if (!text || str_to_u64(text + minus, (uint64_t) max, &n) < 0)
        return invalid_field(r, max == INT32_MAX ? "expected a 32-bit integer"
                                                 : "expected an integer");
    *ret = minus ? -(int64_t) n : (int64_t) n;
    return 0;
}

static int read_u32(struct reading *r, const ProtobufCFieldDescriptor *f, const json_t *j,
                    uint32_t *ret) {
    uint64_t n = 0;
    if (render_is_address(f->name))
        return json_is_string(j) && str_to_ipv4(json_string_value(j), ret) == 0
                   ? 0
                   : invalid_field(r, "expected an IPv4 address");
    int e = read_unsigned(r, j, UINT32_MAX, &n);
    *ret = (uint32_t) n;
    return e;
}

static int read_i32(struct reading *r, const json_t *j, int32_t *ret) {
    int64_t n = 0;
    int e = read_signed(r, j, INT32_MAX, &n);
    *ret = e ? 0 : (int32_t) n;
    return e;
}

static int read_enum(struct reading *r, const ProtobufCEnumDescriptor *d, const json_t *j,
                     int *ret) {
    for (unsigned i = 0; json_is_string(j) && i < d->n_values; i++) {
        if (strcasecmp(d->values[i].name, json_string_value(j)) != 0) continue;
        *ret = d->values[i].value;
        return 0;
    }
    return invalid_field(r, "unknown value; openapi.json lists the valid ones");
}

static int read_bytes(struct reading *r, const ProtobufCFieldDescriptor *f, const json_t *j,
                      ProtobufCBinaryData *ret) {
    static const char wanted[] = "expected hex-encoded bytes";
    const char *text = json_string_value(j);
    size_t len = json_string_length(j);
    bool plain = render_is_text(f);
    if (!text || (!plain && len % 2)) return invalid_field(r, plain ? "expected a string" : wanted);
    ret->data = (uint8_t *) arena_strndup(r->arena, text, len);
    if (!ret->data) return too_large(r);
    ret->len = plain ? len : len / 2;
    return plain || hex_decode(text, ret->len, ret->data) == 0 ? 0 : invalid_field(r, wanted);
}

static int read_string(struct reading *r, const json_t *j, char **ret) {
    if (!json_is_string(j)) return invalid_field(r, "expected a string");
    *ret = arena_strdup(r->arena, json_string_value(j));
    return *ret ? 0 : too_large(r);
}

static int read_real(struct reading *r, ProtobufCType type, const json_t *j, void *ret) {
    double n = json_number_value(j);
    if (!json_is_number(j) || n > 1e38 || n < -1e38) return invalid_field(r, "expected a number");
    if (type == PROTOBUF_C_TYPE_FLOAT)
        *(float *) ret = (float) n;
    else
        *(double *) ret = n;
    return 0;
}

static int read_message(struct reading *r, const ProtobufCMessageDescriptor *d, json_t *j,
                        ProtobufCMessage **ret);

static int read_value(struct reading *r, const ProtobufCFieldDescriptor *f, json_t *j, void *ret) {
    switch (f->type) {
    case PROTOBUF_C_TYPE_STRING:
        return read_string(r, j, ret);
    case PROTOBUF_C_TYPE_BYTES:
        return read_bytes(r, f, j, ret);
    case PROTOBUF_C_TYPE_MESSAGE:
        return read_message(r, f->descriptor, j, ret);
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *) ret = json_is_true(j);
        return json_is_boolean(j) ? 0 : invalid_field(r, "expected true or false");
    case PROTOBUF_C_TYPE_ENUM:
        return read_enum(r, f->descriptor, j, ret);
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        return read_u32(r, f, j, ret);
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        return read_i32(r, j, ret);
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        return read_unsigned(r, j, UINT64_MAX, ret);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
        return read_signed(r, j, INT64_MAX, ret);
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        break;
    }
    return read_real(r, f->type, j, ret);
}

/* --- messages ---------------------------------------------------------------------------------- */

bool message_is_map(const ProtobufCFieldDescriptor *f) {
    const ProtobufCMessageDescriptor *d = f->descriptor;
    return f->type == PROTOBUF_C_TYPE_MESSAGE && f->label == PROTOBUF_C_LABEL_REPEATED &&
           str_ends(d->name, "Entry") && strchr(d->name, '.') != strrchr(d->name, '.');
}

static int read_list(struct reading *r, const ProtobufCFieldDescriptor *f, json_t *j, char *base) {
    size_t n = json_array_size(j), size = render_size_of(f->type), at = strlen(r->path);
    if (!json_is_array(j)) return invalid_field(r, "expected an array");
    char *all = arena_alloc(r->arena, (n + 1) * size);
    int e = all ? 0 : too_large(r);
    for (size_t i = 0; !e && i < n; i++) {
        snprintf(r->path + at, sizeof r->path - at, "[%zu]", i);
        e = read_value(r, f, json_array_get(j, i), all + i * size);
    }
    memcpy(base + f->offset, &all, sizeof all);
    memcpy(base + f->quantifier_offset, &n, sizeof n);
    return e;
}

static int read_map(struct reading *r, const ProtobufCFieldDescriptor *f, json_t *j, char *base) {
    const char *key;
    json_t *value;
    if (!json_is_object(j)) return invalid_field(r, "expected an object");
    json_auto_t *pairs = need(json_array());
    json_object_foreach(j, key, value) {
        ensure(json_array_append_new(pairs, json_pack("{s:s, s:O}", "key", key, "value", value)) ==
               0);
    }
    return read_list(r, f, pairs, base);
}

static int read_field(struct reading *r, const ProtobufCFieldDescriptor *f, json_t *j, char *base) {
    uint32_t chosen;
    if (f->label == PROTOBUF_C_LABEL_REPEATED)
        return (message_is_map(f) ? read_map : read_list)(r, f, j, base);
    if (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
        memcpy(&chosen, base + f->quantifier_offset, sizeof chosen);
        if (chosen) return invalid_field(r, "conflicts with an earlier field");
        memcpy(base + f->quantifier_offset, &f->id, sizeof f->id);
    }
    return read_value(r, f, j, base + f->offset);
}

static int read_message(struct reading *r, const ProtobufCMessageDescriptor *d, json_t *j,
                        ProtobufCMessage **ret) {
    size_t at = strlen(r->path);
    const char *key;
    json_t *value;
    if (!json_is_object(j)) return invalid_field(r, "expected an object");
    *ret = arena_alloc(r->arena, d->sizeof_message);
    if (!*ret) return too_large(r);
    protobuf_c_message_init(d, *ret);
    json_object_foreach(j, key, value) {
        const ProtobufCFieldDescriptor *f =
            d->n_fields ? protobuf_c_message_descriptor_get_field_by_name(d, key) : NULL;
        snprintf(r->path + at, sizeof r->path - at, "%s%.64s", at ? "." : "", key);
        if (!f) return invalid_field(r, "no such field");
        int e = json_is_null(value) ? 0 : read_field(r, f, value, (char *) *ret);
        if (e < 0) return e;
    }
    return 0;
}

/* Takes ownership of J. */
static void *message_from_json(const ProtobufCMessageDescriptor *desc, json_t *j, struct arena *a,
                               struct err *err) {
    struct reading r = {.arena = a, .err = err};
    ProtobufCMessage *m = NULL;
    int e = read_message(&r, desc, j, &m);
    json_decref(j);
    return e < 0 ? NULL : m;
}

void *message_parse_json(const ProtobufCMessageDescriptor *desc, const char *text, size_t len,
                         struct arena *a, struct err *err) {
    json_error_t why = {0};
    json_t *j = len ? json_loadb(text, len, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &why)
                    : need(json_object());
    if (j) return message_from_json(desc, j, a, err);
    (void) err_say(err, -EINVAL,
                   "invalid JSON or duplicate key in the request at line %d, column %d", why.line,
                   why.column);
    return NULL;
}

static int add_parameter(const ProtobufCMessageDescriptor *desc, json_t *to, const char *name,
                         const char *text, struct err *err) {
    const ProtobufCFieldDescriptor *f =
        desc->n_fields ? protobuf_c_message_descriptor_get_field_by_name(desc, name) : NULL;
    if (!f) return err_say(err, -EINVAL, "%.64s: no such field", name);
    bool flag = f->type == PROTOBUF_C_TYPE_BOOL && (str_eq(text, "true") || str_eq(text, "false"));
    json_t *value = flag ? json_boolean(*text == 't') : json_string(text),
           *before = json_object_get(to, name);
    if (!value) return err_say(err, -EINVAL, "%s: invalid UTF-8", name);
    if (f->label == PROTOBUF_C_LABEL_REPEATED && before) {
        ensure(json_array_append_new(before, value) == 0);
        return 0;
    }
    if (f->label == PROTOBUF_C_LABEL_REPEATED) value = json_pack("[o]", value);
    ensure(json_object_set_new(to, name, value) == 0);
    return before ? err_say(err, -EINVAL, "%s: duplicate parameter", name) : 0;
}

void *message_parse_query(const ProtobufCMessageDescriptor *desc, const struct strv *query,
                          struct arena *a, struct err *err) {
    json_t *j = need(json_object());
    for (size_t i = 0; i + 1 < query->n; i += 2) {
        if (add_parameter(desc, j, query->v[i], query->v[i + 1], err) == 0) continue;
        json_decref(j);
        return NULL;
    }
    return message_from_json(desc, j, a, err);
}
