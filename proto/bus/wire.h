// SPDX-License-Identifier: Apache-2.0
/* Byte streams over nng, with optional TLS (tls.h). No other module uses nng.
 * Each stream has a receive and a send aio, each listener and dialer one aio; their callbacks only post to the
 * mailbox. A send that the kernel accepts immediately involves no nng thread.
 * Functions and callbacks run on the event loop; no callback runs inside a call to this API. *_close() stops the
 * callbacks, and the object frees itself and its buffers once nng has completed every aio.
 * The receive buffer grows as data arrives, up to one frame; senders check wire_queued(). An idle stream holds only
 * BYTES_RX_MIN bytes, twice that with TLS. endpoint.c limits handshakes. */
#ifndef ORLOP_PROTO_BUS_WIRE_H
#define ORLOP_PROTO_BUS_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "bus.h"
#include "bytes.h"
#include "mailbox.h"
#include "tls.h"

struct nng_aio;
struct nng_stream;

/* State shared by the streams of a bus; outlives them. */
struct wire_pool {
    struct mailbox *mailbox;
    struct tls_contexts tls; /* for new connections */
    struct wire_bytes spare; /* cached empty send buffer */
    size_t held;             /* total bytes of send buffers */
    size_t wires;            /* number of streams */
    struct nng_aio *at_once; /* for non-blocking sends; exists while wires > 0 */
};

struct wire_ops {
    void (*received)(void *owner);                           /* more bytes in rx */
    void (*sent)(void *owner);                               /* the pending send completed */
    void (*broken)(void *owner, int code, const char *text); /* at most once; call wire_close() */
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
    int64_t deadline_ms;       /* monotonic deadline for all receives; 0: none */
    struct tls *tls;           /* NULL: none */
    struct wire_bytes rx;      /* not to be touched while receiving */
    struct wire_bytes out;     /* nng's while sending */
    struct wire_bytes pending; /* data for the next send */
};

/* Takes ownership of STREAM, even on failure (NULL), and of TLS on success. */
must_use struct wire *wire_new(struct wire_pool *pool, struct nng_stream *stream, struct tls *tls);
void wire_attach(struct wire *w, const struct wire_ops *ops, void *owner); /* call first */
/* Like tls_handshake(). Until the handshake is done, call only this and wire_receive(). */
must_use int wire_handshake(struct wire *w, struct err *err);
void wire_close(struct wire *w); /* NULL allowed; rx stays readable until the loop's next turn */
struct bus_peer wire_peer(const struct wire *w);
struct host_ip wire_local_ip(const struct wire *w); /* bus_conn_local_ip */
struct host_ip wire_peer_ip(const struct wire *w);  /* bus_conn_peer_ip */

/* Starts a receive for a frame of NEED bytes (0: unknown) at rx.at, unless one is pending. -ENOMEM. */
must_use int wire_receive(struct wire *w, size_t need);

/* Appends N bytes to the send queue, to be filled before wire_flush(). NULL: out of memory. */
must_use uint8_t *wire_reserve(struct wire *w, size_t n);
/* Send the queue, with TLS its next piece. Either the kernel has taken that now, and the owner calls
 * again for what is left; or `sending` is set, and sent() or broken() follows. */
void wire_flush(struct wire *w);
size_t wire_queued(const struct wire *w);

/* Reports a new connection, which the callee owns. On failure W is NULL, and CODE and TEXT (borrowed) give the
 * cause. */
typedef void wire_made(void *owner, struct wire *w, int code, const char *text);

enum {
    WIRE_SHAKES_MAX = 1024,
    WIRE_SHAKE_MS = 5000
}; /* concurrent handshakes per listener; timeout of each */

struct wire_listener;
must_use int wire_listen(struct wire_pool *pool, const char *url, wire_made *made, void *owner,
                         struct wire_listener **ret, struct err *err);
void wire_accept(struct wire_listener *l);             /* calls MADE for each connection */
int wire_listener_port(const struct wire_listener *l); /* tcp; 0 otherwise */
void wire_listener_close(struct wire_listener *l);

struct wire_dialer;
must_use int wire_dialer_new(struct wire_pool *pool, const char *url, wire_made *made, void *owner,
                             struct wire_dialer **ret, struct err *err);
void wire_dial(struct wire_dialer *d); /* MADE follows, within DIAL_MS and WIRE_SHAKE_MS */
bool wire_dialer_is_handshaking(const struct wire_dialer *d); /* a handshake is under way */
void wire_dialer_close(struct wire_dialer *d);

int wire__errno(int nng); /* -EIO for unknown codes */

#endif
