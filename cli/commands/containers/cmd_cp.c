// SPDX-License-Identifier: Apache-2.0
/* orlop cp: streams a tar archive between a container and local files, stdin/stdout or another container. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/containers/transfer.h"
#include "cli/output/console.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "cp [OPTIONS] SERVICE|CONTAINER:PATH PATH|-|SERVICE|CONTAINER:PATH\n"
            "       orlop cp [OPTIONS] PATH|- SERVICE|CONTAINER:PATH",
    .summary = "Copy files to or from a running or stopped container. '-' means a tar archive on\n"
               "stdin or stdout. Without --archive, files copied out are owned by you, and files\n"
               "copied in by root.",
    .examples = "orlop cp web:/etc/nginx/nginx.conf .\n"
                "orlop cp db:/data - >data.tar",
    .min = 2,
    .max = 2,
};

struct cp {
    bool owners, follow;
    uint32_t index;
    char *app; /* NULL: containers of any app */
};

/* Returns the PATH of "NAME:PATH". An argument that starts with "/" or "." is always local. */
static const char *remote_path(const char *arg) {
    const char *colon = strchr(arg, ':');
    return *arg == '/' || *arg == '.' || !colon || colon == arg ? NULL : colon + 1;
}

/* Runs the container's side of the copy. Reads FD if WRITE is set, and otherwise writes it. */
static int copy_remote(struct cli *cli, const struct cp *x, const char *arg, bool write, int fd) {
    struct client *c = NULL;
    int code = client_open(cli, &c);
    if (code) return code;
    const char *path = remote_path(arg);
    auto_free char *name = need(mem_strdup(arg));
    name[path - arg - 1] = 0;
    auto_free char *whole = need(mem_printf("%s%s", *path == '/' ? "" : "/", path));
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    if (x->app) q.app = x->app;
    q.service = name;
    q.slot = x->index;
    q.path = whole;
    q.write = write;
    q.into = write && fd == STDIN_FILENO;
    q.owners = x->owners || q.into;
    q.follow = x->follow;
    /* The child that sends the archive has already reported ENODATA. */
    const struct console console = {.no_stdin = !write,
                                    .in = write ? fd : 0,
                                    .out = write ? 0 : fd,
                                    .told = q.into ? 0 : -ENODATA,
                                    .keeps_signals = true};
    enum console_end end = console_run(c, &console, ORLOP__METHOD__COPY, &q.base, &code);
    client_close(c);
    return end == CONSOLE_DETACHED ? EXIT_INTERRUPTED : code;
}

/* The local side runs concurrently in T. The side that fails first prints the error. */
static int run_transfer(struct cli *cli, const struct cp *x, const char *remote, bool write,
                        struct transfer *t) {
    int r = copy_remote(cli, x, remote, write, t->fd);
    int other = transfer_close_and_wait(t);
    return r ? r : other;
}

static int from_container(struct cli *cli, const struct cp *x, const char *from, const char *to) {
    struct transfer t;
    if (str_eq(to, "-") && isatty(STDOUT_FILENO))
        return cli_fail(EXIT_USAGE, "cannot write a tar archive to a terminal; use '> FILE'");
    if (str_eq(to, "-")) return copy_remote(cli, x, from, false, STDOUT_FILENO);
    int r = transfer_spawn_tar_extractor(remote_path(from), to, x->owners, &t);
    return r ? r : run_transfer(cli, x, from, false, &t);
}

static int to_container(struct cli *cli, const struct cp *x, const char *from, const char *to) {
    struct transfer t;
    if (str_eq(from, "-")) return copy_remote(cli, x, to, true, STDIN_FILENO);
    int r = transfer_spawn_tar_packer(from, x->follow, &t);
    return r ? r : run_transfer(cli, x, to, true, &t);
}

/* A child process reads from the source container over its own connection. */
static int copy_between_containers(struct cli *cli, const struct cp *x, const char *from,
                                   const char *to) {
    int ends[2];
    if (pipe(ends) < 0) return cli_fail(EXIT_FAILED, "pipe: %s", err_text(errno));
    struct transfer t = {.fd = ends[0], .pid = fork()};
    if (t.pid < 0) return cli_fail(EXIT_FAILED, "fork: %s", err_text(errno));
    if (t.pid == 0) {
        fd_close(&ends[0]);
        _exit(copy_remote(cli, x, from, false, ends[1]));
    }
    fd_close(&ends[1]);
    struct transfer checked;
    int r = transfer_spawn_tar_relay(remote_path(from), t.fd, &checked);
    fd_close(&t.fd);
    if (!r) r = run_transfer(cli, x, to, true, &checked);
    int other = transfer_close_and_wait(&t);
    return r ? r : other;
}

int cmd_cp(struct cli *cli, int argc, char **argv) {
    struct cp x = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'a', "archive", NULL, OPT_FLAG, &x.owners, "preserve file ownership, where permitted"},
        {'L', "follow-link", NULL, OPT_FLAG, &x.follow,
         "follow a symbolic link in the source path"},
        {0, "index", "N", OPT_NUMBER, &x.index, "replica number, from 1"},
        {0, "all", NULL, OPT_REFUSED, NULL, "run the command once per container"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    const char *from = args.operands[0], *to = args.operands[1];
    bool from_there = remote_path(from), to_there = remote_path(to);
    (void) signal(SIGPIPE, SIG_IGN);
    if (!from_there && !to_there)
        r = args_error(&usage, "neither '%s' nor '%s' is SERVICE:PATH", from, to);
    if (!r) r = project_app(cli, true, &x.app);
    if (!r)
        r = from_there && to_there ? copy_between_containers(cli, &x, from, to)
            : from_there           ? from_container(cli, &x, from, to)
                                   : to_container(cli, &x, from, to);
    mem_free(x.app);
    return r;
}
