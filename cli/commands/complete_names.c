// SPDX-License-Identifier: Apache-2.0
/* Completes object names from the Compose file and the scheduler. A failed request yields no names. */
#include <ctype.h>
#include <string.h>

#include "cli/client/open.h"
#include "cli/core/project.h"
#include "cli/operations/containers/containers.h"
#include "complete.h"
#include "help.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"
#include "subcommand.h"

enum { PATIENCE_MS = 500 }; /* completion is interactive */

/* --- from the Compose file -------------------------------------------------------------------- */

static void add_compose_services_or_profiles(struct cli *cli, bool profiles, struct strv *ret) {
    const struct compose_options any = {
        .no_consistency = true, .no_env_resolution = true, .permissive = true};
    struct compose_project *p = NULL;
    if (project_load(cli, &any, &p) == 0) {
        (void) !(profiles ? compose_profiles(p, ret) : compose_services(p, ret));
        if (!profiles) (void) compose_inactive(p, ret);
    }
    compose_project_free(p);
}

static void add_profiles(struct cli *cli, struct strv *ret) {
    add_compose_services_or_profiles(cli, true, ret);
}

/* --- from the scheduler ----------------------------------------------------------------------- */

static void request_names(struct cli *cli, uint32_t method, const ProtobufCMessage *request,
                          void (*take)(const void *answer, struct strv *ret), struct strv *ret) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err err = {0};
    void *answer;
    if (client_open(cli, &c) == 0) {
        client_set_retry_ms(c, PATIENCE_MS);
        if (client_try_untyped(c, method, request, &a, &answer, &err) == 0) take(answer, ret);
    }
}

static void collect_container_names(const void *answer, struct strv *ret) {
    const Orlop__TaskListAnswer *a = answer;
    for (size_t i = 0; i < a->n_tasks; i++)
        if (!strv_has(ret, a->tasks[i]->name)) ensure(strv_add(ret, a->tasks[i]->name) == 0);
}

static void collect_service_names(const void *answer, struct strv *ret) {
    const Orlop__TaskListAnswer *a = answer;
    for (size_t i = 0; i < a->n_tasks; i++)
        if (!strv_has(ret, a->tasks[i]->service)) ensure(strv_add(ret, a->tasks[i]->service) == 0);
}

static void collect_image_names(const void *answer, struct strv *ret) {
    const Orlop__ImageListAnswer *a = answer;
    for (size_t i = 0; i < a->n_images; i++)
        for (size_t k = 0; k < a->images[i]->n_names; k++)
            ensure(strv_add(ret, a->images[i]->names[k]) == 0);
}

static void add_from_tasks(struct cli *cli, void (*take)(const void *, struct strv *),
                           struct strv *ret) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    char *app = NULL;
    if (project_app(cli, true, &app) == 0 && app) q.app = app;
    q.all = true;
    request_names(cli, ORLOP__METHOD__TASK_LIST, &q.base, take, ret);
    mem_free(app);
}

static void add_containers(struct cli *cli, struct strv *ret) {
    add_from_tasks(cli, collect_container_names, ret);
}

/* With -p and no -f, queries the scheduler, because the Compose file may not be here. */
static void add_services(struct cli *cli, struct strv *ret) {
    if (cli->project.name && !cli->project.files.n)
        add_from_tasks(cli, collect_service_names, ret);
    else
        add_compose_services_or_profiles(cli, false, ret);
}

static void add_apps(struct cli *cli, struct strv *ret) {
    Orlop__AppListRequest q = ORLOP__APP_LIST_REQUEST__INIT;
    request_names(cli, ORLOP__METHOD__APP_LIST, &q.base, list_names, ret);
}

static void add_networks(struct cli *cli, struct strv *ret) {
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    request_names(cli, ORLOP__METHOD__NETWORK_LIST, &q.base, list_names, ret);
}

static void add_nodes(struct cli *cli, struct strv *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    request_names(cli, ORLOP__METHOD__NODE_LIST, &q.base, list_names, ret);
}

static void add_snapshots(struct cli *cli, struct strv *ret) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    request_names(cli, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q.base, list_names, ret);
}

static void add_volumes(struct cli *cli, struct strv *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    request_names(cli, ORLOP__METHOD__VOLUME_LIST, &q.base, list_names, ret);
}

static void add_images(struct cli *cli, struct strv *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    request_names(cli, ORLOP__METHOD__IMAGE_LIST, &q.base, collect_image_names, ret);
}

/* ---------------------------------------------------------------------------------------------- */

static void add_topics(struct cli *cli, struct strv *ret) {
    (void) cli;
    for (const struct help_topic *t = help_topics; t->name; t++)
        ensure(strv_add(ret, t->name) == 0);
}

static const struct {
    const char *what;
    void (*add)(struct cli *cli, struct strv *ret);
} names[] = {
    {"APP", add_apps},           {"CONTAINER", add_containers}, {"IMAGE", add_images},
    {"NETWORK", add_networks},   {"NODE", add_nodes},           {"PROFILE", add_profiles},
    {"SERVICE", add_services},   {"TOPIC", add_topics},         {"VOLUME", add_volumes},
    {"SNAPSHOT", add_snapshots},
};

static bool is_path_placeholder(const char *what) {
    return str_eq(what, "FILE") || str_eq(what, "DIR") || str_eq(what, "PATH");
}

static void add_completions_for(struct cli *cli, char *what, struct completions *ret) {
    what[strcspn(what, "=[:")] = 0; /* "SERVICE=NUM" begins with the service */
    if (islower((unsigned char) *what)) ensure(strv_add(&ret->list, what) == 0);
    ret->files |= is_path_placeholder(what);
    for (size_t i = 0; i < array_len(names); i++)
        if (str_eq(what, names[i].what)) names[i].add(cli, &ret->list);
}

void complete_names(struct cli *cli, const char *what, struct completions *ret) {
    auto_free char *copy = need(mem_strdup(what));
    for (char *save = NULL, *one = strtok_r(copy, "|", &save); one;
         one = strtok_r(NULL, "|", &save))
        add_completions_for(cli, one, ret);
}
