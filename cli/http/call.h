// SPDX-License-Identifier: Apache-2.0
/* cli/http/call.h - one request of a client, and what Orlop is asked for it.
 *
 * Role     a handler asks (call_ask, several at once if it likes), and names what goes on when all have been answered
 *          (call_then); in the end it answers. Where Orlop refuses, the client gets its sentence, and nothing goes on.
 * Thread   [loop]. A call lives until its request is over; what is still asked for is cancelled then.
 * Limits   CALL_BYTES of answers that are coming in, of all calls together; above, a call fails with 503.
 */
#ifndef ORLOP_CLI_HTTP_CALL_H
#define ORLOP_CLI_HTTP_CALL_H

#include <jansson.h>
#include <uv.h>

#include "api.pb-c.h"
#include "cli/docker/shape.h"
#include "proto/arena.h"
#include "proto/bus/bus.h"
#include "proto/identity/token.h"
#include "proto/tenant.h"
#include "route.h"
#include "runtime/base/list.h"
#include "server.h"

enum {
    CALL_BYTES = 64 << 20,
    CALL_ARENA_MAX = 512 << 20,
    CALL_AHEAD = 64 << 10, /* more that waits for the client, and Orlop sends no more */
};

struct call;

/* The connection to Orlop. */
struct orlop {
    uv_loop_t *loop;
    struct bus_conn *conn;
    struct http_server *server;
    size_t coming;  /* bytes of answers */
    uint8_t id[16]; /* of us, in RequestId */
    uint64_t writes;
    bool writers[HTTP_CONNECTIONS_MAX]; /* call_request_id: which numbers calls have */
    int door;                           /* builder.h */
    bool of_service;                    /* clients are in a container, or elsewhere: no door */
    unsigned builds;                    /* that run */
    struct list execs, consoles;        /* exec.c */
    unsigned followed;                  /* there: detached ones whose end is waited for */
    struct list readers;                /* events.c: clients of /events */
    json_t *told;                       /* there: the last of our own events; NULL: none yet */
    uint64_t n_told;                    /* so far */
    json_t *images;                     /* containers.c: a digest -> its `Config`; NULL: none yet */
    /* How a client hears of a refusal. NULL: as Docker has it. */
    void (*refuse)(struct call *c, const struct err *err);
};

struct call {
    struct orlop *orlop;
    struct http_request *http;
    char name[ROUTE_NAME_MAX]; /* what "*" stands for in the path */
    const char
        *kind; /* of thing that NAME is, for who hears that there is none; NULL: Orlop says it */
    struct arena arena; /* of the answers */
    struct list asks;
    char group[HTTP_GROUP_MAX];       /* who pays for its time: pace.h */
    struct list waits;                /* for its group's time, or for its feed to begin */
    struct feed *feed;                /* NULL: none */
    void (*writable)(struct call *c); /* call_send would take more; NULL allowed */
    struct {
        struct buf waiting; /* that Orlop has not taken yet */
        bool raw, eof;
    } up;         /* call_upload */
    json_t *body; /* call_body */
    bool *writer; /* in orlop.writers; NULL: it has not written */
    uint8_t id[16];
    struct removal *removal; /* call_await_removal */
    struct {
        bool is; /* what is asked is asked with this token, and for this tenant ("": none) */
        uint8_t secret[TOKEN_SECRET_LEN];
        char tenant[TENANT_NAME_MAX];
    } bearer;
    struct err err;
    void (*next)(struct call *c);
    void (*fini)(struct call *c); /* of what the handler has in DATA; NULL allowed */
    void *data;
};

/* HANDLER begins with a call of its own for HTTP. */
void call_begin(struct orlop *o, struct http_request *http, const char *name,
                void (*handler)(struct call *c));

/* *RET is set when it is answered, and lives as long as C. */
void call_ask(struct call *c, uint32_t method, const ProtobufCMessage *request,
              const ProtobufCMessageDescriptor *desc, void *ret);
/* The same, but where there is no such thing *RET is NULL, and C goes on. */
void call_ask_if(struct call *c, uint32_t method, const ProtobufCMessage *request,
                 const ProtobufCMessageDescriptor *desc, void *ret);
/* The same, but however it is refused: *WHY says how, *RET is NULL, and C goes on. */
void call_try(struct call *c, uint32_t method, const ProtobufCMessage *request,
              const ProtobufCMessageDescriptor *desc, void *ret, struct err *why);
void call_then(struct call *c, void (*next)(struct call *c));

/* APP has been told to go: NEXT goes on when its networks, volumes and secrets are free of it, or after PATIENCE_MS, as a
 * node that is silent would keep it for ever. */
void call_await_removal(struct call *c, char *app, int64_t patience_ms,
                        void (*next)(struct call *c));
bool call_removal_is_whole(
    const struct call *c); /* then: it is over, and has left nothing to others */

/* All that was answered so far is freed: for calls that ask again and again. */
void call_forget(struct call *c);

/* An answer that comes piece by piece: http_write(c->http, ...), http_end. */
void call_stream(struct call *c, const char *type);
/* Every message of a stream goes to MESSAGE, no faster than the client takes what becomes of it, and its end to OVER,
 * unless call_feed_stop comes before. One at a time. */
void call_feed(struct call *c, uint32_t method, const ProtobufCMessage *request,
               void (*message)(struct call *c, const uint8_t *body, size_t len),
               void (*over)(struct call *c, const struct err *err));
void call_drained(
    void *c); /* for who begins the answer by server.h: what its DRAINED has to call */
void call_feed_stop(struct call *c);
/* Its group has had its time: C takes in no more now. `writable` is called when that may be over. */
bool call_owes(struct call *c);
/* Upwards on the same stream: as bus_send, and -EPIPE when there is none. */
must_use int call_send(struct call *c, const ProtobufCMessage *m);
must_use int call_send_bytes(struct call *c, const void *data, size_t n);
void call_send_end(struct call *c);
/* The request's body goes upwards on the feed: as it is (RAW), or as the input of a program. It is called before
 * the handler returns; where the feed begins later, `writable` is called then. */
void call_upload(struct call *c, bool raw);
/* The client's connection becomes a plain stream, or only an answer where it has not asked for that. */
void call_upgrade(struct call *c, const char *type,
                  bool (*input)(void *c, const char *data, size_t n));
/* For a write: fresh, and the same one however often it is asked. A call has one write under way at a time. */
void call_request_id(struct call *c, Orlop__RequestId *id);

/* BODY is taken. */
void call_answer(struct call *c, unsigned status, json_t *body);
void call_answer_text(struct call *c, unsigned status, const char *type, const char *text);
/* The body, as MEMBERS allow it; none is {}. It lives as long as C. NULL: it is wrong, and answered. */
must_use json_t *call_body(struct call *c, const struct shape *members);
/* A copy that lives as the answers do. */
char *call_text(struct call *c, const char *text);
/* The `filters` of the request; NULL: they are wrong, and it is answered. KNOWN as for route_filters. */
must_use json_t *call_filters(struct call *c, const char *known);
/* {"message": "..."} */
void call_refuse(struct call *c, unsigned status, const char *fmt, ...) printf_like(3, 4);
/* With the status that fits the errno; an answer that has begun is cut. */
void call_fail(struct call *c, const struct err *err);

#endif
