// SPDX-License-Identifier: Apache-2.0
/* Clients compare a service's spec with what they sent, so the label SWARM_MADE keeps the fields that the manifest
 * normalizes. Viewers can read the label, so it excludes variables and arguments. */
#include "cli/core/cli.h"
#include "create_parts.h"
#include "proto/base/mem.h"
#include "service.h"

static const char *const members[] = {"TaskTemplate.ContainerSpec.Image",
                                      "TaskTemplate.ContainerSpec.Secrets",
                                      "TaskTemplate.ContainerSpec.Configs",
                                      "TaskTemplate.ContainerSpec.Privileges.SELinuxContext",
                                      "TaskTemplate.Resources.Limits.NanoCPUs",
                                      "TaskTemplate.Resources.Reservations.NanoCPUs",
                                      "TaskTemplate.Resources.Reservations.GenericResources",
                                      "TaskTemplate.RestartPolicy.Delay",
                                      "TaskTemplate.RestartPolicy.MaxAttempts",
                                      "TaskTemplate.RestartPolicy.Window",
                                      "TaskTemplate.Placement",
                                      "UpdateConfig.Delay",
                                      "UpdateConfig.Monitor",
                                      "RollbackConfig.Delay",
                                      "RollbackConfig.Monitor",
                                      "Networks"};

json_t *swarm_json_get_path(const json_t *from, const char *path) {
    size_t n = strcspn(path, ".");
    json_t *v = json_object_getn(from, path, n);
    return v && path[n] ? swarm_json_get_path(v, path + n + 1) : v;
}

void swarm_json_set_path(json_t *to, const char *path, json_t *value) {
    size_t n = strcspn(path, ".");
    if (!path[n]) {
        create_set(to, path, value);
        return;
    }
    if (!json_is_object(json_object_getn(to, path, n)))
        ensure(json_object_setn_new(to, path, n, json_object()) == 0);
    swarm_json_set_path(json_object_getn(to, path, n), path + n + 1, value);
}

static const Orlop__KeyValue *find_sent_fields_label(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_service_labels; i++)
        if (str_eq(s->service_labels[i]->key, SWARM_MADE)) return s->service_labels[i];
    return NULL;
}

void swarm_store_sent_fields(Orlop__App *app, const json_t *spec, struct arena *a) {
    Orlop__Service *s = app->services[0];
    create_add_label(s, SWARM_MADE, "", a);
    json_auto_t *shown = swarm_render_spec(app, s), *kept = need(json_object());
    for (size_t i = 0; i < array_len(members); i++) {
        json_t *sent = swarm_json_get_path(spec, members[i]);
        if ((json_is_integer(sent) || !create_is_empty_value(sent)) &&
            !json_equal(sent, swarm_json_get_path(shown, members[i])))
            swarm_json_set_path(kept, members[i], json_incref(sent));
    }
    auto_free char *text = need(json_dumps(kept, JSON_COMPACT | JSON_SORT_KEYS));
    s->service_labels[s->n_service_labels - 1]->value = need(arena_strdup(a, text));
}

/* Validates the label, because a Compose file can also set it. */
void swarm_restore_sent_fields(json_t *spec, const Orlop__Service *s) {
    const Orlop__KeyValue *label = find_sent_fields_label(s);
    json_auto_t *text = label ? json_loads(label->value, 0, NULL) : NULL,
                *kept = text ? schema_validate(text, swarm_service_schema, NULL) : NULL;
    for (size_t i = 0; kept && i < array_len(members); i++) {
        json_t *sent = swarm_json_get_path(kept, members[i]);
        if (sent) swarm_json_set_path(spec, members[i], json_incref(sent));
    }
}
