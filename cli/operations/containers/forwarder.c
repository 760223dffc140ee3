// SPDX-License-Identifier: Apache-2.0
#include "forwarder.h"

#include <errno.h>
#include <sys/socket.h>

#include "proto/base/clock.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/bus/tunnel.h"

enum { FORWARDER_RETRY_MS = 200 };

struct forwarder {
    struct client *client;
    const Orlop__PortForwardRequest *request;
    int listener;
    uv_poll_t poll;
    struct timer retry;
    struct list connections;
    size_t n;
    unsigned handles;
    bool ending;
};

/* A connection is waiting, being requested (`stream`), or established (`tunnel`). */
struct forwarded {
    struct list link;
    struct forwarder *f;
    int fd;
    int64_t until_ms;
    struct bus_stream *stream;
    struct tunnel *tunnel;
};

static void on_listener(uv_poll_t *poll, int status, int events);
static void on_retry(void *ctx);

static void resume_accepting(struct forwarder *f) {
    if (!f->ending && f->n < FORWARDER_MAX) uv_poll_start(&f->poll, UV_READABLE, on_listener);
}

static void retry_soon(struct forwarder *f) {
    if (!f->ending && !timer_active(&f->retry))
        timer_start(&f->retry, client_loop(f->client), FORWARDER_RETRY_MS, on_retry, f);
}

static void drop_connection(void *ctx, const struct err *err) {
    struct forwarded *k = ctx;
    struct forwarder *f = k->f;
    if (err && err->code && !f->ending)
        cli_fail(EXIT_FAILED, "connection %s: %s", k->tunnel ? "lost" : "refused",
                 *err->text ? err->text : err_text(err->code));
    tunnel_reset_socket(&k->fd);
    list_del(&k->link);
    mem_free(k);
    f->n--;
    resume_accepting(f);
}

/* These occur during a replica's replacement, an agent restart or a leader change, or at the
 * connection limit. */
static bool is_transient(int code) {
    return code == -EAGAIN || code == -ENOENT || code == -ESRCH || code == -ENOTCONN ||
           code == -ECONNRESET || code == -ENOBUFS;
}

static void retry_or_drop(struct forwarded *k, const struct err *err) {
    k->stream = NULL;
    if (!k->f->ending && is_transient(err->code) && clock_mono_ms() < k->until_ms)
        retry_soon(k->f);
    else
        drop_connection(k, err);
}

static void on_refused(void *ctx, struct bus_stream *, const struct err *err) {
    retry_or_drop(ctx, err);
}

static void on_connected(void *ctx, struct bus_stream *s, const uint8_t *, size_t) {
    struct forwarded *k = ctx;
    k->tunnel = need(tunnel_new(client_loop(k->f->client), k->fd, s, drop_connection, k));
    k->stream = NULL;
    k->fd = -1;
}

static void request_tunnel(struct forwarded *k) {
    static const struct bus_stream_ops ops = {.data = on_connected, .closed = on_refused};
    struct err err = {0};
    int r = client_request(k->f->client, ORLOP__METHOD__PORT_FORWARD, &k->f->request->base, &ops, k,
                           &k->stream);
    if (r < 0 && err_set(&err, r, "cannot send the request")) retry_or_drop(k, &err);
}

static void on_retry(void *ctx) {
    struct forwarder *f = ctx;
    list_each_safe (it, &f->connections) {
        struct forwarded *k = list_entry(it, struct forwarded, link);
        if (!k->stream && !k->tunnel) request_tunnel(k);
    }
    resume_accepting(f);
}

static void on_listener(uv_poll_t *poll, int, int) {
    struct forwarder *f = poll->data;
    int fd = accept4(f->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0 && errno != EAGAIN) { /* out of descriptors: pause to avoid a busy loop */
        uv_poll_stop(poll);
        retry_soon(f);
    }
    if (fd < 0) return;
    struct forwarded *k = need(mem_alloc(sizeof *k));
    *k = (struct forwarded){.f = f, .fd = fd, .until_ms = clock_mono_ms() + FORWARDER_TIMEOUT_MS};
    list_add_tail(&f->connections, &k->link);
    if (++f->n >= FORWARDER_MAX) uv_poll_stop(poll);
    request_tunnel(k);
}

static void on_handle_closed(uv_handle_t *h) {
    ((struct forwarder *) h->data)->handles--;
}

static void end_forwarder(struct forwarder *f) {
    f->ending = true;
    list_each_safe (it, &f->connections) {
        struct forwarded *k = list_entry(it, struct forwarded, link);
        if (k->tunnel)
            tunnel_abort(k->tunnel);
        else if (k->stream)
            bus_cancel(k->stream);
        else
            drop_connection(k, NULL);
    }
    uv_close((uv_handle_t *) &f->poll, on_handle_closed);
    timer_stop(&f->retry);
    while (f->handles || f->n) client_run_once(f->client);
}

void forwarder_run(struct client *c, int listener, const Orlop__PortForwardRequest *q) {
    struct forwarder f = {.client = c, .request = q, .listener = listener, .handles = 1};
    list_init(&f.connections);
    ensure(uv_poll_init(client_loop(c), &f.poll, listener) == 0);
    f.poll.data = &f;
    resume_accepting(&f);
    while (!client_interrupted(c) && bus_conn_is_up(client_conn(c))) client_run_once(c);
    end_forwarder(&f);
}
