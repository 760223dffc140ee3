// SPDX-License-Identifier: Apache-2.0
/* Relays one HTTP request to a port of a guest, on a connection of its own. Nothing is sent before the guest has
 * connected, so every attempt until then can be repeated. */
#include <errno.h>
#include <strings.h>
#include <time.h>

#include "cli/core/cli.h"
#include "cli/node/gateway/api/http_auth.h"
#include "e2b.h"
#include "metrics.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/timer.h"
#include "proto/http/http1.h"
#include "proto/model/sandbox.h"
#include "sandbox.pb-c.h"
#include "stream_frames.h"

enum {
    PIECE_BYTES = 32 << 10,
    BUFFER_BYTES = 256 << 10, /* for a head and one piece */
    RETRY_MS = 100,
    PATIENCE_MS = (HTTP_UNAUTH_TIMEOUT_S - 5) * 1000,
    CONNECTIONS_OF_TENANT = 512,
    /* Visitors (clients of any port but the daemon's) may be anonymous, so they have separate limits. */
    VISITORS_OF_TENANT = 256,
    VISITORS_MAX = 512,
    INTERIM_RESPONSES_MAX = 8,
};
#define STREAM_TYPE "application/connect+json"
#define TRAFFIC_TOKEN_HEADER "E2b-Traffic-Access-Token"

struct relay {
    Orlop__SandboxOpenRequest open;
    struct timer retry;
    int64_t deadline_ms;
    struct buf up;   /* not yet sent to the guest */
    size_t host_at;  /* where the Host header belongs in UP; 0: it is there, or not needed */
    struct buf head; /* the response, until its head is complete */
    struct http1_body body;
    unsigned interim;
    struct stream_frames frames; /* only with `is_stream` */
    bool by_host, connected, chunked, wants_upgrade, is_stream;
};

static unsigned n_visitors;

static bool targets_non_daemon_port(const struct relay *x) {
    return x->open.port != SANDBOX_DAEMON_PORT;
}

/* --- the target --- */

/* Reads the host name PORT-ID.DOMAIN. */
static bool parse_host(const char *host, uint32_t *ret_port, const char **ret_id) {
    const size_t digits = host ? strspn(host, "0123456789") : 0;
    char number[6];
    if (!digits || digits >= sizeof number || host[digits] != '-') return false;
    snprintf(number, sizeof number, "%.*s", (int) digits, host);
    *ret_id = host + digits + 1;
    return strspn(*ret_id, "0123456789abcdef") == SANDBOX_ID_LEN &&
           (*ret_id)[SANDBOX_ID_LEN] == '.' && str_to_u32(number, UINT16_MAX, ret_port) == 0;
}

bool e2b_is_guest_call(const struct http_request *r) {
    uint32_t port;
    const char *id;
    return parse_host(http_header(r, "Host"), &port, &id) || http_header(r, "E2b-Sandbox-Id") ||
           str_eq(http_path(r), "/files");
}

/* Scheduler requests must be UTF-8, and can only be compared with ASCII. */
static char *copy_utf8_or_empty(struct call *c, const char *text) {
    return call_strdup(c, text && str_is_utf8(text, strlen(text)) ? text : "");
}

static int read_signature(struct call *c, Orlop__SandboxOpenRequest *q, struct err *err) {
    const char *expires = http_query(c->http, "signature_expiration"),
               *path = http_query(c->http, "path"), *user = http_query(c->http, "username");
    struct strv paths = {0}, users = {0};
    uint64_t unix_s;
    if (!str_eq(http_path(c->http), "/files") || !http_query(c->http, "signature")) return 0;
    http_query_values(c->http, "path", &paths);
    http_query_values(c->http, "username", &users);
    const bool repeats = paths.n > 1 || users.n > 1;
    strv_fini(&paths);
    strv_fini(&users);
    if (repeats) return err_say(err, -EINVAL, "a signed URL has one path and one user");
    if (expires && (str_to_u64(expires, INT64_MAX, &unix_s) < 0 || (time_t) unix_s < time(NULL)))
        return err_say(err, -ENOKEY, "signature is already expired");
    auto_free char *before =
        need(mem_printf("%s:%s:%s:", path ? path : "",
                        str_eq(http_method(c->http), "GET") ? "read" : "write", user ? user : ""));
    auto_free char *after = need(mem_printf("%s%s", expires ? ":" : "", expires ? expires : ""));
    q->signature = copy_utf8_or_empty(c, http_query(c->http, "signature"));
    q->before = copy_utf8_or_empty(c, before);
    q->after = call_strdup(c, after);
    return 0;
}

static int parse_sandbox_and_credentials(struct call *c, Orlop__SandboxOpenRequest *q,
                                         struct err *err) {
    const char *id, *port = http_header(c->http, "E2b-Sandbox-Port");
    if (parse_host(http_header(c->http, "Host"), &q->port, &id)) {
        q->id = need(arena_strndup(&c->arena, id, SANDBOX_ID_LEN));
        ((struct relay *) c->data)->by_host = true;
    } else {
        q->id = copy_utf8_or_empty(c, http_header(c->http, "E2b-Sandbox-Id"));
        q->port = SANDBOX_DAEMON_PORT;
        if (*q->id && port && str_to_u32(port, UINT16_MAX, &q->port) < 0)
            return err_say(err, -EINVAL, "E2b-Sandbox-Port must be a port number");
    }
    const bool daemon = q->port == SANDBOX_DAEMON_PORT;
    q->token = copy_utf8_or_empty(
        c, http_header(c->http, daemon ? "X-Access-Token" : TRAFFIC_TOKEN_HEADER));
    q->runs_code = q->port == SANDBOX_INTERPRETER_PORT && str_ends(http_path(c->http), "/execute");
    if (q->runs_code)
        q->access_token = copy_utf8_or_empty(c, http_header(c->http, "X-Access-Token"));
    int r = daemon ? read_signature(c, q, err) : 0;
    if (r == 0 && !*q->id && !*q->signature) r = err_say(err, -ENOKEY, "the URL has no signature");
    return r;
}

/* --- the request --- */

static bool is_hop_by_hop(const char *name) {
    return http_auth_list_contains(
        "Connection Keep-Alive Proxy-Connection TE Trailer Transfer-Encoding "
        "Upgrade Expect Content-Length",
        name);
}

/* The daemon gets the parameters that a signature covers as they were decoded here. */
static void append_daemon_request_uri(struct buf *to, const struct http_request *r) {
    static const char *const names[] = {"path", "username", "start", "end"};
    const char *uri = http_uri(r);
    buf_add(to, uri, strcspn(uri, "?"));
    for (size_t i = 0; i < array_len(names); i++) {
        buf_printf(to, "%c%s=", i ? '&' : '?', names[i]);
        for (const char *at = http_query(r, names[i]); at && *at; at++)
            buf_printf(to, *at > ' ' && !strchr("%&+#\x7f", *at) ? "%c" : "%%%02x",
                       (unsigned char) *at);
    }
}

static void write_request_head(struct call *c, struct relay *x) {
    const struct http_request *r = c->http;
    const char *length = http_header(r, "Content-Length"), *upgrade = http_header(r, "Upgrade");
    auto_strv struct strv headers = {0};
    buf_printf(&x->up, "%s ", http_method(r));
    if (x->open.port == SANDBOX_DAEMON_PORT)
        append_daemon_request_uri(&x->up, r);
    else
        buf_puts(&x->up, http_uri(r));
    buf_puts(&x->up, " HTTP/1.1\r\n");
    x->host_at = x->up.len;
    http_header_all(r, &headers);
    for (size_t i = 0; i < headers.n; i += 2)
        if (!is_hop_by_hop(headers.v[i]) && !strpbrk(headers.v[i + 1], "\r\n") &&
            !http_auth_list_contains("Host X-API-Key X-Access-Token " TRAFFIC_TOKEN_HEADER,
                                     headers.v[i]))
            buf_printf(&x->up, "%s: %s\r\n", headers.v[i], headers.v[i + 1]);
    x->chunked = http_header(r, "Transfer-Encoding") != NULL;
    x->wants_upgrade =
        x->open.port != SANDBOX_DAEMON_PORT && http_auth_list_contains(upgrade, "websocket");
    if (x->chunked) buf_puts(&x->up, "Transfer-Encoding: chunked\r\n");
    if (!x->chunked && length) buf_printf(&x->up, "Content-Length: %s\r\n", length);
    buf_puts(&x->up, x->wants_upgrade ? "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
                                      : "Connection: close\r\n\r\n");
}

/* MASK is the sandbox's setting, which is known only once the guest has connected. */
static void insert_host_header(struct call *c, struct relay *x, const char *mask) {
    static const char variable[] = "${PORT}";
    const char *host = http_header(c->http, "Host");
    const bool is_masked = *mask && targets_non_daemon_port(x);
    struct buf whole;
    if (!x->host_at) return;
    buf_init(&whole, BUFFER_BYTES);
    buf_add(&whole, x->up.data, x->host_at);

    if (host && !strpbrk(host, "\r\n"))
        buf_printf(&whole, "%s: %s\r\n", is_masked ? "X-Forwarded-Host" : "Host", host);
    if (is_masked) {
        buf_puts(&whole, "Host: ");
        for (const char *at; (at = strstr(mask, variable)) != NULL; mask = at + strlen(variable))
            buf_printf(&whole, "%.*s%u", (int) (at - mask), mask, x->open.port);
        buf_printf(&whole, "%.*s\r\n", (int) strcspn(mask, "\r\n"), mask);
    }

    buf_add(&whole, x->up.data + x->host_at, x->up.len - x->host_at);
    buf_fini(&x->up);
    x->up = whole;
}

/* Returns false if reading from the client must pause. */
static bool flush_to_guest(struct call *c) {
    struct relay *x = c->data;
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    if (!x->connected || call_is_throttled(c)) return false;
    while (x->up.len) {
        m.data = (ProtobufCBinaryData){x->up.len < PIECE_BYTES ? x->up.len : PIECE_BYTES,
                                       (uint8_t *) x->up.data};
        if (call_send(c, &m.base) == -EAGAIN) return false; /* other errors end the stream */
        buf_consume(&x->up, m.data.len);
    }
    return true;
}

static void on_guest_writable(struct call *c) {
    if (flush_to_guest(c)) http_resume_input(c->http);
}

static bool on_request_body(void *ctx, const char *data, size_t n) {
    struct call *c = ctx;
    struct relay *x = c->data;
    if (x->chunked) buf_printf(&x->up, "%zx\r\n", n);
    if (n) buf_add(&x->up, data, n);
    if (x->chunked) buf_puts(&x->up, "\r\n");
    return flush_to_guest(c);
}

static bool on_upgraded_input(void *ctx, const char *data, size_t n) {
    struct call *c = ctx;
    if (n) return on_request_body(c, data, n);
    call_cancel_scheduler_stream(c);
    http_end(c->http);
    return false;
}

/* --- the response --- */

static void fail_relay(struct call *c, unsigned status, const char *text) {
    call_cancel_scheduler_stream(c);
    if (http_has_responded(c->http))
        http_abort_connection(c->http);
    else
        e2b_respond_error(c, status, text);
}

/* The daemon's responses may share the dashboard's origin, and the guest can replace the daemon. */
static const char *safe_content_type(const struct http1_head *h) {
    static const char *const types[] = {"application/json", STREAM_TYPE, "image/avif", "image/gif",
                                        "image/jpeg",       "image/png", "image/webp", "audio/mpeg",
                                        "audio/wav",        "video/mp4", "video/webm"};
    const char *type = http1_field(h, "Content-Type");
    for (size_t i = 0; type && i < array_len(types); i++)
        if (str_eq(type, types[i])) return types[i];
    return "application/octet-stream";
}

/* Any web page may use a download: its credentials are in its URL. */
static void relay_daemon_headers(struct call *c, const struct http1_head *h) {
    static const char *const relayed[] = {"Accept-Ranges", "Content-Disposition", "Content-Range"};
    const struct relay *x = c->data;
    const char *type = http1_field(h, "Content-Type");
    http_omit_common_headers(c->http);
    for (size_t i = 0; i < array_len(relayed); i++)
        if (http1_field(h, relayed[i]))
            http_set_header(c->http, relayed[i], http1_field(h, relayed[i]));

    http_set_header(c->http, "Content-Type", x->by_host && type ? type : safe_content_type(h));
    http_set_header(c->http, "Cache-Control", "no-store");
    http_set_header(c->http, "Cross-Origin-Resource-Policy", "cross-origin");
    http_set_header(c->http, "Referrer-Policy", "no-referrer");
    http_set_header(c->http, "X-Content-Type-Options", "nosniff");
    if (!x->by_host) http_set_header(c->http, "Content-Security-Policy", "sandbox");
}

/* Without a host name of its own, the response has the dashboard's origin. */
static void relay_port_headers(struct call *c, const struct http1_head *h, bool upgrades) {
    const struct relay *x = c->data;
    http_omit_common_headers(c->http);
    for (size_t i = 0; i < h->n_fields; i++)
        if (!is_hop_by_hop(h->fields[i].name) &&
            (x->by_host ||
             !http_auth_list_contains("Set-Cookie Cache-Control Content-Security-Policy",
                                      h->fields[i].name)))
            http_add_header(c->http, h->fields[i].name, h->fields[i].value);
    /* An idle connection would keep its slot. With "Connection: close", Node.js would take a truncated body as complete. */
    if (!upgrades) http_deauthenticate_after_response(c->http);
    if (!upgrades) http_set_header(c->http, "Keep-Alive", "timeout=5");
    if (x->by_host) return;
    http_set_header(c->http, "Cache-Control", "no-store");
    http_set_header(c->http, "Content-Security-Policy", "sandbox");
}

static int begin_response(struct call *c, const struct http1_head *h) {
    struct relay *x = c->data;
    const bool daemon = x->open.port == SANDBOX_DAEMON_PORT;
    uint32_t status;
    if (http1_parse_status(h, &status) < 0 || http1_body_init(&x->body, h, true) < 0)
        return -EBADMSG;
    if (status < 200 && (status != 101 || !x->wants_upgrade))
        return x->interim++ < INTERIM_RESPONSES_MAX ? 0 : -EBADMSG;
    if (daemon)
        relay_daemon_headers(c, h);
    else
        relay_port_headers(c, h, status == 101);
    x->is_stream = daemon && str_eq(safe_content_type(h), STREAM_TYPE);
    if (status == 101) {
        x->body = (struct http1_body){.state = HTTP1_UNTIL_CLOSE};
        x->chunked = false;
        http_upgrade_websocket(c->http, on_upgraded_input, call_drained);
        return 0;
    }
    if (status == 204 || status == 304) x->body = (struct http1_body){.state = HTTP1_DONE};
    const bool sized = x->body.state == HTTP1_DONE || x->body.state == HTTP1_SIZED;
    http_stream_sized(c->http, status, NULL, sized ? x->body.left : HTTP_SIZE_UNKNOWN,
                      call_drained);
    if (str_eq(http_method(c->http), "HEAD")) x->body.state = HTTP1_DONE;
    return 0;
}

static int relay_body(struct call *c, const char *data, size_t len) {
    struct relay *x = c->data;
    while (len && x->body.state != HTTP1_DONE) {
        size_t payload;
        const ssize_t used = http1_body_next(&x->body, data, len, &payload);
        if (used < 0) return -EBADMSG;
        http_write(c->http, data + (size_t) used - payload, payload);
        if (x->is_stream) stream_frames_feed(&x->frames, data + (size_t) used - payload, payload);
        data += used;
        len -= (size_t) used;
    }
    return 0;
}

static int relay_response(struct call *c, const char *data, size_t len) {
    struct relay *x = c->data;
    struct http1_head h;
    if (http_has_responded(c->http)) return relay_body(c, data, len);
    int r = buf_add(&x->head, data, len);
    while (r == 0 && !http_has_responded(c->http)) {
        const ssize_t n = http1_parse_head(x->head.data, x->head.len, &h);
        if (n <= 0) return (int) n;
        r = begin_response(c, &h);
        buf_consume(&x->head, (size_t) n);
    }
    if (r == 0) r = relay_body(c, x->head.data, x->head.len);
    buf_fini(&x->head);
    return r;
}

/* --- the stream --- */

static void on_guest_connected(struct call *c, const char *tenant) {
    struct relay *x = c->data;
    const bool visits = targets_non_daemon_port(x);
    char group[HTTP_GROUP_MAX];
    snprintf(group, sizeof group, E2B_GROUP_PREFIX "%s%.61s", visits ? "/" : "", tenant);
    snprintf(c->group, sizeof c->group, "%s", visits ? group : tenant);
    x->connected = true;
    n_visitors += visits;
    if (visits) http_deauthenticate(c->http); /* an earlier request may have had a token */
    if ((!visits || n_visitors <= VISITORS_MAX) &&
        http_mark_authenticated(c->http, group,
                                visits ? VISITORS_OF_TENANT : CONNECTIONS_OF_TENANT))
        on_guest_writable(c);
    else
        fail_relay(c, 429, "too many open connections to sandboxes");
}

/* A guest that is killed also closes its connections. */
static bool is_complete(const struct relay *x, bool is_closed) {
    if (x->body.state != HTTP1_UNTIL_CLOSE) return x->body.state == HTTP1_DONE;
    return is_closed && (!x->is_stream || x->frames.has_ended);
}

static void on_guest_message(struct call *c, const uint8_t *body, size_t len) {
    struct relay *x = c->data;
    SCOPED_ARENA(a, BUFFER_BYTES);
    const Orlop__PortForwardData *m =
        arena_unpack(&a, &orlop__port_forward_data__descriptor, body, len);
    if (m && !x->connected) {
        insert_host_header(c, x, m->request_host);
        on_guest_connected(c, m->tenant);
    } else if (!m || (m->data.len && relay_response(c, (char *) m->data.data, m->data.len) < 0)) {
        fail_relay(c, 502, "the sandbox's response is not valid HTTP");
    } else if (http_has_responded(c->http) && is_complete(x, m->eof)) {
        call_cancel_scheduler_stream(c);
        http_end(c->http);
    } else if (m->eof || m->reset) {
        fail_relay(c, 502, "the sandbox has closed the connection");
    }
}

static void open_stream(void *ctx);

/* The SDK recognizes these two sentences. */
static void respond_unreachable(struct call *c, const struct err *err) {
    const struct relay *x = c->data;
    const bool is_running = err->code == -ECONNREFUSED;
    if (http_has_responded(c->http)) {
        http_abort_connection(c->http);
        return;
    }

    json_t *text = is_running ? json_string("The sandbox is running but port is not open")
                   : strstr(err->text, "was not found")
                       ? json_string(err->text)
                       : json_sprintf("The sandbox was not found: %s", err->text);
    call_respond(
        c, 502,
        need(json_pack("{s:i, s:o?, s:s, s:o*}", "code", 502, "message", text, "sandboxId",
                       x->open.id, "port", is_running ? json_integer(x->open.port) : NULL)));
}

/* To the SDK, 502 means that the sandbox is not running, so a transient error must have another status. */
static void on_guest_closed(struct call *c, const struct err *err) {
    struct relay *x = c->data;
    const int code = -err->code;
    const bool passing = code == EINPROGRESS || code == EAGAIN || code == EBUSY || code == ESRCH ||
                         code == ENOTCONN || code == ECONNRESET || code == ESHUTDOWN ||
                         code == EHOSTDOWN || !code;
    if (!x->connected && passing && clock_mono_ms() < x->deadline_ms)
        timer_start(&x->retry, c->orlop->loop, RETRY_MS, open_stream, c);
    else if (passing)
        fail_relay(c, 503, *err->text ? err->text : "the connection to the sandbox was lost");
    else if (code == ENOENT || code == ENODATA || code == ECONNREFUSED)
        respond_unreachable(c, err);
    else
        call_fail(c, err);
}

static void open_stream(void *ctx) {
    struct call *c = ctx;
    call_open_scheduler_stream(c, ORLOP__SANDBOX_METHOD__SANDBOX_OPEN,
                               &((struct relay *) c->data)->open.base, on_guest_message,
                               on_guest_closed);
}

static void free_relay(struct call *c) {
    struct relay *x = c->data;
    n_visitors -= x->connected && targets_non_daemon_port(x);
    timer_stop(&x->retry);
    buf_fini(&x->up);
    buf_fini(&x->head);
}

static struct relay *new_relay(struct call *c) {
    struct relay *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    *x = (struct relay){.open = ORLOP__SANDBOX_OPEN_REQUEST__INIT,
                        .deadline_ms = clock_mono_ms() + PATIENCE_MS};
    buf_init(&x->up, BUFFER_BYTES);
    buf_init(&x->head, BUFFER_BYTES);
    c->fini = free_relay;
    c->writable = on_guest_writable;
    c->refuse = e2b_refuse;
    c->bearer.is = false;
    return x;
}

/* No browser adds credentials of its own to a request for the daemon. */
static void allow_other_origins(struct http_request *r) {
    http_set_header(r, "Access-Control-Allow-Origin", "*");
    http_set_header(r, "Access-Control-Allow-Methods", "GET, POST");
    http_set_header(r, "Access-Control-Allow-Headers", "*, Authorization");
    http_set_header(r, "Access-Control-Expose-Headers", "*");
}

void e2b_relay(struct call *c) {
    struct relay *x = new_relay(c);
    struct err err = {0};
    const int r = parse_sandbox_and_credentials(c, &x->open, &err);
    if (!targets_non_daemon_port(x)) allow_other_origins(c->http);
    if (!targets_non_daemon_port(x) && str_eq(http_method(c->http), "OPTIONS")) {
        call_respond_text(c, 204, NULL, "");
        return;
    }
    if (r < 0) {
        call_fail(c, &err);
        return;
    }

    write_request_head(c, x);
    http_set_body_callback(c->http, on_request_body);
    open_stream(c);
}

void e2b_relay_get(struct call *c, const char *id, const char *token, const char *target) {
    struct relay *x = new_relay(c);
    x->open.id = id;
    x->open.port = SANDBOX_DAEMON_PORT;
    x->open.token = token;
    buf_printf(&x->up, "GET %s HTTP/1.1\r\n\r\n", target);
    open_stream(c);
}
