// SPDX-License-Identifier: Apache-2.0
#include "consequence.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { TEXT_MAX = 640, OBJECT_MAX = 256 };

const char *const consequence_kind_names[] = {
    [CONSEQUENCE_DATA_LOSS] = "data-loss",
    [CONSEQUENCE_SECOND_WRITER] = "second-writer",
    [CONSEQUENCE_OLD_CREDENTIAL] = "old-credential",
    [CONSEQUENCE_WIDER_ACCESS] = "wider-access",
    [CONSEQUENCE_OLD_SOFTWARE] = "old-software",
    [CONSEQUENCE_OTHER_PROJECT] = "other-project",
    [CONSEQUENCE_STARTS_STOPPED] = "starts-stopped",
    [CONSEQUENCE_DOWNTIME] = "downtime",
    [CONSEQUENCE_NOTICE] = "notice",
};

static bool has_item(const struct consequences *list, const char *kind, const char *object,
                     const char *text) {
    for (size_t i = 0; i < list->n; i++) {
        const Orlop__Consequence *m = list->v[i];
        if (m->kind == kind && str_eq(m->object, object) && str_eq(m->text, text)) return true;
    }
    return false;
}

/* Names come from manifests, and truncation may split a character. */
static const char *copy_printable(struct arena *a, const char *text, size_t max) {
    char *copy = arena_strndup(a, text, strnlen(text, max));
    if (copy) str_make_printable(copy, "");
    return copy;
}

void consequence_add(struct consequences *list, enum consequence_kind kind, const char *object,
                     const char *remedy, const char *fmt, ...) {
    const size_t capacity = CONSEQUENCES_MAX + array_len(consequence_kind_names);
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");

    if (list->n >= CONSEQUENCES_MAX) {
        snprintf(text, sizeof text, "there are more consequences of this kind than can be listed");
        object = "*";
        remedy = NULL;
    }
    if (list->n == capacity || has_item(list, consequence_kind_names[kind], object, text)) return;

    if (!list->v) list->v = arena_alloc(list->arena, capacity * sizeof *list->v);
    Orlop__Consequence *m = pb_new(list->arena, consequence);
    if (!list->v || !m) return;
    m->kind = consequence_kind_names[kind];
    m->object = copy_printable(list->arena, object, OBJECT_MAX);
    m->text = arena_strdup(list->arena, text);
    m->remedy = copy_printable(list->arena, remedy ? remedy : "", TEXT_MAX);
    m->refused = kind < CONSEQUENCE_HARMFUL_KINDS;
    if (m->object && m->text && m->remedy) list->v[list->n++] = m;
}

void consequences_allow(struct consequences *list, const char *allow) {
    for (size_t i = 0; i < list->n; i++) {
        Orlop__Consequence *m = list->v[i];
        if (!str_starts(allow, m->kind)) continue;
        const char *rest = allow + strlen(m->kind);
        if (!*rest || (*rest == ':' && str_eq(rest + 1, m->object))) m->refused = false;
    }
}

void consequences_allow_all(struct consequences *list) {
    for (size_t i = 0; i < list->n; i++) list->v[i]->refused = false;
}

const Orlop__Consequence *consequences_find_refused(Orlop__Consequence *const *v, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (v[i]->refused) return v[i];
    return NULL;
}

int consent_check_allow(const char *allow, struct err *why) {
    char kinds[ERR_TEXT_MAX];
    if (strchr(allow, ','))
        return err_say(why, -EINVAL, "cannot allow '%.60s': give each KIND:OBJECT separately",
                       allow);
    for (size_t i = 0; i < CONSEQUENCE_HARMFUL_KINDS; i++) {
        if (!str_starts(allow, consequence_kind_names[i])) continue;
        const char *rest = allow + strlen(consequence_kind_names[i]);
        if (!*rest || (*rest == ':' && rest[1])) return 0;
    }
    str_join(consequence_kind_names, CONSEQUENCE_HARMFUL_KINDS, kinds, sizeof kinds);
    return err_say(why, -EINVAL, "cannot allow '%.60s': use KIND:OBJECT, with one of the kinds %s",
                   allow, kinds);
}

Orlop__Consent *consent_to_everything(void) {
    static Orlop__Consent all = {.base = PROTOBUF_C_MESSAGE_INIT(&orlop__consent__descriptor),
                                 .n_allow = CONSEQUENCE_HARMFUL_KINDS,
                                 .allow = (const char **) (uintptr_t) consequence_kind_names,
                                 .plan = ""};
    return &all;
}

Orlop__Consent **consent_field(const ProtobufCMessage *request) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "consent");
    return f ? (Orlop__Consent **) ((uintptr_t) request + f->offset) : NULL;
}
