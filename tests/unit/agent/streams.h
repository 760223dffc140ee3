// SPDX-License-Identifier: Apache-2.0
/* tests/unit/agent/streams.h - a stream that the agent answers, over a real bus: one service, one client.
 *
 * Role     callbacks record into `streams`, test bodies assert.
 * Thread   one.
 */
#ifndef ORLOP_TESTS_AGENT_STREAMS_H
#define ORLOP_TESTS_AGENT_STREAMS_H

#include <stdint.h>
#include <uv.h>

#include "proto/bus/bus.h"

enum { STREAMS_OUT_MAX = 8 << 20 };

struct streams {
    uv_loop_t loop;
    char dir[64], url[96];
    struct bus *server, *client;
    struct bus_listener *listener;
    struct bus_conn *conn;
    void (*serve)(struct bus_stream *s, const uint8_t *body, size_t len);
    bool up, timed_out;
    unsigned buses_closed;
    /* what the client's stream got */
    struct bus_stream *stream;
    char out[STREAMS_OUT_MAX];
    size_t out_len, held;
    bool hold, closed; /* HOLD: it gives no credit */
    struct err err;
};
extern struct streams streams;

/* Everything anew: a directory, a loop, both ends; SERVE answers each request. 0 or -1. */
int streams_open(void (*serve)(struct bus_stream *s, const uint8_t *body, size_t len));
/* After what serves has closed its own. Fails when a handle of anybody's is left. */
int streams_close(void);

void streams_run_until(bool (*done)(void)); /* fails after 30 s */
bool streams_closed(void);                  /* the client's stream */
bool streams_have_output(void);
bool streams_held_a_window(void);

/* For the client's callbacks. */
void streams_append(const void *p, size_t n);
void streams_take(struct bus_stream *s, size_t len); /* of data(): held or not */
void streams_on_end(void *ctx, struct bus_stream *s);
void streams_on_closed(void *ctx, struct bus_stream *s, const struct err *err);

#endif
