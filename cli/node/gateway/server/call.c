// SPDX-License-Identifier: Apache-2.0
#include "call.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>

#include "body_decoder.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/dump.h"
#include "cli/docker/image.h"
#include "http.pb-c.h"
#include "http_rate_limit.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/model/consequence.h"
#include "proto/model/write_outcome.h"

enum {
    RETRY_DELAY_MS = 200,
    RETRY_DELAY_FACTOR_MAX = 16,
    RETRY_TIMEOUT_MS = 10000,
    POLL_INTERVAL_MS = 50
};

/* A request to the scheduler. It outlives its call until its stream is closed. */
struct ask {
    struct list in_call;
    struct call *call; /* NULL once the call has ended */
    struct orlop *orlop;
    struct bus_stream *stream; /* NULL before sending and after closing */
    struct timer timer;
    int64_t deadline_ms; /* no retries after this time */
    uint32_t method;
    uint8_t *request;
    size_t request_len;
    const ProtobufCMessageDescriptor *desc;
    void **ret;
    bool may_miss;   /* -ENOENT is not an error */
    bool unsure;     /* an earlier attempt may have been applied */
    struct err *why; /* receives the error; if NULL, an error fails the call */
    struct buf got;
};

/* --- scheduler requests ------------------------------------------------------------------------ */

static ProtobufCBinaryData pack_message(const ProtobufCMessage *m) {
    ProtobufCBinaryData b;
    b.data = need(pb_pack(m, &b.len));
    return b;
}

/* Serializes REQUEST. If the client has a token, wraps it in ForBearer (and ForTenant) and updates
 * *METHOD to match. The caller frees the result. */
static ProtobufCBinaryData pack_with_credentials(struct call *c, uint32_t *method,
                                                 const ProtobufCMessage *request) {
    Orlop__ForTenant t = ORLOP__FOR_TENANT__INIT;
    Orlop__ForBearer b = ORLOP__FOR_BEARER__INIT;
    if (!c->bearer.is || request->descriptor == &orlop__own_token_request__descriptor)
        return pack_message(request);
    t.tenant = c->bearer.tenant;
    t.method = *method;
    t.body = pack_message(request);
    b.secret = (ProtobufCBinaryData){sizeof c->bearer.secret, c->bearer.secret};
    b.method = *t.tenant ? ORLOP__METHOD__FOR_TENANT : t.method;
    b.body = *t.tenant ? pack_message(&t.base) : t.body;
    ProtobufCBinaryData whole = pack_message(&b.base);
    if (*t.tenant) mem_free(b.body.data);
    mem_free(t.body.data);
    *method = ORLOP__METHOD__FOR_BEARER;
    return whole;
}

static void free_request(struct ask *a) {
    timer_stop(&a->timer);
    a->orlop->coming -= a->got.len;
    buf_fini(&a->got);
    mem_free(a->request);
    mem_free(a);
}

/* Checks the group's rate limit before every step: many calls can be admitted before the first one
 * is charged, and a call can have many steps. */
static void run_next_step(struct call *c) {
    if (!list_empty(&c->asks) || !c->next || (!c->err.code && call_is_throttled(c))) return;
    void (*next)(struct call *) = c->next;
    c->next = NULL;
    if (c->err.code)
        call_fail(c, &c->err);
    else
        next(c);
}

/* Checks the rate limit again for a large response, since many can be requested before the first
 * one is charged. Responses to writes are small, so they are never rejected. */
static int unpack_response(struct ask *a, struct err *why) {
    struct call *c = a->call;
    int r = a->got.len > CALL_AHEAD ? http_rate_admit(c->group, clock_mono_ns(), why) : 0;
    if (r < 0) return r;
    *a->ret = arena_unpack(&c->arena, a->desc, buf_str(&a->got), a->got.len);
    if (*a->ret) return 0;
    return c->arena.over ? err_say(why, -EFBIG, "the response is too large")
                         : err_say(why, -EBADMSG, "malformed response from the scheduler");
}

static void handle_response(struct ask *a, const struct err *err) {
    struct call *c = a->call;
    struct err why = *err, failure = {0}; /* the request's error; the call's error */
    if (a->unsure) write_outcome_warn(&why);
    if (!why.code && unpack_response(a, &failure) == 0 && a->method == ORLOP__METHOD__IMAGE_INSPECT)
        /* Validate the image once here, because many handlers parse its config. */
        (void) docker_image_check_config_size(*a->ret, &why);
    if (err->code && a->got.len)
        c->refusal =
            arena_unpack(&c->arena, &orlop__consequences__descriptor, a->got.data, a->got.len);
    if (a->why) *a->why = why;
    if ((why.code && a->why) || (why.code == -ENOENT && a->may_miss))
        *a->ret = NULL;
    else if (why.code)
        failure = why;
    if (!c->err.code) c->err = failure;
    list_del(&a->in_call);
    free_request(a);
    run_next_step(c);
}

static void complete_request(struct ask *a, const struct err *err) {
    struct call *c = a->call;
    struct http_rate_work work;
    http_rate_start_cpu_timer(&work, c->group);
    handle_response(a, err);
    http_charge_memory(c->http, c->arena.used);
    http_rate_charge_cpu_timer(&work);
}

static void send_request(struct ask *a);

static void on_retry(void *ctx) {
    send_request(ctx);
}

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct ask *a = ctx;
    if (a->orlop->coming + len > CALL_BYTES || buf_add(&a->got, body, len) < 0)
        bus_fail(s, -ENOBUFS, "too many large responses are in progress; retry");
    else
        a->orlop->coming += len;
}

/* Large requests wait longer between retries. Sending is not charged to the group, so its
 * rate-limited requests could otherwise saturate the shared scheduler connection. */
static int64_t retry_delay_ms(const struct ask *a) {
    size_t pauses = 1 + (*a->call->group ? a->request_len / CALL_AHEAD : 0);
    return RETRY_DELAY_MS *
           (int64_t) (pauses < RETRY_DELAY_FACTOR_MAX ? pauses : RETRY_DELAY_FACTOR_MAX);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct ask *a = ctx;
    a->stream = NULL;
    if (!a->call) {
        free_request(a);
        return;
    }
    if (err->code != -EAGAIN || clock_mono_ms() >= a->deadline_ms) {
        complete_request(a, err);
        return;
    }
    a->unsure = a->unsure || write_outcome_unknown(err);
    a->orlop->coming -= a->got.len; /* discard the partial response */
    buf_reset(&a->got);
    timer_start(&a->timer, a->orlop->loop, retry_delay_ms(a), on_retry, a);
}

static const struct bus_stream_ops ask_ops = {on_data, NULL, NULL, on_closed};

static void on_not_sent(void *ctx) {
    struct err err = {0};
    (void) err_set(&err, -ENOTCONN, "cannot send a request to the scheduler");
    complete_request(ctx, &err);
}

static void send_request(struct ask *a) {
    int r =
        bus_request(a->orlop->conn, a->method, a->request, a->request_len, &ask_ops, a, &a->stream);
    if (r == -ENOBUFS && clock_mono_ms() < a->deadline_ms) /* the send queue is full */
        timer_start(&a->timer, a->orlop->loop, RETRY_DELAY_MS, on_retry, a);
    else if (r < 0)
        /* Report the failure asynchronously, never from inside call_request(). */
        timer_start(&a->timer, a->orlop->loop, 0, on_not_sent, a);
}

/* The response never arrives before this returns. */
static struct ask *start_request(struct call *c, uint32_t method, const ProtobufCMessage *request,
                                 void *ret) {
    struct ask *a = need(mem_zalloc(sizeof *a));
    a->call = c;
    a->orlop = c->orlop;
    a->desc = method_response_type(method);
    ensure(a->desc);

    Orlop__Consent **consent = c->orlop->refuses_harm ? NULL : consent_field(request);
    if (consent) *consent = consent_to_everything();
    ProtobufCBinaryData sent = pack_with_credentials(c, &method, request);
    a->method = method;
    a->request = sent.data;
    a->request_len = sent.len;
    a->ret = ret;
    a->deadline_ms = clock_mono_ms() + RETRY_TIMEOUT_MS;
    buf_init(&a->got, CALL_BYTES);
    list_add_tail(&c->asks, &a->in_call);
    send_request(a);
    return a;
}

void call_request_untyped(struct call *c, uint32_t method, const ProtobufCMessage *request,
                          void *ret) {
    (void) start_request(c, method, request, ret);
}

void call_request_optional_untyped(struct call *c, uint32_t method, const ProtobufCMessage *request,
                                   void *ret) {
    start_request(c, method, request, ret)->may_miss = true;
}

void call_try_untyped(struct call *c, uint32_t method, const ProtobufCMessage *request, void *ret,
                      struct err *why) {
    start_request(c, method, request, ret)->why = why;
}

void call_then(struct call *c, void (*next)(struct call *c)) {
    c->next = next;
    if (list_empty(&c->asks)) run_next_step(c);
}

struct removal {
    const Orlop__AppStatusAnswer *status;
    const char *app;
    int64_t deadline_ms;
    void (*next)(struct call *c);
};

static void poll_removal(struct call *c) {
    struct removal *r = c->removal;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    int64_t left_ms = r->deadline_ms - clock_mono_ms();
    if (r->status && (!r->status->revision || !r->status->removing || left_ms <= 0)) {
        r->next(c);
        return;
    }
    q.app = r->app;
    q.hold_ms = r->status ? (uint32_t) left_ms : 0;
    q.seen_mark = r->status ? r->status->mark : 0;
    q.seen_idx = r->status && r->status->version ? r->status->version->idx : 0;
    call_request(c, ORLOP__METHOD__APP_STATUS, &q, &r->status);
    call_then(c, poll_removal);
}

void call_await_app_removal(struct call *c, const char *app, int64_t patience_ms,
                            void (*next)(struct call *c)) {
    c->removal = need(arena_alloc(&c->arena, sizeof *c->removal));
    *c->removal =
        (struct removal){.app = app, .deadline_ms = clock_mono_ms() + patience_ms, .next = next};
    call_then(c, poll_removal);
}

bool call_removal_complete(const struct call *c) {
    const Orlop__AppStatusAnswer *status = c->removal->status;
    return (!status->revision || !status->removing) && !*status->volumes_kept;
}

/* --- streams ----------------------------------------------------------------------------------- */

struct feed {
    struct call *call;         /* NULL: stopped */
    struct bus_stream *stream; /* NULL while waiting for space in the send queue */
    uint32_t method;
    ProtobufCBinaryData request; /* kept until the stream is open */
    int64_t deadline_ms;
    bool said_all; /* call_send_end() was called, possibly before the stream opened */
    size_t held;   /* received bytes whose flow-control credit is withheld */
    void (*message)(struct call *c, const uint8_t *body, size_t len);
    void (*over)(struct call *c, const struct err *err);
};

/* Calls that are throttled, or whose stream is not open yet. */
static struct list waiting = {&waiting, &waiting};

static bool try_open_scheduler_stream(struct call *c);

static void run_deferred_step(struct call *c) {
    struct http_rate_work work;
    http_rate_start_cpu_timer(&work, c->group);
    run_next_step(c);
    http_charge_memory(c->http, c->arena.used);
    http_rate_charge_cpu_timer(&work);
}

static void poll_waiting_calls(void *) {
    struct list due;
    list_init(&due);
    list_move_all(&due, &waiting);
    while (!list_empty(&due)) {
        struct call *c = list_entry(due.next, struct call, waits);
        list_del(&c->waits);
        if (c->next) run_deferred_step(c);
        if (c->feed && !c->feed->stream && !try_open_scheduler_stream(c)) continue;
        if (http_unsent_bytes(c->http) <= CALL_AHEAD) call_drained(c);
        if (c->writable) c->writable(c);
    }
}

static void defer_call(struct call *c) {
    static struct timer timer;
    if (!timer_active(&timer))
        timer_start(&timer, c->orlop->loop, POLL_INTERVAL_MS, poll_waiting_calls, NULL);
    if (list_empty(&c->waits)) list_add_tail(&waiting, &c->waits);
}

bool call_is_throttled(struct call *c) {
    if (!*c->group || !http_rate_exceeded(c->group, clock_mono_ns())) return false;
    defer_call(c);
    return true;
}

static void on_scheduler_stream_message(void *ctx, struct bus_stream *s, const uint8_t *body,
                                        size_t len) {
    struct feed *f = ctx;
    struct call *c = f->call;
    struct http_rate_work work;
    if (!c) return;
    http_rate_start_cpu_timer(&work, c->group);
    f->message(c, body, len);
    http_rate_charge_cpu_timer(&work);
    if (f->call && (http_unsent_bytes(c->http) > CALL_AHEAD || call_is_throttled(c))) {
        bus_stream_hold(s);
        f->held += len;
    }
}

static void on_feed_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct feed *f = ctx;
    struct call *c = f->call;
    if (c) {
        c->feed = NULL;
        f->over(c, err);
    }
    mem_free(f->request.data);
    mem_free(f);
}

static void on_feed_writable(void *ctx, struct bus_stream *) {
    struct feed *f = ctx;
    if (f->call && f->call->writable) f->call->writable(f->call);
}

int call_send(struct call *c, const ProtobufCMessage *m) {
    if (!c->feed) return -EPIPE;
    return c->feed->stream ? bus_send_pb(c->feed->stream, m) : -EAGAIN;
}

int call_send_bytes(struct call *c, const void *data, size_t n) {
    if (!c->feed) return -EPIPE;
    return c->feed->stream ? bus_send(c->feed->stream, data, n) : -EAGAIN;
}

void call_send_end(struct call *c) {
    if (!c->feed) return;
    c->feed->said_all = true;
    if (c->feed->stream) bus_end(c->feed->stream);
}

/* Returns false if the attempt was deferred or has failed. */
static bool try_open_scheduler_stream(struct call *c) {
    static const struct bus_stream_ops ops = {on_scheduler_stream_message, NULL, on_feed_writable,
                                              on_feed_closed};
    struct feed *f = c->feed;
    struct err err = {0};
    int r = bus_request(c->orlop->conn, f->method, f->request.data, f->request.len, &ops, f,
                        &f->stream);
    if (r == 0) {
        mem_free(f->request.data);
        f->request.data = NULL;
        if (f->said_all) bus_end(f->stream);
    } else if (r == -ENOBUFS && clock_mono_ms() < f->deadline_ms) {
        defer_call(c);
    } else {
        (void) err_set(&err, r, "cannot send a request to the scheduler");
        on_feed_closed(f, NULL, &err);
    }
    return r == 0;
}

void call_open_scheduler_stream(struct call *c, uint32_t method, const ProtobufCMessage *request,
                                void (*message)(struct call *c, const uint8_t *body, size_t len),
                                void (*over)(struct call *c, const struct err *err)) {
    struct feed *f = need(mem_zalloc(sizeof *f));
    ensure(!c->feed);
    f->call = c;
    f->message = message;
    f->over = over;
    c->feed = f;
    f->request = pack_with_credentials(c, &method, request);
    f->method = method;
    f->deadline_ms = clock_mono_ms() + RETRY_TIMEOUT_MS;
    (void) try_open_scheduler_stream(c);
}

void call_cancel_scheduler_stream(struct call *c) {
    struct feed *f = c->feed;
    if (!f) return;
    c->feed = NULL;
    f->call = NULL;
    if (f->stream)
        bus_cancel(f->stream);
    else
        on_feed_closed(f, NULL, NULL);
}

void call_drained(void *ctx) {
    struct call *c = ctx;
    if (!c->feed || !c->feed->held || call_is_throttled(c)) return;
    bus_consumed(c->feed->stream, c->feed->held);
    c->feed->held = 0;
}

void call_upgrade(struct call *c, const char *type,
                  bool (*input)(void *c, const char *data, size_t n)) {
    if (http_wants_upgrade(c->http))
        http_upgrade(c->http, type, input, call_drained);
    else
        http_stream(c->http, 200, type, call_drained);
}

/* The scheduler rejects a write whose number is lower than its client's latest, which a retry after
 * a leader change could be. Concurrent calls therefore use different client IDs. The IDs are
 * reused, because the scheduler remembers a limited number of clients. */
Orlop__RequestId *call_next_request_id(struct call *c) {
    Orlop__RequestId *id = &c->request_id;
    struct orlop *o = c->orlop;
    if (!c->writer) c->writer = memchr(o->writers, false, sizeof o->writers);
    if (!c->writer) c->writer = o->writers; /* all IDs are in use: share the first */
    *c->writer = true;
    uint16_t number = (uint16_t) (c->writer - o->writers);
    memcpy(c->id, o->id, sizeof c->id);
    memcpy(c->id, &number, sizeof number);
    orlop__request_id__init(id);
    id->client = (ProtobufCBinaryData){.len = sizeof c->id, .data = c->id};
    id->number = ++o->writes;
    return id;
}

void call_begin_streamed_response(struct call *c, const char *type) {
    http_stream(c->http, 200, type, call_drained);
}

void call_write_json(struct call *c, json_t *value, const char *newline) {
    value = need(value);
    auto_free char *text = need(json_dumps(value, JSON_COMPACT));
    /* Clients parse each chunk as one message, and docker-py drops the spaces at the end of a partial one. */
    http_chunk_by_line(c->http);
    http_write(c->http, text, strlen(text));
    http_write(c->http, newline, strlen(newline));
    json_decref(value);
}

/* --- bodies ------------------------------------------------------------------------------------ */

static int send_chunk(struct call *c) {
    struct buf *b = &c->up.waiting;
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    if (c->up.raw) return call_send_bytes(c, b->data, b->len);
    m.what_case = ORLOP__EXEC_INPUT__WHAT_DATA;
    m.data = (ProtobufCBinaryData){.len = b->len, .data = (uint8_t *) b->data};
    return call_send(c, &m.base);
}

static int send_eof(struct call *c) {
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    if (c->up.raw) {
        call_send_end(c);
        return 0;
    }
    m.what_case = ORLOP__EXEC_INPUT__WHAT_EOF;
    m.eof = true;
    return call_send(c, &m.base);
}

/* Returns false if the scheduler cannot accept more data now. */
static bool flush_upload(struct call *c) {
    if (!c->feed) return http_has_responded(c->http); /* the stream has ended or not started */
    if (call_is_throttled(c)) return false;
    for (;;) {
        if (!c->up.waiting.len && c->up.decoder &&
            body_decoder_read(c->up.decoder, &c->up.waiting) < 0) {
            call_cancel_scheduler_stream(c);
            call_refuse(c, 400, "the request body is damaged or truncated gzip data");
            return true;
        }
        if (!c->up.waiting.len) break;
        if (send_chunk(c) == -EAGAIN) return false;
        buf_reset(&c->up.waiting);
    }
    if (c->up.eof && send_eof(c) == -EAGAIN) return false;
    c->up.eof = false;
    return true;
}

static bool on_body_chunk(void *ctx, const char *data, size_t n) {
    struct call *c = ctx;
    struct http_rate_work work;
    http_rate_start_cpu_timer(&work, c->group);
    if (c->up.decoder)
        body_decoder_write(c->up.decoder, data, n);
    else if (n)
        (void) buf_add(&c->up.waiting, data, n); /* one chunk always fits */
    if (!n) c->up.eof = true;
    bool more = flush_upload(c);
    http_rate_charge_cpu_timer(&work);
    return more;
}

static void on_upload_writable(struct call *c) {
    if (flush_upload(c)) http_resume_input(c->http);
}

void call_forward_request_body(struct call *c, bool raw) {
    c->up.raw = raw;
    buf_init(&c->up.waiting, HTTP_BODY_MAX);
    c->writable = on_upload_writable;
    http_set_body_callback(c->http, on_body_chunk);
}

/* --- calls ------------------------------------------------------------------------------------- */

static void free_call_on_request_end(void *ctx) {
    struct call *c = ctx;
    list_each_safe (it, &c->asks) {
        struct ask *a = list_entry(it, struct ask, in_call);
        struct bus_stream *s = a->stream;
        list_del(&a->in_call);
        a->call = NULL;
        if (s)
            bus_cancel(s);
        else
            free_request(a);
    }
    call_cancel_scheduler_stream(c);
    list_del(&c->waits);
    if (c->fini) c->fini(c);
    if (c->writer) *c->writer = false;
    json_decref(c->body);
    json_decref(c->warnings);
    buf_fini(&c->up.waiting);
    body_decoder_free(c->up.decoder);
    arena_fini(&c->arena);
    mem_free(c);
}

void call_reset_arena(struct call *c) {
    size_t budget = c->arena.budget;
    arena_fini(&c->arena);
    arena_init(&c->arena, budget);
}

void call_begin(struct orlop *o, struct http_request *http, const char *name,
                void (*handler)(struct call *c)) {
    struct call *c = need(mem_zalloc(sizeof *c));
    c->orlop = o;
    c->http = http;
    snprintf(c->name, sizeof c->name, "%s", name);
    arena_init(&c->arena, CALL_ARENA_MAX);
    list_init(&c->asks);
    list_init(&c->waits);
    http_set_cleanup_callback(http, free_call_on_request_end, c);
    handler(c);
}

/* --- responses --------------------------------------------------------------------------------- */

void call_respond(struct call *c, unsigned status, json_t *body) {
    struct buf b;
    buf_init(&b, HTTP_RESPONSE_MAX);
    dump_json(need(body), &b);
    (void) buf_putc(&b, '\n');
    json_decref(body);
    http_respond(c->http, status, "application/json", &b);
}

void call_respond_text(struct call *c, unsigned status, const char *type, const char *text) {
    struct buf b;
    buf_init(&b, HTTP_RESPONSE_MAX);
    (void) buf_puts(&b, text);
    http_respond(c->http, status, type, &b);
}

/* Docker's clients recognize these errors by their wording. tests/clients/engine has a case for each. */
static const char *docker_error_suffix(const char *text) {
    static const char *const phrases[][2] = {
        {"* is not a valid image name*", " (invalid reference format)"},
        {"port * is published by *", " (port is already allocated)"},
        {"*: address * is in use*", " (Address already in use)"},
        {"*bind mount of *: No such file*", " (bind source path does not exist)"},
        {"*: manifest unknown", " (not found)"},
        {"container * already exists", " (Conflict. The container name is already in use)"}};
    for (size_t i = 0; i < array_len(phrases); i++)
        if (fnmatch(phrases[i][0], text, 0) == 0) return phrases[i][1];
    return "";
}

void call_refuse(struct call *c, unsigned status, const char *fmt, ...) {
    char *text = NULL;
    va_list ap;
    va_start(ap, fmt);
    int n = vasprintf(&text, fmt, ap);
    va_end(ap);
    ensure(n >= 0);
    str_make_printable(text, "");
    call_respond(c, status, json_pack("{s:s+}", "message", text, docker_error_suffix(text)));
    mem_free(text);
}

static unsigned errno_to_http_status(int code) {
    switch (-code) {
    case EINVAL:
    case ERANGE:
        return 400;
    case EACCES:
    case EDQUOT:
    case EPERM:
        return 403;
    case ENOENT:
        return 404;
    case EBUSY:
    case EEXIST:
        return 409;
    case ENOSYS:
        return 501;
    case EAGAIN:
    case ECONNRESET:
    case ENOBUFS:
    case ENOTCONN:
    case ETIMEDOUT:
        return 503;
    default:
        return 500;
    }
}

void call_fail(struct call *c, const struct err *err) {
    if (http_has_responded(c->http))
        http_abort_connection(c->http);
    else if (c->refuse)
        c->refuse(c, err);
    else if (c->orlop->refuse)
        c->orlop->refuse(c, err);
    else if (err->code == -ENOENT && c->kind && str_eq(c->kind, "volume"))
        call_refuse(c, 404, "get %s: no such volume", c->name);
    else if (err->code == -ENOENT && c->kind)
        call_refuse(c, 404, "No such %s: %s", c->kind, c->name);
    else
        call_refuse(c, errno_to_http_status(err->code), "%s",
                    err->text[0] ? err->text : err_text(err->code));
}

json_t *call_parse_json_body(struct call *c, const struct schema *members) {
    const char *text = http_body(c->http);
    struct err err = {0};
    json_error_t why;
    json_t *sent = json_loads(*text ? text : "{}", JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &why);
    if (json_is_null(sent)) sent = need(json_object()); /* Go encodes a nil body as null */
    c->warnings = need(json_array());
    schema_drop_unknown(sent, members, c->warnings);
    if (sent)
        c->body = schema_validate(sent, members, &err);
    else
        (void) err_say(&err, -EINVAL, "invalid JSON in the body at byte %d", why.position);
    json_decref(sent);
    if (!c->body) call_fail(c, &err);
    return c->body;
}

char *call_strdup(struct call *c, const char *text) {
    return need(arena_strdup(&c->arena, text));
}

json_t *call_parse_filters(struct call *c, const char *known) {
    struct err err = {0};
    json_t *filters = endpoint_parse_filters(http_query(c->http, "filters"), known, &err);
    if (!filters) call_fail(c, &err);
    return filters;
}
