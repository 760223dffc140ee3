// SPDX-License-Identifier: Apache-2.0
#include "agent/images/redact.h"

#include <string.h>

#include "runtime/image/json.h"

static bool redact_arguments(json_t *words, size_t from) {
    bool ok = true;
    for (size_t i = from; ok && i < json_array_size(words); i++)
        ok = json_array_set_new(words, i, json_string("")) == 0;
    return ok;
}

static bool redact_env_values(json_t *env) {
    bool ok = true;
    for (size_t i = 0; ok && i < json_array_size(env); i++) {
        const char *text = json_string_value(json_array_get(env, i));
        const char *equals = text ? strchr(text, '=') : NULL;
        if (equals)
            ok = json_array_set_new(env, i, json_stringn(text, (size_t) (equals + 1 - text))) == 0;
    }
    return ok;
}

char *redact_image_config(const char *config_json) {
    auto_json json_t *doc = NULL;
    if (image__json_load(config_json, strlen(config_json), "config", &doc, NULL) < 0) return NULL;
    json_t *config = json_object_get(doc, "config"), *history = json_object_get(doc, "history");
    /* json_object_del fails only if the key is absent. */
    (void) json_object_del(doc, "container_config");
    (void) json_object_del(doc, "moby.buildkit.buildinfo.v1"); /* a build's arguments */
    (void) json_object_del(config, "OnBuild");
    for (size_t i = 0; i < json_array_size(history); i++)
        (void) json_object_del(json_array_get(history, i), "created_by");
    bool ok = redact_env_values(json_object_get(config, "Env")) &&
              redact_arguments(json_object_get(config, "Entrypoint"), 1) &&
              redact_arguments(json_object_get(config, "Cmd"), 0) &&
              redact_arguments(json_object_get(json_object_get(config, "Healthcheck"), "Test"), 1);
    return ok ? image__json_text(doc) : NULL;
}
