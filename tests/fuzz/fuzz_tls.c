// SPDX-License-Identifier: Apache-2.0
/* A handshake of TLS as a listener sees it, byte by byte from somebody who may be anybody: a real
 * dialer's bytes, some of them changed on the way (position, mask), or the input alone. Whoever gets
 * through is who its certificate says. */
#include <string.h>

#include "proto/base/mem.h"
#include "proto/bus/tls.h"
#include "tests/lib/authority.h"

enum { FLIGHTS = 8, PAIR = 3, RX = 4096 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct tls_contexts contexts; /* a scheduler's and a node's */

static void begin(void) {
    struct authority ca;
    struct tls_contexts node;
    authority_init(&ca);
    struct identity *s = authority_issue(&ca, ROLE_SCHEDULER, "alpha", 0),
                    *n = authority_issue(&ca, ROLE_NODE, "beta", 0);
    ensure(tls_contexts_init(&contexts, s, NULL) == 0 && tls_contexts_init(&node, n, NULL) == 0);
    struct ssl_ctx_st *own = contexts.dial;
    contexts.dial = node.dial;
    node.dial = own;
    tls_contexts_fini(&node);
    identity_free(s);
    identity_free(n);
    authority_fini(&ca);
}

/* Returns whether anything was there. */
static bool carry(struct wire_bytes *from, struct wire_bytes *to) {
    size_t n = bytes_left(from);
    if (n == 0) return false;
    uint8_t *p = bytes_append_uninitialized(to, n);
    ensure(p);
    memcpy(p, from->p + from->at, n);
    from->at = from->len;
    return true;
}

static void change(struct wire_bytes *b, const uint8_t *data, size_t size) {
    for (size_t i = 0; i + PAIR <= size; i += PAIR) {
        size_t at = b->at + (size_t) (data[i] << 8 | data[i + 1]);
        if (at < b->len) b->p[at] ^= data[i + 2];
    }
}

/* What comes behind a handshake is opened into room of a fixed size. */
static void read_all(struct tls *t) {
    struct wire_bytes rx = {.p = mem_alloc(RX), .cap = RX};
    struct err err = {0};
    while (tls_decrypt_input(t, &rx, &err) > 0) rx.len = 0;
    mem_free(rx.p);
}

static void check_peer(const struct tls *t) {
    struct bus_peer who = {0};
    tls_peer(t, &who);
    ensure(who.role == ROLE_NONE || (who.role == ROLE_NODE && strcmp(who.name, "beta") == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct err err = {0};
    if (!contexts.listen) begin();
    if (size == 0) return 0;
    struct tls *listener = tls_new(&contexts, true), *dialer = tls_new(&contexts, false);
    int l = 0, d = 0;
    if (data[0] & 1) { /* the input alone */
        struct wire_bytes in = {.p = (uint8_t *) (uintptr_t) data + 1, .len = size - 1};
        (void) carry(&in, &listener->in);
        l = tls_handshake(listener, &err);
    }
    for (int i = 0; i < FLIGHTS && l == 0 && !(data[0] & 1); i++) {
        d = d ? d : tls_handshake(dialer, &err);
        if (i == data[0] >> 1) change(&dialer->out, data + 1, size - 1);
        (void) carry(&dialer->out, &listener->in);
        l = tls_handshake(listener, &err);
        (void) carry(&listener->out, &dialer->in);
    }
    if (l > 0) {
        check_peer(listener);
        struct wire_bytes rest = {.p = (uint8_t *) (uintptr_t) data, .len = size};
        (void) carry(&rest, &listener->in);
        read_all(listener);
    }
    tls_free(listener);
    tls_free(dialer);
    return 0;
}
