// SPDX-License-Identifier: Apache-2.0
#include "sink.h"

#include <errno.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "proto/base/clock.h"

enum { QUEUE_HIGH = 256 << 10, RETRY_MS = 200, SERVED_MS = 1000 };

static void on_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct sink *s = ctx;
    s->ops->message(s, body, len);
    if (s->out.error) {
        bus_cancel(stream);
    } else if (outlet_queued(&s->out) > QUEUE_HIGH) {
        bus_stream_hold(stream);
        s->held += len;
    }
}

static void on_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct sink *s = ctx;
    (void) stream;
    s->stream = NULL;
    s->err = *err;
}

static const struct bus_stream_ops stream_ops = {on_data, NULL, NULL, on_closed};

static void on_drained(void *ctx) {
    struct sink *s = ctx;
    if (s->stream && s->held) bus_consumed(s->stream, s->held);
    s->held = 0;
}

void sink_write(struct sink *s, const void *data, size_t n) {
    (void) outlet_write(&s->out, data, n); /* on_data looks at the error */
}

void sink_stop(struct sink *s) {
    s->stopped = true;
    if (s->stream) bus_cancel(s->stream);
}

static int result(const struct sink *s) {
    if (s->out.error == -EPIPE) return EXIT_OK; /* | head */
    if (s->out.error)
        return cli_fail(EXIT_FAILED, "cannot write to the output: %s", err_text(s->out.error));
    if (s->err.code == 0 || s->stopped) return EXIT_OK;
    return cli_fail(cli_exit_of(s->err.code), "%s",
                    s->err.text[0] ? s->err.text : err_text(s->err.code));
}

static void drain(struct sink *s) {
    while (s->stream || (outlet_queued(&s->out) > 0 && !s->out.error)) client_run_once(s->client);
}

static void run(struct sink *s, uint32_t method, const ProtobufCMessage *request) {
    s->err = (struct err){0};
    s->held = 0;
    if (s->stopped) return; /* while the connection was made */
    int r = client_request(s->client, method, request, &stream_ops, s, &s->stream);
    if (r < 0) (void) err_say(&s->err, r, "%s", err_text(r));
    drain(s);
}

static int use(struct sink *s, struct client *c) {
    s->client = c;
    int fd = s->ops->fd ? s->ops->fd : STDOUT_FILENO;
    int r = outlet_open(&s->out, client_loop(c), fd, on_drained, s);
    if (r == 0 && s->ops->joined) s->ops->joined(s);
    return r;
}

static void leave(struct sink *s) {
    if (s->ops->leaving) s->ops->leaving(s);
    outlet_close(&s->out);
    client_close(s->client);
}

/* Another scheduler leads, or ours is being started again: not a refusal. */
static bool is_passing(int code) {
    return code == -EAGAIN || code == -ECONNRESET || code == -ENOTCONN;
}

/* A connection that is up; a new one may be to another scheduler. 0, or a negative errno. */
static int reach(struct sink *s, struct cli *cli) {
    struct client *next;
    (void) client_wait(s->client, RETRY_MS);
    if (bus_conn_is_up(client_conn(s->client))) return 0;
    int r = client_reopen(cli, &next);
    if (r < 0) return r;
    leave(s);
    return use(s, next);
}

/* With the next leader, as long as none is missing for too long. */
static void go_on(struct sink *s, struct cli *cli, uint32_t method) {
    int64_t since = clock_mono_ms(); /* nobody has served us */
    while (is_passing(s->err.code) && !s->stopped && !s->out.error &&
           clock_mono_ms() - since < SINK_RECONNECT_MS) {
        int r = reach(s, cli);
        if (r == -ESHUTDOWN) return;
        if (r < 0) continue;
        int64_t asked = clock_mono_ms();
        run(s, method, s->ops->again(s));
        if (clock_mono_ms() - asked > SERVED_MS) since = clock_mono_ms();
        if (s->err.code == -ENOENT) s->err.code = 0; /* it was removed meanwhile */
    }
}

int sink_run(struct sink *s, struct cli *cli, struct client *c, uint32_t method,
             const ProtobufCMessage *request, const struct sink_ops *ops) {
    *s = (struct sink){.ops = ops};
    int r = use(s, c);
    if (r < 0) {
        r = cli_fail(cli_exit_of(r), "%s", err_text(r));
    } else {
        run(s, method, request);
        if (ops->again) go_on(s, cli, method);
        if (ops->last) ops->last(s);
        drain(s);
        r = result(s);
    }
    leave(s);
    return r;
}
