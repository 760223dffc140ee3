// SPDX-License-Identifier: Apache-2.0
/* Containers, as lists and `inspect` have them. What is theirs stands in several places: the containers themselves, the
 * networks and volumes, and the manifest of each app. */
#include <stdio.h>
#include <stdlib.h>

#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/listed.h"
#include "cli/screen/render.h"
#include "docker.h"
#include "draining.h"
#include "runtime/base/map.h"
#include "runtime/base/mem.h"

struct look {
    const Orlop__TaskListAnswer *tasks;
    const Orlop__TaskInspectAnswer *one;
    const Orlop__NetworkListAnswer *networks;
    const Orlop__VolumeListAnswer *volumes;
    struct docker_index index; /* of lists */
    struct map specs;          /* app -> const Orlop__AppSpecAnswer ** */
    json_t *filters;
    uint32_t limit; /* 0: all */
    bool ended;     /* those too */
    void (*then)(struct call *c, json_t *list, const Orlop__VolumeListAnswer *volumes);
};

static void fini(struct call *c) {
    struct look *l = c->data;
    map_fini(&l->specs);
    docker_index_fini(&l->index);
    json_decref(l->filters);
}

static struct look *begin(struct call *c) {
    struct look *l = need(arena_alloc(&c->arena, sizeof *l));
    c->data = l;
    c->fini = fini;
    return l;
}

static void ask_around(struct call *c, struct look *l) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__NetworkListRequest all = ORLOP__NETWORK_LIST_REQUEST__INIT;
    call_ask(c, ORLOP__METHOD__NETWORK_LIST, &all.base, &orlop__network_list_answer__descriptor,
             &l->networks);
    call_ask(c, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
             &l->volumes);
}

static void ask_spec(struct call *c, struct look *l, char *app) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    if (map_get(&l->specs, app)) return;
    void **at = need(arena_alloc(&c->arena, sizeof *at));
    ensure(map_set(&l->specs, app, at) == 0);
    q.app = app;
    call_ask_if(c, ORLOP__METHOD__APP_SPEC, &q.base, &orlop__app_spec_answer__descriptor, at);
}

static struct docker_around around(const struct look *l, const char *app) {
    const Orlop__AppSpecAnswer *const *spec = map_get(&l->specs, app);
    return (struct docker_around){.app = spec && *spec ? (*spec)->app : NULL,
                                  .volumes = l->volumes,
                                  .index = l->index.subnets ? &l->index : NULL,
                                  .networks = l->networks->networks,
                                  .n_networks = l->networks->n_networks};
}

/* --- a list ------------------------------------------------------------------------------------ */

static const char known[] = ",ancestor,exited,health,id,label,name,network,status,volume,";

static bool is_name_meant(const json_t *filters, const char *name) {
    return route_allows_part(filters, "name", name) || route_allows_part(filters, "name", name + 1);
}

static bool has_mount(const json_t *filters, const json_t *mounts) {
    json_t *each;
    size_t i;
    json_array_foreach(mounts, i, each) {
        const char *name = json_string_value(json_object_get(each, "Name"));
        if (route_allows(filters, "volume", name ? name : "") ||
            route_allows(filters, "volume",
                         json_string_value(json_object_get(each, "Destination"))))
            return true;
    }
    return !json_object_get(filters, "volume");
}

static bool has_network(const json_t *filters, json_t *networks) {
    const char *name;
    json_t *each;
    json_object_foreach(networks, name, each) {
        if (route_allows(filters, "network", name)) return true;
    }
    return !json_object_get(filters, "network");
}

/* What Docker calls a container without a check. */
static const char *health_of(const Orlop__TaskInfo *t) {
    const char *word = render_task_health(t);
    return *word ? word : "none";
}

static bool is_meant(const struct look *l, const Orlop__TaskInfo *t) {
    const json_t *f = l->filters;
    const char *state = render_container_state(t);
    char code[16];
    snprintf(code, sizeof code, "%d", t->status ? t->status->exit_code : 0);
    if (!render_is_now(t)) return false;
    if (!l->ended && !str_eq(state, "running") && !str_eq(state, "paused") &&
        !str_eq(state, "restarting"))
        return false;
    if (json_object_get(f, "exited") &&
        !(str_eq(state, "exited") && route_allows(f, "exited", code)))
        return false;
    return route_allows(f, "status", state) && route_allows(f, "health", health_of(t)) &&
           (route_allows_image(f, "ancestor", t->image) ||
            route_allows(f, "ancestor", t->image_digest));
}

/* What can only be said of the object itself. */
static bool is_shown(const json_t *f, const json_t *j) {
    const char *id = json_string_value(json_object_get(j, "Id"));
    const char *name = json_string_value(json_array_get(json_object_get(j, "Names"), 0));
    return route_allows_labels(f, json_object_get(j, "Labels")) && is_name_meant(f, name) &&
           route_allows_part(f, "id", id) && has_mount(f, json_object_get(j, "Mounts")) &&
           has_network(f, json_object_get(json_object_get(j, "NetworkSettings"), "Networks"));
}

/* The newest first. */
static int by_age(const void *a, const void *b) {
    const Orlop__TaskInfo *const *x = a, *const *y = b;
    int64_t d = (*y)->created_unix_ms - (*x)->created_unix_ms;
    return d ? (d > 0 ? 1 : -1) : strverscmp((*x)->name, (*y)->name);
}

/* Each is written and freed before the next is made: all of ten thousand at once take ten times their text. */
static void answer_list(struct call *c) {
    struct look *l = c->data;
    json_t *list = l->then ? need(json_array()) : NULL;
    struct buf text;
    size_t n = 0;
    buf_init(&text, HTTP_ANSWER_MAX);
    (void) buf_putc(&text, '[');
    docker_index_init(&l->index, l->networks, l->volumes);
    for (size_t i = 0; i < l->tasks->n_tasks && (!l->limit || n < l->limit); i++) {
        const Orlop__TaskInfo *t = l->tasks->tasks[i];
        if (!is_meant(l, t)) continue;
        struct docker_around x = around(l, t->app);
        json_t *one = docker_listed_container(t, &x);
        if (list) {
            ensure(json_array_append(list, one) == 0);
        } else if (is_shown(l->filters, one)) {
            if (n++) (void) buf_putc(&text, ',');
            call_write_json(one, &text);
        }
        json_decref(one);
    }
    if (!list) {
        (void) buf_puts(&text, "]\n");
        http_answer(c->http, 200, "application/json", &text);
        return;
    }
    buf_fini(&text);
    fini(c);
    c->fini = NULL;
    l->then(c, list, l->volumes);
}

static void ask_specs(struct call *c) {
    struct look *l = c->data;
    if (l->tasks->n_tasks) qsort(l->tasks->tasks, l->tasks->n_tasks, sizeof(void *), by_age);
    for (size_t i = 0; i < l->tasks->n_tasks; i++)
        if (is_meant(l, l->tasks->tasks[i])) ask_spec(c, l, l->tasks->tasks[i]->app);
    call_then(c, answer_list);
}

static void ask_list(struct call *c, struct look *l) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    q.all = true;
    call_ask(c, ORLOP__METHOD__TASK_LIST, &q.base, &orlop__task_list_answer__descriptor, &l->tasks);
    ask_around(c, l);
    call_then(c, ask_specs);
}

void docker_gather_containers(struct call *c,
                              void (*then)(struct call *c, json_t *list,
                                           const Orlop__VolumeListAnswer *volumes)) {
    struct look *l = begin(c);
    l->ended = true;
    l->then = then;
    ask_list(c, l);
}

void docker_list_containers(struct call *c) {
    struct look *l = begin(c);
    const char *limit = http_query(c->http, "limit");
    l->filters = call_filters(c, known);
    if (!l->filters) return;
    if (limit && !str_eq(limit, "-1") && str_to_u32(limit, INT32_MAX, &l->limit) < 0) {
        call_refuse(c, 400, "invalid limit '%s'", limit);
        return;
    }
    l->ended = route_flag(http_query(c->http, "all"), false) || l->limit ||
               json_object_get(l->filters, "status") || json_object_get(l->filters, "exited");
    ask_list(c, l);
}

/* --- one --------------------------------------------------------------------------------------- */

void docker_find_container(struct call *c, const Orlop__TaskInspectAnswer **ret) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    c->kind = "container";
    q.task = c->name + (c->name[0] == '/');
    call_ask(c, ORLOP__METHOD__TASK_INSPECT, &q.base, &orlop__task_inspect_answer__descriptor, ret);
}

static void answer_one(struct call *c) {
    const struct look *l = c->data;
    struct docker_around x = around(l, l->one->info->app);
    json_t *j = docker_container(l->one, &x);
    if (c->orlop->of_service) draining_show(l->one->info, j);
    call_answer(c, 200, j);
}

static void ask_its_spec(struct call *c) {
    struct look *l = c->data;
    ask_spec(c, l, l->one->info->app);
    call_then(c, answer_one);
}

void docker_inspect_container(struct call *c) {
    struct look *l = begin(c);
    docker_find_container(c, &l->one);
    ask_around(c, l);
    call_then(c, ask_its_spec);
}
