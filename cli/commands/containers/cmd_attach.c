// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <unistd.h>

#include "cli/client/container.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/output/console.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "attach [OPTIONS] SERVICE|CONTAINER",
    .summary = "Connect to the input and output of a container's main process. Exits with that\n"
               "process's code, or when you detach.",
    .min = 1,
    .max = 1,
};

struct attach {
    bool no_stdin, proxy;
    uint32_t index;
    const char *keys;
    struct client *client;
    struct arena arena;
};

/* Selects the first running container, or the one given by --index. */
static int select_container(struct attach *x, char *app, const char *name,
                            const Orlop__TaskInfo **ret) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    if (app) q.app = app;
    q.services = &name;
    q.n_services = 1;
    const Orlop__TaskListAnswer *list;
    int r = client_call(x->client, ORLOP__METHOD__TASK_LIST, &q, &x->arena, &list);
    if (r) return r;
    *ret = NULL;
    for (size_t i = 0; i < list->n_tasks; i++) {
        const Orlop__TaskInfo *t = list->tasks[i];
        if (t->status->state != ORLOP__TASK_STATE__RUNNING || (x->index && t->slot != x->index))
            continue;
        if (!*ret || t->slot < (*ret)->slot) *ret = t;
    }
    return *ret ? 0 : cli_fail(EXIT_NOT_FOUND, "no container of %s is running", name);
}

static int wait_for_exit_code(struct attach *x, const Orlop__TaskInfo *t, uint64_t *seen) {
    uint32_t attempt = t->status->attempt;
    for (;;) {
        const Orlop__TaskInspectAnswer *now;
        struct err err = {0};
        int r = container_wait_for_change(x->client, t->task, seen, &x->arena, &now, &err);
        if (r == -ENOENT) return EXIT_OK; /* removed on exit */
        if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
        if (container_has_ended(now->info) || now->info->status->attempt != attempt)
            return now->info->status->exit_code;
    }
}

static int attach(struct cli *cli, struct attach *x, char *app, const char *name) {
    const Orlop__TaskInfo *t;
    const Orlop__TaskInspectAnswer *whole;
    uint64_t seen = 0;
    struct err err = {0};
    int code, r = select_container(x, app, name, &t);
    if (r || !t) return r;
    r = container_wait_for_change(x->client, t->task, &seen, &x->arena, &whole, &err);
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    Orlop__AttachRequest q = ORLOP__ATTACH_REQUEST__INIT;
    q.task = t->task;
    q.stdin_open = !x->no_stdin;
    const struct console console = {.tty = whole->spec->tty && isatty(STDIN_FILENO),
                                    .no_stdin = x->no_stdin,
                                    .keeps_signals = !x->proxy,
                                    .leave = x->keys};
    enum console_end end = console_run(x->client, &console, ORLOP__METHOD__ATTACH, &q.base, &code);
    if (end == CONSOLE_DETACHED) return EXIT_OK;
    if (end != CONSOLE_CLOSED) return code;
    cli->code_is_the_commands = true;
    return wait_for_exit_code(x, t, &seen);
}

int cmd_attach(struct cli *cli, int argc, char **argv) {
    struct attach x = {.proxy = true, .keys = "ctrl-p,ctrl-q"};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "index", "N", OPT_NUMBER, &x.index,
         "replica number, from 1 (default: the first running)"},
        {0, "no-stdin", NULL, OPT_FLAG, &x.no_stdin, "do not attach stdin"},
        {0, "sig-proxy", NULL, OPT_FLAG, &x.proxy,
         "forward signals (default); with =false, signals stop orlop instead"},
        {0, "detach-keys", "KEYS", OPT_TEXT, &x.keys,
         "key sequence for detaching (default: ctrl-p,ctrl-q)"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    char keys[16];
    size_t n;
    if (!console_parse_detach_keys(x.keys, keys, sizeof keys, &n))
        r = args_error(&usage, "--detach-keys: invalid key sequence '%s' (example: ctrl-p,ctrl-q)",
                       x.keys);
    auto_free char *app = NULL;
    arena_init(&x.arena, CLIENT_ARENA_MAX);
    if (!r) r = project_app(cli, true, &app);
    if (!r) r = client_open(cli, &x.client);
    if (!r) r = attach(cli, &x, app, args.operands[0]);
    client_close(x.client);
    arena_fini(&x.arena);
    return r;
}
