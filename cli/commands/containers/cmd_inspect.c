// SPDX-License-Identifier: Apache-2.0
/* orlop inspect: shows any named object in the format of `docker inspect`. */
#include <errno.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/docker/inspect.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "inspect [OPTIONS] CONTAINER|SERVICE|VOLUME|NETWORK|NODE...",
    .summary = "Show containers, services, volumes, networks and nodes in the format of\n"
               "'docker inspect'. 'orlop task inspect' and similar commands show Orlop's full\n"
               "record.",
    .min = 1,
    .max = -1,
};

struct inspect {
    struct client *client;
    char *app; /* the current app, or NULL */
    struct arena *arena;
    struct err err;
};

/* Returns NULL on failure. Errors other than ENOENT and EPERM are kept in x->err. */
static void *try_request(struct inspect *x, uint32_t method, const ProtobufCMessage *q) {
    struct err err = {0};
    void *answer;
    int r = client_try_untyped(x->client, method, q, x->arena, &answer, &err);
    if (r < 0 && r != -ENOENT && r != -EPERM && !x->err.code) x->err = err;
    return r < 0 ? NULL : answer;
}

static Orlop__NetworkListAnswer *fetch_networks(struct inspect *x, const char *name) {
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    q.name = name;
    return try_request(x, ORLOP__METHOD__NETWORK_LIST, &q.base);
}

static const Orlop__App *fetch_spec(struct inspect *x, const char *app) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = app;
    q.as_accepted = true;
    const Orlop__AppSpecAnswer *a = try_request(x, ORLOP__METHOD__APP_SPEC, &q.base);
    return a ? a->app : NULL;
}

static const Orlop__VolumeListAnswer *fetch_volumes(struct inspect *x) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    return try_request(x, ORLOP__METHOD__VOLUME_LIST, &q.base);
}

static json_t *inspect_container(struct inspect *x, const char *name) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = name;
    const Orlop__TaskInspectAnswer *t = try_request(x, ORLOP__METHOD__TASK_INSPECT, &q.base);
    if (!t || !t->info) return NULL;
    struct docker_related around = {.app = fetch_spec(x, t->info->app),
                                    .volumes = fetch_volumes(x)};
    const Orlop__NetworkListAnswer *all = fetch_networks(x, (char[]){""});
    if (all) around.networks = all->networks, around.n_networks = all->n_networks;
    Orlop__TaskUsageRequest log;
    if (docker_init_health_log_request(t->info, &log))
        around.health = try_request(x, ORLOP__METHOD__TASK_USAGE, &log.base);
    return docker_container(t, &around);
}

static json_t *inspect_service(struct inspect *x, const char *name) {
    const Orlop__App *app = x->app ? fetch_spec(x, x->app) : NULL;
    for (size_t i = 0; app && i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return docker_service(app, app->services[i]);
    return NULL;
}

static json_t *inspect_volume(struct inspect *x, const char *name) {
    const Orlop__VolumeListAnswer *a = fetch_volumes(x);
    for (size_t i = 0; a && i < a->n_volumes; i++)
        if (str_eq(a->volumes[i]->name, name)) return docker_volume(a->volumes[i]);
    return NULL;
}

static json_t *inspect_network(struct inspect *x, const char *name) {
    const Orlop__NetworkListAnswer *a = fetch_networks(x, name);
    return a && a->n_networks ? docker_network(a->networks[0]) : NULL;
}

static json_t *inspect_node(struct inspect *x, const char *name) {
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    q.node = name;
    const Orlop__NodeInfo *n = try_request(x, ORLOP__METHOD__NODE_INSPECT, &q.base);
    return n ? docker_node(n) : NULL;
}

static const struct {
    const char *type;
    json_t *(*find)(struct inspect *x, const char *name);
} kinds[] = {{"container", inspect_container},
             {"service", inspect_service},
             {"volume", inspect_volume},
             {"network", inspect_network},
             {"node", inspect_node}};

/* TYPE NULL: the first kind that has NAME. */
static json_t *find(struct inspect *x, const char *type, const char *name) {
    json_t *found = NULL;
    for (size_t i = 0; i < array_len(kinds) && !found; i++)
        if (!type || str_eq(type, kinds[i].type)) found = kinds[i].find(x, name);
    return found;
}

static int check_type(const char *type) {
    for (size_t i = 0; i < array_len(kinds); i++)
        if (!type || str_eq(type, kinds[i].type)) return 0;
    return args_error(&usage, "--type: '%s' is not container, service, volume, network or node",
                      type);
}

static int inspect_all(struct inspect *x, const char *type, const char *format,
                       const struct args *args) {
    json_auto_t *all = need(json_array());
    int r = 0;
    for (int i = 0; i < args->n; i++) {
        x->err = (struct err){0};
        json_t *found = find(x, type, args->operands[i]);
        int e = 0;
        if (!found && x->err.code)
            e = cli_fail(cli_exit_of(x->err.code), "%s", x->err.text);
        else if (!found)
            e = cli_fail(EXIT_NOT_FOUND, "no such %s '%s'",
                         type ? type : "container, service, volume, network or node",
                         args->operands[i]);
        else if (format)
            e = inspect_print(&usage, format, json_object(), found);
        else
            ensure(json_array_append_new(all, found) == 0);
        if (e) r = e;
    }
    int e = format ? 0 : render_json(json_incref(all));
    return r ? r : e;
}

int cmd_inspect(struct cli *cli, int argc, char **argv) {
    const char *format = NULL, *type = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {INSPECT_FORMAT(&format),
                               {0, "type", "container|service|volume|network|node", OPT_TEXT, &type,
                                "match only objects of this type"},
                               {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct inspect x = {.arena = &a};
    r = inspect_check_format(&usage, format);
    if (format && str_eq(format, "json")) format = NULL;
    if (!r) r = check_type(type);
    if (!r) r = project_app(cli, true, &x.app);
    if (!r) r = client_open(cli, &x.client);
    if (!r) r = inspect_all(&x, type, format, &args);
    client_close(x.client);
    mem_free(x.app);
    return r;
}
