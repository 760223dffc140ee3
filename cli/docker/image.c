// SPDX-License-Identifier: Apache-2.0
#include "image.h"

#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "create_parts.h"
#include "inspect.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "schema.h"

int docker_image_check_config_size(const Orlop__ImageInfo *m, struct err *err) {
    size_t values = m->n_layers; /* an untrusted node may report more layers than the config has */
    bool quoted = false;
    for (const char *p = m->config_json; *p; p++) {
        if (*p == '"') quoted = !quoted;
        values += !quoted && (*p == '{' || *p == '[' || *p == ',');
        if (*p == '\\' && p[1]) p++;
    }
    if (values <= DOCKER_IMAGE_VALUES_MAX) return 0;
    return err_say(err, -EFBIG, "the image's config has more than %d values",
                   DOCKER_IMAGE_VALUES_MAX);
}

/* Copies FROM[NAME] to TO[KEY], or EMPTY if it is missing or null. Takes ownership of EMPTY. */
static void copy_or_default(json_t *to, const char *key, const json_t *from, const char *name,
                            json_t *empty) {
    json_t *value = json_object_get(from, name);
    create_set(to, key, value && !json_is_null(value) ? json_incref(value) : json_incref(empty));
    json_decref(empty);
}

/* Includes unset fields, as Docker does, because format templates refer to them. */
static json_t *config_of(const json_t *doc) {
    static const char *const texts[] = {"User", "WorkingDir", "StopSignal"},
                             *const others[] = {"Env",    "Cmd",     "Entrypoint", "ExposedPorts",
                                                "Labels", "Volumes", "Healthcheck"};
    const json_t *from = json_object_get(doc, "config");
    json_t *config = json_is_object(from) ? json_deep_copy(from) : json_object();
    need(config);
    for (size_t i = 0; i < array_len(texts); i++)
        copy_or_default(config, texts[i], from, texts[i], json_string(""));
    for (size_t i = 0; i < array_len(others); i++)
        copy_or_default(config, others[i], from, others[i], json_null());
    return config;
}

static json_t *tags_of(const Orlop__ImageInfo *m) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < m->n_names; i++) create_push(list, json_string(m->names[i]));
    return list;
}

/* "nginx@sha256:..." for each repository. */
static json_t *digests_of(const Orlop__ImageInfo *m) {
    json_t *list = need(json_array());
    struct map seen = {0}; /* an untrusted node may report very many names */
    for (size_t i = 0; i < m->n_names; i++) {
        const char *tag = strrchr(m->names[i], ':');
        int n = (int) (tag ? (size_t) (tag - m->names[i]) : strlen(m->names[i]));
        json_t *one = need(json_sprintf("%.*s@%s", n, m->names[i], m->digest));
        if (!map_get(&seen, json_string_value(one))) ensure(json_array_append(list, one) == 0);
        ensure(map_set(&seen, json_string_value(one), list) == 0);
        json_decref(one);
    }
    map_fini(&seen);
    return list;
}

json_t *docker_image_inspect(const Orlop__ImageInfo *m) {
    json_t *image = need(json_object()), *layers = need(json_array()),
           *doc = json_loads(m->config_json, 0, NULL);
    for (size_t i = 0; i < m->n_layers; i++) create_push(layers, json_string(m->layers[i]));
    create_set(image, "Id", json_string(m->digest));
    create_set(image, "RepoTags", tags_of(m));
    create_set(image, "RepoDigests", digests_of(m));
    copy_or_default(image, "Created", doc, "created", json_string(""));
    copy_or_default(image, "Author", doc, "author", json_string(""));
    create_set(image, "Architecture", json_string(m->arch));
    create_set(image, "Os", json_string(m->os));
    copy_or_default(image, "Variant", doc, "variant", json_string(""));
    create_set(image, "Size", json_integer((json_int_t) m->size_bytes));
    create_set(image, "Config", config_of(doc));
    create_set(image, "RootFS", json_pack("{s:s, s:o}", "Type", "layers", "Layers", layers));
    json_decref(doc);
    return image;
}

json_t *docker_image_inspect_full(const Orlop__ImageInfo *m) {
    json_t *image = docker_image_inspect(m), *doc = json_loads(m->config_json, 0, NULL),
           *steps = json_object_get(doc, "history");
    copy_or_default(image, "Comment", json_array_get(steps, json_array_size(steps) - 1), "comment",
                    json_string(""));
    copy_or_default(image, "Parent", doc, "parent", json_string(""));
    copy_or_default(image, "Container", doc, "container", json_string(""));
    if (json_object_get(doc, "container_config"))
        create_set(image, "ContainerConfig",
                   json_pack("{s:s}", "Image",
                             schema_text(json_object_get(doc, "container_config"), "Image")));
    docker_add_defaults(json_object_get(image, "Config"),
                        "{'AttachStdin': false, 'AttachStdout': false, 'AttachStderr': false, "
                        "'Tty': false, 'OpenStdin': false, 'StdinOnce': false, 'Hostname': '', "
                        "'Domainname': '', 'Image': '', 'OnBuild': null}");
    create_set(image, "DockerVersion", json_string(""));
    create_set(image, "VirtualSize", json_integer((json_int_t) m->size_bytes));
    create_set(image, "GraphDriver", json_pack("{s:s, s:n}", "Name", "overlay2", "Data"));
    create_set(image, "Metadata", json_pack("{s:s}", "LastTagTime", "0001-01-01T00:00:00Z"));
    json_decref(doc);
    return image;
}

json_t *docker_image_labels(const Orlop__ImageInfo *m) {
    json_t *labels = need(json_object());
    for (size_t i = 0; i < m->n_labels; i++) {
        const char *equals = strchr(m->labels[i], '=');
        auto_free char *key = need(mem_strndup(
            m->labels[i], equals ? (size_t) (equals - m->labels[i]) : strlen(m->labels[i])));
        create_set(labels, key, json_string(equals ? equals + 1 : ""));
    }
    return labels;
}

json_t *docker_image_list_entry(const Orlop__ImageInfo *m) {
    return need(json_pack("{s:s, s:s, s:o, s:o, s:I, s:I, s:i, s:i, s:o}", "Id", m->digest,
                          "ParentId", "", "RepoTags", tags_of(m), "RepoDigests", digests_of(m),
                          "Created", (json_int_t) (m->created_unix_ms / 1000), "Size",
                          (json_int_t) m->size_bytes, "SharedSize", -1, "Containers", -1, "Labels",
                          docker_image_labels(m)));
}

json_t *docker_images_with_disk_usage(const Orlop__ImageListAnswer *all,
                                      const Orlop__ImageUsageAnswer *usage, const json_t *users) {
    json_t *list = need(json_array());
    struct map by_digest = {0};
    for (size_t i = 0; i < usage->n_images; i++)
        ensure(map_set(&by_digest, usage->images[i]->digest, usage->images[i]) == 0);
    for (size_t i = 0; i < all->n_images; i++) {
        const Orlop__ImageInfo *m = all->images[i];
        const Orlop__ImageUsage *u = map_get(&by_digest, m->digest);
        json_t *j = docker_image_list_entry(m);
        create_set(j, "Containers", json_integer(schema_integer(users, m->digest)));
        uint64_t bytes = u ? u->own_bytes + u->shared_bytes : m->size_bytes;
        create_set(j, "Size", json_integer((json_int_t) bytes));
        if (u) create_set(j, "SharedSize", json_integer((json_int_t) u->shared_bytes));
        create_push(list, j);
    }
    map_fini(&by_digest);
    return list;
}

/* Returns the stored size of layer I, as counted in the image's size, or -1 if it is unknown. */
static json_int_t layer_size(const Orlop__ImageInfo *m, const json_t *manifest, size_t i) {
    const json_t *layer = json_array_get(json_object_get(manifest, "layers"), i);
    if (layer) return schema_integer(layer, "size");
    return m->n_layers == 1 ? (json_int_t) m->size_bytes : -1;
}

static json_t *render_history_entry(const Orlop__ImageInfo *m, const json_t *step, json_int_t size,
                                    bool last) {
    const char *created = schema_text(step, "created");
    int64_t ns = 0;
    if (!strchr(created, 'T') || duration_parse_time(created, 0, &ns) < 0)
        ns = m->created_unix_ms * 1000000;
    return need(json_pack("{s:s, s:I, s:s, s:o, s:I, s:s}", "Id", last ? m->digest : "<missing>",
                          "Created", (json_int_t) (ns / 1000000000), "CreatedBy",
                          schema_text(step, "created_by"), "Tags", last ? tags_of(m) : json_null(),
                          "Size", size, "Comment", schema_text(step, "comment")));
}

json_t *docker_image_history(const Orlop__ImageInfo *m) {
    json_t *doc = json_loads(m->config_json, 0, NULL), *steps = json_object_get(doc, "history"),
           *list = need(json_array());
    /* The history is optional. */
    size_t n = json_array_size(steps) ? json_array_size(steps) : m->n_layers;
    enum { MANIFEST_MAX = 128 << 10 }; /* bounds the parser's memory */
    json_auto_t *manifest =
        m->manifest.len <= MANIFEST_MAX
            ? json_loadb((const char *) m->manifest.data, m->manifest.len, 0, NULL)
            : NULL;
    for (size_t i = n, layer = m->n_layers; i-- > 0;) {
        const json_t *step = json_array_get(steps, i);
        bool empty = schema_flag(step, "empty_layer") || !layer;
        create_push(list, render_history_entry(
                              m, step, empty ? 0 : layer_size(m, manifest, --layer), i == n - 1));
    }
    json_decref(doc);
    return list;
}
