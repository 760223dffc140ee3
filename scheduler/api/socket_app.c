// SPDX-License-Identifier: Apache-2.0
/* `docker_api: app`. This level cannot create objects. Handlers resolve names across a tenant, so each name is first
 * resolved within the app here and replaced by an ID, which cannot later refer to another app's container. */
#include <errno.h>

#include "bus.pb-c.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/shared_ns.h"
#include "proto/validate/check_service.h"
#include "scheduler/state/names.h"
#include "scheduler/state/rules.h"
#include "socket.h"

struct asker {
    const struct state *state;
    const struct task *own;
    char *app; /* its full name */
    struct arena *arena;
    struct err *why;
};

/* --- services that may do more --------------------------------------------------------------- */

static bool has_outside_volume(const Orlop__App *app, const Orlop__Service *d) {
    for (size_t i = 0; i < d->n_mounts; i++)
        for (size_t k = 0; d->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && k < app->n_volumes;
             k++)
            if (str_eq(app->volumes[k]->key, d->mounts[i]->source) &&
                (app->volumes[k]->external || app->volumes[k]->n_options))
                return true;
    return false;
}

/* What D itself has that leads out of its app; NULL: nothing. */
static const char *own_way_out(const Orlop__App *app, const Orlop__Service *d) {
    const char *what = check_opens_node(d);
    if (what) return what;
    if (docker_socket_wanted(d) && d->docker_api != ORLOP__SERVICE__DOCKER_API__APP)
        return "a docker.sock with wider access";
    return has_outside_volume(app, d) ? "a volume that is not the app's own" : NULL;
}

/* Who is in D has all that O has mounted, by /proc/PID/root. */
static bool leads_out_by(const Orlop__Service *d, const Orlop__App *app, const Orlop__Service *o) {
    return str_eq(o->pid_of, d->name) && own_way_out(app, o);
}

/* Such a one is beside T, or is to come. */
static bool sees_way_out(const struct task *t) {
    const Orlop__App *now = t->service->app->spec->app;
    char id[STATE_CONTAINER_MAX];
    for (size_t i = 0; i < now->n_services; i++)
        if (leads_out_by(t->def->def, now, now->services[i])) return true;
    if (!t->node) return false;
    list_each (it, &t->node->tasks) {
        const struct task *o = list_entry(it, struct task, node_link);
        const char *joined = shared_ns_container(o->def->def->pid_mode);
        if (rule_final(o)) continue;
        if (joined && str_eq(joined, task_container(t, id))) return true;
        if (o->service->app == t->service->app &&
            leads_out_by(t->def->def, o->spec->app, o->def->def))
            return true;
    }
    return false;
}

static const char *way_out(const Orlop__App *app, const Orlop__Service *d) {
    const char *what = own_way_out(app, d);
    bool joins = *d->pid_of || *d->network_of || *d->ipc_of;
    return !what && joins ? "another service's namespace" : what;
}

static int check_no_way_out(const struct asker *k, const Orlop__App *app, const Orlop__Service *d,
                            struct err *why) {
    const char *what = way_out(app, d);
    if (!what) return 0;
    return err_say(why, -EPERM,
                   "service %s has `docker_api: app`, but %s has access outside the app through %s",
                   k->own->service->name, d->name, what);
}

/* What it has itself is no way out. */
static int check_inside(const struct asker *k, const Orlop__App *app, const Orlop__Service *d,
                        struct err *why) {
    return d == k->own->def->def ? 0 : check_no_way_out(k, app, d, why);
}

/* --- names ----------------------------------------------------------------------------------- */

static bool is_own(const struct asker *k, const struct task *t) {
    return t && t->service->app == k->own->service->app;
}

static int absent(const struct asker *k, const char *name) {
    return err_say(k->why, -ENOENT, "no such container: %.64s", name);
}

static int set_text(const struct asker *k, char **field, const char *text) {
    *field = arena_strdup(k->arena, text);
    return *field ? 0 : err_say(k->why, -ENOMEM, "out of memory");
}

/* *APP, which may say none, is its own. */
static int own_app(const struct asker *k, char **app) {
    if (*tenant_bare(*app) && !str_eq(*app, k->app))
        return err_say(k->why, -ENOENT, "no such app: %.64s", tenant_bare(*app));
    *app = k->app;
    return 0;
}

static int own_names(const struct asker *k, char **app, char **names, size_t n) {
    char id[STATE_CONTAINER_MAX];
    int r = own_app(k, app);
    for (size_t i = 0; i < n && !r; i++) {
        if (state_service(k->state, k->app, names[i])) continue;
        const struct task *t = names_task(k->state, k->app, names[i]);
        if (!is_own(k, t))
            r = absent(k, names[i]);
        else if (!str_eq(names[i], t->id))
            r = set_text(k, &names[i], task_container(t, id));
    }
    return r;
}

/* For who would be in it. A replica of its own service leads to the node of that one. */
static int own_container(const struct asker *k, char **app, char **task) {
    const struct task *t = api__container(k->state, k->app, *task);
    if (!is_own(k, t)) return absent(k, *task);
    int r = t->node == k->own->node ? check_inside(k, t->spec->app, t->def->def, k->why)
                                    : check_no_way_out(k, t->spec->app, t->def->def, k->why);
    if (r == 0 && t != k->own && sees_way_out(t))
        r = err_say(k->why, -EPERM,
                    "service %s has `docker_api: app`, but %s has access outside the app through a "
                    "container that shares its PID namespace",
                    k->own->service->name, t->service->name);
    if (r == 0) r = own_app(k, app);
    return r < 0 ? r : set_text(k, task, t->id);
}

/* --- the methods ----------------------------------------------------------------------------- */

static int list_apps(const struct asker *k, void *req) {
    Orlop__AppListRequest *r = req;
    r->everybody = false;
    return own_app(k, &r->app);
}

static int show_status(const struct asker *k, void *req) {
    return own_app(k, &((Orlop__AppStatusRequest *) req)->app);
}

static int show_outline(const struct asker *k, void *req) {
    return own_app(k, &((Orlop__AppSpecRequest *) req)->app);
}

static int tell_events(const struct asker *k, void *req) {
    return own_app(k, &((Orlop__EventsRequest *) req)->app);
}

static int list_tasks(const struct asker *k, void *req) {
    Orlop__TaskListRequest *r = req;
    return own_names(k, &r->app, r->services, r->n_services);
}

static int read_logs(const struct asker *k, void *req) {
    Orlop__LogsRequest *r = req;
    return own_names(k, &r->app, r->services, r->n_services);
}

static int list_networks(const struct asker *k, void *req) {
    ((Orlop__NetworkListRequest *) req)->of_app = k->app;
    return 0;
}

static int list_volumes(const struct asker *k, void *req) {
    ((Orlop__VolumeListRequest *) req)->of_app = k->app;
    return 0;
}

/* It sees the values of those that it may enter. */
static int inspect(const struct asker *k, void *req) {
    Orlop__TaskInspectRequest *r = req;
    char id[STATE_CONTAINER_MAX];
    const struct task *t = api__status_task(k->state, k->app, r->task);
    if (!is_own(k, t)) return absent(k, r->task);
    r->app = k->app;
    r->without_values = r->hold_ms || check_inside(k, t->spec->app, t->def->def, NULL) < 0;
    r->any_beginning = false;
    bool by_container = r->hold_ms && !str_eq(r->task, t->id); /* its next task, too */
    return set_text(k, &r->task, by_container ? task_container(t, id) : t->id);
}

/* It is told which files have changed in those that it may enter. */
static int show_usage(const struct asker *k, void *req) {
    Orlop__TaskUsageRequest *r = req;
    for (size_t i = 0; i < r->n_tasks; i++) {
        const struct task *t = state_task(k->state, r->tasks[i]);
        if (!is_own(k, t)) return absent(k, r->tasks[i]);
        int e = r->changes ? check_inside(k, t->spec->app, t->def->def, k->why) : 0;
        if (e < 0) return e;
    }
    if (r->changes) r->without_values = false;
    return r->n_tasks ? 0 : absent(k, ""); /* none: all there are */
}

/* A name is of the whole tenant, and others may be waiting for who has it. */
static int change_life(const struct asker *k, void *req) {
    Orlop__AppLifeRequest *r = req;
    if (r->verb == ORLOP__LIFE_VERB__LIFE_RENAME)
        return err_say(k->why, -EPERM,
                       "service %s has `docker_api: app`: it cannot rename containers",
                       k->own->service->name);
    return own_app(k, &r->app); /* its names are looked for there alone */
}

/* More replicas of what may do more would bring that to other nodes. */
static int scale(const struct asker *k, void *req) {
    Orlop__AppScaleRequest *r = req;
    const struct spec *now = k->own->service->app->spec;
    int e = own_app(k, &r->app);
    for (size_t i = 0; i < r->n_services && !e; i++) {
        const struct spec_service *d = spec_find(now, r->services[i]->service);
        if (d) e = check_inside(k, now->app, d->def, k->why);
    }
    return e;
}

static int exec(const struct asker *k, void *req) {
    Orlop__ExecRequest *r = req;
    if (r->privileged)
        return err_say(k->why, -EPERM,
                       "service %s has `docker_api: app`: privileged exec is not allowed",
                       k->own->service->name);
    return own_container(k, &r->app, &r->task);
}

static int attach(const struct asker *k, void *req) {
    Orlop__AttachRequest *r = req;
    return own_container(k, &r->app, &r->task);
}

static int copy(const struct asker *k, void *req) {
    Orlop__CopyRequest *r = req;
    return own_container(k, &r->app, &r->task);
}

/* All that it may ask, but for the version. */
static const struct narrowing {
    uint32_t method;
    int (*narrow)(const struct asker *k, void *req);
} narrowings[] = {
    {ORLOP__METHOD__APP_LIST, list_apps},
    {ORLOP__METHOD__APP_STATUS, show_status},
    {ORLOP__METHOD__APP_OUTLINE, show_outline},
    {ORLOP__METHOD__EVENTS, tell_events},
    {ORLOP__METHOD__TASK_LIST, list_tasks},
    {ORLOP__METHOD__LOGS, read_logs},
    {ORLOP__METHOD__NETWORK_LIST, list_networks},
    {ORLOP__METHOD__VOLUME_LIST, list_volumes},
    {ORLOP__METHOD__TASK_INSPECT, inspect},
    {ORLOP__METHOD__TASK_USAGE, show_usage},
    {ORLOP__METHOD__APP_LIFE, change_life},
    {ORLOP__METHOD__APP_SCALE, scale},
    {ORLOP__METHOD__EXEC, exec},
    {ORLOP__METHOD__ATTACH, attach},
    {ORLOP__METHOD__COPY, copy},
};

static const struct narrowing *narrowing_of(uint32_t method) {
    for (size_t i = 0; i < array_len(narrowings); i++)
        if (narrowings[i].method == method) return &narrowings[i];
    return NULL;
}

bool socket__app_may(uint32_t method) {
    return method == ORLOP__METHOD__VERSION || narrowing_of(method);
}

int socket__app_narrow(const struct state *s, const struct task *own, uint32_t method,
                       ProtobufCMessage *req, struct arena *a, struct err *why) {
    const struct asker k = {
        .state = s, .own = own, .app = own->service->app->name, .arena = a, .why = why};
    const struct narrowing *n = narrowing_of(method);
    ensure(n);
    return n->narrow(&k, req);
}
