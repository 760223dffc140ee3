// SPDX-License-Identifier: Apache-2.0
/* Attach: tee(2) copies a stream to the agent's pipe before it is logged. A full pipe applies back-pressure.
 * Attached streams are not rate limited unless they go to a tenant's log (log_pump.c). Detaching, or a keeper exit, does
 * not affect the container or its log. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fifo_watchdog.h"
#include "keeper.h"
#include "proto/base/fd.h"

void keeper__attach_pipe_close(struct stream *s) {
    if (!s->tap.pipe.ready) return;
    loop_remove(&s->owner->task->keeper->pump.loop, &s->tap.pipe);
    s->owner->task->keeper->n_taps--;
    s->tap.seen = 0;
}

static void on_attach_pipe_event(struct loop_source *source, uint32_t events) {
    struct stream *s = container_of(source, struct stream, tap.pipe);
    if (events & (EPOLLERR | EPOLLHUP)) keeper__attach_pipe_close(s);
    keeper__stream_wake(s->owner->task->keeper, s);
}

/* FD is borrowed. */
static int open_attach_pipe(struct keeper *k, struct stream *s, int fd, struct err *err) {
    struct stat st;
    if (fstat(fd, &st) < 0 || !S_ISFIFO(st.st_mode))
        return err_say(err, -EINVAL, "the attach descriptor is not a pipe");
    if (s->tap.pipe.ready)
        return err_say(err, -EBUSY, "another client is already attached: use `orlop logs -f`");
    int own = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (own < 0) return err_set(err, -errno, "attach");
    int r = loop_add(&k->pump.loop, &s->tap.pipe, own, EPOLLOUT | EPOLLET, on_attach_pipe_event);
    if (r < 0) {
        fd_close(&own);
        return err_set(err, r, "attach");
    }
    k->n_taps++;
    return 0;
}

int keeper__attach_pipes_open(struct keeper *k, struct attempt *a, const int fds[static 2],
                              struct err *err) {
    int r = 0;
    for (int i = 0; i < 2 && r == 0; i++)
        if (fds[i] >= 0) r = open_attach_pipe(k, &a->out[i], fds[i], err);
    return r;
}

int64_t keeper__attach_tee_output(struct stream *s) {
    if (!s->tap.pipe.ready) return STREAM_STEP;
    if (s->tap.seen > 0) return s->tap.seen; /* already copied, but not logged yet */
    ssize_t n = tee(s->source.fd, s->tap.pipe.fd, STREAM_STEP, SPLICE_F_NONBLOCK);
    if (n < 0 && errno == EAGAIN) return 0; /* on_attach_pipe_event() resumes the stream */
    if (n < 0) keeper__attach_pipe_close(s);
    if (n <= 0) return STREAM_STEP;
    s->tap.seen = n;
    return n;
}

void keeper__attach_note_logged(struct stream *s, int64_t n) {
    s->tap.seen = n < s->tap.seen ? s->tap.seen - n : 0;
}

static int fd_at_index(const int *fds, int32_t index) {
    return index >= 0 ? fds[index] : -1;
}

int keeper__attach_pipes_from_spec(struct keeper *k, struct attempt *a, const Orlop__SandboxSpec *s,
                                   const int *fds, struct err *err) {
    if (!s->attached) return 0;
    const int pipes[2] = {fd_at_index(fds, s->attached->fd_stdout),
                          fd_at_index(fds, s->attached->fd_stderr)};
    return keeper__attach_pipes_open(k, a, pipes, err);
}

/* Opens the write side of the container's stdin: the terminal master or the FIFO. */
static int open_container_stdin(const struct keeper *k, const struct attempt *a) {
    char path[PATHS_FULL_MAX];
    if (a->terminal.master.ready) return fcntl(a->terminal.master.fd, F_DUPFD_CLOEXEC, 0);
    return open(keeper__stdin_path(k, a, path), O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
}

void keeper__attach(struct keeper *k, struct peer *p, const Orlop__KeeperRequest *req,
                    const int *fds) {
    const Orlop__KeeperAttach *x = req->attach;
    struct task *t = keeper__task_find(k, x->task);
    struct attempt *a = t ? keeper__attempt_living(t) : NULL;
    if (!a) {
        keeper__send_failed(p, req->id, ESRCH, "keeper", "the container is not running");
        return;
    }
    struct err err = {0};
    const int pipes[2] = {fd_at_index(fds, x->fd_stdout), fd_at_index(fds, x->fd_stderr)};
    int r = keeper__attach_pipes_open(k, a, pipes, &err);
    if (r < 0) {
        keeper__send_failed(p, req->id, r, "keeper", err.text);
        return;
    }
    fifo_watchdog_enter(&k->paths, a->start.cgroup);
    int input = open_container_stdin(k, a); /* fails for a container without stdin */
    Orlop__KeeperMessage m = ORLOP__KEEPER_MESSAGE__INIT;
    Orlop__KeeperExecStarted s = ORLOP__KEEPER_EXEC_STARTED__INIT;
    s.pid = a->start.pid;
    s.fd_master = input >= 0 ? 0 : -1;
    m.id = req->id;
    m.what_case = ORLOP__KEEPER_MESSAGE__WHAT_EXEC_STARTED;
    m.exec_started = &s;
    keeper__send(p, &m, input);
    fd_close(&input);
    fifo_watchdog_leave();
}
