// SPDX-License-Identifier: Apache-2.0
/* cli/link/client.h - the connection to the scheduler, with calls that look synchronous.
 *
 * Role     one bus on a private loop. A call runs the loop until its stream is over.
 * Thread   one.
 * Limits   an answer: CLIENT_ANSWER_MAX bytes.
 */
#ifndef ORLOP_CLI_CLIENT_H
#define ORLOP_CLI_CLIENT_H

#include <protobuf-c/protobuf-c.h>
#include <uv.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "cli/cli.h"
#include "proto/arena.h"
#include "proto/bus/bus.h"

enum { CLIENT_ANSWER_MAX = 64 << 20, CLIENT_ARENA_MAX = 512 << 20 };
enum { CLIENT_RESTART_MS = 10000 }; /* the anchor starts a scheduler that died again within this */

struct client;
struct identity;

/* To RUN/api.sock without a word; tries again for WAIT_MS. 0 or a negative errno. */
must_use int client_try_open(struct cli *cli, unsigned wait_ms, struct client **ret,
                             struct err *err);
/* To any URL of bus_dial(), once, for at most WAIT_MS. ID (borrowed): for tls://. */
must_use int client_dial(const char *url, const struct identity *id, unsigned wait_ms,
                         struct client **ret, struct err *err);
/* To one of SCHEDULERS that can serve (failover.h). client_try selects again before each retry. */
must_use int client_dial_any(const Orlop__Members *schedulers, const struct identity *id,
                             struct client **ret, struct err *err);
void client_close(struct client *c); /* NULL allowed */
/* Requests from now on are for TENANT; "": for none. */
void client_act_for(struct client *c, const char *tenant);
bool client_acts_for_tenant(const struct client *c);

uv_loop_t *client_loop(struct client *c);
struct bus_conn *client_conn(struct client *c);
/* Run the loop once: callbacks, or a wait for the next. */
void client_turn(struct client *c);
/* 0, or -EINTR when ^C came (after client_catch_interrupt). */
int client_wait(struct client *c, unsigned ms);
/* How long client_try goes on asking a scheduler that starts or is being restarted (10 s). */
unsigned client_set_patience(struct client *c, unsigned ms); /* what it was */
/* From now on ^C and SIGTERM do not end the process but the present and every later wait and call.
 */
void client_catch_interrupt(struct client *c);
bool client_interrupted(const struct client *c);
/* By any client of this process, also one that is closed: for who uses several. */
bool client_ever_interrupted(void);

/* One request, one answer of type DESC in A (all DATA messages of the stream together). Negative
 * errno with the scheduler's sentence in ERR. */
must_use int client_try(struct client *c, uint32_t method, const ProtobufCMessage *request,
                        const ProtobufCMessageDescriptor *desc, struct arena *a, void **ret,
                        struct err *err);
/* The same, a failure is printed. 0 or an exit code. */
must_use int client_call(struct client *c, uint32_t method, const ProtobufCMessage *request,
                         const ProtobufCMessageDescriptor *desc, struct arena *a, void **ret);

/* A stream whose every DATA message goes to ON_DATA until it is over; returns 0 or negative errno.
 * ON_DATA < 0 cancels the stream; that code is returned. */
must_use int client_stream(struct client *c, uint32_t method, const ProtobufCMessage *request,
                           int (*on_data)(void *ctx, const uint8_t *body, size_t len), void *ctx,
                           struct err *err);

/* bus_request_pb on the connection, for the tenant that the command line names. */
must_use int client_request(struct client *c, uint32_t method, const ProtobufCMessage *request,
                            const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret);

/* A fresh id for a write. */
void client_request_id(struct client *c, Orlop__RequestId *id);

#endif
