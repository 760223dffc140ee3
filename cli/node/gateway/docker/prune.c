// SPDX-License-Identifier: Apache-2.0
/* Prune endpoints. Objects are removed one at a time. The scheduler rejects the removal of one that came into use
 * after it was listed, and it is skipped. */
#include <errno.h>

#include "bus.pb-c.h"
#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "cli/docker/create.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/image.h"
#include "cli/docker/inspect.h"
#include "cli/docker/labels.h"
#include "cli/docker/network.h"
#include "cli/images/image_filter.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { REMOVAL_TIMEOUT_MS = 5000 };

struct pruning {
    json_t *filters, *deleted;
    int64_t until_ms, began_ms;
    bool all; /* include tagged images and named volumes */
    const Orlop__TaskListAnswer *tasks;
    const Orlop__NetworkListAnswer *networks;
    const Orlop__VolumeListAnswer *volumes;
    const Orlop__ImageListAnswer *images;
    const Orlop__AppLifeAnswer *container_removal;
    const Orlop__WriteAnswer *network_removal;
    const Orlop__Empty *volume_removal;
    const Orlop__ImageRemoveAnswer *image_removal;
    const Orlop__WriteAnswer *written;
    const Orlop__TaskUsageAnswer *usage;
    uint64_t bytes; /* reclaimed so far */
    size_t at;      /* index in LIST */
    struct err why;
};

static void fini(struct call *c) {
    struct pruning *p = c->data;
    json_decref(p->filters);
    json_decref(p->deleted);
}

/* Returns the filter's single value, NULL if it has none, or "" if it has several. */
static const char *single_filter_value(const json_t *filters, const char *name) {
    const json_t *values = json_object_get(filters, name);
    return json_array_size(values) > 1 ? "" : json_string_value(json_array_get(values, 0));
}

/* Returns NULL after sending an error response. */
static struct pruning *init_prune(struct call *c, const char *known) {
    struct pruning *p = c->data = need(arena_alloc(&c->arena, sizeof *p));
    int64_t until_ns = INT64_MAX;
    c->fini = fini;
    p->deleted = need(json_array());
    p->began_ms = clock_mono_ms();
    p->filters = call_parse_filters(c, known);
    if (!p->filters) return NULL;
    const char *until = single_filter_value(p->filters, "until");
    if (until && duration_parse_time(until, clock_unix_ns(), &until_ns) < 0) {
        call_refuse(c, 400, "filter 'until': expected one duration or time");
        return NULL;
    }
    p->until_ms = until_ns / 1000000;
    return p;
}

/* Sets `all` if the boolean filter NAME equals VALUE. Returns false after sending an error
 * response. */
static bool parse_all_filter(struct call *c, const char *name, bool value) {
    struct pruning *p = c->data;
    const char *text = single_filter_value(p->filters, name);
    if (!text) return true;
    bool yes = !strcasecmp(text, "true") || str_eq(text, "1"),
         no = !strcasecmp(text, "false") || str_eq(text, "0");
    p->all = yes == value;
    if (!yes && !no) call_refuse(c, 400, "filter '%s': expected true or false", name);
    return yes || no;
}

/* Takes ownership of LABELS. */
static bool matches_filters(const struct pruning *p, json_t *labels, int64_t created_ms) {
    bool matches = created_ms < p->until_ms && endpoint_filter_matches_labels(p->filters, labels) &&
                   endpoint_passes_negated_labels(p->filters, labels);
    json_decref(labels);
    return matches;
}

/* Records the result for NAME and advances. Returns false after sending an error response. */
static bool record_removal(struct call *c, const char *name) {
    struct pruning *p = c->data;
    p->at++;
    if (!p->why.code) create_push(p->deleted, json_string(name));
    if (!p->why.code || p->why.code == -EBUSY || p->why.code == -ENOENT) return true;
    call_fail(c, &p->why);
    return false;
}

static void respond_pruned(struct call *c, const char *key) {
    const struct pruning *p = c->data;
    call_respond(c, 200,
                 json_pack("{s:O, s:I}", key, p->deleted, "SpaceReclaimed", (json_int_t) p->bytes));
}

/* --- containers -------------------------------------------------------------------------------- */

static void prune_next_container(struct call *c);

static Orlop__TaskInfo *current_task(const struct pruning *p) {
    return p->tasks->tasks[p->at];
}

static void container_removed(struct call *c) {
    struct pruning *p = c->data;
    const Orlop__TaskInfo *t = current_task(p);
    for (size_t i = 0; !p->why.code && p->usage && i < p->usage->n_tasks; i++)
        if (str_eq(p->usage->tasks[i]->task, t->task)) p->bytes += p->usage->tasks[i]->root_bytes;
    if (record_removal(c, t->container)) prune_next_container(c);
}

static void remove_standalone_app(struct call *c) {
    struct pruning *p = c->data;
    const Orlop__TaskInfo *t = current_task(p);
    const Orlop__AppLifeAnswer *done = p->container_removal;
    if (done && !done->n_containers) p->why.code = -EBUSY; /* the container is running again */
    if (p->why.code || !docker_is_standalone(t->service_labels, t->n_service_labels, NULL)) {
        call_then(c, container_removed);
        return;
    }
    docker_remove_app(c, t->app, false, &p->written);
    call_await_app_removal(c, t->app, REMOVAL_TIMEOUT_MS,
                           container_removed); /* the app's networks may be pruned next */
}

static void prune_next_container(struct call *c) {
    struct pruning *p = c->data;
    for (; p->at < p->tasks->n_tasks; p->at++) {
        Orlop__TaskInfo *t = current_task(p);
        /* A task that is neither current nor stopped is being restarted or replaced. */
        if (!t->newest || !container_has_ended(t) || !(t->current || t->stopped) ||
            !matches_filters(p, docker_labels(t), docker_created_ms(t)))
            continue;
        Orlop__AppLifeRequest q =
            docker_make_lifecycle_request(c, ORLOP__LIFE_VERB__LIFE_REMOVE, t->app, &t->name);
        call_try(c, ORLOP__METHOD__APP_LIFE, &q, &p->container_removal, &p->why);
        call_then(c, remove_standalone_app);
        return;
    }
    respond_pruned(c, "ContainersDeleted");
}

static void measure_containers(struct call *c) {
    struct pruning *p = c->data;
    const Orlop__TaskListAnswer *all = p->tasks;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    q.sizes = true;
    q.tasks = need(arena_alloc(&c->arena, (all->n_tasks + 1) * sizeof *q.tasks));
    for (size_t i = 0; i < all->n_tasks; i++)
        if (all->tasks[i]->newest && container_has_ended(all->tasks[i]))
            q.tasks[q.n_tasks++] = all->tasks[i]->task;
    if (q.n_tasks) call_try(c, ORLOP__METHOD__TASK_USAGE, &q, &p->usage, &p->why);
    call_then(c, prune_next_container);
}

void docker_prune_containers(struct call *c) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    struct pruning *p = init_prune(c, ",label,label!,until,");
    if (!p) return;
    q.all = true;
    call_request(c, ORLOP__METHOD__TASK_LIST, &q, &p->tasks);
    call_then(c, measure_containers);
}

/* --- networks ---------------------------------------------------------------------------------- */

static void prune_next_network(struct call *c);

static void network_removed(struct call *c) {
    const struct pruning *p = c->data;
    const Orlop__NetworkListAnswer *all = p->networks;
    if (record_removal(c, all->networks[p->at]->name)) prune_next_network(c);
}

static void prune_next_network(struct call *c) {
    struct pruning *p = c->data;
    const Orlop__NetworkListAnswer *all = p->networks;
    Orlop__NetworkRemoveRequest q = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    for (; p->at < all->n_networks; p->at++) {
        const Orlop__NetworkInfo *n = all->networks[p->at];
        if (*n->app || n->n_apps || docker_is_predefined_network(n->name) ||
            !matches_filters(p, docker_json_string_map(n->labels, n->n_labels), n->created_unix_ms))
            continue;
        q.request = call_next_request_id(c);
        q.name = n->name;
        call_try(c, ORLOP__METHOD__NETWORK_REMOVE, &q, &p->network_removal, &p->why);
        call_then(c, network_removed);
        return;
    }
    call_respond(c, 200, json_pack("{s:O}", "NetworksDeleted", p->deleted));
}

void docker_prune_networks(struct call *c) {
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    struct pruning *p = init_prune(c, ",label,label!,until,");
    if (!p) return;
    call_request(c, ORLOP__METHOD__NETWORK_LIST, &q, &p->networks);
    call_then(c, prune_next_network);
}

/* --- volumes ----------------------------------------------------------------------------------- */

static void prune_next_volume(struct call *c);

static void volume_removed(struct call *c) {
    struct pruning *p = c->data;
    const Orlop__VolumeListAnswer *all = p->volumes;
    if (!p->why.code) p->bytes += all->volumes[p->at]->size_bytes;
    if (record_removal(c, all->volumes[p->at]->name)) prune_next_volume(c);
}

/* An anonymous volume that was created with a container belongs to its app and has no labels, so it
 * is recognized by the form of its name. */
static bool is_anonymous(const Orlop__VolumeInfo *v) {
    return v->unnamed || (strlen(v->name) == DOCKER_ID_MAX - 1 && docker_may_be_id(v->name));
}

static void prune_next_volume(struct call *c) {
    struct pruning *p = c->data;
    const Orlop__VolumeListAnswer *all = p->volumes;
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    for (; p->at < all->n_volumes; p->at++) {
        const Orlop__VolumeInfo *v = all->volumes[p->at];
        if (v->in_use || !(p->all || is_anonymous(v)) ||
            !matches_filters(p, docker_json_string_map(v->labels, v->n_labels), v->created_unix_ms))
            continue;
        q.name = v->name;
        q.node = v->node; /* a volume of this name on another node may have other labels */
        q.unless_named = true;
        call_try(c, ORLOP__METHOD__VOLUME_REMOVE, &q, &p->volume_removal, &p->why);
        call_then(c, volume_removed);
        return;
    }
    respond_pruned(c, "VolumesDeleted");
}

void docker_prune_volumes(struct call *c) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    struct pruning *p = init_prune(c, ",all,label,label!,");
    if (!p || !parse_all_filter(c, "all", true)) return;
    p->all |= endpoint_api_version_below(http_path(c->http), 42);
    q.sizes = true;
    call_request(c, ORLOP__METHOD__VOLUME_LIST, &q, &p->volumes);
    call_then(c, prune_next_volume);
}

/* --- images ------------------------------------------------------------------------------------ */

static void images_removed(struct call *c) {
    const Orlop__ImageRemoveAnswer *a = ((struct pruning *) c->data)->image_removal;
    call_respond(c, 200,
                 json_pack("{s:o, s:I}", "ImagesDeleted", docker_removed_images(a),
                           "SpaceReclaimed", (json_int_t) a->freed_bytes));
}

/* Protects the images that do not match the filters. `unused_ms` protects those that arrived after
 * the listing. */
static void remove_images(struct call *c) {
    struct pruning *p = c->data;
    const Orlop__ImageListAnswer *all = p->images;
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    q.all = p->all;
    q.unused_ms = (uint64_t) (clock_mono_ms() - p->began_ms);
    Orlop__ImageListAnswer matching = ORLOP__IMAGE_LIST_ANSWER__INIT;
    matching.images = need(arena_alloc(&c->arena, (all->n_images + 1) * sizeof *matching.images));
    for (size_t i = 0; i < all->n_images; i++)
        if (matches_filters(p, docker_image_labels(all->images[i]),
                            all->images[i]->created_unix_ms))
            matching.images[matching.n_images++] = all->images[i];
    (void) json_object_del(p->filters, "dangling"); /* each node evaluates this filter */
    if (json_object_size(p->filters)) image_filter_fill_prune_request(&matching, &c->arena, &q);
    call_request(c, ORLOP__METHOD__IMAGE_PRUNE, &q, &p->image_removal);
    call_then(c, images_removed);
}

void docker_prune_images(struct call *c) {
    Orlop__ImageListRequest q = ORLOP__IMAGE_LIST_REQUEST__INIT;
    struct pruning *p = init_prune(c, ",dangling,label,label!,until,");
    if (!p || !parse_all_filter(c, "dangling", false)) return;
    call_request(c, ORLOP__METHOD__IMAGE_LIST, &q, &p->images);
    call_then(c, remove_images);
}
