// SPDX-License-Identifier: Apache-2.0
/* orlop run: starts the service's dependencies as `up` does, then a one-off container. That container starts only
 * once the client is attached, so no output is lost. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/container.h"
#include "cli/client/open.h"
#include "cli/client/route_compat.h"
#include "cli/client/state_version.h"
#include "cli/compose/pre_start.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/containers/oneoff.h"
#include "cli/operations/up/app_images.h"
#include "cli/operations/up/client_binds.h"
#include "cli/operations/up/deploy.h"
#include "cli/operations/up/image_volumes.h"
#include "cli/operations/up/rejected.h"
#include "cli/output/console.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "run [OPTIONS] SERVICE [COMMAND] [ARG...]",
    .summary = "Run a command in a new container of a service, and return its exit code. The\n"
               "service's dependencies are started first. Its ports are not published.",
    .examples = "orlop run --rm web sh",
    .min = 1,
    .max = -1,
    .stop_at_operand = true,
};

struct run {
    struct oneoff what;
    struct app_images images;
    bool detach, no_tty, want_tty, remove_orphans, quiet;
    uint32_t wait_timeout_s; /* 0: the default */
    struct client *client;
    struct compose_project *project; /* from the Compose files */
    Orlop__App *app;
    struct compose_project *changed; /* with the options applied */
    char *more;                      /* the options as YAML */
    Orlop__App *own;
    char *created;             /* name of the one-off service */
    struct arena status_arena; /* the latest status of the container */
    struct arena arena;
};

/* --- dependencies ----------------------------------------------------------------------------- */

static void collect_undeclared_volumes(struct run *x, const struct compose_project *p) {
    struct strv *new = &x->what.new_volumes;
    for (size_t i = 0; i < x->what.volumes.n; i++) {
        auto_free char *name = oneoff_parse_volume_name(x->what.volumes.v[i]);
        if (name && !compose_has_volume(p, name) && !strv_has(new, name))
            ensure(strv_add(new, name) == 0);
    }
}

static int load_project(struct cli *cli, struct run *x) {
    char *service = (char *) (uintptr_t) x->what.service;
    struct compose_options o = {.only = true, .alone = x->what.no_deps};
    const char *missing;
    ensure(strv_add(&o.services, service) == 0);
    int r = project_load(cli, &o, &x->project);
    if (!r) collect_undeclared_volumes(x, x->project);
    if (!r) r = compose_select(x->project, &service, 1, &missing);
    if (r == -ENOENT) r = cli_fail(EXIT_NOT_FOUND, "no such service '%s'", service);
    if (r < 0) r = cli_fail(EXIT_MANIFEST, "cannot select the service: %s", err_text(r));
    if (!r && compose_to_manifest(x->project, &x->arena, &x->app) < 0) r = EXIT_MANIFEST;
    if (x->project && r != EXIT_NOT_FOUND) compose_print_issues(x->project, stderr);
    strv_fini(&o.services);
    return r;
}

/* Reports an issue in the generated YAML under the option that produced its line. Warnings about
 * the Compose files were printed earlier. */
static void print_issues(const struct compose_project *p, const struct strv *options) {
    const struct compose_issue *all;
    size_t n = p ? compose_issues(p, &all) : 0;
    for (size_t i = 0; i < n; i++) {
        const struct compose_issue *issue = &all[i];
        bool ours = str_eq(issue->file, COMPOSE_MORE) && issue->line && issue->line <= options->n;
        const char *option = ours ? options->v[issue->line - 1] : "";
        if (*option)
            (void) cli_fail(EXIT_USAGE, "%s%s: %s", issue->warning ? "warning: " : "", option,
                            issue->text);
        else if (!issue->warning)
            (void) cli_fail(EXIT_USAGE, "with these options %s: %s", issue->path, issue->text);
    }
}

/* Merges the options as an additional Compose file. */
static int load_project_with_run_options(struct cli *cli, struct run *x) {
    char *service = (char *) (uintptr_t) x->what.service;
    auto_strv struct strv options = {0};
    x->more = oneoff_options_to_yaml(&x->what, &options);
    struct compose_options o = {.more = x->more, .only = true, .alone = x->what.no_deps};
    const char *missing;
    ensure(strv_add(&o.services, service) == 0);
    int r = x->more ? 0 : EXIT_USAGE;
    if (!r && (project_load_quietly(cli, &o, &x->changed) < 0 ||
               compose_select(x->changed, &service, 1, &missing) < 0 ||
               compose_to_manifest(x->changed, &x->arena, &x->own) < 0))
        r = EXIT_USAGE;
    print_issues(x->changed, &options);
    strv_fini(&o.services);
    return r;
}

static Orlop__Service *service_of(const Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return app->services[i];
    return NULL;
}

static int is_deployed(struct run *x, bool *ret) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = x->app->name;
    const Orlop__AppStatusAnswer *a;
    int r = client_call(x->client, ORLOP__METHOD__APP_STATUS, &q, &x->arena, &a);
    *ret = false;
    for (size_t i = 0; !r && !a->removing && i < a->n_services; i++)
        *ret |= str_eq(a->services[i]->service, x->what.service);
    return r;
}

static int apply_selected_services(struct run *x, const struct strv *only) {
    auto_strv struct strv keep = {0}, ranked = {0};
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    ensure(compose_inactive(x->project, &keep) == 0);
    ensure(compose_ranked(x->project, &ranked) == 0);
    q.ranked = ranked.v;
    q.n_ranked = ranked.n;
    q.app = x->app;
    q.remove_orphans = x->remove_orphans;
    q.only = only->v;
    q.n_only = only->n;
    q.keep = keep.v;
    q.n_keep = keep.n;
    q.start = true;
    Orlop__AppApplyAnswer *answer;
    int r = route_compat_check(x->client, x->app, &x->arena);
    if (!r) r = client_check_app_supported(x->client, x->app);
    if (!r) r = client_call_write(x->client, ORLOP__METHOD__APP_APPLY, &q, &x->arena, &answer);
    return r;
}

/* A service that is not deployed yet is applied with 0 replicas, to create its networks and
 * volumes. */
static int start_dependencies(struct run *x) {
    auto_strv struct strv only = {0};
    bool known;
    int r = is_deployed(x, &known);
    for (size_t i = 0; !r && i < x->app->n_services; i++) {
        const Orlop__Service *s = x->app->services[i];
        if (x->what.no_deps || str_eq(s->name, x->what.service)) continue;
        if (str_eq(s->pre_start_of, x->what.service)) continue;
        ensure(strv_add(&only, s->name) == 0);
    }
    size_t others = only.n;
    if (!r && !known) {
        Orlop__Service *s = need(service_of(x->app, x->what.service));
        pre_start_drop_dependencies(x->app, s);
        s->replicas = 0;
        s->schedule = NULL;
        s->autoscale = NULL;
        ensure(strv_add(&only, x->what.service) == 0);
    }
    if (!r && (only.n || x->remove_orphans)) {
        if (!only.n) ensure(strv_add(&only, "") == 0); /* selects no service */
        r = apply_selected_services(x, &only);
    }
    const struct deploy d = {.app = x->app->name, .only = only.v, .n_only = others};
    if (!r && others) r = deploy_follow(x->client, &d);
    return r;
}

/* --- the container -------------------------------------------------------------------------- */

/* Reuses the image digests that were resolved or built for the service. */
static void copy_image_digests_and_logins(const Orlop__App *from, Orlop__App *to) {
    for (size_t i = 0; i < to->n_services; i++) {
        const Orlop__Service *s = need(service_of(from, to->services[i]->name));
        to->services[i]->image_digest = s->image_digest;
        to->services[i]->never_pull = s->never_pull;
        for (size_t k = 0; k < to->services[i]->n_mounts; k++)
            for (size_t m = 0; m < s->n_mounts; m++)
                if (to->services[i]->mounts[k]->kind == ORLOP__MOUNT__KIND__IMAGE &&
                    str_eq(to->services[i]->mounts[k]->source, s->mounts[m]->source))
                    to->services[i]->mounts[k]->image_digest = s->mounts[m]->image_digest;
    }
    to->logins = from->logins;
    to->n_logins = from->n_logins;
}

static int create_oneoff_container(struct run *x, char **ret_name) {
    Orlop__AppRunRequest q = ORLOP__APP_RUN_REQUEST__INIT;
    copy_image_digests_and_logins(x->app, x->own);
    Orlop__Service *s = need(service_of(x->own, x->what.service));
    image_volumes_copy_inherited_mounts(need(service_of(x->app, s->name)), s, &x->arena);
    pre_start_drop_dependencies(x->own, s);
    q.app = x->own;
    q.service = x->created = oneoff_convert_service(&x->what, x->own, &x->arena, ret_name);
    int r = client_check_app_supported(x->client, x->own);
    return r ? r : client_write(x->client, ORLOP__METHOD__APP_RUN, &q);
}

/* Whether the one-off service still exists, so that its container may yet appear. */
static bool oneoff_exists(struct run *x) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    Orlop__TaskListAnswer *answer;
    q.app = x->own->name;
    q.services = &x->created;
    q.n_services = 1;
    return client_try(x->client, ORLOP__METHOD__TASK_LIST, &q, &x->arena, &answer, NULL) != -ENOENT;
}

static int send_lifecycle_request(struct run *x, const char *name, Orlop__LifeVerb verb,
                                  struct err *err) {
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    Orlop__RequestId id;
    char *names[] = {need(arena_strdup(&x->arena, name))};
    client_request_id(x->client, &id);
    q.request = &id;
    q.app = x->app->name;
    q.names = names;
    q.n_names = 1;
    q.verb = verb;
    Orlop__AppLifeAnswer *answer;
    return client_try(x->client, ORLOP__METHOD__APP_LIFE, &q, &x->arena, &answer, err);
}

static void remove_container(struct run *x, const char *name) {
    struct err err = {0};
    int r = send_lifecycle_request(x, name, ORLOP__LIFE_VERB__LIFE_REMOVE, &err);
    if (r < 0 && r != -ENOENT)
        render_message("orlop: %s will be removed later: %s", name, err.text);
}

/* A command that was reported as failed must not start unattended when the blocker is lifted. */
static int cancel_blocked_container(struct run *x, const Orlop__TaskInfo *t) {
    struct err err = {0};
    render_message("orlop: %s is blocked: %s", t->name, t->blocker);
    if (t->status->state >= ORLOP__TASK_STATE__RUNNING) return EXIT_DEPLOYMENT;
    if (send_lifecycle_request(x, t->name, ORLOP__LIFE_VERB__LIFE_STOP, &err) < 0)
        return cli_fail(EXIT_DEPLOYMENT, "cannot cancel %s, so it may start later: %s", t->name,
                        err.text);
    return cli_fail(EXIT_DEPLOYMENT, "%s was cancelled", t->name);
}

/* Waits until the container reaches STATE or exits. *RET is its status, or NULL if it was already
 * removed. */
static int wait_for_container_state(struct run *x, const char *name, Orlop__TaskState state,
                                    uint64_t *seen, const Orlop__TaskInfo **ret) {
    struct err err = {0};
    enum { SLOW_START_MS = 5000 }; /* the node's steps are noise unless the start is slow */
    char said[ERR_TEXT_MAX] = "";
    struct wait w = {.blocked_limit_s = x->wait_timeout_s};
    int64_t slow_at_ms = clock_mono_ms() + SLOW_START_MS;
    *ret = NULL;
    for (;;) {
        const Orlop__TaskInspectAnswer *a;
        int r = container_poll(x->client, name, seen, &w, &x->status_arena, &a, &err);
        if (r == -EDEADLK) return cancel_blocked_container(x, a->info);
        if (r == -ENOENT && *seen == CONTAINER_ABSENT) {
            if (oneoff_exists(x)) continue;
            fprintf(stderr, "orlop: %s has already exited and been removed\n", name);
            return 0;
        }
        if (r == -EINTR) return EXIT_INTERRUPTED;
        if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
        *ret = a->info;
        const Orlop__TaskStatus *now = a->info->status;
        if (now->state >= state) return 0;
        bool slow = now->state < ORLOP__TASK_STATE__RUNNING && clock_mono_ms() >= slow_at_ms;
        const char *why = slow && str_empty(a->info->waiting) ? now->reason : a->info->waiting;
        if (!str_empty(why) && !str_eq(why, said) && !x->quiet)
            render_message("orlop: %s: %s", name, why);
        snprintf(said, sizeof said, "%s", why);
    }
}

/* A --rm container is stopped when the reader of its output closes the pipe, as a local program would be. */
static int stop_and_remove(struct run *x, const char *name, uint64_t *seen) {
    const Orlop__TaskInfo *t;
    struct err err = {0};
    int r = send_lifecycle_request(x, name, ORLOP__LIFE_VERB__LIFE_STOP, &err);
    if (r < 0 && r != -ENOENT)
        return cli_fail(cli_exit_of(r), "cannot stop %s: %s", name, err.text);
    if (r == 0 && wait_for_container_state(x, name, ORLOP__TASK_STATE__COMPLETE, seen, &t) == 0)
        remove_container(x, name);
    return EXIT_FAILED;
}

static int attach_and_wait_for_exit(struct cli *cli, struct run *x, char *name) {
    uint64_t seen = CONTAINER_ABSENT;
    const Orlop__TaskInfo *t;
    int code = 0, r = wait_for_container_state(x, name, ORLOP__TASK_STATE__STARTING, &seen, &t);
    if (!r && !t) return EXIT_NOT_FOUND; /* removed by another client; exit code unknown */
    if (!r && !container_has_ended(t)) {
        bool unread = false;
        const struct console console = {
            .tty = x->what.tty, .no_stdin = !x->what.input, .ret_unread = &unread};
        Orlop__AttachRequest q = ORLOP__ATTACH_REQUEST__INIT;
        q.task = name;
        q.stdin_open = x->what.input;
        enum console_end end =
            console_run(x->client, &console, ORLOP__METHOD__ATTACH, &q.base, &code);
        if (unread && x->what.remove) return stop_and_remove(x, name, &seen);
        if (unread && !x->quiet)
            render_message(
                "orlop: the output was closed, but the container keeps running; remove it "
                "with 'orlop rm -f %s'",
                name);
        r = end == CONSOLE_FAILED
                ? code
                : wait_for_container_state(x, name, ORLOP__TASK_STATE__COMPLETE, &seen, &t);
    }
    if (r) return r;
    r = container_exit_code(t);
    cli->code_is_the_commands = true;
    if (x->what.remove) remove_container(x, name);
    return r;
}

static int wait_until_started_and_print_id(struct run *x, const char *name) {
    uint64_t seen = CONTAINER_ABSENT;
    const Orlop__TaskInfo *t;
    int r = wait_for_container_state(x, name, ORLOP__TASK_STATE__RUNNING, &seen, &t);
    if (r) return r;
    if (t && !t->status->attempt) return container_exit_code(t);
    puts(t ? container_id(t->container, t->task) : name);
    return EXIT_OK;
}

static bool env_has_variable(const struct strv *env, const char *entry) {
    size_t n = strcspn(entry, "=");
    for (size_t i = 0; i < env->n; i++)
        if (strncmp(env->v[i], entry, n) == 0 && (!env->v[i][n] || env->v[i][n] == '='))
            return true;
    return false;
}

/* Env files override the service's variables, and -e overrides both. */
static int read_env_files(struct run *x) {
    struct strv all = {0};
    int r = 0;
    for (size_t i = 0; i < x->what.env_files.n && r == 0; i++)
        r = compose_read_env(x->project, x->what.env_files.v[i], &all);
    for (size_t i = all.n; i > 0; i--) /* the last file wins */
        if (!env_has_variable(&x->what.env, all.v[i - 1]))
            ensure(strv_add(&x->what.env, all.v[i - 1]) == 0);
    strv_fini(&all);
    if (r < 0) compose_print_issues(x->project, stderr);
    return r < 0 ? EXIT_MANIFEST : 0;
}

/* The one-off container has its own manifest, to which --volume may have added bind mounts. */
static int upload_oneoff_bind_mounts(struct run *x) {
    struct app_images how = x->images;
    how.project = x->changed;
    how.quiet |= !x->what.volumes.n;
    return client_binds_upload_as_images(&how, x->own, &x->arena);
}

static int run(struct cli *cli, struct run *x) {
    const struct strv all = {0};
    char *name = NULL;
    int r = load_project(cli, x);
    if (!r) r = read_env_files(x);
    if (!r) r = load_project_with_run_options(cli, x);
    if (!r) r = client_open(cli, &x->client);
    x->images.cli = cli;
    x->images.client = x->client;
    x->images.project = x->project;
    x->images.only = &all;
    if (!r) r = app_images_pull_or_build(&x->images, x->app, &x->arena);
    if (!r) r = upload_oneoff_bind_mounts(x);
    if (!r && !x->quiet) rejected_warn_if_definition_failed(x->client, x->app, x->what.service);
    if (!r) r = start_dependencies(x);
    if (!r) r = create_oneoff_container(x, &name);
    arena_init(&x->status_arena, CLIENT_ARENA_MAX);
    if (!r)
        r = x->detach ? wait_until_started_and_print_id(x, name)
                      : attach_and_wait_for_exit(cli, x, name);
    arena_fini(&x->status_arena);
    client_close(x->client);
    return r;
}

int cmd_run(struct cli *cli, int argc, char **argv) {
    struct run x = {.what.input = true};
    struct oneoff *w = &x.what;
    bool quiet_build = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'d', "detach", NULL, OPT_FLAG, &x.detach,
         "run in the background and print the container ID"},
        {0, "rm", NULL, OPT_FLAG, &w->remove,
         "remove the container on exit (after 10 minutes if this client has disconnected)"},
        {0, "name", "NAME", OPT_TEXT, &w->name, "container name"},
        {'e', "env", "NAME[=VALUE]", OPT_LIST, &w->env, "set an environment variable (repeatable)"},
        {0, "env-from-file", "FILE", OPT_LIST, &w->env_files,
         "read environment variables from this file"},
        {'u', "user", "USER[:GROUP]", OPT_TEXT, &w->user, "user to run as"},
        {'w', "workdir", "DIR", OPT_TEXT, &w->workdir, "working directory"},
        {'v', "volume", "SOURCE:TARGET", OPT_LIST, &w->volumes, "add a mount"},
        {'p', "publish", "PORT[:PORT]", OPT_LIST, &w->publish, "publish this port"},
        {'P', "service-ports", NULL, OPT_FLAG, &w->service_ports, "publish the service's ports"},
        {0, "no-deps", NULL, OPT_FLAG, &w->no_deps, "do not start dependencies"},
        {0, "entrypoint", "COMMAND", OPT_TEXT, &w->entrypoint, "override the entrypoint"},
        {'l', "label", "NAME=VALUE", OPT_LIST, &w->labels, "add a label"},
        {0, "cap-add", "NAME", OPT_LIST, &w->cap_add, "add a capability"},
        {0, "cap-drop", "NAME", OPT_LIST, &w->cap_drop, "drop a capability"},
        {0, "use-aliases", NULL, OPT_FLAG, &w->use_aliases,
         "give the container the service's DNS names"},
        {'i', "interactive", NULL, OPT_FLAG, &w->input, "forward stdin (default)"},
        {'t', "tty", NULL, OPT_FLAG, &x.want_tty,
         "allocate a terminal (default when run from one)"},
        {'T', "no-TTY", NULL, OPT_FLAG, &x.no_tty, "do not allocate a terminal"},
        {0, "no-tty", NULL, OPT_FLAG, &x.no_tty, NULL},
        {0, "build", NULL, OPT_FLAG, &x.images.build, "rebuild the image even if it exists"},
        {0, "pull", "POLICY", OPT_TEXT, &x.images.pull, "always, missing or never"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &x.wait_timeout_s,
         "how long to wait while the container is blocked"},
        {0, "quiet-pull", NULL, OPT_FLAG, &x.images.quiet, "do not show pull progress"},
        {0, "quiet-build", NULL, OPT_FLAG, &quiet_build, NULL},
        {'q', "quiet", NULL, OPT_FLAG, &x.quiet, "print only the container's output"},
        {0, "remove-orphans", NULL, OPT_FLAG, &x.remove_orphans,
         "remove services that are not in the file"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    const char *pull = x.images.pull;
    if (pull && !str_eq(pull, "always") && !str_eq(pull, "missing") && !str_eq(pull, "never"))
        r = args_error(&usage, "--pull: '%s' is not always, missing or never", pull);
    x.images.quiet |= x.quiet || quiet_build;
    w->service = args.operands[0];
    w->command = args.operands + 1;
    w->attached = !x.detach;
    if (x.detach) w->input = false;
    if (!r && !x.detach) r = console_choose_tty(x.want_tty, x.no_tty, &w->tty);
    arena_init(&x.arena, CLIENT_ARENA_MAX);
    if (!r) r = run(cli, &x);
    arena_fini(&x.arena);
    compose_project_free(x.project);
    compose_project_free(x.changed);
    mem_free(x.more);
    struct strv *const lists[] = {&w->env,     &w->env_files, &w->labels,   &w->volumes,
                                  &w->publish, &w->cap_add,   &w->cap_drop, &w->new_volumes};
    for (size_t i = 0; i < array_len(lists); i++) strv_fini(lists[i]);
    return r;
}
