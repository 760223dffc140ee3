// SPDX-License-Identifier: Apache-2.0
/* A batch moves through three lists, and a broken connection returns all batches to the first:
 *
 *     unsent --written--> in_flight --TCP acknowledgement--> acknowledged --SYSLOG_CONFIRM_MS--> delivered
 */
#include "agent/logs/syslog_sender.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>

#include "agent/logs/tls.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/list.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"

enum {
    TICK_MS = 100,
    CONNECT_TIMEOUT_MS = 15000,
    STALL_MS = 5000, /* without an acknowledgement, until that is reported */
    RETRY_MIN_MS = 250,
    RETRY_MAX_MS = 5000,
};

struct batch {
    struct list link;
    struct syslog_receipt receipt;
    int64_t stream_end;      /* in flight: see log_tls_send */
    int64_t acknowledged_ms; /* monotonic, like all times here */
    size_t len;
    char frames[] __attribute__((counted_by(len)));
};

struct connection {
    struct log_tls *tls; /* NULL: waiting to retry */
    int64_t opened_ms, established_ms, progress_ms;
    int64_t acknowledged_bytes;
    bool accepted; /* the server has kept it open for SYSLOG_CONFIRM_MS */
    bool has_delivered;
};

struct syslog_sender {
    uv_loop_t *loop;
    const struct syslog_sender_ops *ops;
    void *ctx;
    const Orlop__SyslogServer *server;
    SSL_CTX *context;

    struct list unsent, in_flight, acknowledged;
    size_t queued_bytes;

    struct connection connection;
    struct timer timer; /* the retry, or the tick of a connection that has work */
    unsigned failures;  /* consecutive */
    bool has_result;
    char error[ERR_TEXT_MAX];
};

static void connect_to_server(void *ctx);
static void on_tick(void *ctx);

static struct batch *first_batch(const struct list *list) {
    return list_empty(list) ? NULL : list_entry(list->next, struct batch, link);
}

static void move_batch(struct batch *b, struct list *to) {
    list_del(&b->link);
    list_add_tail(to, &b->link);
}

static void set_result(struct syslog_sender *s, const char *error) {
    if (s->has_result && str_eq(s->error, error)) return;
    if (*error)
        log_warn("syslog.failing", "to=%s err=\"%s\" next=retry", s->server->address, error);
    else
        log_info("syslog.sending", "to=%s", s->server->address);
    s->has_result = true;
    snprintf(s->error, sizeof s->error, "%s", error);
}

static void disconnect(struct syslog_sender *s) {
    log_tls_close(s->connection.tls);
    s->connection = (struct connection){0};
    timer_stop(&s->timer);
    /* The oldest batch stays first. */
    list_move_all(&s->acknowledged, &s->in_flight);
    list_move_all(&s->acknowledged, &s->unsent);
    list_move_all(&s->unsent, &s->acknowledged);
}

static void end_connection(struct syslog_sender *s, bool server_read_all) {
    const bool may_have_lost = s->connection.has_delivered && !server_read_all;
    if (may_have_lost)
        log_warn("syslog.unconfirmed",
                 "err=\"the connection did not end cleanly, so the server may have lost lines\"");
    disconnect(s);
    s->ops->disconnected(s->ctx, may_have_lost);
}

/* With TLS 1.3, the client's handshake ends before the server checks its certificate. rsyslog then closes the
 * connection without an alert. */
static const char *describe_failure(const struct connection *c, const struct err *why) {
    const bool closed = why->code == -EPIPE || why->code == -ECONNRESET;
    if (!closed || !c->tls || !log_tls_is_established(c->tls)) return why->text;
    return "the server closed the connection after the handshake; check the client certificate";
}

static void on_broken(void *ctx, const struct err *why) {
    struct syslog_sender *s = ctx;
    /* Servers restart, and load balancers close idle connections. Only a failure to reconnect is an error. */
    if (!s->connection.accepted) set_result(s, describe_failure(&s->connection, why));
    end_connection(s, s->connection.tls && log_tls_ended_cleanly(s->connection.tls));
    timer_start(&s->timer, s->loop, backoff_nth(s->failures++, RETRY_MIN_MS, RETRY_MAX_MS),
                connect_to_server, s);
}

static void start_ticking(struct syslog_sender *s) {
    if (!timer_active(&s->timer)) timer_repeat(&s->timer, s->loop, TICK_MS, TICK_MS, on_tick, s);
}

static void send_batches(void *ctx) {
    struct syslog_sender *s = ctx;
    struct connection *c = &s->connection;
    struct err err = {0};
    if (!c->tls) return;
    for (struct batch *b; log_tls_is_writable(c->tls) && (b = first_batch(&s->unsent));) {
        b->stream_end = log_tls_send(c->tls, b->frames, b->len, &err);
        if (b->stream_end < 0) {
            on_broken(s, &err);
            return;
        }
        if (list_empty(&s->in_flight)) c->progress_ms = clock_mono_ms();
        move_batch(b, &s->in_flight);
        start_ticking(s);
    }
}

static int collect_acknowledgements(struct syslog_sender *s, int64_t now_ms, struct err *err) {
    struct connection *c = &s->connection;
    const int64_t bytes = log_tls_acknowledged(c->tls, err);
    if (bytes < 0) return (int) bytes;
    if (bytes > c->acknowledged_bytes) c->progress_ms = now_ms;
    c->acknowledged_bytes = bytes;
    for (struct batch *b; (b = first_batch(&s->in_flight)) && b->stream_end <= bytes;) {
        b->acknowledged_ms = now_ms;
        move_batch(b, &s->acknowledged);
    }
    return 0;
}

static void confirm_batches(struct syslog_sender *s, int64_t now_ms) {
    const bool was_full = !syslog_sender_has_room(s);
    list_each_safe (it, &s->acknowledged) {
        struct batch *b = list_entry(it, struct batch, link);
        if (now_ms - b->acknowledged_ms < SYSLOG_CONFIRM_MS) break;
        list_del(&b->link);
        s->queued_bytes -= sizeof *b + b->len;
        s->connection.has_delivered = true;
        s->ops->delivered(s->ctx, &b->receipt);
        mem_free(b);
    }
    if (was_full && syslog_sender_has_room(s)) s->ops->has_room(s->ctx);
}

static int check_connection(struct syslog_sender *s, struct err *err) {
    struct connection *c = &s->connection;
    const int64_t now_ms = clock_mono_ms();
    if (log_tls_is_closing(c->tls)) return 0; /* the server may discard what it receives now */
    if (!log_tls_is_established(c->tls)) {
        if (now_ms - c->opened_ms < CONNECT_TIMEOUT_MS) return 0;
        return err_say(err, -ETIMEDOUT, "no TLS connection within %d s", CONNECT_TIMEOUT_MS / 1000);
    }
    if (!c->established_ms) c->established_ms = now_ms;

    int r = collect_acknowledgements(s, now_ms, err);
    if (r < 0) return r;
    confirm_batches(s, now_ms);

    c->accepted = now_ms - c->established_ms >= SYSLOG_CONFIRM_MS;
    if (!c->accepted) return 0;
    const bool stalled = !list_empty(&s->in_flight) && now_ms - c->progress_ms >= STALL_MS;
    set_result(s, stalled ? "the server has stopped reading" : "");
    s->failures = 0;
    if (syslog_sender_is_empty(s)) timer_stop(&s->timer);
    return 0;
}

static void on_tick(void *ctx) {
    struct err err = {0};
    if (check_connection(ctx, &err) < 0) on_broken(ctx, &err);
}

static const struct log_tls_ops tls_ops = {.writable = send_batches, .broken = on_broken};

/* It connects even with an empty queue, so that a wrong setting is reported before the first line. */
static void connect_to_server(void *ctx) {
    struct syslog_sender *s = ctx;
    struct logging_address to;
    struct err err = {0};
    int r = logging_tls_address(s->server->address, &to, &err);
    if (r == 0 && !s->context) r = log_tls_context_new(s->server, &s->context, &err);
    if (r == 0)
        r = log_tls_open(s->loop, s->context, &to, s->failures, &tls_ops, s, &s->connection.tls,
                         &err);
    if (r < 0) {
        on_broken(s, &err);
        return;
    }
    s->connection.opened_ms = clock_mono_ms();
    start_ticking(s);
}

struct syslog_sender *syslog_sender_new(uv_loop_t *loop, const struct syslog_sender_ops *ops,
                                        void *ctx) {
    struct syslog_sender *s = mem_zalloc(sizeof *s);
    if (!s) return NULL;
    s->loop = loop;
    s->ops = ops;
    s->ctx = ctx;
    list_init(&s->unsent);
    list_init(&s->in_flight);
    list_init(&s->acknowledged);
    return s;
}

void syslog_sender_set_server(struct syslog_sender *s, const Orlop__SyslogServer *server) {
    if (s->connection.tls) end_connection(s, false);
    SSL_CTX_free(steal_ptr(&s->context));
    s->server = server;
    s->failures = 0;
    s->has_result = false;
    connect_to_server(s);
}

bool syslog_sender_has_room(const struct syslog_sender *s) {
    return s->queued_bytes < SYSLOG_QUEUE_BYTES;
}

int syslog_sender_add(struct syslog_sender *s, const struct buf *frames,
                      const struct syslog_receipt *receipt) {
    struct batch *b = mem_alloc(sizeof *b + frames->len);
    if (!b) return -ENOMEM;
    *b = (struct batch){.receipt = *receipt, .len = frames->len};
    memcpy(b->frames, frames->data, frames->len);
    list_add_tail(&s->unsent, &b->link);
    s->queued_bytes += sizeof *b + b->len;
    send_batches(s);
    return 0;
}

void syslog_sender_disown(struct syslog_sender *s, const void *owner) {
    struct list *const lists[] = {&s->unsent, &s->in_flight, &s->acknowledged};
    for (size_t i = 0; i < array_len(lists); i++) {
        list_each_entry (struct batch, b, lists[i], link)
            if (b->receipt.owner == owner) b->receipt.owner = NULL;
    }
}

bool syslog_sender_is_empty(const struct syslog_sender *s) {
    return s->queued_bytes == 0;
}

const char *syslog_sender_error(const struct syslog_sender *s) {
    return s->has_result ? s->error : NULL;
}

bool syslog_sender_has_unproven(const struct syslog_sender *s) {
    return s->connection.has_delivered;
}

bool syslog_sender_is_sending(const struct syslog_sender *s) {
    return s->connection.accepted && !*s->error;
}

bool syslog_sender_finish(struct syslog_sender *s) {
    return !s->connection.has_delivered || log_tls_finish(s->connection.tls);
}

void syslog_sender_free(struct syslog_sender *s) {
    if (!s) return;
    disconnect(s);
    list_each_safe (it, &s->unsent) mem_free(list_entry(it, struct batch, link));
    SSL_CTX_free(s->context);
    mem_free(s);
}
