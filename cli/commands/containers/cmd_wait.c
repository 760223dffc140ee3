// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "cli/client/container.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/up/deploy.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static const struct usage usage = {
    .line = "wait [OPTIONS] SERVICE|CONTAINER...",
    .may_harm = true,
    .summary = "Wait until containers exit, print their exit codes, and return the last one.",
    .min = 1,
    .max = -1,
};

/* An exit counts even if the restart policy starts the container again. */
static int wait_for_container_exit(struct client *c, const char *id, const char *name,
                                   int *ret_code) {
    uint64_t seen = 0;
    uint32_t attempt = 0;
    for (;;) {
        struct arena a;
        struct err err = {0};
        const Orlop__TaskInspectAnswer *t;
        arena_init(&a, CLIENT_ARENA_MAX);
        int r = container_wait_for_change(c, id, &seen, &a, &t, &err);
        bool over = false;
        if (r == 0) {
            const Orlop__TaskStatus *s = t->info->status;
            over = container_has_ended(t->info) || (attempt && s->attempt > attempt);
            if (!attempt) attempt = s->attempt;
            if (over) *ret_code = s->exit_code;
        }
        arena_fini(&a);
        if (r == -EINTR) return EXIT_INTERRUPTED;
        if (r == -ENOENT) return cli_fail(EXIT_NOT_FOUND, "container %s was removed", name);
        if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
        if (!over) continue;
        printf("container \"%s\" exited with status code %d\n", name, *ret_code);
        fflush(stdout);
        return 0;
    }
}

static int fetch_task_list(struct client *c, const Orlop__TaskListRequest *q, struct arena *a,
                           const Orlop__TaskListAnswer **ret) {
    Orlop__TaskListAnswer *answer = NULL;
    int r = client_call(c, ORLOP__METHOD__TASK_LIST, q, a, &answer);
    *ret = answer;
    return r;
}

/* Selects the newest task of each container, if the list has it. */
static bool is_newest_listed(const Orlop__TaskListAnswer *all, const Orlop__TaskInfo *t) {
    for (size_t i = 0; i < all->n_tasks; i++)
        if (all->tasks[i]->newest && str_eq(all->tasks[i]->name, t->name))
            return all->tasks[i] == t;
    return true;
}

static int list_containers(struct client *c, const char *app, const struct args *args,
                           struct arena *a, const Orlop__TaskListAnswer **ret) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    if (app) q.app = app;
    q.services = args->operands;
    q.n_services = (size_t) args->n;
    const int r = fetch_task_list(c, &q, a, ret);
    if (r || (*ret)->n_tasks) return r;

    q.all = true; /* a short-lived container may have exited already */
    return fetch_task_list(c, &q, a, ret);
}

/* `up -d` returns before the scheduler has created the containers. */
static int wait_until_created(struct client *c, const char *app, const struct args *args) {
    enum { POLL_MS = 20 };
    const struct strv named = {.v = args->operands, .n = (size_t) args->n};
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = app;
    for (;;) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const Orlop__TaskListAnswer *tasks;
        const Orlop__AppStatusAnswer *status;
        int r = list_containers(c, app, args, &a, &tasks);
        if (r || tasks->n_tasks) return r;
        if ((r = client_call(c, ORLOP__METHOD__APP_STATUS, &q, &a, &status))) return r;

        bool is_pending = false;
        for (size_t i = 0; i < status->n_services; i++) {
            const Orlop__ServiceStatus *svc = status->services[i];
            is_pending |=
                strv_has(&named, svc->service) && !svc->settled && !svc->failed && !*svc->blocker;
        }
        if (!is_pending) return 0;
        if (client_wait(c, POLL_MS) < 0) return EXIT_INTERRUPTED;
    }
}

static int wait_all(struct client *c, char *app, const struct args *args, struct arena *a,
                    int *ret_code) {
    const Orlop__TaskListAnswer *tasks;
    int r = app ? wait_until_created(c, app, args) : 0;
    if (!r) r = list_containers(c, app, args, a, &tasks);
    if (!r && !tasks->n_tasks) return cli_fail(EXIT_FAILED, "no containers to wait for");
    for (size_t i = 0; !r && i < tasks->n_tasks; i++)
        if (is_newest_listed(tasks, tasks->tasks[i]))
            r = wait_for_container_exit(c, tasks->tasks[i]->task, tasks->tasks[i]->name, ret_code);
    return r;
}

static int remove_app(struct client *c, char *app, struct arena *a) {
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    q.app = app;
    q.leave_networks = true;
    Orlop__WriteAnswer *answer;
    int r = client_call_write(c, ORLOP__METHOD__APP_REMOVE, &q, a, &answer);
    return r ? r : deploy_follow_removal(c, app, 0);
}

int cmd_wait(struct cli *cli, int argc, char **argv) {
    bool down = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "down-project", NULL, OPT_FLAG, &down, "then remove the app, as 'orlop down' does"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    auto_free char *app = NULL;
    struct client *c = NULL;
    struct arena a;
    int code = 0;
    arena_init(&a, CLIENT_ARENA_MAX);
    r = project_app(cli, !down, &app);
    if (!r) r = client_open(cli, &c);
    if (!r) client_catch_interrupt(c);
    if (!r) r = wait_all(c, app, &args, &a, &code);
    if (!r && down) r = remove_app(c, app, &a);
    client_close(c);
    arena_fini(&a);
    if (r) return r;
    cli->code_is_the_commands = true;
    return code;
}
