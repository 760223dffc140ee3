// SPDX-License-Identifier: Apache-2.0
/* TLS 1.3 over memory buffers. It does no I/O: wire.c moves the ciphertext in `in` and `out`.
 * A client requires a scheduler certificate, or a node's after tls_allow_node_as_server. A server requests a certificate, and
 * gives a client without one ROLE_NONE. Runs on the event loop.
 * At most one handshake flight is buffered for an unauthenticated peer; `out` holds the output of one call. */
#ifndef ORLOP_PROTO_BUS_TLS_H
#define ORLOP_PROTO_BUS_TLS_H

#include "bus.h"
#include "bytes.h"

struct ssl_st;
struct ssl_ctx_st;

/* Contexts for new connections. Existing connections keep theirs. */
struct tls_contexts {
    struct ssl_ctx_st *listen; /* NULL: the identity has no certificate */
    struct ssl_ctx_st *dial;   /* NULL: no identity */
};
must_use int tls_contexts_init(struct tls_contexts *c, const struct identity *id, struct err *err);
/* Server-only context that requests no client certificate, because browsers would prompt for one. CHAIN and KEY are
 * PEM, from any CA. */
must_use int tls_contexts_init_from_pem(struct tls_contexts *c, const char *chain, const char *key,
                                        struct err *err);
void tls_contexts_fini(struct tls_contexts *c);

struct tls {
    struct ssl_ctx_st *ctx;
    struct ssl_st *ssl;   /* NULL until the first byte arrives */
    bool listens;         /* we are the server */
    bool to_node;         /* the server may be any node of the cluster */
    bool up;              /* the handshake is done */
    bool dry;             /* `in` has no complete record */
    size_t idle, brought; /* recent empty records, and recent payload bytes */
    struct wire_bytes in, out;
};

must_use struct tls *tls_new(const struct tls_contexts *c, bool listens);
/* Accepts any node as the server, not only a scheduler. Call before the handshake. */
void tls_allow_node_as_server(struct tls *t);
void tls_free(struct tls *t); /* NULL allowed */

/* Continues the handshake. Returns 1 when done, 0 if more input is needed, or a negative errno with a message for
 * the client. The caller sends `out` in every case. */
must_use int tls_handshake(struct tls *t, struct err *err);
/* Decrypts into RX. Returns 1 on progress, 0 if more input is needed, or a negative errno. */
must_use int tls_decrypt_input(struct tls *t, struct wire_bytes *rx, struct err *err);
/* Encrypts the next part of PLAIN into `out`. */
must_use int tls_encrypt_output(struct tls *t, struct wire_bytes *plain);
void tls_send_close_notify(struct tls *t);                /* queues close_notify in `out` */
void tls_peer(const struct tls *t, struct bus_peer *ret); /* identity from the certificate */

#endif
