// SPDX-License-Identifier: Apache-2.0
/* tests/bench/agents_line.h - a session with a scheduler: the bus's TLS, frames and credit on a socket of the loop itself.
 *
 * Role     the scheduler gets the same bytes as from the bus. But that passes each message through two threads of nng, which real
 *          agents do on a machine each, and a thousand in one process take the processors that are to be measured.
 * Thread   [loop].
 * Limits   it sends without asking for credit, and waits where the socket is full. Whatever else fails aborts.
 */
#ifndef ORLOP_BENCH_AGENTS_LINE_H
#define ORLOP_BENCH_AGENTS_LINE_H

#include <protobuf-c/protobuf-c.h>
#include <uv.h>

#include "proto/bus/tls.h"

struct line;

/* The stream that OPS are given is NULL, and so is the error. OPENED: from now on line_send. */
struct line *line_dial(uv_loop_t *loop, uint16_t port, const struct identity *id,
                       const struct bus_stream_ops *ops, void (*opened)(void *ctx), void *ctx);
/* Another session, after one was closed. */
void line_open(struct line *l);
/* Dropped while there is no session. */
void line_send(struct line *l, const ProtobufCMessage *m);

#endif
