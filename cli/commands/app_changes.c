// SPDX-License-Identifier: Apache-2.0
#include "app_changes.h"

#include <stdio.h>
#include <string.h>

#include "cli/operations/up/revisions.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* A repeated field of App, and the field that identifies its items. */
struct kind {
    const char *noun, *field, *key;
    bool is_content;
};

static const struct kind kinds[] = {
    {"network", "networks", "key", false},
    {"volume", "volumes", "key", false},
    {"secret", "secrets", "name", true},
    {"config", "configs", "name", true},
    {"credentials for", "logins", "registry", false},
};

/* NULL: past the last one. */
static const void *item_at(const Orlop__App *app, const struct kind *k, size_t i) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(app->base.descriptor, k->field);
    size_t n = *(const size_t *) ((uintptr_t) app + f->quantifier_offset);
    return i < n ? (*(ProtobufCMessage ***) ((uintptr_t) app + f->offset))[i] : NULL;
}

static const char *name_of(const ProtobufCMessage *item, const struct kind *k) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(item->descriptor, k->key);
    return *(char **) ((uintptr_t) item + f->offset);
}

static const void *find_item(const Orlop__App *app, const struct kind *k, const char *name) {
    const ProtobufCMessage *item;
    for (size_t i = 0; (item = item_at(app, k, i)); i++)
        if (str_eq(name_of(item, k), name)) return item;
    return NULL;
}

static void add_change(struct buf *out, const struct kind *k, const ProtobufCMessage *item,
                       const char *change) {
    buf_printf(out, "%s%s %s %s", out->len ? ", " : "", k->noun, name_of(item, k), change);
}

void app_changes_describe(const Orlop__App *before, const Orlop__App *after, struct buf *out) {
    for (const struct kind *k = kinds; k < kinds + array_len(kinds); k++) {
        const ProtobufCMessage *item;
        for (size_t i = 0; (item = item_at(after, k, i)); i++) {
            const ProtobufCMessage *old = find_item(before, k, name_of(item, k));
            if (!old || !revisions_equal(old, item))
                add_change(out, k, item, old ? "changed" : "new");
        }
        for (size_t i = 0; (item = item_at(before, k, i)); i++)
            if (!find_item(after, k, name_of(item, k))) add_change(out, k, item, "removed");
    }
}

void app_changes_warn(const Orlop__App *before, const Orlop__App *after) {
    if (!before || !after) return;
    for (const struct kind *k = kinds; k < kinds + array_len(kinds); k++) {
        const Orlop__Content *item;
        for (size_t i = 0; k->is_content && (item = item_at(after, k, i)); i++) {
            const Orlop__Content *old = find_item(before, k, item->name);
            if (old && !revisions_equal(&old->base, &item->base))
                fprintf(stderr,
                        "orlop: warning: the rollback restores an earlier value of %s %s; if that "
                        "value is no longer valid, deploy the current one with 'orlop up'\n",
                        k->noun, item->name);
        }
    }
}

const Orlop__App *app_changes_fetch(struct client *c, char *app, uint64_t revision,
                                    struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    void *response;
    q.app = app;
    q.revision = revision;
    int r = client_try(c, ORLOP__METHOD__APP_SPEC, &q.base, &orlop__app_spec_answer__descriptor, a,
                       &response, NULL);
    return r < 0 ? NULL : ((const Orlop__AppSpecAnswer *) response)->app;
}
