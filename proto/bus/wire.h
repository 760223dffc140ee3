// SPDX-License-Identifier: Apache-2.0
/* proto/bus/wire.h - byte streams over nng, seen from the loop.
 *
 * Role     the only user of nng. One recv aio and one send aio per stream, one aio per listener and
 *          dialer; their callbacks, on threads of nng, push a mail and nothing else. A send that the
 *          kernel takes at once passes no thread of nng. Between nng and the owner a stream may have
 *          a TLS filter (tls.h).
 * Thread   [loop], callbacks too. No callback runs inside a call of this header.
 * Owns     the nng objects and the buffers that nng reads and writes. *_close() cuts the owner off
 *          (no more callbacks); the object frees itself when nng has given all its aios back.
 * Limits   the receive buffer grows only as bytes arrive, up to one frame; who sends asks
 *          wire_queued(). An idle stream has no send buffer and BYTES_RX_MIN bytes of a receive
 *          buffer, twice with TLS. endpoint.c has the limits of those that are being made.
 */
#ifndef ORLOP_PROTO_BUS_WIRE_H
#define ORLOP_PROTO_BUS_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "bus.h"
#include "bytes.h"
#include "mailbox.h"
#include "tls.h"

struct nng_aio;
struct nng_stream;

/* What the streams of a bus share; outlives them. */
struct wire_pool {
    struct mailbox *mailbox;
    struct tls_contexts tls; /* for the next ones that are made */
    struct wire_bytes spare; /* empty, for the next one that sends */
    size_t held;             /* bytes of the send buffers of all */
    size_t wires;
    struct nng_aio *at_once; /* for sends that do not wait; there while `wires` are */
};

struct wire_ops {
    void (*received)(void *owner);                           /* more bytes in rx */
    void (*sent)(void *owner);                               /* `sending` is over */
    void (*broken)(void *owner, int code, const char *text); /* at most once; wire_close() is due */
};

struct wire {
    struct wire_pool *pool;
    const struct wire_ops *ops;
    void *owner; /* NULL: closed */
    struct nng_stream *stream;
    struct nng_aio *recv_aio, *send_aio;
    struct mail recv_mail, send_mail, close_mail;
    bool receiving, sending, closing;
    bool reading;              /* `receiving`, but from the TLS filter */
    bool unsealed;             /* `sending`, but the TLS filter has failed */
    int64_t deadline_ms;       /* monotonic, of everything that is received; 0: none */
    struct tls *tls;           /* NULL: none */
    struct wire_bytes rx;      /* not to be touched while receiving */
    struct wire_bytes out;     /* nng's while sending */
    struct wire_bytes pending; /* what the next send takes */
};

/* TAKES stream, also on failure (NULL); TLS on success. */
must_use struct wire *wire_new(struct wire_pool *pool, struct nng_stream *stream, struct tls *tls);
void wire_attach(struct wire *w, const struct wire_ops *ops, void *owner); /* first of all */
/* Go on with the handshake of TLS, as tls_shake(); until it is done only this and wire_receive(). */
must_use int wire_shake(struct wire *w, struct err *err);
void wire_close(struct wire *w); /* NULL allowed; rx stays readable until the loop's next turn */
struct bus_peer wire_peer(const struct wire *w);
struct host_ip wire_local_ip(const struct wire *w); /* bus_conn_local_ip */
struct host_ip wire_peer_ip(const struct wire *w);  /* bus_conn_peer_ip */

/* Ask for more bytes, with room for a frame of NEED bytes (0 = unknown) from rx.at on; nothing
 * happens while a receive is under way. -ENOMEM. */
must_use int wire_receive(struct wire *w, size_t need);

/* Room for N bytes at the end of the send queue, to be filled before wire_flush(). NULL = no
 * memory. */
must_use uint8_t *wire_reserve(struct wire *w, size_t n);
/* Send the queue, with TLS its next piece. Either the kernel has taken that now, and the owner calls
 * again for what is left; or `sending` is set, and sent() or broken() follows. */
void wire_flush(struct wire *w);
size_t wire_queued(const struct wire *w);

/* W belongs to the callee. On failure W is NULL, CODE and TEXT say why (borrowed). */
typedef void wire_made(void *owner, struct wire *w, int code, const char *text);

enum {
    WIRE_SHAKES_MAX = 1024,
    WIRE_SHAKE_MS = 5000
}; /* handshakes under way at a listener; for one */

struct wire_listener;
must_use int wire_listen(struct wire_pool *pool, const char *url, wire_made *made, void *owner,
                         struct wire_listener **ret, struct err *err);
void wire_accept(struct wire_listener *l);             /* those who come; MADE for each */
int wire_listener_port(const struct wire_listener *l); /* tcp; 0 otherwise */
void wire_listener_close(struct wire_listener *l);

struct wire_dialer;
must_use int wire_dialer_new(struct wire_pool *pool, const char *url, wire_made *made, void *owner,
                             struct wire_dialer **ret, struct err *err);
void wire_dial(struct wire_dialer *d); /* MADE follows, within DIAL_MS and WIRE_SHAKE_MS */
bool wire_dialer_is_reached(const struct wire_dialer *d); /* a handshake is under way */
void wire_dialer_close(struct wire_dialer *d);

int wire__errno(int nng); /* -EIO: nothing that we know */

#endif
