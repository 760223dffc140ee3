// SPDX-License-Identifier: Apache-2.0
/* Keeps original request values: clients recreate a container if `inspect` differs from what they sent. */
#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "fields.h"
#include "proto/base/mem.h"

static Orlop__KeyValue *find_annotation(const Orlop__Service *s, const char *key) {
    for (size_t i = 0; i < s->n_annotations; i++)
        if (str_eq(s->annotations[i]->key, key)) return s->annotations[i];
    return NULL;
}

json_t *docker_get_json_annotation(const Orlop__Service *s, const char *key) {
    const Orlop__KeyValue *kept = find_annotation(s, key);
    return kept ? json_loads(kept->value, JSON_DECODE_ANY, NULL) : NULL;
}

static void set_annotation(Orlop__Service *s, const char *key, json_t *value, struct arena *a) {
    auto_free char *text = need(json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY));
    Orlop__KeyValue *before = find_annotation(s, key);
    if (before)
        before->value = need(arena_strdup(a, text));
    else
        create_add_pair(&s->annotations, &s->n_annotations, key, text, a);
    json_decref(value);
}

void docker_set_json_annotation(Orlop__Service *s, const char *key, json_t *value,
                                struct arena *a) {
    if (find_annotation(s, key) || !create_is_empty_value(need(value)))
        set_annotation(s, key, value, a);
    else
        json_decref(value);
}

void docker_store_driver_opts(Orlop__Service *s, const char *network, const json_t *endpoint,
                              struct arena *a) {
    json_t *all = docker_get_json_annotation(s, DOCKER_NOTE_OPTIONS),
           *options = json_object_get(endpoint, "DriverOpts");
    if (!json_is_object(all)) {
        json_decref(all);
        all = need(json_object());
    }
    if (json_object_size(options))
        create_set(all, network, json_incref(options));
    else
        (void) json_object_del(all, network);
    docker_set_json_annotation(s, DOCKER_NOTE_OPTIONS, all, a);
}

/* Validates the annotation, because a Compose file can also set it. */
json_t *docker_load_sent_host_config(const Orlop__Service *s) {
    json_t *host = docker_get_json_annotation(s, DOCKER_MADE),
           *body = host ? need(json_pack("{s:o}", "HostConfig", host)) : NULL,
           *read = body ? schema_validate(body, create_schema, NULL) : NULL,
           *ret = json_incref(json_object_get(read, "HostConfig"));
    json_decref(read);
    json_decref(body);
    return ret;
}

/* Omits volume driver options, which may hold credentials that viewers must not see. */
static json_t *fields_to_store(const json_t *host) {
    json_t *kept = need(json_object()), *each;
    size_t i;
    for (const struct container_field *f = container_fields; f->name; f++)
        if (f->flags & F_SENT && !create_is_empty_value(json_object_get(host, f->name)))
            create_set(kept, f->name, json_deep_copy(json_object_get(host, f->name)));
    json_array_foreach(json_object_get(kept, "Mounts"), i, each) {
        (void) json_object_del(
            json_object_get(json_object_get(each, "VolumeOptions"), "DriverConfig"), "Options");
    }
    if (str_eq(schema_text(kept, "IpcMode"), "private")) (void) json_object_del(kept, "IpcMode");
    json_t *log = json_object_get(kept, "LogConfig");
    if (log && !*schema_text(log, "Type")) create_set(log, "Type", json_string("json-file"));
    if (log && !json_object_get(log, "Config")) create_set(log, "Config", json_object());
    return kept;
}

void docker_store_sent_host_config(Orlop__Service *s, const json_t *host, struct arena *a) {
    set_annotation(s, DOCKER_MADE, fields_to_store(host), a);
}
