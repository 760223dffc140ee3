// SPDX-License-Identifier: Apache-2.0
/*   listens --a client--> its worker runs --that ends--> listens
 *                              '--that fails--> rests, and hangs up on who waits --> listens */
#include "agent/docker_sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/prepare/dirs.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/docker_socket.h"
#include "proto/tenant.h"
#include "runtime/base/clock.h"
#include "runtime/base/fd.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"
#include "runtime/base/program.h"
#include "runtime/base/sys.h"

#define WORKERS_SOCKET "worker.sock" /* beside the folder that the container has */

enum { BACKLOG = 1024, REST_MS = 1000, WORKERS_LISTENER = 3 };

struct worker {
    struct docker_socket *of; /* NULL: it is closed */
    uv_poll_t ended;
    pid_t pid;
    int pidfd;
    int64_t began_ms;
};

struct docker_socket {
    struct docker_sockets *all;
    char task[TASK_ID_MAX], sandbox[TASK_SANDBOX_MAX];
    bool of_tenant;
    int dir, listener;         /* the attempt's private folder; docker.sock */
    struct bus_listener *asks; /* NULL: there was no worker yet */
    struct worker *worker;     /* NULL: none */
    uv_poll_t clients;
    uv_timer_t rest;
    size_t streams, handles; /* it is freed with the last of both */
};

static void free_if_over(struct docker_socket *d) {
    if (d->streams || d->handles) return;
    fd_close(&d->listener);
    fd_close(&d->dir);
    mem_free(d);
}

/* ---- what its worker asks ---- */

static void on_stream_freed(void *ctx) {
    struct docker_socket *d = ctx;
    d->all->streams[d->of_tenant]--;
    d->streams--;
    free_if_over(d);
}

static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    static const struct bus_stream_ops nobody = {0};
    struct docker_socket *d = ctx;
    struct bus_conn *leader = d->all->leader(d->all->ctx);
    struct bus_stream *out;
    Orlop__ForTask m = ORLOP__FOR_TASK__INIT;
    (void) c;
    m.task = d->task;
    m.method = method;
    m.body = (ProtobufCBinaryData){len, (uint8_t *) (uintptr_t) body};
    if (d->streams >= (d->of_tenant ? DOCKER_TENANT_STREAMS_MAX : DOCKER_STREAMS_MAX) ||
        d->all->streams[d->of_tenant] >= DOCKER_NODE_STREAMS_MAX) {
        bus_fail(s, -EAGAIN, "too much is asked at once by docker.sock: ask again");
        return;
    }
    if (!leader ||
        bus_request_pb(leader, ORLOP__METHOD__FOR_TASK, &m.base, &nobody, NULL, &out) < 0) {
        bus_fail(s, -EAGAIN, "this node reaches no scheduler that leads: ask again");
        return;
    }
    d->streams++;
    d->all->streams[d->of_tenant]++;
    bus_stream_on_free(out, on_stream_freed, d);
    bus_stream_accept(s, &nobody, NULL);
    bus_relay(s, out);
}

/* Sockets are named by the folder's descriptor: its path may be longer than theirs can be. */
static int listen_to_workers(struct docker_socket *d, struct err *err) {
    static const struct bus_conn_ops ops = {.request = on_request};
    char url[64];
    snprintf(url, sizeof url, "ipc:///proc/self/fd/%d/" WORKERS_SOCKET, d->dir);
    return d->asks ? 0 : bus_listen(d->all->bus, url, &ops, d, &d->asks, err);
}

/* ---- its worker ---- */

static void on_client(uv_poll_t *h, int status, int events);

static void listen_again(struct docker_socket *d) {
    (void) uv_poll_start(&d->clients, UV_READABLE, on_client); /* nobody else polls it */
}

static void on_rested(uv_timer_t *t) {
    listen_again(t->data);
}

static void rest(struct docker_socket *d) {
    for (size_t i = 0; i < BACKLOG; i++) {
        auto_fd int client = accept4(d->listener, NULL, NULL, SOCK_CLOEXEC);
        if (client < 0) break;
    }
    (void) uv_timer_start(&d->rest, on_rested, REST_MS, 0);
}

static void on_worker_closed(uv_handle_t *h) {
    struct worker *w = h->data;
    fd_close(&w->pidfd);
    mem_free(w);
}

static void on_worker_ended(uv_poll_t *h, int status, int events) {
    struct worker *w = h->data;
    struct docker_socket *d = w->of;
    (void) events;
    status = program_wait(w->pid);
    uv_close((uv_handle_t *) h, on_worker_closed);
    if (!d) return;
    d->worker = NULL;
    if (status != 0)
        log_warn("task.docker", "task=%s status=0x%x next=\"another worker for the next client\"",
                 d->task, (unsigned) status);
    if (clock_mono_ms() - w->began_ms < REST_MS)
        rest(d);
    else
        listen_again(d);
}

/* A tenant's worker takes of what its container may have. */
static int spawn(struct docker_socket *d, pid_t *ret, struct err *err) {
    struct paths *p = &d->all->core->paths;
    char path[PROGRAM_PATH_MAX], dir[PREPARE_PATH_MAX], asks[PREPARE_PATH_MAX + 16];
    char *const argv[] = {(char[]){"orlop-http"},          (char[]){"--for"}, asks,
                          d->of_tenant ? p->cgroup : NULL, d->sandbox,        NULL};
    const struct program_fd fds[] = {{d->listener, WORKERS_LISTENER}};
    snprintf(asks, sizeof asks, "%s/" WORKERS_SOCKET, prepare_private_dir(p, d->sandbox, dir));
    int r = program_find(argv[0], "../cli/http", path, err);
    if (r < 0) return r;
    r = program_spawn(path, argv, fds, array_len(fds), false, ret);
    return r < 0 ? err_set(err, r, "start %s", path) : 0;
}

static int start_worker(struct docker_socket *d, struct err *err) {
    pid_t pid = -1;
    int r = listen_to_workers(d, err);
    if (r == 0) r = spawn(d, &pid, err);
    if (r < 0) return r;
    struct worker *w = core_must(mem_zalloc(sizeof *w));
    *w = (struct worker){
        .of = d, .pid = pid, .pidfd = sys_pidfd_open(pid, 0), .began_ms = clock_mono_ms()};
    r = w->pidfd < 0 ? w->pidfd : uv_poll_init(d->all->core->loop, &w->ended, w->pidfd);
    if (r < 0) {
        (void) kill(pid, SIGKILL);
        (void) program_wait(pid);
        fd_close(&w->pidfd);
        mem_free(w);
        return err_set(err, r, "watch orlop-http");
    }
    w->ended.data = w;
    (void) uv_poll_start(&w->ended, UV_READABLE, on_worker_ended); /* it is new */
    d->worker = w;
    return 0;
}

static void on_client(uv_poll_t *h, int status, int events) {
    struct docker_socket *d = h->data;
    struct err err = {0};
    (void) status;
    (void) events;
    (void) uv_poll_stop(h);
    if (start_worker(d, &err) == 0) return;
    log_warn("task.docker", "task=%s err=\"%s\" next=\"again for the next client\"", d->task,
             err.text);
    rest(d);
}

/* ---- the socket ---- */

/* Whichever user the container has may use it: nobody else sees it. */
static int listen_to_clients(int dir) {
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    snprintf(a.sun_path, sizeof a.sun_path,
             "/proc/self/fd/%d/" PREPARE_SOCKET_DIR "/" PREPARE_SOCKET, dir);
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return -errno;
    (void) unlink(a.sun_path); /* that of an earlier agent */
    if (bind(fd, (const struct sockaddr *) &a, sizeof a) < 0 || chmod(a.sun_path, 0666) < 0 ||
        listen(fd, BACKLOG) < 0)
        return -errno;
    return steal_fd(&fd);
}

int docker_socket_open(struct docker_sockets *all, struct task *t, struct err *err) {
    char path[PREPARE_PATH_MAX];
    if (t->parts.docker || !docker_socket_wanted(t->st->spec->spec)) return 0;
    struct docker_socket *d = core_must(mem_zalloc(sizeof *d));
    *d = (struct docker_socket){.all = all, .of_tenant = tenant_len(t->st->spec->app) > 0};
    snprintf(d->task, sizeof d->task, "%s", t->id);
    task_sandbox_name(t->id, t->boot, t->attempt, d->sandbox);
    d->dir = open(prepare_private_dir(&all->core->paths, d->sandbox, path),
                  O_PATH | O_DIRECTORY | O_CLOEXEC);
    d->listener = d->dir < 0 ? -errno : listen_to_clients(d->dir);
    int r = d->listener < 0 ? d->listener : uv_poll_init(all->core->loop, &d->clients, d->listener);
    if (r < 0) {
        free_if_over(d);
        return err_set(err, r, "listen at its docker.sock");
    }
    (void) uv_timer_init(all->core->loop, &d->rest); /* cannot fail */
    d->clients.data = d->rest.data = d;
    d->handles = 2;
    listen_again(d);
    t->parts.docker = d;
    return 0;
}

static void on_handle_closed(uv_handle_t *h) {
    struct docker_socket *d = h->data;
    d->handles--;
    free_if_over(d);
}

void docker_socket_close(struct task *t) {
    struct docker_socket *d = steal_ptr(&t->parts.docker);
    if (!d) return;
    if (d->worker) {
        (void) kill(d->worker->pid, SIGKILL);
        d->worker->of = NULL;
        /* An agent that ends waits for none: it may be frozen with its container. */
        if (d->all->core->stop == CORE_LEAVES)
            uv_close((uv_handle_t *) &d->worker->ended, on_worker_closed);
    }
    if (d->asks) bus_listener_close(d->asks);
    uv_close((uv_handle_t *) &d->clients, on_handle_closed);
    uv_close((uv_handle_t *) &d->rest, on_handle_closed);
}
