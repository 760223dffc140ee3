// SPDX-License-Identifier: Apache-2.0
#include "service_diff.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"

static void append(char *list, const char *kind, const char *name) {
    size_t n = strlen(list);
    snprintf(list + n, SERVICE_DIFF_MAX - n, "%s%s%s", n ? ", " : "", kind, name);
}

/* Compares shallow copies whose descriptor has only FIELD. */
static bool same_field(const Orlop__Service *a, const Orlop__Service *b,
                       const ProtobufCFieldDescriptor *field) {
    ProtobufCMessageDescriptor one = orlop__service__descriptor;
    one.fields = field;
    one.n_fields = 1;
    Orlop__Service x = *a, y = *b;
    x.base = y.base = (ProtobufCMessage){.descriptor = &one};
    return revisions_messages_equal(&x.base, &y.base);
}

/* Adjacent fields of one setting get the same name. */
static const char *field_to_setting_name(const char *field) {
    if (str_starts(field, "has_")) field += strlen("has_");
    if (str_eq(field, "image_digest")) return "image";
    if (str_eq(field, "oom_score_adj_is_zero")) return "oom_score_adj";
    if (str_eq(field, "never_pull")) return "pull_policy";
    if (str_eq(field, "start_needs_lease") || str_eq(field, "lease_extra_ms")) return "standby";
    if (str_starts(field, "stop_grace")) return "stop_grace_period";
    return str_eq(field, "mounts") ? "volumes" : field;
}

static void diff_fields(const Orlop__Service *a, const Orlop__Service *b, char *list) {
    const char *last = "";
    for (unsigned i = 0; i < orlop__service__descriptor.n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &orlop__service__descriptor.fields[i];
        const char *name = field_to_setting_name(field->name);
        if (str_eq(name, "replicas") || str_eq(name, "origin")) continue;
        if (str_eq(name, last) || same_field(a, b, field)) continue;
        append(list, "", name);
        last = name;
    }
}

bool service_diff(const Orlop__App *before, const Orlop__App *after, const char *service,
                  char ret[static SERVICE_DIFF_MAX]) {
    const Orlop__Service *old = revisions_find_service(before, service),
                         *s = revisions_find_service(after, service);
    *ret = 0;
    if (!old || !s) return false;

    Orlop__Service x = *old, y = *s; /* shallow */
    if (revisions_same_files(before, old, after, s)) {
        x.n_secrets = x.n_configs = y.n_secrets = y.n_configs = 0;
        old = &x;
        s = &y;
    }

    if (!revisions_messages_equal(&old->base, &s->base)) diff_fields(old, s, ret);
    for (size_t i = 0; i < s->n_networks; i++)
        if (revisions_resource_changed(before, after, "network", s->networks[i]->network))
            append(ret, "network ", s->networks[i]->network);
    for (size_t i = 0; i < s->n_mounts; i++)
        if (revisions_resource_changed(before, after, "volume", s->mounts[i]->source))
            append(ret, "volume ", s->mounts[i]->source);
    for (size_t i = 0; i < s->n_secrets; i++)
        if (revisions_resource_changed(before, after, "secret", s->secrets[i]->source))
            append(ret, "secret ", s->secrets[i]->source);
    for (size_t i = 0; i < s->n_configs; i++)
        if (revisions_resource_changed(before, after, "config", s->configs[i]->source))
            append(ret, "config ", s->configs[i]->source);
    return *ret != 0;
}
