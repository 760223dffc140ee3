// SPDX-License-Identifier: Apache-2.0
/* orlop run: creates a one-off container. It starts only once the client is attached, so no output is lost. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/container.h"
#include "cli/core/args.h"
#include "cli/operations/run/oneoff_prepare.h"
#include "cli/output/console.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "run [OPTIONS] SERVICE [COMMAND] [ARG...]",
    .may_harm = true,
    .summary = "Run a command in a new container of a service, and return its exit code. The\n"
               "service's dependencies are started first. Its ports are not published.\n"
               "The Compose files are read only where the app was last deployed from. Elsewhere\n"
               "the accepted release runs, and no other service is replaced.",
    .examples = "orlop run --rm web sh\n"
                "orlop -p shop run --rm web sh  # needs no Compose file",
    .min = 1,
    .max = -1,
    .stop_at_operand = true,
};

struct run {
    struct oneoff what;
    struct app_images images;
    bool detach, no_tty, want_tty;
    uint32_t wait_timeout_s; /* 0: the default */
    struct client *client;
    Orlop__App *app;           /* the one-off's manifest */
    const char *created;       /* name of the one-off service */
    struct arena status_arena; /* the latest status of the container */
    struct arena arena;
};

static int create_oneoff_container(struct run *x, const char **ret_name) {
    Orlop__AppRunRequest q = ORLOP__APP_RUN_REQUEST__INIT;
    q.app = x->app;
    q.service = x->created = oneoff_convert_service(&x->what, x->app, &x->arena, ret_name);
    return client_write(x->client, ORLOP__METHOD__APP_RUN, &q);
}

/* Whether the one-off service still exists, so that its container may yet appear. */
static bool oneoff_exists(struct run *x) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    Orlop__TaskListAnswer *answer;
    q.app = x->app->name;
    q.services = &x->created;
    q.n_services = 1;
    return client_try(x->client, ORLOP__METHOD__TASK_LIST, &q, &x->arena, &answer, NULL) != -ENOENT;
}

static int send_lifecycle_request(struct run *x, const char *name, Orlop__LifeVerb verb,
                                  struct err *err) {
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    Orlop__RequestId id;
    const char *names[] = {need(arena_strdup(&x->arena, name))};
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
        if (!str_empty(why) && !str_eq(why, said) && !x->what.quiet)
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

static int attach_and_wait_for_exit(struct cli *cli, struct run *x, const char *name) {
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
        if (unread && !x->what.quiet)
            render_message(
                "orlop: the output was closed, but the container keeps running; remove it "
                "with 'orlop rm -f %s'",
                name);
        if (end == CONSOLE_FAILED && !unread)
            render_message("orlop: %s may still be running; 'orlop -p %s ps -a' shows its state",
                           name, x->app->name);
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
    puts(t ? t->container : name);
    return EXIT_OK;
}

static int run(struct cli *cli, struct run *x) {
    const char *name = NULL;
    x->images.cli = cli;
    int r = oneoff_prepare(&x->what, &x->images, &x->arena, &x->app);
    x->client = x->images.client;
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
        {0, "from-file", NULL, OPT_FLAG, &w->from_file,
         "take the service from the Compose files, wherever the app was deployed from"},
        {0, "build", NULL, OPT_FLAG, &x.images.build,
         "rebuild the image even if it exists; implies --from-file"},
        {0, "pull", "POLICY", OPT_TEXT, &x.images.pull, "always, missing or never"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &x.wait_timeout_s,
         "how long to wait while the container is blocked"},
        {0, "quiet-pull", NULL, OPT_FLAG, &x.images.quiet, "do not show pull progress"},
        {0, "quiet-build", NULL, OPT_FLAG, &quiet_build, NULL},
        {'q', "quiet", NULL, OPT_FLAG, &w->quiet, "print only the container's output"},
        {0, "remove-orphans", NULL, OPT_FLAG, &w->remove_orphans,
         "remove services that are not in the file"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    const char *pull = x.images.pull;
    if (pull && !str_eq(pull, "always") && !str_eq(pull, "missing") && !str_eq(pull, "never"))
        r = args_error(&usage, "--pull: '%s' is not always, missing or never", pull);
    x.images.quiet |= w->quiet || quiet_build;
    w->from_file |= x.images.build;
    w->service = args.operands[0];
    w->command = args.operands + 1;
    w->attached = !x.detach;
    if (x.detach) w->input = false;
    if (!r && !x.detach) r = console_choose_tty(x.want_tty, x.no_tty, &w->tty);
    arena_init(&x.arena, CLIENT_ARENA_MAX);
    if (!r) r = run(cli, &x);
    arena_fini(&x.arena);
    struct strv *const lists[] = {&w->env,     &w->env_files, &w->labels,   &w->volumes,
                                  &w->publish, &w->cap_add,   &w->cap_drop, &w->new_volumes};
    for (size_t i = 0; i < array_len(lists); i++) strv_fini(lists[i]);
    return r;
}
