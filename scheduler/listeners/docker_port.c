// SPDX-License-Identifier: Apache-2.0
#include "docker_port.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>

#include "listen.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/bus/http_worker.h"
#include "proto/bus/tls_pipe.h"
#include "scheduler/api/api.h"
#include "scheduler/api/socket.h"
#include "server_cert.h"

enum { SWEEP_INTERVAL_MS = 1000 };

/* The worker for one client certificate. */
struct slot {
    struct http_worker *worker; /* NULL: the slot is free */
    struct bus_peer who;
    char tenant[TENANT_NAME_MAX];
    size_t clients;
};

struct port_client {
    struct list link; /* the oldest first */
    struct docker_port *port;
    struct tls_pipe *pipe;
    struct slot *slot; /* NULL until authenticated */
    int64_t accepted_ms;
};

struct docker_port {
    struct sched *sched;
    int listener;
    uv_poll_t accept_poll;
    struct timer sweep_timer;
    struct server_cert cert;
    struct list clients;
    size_t unauthenticated;
    struct slot slots[DOCKER_PORT_MEMBERS];
};

/* --- requests from workers -------------------------------------------------------------------- */

/* This is not authorization. Docker clients give up when a request is denied, so some requests get
 * a reduced or stub response instead. */
static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *stream, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct sched *s = ctx;
    enum role role = bus_conn_peer(c).role;
    const struct method *m = method_lookup(method), *none = socket_stub_for_denied_method(method);
    bool of_tenant = role == ROLE_TENANT || role == ROLE_TENANT_VIEWER;
    if (method == ORLOP__METHOD__APP_SPEC &&
        (role == ROLE_VIEWER || role == ROLE_TENANT_VIEWER || role == ROLE_DEVELOPER))
        method = ORLOP__METHOD__APP_OUTLINE;
    if (of_tenant && m && none && m->tenants != TENANTS_MAY)
        none->stub(s, stream, NULL);
    else
        api_conn_ops.request(s, c, stream, method, body, len);
}

/* --- worker slots ----------------------------------------------------------------------------- */

static bool is_same_peer(const struct bus_peer *a, const struct bus_peer *b) {
    return str_eq(a->name, b->name) && a->id == b->id && a->role == b->role &&
           memcmp(a->key, b->key, sizeof a->key) == 0;
}

/* Returns WHO's slot or a free one, or NULL if a limit is reached. */
static struct slot *find_worker_slot(struct docker_port *p, const struct bus_peer *who,
                                     const char *tenant) {
    struct slot *free_one = NULL;
    size_t of_tenants = 0, of_own = 0;
    for (struct slot *t = p->slots; t < p->slots + DOCKER_PORT_MEMBERS; t++) {
        if (t->worker && is_same_peer(&t->who, who)) return t;
        if (!t->worker) free_one = t;
        of_tenants += t->worker && *t->tenant;
        of_own += t->worker && str_eq(t->tenant, tenant);
    }
    bool full = of_tenants >= DOCKER_PORT_MEMBERS / 2 || of_own >= DOCKER_PORT_OF_TENANT;
    return *tenant && full ? NULL : free_one;
}

static int start_slot_worker(struct docker_port *p, struct slot *t, struct err *err) {
    static const struct bus_conn_ops ops = {.request = on_request};
    struct sched *s = p->sched;
    char name[32], dir[PATHS_FULL_MAX];
    snprintf(name, sizeof name, "docker-tls/%td", t - p->slots);
    int r = fd_mkdirs(AT_FDCWD, paths_run(&s->paths, name, dir), 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    const struct desk_config c = {.loop = s->loop,
                                  .bus = s->bus,
                                  .dir = dir,
                                  .socket = "docker.sock",
                                  .yields = *t->tenant != 0,
                                  .ops = &ops,
                                  .ctx = s,
                                  .as = &t->who};
    return http_worker_open(&c, &t->worker, err);
}

static int authorize_and_get_worker(struct docker_port *p, const struct bus_peer *who,
                                    struct slot **ret, struct err *err) {
    const Orlop__StoredPrincipal *row = NULL;
    int r = roles_check(p->sched, who, NEED_READ, err);
    if (r == 0 && who->role == ROLE_SCHEDULER)
        r = err_say(err, -EPERM, "the Docker API requires a user's certificate");
    if (r == 0) r = roles_find_valid_principal(p->sched, who, &row, err);
    if (r < 0) return r;
    struct slot *t = *ret = find_worker_slot(p, who, row->tenant);
    if (!t || t->clients >= DOCKER_PORT_CLIENTS)
        return err_say(err, -EBUSY, "too many Docker API clients; retry later");
    if (t->worker) return 0;
    t->who = *who;
    snprintf(t->tenant, sizeof t->tenant, "%s", row->tenant);
    return start_slot_worker(p, t, err);
}

/* --- clients --------------------------------------------------------------------------------- */

/* Returns a socket that yields an HTTP error response with WHY, which Docker clients print. */
static int error_response_socket(const struct err *why) {
    struct err plain = *why;
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0) return -errno;
    str_make_printable(plain.text, "");
    (void) dprintf(ends[1],
                   "HTTP/1.1 %s\r\nContent-Type: text/plain\r\nContent-Length: %zu\r\n"
                   "Connection: close\r\n\r\n%s",
                   why->code == -EBUSY || why->code == -EAGAIN ? "503 Service Unavailable"
                                                               : "403 Forbidden",
                   strlen(plain.text), plain.text);
    fd_close(&ends[1]);
    return ends[0];
}

static int on_handshake(void *ctx, const struct bus_peer *who) {
    struct port_client *k = ctx;
    struct err why = {0};
    struct slot *t = NULL;
    if (authorize_and_get_worker(k->port, who, &t, &why) < 0) return error_response_socket(&why);
    k->port->unauthenticated--;
    k->slot = t;
    t->clients++;
    return http_worker_connect(t->worker);
}

static void end_client(void *ctx) {
    struct port_client *k = ctx;
    if (k->slot)
        k->slot->clients--;
    else
        k->port->unauthenticated--;
    tls_pipe_close(k->pipe);
    list_del(&k->link);
    mem_free(k);
}

static void on_connection(uv_poll_t *h, int status, int events);

/* Closes timed-out handshakes, clients of removed members and idle workers. Resumes accepting after
 * an error. */
static void on_sweep(void *ctx) {
    struct docker_port *p = ctx;
    bool busy = false;
    list_each_safe (it, &p->clients) {
        struct port_client *k = list_entry(it, struct port_client, link);
        bool late = clock_mono_ms() - k->accepted_ms > DOCKER_PORT_HANDSHAKE_MS;
        if (k->slot ? !roles_is_member(p->sched, &k->slot->who) : late) end_client(k);
    }
    for (struct slot *t = p->slots; t < p->slots + DOCKER_PORT_MEMBERS; t++) {
        if (t->worker && !t->clients && !http_worker_is_running(t->worker))
            http_worker_close(steal_ptr(&t->worker), false);
        busy |= t->worker != NULL;
    }
    (void) uv_poll_start(&p->accept_poll, UV_READABLE, on_connection);
    if (!busy && list_empty(&p->clients)) timer_stop(&p->sweep_timer);
}

static void evict_unauthenticated(struct docker_port *p) {
    struct tls_pipe *pipes[DOCKER_PORT_HANDSHAKES + 1];
    size_t n = 0;
    list_each_entry (const struct port_client, k, &p->clients, link)
        if (!k->slot) pipes[n++] = k->pipe;
    end_client(tls_pipe_choose_to_evict(pipes, n));
}

static int add_client(struct docker_port *p, int accepted, struct err *err) {
    static const struct tls_pipe_ops ops = {.shaken = on_handshake, .over = end_client};
    static const int on = 1;
    auto_fd int fd = accepted;
    int r = server_cert_update(&p->cert, &p->sched->state, fd, err);
    if (r < 0) return r;
    (void) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on); /* best effort */
    (void) setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on); /* detects dead clients */
    auto_free struct port_client *k = mem_zalloc(sizeof *k);
    if (k) k->pipe = tls_pipe_new(p->sched->loop, &p->cert.tls, steal_fd(&fd), &ops, k);
    if (!k || !k->pipe) return err_set(err, -ENOMEM, "cannot accept a connection");
    k->port = p;
    k->accepted_ms = clock_mono_ms();
    list_add_tail(&p->clients, &steal_ptr(&k)->link);
    if (++p->unauthenticated > DOCKER_PORT_HANDSHAKES) evict_unauthenticated(p);
    return 0;
}

static void on_connection(uv_poll_t *h, int, int) {
    struct docker_port *p = h->data;
    struct err err = {0};
    int fd = accept4(p->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0 && (errno == EAGAIN || errno == ECONNABORTED)) return;
    if (!timer_active(&p->sweep_timer))
        timer_repeat(&p->sweep_timer, p->sched->loop, SWEEP_INTERVAL_MS, SWEEP_INTERVAL_MS,
                     on_sweep, p);
    if ((fd < 0 ? err_set(&err, -errno, "cannot accept a connection") : add_client(p, fd, &err)) ==
        0)
        return;
    log_warn("docker.port", "err=\"%s\" next=\"accept again in 1 s\"", err.text);
    (void) uv_poll_stop(h);
}

/* --- the port -------------------------------------------------------------------------------- */

static int init_cert_and_listener(struct docker_port *p, const char *wish, struct err *err) {
    uint16_t port;
    const char *names = listen_parse_port(wish, &port);
    if (!names)
        return err_say(err, -EINVAL, "ORLOP_DOCKER_TLS must be PORT[,NAME...], for example 2376");
    int r = server_cert_init(&p->cert, "ORLOP_DOCKER_TLS", names, err);
    if (r < 0) return r;
    p->listener = listen_everywhere(port);
    r = p->listener < 0 ? p->listener : uv_poll_init(p->sched->loop, &p->accept_poll, p->listener);
    return r < 0 ? err_set(err, r, "cannot listen on port %u", port) : 0;
}

static void port_free(struct docker_port *p) {
    if (!p) return;
    fd_close(&p->listener);
    server_cert_fini(&p->cert);
    mem_free(p);
}

struct docker_port *docker_port_open(struct sched *s, const char *wish) {
    struct err err = {0};
    if (str_empty(wish)) return NULL;
    struct docker_port *p = mem_zalloc(sizeof *p);
    if (p) *p = (struct docker_port){.sched = s, .listener = -1};
    if (!p || init_cert_and_listener(p, wish, &err) < 0) {
        log_error("docker.port", "err=\"%s\" next=\"continue without this port\"",
                  p ? err.text : "out of memory");
        port_free(p);
        return NULL;
    }
    list_init(&p->clients);
    (void) uv_poll_start(&p->accept_poll, UV_READABLE, on_connection);
    p->accept_poll.data = p;
    return p;
}

static void on_closed(uv_handle_t *h) {
    port_free(h->data);
}

void docker_port_close(struct docker_port *p) {
    if (!p) return;
    list_each_safe (it, &p->clients) end_client(list_entry(it, struct port_client, link));
    for (struct slot *t = p->slots; t < p->slots + DOCKER_PORT_MEMBERS; t++)
        if (t->worker) http_worker_close(t->worker, true);
    uv_close((uv_handle_t *) &p->accept_poll, on_closed);
    timer_stop(&p->sweep_timer);
}
