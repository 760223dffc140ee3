// SPDX-License-Identifier: Apache-2.0
/* `docker_api: app`, and the same requests from deploy tokens. This level cannot create objects. Handlers resolve names across a tenant, so each name is first
 * resolved within the app here and replaced by an ID, which cannot later refer to another app's container. */
#include <errno.h>

#include "bus.pb-c.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/shared_ns.h"
#include "proto/validate/check_service.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/rules.h"
#include "socket.h"

struct asker {
    const struct state *state;
    const struct task *own; /* NULL: a deployer, which has all the access of its app */
    char *app;              /* its full name */
    struct arena *arena;
    struct err *why;
};

/* --- services with access outside the app ----------------------------------------------------- */

static bool has_external_or_driver_volume(const Orlop__App *app, const Orlop__Service *d) {
    for (size_t i = 0; i < d->n_mounts; i++)
        for (size_t k = 0; d->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && k < app->n_volumes;
             k++)
            if (str_eq(app->volumes[k]->key, d->mounts[i]->source) &&
                (app->volumes[k]->external || app->volumes[k]->n_options))
                return true;
    return false;
}

/* Describes the setting that gives D access outside its app, or returns NULL. */
static const char *setting_with_outside_access(const Orlop__App *app, const Orlop__Service *d) {
    const char *what = check_opens_node(d);
    if (what) return what;
    if (docker_socket_wanted(d) && d->docker_api != ORLOP__SERVICE__DOCKER_API__APP)
        return "a docker.sock with wider access";
    return has_external_or_driver_volume(app, d) ? "a volume that is not the app's own" : NULL;
}

/* If O joins D's PID namespace, processes in D can reach O's mounts through /proc/PID/root. */
static bool gains_access_by_shared_pid_ns(const Orlop__Service *d, const Orlop__App *app,
                                          const Orlop__Service *o) {
    return str_eq(o->pid_of, d->name) && setting_with_outside_access(app, o);
}

/* Whether a container with outside access shares T's PID namespace, or is defined to. */
static bool has_outside_access_by_pid(const struct task *t) {
    const Orlop__App *now = t->service->app->spec->app;
    char id[STATE_CONTAINER_MAX];
    for (size_t i = 0; i < now->n_services; i++)
        if (gains_access_by_shared_pid_ns(t->def->def, now, now->services[i])) return true;
    if (!t->node) return false;
    list_each_entry (const struct task, o, &t->node->tasks, node_link) {
        const char *joined = shared_ns_container(o->def->def->pid_mode);
        if (rule_final(o)) continue;
        if (joined && str_eq(joined, task_container(t, id))) return true;
        if (o->service->app == t->service->app &&
            gains_access_by_shared_pid_ns(t->def->def, o->spec->app, o->def->def))
            return true;
    }
    return false;
}

static const char *describe_outside_access(const Orlop__App *app, const Orlop__Service *d) {
    const char *what = setting_with_outside_access(app, d);
    bool joins = *d->pid_of || *d->network_of || *d->ipc_of;
    return !what && joins ? "another service's namespace" : what;
}

static int check_no_access_outside_app(const struct asker *k, const Orlop__App *app,
                                       const Orlop__Service *d, struct err *why) {
    const char *what = describe_outside_access(app, d);
    if (!what) return 0;
    return err_say(why, -EPERM,
                   "service %s has `docker_api: app`, but %s has access outside the app through %s",
                   k->own->service->name, d->name, what);
}

/* The caller gains no access from a container with its own definition. */
static int check_no_escalation(const struct asker *k, const Orlop__App *app,
                               const Orlop__Service *d, struct err *why) {
    return !k->own || d == k->own->def->def ? 0 : check_no_access_outside_app(k, app, d, why);
}

/* --- names ----------------------------------------------------------------------------------- */

static bool task_is_in_caller_app(const struct asker *k, const struct task *t) {
    return t && str_eq(t->service->app->name, k->app);
}

static int no_such_container(const struct asker *k, const char *name) {
    return err_say(k->why, -ENOENT, "no such container: %.64s", name);
}

static int set_text(const struct asker *k, const char **field, const char *text) {
    *field = arena_strdup(k->arena, text);
    return *field ? 0 : err_say(k->why, -ENOMEM, "out of memory");
}

/* Sets *APP to the caller's app. Fails if it names another one. */
static int restrict_to_app(const struct asker *k, const char **app) {
    if (*tenant_bare(*app) && !str_eq(*app, k->app))
        return err_say(k->why, -ENOENT, "no such app: %.64s", tenant_bare(*app));
    *app = k->app;
    return 0;
}

static int restrict_names(const struct asker *k, const char **app, const char **names, size_t n) {
    char id[STATE_CONTAINER_MAX];
    int r = restrict_to_app(k, app);
    for (size_t i = 0; i < n && !r; i++) {
        if (state_service(k->state, k->app, names[i])) continue;
        const struct task *t = names_find_task(k->state, k->app, names[i]);
        if (!task_is_in_caller_app(k, t))
            r = no_such_container(k, names[i]);
        else if (!str_eq(names[i], t->id))
            r = set_text(k, &names[i], task_container(t, id));
    }
    return r;
}

/* For exec, attach and copy. A replica of the caller's own service is checked too if it is on
 * another node, because it could give access to that node. */
static int restrict_container(const struct asker *k, const char **app, const char *service,
                              const char **task) {
    const bool by_service = !k->own && !**task; /* the CLI sends a service name */
    const char *name = by_service ? service : *task;
    if (by_service && state_service(k->state, k->app, name)) return restrict_to_app(k, app);
    const struct task *t = api__find_container_task(k->state, k->app, name);
    if (!task_is_in_caller_app(k, t)) return no_such_container(k, name);
    int r = !k->own || t->node == k->own->node
                ? check_no_escalation(k, t->spec->app, t->def->def, k->why)
                : check_no_access_outside_app(k, t->spec->app, t->def->def, k->why);
    if (r == 0 && k->own && t != k->own && has_outside_access_by_pid(t))
        r = err_say(k->why, -EPERM,
                    "service %s has `docker_api: app`, but %s has access outside the app through a "
                    "container that shares its PID namespace",
                    k->own->service->name, t->service->name);
    if (r == 0) r = restrict_to_app(k, app);
    return r < 0 ? r : set_text(k, task, t->id);
}

static int refuse(const struct asker *k, const char *what) {
    if (!k->own) return err_say(k->why, -EPERM, "without the role admin, %s", what);
    return err_say(k->why, -EPERM, "service %s has `docker_api: app`: %s", k->own->service->name,
                   what);
}

/* --- the methods ----------------------------------------------------------------------------- */

static int restrict_app_list_request(const struct asker *k, void *req) {
    Orlop__AppListRequest *r = req;
    r->everybody = false;
    return restrict_to_app(k, &r->app);
}

static int restrict_status_request(const struct asker *k, void *req) {
    return restrict_to_app(k, &((Orlop__AppStatusRequest *) req)->app);
}

static int restrict_outline_request(const struct asker *k, void *req) {
    return restrict_to_app(k, &((Orlop__AppSpecRequest *) req)->app);
}

static int restrict_events_request(const struct asker *k, void *req) {
    return restrict_to_app(k, &((Orlop__EventsRequest *) req)->app);
}

static int restrict_task_list_request(const struct asker *k, void *req) {
    Orlop__TaskListRequest *r = req;
    return restrict_names(k, &r->app, r->services, r->n_services);
}

static int restrict_logs_request(const struct asker *k, void *req) {
    Orlop__LogsRequest *r = req;
    return restrict_names(k, &r->app, r->services, r->n_services);
}

static int restrict_network_list_request(const struct asker *k, void *req) {
    ((Orlop__NetworkListRequest *) req)->of_app = k->app;
    return 0;
}

static int restrict_volume_list_request(const struct asker *k, void *req) {
    ((Orlop__VolumeListRequest *) req)->of_app = k->app;
    return 0;
}

/* Values are only shown for containers that give the caller no additional access. */
static int restrict_inspect_request(const struct asker *k, void *req) {
    Orlop__TaskInspectRequest *r = req;
    char id[STATE_CONTAINER_MAX];
    const struct task *t = api__find_task_to_inspect(k->state, k->app, r->task);
    if (!task_is_in_caller_app(k, t)) return no_such_container(k, r->task);
    r->app = k->app;
    r->without_values = r->hold_ms || check_no_escalation(k, t->spec->app, t->def->def, NULL) < 0;
    r->any_beginning = false;
    bool by_container = r->hold_ms && !str_eq(r->task, t->id); /* follow restarts */
    return set_text(k, &r->task, by_container ? task_container(t, id) : t->id);
}

/* Changed files are only listed for containers that give the caller no additional access. */
static int restrict_usage_request(const struct asker *k, void *req) {
    Orlop__TaskUsageRequest *r = req;
    for (size_t i = 0; i < r->n_tasks; i++) {
        const struct task *t = state_task(k->state, r->tasks[i]);
        if (!task_is_in_caller_app(k, t)) return no_such_container(k, r->tasks[i]);
        int e = r->changes ? check_no_escalation(k, t->spec->app, t->def->def, k->why) : 0;
        if (e < 0) return e;
    }
    if (r->changes) r->without_values = false;
    return r->n_tasks ? 0 : no_such_container(k, ""); /* an empty list would mean all tasks */
}

/* Renaming is refused: container names are tenant-wide, and another app may be waiting for that
 * name. */
static int restrict_lifecycle_request(const struct asker *k, void *req) {
    Orlop__AppLifeRequest *r = req;
    if (r->verb == ORLOP__LIFE_VERB__LIFE_RENAME) return refuse(k, "containers cannot be renamed");
    return restrict_to_app(k, &r->app); /* names are resolved only within the app */
}

/* Scaling a service with outside access would extend that access to more nodes. */
static int restrict_scale_request(const struct asker *k, void *req) {
    Orlop__AppScaleRequest *r = req;
    int e = restrict_to_app(k, &r->app);
    for (size_t i = 0; k->own && i < r->n_services && !e; i++) {
        const struct spec *now = k->own->service->app->spec;
        const struct spec_service *d = spec_find(now, r->services[i]->service);
        if (d) e = check_no_escalation(k, now->app, d->def, k->why);
    }
    return e;
}

static int restrict_exec_request(const struct asker *k, void *req) {
    Orlop__ExecRequest *r = req;
    if (r->privileged) return refuse(k, "privileged exec is not allowed");
    return restrict_container(k, &r->app, r->service, &r->task);
}

static int restrict_attach_request(const struct asker *k, void *req) {
    Orlop__AttachRequest *r = req;
    return restrict_container(k, &r->app, r->service, &r->task);
}

static int restrict_copy_request(const struct asker *k, void *req) {
    Orlop__CopyRequest *r = req;
    return restrict_container(k, &r->app, r->service, &r->task);
}

/* The allowed methods, apart from VERSION. */
static const struct narrowing {
    uint32_t method;
    int (*narrow)(const struct asker *k, void *req);
} narrowings[] = {
    {ORLOP__METHOD__APP_LIST, restrict_app_list_request},
    {ORLOP__METHOD__APP_STATUS, restrict_status_request},
    {ORLOP__METHOD__APP_OUTLINE, restrict_outline_request},
    {ORLOP__METHOD__EVENTS, restrict_events_request},
    {ORLOP__METHOD__TASK_LIST, restrict_task_list_request},
    {ORLOP__METHOD__LOGS, restrict_logs_request},
    {ORLOP__METHOD__NETWORK_LIST, restrict_network_list_request},
    {ORLOP__METHOD__VOLUME_LIST, restrict_volume_list_request},
    {ORLOP__METHOD__TASK_INSPECT, restrict_inspect_request},
    {ORLOP__METHOD__TASK_USAGE, restrict_usage_request},
    {ORLOP__METHOD__APP_LIFE, restrict_lifecycle_request},
    {ORLOP__METHOD__APP_SCALE, restrict_scale_request},
    {ORLOP__METHOD__EXEC, restrict_exec_request},
    {ORLOP__METHOD__ATTACH, restrict_attach_request},
    {ORLOP__METHOD__COPY, restrict_copy_request},
};

static const struct narrowing *find_method_restriction(uint32_t method) {
    for (size_t i = 0; i < array_len(narrowings); i++)
        if (narrowings[i].method == method) return &narrowings[i];
    return NULL;
}

bool socket__app_allows_method(uint32_t method) {
    return method == ORLOP__METHOD__VERSION || find_method_restriction(method);
}

int socket__app_restrict_request(const struct state *s, char *app, const struct task *own,
                                 uint32_t method, ProtobufCMessage *req, struct arena *a,
                                 struct err *why) {
    const struct asker k = {.state = s, .own = own, .app = app, .arena = a, .why = why};
    const struct narrowing *n = find_method_restriction(method);
    ensure(n);
    return n->narrow(&k, req);
}
