// SPDX-License-Identifier: Apache-2.0
/* Clients compare what `inspect` says with what they have sent, and make a container anew where it differs. */
#include "cli/cli.h"
#include "create.h"
#include "create_parts.h"
#include "runtime/base/mem.h"

const char *const docker_sent_members[] = {
    "Binds",      "Mounts",       "Tmpfs",      "VolumesFrom", "Links",       "NanoCpus",
    "CpuQuota",   "CpuPeriod",    "CapAdd",     "CapDrop",     "SecurityOpt", "GroupAdd",
    "ExtraHosts", "PortBindings", "StorageOpt", "LogConfig",   NULL};

static Orlop__KeyValue *find(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_annotations; i++)
        if (str_eq(s->annotations[i]->key, DOCKER_MADE)) return s->annotations[i];
    return NULL;
}

/* A Compose file may have written it, too. */
json_t *docker_sent(const Orlop__Service *s) {
    const Orlop__KeyValue *kept = find(s);
    json_t *host = kept ? json_loads(kept->value, 0, NULL) : NULL,
           *body = host ? need(json_pack("{s:o}", "HostConfig", host)) : NULL,
           *read = body ? shape_read(body, create_shape, NULL) : NULL,
           *ret = json_incref(json_object_get(read, "HostConfig"));
    json_decref(read);
    json_decref(body);
    return ret;
}

/* Without what who may only look must not see. */
static json_t *to_keep(const json_t *host) {
    json_t *kept = need(json_object()), *each;
    size_t i;
    for (const char *const *key = docker_sent_members; *key; key++)
        if (!create_is_default(json_object_get(host, *key)))
            create_set(kept, *key, json_deep_copy(json_object_get(host, *key)));
    json_array_foreach(json_object_get(kept, "Mounts"), i, each) {
        (void) json_object_del(
            json_object_get(json_object_get(each, "VolumeOptions"), "DriverConfig"), "Options");
    }
    json_t *log = json_object_get(kept, "LogConfig");
    if (log && !*shape_text(log, "Type")) create_set(log, "Type", json_string("json-file"));
    if (log && !json_object_get(log, "Config")) create_set(log, "Config", json_object());
    return kept;
}

void docker_keep_sent(Orlop__Service *s, const json_t *host, struct arena *a) {
    json_t *kept = to_keep(host);
    auto_free char *text = need(json_dumps(kept, JSON_COMPACT));
    Orlop__KeyValue *before = find(s);
    if (before)
        before->value = need(arena_strdup(a, text));
    else
        create_add_pair(&s->annotations, &s->n_annotations, DOCKER_MADE, text, a);
    json_decref(kept);
}
