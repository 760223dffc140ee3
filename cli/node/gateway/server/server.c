// SPDX-License-Identifier: Apache-2.0
/* A request: read headers and body -> ops.request -> http_respond or http_stream -> send `out` -> gone. libmicrohttpd
 * would busy-poll while there is no output, so the connection is suspended, and `hangups` detects disconnects
 * meanwhile. */
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "server_internal.h"

enum { BLOCK_BYTES = 16 << 10, HANGUP_BATCH = 64, SHORT_RUN_NS = 250000 };

/* --- waiting ----------------------------------------------------------------------------------- */

int http__fd_of(const struct http_request *r) {
    const union MHD_ConnectionInfo *i =
        MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    return i ? i->connect_fd : -1;
}

static void on_woken(uv_idle_t *h);

/* Call this only from a libmicrohttpd callback. The callback can run again for a chunk that is
 * already buffered, and suspending twice corrupts the library's connection list. */
static void suspend(struct http_request *r) {
    struct epoll_event e = {.events = 0, .data.ptr = r}; /* epoll always reports EPOLLHUP */
    if (r->suspended) return;
    if (r->server->ops->strangers && (!r->streams || r->taken)) e.events = EPOLLRDHUP;
    (void) epoll_ctl(r->server->hangups, EPOLL_CTL_ADD, http__fd_of(r), &e);
    MHD_suspend_connection(r->connection);
    r->suspended = true;
}

/* Uses an idle handle instead of a zero timeout. libuv 1.44 runs a timer that another timer started
 * without polling in between, so a client that keeps sending would starve the loop. */
void http__schedule_mhd_run(struct http_server *s) {
    (void) uv_idle_start(&s->woken, on_woken); /* fails only for a NULL callback */
}

void http__resume(struct http_request *r) {
    if (r->plain) http__flush_upgraded(r);
    if (!r->suspended) return;
    (void) epoll_ctl(r->server->hangups, EPOLL_CTL_DEL, http__fd_of(r), NULL);
    r->suspended = false;
    MHD_resume_connection(r->connection);
    http__schedule_mhd_run(r->server);
}

static void on_hangup(uv_poll_t *p, int, int) {
    struct http_server *s = p->data;
    struct epoll_event all[HANGUP_BATCH];
    int n = epoll_wait(s->hangups, all, HANGUP_BATCH, 0);
    for (int i = 0; i < n; i++) {
        struct http_request *r = all[i].data.ptr;
        if (r->plain && !(all[i].events & (EPOLLHUP | EPOLLERR))) {
            http__on_upgraded_events(r, all[i].events);
            continue;
        }
        r->broken = true;
        http__resume(r);
    }
}

/* --- sending ----------------------------------------------------------------------------------- */

size_t http_unsent_bytes(const struct http_request *r) {
    return r->out.len - r->sent;
}

void http__free_output(struct http_request *r) {
    r->server->queued -= r->out.len;
    r->sent = 0;
    buf_fini(&r->out);
}

static ssize_t read_response_body(void *cls, uint64_t, char *to, size_t max) {
    struct http_request *r = cls;
    size_t n = http_unsent_bytes(r);
    if (r->broken) return MHD_CONTENT_READER_END_WITH_ERROR;
    if (!n && r->ended) return MHD_CONTENT_READER_END_OF_STREAM;
    if (!n) {
        suspend(r);
        return 0;
    }
    if (n > max) n = max;
    const char *from = r->out.data + r->sent;
    const char *newline = r->line_chunks ? memchr(from, '\n', n) : NULL;
    if (newline) n = (size_t) (newline + 1 - from);
    memcpy(to, from, n);
    r->sent += n;
    if (http_unsent_bytes(r)) return (ssize_t) n;
    http__free_output(r);
    if (r->drained && !r->ended) r->drained(r->ctx);
    return (ssize_t) n;
}

/* --- responses --------------------------------------------------------------------------------- */

static void respond(struct http_request *r, unsigned status, const char *type, uint64_t size) {
    ensure(!r->answered);
    r->answered = true;
    r->status = status;
    r->response = r->input ? MHD_create_response_for_upgrade(http__on_upgraded, r)
                           : MHD_create_response_from_callback(size, BLOCK_BYTES,
                                                               read_response_body, r, NULL);
    if (r->response && r->input)
        (void) MHD_add_response_header(r->response, "Upgrade", r->websocket ? "websocket" : "tcp");
    if (r->response && !r->input && r->server->ops->proxied &&
        MHD_add_response_header(r->response, "Connection", "close") != MHD_YES)
        r->broken = true;
    for (const char *const(*h)[2] = r->server->ops->headers;
         r->response && !r->omits_common_headers && (*h)[0]; h++)
        /* The header is omitted if memory runs out. */
        (void) MHD_add_response_header(r->response, (*h)[0], (*h)[1]);
    if (r->response && type) (void) MHD_add_response_header(r->response, "Content-Type", type);
    for (size_t i = 0; r->response && i < r->headers.n; i += 2)
        (void) MHD_add_response_header(r->response, r->headers.v[i], r->headers.v[i + 1]);
    if (!r->response) r->broken = true;
    http__resume(r);
}

static void format_error_body(const struct http_request *r, struct buf *to, const char *message) {
    buf_init(to, HTTP_RESPONSE_MAX);
    if (r->server->ops->complain)
        r->server->ops->complain(to, message);
    else
        buf_printf(to, "{\"message\":\"%s\"}\n", message);
}

void http_respond(struct http_request *r, unsigned status, const char *type, struct buf *body) {
    if (buf_error(body)) {
        buf_fini(body);
        format_error_body(r, body, "the response is too large");
        status = 500;
    }
    r->out = *body;
    r->ended = true;
    r->server->queued += body->len;
    *body = (struct buf){0};
    respond(r, status, type, r->out.len);
    http__enforce_output_limit(r);
}

void http_stream_sized(struct http_request *r, unsigned status, const char *type, uint64_t size,
                       void (*drained)(void *ctx)) {
    buf_init(&r->out, HTTP_RESPONSE_MAX);
    r->drained = drained;
    respond(r, status, type, size == HTTP_SIZE_UNKNOWN ? MHD_SIZE_UNKNOWN : size);
}

void http_stream(struct http_request *r, unsigned status, const char *type,
                 void (*drained)(void *ctx)) {
    http_stream_sized(r, status, type, HTTP_SIZE_UNKNOWN, drained);
}

bool http_wants_upgrade(const struct http_request *r) {
    const char *upgrade = http_header(r, "Upgrade");
    return upgrade && strcasecmp(upgrade, "tcp") == 0;
}

void http_upgrade(struct http_request *r, const char *type,
                  bool (*input)(void *ctx, const char *data, size_t n),
                  void (*drained)(void *ctx)) {
    buf_init(&r->out, HTTP_RESPONSE_MAX);
    r->input = input;
    r->drained = drained;
    respond(r, MHD_HTTP_SWITCHING_PROTOCOLS, type, 0);
}

void http_upgrade_websocket(struct http_request *r,
                            bool (*input)(void *ctx, const char *data, size_t n),
                            void (*drained)(void *ctx)) {
    r->websocket = true;
    http_upgrade(r, NULL, input, drained);
}

void http_write(struct http_request *r, const void *data, size_t n) {
    if (r->broken || !n) return;
    if (!r->out.max) buf_init(&r->out, HTTP_RESPONSE_MAX);
    if (buf_add(&r->out, data, n) < 0) {
        http__evict_client(r);
        return;
    }
    r->server->queued += n;
    http__resume(r);
    http__enforce_output_limit(r);
}

void http_chunk_by_line(struct http_request *r) {
    r->line_chunks = true;
}

void http_end(struct http_request *r) {
    r->ended = true;
    http__resume(r);
}

bool http_has_responded(const struct http_request *r) {
    return r->answered;
}

void http_add_header(struct http_request *r, const char *name, const char *value) {
    if (strv_add(&r->headers, name) < 0 || strv_add(&r->headers, value) == 0) return;
    mem_free(str_writable(steal_ptr(&r->headers.v[--r->headers.n])));
}

void http_set_header(struct http_request *r, const char *name, const char *value) {
    size_t i = 0;
    while (i < r->headers.n && !str_eq(r->headers.v[i], name)) i += 2;
    char *copy = i < r->headers.n ? mem_strdup(value) : NULL;
    if (i == r->headers.n) http_add_header(r, name, value);
    if (!copy) return;
    mem_free(str_writable(r->headers.v[i + 1]));
    r->headers.v[i + 1] = copy;
}

void http_omit_common_headers(struct http_request *r) {
    r->omits_common_headers = true;
}

void http_deauthenticate_after_response(struct http_request *r) {
    r->ends_authentication = true;
}

void http_set_body_callback(struct http_request *r,
                            bool (*take)(void *ctx, const char *data, size_t n)) {
    r->take = take;
}

void http_abort_connection(struct http_request *r) {
    r->broken = true;
    http__resume(r);
}

/* --- reading ----------------------------------------------------------------------------------- */

const char *http_method(const struct http_request *r) {
    return r->method;
}

const char *http_uri(const struct http_request *r) {
    return r->uri;
}

const char *http_path(const struct http_request *r) {
    return r->path;
}

const char *http_query(const struct http_request *r, const char *name) {
    return MHD_lookup_connection_value(r->connection, MHD_GET_ARGUMENT_KIND, name);
}

struct wanted {
    const char *name; /* NULL collects all parameters, as name and value pairs */
    struct strv *ret;
};

static enum MHD_Result collect_mhd_value(void *ctx, enum MHD_ValueKind, const char *name,
                                         const char *value) {
    const struct wanted *w = ctx;
    if (value && !w->name) ensure(strv_add(w->ret, name) == 0);
    if (value && (!w->name || str_eq(name, w->name))) ensure(strv_add(w->ret, value) == 0);
    return MHD_YES;
}

void http_query_values(const struct http_request *r, const char *name, struct strv *ret) {
    struct wanted w = {name, ret};
    (void) MHD_get_connection_values(r->connection, MHD_GET_ARGUMENT_KIND, collect_mhd_value, &w);
}

void http_header_all(const struct http_request *r, struct strv *ret) {
    struct wanted w = {NULL, ret};
    (void) MHD_get_connection_values(r->connection, MHD_HEADER_KIND, collect_mhd_value, &w);
}

void http_query_all(const struct http_request *r, struct strv *ret) {
    http_query_values(r, NULL, ret);
}

const char *http_header(const struct http_request *r, const char *name) {
    return MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, name);
}

const char *http_body(const struct http_request *r) {
    return buf_str(&r->body);
}

size_t http_body_len(const struct http_request *r) {
    return r->body.len;
}

void http_set_cleanup_callback(struct http_request *r, void (*gone)(void *ctx), void *ctx) {
    r->gone = gone;
    r->ctx = ctx;
}

/* libmicrohttpd shows the URI only here, before it decodes it. on_completed follows in any case. */
static void *on_request_line(void *cls, const char *uri, struct MHD_Connection *c) {
    struct http_server *s = cls;
    struct http_request *r = mem_zalloc(sizeof *r);
    if (!r) return NULL;
    r->server = s;
    r->connection = c;
    list_init(&r->unread);
    r->uri = mem_strdup(uri);
    buf_init(&r->body, HTTP_BODY_MAX);
    list_add_tail(&s->requests, &r->all);
    return r;
}

static bool content_length_exceeds_limit(const struct http_request *r) {
    const char *text = http_header(r, "Content-Length");
    uint64_t n;
    return text && str_to_u64(text, HTTP_BODY_MAX, &n) < 0;
}

static enum MHD_Result reject_oversized_body(struct http_request *r) {
    struct buf b;
    format_error_body(r, &b, "the request body is too large");
    http_respond(r, MHD_HTTP_CONTENT_TOO_LARGE, "application/json", &b);
    return r->broken ? MHD_NO : MHD_queue_response(r->connection, r->status, r->response);
}

/* Returns true if more of the body is expected, or reading is paused. */
static bool deliver_body_chunk(struct http_request *r, const char *data, size_t *size) {
    if (r->paused && !r->answered) {
        suspend(r); /* the connection was resumed for another reason */
        return true;
    }
    if (r->taken || (r->answered && !*size)) return false;
    size_t n = *size;
    *size = 0;
    r->taken = !n;
    if (!r->take || r->answered) return n > 0;
    r->paused = !r->take(r->ctx, data, n) && n;
    if (r->paused) suspend(r);
    return n > 0;
}

/* Called for the headers, for each chunk of the body, at its end, and after a resume. */
static enum MHD_Result on_request(void *cls, struct MHD_Connection *c, const char *path,
                                  const char *method, const char *, const char *data, size_t *size,
                                  void **own) {
    struct http_server *s = cls;
    struct http_request *r = *own;
    if (!r || !r->uri) return MHD_NO;
    if (!r->method) {
        if (!(r->path = mem_strdup(path)) || !(r->method = mem_strdup(method))) return MHD_NO;
        r->streams = s->ops->streams && s->ops->streams(r);
        return !r->streams && content_length_exceeds_limit(r) ? reject_oversized_body(r) : MHD_YES;
    }
    if (r->broken) return MHD_NO;
    if (r->streams && !r->asked) {
        r->asked = true;
        s->ops->request(s->ctx, r);
    }
    if (r->streams && deliver_body_chunk(r, data, size)) return r->broken ? MHD_NO : MHD_YES;
    if (*size) {
        size_t n = *size;
        *size = 0;
        if (buf_add(&r->body, data, n) < 0) return MHD_NO; /* cannot respond during an upload */
        http_charge_memory(r, 0);
        return MHD_YES;
    }
    if (!r->asked) {
        r->asked = true;
        s->ops->request(s->ctx, r);
    }
    if (r->broken) return MHD_NO;
    if (!r->answered) {
        suspend(r);
        return MHD_YES;
    }
    return MHD_queue_response(c, r->status, r->response);
}

static void on_completed(void *, struct MHD_Connection *, void **own,
                         enum MHD_RequestTerminationCode why) {
    struct http_request *r = *own;
    if (!r) return;
    if (r->ends_authentication && why == MHD_REQUEST_TERMINATED_COMPLETED_OK)
        http_deauthenticate(r);
    *own = NULL;
    list_del(&r->all);
    list_del(&r->unread);
    if (r->gone) r->gone(r->ctx);
    if (r->response) MHD_destroy_response(r->response);
    http__free_output(r);
    r->server->kept -= r->kept;
    buf_fini(&r->body);
    strv_fini(&r->headers);
    mem_free(r->uri);
    mem_free(r->method);
    mem_free(r->path);
    mem_free(r);
}

/* --- the loop ---------------------------------------------------------------------------------- */

static void on_timer(void *ctx) {
    http__schedule_mhd_run(ctx);
}

/* MHD_run() serves all connections, but the bus reads only a few messages per loop iteration, so
 * scheduler responses would queue behind one tenant's output. After a long run, skip some
 * iterations, for at most as long as the run took. Idle iterations cost almost nothing. */
static void run_mhd_throttled(struct http_server *s) {
    MHD_UNSIGNED_LONG_LONG ms;
    int64_t began_ns = clock_mono_ns();
    if (s->rests && began_ns < s->rests_until_ns) {
        s->rests--;
        http__schedule_mhd_run(s);
        return;
    }
    (void) uv_idle_stop(&s->woken);
    (void) MHD_run(s->daemon); /* fails only if the daemon has its own thread */
    int64_t took_ns = clock_mono_ns() - began_ns;
    s->rests = took_ns / SHORT_RUN_NS;
    s->rests_until_ns = began_ns + 2 * took_ns;
    if (MHD_get_timeout(s->daemon, &ms) == MHD_YES)
        timer_start(&s->timer, s->loop, (int64_t) ms, on_timer, s);
    else
        timer_stop(&s->timer);
}

static void on_woken(uv_idle_t *h) {
    run_mhd_throttled(h->data);
}

static void on_traffic(uv_poll_t *p, int, int) {
    run_mhd_throttled(p->data);
}

static int start_polling(uv_loop_t *loop, struct http_server *s) {
    const union MHD_DaemonInfo *i = MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD);
    s->hangups = epoll_create1(EPOLL_CLOEXEC);
    if (!i || s->hangups < 0) return -EMFILE;
    int r = uv_poll_init(loop, &s->traffic, i->epoll_fd);
    if (r == 0) r = uv_poll_init(loop, &s->hangup, s->hangups);
    if (r == 0) r = uv_idle_init(loop, &s->woken);
    s->loop = loop;
    s->traffic.data = s->hangup.data = s->woken.data = s;
    if (r == 0) r = uv_poll_start(&s->traffic, UV_READABLE, on_traffic);
    return r == 0 ? uv_poll_start(&s->hangup, UV_READABLE, on_hangup) : r;
}

int http_server_new(uv_loop_t *loop, int listener, const struct http_ops *ops, void *ctx,
                    struct http_server **ret, struct err *err) {
    struct http_server *s = mem_zalloc(sizeof *s);
    if (!s) return err_set(err, -ENOMEM, "cannot create the HTTP server");
    s->ops = ops;
    s->ctx = ctx;
    list_init(&s->requests);
    list_init(&s->unread);
    list_init(&s->strangers);
    list_init(&s->vouched);
    s->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE, 0, NULL, NULL, on_request, s,
        MHD_OPTION_LISTEN_SOCKET, listener, MHD_OPTION_URI_LOG_CALLBACK, on_request_line, s,
        MHD_OPTION_NOTIFY_COMPLETED, on_completed, s, MHD_OPTION_NOTIFY_CONNECTION,
        http__on_connection, s, MHD_OPTION_CONNECTION_LIMIT, (unsigned) HTTP_CONNECTIONS_MAX,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t) HTTP_HEAD_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
        (unsigned) HTTP_IDLE_S, MHD_OPTION_END);
    if (!s->daemon) {
        mem_free(s);
        return err_say(err, -EIO, "cannot start libmicrohttpd");
    }
    int r = start_polling(loop, s);
    if (r < 0) return err_set(err, r, "cannot watch the connections"); /* the process exits */
    *ret = s;
    return 0;
}

unsigned http_server_connections(const struct http_server *s) {
    const union MHD_DaemonInfo *i =
        MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_CURRENT_CONNECTIONS);
    return i ? i->num_connections : 0;
}

void http_server_quiesce(struct http_server *s) {
    (void) MHD_quiesce_daemon(s->daemon);
}
