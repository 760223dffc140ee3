// SPDX-License-Identifier: Apache-2.0
#include "row.h"

#include <string.h>

#include "cli/core/cli.h"
#include "cli/output/render.h"
#include "create_parts.h"
#include "inspect.h"
#include "proto/base/mem.h"

enum { COMMAND_SHOWN = 20, ID_SHOWN = 12 };

/* --- what render_task does not have ---------------------------------------------------------- */

static const Orlop__Service *find_service(const Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return app->services[i];
    return NULL;
}

static const char *network_name(const Orlop__App *app, const char *key) {
    for (size_t i = 0; i < app->n_networks; i++)
        if (str_eq(app->networks[i]->key, key)) return app->networks[i]->name;
    return key;
}

static const char *volume_name(const Orlop__App *app, const char *key) {
    for (size_t i = 0; i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key)) return app->volumes[i]->name;
    return key;
}

static void add_networks_and_mounts(json_t *row, const Orlop__App *app, const Orlop__Service *s) {
    json_t *networks = need(json_array()), *mounts = need(json_array());
    json_int_t volumes = 0;
    for (size_t i = 0; i < s->n_networks; i++)
        create_push(networks, json_string(network_name(app, s->networks[i]->network)));
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        bool volume = m->kind == ORLOP__MOUNT__KIND__VOLUME;
        volumes += volume;
        if (str_empty(m->source)) continue;
        create_push(mounts, json_string(volume ? volume_name(app, m->source) : m->source));
    }
    create_set(row, "networks", networks);
    create_set(row, "mounts", mounts);
    create_set(row, "volumes", json_integer(volumes));
}

json_t *docker_container_row(const Orlop__TaskInfo *t, const Orlop__App *app) {
    json_t *row = render_task(t);
    const Orlop__Service *s = app ? find_service(app, t->service) : NULL;
    if (s) add_networks_and_mounts(row, app, s);
    return row;
}

/* --- column formatters ----------------------------------------------------------------------- */

static json_t *command(json_t *value, const struct field_of *of) {
    const char *words = json_string_value(value);
    size_t n = 0, shown = 0;
    if (str_empty(words)) return need(json_string(""));
    while (words[n] && (of->whole || shown < COMMAND_SHOWN))
        shown += ((unsigned char) words[n++] & 0xc0) != 0x80;
    bool cut = words[n] != 0;
    while (cut && n && ((unsigned char) words[--n] & 0xc0) == 0x80) {
    }
    return need(json_sprintf("\"%.*s%s\"", (int) n, words, cut ? "\u2026" : ""));
}

static json_t *id(json_t *value, const struct field_of *of) {
    const char *digits = json_string_value(value);
    return of->whole ? json_incref(value) : need(json_sprintf("%.*s", ID_SHOWN, digits));
}

static const char *row_string(const struct field_of *of, const char *key) {
    const char *text = json_string_value(json_object_get(of->row, key));
    return text ? text : "";
}

static json_t *labels_as_object(json_t *value, const struct field_of *of) {
    json_t *all = need(json_copy(value));
    docker_add_compose_labels(all, row_string(of, "app"), row_string(of, "service"),
                              (unsigned) json_integer_value(json_object_get(of->row, "slot")));
    return all;
}

static json_t *labels_as_text(json_t *value, const struct field_of *of) {
    json_t *all = labels_as_object(value, of), *text = rows_format_key_value_pairs(all, of);
    json_decref(all);
    return text;
}

static bool is_running(const struct field_of *of) {
    return str_eq(json_string_value(json_object_get(of->row, "state")), "running");
}

/* Only running containers show ports, because nothing listens on a stopped container's ports. */
static json_t *ports(json_t *value, const struct field_of *of) {
    return is_running(of) ? json_incref(value) : need(json_string(""));
}

static json_t *publishers(json_t *value, const struct field_of *of) {
    return is_running(of) && json_array_size(value) ? json_incref(value) : need(json_null());
}

static json_t *exit_code(json_t *value, const struct field_of *of) {
    bool lost = json_is_null(value) && str_eq(schema_text(of->row, "container_state"), "exited");
    return need(json_integer(lost ? DOCKER_EXIT_LOST : json_integer_value(value)));
}

static json_t *join_with_commas(json_t *value, const struct field_of *) {
    json_t *each, *text = need(json_string(""));
    size_t i;
    json_array_foreach(value, i, each) {
        json_t *more = need(
            json_sprintf("%s%s%s", json_string_value(text), i ? "," : "", json_string_value(each)));
        json_decref(text);
        text = more;
    }
    return text;
}

static json_t *count(json_t *value, const struct field_of *) {
    return need(json_sprintf("%d", (int) json_integer_value(value)));
}

static json_t *size(json_t *, const struct field_of *) {
    return need(json_string("0B")); /* Docker computes it only for `ps -s` */
}

const struct field docker_fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"Names", "name", NULL, COLUMN_NONE, NULL},
    {"ID", "id", id, COLUMN_NONE, "CONTAINER ID"},
    {"Task", "task", NULL, COLUMN_NONE, NULL},
    {"Image", "image", NULL, COLUMN, NULL},
    {"Command", "command", command, COLUMN, NULL},
    {"Project", "app", NULL, COLUMN_NONE, NULL},
    {"Service", "service", NULL, COLUMN, NULL},
    {"Node", "node", NULL, COLUMN_OF_SEVERAL, NULL},
    {"Revision", "revision", NULL, COLUMN_NONE, NULL},
    {"CreatedAt", "created_unix_ms", rows_time, COLUMN_NONE, NULL},
    {"RunningFor", "created_unix_ms", rows_age, COLUMN_NONE, "CREATED"},
    {"State", "container_state", NULL, COLUMN_NONE, NULL},
    {"Status", "status", NULL, COLUMN, NULL},
    {"Health", "health", NULL, COLUMN_NONE, NULL},
    {"ExitCode", "exit_code", exit_code, COLUMN_NONE, NULL},
    {"Ports", "ports", ports, COLUMN, NULL},
    {"Publishers", "publishers", publishers, COLUMN_NONE, NULL},
    {"Labels", "labels", labels_as_text, COLUMN_NONE, NULL},
    {"Label", "labels", labels_as_object, COLUMN_NONE, NULL},
    {"Networks", "networks", join_with_commas, COLUMN_NONE, NULL},
    {"Mounts", "mounts", join_with_commas, COLUMN_NONE, NULL},
    {"LocalVolumes", "volumes", count, COLUMN_NONE, NULL},
    {"Size", NULL, size, COLUMN_NONE, NULL},
    {0}};
