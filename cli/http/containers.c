// SPDX-License-Identifier: Apache-2.0
/* Containers, as lists and `inspect` have them. What is theirs stands in several places: the containers themselves, the
 * networks and volumes, and the manifest of each app. */
#include <stdio.h>
#include <stdlib.h>

#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/listed.h"
#include "cli/screen/render.h"
#include "docker.h"
#include "draining.h"
#include "dump.h"
#include "proto/value.h"
#include "runtime/base/map.h"
#include "runtime/base/mem.h"

enum { IMAGES_KEPT = 64 };

struct look {
    const Orlop__TaskListAnswer *tasks;
    const Orlop__TaskInspectAnswer *one;
    const Orlop__NetworkListAnswer *networks;
    const Orlop__VolumeListAnswer *volumes;
    struct docker_index index; /* of lists */
    struct map specs;          /* app -> const Orlop__AppSpecAnswer ** */
    json_t *filters;
    uint32_t limit;                                 /* 0: all */
    bool ended;                                     /* those too */
    const Orlop__TaskInspectAnswer *before, *since; /* of the filters */
    const Orlop__ImageInfo *image;                  /* of the filter `ancestor`, or of the one */
    struct err no_image;
    bool sizes;
    const Orlop__TaskUsageAnswer *usage;
    const Orlop__ImageListAnswer *images;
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
                                  .n_networks = l->networks->n_networks,
                                  .api = true};
}

/* --- sizes ------------------------------------------------------------------------------------- */

static void ask_sizes(struct call *c, struct look *l, Orlop__TaskInfo *const *tasks, size_t n) {
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    Orlop__Empty all = ORLOP__EMPTY__INIT;
    q.tasks = need(arena_alloc(&c->arena, (n + 1) * sizeof *q.tasks));
    for (size_t i = 0; i < n; i++)
        if (render_is_now(tasks[i])) q.tasks[q.n_tasks++] = tasks[i]->task;
    q.sizes = true;
    if (!q.n_tasks) return;
    call_ask(c, ORLOP__METHOD__TASK_USAGE, &q.base, &orlop__task_usage_answer__descriptor,
             &l->usage);
    call_ask(c, ORLOP__METHOD__IMAGE_LIST, &all.base, &orlop__image_list_answer__descriptor,
             &l->images);
}

static void add_sizes(json_t *to, const struct look *l, const Orlop__TaskInfo *t) {
    uint64_t own = 0, image = 0;
    if (!l->usage) return;
    for (size_t i = 0; i < l->usage->n_tasks; i++)
        if (str_eq(l->usage->tasks[i]->task, t->task)) own = l->usage->tasks[i]->root_bytes;
    for (size_t i = 0; i < l->images->n_images; i++)
        if (str_eq(l->images->images[i]->digest, t->image_digest))
            image = l->images->images[i]->size_bytes;
    create_set(to, "SizeRw", json_integer((json_int_t) own));
    image += own;
    create_set(to, "SizeRootFs", json_integer((json_int_t) image));
}

/* --- a list ------------------------------------------------------------------------------------ */

static const char known[] = ",ancestor,before,exited,expose,health,id,is-task,label,name,network,"
                            "publish,since,status,volume,";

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
        if (route_allows(filters, "network", name) ||
            route_allows_beginning(filters, "network", shape_text(each, "NetworkID")))
            return true;
    }
    return !json_object_get(filters, "network");
}

/* TEXT: "80", "80/udp", "8000-8080/tcp" */
static bool is_port(const char *text, json_int_t port, const char *protocol) {
    char first[8], last[8];
    uint32_t from, to;
    const char *slash = strchr(text, '/');
    int n = sscanf(text, "%7[0-9]-%7[0-9]", first, last);
    return n > 0 && str_to_u32(first, UINT16_MAX, &from) == 0 &&
           str_to_u32(n > 1 ? last : first, UINT16_MAX, &to) == 0 && port >= from && port <= to &&
           str_eq(protocol, slash ? slash + 1 : "tcp");
}

static bool has_port(const json_t *wanted, const json_t *ports, const char *member) {
    json_t *text, *port;
    size_t i, k;
    json_array_foreach(wanted, i, text) {
        json_array_foreach(ports, k, port) {
            if (is_port(json_string_value(text), shape_integer(port, member),
                        shape_text(port, "Type")))
                return true;
        }
    }
    return !wanted;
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
    if ((l->before && docker_created_ms(t) >= docker_created_ms(l->before->info)) ||
        (l->since && docker_created_ms(t) <= docker_created_ms(l->since->info)))
        return false;
    return route_allows(f, "status", state) && route_allows(f, "health", health_of(t)) &&
           (route_allows_image(f, "ancestor", t->image) ||
            route_allows(f, "ancestor", t->image_digest) ||
            (l->image && str_eq(l->image->digest, t->image_digest)));
}

/* What can only be said of the object itself. */
static bool is_shown(const json_t *f, const json_t *j) {
    const char *id = json_string_value(json_object_get(j, "Id"));
    const char *name = json_string_value(json_array_get(json_object_get(j, "Names"), 0));
    return route_allows_labels(f, json_object_get(j, "Labels")) && is_name_meant(f, name) &&
           has_port(json_object_get(f, "publish"), json_object_get(j, "Ports"), "PublicPort") &&
           has_port(json_object_get(f, "expose"), json_object_get(j, "Ports"), "PrivatePort") &&
           route_allows_flag(
               f, "is-task",
               json_object_get(json_object_get(j, "Labels"), "com.docker.swarm.task.id")) &&
           route_allows_beginning(f, "id", id) && has_mount(f, json_object_get(j, "Mounts")) &&
           has_network(f, json_object_get(json_object_get(j, "NetworkSettings"), "Networks"));
}

/* The newest first. */
static int by_age(const void *a, const void *b) {
    const Orlop__TaskInfo *const *x = a, *const *y = b;
    int64_t d = docker_created_ms(*y) - docker_created_ms(*x);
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
        add_sizes(one, l, t);
        if (list) {
            ensure(json_array_append(list, one) == 0);
        } else if (is_shown(l->filters, one)) {
            if (n++) (void) buf_putc(&text, ',');
            dump_json(one, &text);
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
    if (l->sizes) ask_sizes(c, l, l->tasks->tasks, l->tasks->n_tasks);
    call_then(c, answer_list);
}

static void ask_list(struct call *c, struct look *l) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    q.all = true;
    call_ask(c, ORLOP__METHOD__TASK_LIST, &q.base, &orlop__task_list_answer__descriptor, &l->tasks);
    ask_around(c, l);
    call_then(c, ask_specs);
}

void docker_gather_containers(struct call *c, bool sizes,
                              void (*then)(struct call *c, json_t *list,
                                           const Orlop__VolumeListAnswer *volumes)) {
    struct look *l = begin(c);
    l->ended = true;
    l->sizes = sizes;
    l->then = then;
    ask_list(c, l);
}

static void ask_container(struct call *c, const char *name, const Orlop__TaskInspectAnswer **ret) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = call_text(c, name + (*name == '/'));
    q.any_beginning = true;
    call_ask(c, ORLOP__METHOD__TASK_INSPECT, &q.base, &orlop__task_inspect_answer__descriptor, ret);
}

static void ask_image(struct call *c, struct look *l, const char *name) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = call_text(c, name);
    call_try(c, ORLOP__METHOD__IMAGE_INSPECT, &q.base, &orlop__image_info__descriptor, &l->image,
             &l->no_image);
}

/* Older clients have `before` and `since` in the query. */
static void ask_named(struct call *c, struct look *l) {
    const char *before = route_first(l->filters, "before"),
               *since = route_first(l->filters, "since"),
               *image = route_first(l->filters, "ancestor");
    if (!before) before = http_query(c->http, "before");
    if (!since) since = http_query(c->http, "since");
    if (!str_empty(before)) ask_container(c, before, &l->before);
    if (!str_empty(since)) ask_container(c, since, &l->since);
    if (image) ask_image(c, l, image);
}

/* False: it is answered. */
static bool check_states(struct call *c, const json_t *filters) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(filters, "status"), i, each) {
        if (value_has_word("created,restarting,running,removing,paused,exited,dead",
                           json_string_value(each)))
            continue;
        call_refuse(c, 400, "invalid filter 'status=%.64s'", json_string_value(each));
        return false;
    }
    return true;
}

void docker_list_containers(struct call *c) {
    struct look *l = begin(c);
    const char *limit = http_query(c->http, "limit");
    l->filters = call_filters(c, known);
    if (!l->filters || !check_states(c, l->filters)) return;
    if (limit && !str_eq(limit, "-1") && str_to_u32(limit, INT32_MAX, &l->limit) < 0) {
        call_refuse(c, 400, "invalid limit '%s'", limit);
        return;
    }
    l->ended = route_flag(http_query(c->http, "all"), false) || l->limit ||
               json_object_get(l->filters, "status") || json_object_get(l->filters, "exited");
    l->sizes = route_flag(http_query(c->http, "size"), false);
    ask_named(c, l);
    ask_list(c, l);
}

/* --- one --------------------------------------------------------------------------------------- */

void docker_find_container(struct call *c, const Orlop__TaskInspectAnswer **ret) {
    c->kind = "container";
    ask_container(c, c->name, ret);
}

/* What a digest means never changes, and a node would have to be asked for it at each look. */
static void keep_image(struct orlop *o, const char *digest, const Orlop__ImageInfo *m) {
    json_t *document = json_loads(m->config_json, 0, NULL),
           *config = json_object_get(document, "config");
    if (!o->images) o->images = need(json_object());
    if (json_object_size(o->images) >= IMAGES_KEPT) json_object_clear(o->images);
    if (config) create_set(o->images, digest, json_incref(config));
    json_decref(document);
}

static void answer_one(struct call *c) {
    const struct look *l = c->data;
    const Orlop__TaskInfo *t = l->one->info;
    struct docker_around x = around(l, t->app);
    if (l->image) keep_image(c->orlop, t->image_digest, l->image);
    json_t *j =
        docker_whole_container(l->one, &x, json_object_get(c->orlop->images, t->image_digest));
    add_sizes(j, l, t);
    if (c->orlop->of_service) draining_show(t, j);
    call_answer(c, 200, j);
}

static void ask_its_spec(struct call *c) {
    struct look *l = c->data;
    Orlop__TaskInfo *t = l->one->info;
    ask_spec(c, l, t->app);
    if (!json_object_get(c->orlop->images, t->image_digest)) ask_image(c, l, t->image_digest);
    if (route_flag(http_query(c->http, "size"), false)) ask_sizes(c, l, &t, 1);
    call_then(c, answer_one);
}

void docker_inspect_container(struct call *c) {
    struct look *l = begin(c);
    docker_find_container(c, &l->one);
    ask_around(c, l);
    call_then(c, ask_its_spec);
}
