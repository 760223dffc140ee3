// SPDX-License-Identifier: Apache-2.0
/* RPC transport: multiplexed streams with credit-based flow control, over nng's stream API.
 * A frame is a big-endian u32 length and an Envelope (bus.proto). A slow reader stalls only its own stream.
 * All functions and callbacks run on the event loop; no callback runs inside a call to this API. The bus owns its
 * sockets, queues and nng threads. Limits:
 * - A message above BUS_FRAME_MAX (BUS_ANON_FRAME_MAX from an unauthenticated TLS peer) closes the connection.
 * - Each stream direction has BUS_WINDOW bytes in flight, or half of that plus one larger message.
 * - Relays buffer BUS_RELAY_BYTES in total; above that, the largest consumer is aborted.
 * - Accepted connections queue BUS_QUEUE_BYTES in total; above that, the longest-stalled one is closed. Shared
 * connections (schedulers, HTTP workers, those with an urgent stream) have a separate, threefold budget and reject
 * large responses first. One node may use just over a third of it.
 * - A connection has BUS_STREAMS_MAX streams, fewer for untrusted peers (peer_limits.c).
 * - A connection that ignores PING for BUS_DEAD_MS (ten times that without streams) is closed. */
#ifndef ORLOP_PROTO_BUS_H
#define ORLOP_PROTO_BUS_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <uv.h>

#include "proto/base/err.h"
#include "proto/base/host.h"
#include "proto/identity/cert.h"

struct identity;

enum {
    BUS_FRAME_MAX = 8 << 20,       /* fits a whole app with its secrets */
    BUS_ANON_FRAME_MAX = 16 << 10, /* fits a join request */
    BUS_WINDOW = 1 << 20,
    BUS_RELAY_BYTES = 32 << 20,
    BUS_QUEUE_BYTES = 32 << 20,
    BUS_STREAMS_MAX = 16384,
    BUS_PING_MS = 2000,
    BUS_DEAD_MS = 10000,
};

struct bus;
struct bus_listener;
struct bus_conn;
struct bus_stream;

/* The peer's identity: process credentials for ipc:// (uid is -1 otherwise), the certificate for tls://. The role is
 * ROLE_NONE if the certificate is missing or expired. */
struct bus_peer {
    uid_t uid;
    pid_t pid;
    enum role role;
    bool expired; /* name and id are authentic, but valid only for renewal */
    bool bears;   /* authenticated by an API bearer token, whose hash is in `key` */
    uint64_t id;  /* membership ID; changes on every join */
    char name[CERT_NAME_MAX + 1];
    uint8_t key[CERT_KEY_LEN]; /* public key hash, as in cert_info */
    char issuer[CERT_NAME_MAX + 1];
};

struct bus_conn_ops {
    void (*up)(void *ctx, struct bus_conn *c);
    /* The connection is gone; all its streams have had their `closed`. A dialed connection tries
     * again by itself (100 ms doubling to 5 s, with jitter) unless bus_conn_close was called: then
     * this is the last callback and C is freed after it. An accepted one is freed after it. */
    void (*down)(void *ctx, struct bus_conn *c, const struct err *why);
    /* The peer opened a stream. Set ops with bus_stream_accept before returning, or bus_fail it.
     * BODY is borrowed. NULL member: every request is refused with ENOSYS. */
    void (*request)(void *ctx, struct bus_conn *c, struct bus_stream *s, uint32_t method,
                    const uint8_t *body, size_t len);
    /* One attempt of a dialed connection failed; the next one follows by itself. NULL allowed. */
    void (*dial_failed)(void *ctx, struct bus_conn *c, const struct err *why);
};

struct bus_stream_ops {
    /* One DATA message. BODY is borrowed. Credit for it is given back when this returns, unless
     * bus_stream_hold(s) was called: then by bus_consumed. */
    void (*data)(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len);
    /* The peer has half-closed the stream. If NULL, a stream that we opened is closed in our direction too, because
     * the response is complete. */
    void (*end)(void *ctx, struct bus_stream *s);
    /* Sending is possible again after -EAGAIN. NULL allowed. */
    void (*writable)(void *ctx, struct bus_stream *s);
    /* The stream is over and freed after this returns: the last callback, exactly once, never
     * inside a call. ERR->code is 0 after END in both directions; the peer's error; -ECANCELED
     * after bus_cancel; -ECONNRESET when the connection broke. */
    void (*closed)(void *ctx, struct bus_stream *s, const struct err *err);
};

must_use int bus_new(uv_loop_t *loop, struct bus **ret);
/* Stop everything: closes listeners and connections (their last callbacks run during the loop turns
 * that follow), then calls DONE and frees itself. */
void bus_close(struct bus *b, void (*done)(void *ctx), void *ctx);

/* Sets the certificate and trusted CAs for new connections. Call it before the first tls:// listener or dialer, and
 * after each change. ID is borrowed. */
must_use int bus_set_identity(struct bus *b, const struct identity *id, struct err *err);

/* URL "ipc:///path" (socket file 0600, an old one is replaced only if nobody listens on it:
 * -EADDRINUSE), "tls://HOST:PORT" (-ENOKEY without an identity) or "tcp://127.0.0.1:0" for tests. OPS and CTX serve every accepted connection. */
must_use int bus_listen(struct bus *b, const char *url, const struct bus_conn_ops *ops, void *ctx,
                        struct bus_listener **ret, struct err *err);
/* Also closes its connections. They deliver no more requests, only down(). */
void bus_listener_close(struct bus_listener *l);
/* Gives new connections the identity AS, which the caller has authenticated. AS is borrowed until L is closed. */
void bus_listener_set_peer(struct bus_listener *l, const struct bus_peer *as);
int bus_listener_port(const struct bus_listener *l); /* of tcp and tls; 0 otherwise */

/* Opens a connection that reconnects indefinitely; up() reports each success. "node://HOST:PORT" is like tls://, but
 * also accepts a worker node's certificate. */
must_use int bus_dial(struct bus *b, const char *url, const struct bus_conn_ops *ops, void *ctx,
                      struct bus_conn **ret, struct err *err);
void bus_conn_close(struct bus_conn *c);
/* True after bus_conn_close or bus_close. On entry to down() of a dialed connection, it means that this call is the
 * last. Closing the connection inside down() causes one more. */
bool bus_conn_is_closing(const struct bus_conn *c);
bool bus_conn_is_up(const struct bus_conn *c);
size_t bus_conn_queued(const struct bus_conn *c); /* bytes that the kernel has not taken yet */
struct bus_peer bus_conn_peer(const struct bus_conn *c);
/* Closes accepted connections whose certificate has NAME. */
void bus_disconnect(struct bus *b, const char *name);
/* Closes accepted connections for which STAYS returns false. */
void bus_disconnect_unless(struct bus *b, bool (*stays)(void *ctx, const struct bus_peer *p),
                           void *ctx);
/* Applies the limits of unauthenticated peers to the accepted connection C, whose certificate is no longer valid. */
void bus_conn_revoke(struct bus_conn *c);
/* True while a dialed connection is in its TLS handshake. */
bool bus_conn_is_reached(const struct bus_conn *c);
/* All zeros if unknown. */
struct host_ip bus_conn_local_ip(const struct bus_conn *c);
/* All zeros if the peer is local or unknown. */
struct host_ip bus_conn_peer_ip(const struct bus_conn *c);

/* Open a stream. -ENOTCONN when down, -EMFILE at BUS_STREAMS_MAX, -EFBIG above BUS_FRAME_MAX,
 * -ENOBUFS when 16 MiB wait to be sent already. On failure no callback comes. */
must_use int bus_request(struct bus_conn *c, uint32_t method, const void *body, size_t len,
                         const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret);
must_use int bus_request_pb(struct bus_conn *c, uint32_t method, const ProtobufCMessage *m,
                            const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret);

void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx);
/* Exempts S from the connection's queue limit, but not from flow control. Meant for heartbeats. */
void bus_stream_urgent(struct bus_stream *s);
/* FREED is called after closed(), even if the stream's ops change. Each stream has one such callback. */
void bus_stream_on_free(struct bus_stream *s, void (*freed)(void *ctx), void *ctx);
struct bus_conn *bus_stream_conn(struct bus_stream *s);

/* Queues one DATA message. -EAGAIN: no credit or a full queue; nothing was sent, and writable() follows (only in
 * this case). -EFBIG: above BUS_FRAME_MAX. -EPIPE: after our END, or the stream is closed. -ENOMEM. A message above
 * half the window is sent once half the window is free. A first response of up to 16 KiB is accepted whenever
 * bus_respond_pb would accept it. */
must_use int bus_send(struct bus_stream *s, const void *body, size_t len);
/* False if sending LEN bytes would return -EAGAIN; writable() then follows. */
bool bus_may_send(struct bus_stream *s, size_t len);
must_use int bus_send_pb(struct bus_stream *s, const ProtobufCMessage *m);
void bus_end(struct bus_stream *s); /* half-closes; idempotent */
/* ERROR to the peer; closed() follows with CODE (an errno, either sign). */
void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) printf_like(3, 4);
/* True from the moment that S has failed until it is freed. */
bool bus_has_failed(const struct bus_stream *s);
/* ERROR ECANCELED to the peer; closed() follows with -ECANCELED. */
void bus_cancel(struct bus_stream *s);

/* Sends one response and END; the handler need not accept the stream first. If the response cannot be sent, the peer
 * gets an ERROR instead: -EAGAIN while too many responses are unread. */
void bus_respond_pb(struct bus_stream *s, const ProtobufCMessage *m);

/* Called within data(): credit for this message is given later, by bus_consumed(N = its len). */
void bus_stream_hold(struct bus_stream *s);
void bus_consumed(struct bus_stream *s, size_t n);

/* Forwards data, credit, END and ERROR between two streams of different connections. Both lose their callbacks.
 * Unread data counts against BUS_RELAY_BYTES. If one is inbound and the other outbound, the end of the response also
 * ends the request. */
void bus_relay(struct bus_stream *a, struct bus_stream *b);
/* Charges the relay buffers of the inbound stream S to the client ASKER instead of the connection's peer. */
void bus_stream_count_for(struct bus_stream *s, const char *asker);
/* Fails each stream whose asker CHECK rejects with an error, and the stream that it is relayed to. */
typedef int bus_asker_check(void *ctx, const char *asker, struct err *why);
void bus_check_askers(struct bus *b, bus_asker_check *check, void *ctx);
/* Call just before bus_relay to forward a message already received on the other stream, whose credit is still held.
 * Like bus_send, but never returns -EAGAIN. */
must_use int bus_relay_first(struct bus_stream *to, const void *body, size_t len);
/* Observes the relayed stream S: OPS gets data() before forwarding, and closed(). The callbacks must not use S. */
void bus_observe(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx);

#endif
