// SPDX-License-Identifier: Apache-2.0
/* proto/bus/tls.h - one side of a TLS 1.3 connection as a filter between buffers.
 *
 * Role     the only user of libssl. Bytes of the network are in `in` and `out`, wire.c moves them;
 *          nothing here does I/O or waits. Who dials demands a scheduler's certificate, or a
 *          node's where it means one; who listens asks for one, and takes who has none as role none.
 * Thread   [loop].
 * Limits   a peer without a certificate makes us hold one flight of its handshake; `out` has what
 *          one call makes.
 */
#ifndef ORLOP_PROTO_BUS_TLS_H
#define ORLOP_PROTO_BUS_TLS_H

#include <stdbool.h>

#include "bus.h"
#include "bytes.h"

struct ssl_st;
struct ssl_ctx_st;

/* What connections are made from; those that are there keep theirs. */
struct tls_contexts {
    struct ssl_ctx_st *listen; /* NULL: the identity has no certificate */
    struct ssl_ctx_st *dial;   /* NULL: no identity */
};
must_use int tls_contexts_init(struct tls_contexts *c, const struct identity *id, struct err *err);
/* For browsers, which would ask people for a certificate: it listens only, and asks for none.
 * CHAIN and KEY are PEM, of any CA. */
must_use int tls_contexts_init_public(struct tls_contexts *c, const char *chain, const char *key,
                                      struct err *err);
void tls_contexts_fini(struct tls_contexts *c);

struct tls {
    struct ssl_ctx_st *ctx;
    struct ssl_st *ssl; /* NULL: not a byte came yet */
    bool listens;
    bool to_node;         /* who answers may be any machine of the cluster */
    bool up;              /* the handshake is done */
    bool dry;             /* `in` has no whole record more */
    size_t idle, brought; /* records without data, and data, since there was much of it */
    struct wire_bytes in, out;
};

must_use struct tls *tls_new(const struct tls_contexts *c, bool listens);
/* Before the handshake: we dial a node, not a scheduler. */
void tls_expect_node(struct tls *t);
void tls_free(struct tls *t); /* NULL allowed */

/* Go on with the handshake: 1 done, 0 more bytes are needed, or a negative errno with a sentence
 * for who dialed. What is in `out` is to be sent in each case. */
must_use int tls_shake(struct tls *t, struct err *err);
/* Fill the room in RX with what came. 1 something did, 0 more bytes are needed, negative errno. */
must_use int tls_open(struct tls *t, struct wire_bytes *rx, struct err *err);
/* The next piece of PLAIN into `out`. Negative errno. */
must_use int tls_seal(struct tls *t, struct wire_bytes *plain);
void tls_end(struct tls *t);                              /* into `out`: we send no more */
void tls_peer(const struct tls *t, struct bus_peer *ret); /* role and what goes with it */

#endif
