// SPDX-License-Identifier: Apache-2.0
#include "failover.h"

#include <errno.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"

enum {
    ATTEMPT_DELAY_MS = 250, /* head start of an attempt over the next one */
    FALLBACK_MS = 1000, /* wait for an attempt when a scheduler without a leader has responded */
    CONNECT_TIMEOUT_MS = 5000,
    HANDSHAKE_TIMEOUT_MS = 10000,
    RESPONSE_BYTES = 1 << 20,
};

/* From worst to best. */
enum health { FAILED, PENDING, JOINING, LEADERLESS, UNDISCLOSED, SERVING };

struct candidate {
    char *address;
    struct bus_conn *conn; /* NULL: not dialed yet */
    enum health health;
    bool probing;
    int64_t started_ms;
    struct err error; /* if FAILED */
};

struct failover {
    struct bus *bus;
    struct candidate *candidates;
    size_t n;
    size_t first, started; /* this selection has tried STARTED candidates, from FIRST on */
};

static void set_failed(struct candidate *c, const struct err *why) {
    c->health = FAILED;
    c->error = *why;
}

static void on_probe_response(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct candidate *c = ctx;
    SCOPED_ARENA(a, RESPONSE_BYTES);
    const Orlop__MemberListAnswer *m =
        arena_unpack(&a, &orlop__member_list_answer__descriptor, body, len);
    c->health = LEADERLESS;
    for (size_t i = 0; m && i < m->n_members; i++)
        if (m->members[i]->leads && m->members[i]->heard) c->health = SERVING;
}

/* Tenants and expired certificates may not list the schedulers: their real request has to find out. */
static void on_probe_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct candidate *c = ctx;
    c->probing = false;
    if (!err->code || err->code == -ECONNRESET) return; /* on_down follows, with the cause */
    c->health = err->code == -EAGAIN ? JOINING : UNDISCLOSED;
}

static void probe(void *ctx, struct bus_conn *conn) {
    static const struct bus_stream_ops ops = {.data = on_probe_response, .closed = on_probe_closed};
    struct candidate *c = ctx;
    struct bus_stream *s;
    if (!c->probing)
        c->probing = bus_request(conn, ORLOP__METHOD__MEMBER_LIST, NULL, 0, &ops, c, &s) == 0;
}

static void on_down(void *ctx, struct bus_conn *, const struct err *why) {
    if (why->code != -EAGAIN) set_failed(ctx, why); /* EAGAIN: the peer is busy; the bus redials */
}

static void start_attempt(struct failover *f, struct candidate *c) {
    static const struct bus_conn_ops ops = {.up = probe, .down = on_down, .dial_failed = on_down};
    c->started_ms = clock_mono_ms();
    if (!c->conn) {
        auto_free char *url = need(mem_printf("tls://%s", c->address));
        c->health = bus_dial(f->bus, url, &ops, c, &c->conn, &c->error) < 0 ? FAILED : PENDING;
    } else if (bus_conn_is_up(c->conn)) {
        c->health = PENDING;
        probe(c, c->conn);
    }
}

static struct candidate *candidate_in_dial_order(const struct failover *f, size_t i) {
    return &f->candidates[(f->first + i) % f->n];
}

/* HANDSHAKE_MS replaces CONNECT_MS once the host has accepted the connection. */
static bool is_pending_within_timeout(const struct candidate *c, int connect_ms, int handshake_ms) {
    if (c->health != PENDING) return false;
    bool reached = bus_conn_is_up(c->conn) || bus_conn_is_reached(c->conn);
    return clock_mono_ms() - c->started_ms < (reached ? handshake_ms : connect_ms);
}

static struct candidate *healthiest_candidate(const struct failover *f) {
    struct candidate *best = candidate_in_dial_order(f, 0);
    for (size_t i = 1; i < f->started; i++)
        if (candidate_in_dial_order(f, i)->health > best->health)
            best = candidate_in_dial_order(f, i);
    return best;
}

/* Starts the attempts that are due. False: no attempt is worth waiting for. */
static bool continue_attempts(struct failover *f, bool has_fallback) {
    while (f->started < f->n) {
        if (is_pending_within_timeout(candidate_in_dial_order(f, f->started - 1), ATTEMPT_DELAY_MS,
                                      ATTEMPT_DELAY_MS))
            return true;
        start_attempt(f, candidate_in_dial_order(f, f->started++));
    }
    for (size_t i = 0; i < f->n; i++)
        if (has_fallback
                ? is_pending_within_timeout(candidate_in_dial_order(f, i), FALLBACK_MS, FALLBACK_MS)
                : is_pending_within_timeout(candidate_in_dial_order(f, i), CONNECT_TIMEOUT_MS,
                                            HANDSHAKE_TIMEOUT_MS))
            return true;
    return false;
}

/* A rejected certificate explains more than an unreachable host. */
static int describe_failure(const struct failover *f, struct err *err) {
    const struct candidate *c = candidate_in_dial_order(f, 0);
    for (size_t i = 0; i < f->n; i++)
        if (candidate_in_dial_order(f, i)->health == FAILED &&
            candidate_in_dial_order(f, i)->error.code == -EACCES)
            c = candidate_in_dial_order(f, i);
    if (c->health != FAILED) return err_say(err, -ETIMEDOUT, "%s: no response", c->address);
    return err_say(err, c->error.code < 0 ? c->error.code : -ECONNRESET, "%s: %s", c->address,
                   c->error.text);
}

void failover_start(struct failover *f) {
    f->started = 1;
    start_attempt(f, candidate_in_dial_order(f, 0));
}

int failover_poll(struct failover *f, struct bus_conn **ret, struct err *err) {
    const struct candidate *best = healthiest_candidate(f);
    bool responded = best->health > PENDING;
    if (best->health < UNDISCLOSED && continue_attempts(f, responded)) return -EINPROGRESS;
    if (!responded) return describe_failure(f, err);
    /* The next selection follows a failed request. If this scheduler's health is unknown, start it at the next one. */
    f->first = (size_t) (best - f->candidates) + (best->health == UNDISCLOSED);
    *ret = best->conn;
    return 0;
}

struct failover *failover_new(struct bus *bus, const Orlop__Members *schedulers) {
    struct failover *f = need(mem_alloc(sizeof *f));
    *f = (struct failover){.bus = bus, .n = schedulers->n_members};
    f->candidates = need(mem_array(f->n, sizeof *f->candidates));
    for (size_t i = 0; i < f->n; i++)
        f->candidates[i] =
            (struct candidate){.address = need(mem_strdup(schedulers->members[i]->address))};
    return f;
}

void failover_free(struct failover *f) {
    if (!f) return;
    for (size_t i = 0; i < f->n; i++) mem_free(f->candidates[i].address);
    mem_free(f->candidates);
    mem_free(f);
}
