// SPDX-License-Identifier: Apache-2.0
#include "event.h"

#include "cli/cli.h"
#include "cli/duration.h"
#include "cli/link/container.h"
#include "runtime/base/mem.h"

enum { KILLED = 9 };

static const struct kind {
    const char *kind, *action;
    const char *then; /* when nobody killed it */
} kinds[] = {
    {"task.created", "create", NULL},
    {"task.running", "start", NULL},
    {"task.paused", "pause", NULL},
    {"task.unpaused", "unpause", NULL},
    {"task.healthy", "health_status: healthy", NULL},
    {"task.unhealthy", "health_status: unhealthy", NULL},
    {"task.oom", "oom", NULL},
    {"task.restarted", "restart", NULL},
    {"task.stop", "kill", NULL},
    {"task.complete", "die", NULL},
    {"task.failed", "die", NULL},
    {"task.shutdown", "die", "stop"},
    {"task.orphaned", "die", NULL},
    {"task.deleted", "destroy", NULL},
};

static void set_number(json_t *to, const char *key, int n) {
    ensure(json_object_set_new(to, key, json_sprintf("%d", n)) == 0);
}

static json_t *event(const Orlop__Event *e, const char *action) {
    char stamp[DURATION_STAMP_MAX];
    json_t *more = need(json_object());
    duration_stamp(e->time_unix_ms * 1000000, stamp);
    if (str_eq(action, "die") && e->exited) set_number(more, "exitCode", e->exit_code);
    ensure(json_object_set_new(more, "image", json_string(e->image)) == 0);
    ensure(json_object_set_new(more, "name", json_string(e->name)) == 0);
    if (str_eq(action, "kill") && e->signal) set_number(more, "signal", e->signal);
    return need(json_pack("{s:s, s:o, s:s, s:s, s:s, s:s}", "action", action, "attributes", more,
                          "id", container_id(e->container, e->task), "service", e->service, "time",
                          stamp, "type", "container"));
}

json_t *docker_events(const Orlop__Event *e) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < array_len(kinds); i++) {
        const struct kind *k = &kinds[i];
        if (!str_eq(k->kind, e->kind)) continue;
        ensure(json_array_append_new(list, event(e, k->action)) == 0);
        if (k->then && e->signal != KILLED)
            ensure(json_array_append_new(list, event(e, k->then)) == 0);
    }
    return list;
}

static const char *member(const json_t *event, const char *name) {
    return json_string_value(json_object_get(event, name));
}

void docker_event_line(const json_t *event, struct buf *out) {
    const char *stamp = member(event, "time"), *between = "", *key;
    json_t *more = json_object_get(event, "attributes"), *value;
    buf_printf(out, "%.10s %.15s container %s %s (", stamp, stamp + 11, member(event, "action"),
               member(event, "id"));
    json_object_foreach(more, key, value) {
        buf_printf(out, "%s%s=%s", between, key, json_string_value(value));
        between = ", ";
    }
    buf_putc(out, ')');
}

json_t *docker_event_message(json_t *event, const Orlop__Event *e) {
    const char *action = member(event, "action"), *id = member(event, "id");
    json_t *more = need(json_copy(json_object_get(event, "attributes")));
    ensure(json_object_set_new(more, "com.docker.compose.project", json_string(e->app)) == 0);
    ensure(json_object_set_new(more, "com.docker.compose.service", json_string(e->service)) == 0);
    return need(json_pack("{s:s, s:s, s:s, s:s, s:s, s:{s:s, s:o}, s:s, s:I, s:I}", "status",
                          action, "id", id, "from", e->image, "Type", "container", "Action", action,
                          "Actor", "ID", id, "Attributes", more, "scope", "local", "time",
                          (json_int_t) (e->time_unix_ms / 1000), "timeNano",
                          (json_int_t) e->time_unix_ms * 1000000));
}

json_t *docker_network_message(const Orlop__Event *e) {
    bool made = str_eq(e->kind, "network.created");
    if (!made && !str_eq(e->kind, "network.removed")) return NULL;
    return need(json_pack("{s:s, s:s, s:{s:s, s:{s:s, s:s}}, s:s, s:I, s:I}", "Type", "network",
                          "Action", made ? "create" : "destroy", "Actor", "ID", e->name,
                          "Attributes", "name", e->name, "type", "overlay", "scope", "local",
                          "time", (json_int_t) (e->time_unix_ms / 1000), "timeNano",
                          (json_int_t) e->time_unix_ms * 1000000));
}
