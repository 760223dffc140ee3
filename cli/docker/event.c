// SPDX-License-Identifier: Apache-2.0
#include "event.h"

#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "create_parts.h"
#include "labels.h"
#include "network.h"
#include "proto/base/mem.h"

enum { KILLED = 9, LABELS_BYTES = 4 << 10 };

static const char *container_id(const Orlop__Event *e) {
    return str_empty(e->container) ? e->task : e->container;
}

static const struct kind {
    const char *kind, *action;
    const char *then; /* a second action, unless the signal was SIGKILL */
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
    create_set(to, key, json_sprintf("%d", n));
}

static json_t *event(const Orlop__Event *e, const char *action) {
    char stamp[DURATION_STAMP_MAX];
    json_t *more = need(json_object());
    duration_stamp(e->time_unix_ms * 1000000, stamp);
    if (str_eq(action, "die") && e->exited) set_number(more, "exitCode", e->exit_code);
    create_set(more, "image", json_string(e->image));
    create_set(more, "name", json_string(e->name));
    if (str_eq(action, "kill") && e->signal) set_number(more, "signal", e->signal);
    return need(json_pack("{s:s, s:o, s:s, s:s, s:s, s:s}", "action", action, "attributes", more,
                          "id", container_id(e), "service", e->service, "time", stamp, "type",
                          "container"));
}

json_t *docker_compose_events(const Orlop__Event *e) {
    json_t *list = need(json_array());
    for (size_t i = 0; !e->inner && i < array_len(kinds); i++) {
        const struct kind *k = &kinds[i];
        if (!str_eq(k->kind, e->kind)) continue;
        create_push(list, event(e, k->action));
        if (k->then && e->signal != KILLED) create_push(list, event(e, k->then));
    }
    return list;
}

static const char *string_member(const json_t *event, const char *name) {
    return json_string_value(json_object_get(event, name));
}

void docker_event_format_line(const json_t *event, struct buf *out) {
    const char *stamp = string_member(event, "time"), *between = "", *key;
    json_t *more = json_object_get(event, "attributes"), *value;
    buf_printf(out, "%.10s %.15s container %s %s (", stamp, stamp + 11,
               string_member(event, "action"), string_member(event, "id"));
    json_object_foreach(more, key, value) {
        buf_printf(out, "%s%s=%s", between, key, json_string_value(value));
        between = ", ";
    }
    buf_putc(out, ')');
}

/* --- Docker's API ------------------------------------------------------------------------------ */

/* Takes ownership of MORE. */
static json_t *build_api_event_at(int64_t unix_ns, const char *type, const char *action,
                                  const char *id, json_t *more) {
    const char *image = schema_text(more, "image");
    json_t *m =
        need(json_pack("{s:s, s:s, s:{s:s, s:o}, s:s, s:I, s:I}", "Type", type, "Action", action,
                       "Actor", "ID", id, "Attributes", more, "scope", "local", "time",
                       (json_int_t) (unix_ns / 1000000000), "timeNano", (json_int_t) unix_ns));
    if (!str_eq(type, "container") && !str_eq(type, "image")) return m;
    create_set(m, "status", json_string(action)); /* legacy fields from before API 1.22 */
    create_set(m, "id", json_string(id));
    if (*image) create_set(m, "from", json_string(image));
    return m;
}

static json_t *build_api_event(const Orlop__Event *e, const char *type, const char *action,
                               const char *id, json_t *more) {
    return build_api_event_at(e->time_unix_ms * 1000000, type, action, id, more);
}

json_t *docker_event_actor(const Orlop__TaskInfo *t) {
    json_t *more = docker_labels(t), *value;
    const char *key;
    size_t bytes = 0;
    void *next;
    json_object_foreach_safe(more, next, key, value) {
        size_t n = strlen(key) + json_string_length(value);
        if (bytes + n > LABELS_BYTES)
            (void) json_object_del(more, key);
        else
            bytes += n;
    }
    create_set(more, "image", json_string(t->image));
    create_set(more, "name", json_string(t->name));
    return need(json_pack("{s:s, s:o}", "ID", t->container, "Attributes", more));
}

json_t *docker_actor_message(const json_t *actor, const char *action, json_t *more,
                             int64_t unix_ns) {
    if (!more) more = need(json_object());
    ensure(json_object_update_missing(more, json_object_get(actor, "Attributes")) == 0);
    return build_api_event_at(unix_ns, "container", action, schema_text(actor, "ID"), more);
}

static json_t *labels_of(const Orlop__Event *e) {
    json_t *labels = need(json_object());
    const char *at = (const char *) e->labels.data, *end;
    for (size_t left = e->labels.len; left && (end = memchr(at, 0, left)); at = end + 1) {
        size_t n = strcspn(at, "=");
        left -= (size_t) (end + 1 - at);
        if (at[n]) (void) json_object_setn_new(labels, at, n, json_string(at + n + 1));
    }
    if (e->by_itself) return labels;
    create_set(labels, "com.docker.compose.project", json_string(e->app));
    create_set(labels, "com.docker.compose.service", json_string(e->service));
    create_set(labels, "com.docker.compose.oneoff", json_string("False"));
    return labels;
}

json_t *docker_container_message(const Orlop__Event *e, const char *action) {
    json_t *one = event(e, action), *more = labels_of(e);
    ensure(json_object_update(more, json_object_get(one, "attributes")) == 0);
    json_decref(one);
    return build_api_event(e, "container", action, container_id(e), more);
}

static json_t *network_message(const Orlop__Event *e, const char *action, const char *name) {
    char id[DOCKER_ID_MAX];
    json_t *more = need(json_pack("{s:s, s:s}", "name", name, "type", "bridge"));
    if (*e->container) create_set(more, "container", json_string(e->container));
    return build_api_event(e, "network", action, docker_id_from_hash(name, id), more);
}

static void add_network_events(json_t *list, const Orlop__Event *e, const char *action) {
    auto_free char *all = need(mem_strdup(e->networks));
    for (char *rest = all, *name; (name = strsep(&rest, ","));)
        if (*name && str_is_utf8(name, strlen(name)))
            create_push(list, network_message(e, action, name));
}

static void add_container_events(json_t *list, const Orlop__Event *e) {
    json_t *all = docker_compose_events(e), *each;
    size_t i;
    json_array_foreach(all, i, each) {
        const char *action = string_member(each, "action");
        /* `die` was already sent for task.failed. */
        if (str_eq(action, "restart") && e->exit_code) continue;
        if (str_eq(action, "restart")) action = "die"; /* by the restart policy; `start` follows */
        if (str_eq(action, "start")) add_network_events(list, e, "connect");
        if (str_eq(action, "die")) add_network_events(list, e, "disconnect");
        create_push(list, docker_container_message(e, action));
    }
    json_decref(all);
}

/* Converts a `task.told` event, whose text describes a change to the container. */
static void add_change_events(json_t *list, const Orlop__Event *e) {
    static const char joins[] = "connected to ", leaves[] = "disconnected from ";
    if (str_eq(e->text, "renamed")) create_push(list, docker_container_message(e, "rename"));
    if (str_eq(e->text, "updated")) create_push(list, docker_container_message(e, "update"));
    if (str_starts(e->text, joins))
        create_push(list, network_message(e, "connect", e->text + strlen(joins)));
    if (str_starts(e->text, leaves))
        create_push(list, network_message(e, "disconnect", e->text + strlen(leaves)));
}

json_t *docker_event_messages(const Orlop__Event *e) {
    static const char *const others[][3] = {
        {"network.created", "network", "create"}, {"network.removed", "network", "destroy"},
        {"volume.created", "volume", "create"},   {"volume.removed", "volume", "destroy"},
        {"image.pulled", "image", "pull"},        {"image.imported", "image", "load"},
        {"image.tagged", "image", "tag"},         {"image.untagged", "image", "untag"},
        {"image.deleted", "image", "delete"}};
    json_t *list = need(json_array());
    add_container_events(list, e);
    if (str_eq(e->kind, "task.told")) add_change_events(list, e);
    for (size_t i = 0; i < array_len(others); i++) {
        const char *type = others[i][1], *action = others[i][2];
        if (!str_eq(e->kind, others[i][0]) || !str_is_utf8(e->name, strlen(e->name))) continue;
        if (str_eq(type, "network"))
            create_push(list, network_message(e, action, e->name));
        else if (str_eq(type, "volume"))
            create_push(list, build_api_event(e, type, action, e->name,
                                              json_pack("{s:s}", "driver", "local")));
        else /* an image event, whose text is the digest */
            create_push(list,
                        build_api_event(e, type, action,
                                        str_starts(e->text, "sha256:") && !str_eq(action, "pull")
                                            ? e->text
                                            : e->name,
                                        json_pack("{s:s}", "name", e->name)));
    }
    return list;
}
