// SPDX-License-Identifier: Apache-2.0
#include "streams.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/fd.h"

enum { WAIT_MS = 30000 };

struct streams streams;

static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    (void) ctx;
    (void) c;
    (void) method;
    streams.serve(s, body, len);
}
static void on_up(void *ctx, struct bus_conn *c) {
    (void) ctx;
    if (c == streams.conn) streams.up = true;
}
static void on_down(void *ctx, struct bus_conn *c, const struct err *why) {
    (void) ctx;
    (void) c;
    (void) why;
}
static const struct bus_conn_ops conn_ops = {.up = on_up, .down = on_down, .request = on_request};

/* ---- the client ---- */

void streams_append(const void *p, size_t n) {
    if (n > sizeof streams.out - 1 - streams.out_len) n = sizeof streams.out - 1 - streams.out_len;
    memcpy(streams.out + streams.out_len, p, n);
    streams.out_len += n;
    streams.out[streams.out_len] = 0;
}

void streams_take(struct bus_stream *s, size_t len) {
    if (!streams.hold) return;
    bus_stream_hold(s);
    streams.held += len;
}

void streams_on_end(void *ctx, struct bus_stream *s) {
    (void) ctx;
    bus_end(s);
}

void streams_on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    (void) ctx;
    (void) s;
    streams.closed = true;
    streams.err = *err;
    streams.stream = NULL;
}

/* ---- rig ---- */

static void on_deadline(uv_timer_t *h) {
    (void) h;
    streams.timed_out = true;
}

/* Emulated machines set ORLOP_TEST_PATIENCE, a factor. */
static uint64_t wait_limit_ms(void) {
    const char *patience = getenv("ORLOP_TEST_PATIENCE");
    return (uint64_t) (WAIT_MS * (patience ? strtod(patience, NULL) : 1));
}

void streams_run_until(bool (*done)(void)) {
    uv_timer_t deadline;
    uv_timer_init(&streams.loop, &deadline);
    streams.timed_out = false;
    uv_timer_start(&deadline, on_deadline, wait_limit_ms(), 0);
    while (!done() && !streams.timed_out) uv_run(&streams.loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *) &deadline, NULL);
    uv_run(&streams.loop, UV_RUN_NOWAIT);
    assert_false(streams.timed_out);
}

static bool is_up(void) {
    return streams.up;
}
static bool buses_closed(void) {
    return streams.buses_closed == 2;
}

bool streams_closed(void) {
    return streams.closed;
}

bool streams_have_output(void) {
    return streams.out_len > 0;
}

bool streams_held_a_window(void) {
    return streams.held > BUS_WINDOW / 2;
}

int streams_open(void (*serve)(struct bus_stream *s, const uint8_t *body, size_t len)) {
    memset(&streams, 0, sizeof streams);
    streams.serve = serve;
    snprintf(streams.dir, sizeof streams.dir, "/tmp/orlop-streams-test-XXXXXX");
    if (!mkdtemp(streams.dir)) return -1;
    snprintf(streams.url, sizeof streams.url, "ipc://%s/bus.sock", streams.dir);
    uv_loop_init(&streams.loop);
    if (bus_new(&streams.loop, &streams.server) < 0 ||
        bus_new(&streams.loop, &streams.client) < 0 ||
        bus_listen(streams.server, streams.url, &conn_ops, NULL, &streams.listener, NULL) < 0 ||
        bus_dial(streams.client, streams.url, &conn_ops, NULL, &streams.conn, NULL) < 0)
        return -1;
    streams_run_until(is_up);
    return 0;
}

static void on_bus_closed(void *ctx) {
    (void) ctx;
    streams.buses_closed++;
}

int streams_close(void) {
    bus_close(streams.client, on_bus_closed, NULL);
    bus_close(streams.server, on_bus_closed, NULL);
    streams_run_until(buses_closed);
    uv_run(&streams.loop, UV_RUN_DEFAULT); /* ends only if no handle of anybody's is left */
    return uv_loop_close(&streams.loop) < 0 || fd_remove_tree(AT_FDCWD, streams.dir) < 0 ? -1 : 0;
}
