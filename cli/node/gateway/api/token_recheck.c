// SPDX-License-Identifier: Apache-2.0
#include "token_recheck.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <string.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "http.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

struct bearer {
    struct list link;
    struct orlop *orlop;
    uint8_t secret[TOKEN_SECRET_LEN];
    bool in_flight; /* a TOKEN_SHOW request is pending */
};

static struct list bearers = {&bearers, &bearers};

static void on_token_checked(void *ctx, struct bus_stream *, const struct err *err) {
    struct bearer *b = ctx;
    b->in_flight = false;
    if (err->code == -ENOKEY) http_server_deauthenticate(b->orlop->server, b);
}

static void check_token(struct bearer *b) {
    static const struct bus_stream_ops ops = {.closed = on_token_checked};
    Orlop__OwnTokenRequest q = ORLOP__OWN_TOKEN_REQUEST__INIT;
    struct bus_stream *s;
    q.secret = (ProtobufCBinaryData){sizeof b->secret, b->secret};
    b->in_flight =
        bus_request_pb(b->orlop->conn, ORLOP__METHOD__TOKEN_SHOW, &q.base, &ops, b, &s) == 0;
}

static void recheck_tokens(void *timer) {
    list_each_safe (it, &bearers) {
        struct bearer *b = list_entry(it, struct bearer, link);
        if (b->in_flight) continue;
        if (http_server_has_bearer(b->orlop->server, b)) {
            check_token(b);
            continue;
        }
        list_del(&b->link);
        explicit_bzero(b->secret, sizeof b->secret);
        mem_free(b);
    }
    if (list_empty(&bearers)) timer_stop(timer);
}

static struct bearer *get_or_create_bearer(const struct call *c) {
    list_each_entry (struct bearer, b, &bearers, link)
        if (CRYPTO_memcmp(b->secret, c->bearer.secret, sizeof b->secret) == 0) return b;
    struct bearer *b = need(mem_zalloc(sizeof *b));
    b->orlop = c->orlop;
    memcpy(b->secret, c->bearer.secret, sizeof b->secret);
    list_add_tail(&bearers, &b->link);
    return b;
}

void token_recheck_add(struct call *c) {
    static struct timer timer;
    if (list_empty(&bearers))
        timer_repeat(&timer, c->orlop->loop, TOKEN_RECHECK_MS, TOKEN_RECHECK_MS, recheck_tokens,
                     &timer);
    http_set_bearer(c->http, get_or_create_bearer(c));
}
