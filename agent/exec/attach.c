// SPDX-License-Identifier: Apache-2.0
/* Attaches a client to a container's main process. The keeper copies output into pipes; input goes to the terminal
 * or stdin pipe. The stream ends when both pipes close, and the exit code comes from the task's status.
 * An `orlop run` container starts only once its client is attached (attach_create_stdio_for_start); the pipes are sent with START. */
#include <errno.h>
#include <unistd.h>

#include "agent/exec/internal.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { ATTACH_BUDGET = 64 << 10 };

void attach__signal(struct session *x, int signal) {
    x->execs->ops->signal(x->execs->ctx, x->attached, signal);
}

/* ---- the keeper ---- */

/* INPUT is the terminal master or the stdin pipe, or -1 if the process has no stdin. */
static void on_attached(void *ctx, int32_t, int input) {
    struct session *x = ctx;
    struct channel *c = &x->channels[IN];
    x->id = 0;
    if (x->state == EXEC_OVER || c->fd >= 0 || !x->takes_input) {
        fd_close(&input);
    } else if (input >= 0) {
        c->fd = input;
        if (isatty(input)) x->master = input;
        if (channel__watch(c) < 0) {
            session__fail(x, -ENOMEM, "cannot poll the container's stdin");
            return;
        }
    }
    if (x->state != EXEC_OVER) session__report_started(x);
}

static void on_attach_failed(void *ctx, int status, int32_t, const struct err *err) {
    struct session *x = ctx;
    x->id = 0;
    if (x->state != EXEC_OVER)
        session__fail(x, status, err && err->text[0] ? err->text : err_text(status));
}

static const struct klink_exec_ops klink_ops = {.started = on_attached, .closed = on_attach_failed};

static int send_keeper_attach(struct session *x, const struct pipes *p,
                              const struct klink_exec_ops *ops) {
    Orlop__KeeperAttach m = ORLOP__KEEPER_ATTACH__INIT;
    m.task = x->attached;
    m.fd_stdout = p ? 0 : -1;
    m.fd_stderr = p ? 1 : -1;
    return klink_attach(x->execs->klink, &m, p ? &p->fds[OUT] : NULL, p ? 2 : 0, ops, x, &x->id);
}

/* ---- closing ---- */

static void finish_attach(struct session *x, bool output_complete) {
    x->id = 0;
    if (!output_complete) {
        session__fail(x, -ECONNRESET, "lost the connection to the container monitor");
        return;
    }
    bus_end(x->stream);
    session__over(x);
}

static void on_exit_check_running(void *ctx, int32_t, int input) {
    fd_close(&input);
    finish_attach(ctx, true);
}

static void on_exit_check_stopped(void *ctx, int status, int32_t, const struct err *err) {
    (void) err;
    finish_attach(ctx, status != -ECONNRESET);
}

/* The pipes also reach EOF when the keeper dies, possibly before its socket closes. Any response
 * from the keeper proves that the output is complete. */
void attach__confirm_and_end(struct session *x) {
    static const struct klink_exec_ops ops = {.started = on_exit_check_running,
                                              .closed = on_exit_check_stopped};
    if (x->id) return;
    int r =
        x->losses == klink_losses(x->execs->klink) ? send_keeper_attach(x, NULL, &ops) : -ENOTCONN;
    if (r < 0) finish_attach(x, r != -ENOTCONN);
}

/* ---- a task that starts with its client ---- */

static struct session *find_waiting_session(struct execs *e, const char *task) {
    list_each_entry (struct session, x, &e->sessions, place.node)
        if (x->state == EXEC_STARTING && x->attached && str_eq(x->attached, task)) return x;
    return NULL;
}

int attach_create_stdio_for_start(struct execs *e, const char *task, bool with_stdin,
                                  int ret[static 3]) {
    struct session *x = e ? find_waiting_session(e, task) : NULL;
    struct pipes p = {{-1, -1, -1}};
    if (!x) return -EAGAIN;
    if (x->handles) { /* the session's pipes were sent with a START that failed */
        session__fail(x, -ECHILD, "the container did not start");
        return -EAGAIN;
    }
    int r = pipes__make(x, with_stdin, &p);
    if (r < 0) {
        pipes__close(&p);
        session__fail(x, r, "cannot create pipes");
        return -EAGAIN;
    }
    if (!with_stdin) fd_close(&p.fds[IN]);
    for (size_t i = 0; i < 3; i++) ret[i] = p.fds[i];
    return 0;
}

void attach_on_container_started(struct execs *e, const char *task, bool tty) {
    struct session *x = find_waiting_session(e, task);
    if (!x) return;
    x->losses = klink_losses(x->execs->klink);
    int r = tty ? send_keeper_attach(x, NULL, &klink_ops) : 0; /* answered after the start */
    if (r < 0)
        session__fail(x, r, "cannot attach to the container's terminal");
    else if (!tty)
        session__report_started(x);
}

/* ---- opening ---- */

static int start_attach(struct session *x, const Orlop__AttachRequest *req, struct err *err) {
    struct execs *e = x->execs;
    bool awaits = false;
    x->takes_input = req->stdin_open;
    x->attached = mem_strdup(req->task);
    if (!x->attached) return err_set(err, -ENOMEM, "cannot attach to the container");
    int r = e->ops->look(e->ctx, req->task, &awaits, err);
    if (r < 0) return r;
    if (awaits) {
        e->ops->client_came(e->ctx, req->task);
        return 0;
    }
    struct pipes p = {{-1, -1, -1}};
    r = pipes__make(x, false, &p);
    x->losses = klink_losses(e->klink);
    if (r == 0) r = send_keeper_attach(x, &p, &klink_ops);
    pipes__close(&p);
    return r < 0 ? err_set(err, r, "cannot attach to %s", req->task) : 0;
}

void attach_handle_request(struct execs *e, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct arena arena;
    arena_init(&arena, ATTACH_BUDGET);
    const Orlop__AttachRequest *req =
        arena_unpack(&arena, &orlop__attach_request__descriptor, body, len);
    struct session *x = NULL;
    if (!req)
        bus_fail(s, -EINVAL, "malformed attach request");
    else
        x = session__new(e, s, req->task, false);
    struct err err = {0};
    int r = x ? start_attach(x, req, &err) : 0;
    if (r < 0) session__fail(x, r, err.text);
    arena_fini(&arena);
}
