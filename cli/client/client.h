// SPDX-License-Identifier: Apache-2.0
/* Blocking RPC client for the scheduler. Each call runs a private event loop until its stream ends. A response is
 * limited to CLIENT_RESPONSE_MAX bytes. Not thread-safe. */
#ifndef ORLOP_CLI_CLIENT_CLIENT_H
#define ORLOP_CLI_CLIENT_CLIENT_H

#include <protobuf-c/protobuf-c.h>
#include <uv.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "method_types.h"
#include "proto/bus/bus.h"
#include "proto/codec/arena.h"

enum { CLIENT_RESPONSE_MAX = 64 << 20, CLIENT_ARENA_MAX = 512 << 20 };
enum { CLIENT_RESTART_MS = 10000 }; /* time for a crashed scheduler to be restarted */

struct client;
struct identity;

/* Connects to RUN/api.sock, retrying for WAIT_MS. Prints nothing. Returns 0 or a negative errno. */
must_use int client_try_open(struct cli *cli, unsigned wait_ms, struct client **ret,
                             struct err *err);
/* Connects once to a bus_dial() URL, within WAIT_MS. ID is borrowed, for tls://. */
must_use int client_dial(const char *url, const struct identity *id, unsigned wait_ms,
                         struct client **ret, struct err *err);
/* Connects to one of SCHEDULERS that can serve requests (failover.h). client_try selects again before each retry. */
must_use int client_dial_any(const Orlop__Members *schedulers, const struct identity *id,
                             struct client **ret, struct err *err);
/* Decides whether a new connection to URL may be used. Its requests are not retried. */
typedef int client_ssh_check(struct client *c, const char *context, const char *url,
                             struct err *err);
/* Connects through ssh to the first of URLS that works and passes CHECK (optional), which receives a copy of CONTEXT.
 * client_try reconnects, to the next one. */
must_use int client_dial_ssh(const struct strv *urls, client_ssh_check *check, const char *context,
                             struct client **ret, struct err *err);
void client_close(struct client *c); /* NULL allowed */
static inline void client__auto_close(struct client **c) {
    client_close(*c);
}
/* Closing runs the callbacks of open streams, so their contexts must outlive the variable. */
#define auto_client __attribute__((cleanup(client__auto_close)))
/* Requests from now on are for TENANT; "": for none. */
void client_act_for(struct client *c, const char *tenant);
bool client_acts_for_tenant(const struct client *c);

/* The host of an SSH context that C is connected to; otherwise NULL. */
const char *client_ssh_url(const struct client *c);

uv_loop_t *client_loop(struct client *c);
struct bus_conn *client_conn(struct client *c);
/* Runs one iteration of the event loop; may block. */
void client_run_once(struct client *c);
/* 0, or -EINTR when ^C came (after client_catch_interrupt). */
int client_wait(struct client *c, unsigned ms);
/* Sets how long client_try retries an unavailable scheduler (default 10 s). */
unsigned client_set_retry_ms(struct client *c, unsigned ms); /* returns the previous value */
/* Makes SIGINT and SIGTERM cancel current and later calls instead of killing the process. */
void client_catch_interrupt(struct client *c);
bool client_interrupted(const struct client *c);
/* Whether any client of this process, even a closed one, was interrupted. */
bool client_ever_interrupted(void);

/* Sends REQUEST, and decodes all DATA messages as one response *RET in A. METHOD determines both types (method_types.h).
 * On failure, returns a negative errno and the scheduler's message in ERR. */
#define client_try(c, method, request, a, ret, err)                                                \
    client_try_untyped(c, method, METHOD_REQUEST(method, request), a,                              \
                       METHOD_RESPONSE(method, ret), err)
/* Like client_try, but prints errors and returns an exit code. */
#define client_call(c, method, request, a, ret)                                                    \
    client_call_untyped(c, method, METHOD_REQUEST(method, request), a, METHOD_RESPONSE(method, ret))
/* Like client_call, but returns 0 and sets *RET to NULL if client_error_means_absent(). */
#define client_lookup(c, method, request, a, ret)                                                  \
    client_lookup_untyped(c, method, METHOD_REQUEST(method, request), a,                           \
                          METHOD_RESPONSE(method, ret))
/* Like client_call, for a request with a RequestId field, which holds a new ID during the call. */
#define client_call_write(c, method, request, a, ret)                                              \
    client_call_write_untyped(c, method, METHOD_REQUEST(method, request), a,                       \
                              METHOD_RESPONSE(method, ret))
/* The same, where the caller does not need the response. */
#define client_write(c, method, request)                                                           \
    client_write_untyped(c, method, METHOD_REQUEST(method, request))

/* The same five without type checks, for a METHOD that is a variable. */
must_use int client_try_untyped(struct client *c, uint32_t method, const ProtobufCMessage *request,
                                struct arena *a, void **ret, struct err *err);
must_use int client_call_untyped(struct client *c, uint32_t method, const ProtobufCMessage *request,
                                 struct arena *a, void **ret);
must_use int client_lookup_untyped(struct client *c, uint32_t method,
                                   const ProtobufCMessage *request, struct arena *a, void **ret);
must_use int client_call_write_untyped(struct client *c, uint32_t method, ProtobufCMessage *request,
                                       struct arena *a, void **ret);
must_use int client_write_untyped(struct client *c, uint32_t method, ProtobufCMessage *request);
/* Like client_try_untyped, for a response of type DESC that methods.def does not declare. */
must_use int client_try_decode(struct client *c, uint32_t method, const ProtobufCMessage *request,
                               const ProtobufCMessageDescriptor *desc, struct arena *a, void **ret,
                               struct err *err);

/* Whether the scheduler has no such object for this client: it does not exist, its name is invalid, or the client may not
 * see it. After any other error that is unknown, and the next request may succeed. */
bool client_error_means_absent(int code);

/* A stream whose every DATA message goes to ON_DATA until it is over; returns 0 or negative errno.
 * ON_DATA < 0 cancels the stream; that code is returned. */
must_use int client_stream(struct client *c, uint32_t method, const ProtobufCMessage *request,
                           int (*on_data)(void *ctx, const uint8_t *body, size_t len), void *ctx,
                           struct err *err);

/* From now on, all of this process's requests about images say that they are for APP. A developer's rights depend on that. */
void client_set_deployed_app(const char *app);
/* bus_request_pb on the connection, for the tenant that the command line names. */
must_use int client_request(struct client *c, uint32_t method, const ProtobufCMessage *request,
                            const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret);

/* Generates the request ID that makes a write idempotent. */
void client_request_id(struct client *c, Orlop__RequestId *id);

#endif
