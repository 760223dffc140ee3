// SPDX-License-Identifier: Apache-2.0
/* Only listed fields are recorded, so a new field with a secret stays out of the log. */
#include "audit_target.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "build.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/role.h"
#include "proto/identity/token.h"
#include "proto/model/tenant.h"
#include "scheduler/features/sandboxes/run.h"

enum { VALUE_MAX = 100, ITEMS_MAX = 4 };

static const char recorded[] =
    " accept action address all allow_build app approve backup code compare config content create "
    "code_only dry_run force from_app id lost redeploy ref settings silence "
    "mode name names network networks node only path privileged registry remove replicas role "
    "service services set signal slot snapshot subject task to undo verb vips volumes wanted "
    "webhook write allow apps claim disable issuer provider ";

struct writer {
    const struct state *state;
    const char *tenant;
    char *text;
    size_t len;
};

static void put_char(struct writer *w, char c) {
    if (w->len < AUDIT_TARGET_MAX - 1) w->text[w->len++] = c;
}

static void put_text(struct writer *w, const char *text) {
    for (; *text; text++) put_char(w, *text);
}

/* A value has no blanks, so it cannot pose as further fields. */
static void put_field(struct writer *w, const char *key, const char *value) {
    size_t i = 0;
    if (!*value) return;
    if (w->len) put_char(w, ' ');
    put_text(w, key);
    put_char(w, '=');
    for (; value[i] && i < VALUE_MAX; i++)
        put_char(w, (char) (value[i] > ' ' && value[i] <= '~' ? value[i] : '?'));
    if (value[i]) put_text(w, "...");
}

static void put_string(struct writer *w, const char *key, const char *value) {
    char name[STATE_NAME_MAX];
    const struct task *t =
        str_eq(key, "task") || str_eq(key, "names") ? state_task(w->state, value) : NULL;
    size_t n = strlen(w->tenant);
    if (n && str_starts(value, w->tenant) && value[n] == '@') value += n + 1;
    if (t)
        put_field(w, "container", state_task_name(t, name));
    else if (!strstr(value, "://")) /* a URL may contain a password */
        put_field(w, key, value);
}

/* LIFE_STOP becomes "stop". */
static void put_enum(struct writer *w, const ProtobufCFieldDescriptor *f, int number) {
    const ProtobufCEnumValue *v = protobuf_c_enum_descriptor_get_value(f->descriptor, number);
    char word[32];
    if (!v) return;
    const char *prefix_end = strchr(v->name, '_');
    snprintf(word, sizeof word, "%s", prefix_end ? prefix_end + 1 : v->name);
    for (char *c = word; *c; c++) *c = (char) tolower((unsigned char) *c);
    put_field(w, f->name, word);
}

/* Zero is the default of an option, and is omitted, except as a number of replicas. */
static void put_number(struct writer *w, const char *key, uint64_t n) {
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, n);
    if (n || str_eq(key, "replicas")) put_field(w, key, text);
}

static void put_message(struct writer *w, const ProtobufCMessage *m);

static void put_value(struct writer *w, const ProtobufCFieldDescriptor *f, const void *at) {
    if (f->type == PROTOBUF_C_TYPE_STRING) put_string(w, f->name, *(char *const *) at);
    if (f->type == PROTOBUF_C_TYPE_MESSAGE) put_message(w, *(ProtobufCMessage *const *) at);
    if (f->type == PROTOBUF_C_TYPE_ENUM) put_enum(w, f, *(const int *) at);
    if (f->type == PROTOBUF_C_TYPE_BOOL && *(const protobuf_c_boolean *) at)
        put_field(w, f->name, "true");
    if (f->type == PROTOBUF_C_TYPE_UINT32 || f->type == PROTOBUF_C_TYPE_INT32)
        put_number(w, f->name, *(const uint32_t *) at);
    if (f->type == PROTOBUF_C_TYPE_UINT64) put_number(w, f->name, *(const uint64_t *) at);
}

static void put_list(struct writer *w, const ProtobufCFieldDescriptor *f, void *const *items,
                     size_t n) {
    if (f->type != PROTOBUF_C_TYPE_STRING && f->type != PROTOBUF_C_TYPE_MESSAGE) return;
    for (size_t i = 0; i < n && i < ITEMS_MAX; i++) put_value(w, f, &items[i]);
    if (n > ITEMS_MAX) put_number(w, "more", n - ITEMS_MAX);
}

static bool is_recorded(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f) {
    char word[64];
    snprintf(word, sizeof word, " %s ", f->name);
    if (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) return false;
    if (m->descriptor == &orlop__tenant__descriptor) return !str_eq(f->name, "id_range");
    if (str_eq(f->name, "key")) return m->descriptor == &orlop__key_value__descriptor;
    return strstr(recorded, word) != NULL;
}

static void put_fields(struct writer *w, const ProtobufCMessage *m, bool lists) {
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        const void *at = (const char *) m + f->offset,
                   *count = (const char *) m + f->quantifier_offset;
        if (lists != (f->label == PROTOBUF_C_LABEL_REPEATED) || !is_recorded(m, f)) continue;
        if (lists)
            put_list(w, f, *(void *const *const *) at, *(const size_t *) count);
        else
            put_value(w, f, at);
    }
}

/* With a tenant, the requested role is the one within that tenant. */
static void put_token_request_fields(struct writer *w, const Orlop__TokenCreateRequest *r) {
    char id[TOKEN_ID_MAX];
    enum role granted = role_in_tenant(role_of_name(r->role));
    put_field(w, "role", *r->tenant ? role_name(granted) : r->role);
    put_enum(w, protobuf_c_message_descriptor_get_field_by_name(r->base.descriptor, "kind"),
             (int) r->kind);
    put_field(w, "user", r->user);
    put_field(w, "app", r->deploy_app);
    for (size_t i = 0; i < r->n_apps && i < 3; i++) put_field(w, "app", r->apps[i]);
    put_field(w, "build", r->build ? "true" : "");
    if (r->hash.len == TOKEN_HASH_LEN) put_field(w, "id", token_id(r->hash.data, id));
}

/* The whole ID of a sandbox opens its ports. A request without an ID of its own gets a random one later. */
static void put_sandbox_creation_fields(struct writer *w, const Orlop__SandboxCreateRequest *r) {
    char id[SANDBOX_ID_LEN + 1] = "";
    if (r->request && r->request->client.len) run_make_id(r->request, id);
    id[SANDBOX_SHORT_ID_LEN] = '\0';
    put_field(w, "id", id);
    put_field(w, "template", r->template_);
}

/* Lists come last, so that a long one cannot push the other fields out. */
static void put_message(struct writer *w, const ProtobufCMessage *m) {
    if (m && m->descriptor == &orlop__app__descriptor) {
        put_string(w, "app", ((const Orlop__App *) (const void *) m)->name);
    } else if (m && m->descriptor == &orlop__token_create_request__descriptor) {
        put_token_request_fields(w, (const void *) m);
    } else if (m && m->descriptor == &orlop__sandbox_create_request__descriptor) {
        put_sandbox_creation_fields(w, (const void *) m);
    } else if (m && m->descriptor == &orlop__build_node__descriptor) {
        put_string(w, "node", ((const Orlop__BuildNode *) (const void *) m)->name);
    } else if (m) {
        put_fields(w, m, false);
        put_fields(w, m, true);
    }
}

void audit_target(const struct state *s, const char *tenant, const ProtobufCMessage *req,
                  char ret[static AUDIT_TARGET_MAX]) {
    struct writer w = {.state = s, .tenant = tenant, .text = ret};
    put_message(&w, req);
    if (!w.len)
        put_text(&w, req->descriptor == &orlop__image_import_request__descriptor ? "archive"
                                                                                 : "cluster");
    if (w.len == AUDIT_TARGET_MAX - 1) memset(ret + w.len - 3, '.', 3);
    ret[w.len] = 0;
}
