// SPDX-License-Identifier: Apache-2.0
/* Each manifest is flattened by reflection into "path: value" pairs, so new fields need no code here. Its redacted copy
 * is flattened too, and a value is shown only if that copy has the same one. */
#include "app_diff.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/buf.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/revision.h"
#include "scheduler/api/redact.h"

enum { VALUE_MAX = 16 << 20 };

struct setting {
    char *path, *value;
    bool secret; /* the value is a hash, only for comparison */
};

struct settings {
    struct map by_path;
    struct arena *arena;
    struct buf value; /* under construction */
    bool failed;
};

/* --- flattening ------------------------------------------------------------------------------ */

static char *join_path(struct settings *s, const char *path, const char *name) {
    size_t size = strlen(path) + strlen(name) + 2;
    char *text = arena_alloc(s->arena, size);
    if (text) snprintf(text, size, "%s%s%s", path, *path ? "." : "", name);
    s->failed |= !text;
    return text;
}

static void add_setting(struct settings *s, char *path, bool secret) {
    struct setting *one = arena_alloc(s->arena, sizeof *one);
    if (one) *one = (struct setting){path, arena_strdup(s->arena, buf_str(&s->value)), secret};
    if (!one || !one->value || buf_error(&s->value) || map_set(&s->by_path, path, one) < 0)
        s->failed = true;
    buf_reset(&s->value);
}

static void put_hash(struct buf *out, const ProtobufCBinaryData *data) {
    if (data->len) buf_printf(out, "%" PRIx64, str_hash(data->data, data->len));
}

/* Appends element I of the array V. Manifests have no floating-point fields. */
static void put_scalar(struct buf *out, const ProtobufCFieldDescriptor *f, const void *v,
                       size_t i) {
    const ProtobufCEnumValue *name;
    switch ((int) f->type) {
    case PROTOBUF_C_TYPE_STRING:
        buf_puts(out, ((char *const *) v)[i]);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        put_hash(out, (const ProtobufCBinaryData *) v + i);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        buf_puts(out, ((const protobuf_c_boolean *) v)[i] ? "true" : "false");
        break;
    case PROTOBUF_C_TYPE_ENUM:
        name = protobuf_c_enum_descriptor_get_value(f->descriptor, ((const int *) v)[i]);
        buf_puts(out, name ? name->name : "unknown");
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
        buf_printf(out, "%" PRId64, ((const int64_t *) v)[i]);
        break;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        buf_printf(out, "%" PRIu64, ((const uint64_t *) v)[i]);
        break;
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
        buf_printf(out, "%" PRId32, ((const int32_t *) v)[i]);
        break;
    default:
        buf_printf(out, "%" PRIu32, ((const uint32_t *) v)[i]);
    }
}

/* A field with its zero value is unset, except for a replica count. */
static void add_scalar(struct settings *s, const char *parent, const ProtobufCFieldDescriptor *f,
                       const void *at) {
    put_scalar(&s->value, f, at, 0);
    const char *text = buf_str(&s->value);
    bool unset = !*text;
    if (f->type == PROTOBUF_C_TYPE_ENUM || f->type == PROTOBUF_C_TYPE_BOOL)
        unset = !*(const int *) at;
    else if (f->type != PROTOBUF_C_TYPE_STRING)
        unset |= str_eq(text, "0") && !str_eq(f->name, "replicas");
    char *path = unset && !buf_error(&s->value) ? NULL : join_path(s, parent, f->name);
    if (path) add_setting(s, path, f->type == PROTOBUF_C_TYPE_BYTES);
    buf_reset(&s->value);
}

static void add_scalars(struct settings *s, char *path, const ProtobufCFieldDescriptor *f,
                        const void *v, size_t n) {
    const char *quote = f->type == PROTOBUF_C_TYPE_STRING ? "\"" : "";
    for (size_t i = 0; i < n; i++) {
        buf_printf(&s->value, "%s%s", i ? ", " : "[", quote);
        put_scalar(&s->value, f, v, i);
        buf_puts(&s->value, quote);
    }
    buf_putc(&s->value, ']');
    add_setting(s, path, f->type == PROTOBUF_C_TYPE_BYTES);
}

/* The name that identifies M in its list, or NULL. */
static const char *list_item_name(const ProtobufCMessage *m) {
    static const char *const keys[] = {"host", "key", "name", "target", "network", "service"};
    for (size_t i = 0; i < array_len(keys); i++) {
        const ProtobufCFieldDescriptor *f =
            protobuf_c_message_descriptor_get_field_by_name(m->descriptor, keys[i]);
        if (f && f->type == PROTOBUF_C_TYPE_STRING && f->label != PROTOBUF_C_LABEL_REPEATED)
            return *(char *const *) (const void *) ((const char *) m + f->offset);
    }
    return NULL;
}

static void add_message(struct settings *s, char *path, const ProtobufCMessage *m);

/* An item without a name of its own is identified by its index. */
static void add_messages(struct settings *s, const char *parent, ProtobufCMessage *const *v,
                         size_t n) {
    struct map seen = {0};
    for (size_t i = 0; i < n && !s->failed; i++) {
        char index[24];
        const char *name = list_item_name(v[i]);
        snprintf(index, sizeof index, "%zu", i);
        if (str_empty(name)) name = index;
        char *path = join_path(s, parent, name);
        if (path && map_get(&seen, name)) path = join_path(s, path, index);
        s->failed |= map_set(&seen, name, s) < 0;
        if (path) add_message(s, path, v[i]);
    }
    map_fini(&seen);
}

static void add_field(struct settings *s, const char *parent, const ProtobufCMessage *m,
                      const ProtobufCFieldDescriptor *f) {
    const void *at = (const char *) m + f->offset, *count = (const char *) m + f->quantifier_offset;
    bool is_list = f->label == PROTOBUF_C_LABEL_REPEATED;
    if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) && *(const uint32_t *) count != f->id) return;
    if (!is_list && f->type != PROTOBUF_C_TYPE_MESSAGE) {
        add_scalar(s, parent, f, at);
        return;
    }
    const void *value = *(void *const *) at;
    size_t n = is_list ? *(const size_t *) count : value != NULL;
    char *path = n ? join_path(s, parent, f->name) : NULL;
    if (!path) return;
    if (!is_list)
        add_message(s, path, value);
    else if (f->type == PROTOBUF_C_TYPE_MESSAGE)
        add_messages(s, path, value, n);
    else
        add_scalars(s, path, f, value, n);
}

static void add_message(struct settings *s, char *path, const ProtobufCMessage *m) {
    if (m->descriptor == &orlop__key_value__descriptor) {
        buf_puts(&s->value, ((const Orlop__KeyValue *) m)->value);
        add_setting(s, path, false);
    } else if (m->descriptor == &orlop__content__descriptor) {
        const Orlop__Content *c = (const void *) m;
        put_hash(&s->value, &c->data);
        buf_printf(&s->value, " %s %d", c->external, c->is_template);
        add_setting(s, path, true);
    } else if (m->descriptor != &orlop__origin__descriptor) {
        for (unsigned i = 0; i < m->descriptor->n_fields && !s->failed; i++)
            add_field(s, path, m, &m->descriptor->fields[i]);
    }
}

static bool flatten(const Orlop__App *app, struct arena *a, struct map *ret) {
    struct settings s = {.arena = a};
    buf_init(&s.value, VALUE_MAX);
    for (unsigned i = 0; i < app->base.descriptor->n_fields; i++)
        add_field(&s, "", &app->base, &app->base.descriptor->fields[i]);
    buf_fini(&s.value);
    *ret = s.by_path;
    return !s.failed;
}

/* --- comparing ------------------------------------------------------------------------------- */

/* Viewers can read labels, since proxies are configured by them. But a diff is often pasted into a ticket. */
static bool is_credential_label(const char *path) {
    static const char *const words[] = {"auth",   "requestheaders", "password",
                                        "secret", "token",          "key"};
    const char *label = strstr(path, "labels.");
    for (size_t i = 0; label && i < array_len(words); i++)
        if (strcasestr(label, words[i])) return true;
    return false;
}

static bool mark_secrets(const Orlop__App *app, struct arena *a, const struct map *settings) {
    Orlop__App redacted;
    struct map visible = {0};
    bool ok = redact_app(app, a, &redacted) && flatten(&redacted, a, &visible);
    map_each (struct setting, one, settings) {
        const struct setting *shown = map_get(&visible, one->path);
        one->secret |=
            !shown || !str_eq(shown->value, one->value) || is_credential_label(one->path);
    }
    map_fini(&visible);
    return ok;
}

/* Omits the services that are the same in OTHER. */
static bool flatten_without_equal_services(const Orlop__App *app, const Orlop__App *other,
                                           bool show_values, struct arena *a, struct map *ret) {
    Orlop__App part = *app;
    part.n_logins = part.n_services = 0;
    part.services = arena_alloc(a, (app->n_services + 1) * sizeof(void *));
    if (!part.services) return false;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = revisions_find_service(other, app->services[i]->name);
        if (!s || !revisions_messages_equal(&s->base, &app->services[i]->base))
            part.services[part.n_services++] = app->services[i];
    }
    return flatten(&part, a, ret) && (show_values || mark_secrets(&part, a, ret));
}

static bool add_change(Orlop__AppDiff *d, struct arena *a, const char *path,
                       const struct setting *before, const struct setting *after) {
    if (before && after && str_eq(before->value, after->value)) return true;
    d->truncated = d->n_changes == APP_DIFF_CHANGES_MAX;
    if (d->truncated) return true;
    Orlop__AppChange *m = pb_new(a, app_change);
    if (!m) return false;
    m->path = arena_strdup(a, path);
    m->kind = !before ? "added" : after ? "changed" : "removed";
    m->redacted = (before && before->secret) || (after && after->secret);
    if (before && !m->redacted) m->before = before->value;
    if (after && !m->redacted) m->after = after->value;
    d->changes[d->n_changes++] = m;
    return m->path != NULL;
}

int app_diff_compute(const Orlop__App *from, const Orlop__App *to, bool show_values,
                     struct arena *a, Orlop__AppDiff *ret) {
    struct map before = {0}, after = {0};
    const char *path;
    void *value;
    ret->changes = arena_alloc(a, APP_DIFF_CHANGES_MAX * sizeof(void *));
    bool ok = ret->changes && flatten_without_equal_services(from, to, show_values, a, &before) &&
              flatten_without_equal_services(to, from, show_values, a, &after);
    for (size_t i = 0; ok && map_next(&after, &i, &path, &value);)
        ok = add_change(ret, a, path, map_get(&before, path), value);
    for (size_t i = 0; ok && map_next(&before, &i, &path, &value);)
        if (!map_get(&after, path)) ok = add_change(ret, a, path, value, NULL);
    map_fini(&before);
    map_fini(&after);
    return ok ? 0 : -ENOMEM;
}
