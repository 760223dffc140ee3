// SPDX-License-Identifier: Apache-2.0
/* A client connection starts the worker, and listening resumes when the worker exits. After an immediate exit, the
 * listener backs off and disconnects waiting clients.
 * Sockets are addressed through the directory's descriptor, because its path may not fit sun_path. */
#include "http_worker.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/platform/helper.h"
#include "proto/platform/os.h"

#define WORKERS_SOCKET "worker.sock"

enum { BACKLOG = 1024, BACKOFF_MS = 1000, WORKERS_LISTENER = 3 };

struct http_worker {
    uv_loop_t *loop;
    struct bus *bus;
    const struct bus_conn_ops *ops;
    void *ctx;
    struct bus_peer as;
    char *path, *cgroup_parent, *cgroup;
    enum http_worker_api api;
    bool yields, vouches;
    int dir, listener;
    struct sockaddr_un address;  /* of the listener */
    struct bus_listener *asks;   /* NULL until the first worker starts */
    struct helper_watch *worker; /* NULL: none */
    pid_t pid;
    int64_t started_ms;
    uv_poll_t clients;
    struct timer rest;
};

static void *close_fd_thread_main(void *fd) {
    (void) close((int) (intptr_t) fd);
    return NULL;
}

/* Closing a socket also closes descriptors queued in it (SCM_RIGHTS), which can block. Sockets
 * exposed to a tenant's container (d->cgroup is set) are therefore closed in a thread. */
static void close_socket(const struct http_worker *d, int *fd) {
    pthread_t thread;
    if (!d->cgroup || *fd < 0 ||
        pthread_create(&thread, NULL, close_fd_thread_main, (void *) (intptr_t) *fd) != 0) {
        fd_close(fd);
        return;
    }
    (void) pthread_detach(thread);
    *fd = -1;
}

/* --- worker process --- */

static void on_client(uv_poll_t *h, int status, int events);

static void resume_polling_for_clients(struct http_worker *d) {
    (void) uv_poll_start(&d->clients, UV_READABLE, on_client); /* the only poller */
}

static void on_backoff_done(void *ctx) {
    resume_polling_for_clients(ctx);
}

static void drop_clients_and_back_off(struct http_worker *d) {
    size_t limit = d->cgroup ? 1 : BACKLOG; /* each close takes a thread */
    for (size_t i = 0; i < limit; i++) {
        int client = accept4(d->listener, NULL, NULL, SOCK_CLOEXEC);
        if (client < 0) break;
        close_socket(d, &client);
    }
    timer_start(&d->rest, d->loop, BACKOFF_MS, on_backoff_done, d);
}

static void on_worker_ended(void *ctx, int status) {
    struct http_worker *d = ctx;
    d->worker = NULL;
    if (status != 0)
        log_warn("docker.worker", "of=%s status=0x%x next=\"another worker for the next client\"",
                 d->path, (unsigned) status);
    if (clock_mono_ms() - d->started_ms < BACKOFF_MS)
        drop_clients_and_back_off(d);
    else
        resume_polling_for_clients(d);
}

/* See cli/node/gateway/main.c. */
static const char *mode_option(const struct http_worker *d) {
    static const char *const options[] = {[HTTP_WORKER_DOCKER] = "--for",
                                          [HTTP_WORKER_ORLOP] = "--api",
                                          [HTTP_WORKER_PROXIED] = "--proxied-api",
                                          [HTTP_WORKER_WEBHOOKS] = "--webhooks",
                                          [HTTP_WORKER_GUESTS] = "--guests"};
    return d->api == HTTP_WORKER_DOCKER && d->yields ? "--for-tenant" : options[d->api];
}

static int spawn(struct http_worker *d, pid_t *ret, struct err *err) {
    auto_free char *asks = mem_printf("%s/" WORKERS_SOCKET, d->path);
    const char *const argv[] = {"orlop-http",     mode_option(d), asks,
                                d->cgroup_parent, d->cgroup,      NULL};
    const struct program_fd fds[] = {{d->listener, WORKERS_LISTENER}};
    if (!asks) return err_set(err, -ENOMEM, "cannot start %s", argv[0]);
    return helper_spawn(argv, fds, array_len(fds), ret, err);
}

static int listen_to_workers(struct http_worker *d, struct err *err) {
    char url[64];
    if (d->asks) return 0;
    snprintf(url, sizeof url, "ipc://" OS_FD_PATH "/" WORKERS_SOCKET, d->dir);
    int r = bus_listen(d->bus, url, d->ops, d->ctx, &d->asks, err);
    if (r == 0 && d->vouches) bus_listener_set_peer(d->asks, &d->as);
    return r;
}

static int start_worker(struct http_worker *d, struct err *err) {
    int r = listen_to_workers(d, err);
    if (r == 0) r = spawn(d, &d->pid, err);
    if (r < 0) return r;
    d->started_ms = clock_mono_ms();
    r = helper_watch(d->loop, d->pid, on_worker_ended, d, &d->worker);
    return r < 0 ? err_set(err, r, "cannot watch orlop-http") : 0;
}

static void on_client(uv_poll_t *h, int, int) {
    struct http_worker *d = h->data;
    struct err err = {0};
    (void) uv_poll_stop(h);
    if (start_worker(d, &err) == 0) return;
    log_warn("docker.worker", "of=%s err=\"%s\" next=\"retry for the next client\"", d->path,
             err.text);
    drop_clients_and_back_off(d);
}

/* ---- the socket ---- */

static int listen_to_clients(struct http_worker *d, const char *name) {
    struct sockaddr_un *a = &d->address;
    d->dir = open(d->path, OS_OPEN_HANDLE | O_DIRECTORY | O_CLOEXEC);
    if (d->dir < 0) return -errno;
    if (d->listener >= 0) return uv_poll_init(d->loop, &d->clients, d->listener);
    a->sun_family = AF_UNIX;
    snprintf(a->sun_path, sizeof a->sun_path, OS_FD_PATH "/%s", d->dir, name);
    (void) unlink(a->sun_path); /* stale socket */
    d->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (d->listener < 0 || bind(d->listener, (const struct sockaddr *) a, sizeof *a) < 0 ||
        chmod(a->sun_path, 0666) < 0 || listen(d->listener, BACKLOG) < 0)
        return -errno;
    return uv_poll_init(d->loop, &d->clients, d->listener);
}

static void http_worker_free(struct http_worker *d) {
    close_socket(d, &d->listener);
    fd_close(&d->dir);
    mem_free(d->path);
    mem_free(d->cgroup_parent);
    mem_free(d->cgroup);
    mem_free(d);
}

int http_worker_open(const struct desk_config *c, struct http_worker **ret, struct err *err) {
    auto_fd int given = c->listener ? *c->listener : -1;
    struct http_worker *d = mem_zalloc(sizeof *d);
    if (!d) return err_set(err, -ENOMEM, "cannot listen in %s", c->dir);
    *d = (struct http_worker){.loop = c->loop,
                              .bus = c->bus,
                              .ops = c->ops,
                              .ctx = c->ctx,
                              .path = mem_strdup(c->dir),
                              .cgroup_parent = c->cgroup ? mem_strdup(c->cgroup_parent) : NULL,
                              .cgroup = c->cgroup ? mem_strdup(c->cgroup) : NULL,
                              .yields = c->yields,
                              .api = c->api,
                              .vouches = c->as != NULL,
                              .dir = -1,
                              .listener = steal_fd(&given)};
    if (c->as) d->as = *c->as;
    bool allocated = d->path && (!c->cgroup || (d->cgroup_parent && d->cgroup));
    int r = allocated ? listen_to_clients(d, c->socket) : -ENOMEM;
    if (r < 0) {
        http_worker_free(d);
        return err_set(err, r, "cannot listen in %s", c->dir);
    }
    d->clients.data = d;
    resume_polling_for_clients(d);
    *ret = d;
    return 0;
}

int http_worker_connect(const struct http_worker *d) {
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *) &d->address, sizeof d->address) < 0)
        return -errno;
    return steal_fd(&fd);
}

bool http_worker_is_running(const struct http_worker *d) {
    return d->worker != NULL;
}

static void on_handle_closed(uv_handle_t *h) {
    struct http_worker *d = h->data;
    http_worker_free(d);
}

void http_worker_close(struct http_worker *d, bool leaving) {
    if (d->worker) {
        (void) kill(d->pid, SIGKILL);
        helper_unwatch(steal_ptr(&d->worker));
        if (!leaving) (void) helper_watch(d->loop, d->pid, NULL, NULL, NULL); /* reaps it */
    }
    if (d->asks) bus_listener_close(d->asks);
    uv_close((uv_handle_t *) &d->clients, on_handle_closed);
    /* The killed worker may outlive this process for a moment, and its copy of the socket would keep the port. */
    if (d->api != HTTP_WORKER_DOCKER) (void) shutdown(d->listener, SHUT_RDWR);
    timer_stop(&d->rest);
}
