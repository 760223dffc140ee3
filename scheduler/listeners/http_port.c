// SPDX-License-Identifier: Apache-2.0
#include "http_port.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "http.pb-c.h"
#include "listen.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "proto/bus/http_worker.h"
#include "proto/bus/tls_pipe.h"
#include "proto/identity/token.h"
#include "scheduler/api/api.h"
#include "scheduler/api/bearer.h"
#include "scheduler/core/feature.h"
#include "server_cert.h"

enum {
    WATCH_MS = 1000,
    REPLICATION_GRACE_MS = 10000, /* time for a new token to replicate to this follower */
    PEM_MAX = 64 << 10,
};

struct proxied_port {
    struct http_worker *worker; /* NULL: closed */
    struct err error;           /* why it cannot be opened */
};

struct http_port {
    struct sched *sched;
    struct sched_waiter waiter;
    struct timer watch;
    struct err plain_error, secure_error;
    struct list leases;

    struct http_worker *plain; /* NULL: none */
    uint16_t port;
    bool tried;

    struct proxied_port proxied[OWN_ROUTES];
    struct timer proxied_retry;

    struct http_worker *secure; /* NULL: none */
    uint16_t tls_port;
    char tls_name[HOST_MAX];
    int listener;
    uv_poll_t accept_poll;
    struct server_cert certificate;
    const char *cert_file, *key_file; /* NULL: use a certificate from the cluster's CA */
    struct list handshaking, shaken;  /* struct tls_client, the oldest first */
    size_t n_handshaking, n_clients;
};

static void on_sweep_timer(void *ctx);

static void start_sweep_timer(struct http_port *p) {
    if (!timer_active(&p->watch))
        timer_repeat(&p->watch, p->sched->loop, WATCH_MS, WATCH_MS, on_sweep_timer, p);
}

/* --- requests from workers -------------------------------------------------------------------- */

/* Ends a stream when the token that opened it expires or is revoked. */
struct lease {
    struct list link;
    struct bus_stream *stream;
    uint8_t hash[TOKEN_HASH_LEN];
    int64_t grace_until_ms; /* 0 once the token is in the local state */
};

static void lease_free(void *ctx) {
    struct lease *l = ctx;
    list_del(&l->link);
    mem_free(l);
}

static void end_streams_of_invalid_tokens(struct http_port *p) {
    struct sched *s = p->sched;
    int64_t now_ms = sched_now_ms(s);
    list_each_entry (struct lease, l, &p->leases, link) {
        if (identities_find_bearer_token(&s->state, l->hash, now_ms))
            l->grace_until_ms = 0;
        else if (s->ready || clock_mono_ms() > l->grace_until_ms)
            bus_fail(l->stream, -ENOKEY, BEARER_UNKNOWN);
    }
}

static int track_stream_token(struct http_port *p, struct bus_stream *stream, const uint8_t *body,
                              size_t len) {
    struct scope q = {.body = body, .len = len};
    struct bus_peer who;
    struct arena a;
    struct lease *l = mem_zalloc(sizeof *l);
    if (!l) return -ENOMEM;
    arena_init(&a, 2 * BUS_FRAME_MAX);
    if (bearer_authenticate_request(p->sched, &a, &who, &q, NULL) < 0)
        l->grace_until_ms = clock_mono_ms() + REPLICATION_GRACE_MS;
    arena_fini(&a);
    memcpy(l->hash, who.key, sizeof l->hash);
    l->stream = stream;
    list_add_tail(&p->leases, &l->link);
    bus_stream_on_free(stream, lease_free, l);
    start_sweep_timer(p);
    return 0;
}

/* RENEW is authenticated by the connection's certificate instead. */
static bool carries_own_credentials(uint32_t method) {
    const struct method *m = method_lookup(method);
    return m && m->need == NEED_NOTHING && m->tenants == TENANTS_IGNORED &&
           method != ORLOP__METHOD__RENEW;
}

static void on_worker_request(void *ctx, struct bus_conn *c, struct bus_stream *stream,
                              uint32_t method, const uint8_t *body, size_t len) {
    struct http_port *p = ctx;
    bool has_token = method == ORLOP__METHOD__FOR_BEARER;
    if (!has_token && !carries_own_credentials(method))
        bus_fail(stream, -ENOKEY, "an API token is required");
    else if (has_token && track_stream_token(p, stream, body, len) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        api_conn_ops.request(p->sched, c, stream, method, body, len);
}

/* This holds even if the worker, which parses requests from the internet, is compromised. */
static void on_webhook_worker_request(void *ctx, struct bus_conn *c, struct bus_stream *stream,
                                      uint32_t method, const uint8_t *body, size_t len) {
    if (method == ORLOP__SOURCE_METHOD__SOURCE_HOOK)
        on_worker_request(ctx, c, stream, method, body, len);
    else
        bus_fail(stream, -EPERM, "this port receives only webhooks");
}

static void on_guest_worker_request(void *ctx, struct bus_conn *c, struct bus_stream *stream,
                                    uint32_t method, const uint8_t *body, size_t len) {
    if (method == ORLOP__SANDBOX_METHOD__SANDBOX_OPEN)
        on_worker_request(ctx, c, stream, method, body, len);
    else
        bus_fail(stream, -EPERM, "this port serves only the ports of sandboxes");
}

/* Takes ownership of LISTENER. If it is NULL, connections arrive through http_worker_connect. */
static int open_worker(struct http_port *p, enum http_worker_api api, const char *dir,
                       const int *listener, struct http_worker **ret, struct err *err) {
    static const struct bus_conn_ops ops = {.request = on_worker_request};
    static const struct bus_conn_ops webhook_ops = {.request = on_webhook_worker_request};
    static const struct bus_conn_ops guest_ops = {.request = on_guest_worker_request};
    static const struct bus_peer anonymous = {.uid = (uid_t) -1, .bears = true};
    const struct desk_config c = {.loop = p->sched->loop,
                                  .bus = p->sched->bus,
                                  .dir = dir,
                                  .socket = "clients.sock",
                                  .listener = listener,
                                  .api = api,
                                  .ops = api == HTTP_WORKER_WEBHOOKS ? &webhook_ops
                                         : api == HTTP_WORKER_GUESTS ? &guest_ops
                                                                     : &ops,
                                  .ctx = p,
                                  .as = &anonymous};
    return http_worker_open(&c, ret, err);
}

static void log_port_error(const struct err *err) {
    log_error("http.port", "err=\"%s\" next=\"continue without this port\"", err->text);
}

/* --- plain HTTP on loopback ------------------------------------------------------------------- */

/* Prefers the previous port, so that open dashboard pages can reconnect. */
static int listen_on_saved_port(const char *dir, uint16_t *ret_port) {
    char file[PATHS_FULL_MAX + 8], number[8];
    auto_free char *text = NULL;
    size_t len;
    snprintf(file, sizeof file, "%s/port", dir);
    if (fd_read_file(AT_FDCWD, file, sizeof number, &text, &len) < 0 ||
        !listen_parse_port(text, ret_port) || *ret_port > HTTP_PORT_DEFAULT)
        *ret_port = HTTP_PORT_DEFAULT;
    int fd = listen_on_loopback(*ret_port);
    for (uint16_t next = HTTP_PORT_DEFAULT; fd == -EADDRINUSE && next >= HTTP_PORT_LOWEST; next--)
        fd = listen_on_loopback(*ret_port = next);
    len = (size_t) snprintf(number, sizeof number, "%u", *ret_port);
    if (fd >= 0) (void) fd_replace_file(AT_FDCWD, file, number, len, 0600); /* best effort */
    return fd;
}

static int listen_plain(struct http_port *p, struct err *err) {
    const char *setting = getenv("ORLOP_HTTP"), *rest = "";
    char dir[PATHS_FULL_MAX];
    uint16_t port = 0;
    if (!str_empty(setting) && str_eq(setting, "off")) return 0;
    if (!str_empty(setting)) rest = listen_parse_port(setting, &port);
    if (!rest || *rest) return err_say(err, -EINVAL, "ORLOP_HTTP must be a port number or 'off'");
    int r = fd_mkdirs(AT_FDCWD, paths_run(&p->sched->paths, "http", dir), 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    int fd = port ? listen_on_loopback(port) : listen_on_saved_port(dir, &port);
    if (fd == -EADDRINUSE && str_empty(setting))
        return err_say(err, fd,
                       "ports %d to %d on 127.0.0.1 are in use; set ORLOP_HTTP to a free port",
                       HTTP_PORT_LOWEST, HTTP_PORT_DEFAULT);
    if (fd < 0) return err_set(err, fd, "cannot listen on 127.0.0.1:%u", port);
    r = open_worker(p, HTTP_WORKER_ORLOP, dir, &fd, &p->plain, err);
    if (r < 0) return r;
    p->port = port;
    log_info("http.port", "address=127.0.0.1:%u", port);
    return 0;
}

static void open_plain(struct http_port *p) {
    p->tried = true;
    p->plain_error = (struct err){0};
    if (!p->plain && listen_plain(p, &p->plain_error) < 0) log_port_error(&p->plain_error);
}

/* A Git source needs the port to receive webhooks. */
static bool needs_http_port(const struct state *s) {
    const Orlop__StoredToken *t;
    if (map_len(&s->sources)) return true;
    for (size_t i = 0; (t = identities_next(&s->identities.tokens, &i));)
        if (t->kind) return true;
    return false;
}

/* --- behind this node's proxy ----------------------------------------------------------------- */

static void find_published(const struct sched *s, struct http_published *ret) {
    *ret = (struct http_published){0};
    feature_each (f, published_http) f->published_http(s, ret);
}

static int listen_proxied(struct http_port *p, enum own_route kind, struct err *err) {
    static const struct {
        const char *directory;
        enum http_worker_api api;
    } workers[OWN_ROUTES] = {[OWN_ROUTE_API] = {"http-proxied", HTTP_WORKER_PROXIED},
                             [OWN_ROUTE_WEBHOOKS] = {"http-webhooks", HTTP_WORKER_WEBHOOKS},
                             [OWN_ROUTE_SANDBOXES] = {"http-guests", HTTP_WORKER_GUESTS}};
    char dir[PATHS_FULL_MAX];
    paths_run(&p->sched->paths, workers[kind].directory, dir);
    const int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    const int fd = listen_on_loopback(own_route_port(kind));
    if (fd < 0) return err_set(err, fd, "cannot listen on 127.0.0.1:%u", own_route_port(kind));
    return open_worker(p, workers[kind].api, dir, &fd, &p->proxied[kind].worker, err);
}

static void sync_proxied_ports(void *ctx) {
    struct http_port *p = ctx;
    struct http_published published;
    find_published(p->sched, &published);
    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++) {
        struct proxied_port *port = &p->proxied[kind];
        struct err err = {0};
        if (port->worker && !published.listens[kind])
            http_worker_close(steal_ptr(&port->worker), false);
        if (!port->worker && published.listens[kind] && listen_proxied(p, kind, &err) < 0) {
            if (!port->error.code)
                log_error("http.port", "err=\"%s\" next=\"retry every second\"", err.text);
            timer_start(&p->proxied_retry, p->sched->loop, WATCH_MS, sync_proxied_ports, p);
        }
        port->error = err;
    }
}

static void on_state_changed(struct sched_waiter *w) {
    struct http_port *p = container_of(w, struct http_port, waiter);
    if (!p->tried && needs_http_port(&p->sched->state)) open_plain(p);
    if (!timer_active(&p->proxied_retry)) sync_proxied_ports(p);
    if (!list_empty(&p->leases)) end_streams_of_invalid_tokens(p);
}

/* --- HTTPS ------------------------------------------------------------------------------------ */

struct tls_client {
    struct list link;
    struct http_port *port;
    struct tls_pipe *pipe;
    int64_t accepted_ms;
    bool shaken;
};

static int on_handshake(void *ctx, const struct bus_peer *) {
    struct tls_client *k = ctx;
    k->shaken = true;
    k->port->n_handshaking--;
    list_del(&k->link);
    list_add_tail(&k->port->shaken, &k->link);
    return http_worker_connect(k->port->secure);
}

static void end_tls_client(void *ctx) {
    struct tls_client *k = ctx;
    k->port->n_handshaking -= !k->shaken;
    k->port->n_clients--;
    tls_pipe_close(k->pipe);
    list_del(&k->link);
    mem_free(k);
}

static uint64_t hash_file_metadata(const char *path) {
    struct stat st = {0};
    (void) stat(path, &st); /* reading the file reports the error */
    const int64_t parts[] = {(int64_t) st.st_ino, st.st_size, st.st_ctim.tv_sec,
                             st.st_ctim.tv_nsec};
    return str_hash(parts, sizeof parts);
}

static int load_cert_files(const struct http_port *p, struct tls_contexts *ret, struct err *err) {
    auto_free char *chain = NULL;
    char *key = NULL;
    size_t len;
    int r = fd_read_file(AT_FDCWD, p->cert_file, PEM_MAX, &chain, &len);
    if (r < 0) return err_set(err, r, "cannot read %s", p->cert_file);
    r = fd_read_file(AT_FDCWD, p->key_file, PEM_MAX, &key, &len);
    if (r < 0) return err_set(err, r, "cannot read %s", p->key_file);
    r = tls_contexts_init_from_pem(ret, chain, key, err);
    cert_wipe_and_free_key(key);
    return r < 0 ? err_wrap(err, r, "cannot use %s", p->cert_file) : 0;
}

/* Reloads the files when they change. The previous pair stays in use while they are invalid or
 * mismatched. */
static int reload_cert_files(struct http_port *p, struct err *err) {
    struct tls_contexts next;
    uint64_t mark = hash_file_metadata(p->cert_file) * 3 + hash_file_metadata(p->key_file);
    if (p->certificate.tls.listen && mark == p->certificate.mark) return 0;
    p->certificate.mark = mark;
    int r = load_cert_files(p, &next, err);
    if (r < 0 && !p->certificate.tls.listen) return r;
    if (r < 0) {
        log_warn("http.port", "err=\"%s\" next=\"keep the previous certificate\"", err->text);
        return 0;
    }
    tls_contexts_fini(&p->certificate.tls);
    p->certificate.tls = next;
    return 0;
}

/* A client that stops reading would keep its slot forever, even after the worker has closed its
 * side. */
static void close_draining_clients(struct http_port *p) {
    list_each_safe (it, &p->shaken) {
        struct tls_client *k = list_entry(it, struct tls_client, link);
        if (tls_pipe_is_draining(k->pipe)) end_tls_client(k);
    }
}

static void evict_handshake(struct http_port *p) {
    struct tls_pipe *pipes[HTTP_PORT_HANDSHAKES];
    size_t n = 0;
    list_each (it, &p->handshaking) pipes[n++] = list_entry(it, struct tls_client, link)->pipe;
    end_tls_client(tls_pipe_choose_to_evict(pipes, n));
}

static int add_tls_client(struct http_port *p, int accepted, struct err *err) {
    static const struct tls_pipe_ops ops = {.shaken = on_handshake, .over = end_tls_client};
    static const int on = 1;
    auto_fd int fd = accepted;
    if (p->n_handshaking >= HTTP_PORT_HANDSHAKES) evict_handshake(p);
    if (p->n_clients >= HTTP_PORT_CLIENTS) close_draining_clients(p);
    if (p->n_clients >= HTTP_PORT_CLIENTS) return 0;
    int r = p->cert_file ? reload_cert_files(p, err)
                         : server_cert_update(&p->certificate, &p->sched->state, fd, err);
    if (r < 0) return r;
    (void) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on); /* best effort */
    (void) setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on); /* detects dead clients */
    auto_free struct tls_client *k = mem_zalloc(sizeof *k);
    if (k) k->pipe = tls_pipe_new(p->sched->loop, &p->certificate.tls, steal_fd(&fd), &ops, k);
    if (!k || !k->pipe) return err_set(err, -ENOMEM, "cannot accept a connection");
    k->port = p;
    k->accepted_ms = clock_mono_ms();
    list_add_tail(&p->handshaking, &steal_ptr(&k)->link);
    p->n_handshaking++;
    p->n_clients++;
    return 0;
}

static void on_tls_connection(uv_poll_t *h, int, int) {
    struct http_port *p = h->data;
    struct err err = {0};
    int fd = accept4(p->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0 && (errno == EAGAIN || errno == ECONNABORTED)) return;
    start_sweep_timer(p);
    if ((fd < 0 ? err_set(&err, -errno, "cannot accept a connection")
                : add_tls_client(p, fd, &err)) == 0)
        return;
    log_warn("http.port", "err=\"%s\" next=\"accept again in 1 s\"", err.text);
    (void) uv_poll_stop(h);
}

static int choose_certificate(struct http_port *p, const char *names, struct err *err) {
    const char *cert = getenv("ORLOP_HTTPS_CERT"), *key = getenv("ORLOP_HTTPS_KEY");
    int r = server_cert_init(&p->certificate, "ORLOP_HTTPS", names, err);
    p->certificate.public = true;
    if (*names)
        snprintf(p->tls_name, sizeof p->tls_name, "%.*s", (int) strcspn(names + 1, ","), names + 1);
    if (r < 0 || (str_empty(cert) && str_empty(key))) return r;
    if (str_empty(cert) || str_empty(key))
        return err_say(err, -EINVAL, "ORLOP_HTTPS_CERT and ORLOP_HTTPS_KEY must be set together");
    p->cert_file = cert;
    p->key_file = key;
    return reload_cert_files(p, err);
}

static int listen_secure(struct http_port *p, const char *setting, struct err *err) {
    char dir[PATHS_FULL_MAX];
    uint16_t port;
    const char *names = listen_parse_port(setting, &port);
    if (!names)
        return err_say(err, -EINVAL, "ORLOP_HTTPS must be PORT[,NAME...], for example 7443");
    int r = choose_certificate(p, names, err);
    if (r < 0) return r;
    r = fd_mkdirs(AT_FDCWD, paths_run(&p->sched->paths, "https", dir), 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    auto_fd int fd = listen_everywhere(port);
    if (fd < 0) return err_set(err, fd, "cannot listen on port %u", port);
    r = open_worker(p, HTTP_WORKER_ORLOP, dir, NULL, &p->secure, err);
    if (r < 0) return r;
    p->listener = steal_fd(&fd);
    p->tls_port = port;
    /* Cannot fail on a new socket. */
    ensure(uv_poll_init(p->sched->loop, &p->accept_poll, p->listener) == 0);
    (void) uv_poll_start(&p->accept_poll, UV_READABLE, on_tls_connection);
    return 0;
}

/* --- all ports -------------------------------------------------------------------------------- */

/* Ends streams of expired tokens and timed-out handshakes. Resumes accepting after an error. */
static void on_sweep_timer(void *ctx) {
    struct http_port *p = ctx;
    end_streams_of_invalid_tokens(p);
    list_each_safe (it, &p->handshaking) {
        struct tls_client *k = list_entry(it, struct tls_client, link);
        if (clock_mono_ms() - k->accepted_ms > HTTP_PORT_HANDSHAKE_MS) end_tls_client(k);
    }
    if (p->secure) (void) uv_poll_start(&p->accept_poll, UV_READABLE, on_tls_connection);
    if (list_empty(&p->leases) && list_empty(&p->handshaking)) timer_stop(&p->watch);
}

struct http_port *http_port_new(struct sched *s) {
    const char *secure = getenv("ORLOP_HTTPS");
    struct http_port *p = mem_alloc(sizeof *p);
    if (!p) return NULL;
    *p = (struct http_port){.sched = s, .waiter.turn = on_state_changed, .listener = -1};
    list_init(&p->leases);
    list_init(&p->handshaking);
    list_init(&p->shaken);
    p->accept_poll.data = p;
    sched_add_waiter(s, &p->waiter);
    if (!str_empty(getenv("ORLOP_HTTP")) || needs_http_port(&s->state)) open_plain(p);
    if (!str_empty(secure) && listen_secure(p, secure, &p->secure_error) < 0)
        log_port_error(&p->secure_error);
    sync_proxied_ports(p);
    return p;
}

void http_port_handle_open(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    Orlop__HttpOpenAnswer m = ORLOP__HTTP_OPEN_ANSWER__INIT;
    struct http_port *p = s->http;
    if (!p) {
        bus_fail(stream, -EAGAIN, "the scheduler is shutting down");
        return;
    }
    open_plain(p);
    bool has_certificate = p->cert_file || identities_ca(&s->state);
    m.port = p->port;
    m.tls_port = has_certificate ? p->tls_port : 0;
    m.tls_name = p->tls_name;
    m.trouble = p->secure_error.text;
    if (p->secure && !has_certificate)
        m.trouble = "HTTPS has no certificate; run 'orlop init' first";
    if (p->plain_error.code) m.trouble = p->plain_error.text;

    struct http_published published;
    find_published(s, &published);
    m.api_url = published.api_url;
    m.webhook_url = published.webhook_url;
    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++)
        if (p->proxied[kind].error.code) m.trouble = p->proxied[kind].error.text;
    bus_respond_pb(stream, &m.base);
}

static void port_free(struct http_port *p) {
    fd_close(&p->listener);
    server_cert_fini(&p->certificate);
    mem_free(p);
}

static void on_port_closed(uv_handle_t *h) {
    port_free(h->data);
}

void http_port_close(struct http_port *p) {
    if (!p) return;
    sched_drop_waiter(&p->waiter);
    list_each_safe (it, &p->leases) list_del(it); /* each is freed with its stream */
    list_move_all(&p->shaken, &p->handshaking);
    list_each_safe (it, &p->shaken) end_tls_client(list_entry(it, struct tls_client, link));
    if (p->plain) http_worker_close(p->plain, true);
    if (p->secure) http_worker_close(p->secure, true);
    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++)
        if (p->proxied[kind].worker) http_worker_close(p->proxied[kind].worker, true);
    timer_stop(&p->proxied_retry);
    timer_stop(&p->watch);
    if (p->secure)
        uv_close((uv_handle_t *) &p->accept_poll, on_port_closed);
    else
        port_free(p);
}
