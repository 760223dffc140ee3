// SPDX-License-Identifier: Apache-2.0
/* Read-only endpoints for Swarm services and tasks. */
#include "services.h"

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/network.h"
#include "cli/docker/service.h"
#include "docker.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/model/revision.h"

struct app_asked {
    const Orlop__AppSpecAnswer *spec; /* NULL: the app has no services to show */
    const Orlop__AppStatusAnswer *status;
};

/* --- collecting services ----------------------------------------------------------------------- */

static void fini(struct call *c) {
    struct services *s = c->data;
    for (size_t i = 0; i < s->n; i++) json_decref(s->all[i].shown);
    json_decref(s->filters);
}

struct services *services_alloc_call_state(struct call *c) {
    c->fini = fini;
    return c->data = need(arena_alloc(&c->arena, sizeof(struct services)));
}

static void add_services(struct services *s, const struct app_asked *a, int64_t updated_ms) {
    const Orlop__App *app = a->spec->app;
    for (size_t i = 0; i < app->n_services; i++) {
        struct swarm_service *one = &s->all[s->n++];
        *one = (struct swarm_service){
            .of = a->spec, .def = app->services[i], .updated_unix_ms = updated_ms};
        for (size_t k = 0; k < a->status->n_services; k++)
            if (str_eq(a->status->services[k]->service, one->def->name))
                one->now = a->status->services[k];
    }
}

/* After a rollback the failed update is still the app's newest revision, but Swarm's `Spec` must
 * show the earlier one. */
const Orlop__Service *services_effective_definition(const struct swarm_service *one) {
    const Orlop__Service *before =
        one->back ? revisions_find_service(one->back->app, one->def->name) : NULL;
    return before ? before : one->def;
}

static json_t *render_effective_spec(const struct swarm_service *one) {
    const Orlop__Service *wanted = services_effective_definition(one);
    Orlop__Service def = *wanted;
    def.replicas = one->def->replicas;
    return swarm_render_spec(wanted == one->def ? one->of->app : one->back->app, &def);
}

/* Replaces network names with IDs; service_write.c converts them back. Returns SPEC. */
static json_t *with_network_ids(json_t *spec) {
    static const char *const lists[] = {"TaskTemplate.Networks", "Networks"};
    char id[DOCKER_ID_MAX];
    json_t *each;
    size_t i;
    for (size_t k = 0; k < array_len(lists); k++)
        json_array_foreach(swarm_json_get_path(spec, lists[k]), i, each) {
            create_set(each, "Target",
                       json_string(docker_id_from_hash(schema_text(each, "Target"), id)));
        }
    return spec;
}

static void render_services(struct call *c) {
    struct services *s = c->data;
    for (struct swarm_service *one = s->all; one < s->all + s->n; one++) {
        json_t *spec = with_network_ids(render_effective_spec(one));
        one->shown = swarm_service(spec, one->of, one->def, one->now, one->updated_unix_ms);
        json_decref(spec);
    }
    s->then(c);
}

/* request_apps() recognizes standalone containers by their tasks, but one that is being removed has
 * none. */
static bool is_standalone_container(const Orlop__App *app) {
    const Orlop__Service *s = app->n_services ? app->services[0] : NULL;
    return s && docker_is_standalone(s->service_labels, s->n_service_labels, NULL);
}

static void request_rollback_specs(struct call *c) {
    struct services *s = c->data;
    size_t n = 0;
    for (size_t i = 0; i < s->app_list->n_apps; i++)
        n += s->apps[i].spec ? s->apps[i].spec->app->n_services : 0;
    s->all = need(arena_alloc(&c->arena, (n + 1) * sizeof *s->all));
    for (size_t i = 0; i < s->app_list->n_apps; i++)
        if (s->apps[i].spec && !s->apps[i].status->removing &&
            !is_standalone_container(s->apps[i].spec->app))
            add_services(s, &s->apps[i], s->app_list->apps[i]->updated_unix_ms);
    for (struct swarm_service *one = s->all; one < s->all + s->n; one++) {
        Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
        if (!one->now || !one->now->good_revision ||
            one->now->update == ORLOP__UPDATE_PHASE__UPDATE_PAUSED)
            continue;
        q.app = one->of->app->name;
        q.revision = one->now->good_revision;
        call_request_optional(c, ORLOP__METHOD__APP_SPEC, &q, &one->back);
    }
    call_then(c, render_services);
}

/* Skips the apps of standalone containers: they are not services, and there may be thousands. */
static void request_apps(struct call *c) {
    struct services *s = c->data;
    struct map standalone = {0};
    for (size_t i = 0; i < s->tasks->n_tasks; i++) {
        Orlop__TaskInfo *t = s->tasks->tasks[i];
        if (docker_is_standalone(t->service_labels, t->n_service_labels, NULL))
            ensure(map_set(&standalone, t->app, t) == 0);
    }
    s->apps = need(arena_alloc(&c->arena, (s->app_list->n_apps + 1) * sizeof *s->apps));
    for (size_t i = 0; i < s->app_list->n_apps; i++) {
        Orlop__AppSpecRequest spec = ORLOP__APP_SPEC_REQUEST__INIT;
        Orlop__AppStatusRequest status = ORLOP__APP_STATUS_REQUEST__INIT;
        spec.app = status.app = s->app_list->apps[i]->name;
        if (map_get(&standalone, spec.app)) continue;
        call_request_optional(c, ORLOP__METHOD__APP_SPEC, &spec, &s->apps[i].spec);
        call_request(c, ORLOP__METHOD__APP_STATUS, &status, &s->apps[i].status);
    }
    map_fini(&standalone);
    call_then(c, request_rollback_specs);
}

void services_fetch_all(struct call *c, void (*then)(struct call *c)) {
    struct services *s = c->data;
    Orlop__AppListRequest apps = ORLOP__APP_LIST_REQUEST__INIT;
    Orlop__TaskListRequest tasks = ORLOP__TASK_LIST_REQUEST__INIT;
    s->then = then;
    tasks.all = true;
    call_request(c, ORLOP__METHOD__APP_LIST, &apps, &s->app_list);
    call_request(c, ORLOP__METHOD__TASK_LIST, &tasks, &s->tasks);
    call_then(c, request_apps);
}

static bool service_failed_in_revision(const Orlop__AppSpecAnswer *revision, const char *service) {
    for (size_t i = 0; i < revision->n_failed; i++)
        if (str_eq(revision->failed[i], service)) return true;
    return false;
}

static void try_older_revision(struct call *c) {
    struct services *s = c->data;
    const struct swarm_service *one = s->previous_of;
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    if (s->previous && service_failed_in_revision(s->previous, one->def->name)) s->previous = NULL;
    if (s->previous || ++s->previous_index >= one->of->n_kept) {
        s->then(c);
        return;
    }
    q.app = one->of->app->name;
    q.revision = one->of->kept[s->previous_index];
    call_request_optional(c, ORLOP__METHOD__APP_SPEC, &q, &s->previous);
    call_then(c, try_older_revision);
}

void services_fetch_previous_spec(struct call *c, const struct swarm_service *one,
                                  void (*then)(struct call *c)) {
    struct services *s = c->data;
    const uint64_t good = one->now ? one->now->good_revision : 0;
    s->previous_of = one;
    s->then = then;
    /* A failed update can span several revisions, which have no result yet. */
    while (good && s->previous_index + 1 < one->of->n_kept &&
           one->of->kept[s->previous_index + 1] > good)
        s->previous_index++;
    try_older_revision(c);
}

static json_t *spec_of(const struct swarm_service *one) {
    return json_object_get(one->shown, "Spec");
}

struct swarm_service *services_find(const struct services *s, const char *name) {
    struct swarm_service *found = NULL;
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (str_eq(schema_text(spec_of(&s->all[i]), "Name"), name)) return &s->all[i];
        if (!str_starts(schema_text(s->all[i].shown, "ID"), name)) continue;
        found = &s->all[i];
        n++;
    }
    return n == 1 ? found : NULL;
}

struct swarm_service *services_find_or_404(struct call *c) {
    struct swarm_service *one = services_find(c->data, c->name);
    if (!one) call_refuse(c, 404, "service %s not found", c->name);
    return one;
}

/* --- services ---------------------------------------------------------------------------------- */

static bool matches_filters(const json_t *f, const struct swarm_service *one) {
    static const char *const modes[] = {"replicated", "global", "replicated-job", "global-job"};
    size_t mode = (size_t) one->def->mode;
    return endpoint_filter_matches_prefix(f, "id", schema_text(one->shown, "ID")) &&
           endpoint_filter_matches_prefix(f, "name", schema_text(spec_of(one), "Name")) &&
           endpoint_filter_equals(f, "mode", mode < array_len(modes) ? modes[mode] : "") &&
           endpoint_filter_equals(f, "runtime", "container") &&
           endpoint_filter_matches_labels(f, json_object_get(spec_of(one), "Labels"));
}

static void respond_list(struct call *c) {
    const struct services *s = c->data;
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n; i++)
        if (matches_filters(s->filters, &s->all[i]))
            create_push(list, json_incref(s->all[i].shown));
    call_respond(c, 200, list);
}

void docker_list_services(struct call *c) {
    struct services *s = services_alloc_call_state(c);
    s->filters = call_parse_filters(c, ",id,label,mode,name,runtime,");
    if (s->filters) services_fetch_all(c, respond_list);
}

/* Fills in Orlop's defaults for unset update and rollback settings. A client may send them back, so the order stays empty. */
static void insert_defaults(json_t *spec) {
    static const char *const members[] = {"UpdateConfig", "RollbackConfig"};
    json_t *own = json_object_get(spec, "UpdateConfig");
    json_auto_t *defaults = need(
        own ? json_copy(own)
            : json_pack("{s:i, s:i, s:s}", "Parallelism", 1, "MaxFailureRatio", 0, "Order", ""));
    create_set(defaults, "FailureAction", json_string("pause"));
    for (size_t i = 0; i < array_len(members); i++)
        if (!json_object_get(spec, members[i])) create_set(spec, members[i], json_incref(defaults));
}

static void respond_service(struct call *c) {
    const Orlop__AppSpecAnswer *before = ((struct services *) c->data)->previous;
    const struct swarm_service *one = services_find_or_404(c);
    if (!one) return;
    if (endpoint_parse_bool(http_query(c->http, "insertDefaults"), false))
        insert_defaults(spec_of(one));
    for (size_t i = 0; before && i < before->app->n_services; i++)
        if (str_eq(before->app->services[i]->name, one->def->name))
            create_set(one->shown, "PreviousSpec",
                       with_network_ids(swarm_render_spec(before->app, before->app->services[i])));
    call_respond(c, 200, json_incref(one->shown));
}

static void request_previous_spec(struct call *c) {
    const struct swarm_service *one = services_find(c->data, c->name);
    if (one && !one->back)
        services_fetch_previous_spec(c, one, respond_service);
    else
        respond_service(c);
}

void docker_inspect_service(struct call *c) {
    (void) services_alloc_call_state(c);
    services_fetch_all(c, request_previous_spec);
}

/* --- tasks ------------------------------------------------------------------------------------- */

static bool task_service_matches(const json_t *f, const struct swarm_service *one) {
    return (endpoint_filter_equals(f, "service", schema_text(one->shown, "ID")) ||
            endpoint_filter_equals(f, "service", schema_text(spec_of(one), "Name"))) &&
           endpoint_filter_equals(f, "runtime", "container") &&
           endpoint_filter_matches_labels(f, json_object_get(spec_of(one), "Labels"));
}

/* A task's name is "SERVICE.SLOT.ID", or "SERVICE.NODE.ID" if it has no slot. */
static bool task_matches(const json_t *f, const struct swarm_service *of, const Orlop__TaskInfo *t,
                         const json_t *shown) {
    const char *service = schema_text(spec_of(of), "Name");
    auto_free char *name =
        need(json_object_get(shown, "Slot")
                 ? mem_printf("%s.%d.%s", service, (int) schema_integer(shown, "Slot"), t->task)
                 : mem_printf("%s.%s.%s", service, t->node, t->task));
    return endpoint_filter_matches_prefix(f, "id", t->task) &&
           endpoint_filter_matches_prefix(f, "name", name) &&
           endpoint_filter_equals(f, "node", t->node) &&
           endpoint_filter_equals(f, "desired-state", schema_text(shown, "DesiredState")) &&
           (!json_object_get(f, "_up-to-date") || swarm_task_is_up_to_date(t, of->shown));
}

/* ONLY is a task ID, or NULL for all tasks. */
static json_t *list_tasks(const struct services *s, const char *only) {
    static const Orlop__VolumeListAnswer none = ORLOP__VOLUME_LIST_ANSWER__INIT;
    json_t *list = need(json_array());
    struct docker_index networks;
    docker_index_init(&networks, s->task_networks, &none);
    for (const struct swarm_service *one = s->all; one < s->all + s->n; one++) {
        if (!one->now || !task_service_matches(s->filters, one)) continue;
        for (size_t i = 0; i < one->now->n_tasks; i++) {
            const Orlop__TaskInfo *t = one->now->tasks[i];
            if (only && !str_eq(only, t->task)) continue;
            json_t *shown = swarm_task(t, one->shown, &networks);
            if (task_matches(s->filters, one, t, shown)) create_push(list, json_incref(shown));
            json_decref(shown);
        }
    }
    docker_index_fini(&networks);
    return list;
}

static void respond_tasks(struct call *c) {
    json_auto_t *list = list_tasks(c->data, *c->name ? c->name : NULL);
    if (*c->name && !json_array_size(list))
        call_refuse(c, 404, "task %s not found", c->name);
    else
        call_respond(c, 200, json_incref(*c->name ? json_array_get(list, 0) : list));
}

/* Networks are requested after the tasks, so that the network of every task address is known. */
static void request_networks(struct call *c) {
    struct services *s = c->data;
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    call_request(c, ORLOP__METHOD__NETWORK_LIST, &q, &s->task_networks);
    call_then(c, respond_tasks);
}

/* Lists all tasks, or inspects the one in the path. */
void docker_show_tasks(struct call *c) {
    struct services *s = services_alloc_call_state(c);
    s->filters =
        call_parse_filters(c, ",_up-to-date,desired-state,id,label,name,node,runtime,service,");
    if (s->filters) services_fetch_all(c, request_networks);
}

/* --- logs -------------------------------------------------------------------------------------- */

/* A NULL TASK selects all tasks of the service. */
static void read_logs(struct call *c, const struct swarm_service *one, const char *task) {
    const struct docker_source source = {
        .app = one->of->app->name, .service = one->def->name, .task = task, .tty = one->def->tty};
    fini(c);
    c->fini = NULL;
    docker_stream_swarm_logs(c, &source);
}

static void stream_service_logs(struct call *c) {
    const struct swarm_service *one = services_find_or_404(c);
    if (one) read_logs(c, one, NULL);
}

void docker_read_service_logs(struct call *c) {
    (void) services_alloc_call_state(c);
    services_fetch_all(c, stream_service_logs);
}

static void stream_task_logs(struct call *c) {
    const struct services *s = c->data;
    for (const struct swarm_service *one = s->all; one < s->all + s->n; one++)
        for (size_t i = 0; one->now && i < one->now->n_tasks; i++) {
            if (!str_eq(one->now->tasks[i]->task, c->name)) continue;
            read_logs(c, one, c->name);
            return;
        }
    call_refuse(c, 404, "task %s not found", c->name);
}

void docker_read_task_logs(struct call *c) {
    (void) services_alloc_call_state(c);
    services_fetch_all(c, stream_task_logs);
}
