// SPDX-License-Identifier: Apache-2.0
/* Session states:
 *
 *     STARTING --started--> RUNNING --exit--> DRAINING --all read and sent--> OVER (exit, END)
 *        |\--no such program--> DRAINING (the error goes to stderr; exit 126, 127)
 *        \--failed--> OVER (ERROR)
 *     any --the client goes away--> OVER (the process is killed)
 */
#include "agent/exec/exec.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/exec/internal.h"
#include "agent/prepare/env.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/keeper/client.h"

enum {
    REQUEST_BUDGET = 8 << 20,  /* many short arguments decode to far more than their size */
    EXIT_NOT_EXECUTABLE = 126, /* the shell's convention, also used for tasks */
    EXIT_NOT_FOUND = 127,
};

/* ---- the keeper ---- */

static void on_started(void *ctx, int32_t pid, int master) {
    struct session *x = ctx;
    x->pid = pid;
    if (x->tty) {
        x->channels[OUT].fd = master;
        x->master = master;
        if (channel__watch(&x->channels[OUT]) < 0) {
            session__fail(x, -ENOMEM, "cannot poll the terminal");
            return;
        }
    }
    session__report_started(x);
    if (!x->detached || x->state == EXEC_OVER) return;
    klink_exec_leave(x->execs->klink, x->id);
    x->id = 0;
    bus_end(x->stream);
    session__over(x);
}

void session__report_started(struct session *x) {
    x->state = EXEC_RUNNING;
    session__apply_window(x);
    Orlop__ExecOutput m = ORLOP__EXEC_OUTPUT__INIT;
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_STARTED;
    m.started = true;
    m.pid = x->pid;
    int r = session__send(x, &m);
    if (r < 0) {
        session__fail(x, r, "cannot report that the process started");
        return;
    }
    session__write(x);
    session__want(x);
}

static void on_exec_closed(void *ctx, int status, int32_t wait_status, const struct err *err) {
    struct session *x = ctx;
    x->id = 0;
    if (x->state == EXEC_OVER) return;
    if (status < 0) {
        session__fail(x, status, err && err->text[0] ? err->text : err_text(status));
        return;
    }
    x->wait_status = wait_status;
    x->state = EXEC_DRAINING;
    session__drain(x);
    if (x->state != EXEC_OVER) session__want(x);
}

/* Reports a program that cannot be executed as a shell does: a line on stderr and an exit code. */
static void on_program_not_executable(void *ctx, int status, const struct err *err) {
    struct session *x = ctx;
    x->id = 0;
    if (x->state == EXEC_OVER) return;
    char line[ERR_TEXT_MAX + 16];
    snprintf(line, sizeof line, "orlop: %s%s", err->text, x->tty ? "\r\n" : "\n");
    Orlop__ExecOutput m = ORLOP__EXEC_OUTPUT__INIT;
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_ERR;
    m.err = (ProtobufCBinaryData){.len = strlen(line), .data = (uint8_t *) line};
    int r = session__send(x, &m);
    if (r < 0) {
        session__fail(x, r, "cannot send the output");
        return;
    }
    x->wait_status = W_EXITCODE(status == -ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_EXECUTABLE, 0);
    x->state = EXEC_DRAINING;
    session__drain(x);
}

static const struct klink_exec_ops klink_ops = {
    .started = on_started, .closed = on_exec_closed, .no_program = on_program_not_executable};

/* ---- opening ---- */

/* Adds the request's environment variables to the task's, overriding duplicates. */
static int merge_env(struct arena *a, Orlop__KeeperExec *e, const Orlop__ExecRequest *req) {
    const char **all = arena_alloc(a, (e->n_env + req->n_env + 1) * sizeof *all);
    if (!all) return -ENOMEM;
    for (size_t i = 0; i < e->n_env; i++) all[i] = e->env[i];
    for (size_t i = 0; i < req->n_env; i++) all[e->n_env++] = req->env[i];
    e->env = all;
    return env_unique(e->env, &e->n_env);
}

void pipes__close(struct pipes *p) {
    for (size_t i = 0; i < 3; i++) fd_close(&p->fds[i]);
}

int pipes__make(struct session *x, bool stdin_open, struct pipes *p) {
    for (size_t i = 0; i < 3; i++) {
        if (i == IN && !stdin_open) {
            p->fds[IN] = open("/dev/null", O_RDONLY | O_CLOEXEC);
            if (p->fds[IN] < 0) return -errno;
            continue;
        }
        int ends[2];
        if (pipe2(ends, O_CLOEXEC) < 0) return -errno;
        p->fds[i] = ends[i == IN ? 0 : 1];
        x->channels[i].fd = ends[i == IN ? 1 : 0];
        int r = channel__watch(&x->channels[i]);
        if (r < 0) return r;
    }
    return 0;
}

static int open_null_streams(struct pipes *p) {
    for (size_t i = 0; i < 3; i++) {
        p->fds[i] = open("/dev/null", O_RDWR | O_CLOEXEC);
        if (p->fds[i] < 0) return -errno;
    }
    return 0;
}

int exec__send_keeper_request(struct session *x, Orlop__KeeperExec *e, const struct pipes *p,
                              int seccomp) {
    int fds[4];
    size_t n = 0;
    e->fd_seccomp = -1;
    if (!x->tty) {
        for (; n < 3; n++) fds[n] = p->fds[n];
        e->fd_stdin = 0;
        e->fd_stdout = 1;
        e->fd_stderr = 2;
    }
    if (seccomp >= 0) {
        e->fd_seccomp = (int32_t) n;
        fds[n++] = seccomp;
    }
    return klink_exec(x->execs->klink, e, fds, n, &klink_ops, x, &x->id);
}

static int start_exec(struct session *x, const Orlop__ExecRequest *req, struct arena *arena,
                      struct err *err) {
    struct execs *s = x->execs;
    auto_fd int seccomp = -1;
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    int r = s->ops->resolve(s->ctx, req, arena, &e, &seccomp, err);
    if (r < 0) return r;
    r = keeper_client_check(req->argv, req->n_argv, req->env, req->n_env, err);
    if (r < 0) return r;
    r = merge_env(arena, &e, req);
    if (r < 0) return err_set(err, r, "cannot start the exec process");
    r = keeper_client_check(req->argv, req->n_argv, e.env, e.n_env, err);
    if (r < 0) return r;
    e.argv = req->argv;
    e.n_argv = req->n_argv;
    if (*req->user) e.user = req->user;
    if (*req->cwd) e.cwd = req->cwd;
    e.tty = req->tty && !req->detach;
    e.detached = req->detach;
    x->detached = req->detach && !req->follow;
    e.rows = req->rows <= WINDOW_SIDE_MAX ? req->rows : 0;
    e.cols = req->cols <= WINDOW_SIDE_MAX ? req->cols : 0;
    struct pipes p = {{-1, -1, -1}};
    r = x->tty ? 0 : req->detach ? open_null_streams(&p) : pipes__make(x, req->stdin_open, &p);
    if (r == 0) r = exec__send_keeper_request(x, &e, &p, seccomp);
    pipes__close(&p);
    return r < 0 ? err_set(err, r, "cannot start the process") : 0;
}

struct session *session__new(struct execs *e, struct bus_stream *s, const char *task, bool tty) {
    const char *app = e->ops->app(e->ctx, task);
    if (e->closing || !fair_share_is_free(&e->sessions, app, EXECS_MAX, EXECS_TENANT_MAX)) {
        bus_fail(s, -EBUSY, "too many exec and attach sessions on this node; retry later");
        return NULL;
    }
    struct session *x = mem_zalloc(sizeof *x);
    if (!x) {
        bus_fail(s, -ENOMEM, "out of memory");
        return NULL;
    }
    x->execs = e;
    x->stream = s;
    x->tty = tty;
    x->master = -1;
    buf_init(&x->input, INPUT_MAX);
    for (size_t i = 0; i < CHANNELS; i++) {
        x->channels[i].session = x;
        x->channels[i].fd = -1;
    }
    fair_share_take(&e->sessions, &x->place, app);
    bus_stream_accept(s, &session__stream_ops, x);
    return x;
}

void execs_handle_request(struct execs *e, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct arena arena;
    arena_init(&arena, REQUEST_BUDGET);
    const Orlop__ExecRequest *req =
        arena_unpack(&arena, &orlop__exec_request__descriptor, body, len);
    struct session *x = NULL;
    if (!req)
        bus_fail(s, -EINVAL, "malformed exec request");
    else if (req->n_argv == 0 || !*req->argv[0])
        bus_fail(s, -EINVAL, "no command specified");
    else if (*req->cwd && req->cwd[0] != '/')
        bus_fail(s, -EINVAL, "working directory \"%.200s\" is not absolute", req->cwd);
    else
        x = session__new(e, s, req->task, req->tty && !req->detach);
    struct err err = {0};
    int r = x ? start_exec(x, req, &arena, &err) : 0;
    if (r < 0) session__fail(x, r, err.text);
    arena_fini(&arena);
}

int execs_new(uv_loop_t *loop, struct klink *klink, const struct execs_ops *ops, void *ctx,
              struct execs **ret) {
    struct execs *e = mem_zalloc(sizeof *e);
    if (!e) return -ENOMEM;
    e->loop = loop;
    e->klink = klink;
    e->ops = ops;
    e->ctx = ctx;
    list_init(&e->sessions);
    list_init(&e->copies);
    *ret = e;
    return 0;
}

void execs_close(struct execs *e) {
    if (!e || e->closing) return;
    e->closing = true;
    list_each_entry (struct session, x, &e->sessions, place.node)
        if (x->state != EXEC_OVER) session__fail(x, -ESHUTDOWN, "the agent is shutting down");
    if (list_empty(&e->sessions)) mem_free(e);
}
