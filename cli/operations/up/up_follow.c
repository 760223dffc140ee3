// SPDX-License-Identifier: Apache-2.0
#include "up.h"

#include <stdio.h>
#include <string.h>

#include "app_changes.h"
#include "cli/client/client.h"
#include "cli/client/hint.h"
#include "cli/client/open.h"
#include "cli/core/mode.h"
#include "cli/output/logview.h"
#include "deploy.h"
#include "failure.h"
#include "proto/base/mem.h"
#include "wait_started.h"

/* Skips services with `attach: false`. */
int up_follow_logs(struct cli *cli, const struct compose_project *p, const Orlop__App *app,
                   const struct strv *only, int64_t since_unix_ns) {
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    auto_strv struct strv shown = {0};
    int r = EXIT_OK;
    for (size_t i = 0; i < app->n_services; i++) {
        const char *name = app->services[i]->name;
        if ((only->n == 0 || strv_has(only, name)) && compose_is_attached(p, name))
            ensure(strv_add(&shown, name) == 0);
    }
    q.app = app->name;
    q.services = shown.v;
    q.n_services = shown.n;
    q.follow = true;
    q.tail = LOGVIEW_ALL;
    q.since_unix_ns = since_unix_ns;
    if (shown.n > 0) {
        fprintf(stderr, "orlop: Ctrl+C leaves the app running; '%s -p %s down' removes it\n",
                hint_command(), app->name);
        r = logview_run(cli, (struct logview){0}, &q);
    }
    return r;
}

/* Lists the services that a service in JUDGED depends on with `service_completed_successfully`. */
static void find_run_to_completion_deps(const Orlop__App *app, const struct strv *judged,
                                        struct strv *ret) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        for (size_t k = 0; strv_has(judged, s->name) && k < s->n_depends_on; k++)
            if (s->depends_on[k]->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED)
                ensure(strv_add(ret, s->depends_on[k]->service) == 0);
    }
}

/* Waits for the named services, or all in the file. Services of inactive profiles are ignored. */
static int wait_for_deployment(struct client *c, const struct up *up, const Orlop__App *app,
                               const struct strv *only) {
    auto_strv struct strv judged = {0}, others = {0};
    for (size_t i = 0; i < app->n_services; i++)
        if (only->n == 0 || strv_has(only, app->services[i]->name))
            ensure(strv_add(&judged, app->services[i]->name) == 0);
    for (size_t i = 0; i < up->affected.n; i++) ensure(strv_add(&others, up->affected.v[i]) == 0);
    int r = app_changes_list_pending_services(c, app->name, only, &others);
    if (r) return r;
    for (size_t i = 0; i < others.n; i++) ensure(strv_add(&judged, others.v[i]) == 0);
    struct deploy d = {.app = app->name,
                       .only = judged.v,
                       .n_only = judged.n,
                       .timeout_s = up->timeout_s,
                       .updates = true,
                       .brief = true,
                       .starts = true,
                       .may_stay_stopped = others,
                       .revision = up->revision};
    return deploy_follow(c, &d);
}

/* --attach selects exclusively. Otherwise this hides `attach: false`, --no-attach and, by default,
 * the dependencies of the named services. */
static bool should_show_logs(const struct up *up, const struct compose_project *p,
                             const struct args *args, const char *service) {
    if (up->attach.n) return strv_has(&up->attach, service);
    if (args->n && !up->attach_deps && !up_is_service_in_args(args, service)) return false;
    return compose_is_attached(p, service) && !strv_has(&up->no_attach, service);
}

static void list_container_names(const struct cli *cli, const Orlop__App *app,
                                 const Orlop__Service *s, struct strv *ret) {
    const char *of = mode_of(cli)->attaches ? "" : app->name, *dash = *of ? "-" : "";
    for (uint32_t k = 1; k <= s->replicas; k++)
        ensure(strv_take(ret, need(str_empty(s->container_name)
                                       ? mem_printf("%s%s%s-%u", of, dash, s->name, k)
                                       : mem_strdup(s->container_name))) == 0);
}

/* The attach options must name services that are being started. */
int up_check_attach_options(const struct up *up, const Orlop__App *app, const struct strv *only) {
    const struct strv from = {.v = (const char *[]){up->attached.code_from},
                              .n = up->attached.code_from != NULL};
    const struct strv *const lists[] = {&up->attach, &up->no_attach, &from};
    for (size_t i = 0; i < array_len(lists); i++)
        for (size_t k = 0; k < lists[i]->n; k++) {
            const char *name = lists[i]->v[k];
            if (!up_find_service(app, name, strlen(name)) || (only->n && !strv_has(only, name)))
                return cli_fail(EXIT_NOT_FOUND,
                                "service %s is not started, so it cannot be attached", name);
        }
    return 0;
}

/* The file watcher could otherwise restart a container that is being stopped. */
static void end_watcher(void *watcher) {
    up_watch_stop_watcher(watcher);
}

static int attach(struct cli *cli, struct up *up, const struct compose_project *p,
                  const struct args *args, const struct strv *started, const Orlop__App *app,
                  int64_t since_unix_ns) {
    auto_strv struct strv shown = {0}, names = {0}, jobs = {0};
    int r;
    find_run_to_completion_deps(app, started, &jobs);
    up->attached.jobs = &jobs;
    for (size_t i = 0; i < started->n; i++) {
        const char *name = started->v[i];
        if (!should_show_logs(up, p, args, name)) continue;
        ensure(strv_add(&shown, name) == 0);
        list_container_names(cli, app, up_find_service(app, name, strlen(name)), &names);
    }
    up->attached.app = app->name;
    up->attached.names = &names;
    up->attached.services = started;
    up->attached.shown = &shown;
    up->attached.end = up->any_exit      ? ATTACHED_ANY
                       : up->any_failure ? ATTACHED_FAILURE
                                         : ATTACHED_ALL;
    up->attached.before_stop = end_watcher;
    up->attached.ctx = &up->watcher;
    up->attached.stays = up->watch;
    up->attached.before = up->before;
    up->attached.how.short_names = mode_of(cli)->attaches;
    up->attached.since_unix_ns = since_unix_ns;
    if (shown.n)
        r = attached_run(cli, up->usage, &up->attached);
    else
        r = cli_fail(EXIT_USAGE, "no service is left to attach to: use 'up -d'");
    return r;
}

static int wait_for_containers_started(struct client *c, const struct up *up, const Orlop__App *app,
                                       const struct strv *services) {
    auto_strv struct strv jobs = {0};
    find_run_to_completion_deps(app, services, &jobs);
    return wait_started_run(c, &(struct started){.app = app->name,
                                                 .services = services,
                                                 .jobs = &jobs,
                                                 .before = up->before,
                                                 .timeout_s = up->timeout_s,
                                                 .revision = up->revision});
}

/* Watching needs running containers. Uses a temporary client, so that its Ctrl-C handler is gone
 * when the log viewer takes over. */
static int connect_and_wait_until_started(struct cli *cli, const struct up *up,
                                          const Orlop__App *app, const struct strv *started) {
    auto_client struct client *c = NULL;
    int r = client_open(cli, &c);
    if (!r) r = wait_for_containers_started(c, up, app, started);
    return r;
}

/* After the app is submitted, waits or attaches as the options request. */
int up_follow(struct cli *cli, struct client *c, struct up *up, const struct compose_project *p,
              const struct args *args, const Orlop__App *app, const struct strv *only,
              int64_t begin) {
    auto_strv struct strv started = {0};
    int r = EXIT_OK;
    for (size_t i = 0; i < app->n_services; i++)
        if (only->n == 0 || strv_has(only, app->services[i]->name))
            ensure(strv_add(&started, app->services[i]->name) == 0);
    if (up->attaches && up->watch) r = connect_and_wait_until_started(cli, up, app, &started);
    if (up->watch && r == EXIT_DEPLOYMENT) r = EXIT_OK; /* a file change may fix it */
    if (!r && up->attaches) up_watch_signal_start(&up->watcher);
    if (up->attaches)
        r = r ? r : attach(cli, up, p, args, &started, app, begin);
    else if (up->starts)
        r = wait_for_containers_started(c, up, app, &started);
    else if (!up->detach)
        r = wait_for_deployment(c, up, app, only);
    if (r == EXIT_DEPLOYMENT && !up->attaches)
        failure_print_summary(cli, c,
                              &(struct failed_up){app->name, &started, up->revision, begin});
    return r;
}
