// SPDX-License-Identifier: Apache-2.0
/* Container list and inspect endpoints. They combine tasks, networks, volumes and app manifests. Lists are written
 * while the scheduler is still streaming. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "buildx.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "cli/docker/list_entry.h"
#include "cli/node/gateway/server/draining.h"
#include "docker.h"
#include "list_filter.h"
#include "proto/base/mem.h"
#include "proto/model/value.h"

enum { IMAGE_CACHE_MAX = 64 };

struct look {
    const Orlop__NetworkListAnswer *networks;
    const Orlop__VolumeListAnswer *volumes;
    const Orlop__TaskUsageAnswer *usage; /* NULL unless sizes were requested */
    const Orlop__ImageListAnswer *images;
    struct map roots, image_sizes; /* task ID -> uint64_t; image digest -> uint64_t */
    struct err no_image;
    /* For inspect. */
    const Orlop__TaskInspectAnswer *one;
    const Orlop__AppSpecAnswer *spec;
    const Orlop__ImageInfo *image;
    const Orlop__TaskUsageAnswer *health;
    struct err no_health;
    /* For lists. */
    const Orlop__TaskListAnswer *tasks; /* set if the list is not streamed */
    struct docker_index index;
    struct list_filter sieve;
    struct buf text;   /* output not yet sent to the client */
    uint32_t n, limit; /* entries so far; 0 for no limit */
    bool sizes;
    void (*then)(struct call *c, json_t *list, const Orlop__VolumeListAnswer *volumes);
};

static void fini(struct call *c) {
    struct look *l = c->data;
    docker_index_fini(&l->index);
    map_fini(&l->roots);
    map_fini(&l->image_sizes);
    json_decref(l->sieve.filters);
    buf_fini(&l->text);
}

static struct look *alloc_query_state(struct call *c) {
    struct look *l = need(arena_alloc(&c->arena, sizeof *l));
    c->data = l;
    c->fini = fini;
    return l;
}

static void request_networks_and_volumes(struct call *c, struct look *l) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    docker_fetch_networks(c, &l->networks);
    call_request(c, ORLOP__METHOD__VOLUME_LIST, &q, &l->volumes);
}

/* --- sizes ------------------------------------------------------------------------------------- */

static void request_sizes(struct call *c, struct look *l, Orlop__TaskInfo *const *tasks, size_t n) {
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    Orlop__ImageListRequest all = ORLOP__IMAGE_LIST_REQUEST__INIT;
    q.tasks = need(arena_alloc(&c->arena, (n + 1) * sizeof *q.tasks));
    for (; q.n_tasks < n; q.n_tasks++) q.tasks[q.n_tasks] = tasks[q.n_tasks]->task;
    q.sizes = true;
    if (!q.n_tasks) return;
    call_request(c, ORLOP__METHOD__TASK_USAGE, &q, &l->usage);
    call_request(c, ORLOP__METHOD__IMAGE_LIST, &all, &l->images);
}

enum { SIZE_UNKNOWN = -1 }; /* clients read an omitted size as 0 */

struct sizes {
    int64_t own, with_image;
};

/* An untrusted node can report 100,000 rows, so index them instead of searching per container. */
static void index_sizes(struct look *l) {
    if (!l->usage) return;
    for (size_t i = 0; i < l->usage->n_tasks; i++) {
        Orlop__TaskUsage *u = l->usage->tasks[i];
        if (u->own_kernel) continue; /* the node does not measure a micro-VM */
        ensure(map_set(&l->roots, u->task, &u->root_bytes) == 0);
    }
    for (size_t i = 0; i < l->images->n_images; i++) {
        Orlop__ImageInfo *m = l->images->images[i];
        ensure(map_set(&l->image_sizes, m->digest, &m->size_bytes) == 0);
    }
}

static int64_t lookup_size_or_unknown(const struct map *sizes, const char *key) {
    const uint64_t *bytes = map_get(sizes, key);
    return bytes && *bytes <= INT64_MAX / 2 ? (int64_t) *bytes : SIZE_UNKNOWN;
}

static struct sizes sizes_of(const struct look *l, const Orlop__TaskInfo *t) {
    int64_t own = lookup_size_or_unknown(&l->roots, t->task),
            image = lookup_size_or_unknown(&l->image_sizes, t->image_digest);
    if (!*t->node) own = 0; /* a container without a node has no files yet */
    return (struct sizes){own, own < 0 || image < 0 ? SIZE_UNKNOWN : own + image};
}

/* --- a list ------------------------------------------------------------------------------------ */

static const char known_filters[] =
    ",ancestor,before,exited,expose,health,id,is-task,label,name,network,"
    "publish,since,status,volume,";

static bool reached_list_limit(const struct look *l) {
    return l->limit && l->n == l->limit;
}

static void write_batch(struct look *l, const Orlop__TaskListAnswer *batch) {
    struct dump d = {.to = &l->text};
    for (size_t i = 0; i < batch->n_tasks && !reached_list_limit(l); i++) {
        const Orlop__TaskInfo *t = batch->tasks[i];
        if (!list_filter_matches(&l->sieve, t)) continue;
        dump_raw(&d, l->n++ ? ",{" : "{");
        docker_write_container_list_entry(&d, t, &l->index);
        if (l->usage) {
            struct sizes s = sizes_of(l, t);
            auto_free char *text = need(mem_printf(",\"SizeRw\":%lld,\"SizeRootFs\":%lld",
                                                   (long long) s.own, (long long) s.with_image));
            dump_raw(&d, text);
        }
        dump_raw(&d, "}");
    }
    dump_flush(&d);
}

static void flush_list(struct call *c) {
    struct look *l = c->data;
    if (!http_has_responded(c->http)) call_begin_streamed_response(c, "application/json");
    if (buf_error(&l->text)) http_abort_connection(c->http);
    http_write(c->http, l->text.data, l->text.len);
    buf_reset(&l->text);
}

static void end_list(struct call *c, const struct err *err) {
    struct look *l = c->data;
    (void) buf_puts(&l->text, "]\n");
    if (err->code) {
        call_fail(c, err);
    } else if (http_has_responded(c->http)) {
        flush_list(c);
        http_end(c->http);
    } else {
        http_respond(c->http, 200, "application/json", &l->text);
    }
}

/* A short list is buffered and sent with a Content-Length. A long one is streamed. */
static void on_task_batch(struct call *c, const uint8_t *body, size_t len) {
    struct look *l = c->data;
    struct err err = {0};
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__TaskListAnswer *batch =
        arena_unpack(&a, &orlop__task_list_answer__descriptor, body, len);
    if (batch)
        write_batch(l, batch);
    else
        (void) err_say(&err, -EBADMSG, "malformed response from the scheduler");
    arena_fini(&a);
    if (err.code || reached_list_limit(l)) {
        call_cancel_scheduler_stream(c);
        end_list(c, &err);
    } else if (l->text.len > CALL_AHEAD) {
        flush_list(c);
    }
}

static void pass_list_to_callback(struct call *c) {
    struct look *l = c->data;
    (void) buf_putc(&l->text, ']');
    json_t *list = json_loadb(l->text.data, l->text.len, 0, NULL);
    fini(c);
    c->fini = NULL;
    if (list)
        l->then(c, list, l->volumes);
    else
        call_refuse(c, 500, "too many containers to list");
}

static void write_buffered_list(struct call *c) {
    struct look *l = c->data;
    index_sizes(l);
    write_batch(l, l->tasks);
    if (l->then)
        pass_list_to_callback(c);
    else
        end_list(c, &(struct err){0});
}

static void request_list_sizes(struct call *c) {
    struct look *l = c->data;
    if (l->sizes) request_sizes(c, l, l->tasks->tasks, l->tasks->n_tasks);
    call_then(c, write_buffered_list);
}

static void request_tasks(struct call *c) {
    struct look *l = c->data;
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    q.containers = true;
    q.all = l->sieve.ended;
    docker_index_init(&l->index, l->networks, l->volumes);
    buf_init(&l->text, HTTP_RESPONSE_MAX);
    (void) buf_putc(&l->text, '[');
    if (!l->sizes && !l->then) {
        call_open_scheduler_stream(c, ORLOP__METHOD__TASK_LIST, &q.base, on_task_batch, end_list);
        return;
    }
    call_request(c, ORLOP__METHOD__TASK_LIST, &q, &l->tasks);
    call_then(c, request_list_sizes);
}

void docker_fetch_container_list(struct call *c, bool sizes,
                                 void (*then)(struct call *c, json_t *list,
                                              const Orlop__VolumeListAnswer *volumes)) {
    struct look *l = alloc_query_state(c);
    l->sieve.ended = true;
    l->sizes = sizes;
    l->then = then;
    request_networks_and_volumes(c, l);
    call_then(c, request_tasks);
}

static void request_container(struct call *c, const char *name,
                              const Orlop__TaskInspectAnswer **ret) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = call_strdup(c, name + (*name == '/'));
    q.any_beginning = true;
    call_request(c, ORLOP__METHOD__TASK_INSPECT, &q, ret);
}

static void request_image(struct call *c, const char *name, const Orlop__ImageInfo **ret) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = call_strdup(c, name);
    call_try(c, ORLOP__METHOD__IMAGE_INSPECT, &q, ret, &((struct look *) c->data)->no_image);
}

/* Older clients have `before` and `since` in the query. */
static void resolve_filter_references(struct call *c, struct list_filter *s) {
    const char *before = endpoint_first_filter_value(s->filters, "before"),
               *since = endpoint_first_filter_value(s->filters, "since"),
               *image = endpoint_first_filter_value(s->filters, "ancestor");
    if (!before) before = http_query(c->http, "before");
    if (!since) since = http_query(c->http, "since");
    if (!str_empty(before)) request_container(c, before, &s->before);
    if (!str_empty(since)) request_container(c, since, &s->since);
    if (image) request_image(c, image, &s->ancestor);
}

/* Returns false after sending an error response. */
static bool validate_status_filter(struct call *c, const json_t *filters) {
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
    struct look *l = alloc_query_state(c);
    const char *limit = http_query(c->http, "limit");
    json_t *f = l->sieve.filters = call_parse_filters(c, known_filters);
    if (!f || !validate_status_filter(c, f)) return;
    if (limit && !str_eq(limit, "-1") && str_to_u32(limit, INT32_MAX, &l->limit) < 0) {
        call_refuse(c, 400, "invalid limit '%s'", limit);
        return;
    }
    l->sieve.ended = endpoint_parse_bool(http_query(c->http, "all"), false) || l->limit ||
                     json_object_get(f, "status") || json_object_get(f, "exited");
    l->sizes = endpoint_parse_bool(http_query(c->http, "size"), false);
    resolve_filter_references(c, &l->sieve);
    request_networks_and_volumes(c, l);
    call_then(c, request_tasks);
}

/* --- inspect ----------------------------------------------------------------------------------- */

void docker_find_container(struct call *c, const Orlop__TaskInspectAnswer **ret) {
    c->kind = "container";
    request_container(c, c->name, ret);
}

/* A digest's config never changes, so caching it saves a request to a node per inspect. */
static void cache_image_config(struct orlop *o, const char *digest, const Orlop__ImageInfo *m) {
    json_t *document = json_loads(m->config_json, 0, NULL),
           *config = json_object_get(document, "config");
    if (!o->images) o->images = need(json_object());
    if (json_object_size(o->images) >= IMAGE_CACHE_MAX) json_object_clear(o->images);
    if (config) create_set(o->images, digest, json_incref(config));
    json_decref(document);
}

static void respond_container(struct call *c) {
    struct look *l = c->data;
    const Orlop__TaskInfo *t = l->one->info;
    const struct docker_related x = {.app = l->spec ? l->spec->app : NULL,
                                     .volumes = l->volumes,
                                     .networks = l->networks->networks,
                                     .n_networks = l->networks->n_networks,
                                     .health = l->health,
                                     .api = true};
    index_sizes(l);
    if (l->image) cache_image_config(c->orlop, t->image_digest, l->image);
    json_t *j =
        docker_container_full(l->one, &x, json_object_get(c->orlop->images, t->image_digest));
    if (l->usage) {
        struct sizes s = sizes_of(l, t);
        create_set(j, "SizeRw", json_integer((json_int_t) s.own));
        create_set(j, "SizeRootFs", json_integer((json_int_t) s.with_image));
    }
    create_set(j, "ExecIDs", docker_active_exec_ids(c->orlop, schema_text(j, "Id")));
    if (c->orlop->of_service) draining_override_health(t, j);
    call_respond(c, 200, j);
}

static void request_details(struct call *c) {
    struct look *l = c->data;
    Orlop__TaskInfo *t = l->one->info;
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = t->app;
    q.as_accepted = true;
    call_request_optional(c, ORLOP__METHOD__APP_SPEC, &q, &l->spec);
    if (!json_object_get(c->orlop->images, t->image_digest))
        request_image(c, t->image_digest, &l->image);
    if (endpoint_parse_bool(http_query(c->http, "size"), false)) request_sizes(c, l, &t, 1);
    Orlop__TaskUsageRequest log;
    if (docker_init_health_log_request(t, &log))
        call_try(c, ORLOP__METHOD__TASK_USAGE, &log, &l->health, &l->no_health);
    call_then(c, respond_container);
}

static void inspect_or_refuse_buildx(struct call *c) {
    if (((struct look *) c->data)->one)
        request_details(c);
    else
        buildx_refuse(c);
}

void docker_inspect_container(struct call *c) {
    struct look *l = alloc_query_state(c);
    bool buildx = buildx_is_default_builder(c->name, NULL);
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = c->name;
    if (buildx)
        call_request_optional(c, ORLOP__METHOD__TASK_INSPECT, &q, &l->one);
    else
        docker_find_container(c, &l->one);
    request_networks_and_volumes(c, l);
    call_then(c, buildx ? inspect_or_refuse_buildx : request_details);
}
