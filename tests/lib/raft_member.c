// SPDX-License-Identifier: Apache-2.0
#include "raft_member.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <uv.h>

#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "proto/bus/bus.h"
#include "rpc.pb-c.h"
#include "scheduler/raft/store.h"

enum { BEAT_MS = 300 };

static struct {
    uv_loop_t loop;
    uv_timer_t beat;
    struct bus *bus;
    struct store *store;
    uint64_t id;
    unsigned port;
    uint64_t cut; /* a bit for each member */
    bool ready;   /* it leads, and has applied an entry of its own */
    struct bus_conn *conns[RAFT_MEMBERS + 1];
    uint64_t value[RAFT_KEYS];
} me;

/* --- the state ------------------------------------------------------------------------------- */

static void apply(void *, uint64_t, const uint8_t *data, size_t len) {
    struct raft_op op;
    if (len < sizeof op) return;
    memcpy(&op, data, sizeof op);
    me.value[op.key % RAFT_KEYS] = op.value;
}

static int snapshot(void *, uint8_t **ret, size_t *ret_len) {
    *ret = mem_dup(me.value, sizeof me.value);
    *ret_len = sizeof me.value;
    return *ret ? 0 : -ENOMEM;
}

static int restore(void *, uint64_t, const uint8_t *data, size_t len) {
    if (len != sizeof me.value) return -EBADMSG;
    memcpy(me.value, data, len);
    return 0;
}

static void on_started(void *, int status, uint64_t) {
    me.ready = status == 0 && store_is_leader(me.store);
}

/* What was committed before it leads, a leader knows once an entry of its own is. */
static void leading(void *, bool is, uint64_t) {
    static const struct raft_op start = {.kind = RAFT_PUT, .key = RAFT_KEYS - 1};
    me.ready = false;
    if (is)
        ensure(store_propose(me.store, (const uint8_t *) &start, sizeof start, on_started, NULL) ==
               0);
}

static const struct store_ops store_ops = {apply, snapshot, restore, leading, NULL};

/* --- the others ------------------------------------------------------------------------------ */

static bool is_cut(uint64_t id) {
    return me.cut >> id & 1;
}

static uint64_t number_of(const struct bus_conn *conn) {
    for (uint64_t id = 1; id <= RAFT_MEMBERS; id++)
        if (me.conns[id] == conn) return id;
    return 0;
}

static void on_up(void *, struct bus_conn *conn) {
    uint64_t id = number_of(conn);
    if (id) store_connect(me.store, id, conn);
}

static void on_down(void *, struct bus_conn *conn, const struct err *) {
    uint64_t id = number_of(conn);
    if (id) store_connect(me.store, id, NULL);
}

static void hang_up(uint64_t id) {
    struct bus_conn *conn = me.conns[id];
    me.conns[id] = NULL;
    store_connect(me.store, id, NULL);
    if (conn) bus_conn_close(conn);
}

/* The bus waits longer from dial to dial than an election takes. */
static void on_beat(uv_timer_t *) {
    static const struct bus_conn_ops ops = {.up = on_up, .down = on_down};
    char url[64];
    for (uint64_t id = 1; id <= RAFT_MEMBERS; id++) {
        if (id == me.id || (me.conns[id] && bus_conn_is_up(me.conns[id]) && !is_cut(id))) continue;
        hang_up(id);
        if (is_cut(id)) continue;
        snprintf(url, sizeof url, "tcp://127.0.0.1:%u", me.port + (unsigned) id);
        if (bus_dial(me.bus, url, &ops, NULL, &me.conns[id], NULL) < 0) me.conns[id] = NULL;
    }
}

/* --- requests -------------------------------------------------------------------------------- */

struct call {
    struct bus_stream *stream; /* NULL: who asked is gone */
    uint32_t key;
    bool busy;
};

static void call_free(struct call *c) {
    if (!c->stream && !c->busy) mem_free(c);
}

static void call_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct call *c = ctx;
    (void) err;
    c->stream = NULL;
    call_free(c);
}

static void say(struct call *c, int status, uint64_t value) {
    struct store_view v;
    store_get_membership_status(me.store, &v);
    struct raft_said said = {status, (uint32_t) v.leader, value};
    c->busy = false;
    if (c->stream && bus_send(c->stream, &said, sizeof said) == 0) bus_end(c->stream);
    call_free(c);
}

static void on_written(void *ctx, int status, uint64_t) {
    say(ctx, status, 0);
}

static void on_confirmed(void *ctx, int status) {
    struct call *c = ctx;
    say(c, status, me.value[c->key]);
}

static void on_step(void *ctx, int status) {
    say(ctx, status, 0);
}

static int begin(struct call *c, const struct raft_op *op, const uint8_t *body, size_t len) {
    if (!me.ready) return -EAGAIN;
    if (op->kind == RAFT_PUT) return store_propose(me.store, body, len, on_written, c);
    if (op->kind == RAFT_GET) return store_confirm_leadership(me.store, on_confirmed, c);
    if (op->kind == RAFT_STEP)
        return store_change(me.store, (enum store_change) op->key, op->value, on_step, c);
    return -ENOSYS;
}

static void answer_op(struct bus_stream *stream, const uint8_t *body, size_t len) {
    static const struct bus_stream_ops ops = {.closed = call_closed};
    struct raft_op op;
    struct call *c = mem_zalloc(sizeof *c);
    ensure(c && len >= sizeof op);
    memcpy(&op, body, sizeof op);
    *c = (struct call){.stream = stream, .key = op.key % RAFT_KEYS, .busy = true};
    bus_stream_accept(stream, &ops, c);
    if (op.kind == RAFT_CUT || op.kind == RAFT_LOOK) {
        if (op.kind == RAFT_CUT) me.cut = op.value;
        if (op.kind == RAFT_CUT) on_beat(&me.beat);
        say(c, 0, me.ready);
        return;
    }
    int r = begin(c, &op, body, len);
    if (r < 0) say(c, r, 0);
}

static void on_request(void *, struct bus_conn *, struct bus_stream *stream, uint32_t method,
                       const uint8_t *body, size_t len) {
    if (method == RAFT_METHOD) {
        answer_op(stream, body, len);
        return;
    }
    Orlop__RaftOpen *open = orlop__raft_open__unpack(NULL, len, body);
    ensure(open && method == ORLOP__METHOD__RAFT);
    if (is_cut(open->from))
        bus_fail(stream, -EACCES, "cut");
    else
        store_accept(me.store, open->from, stream);
    orlop__raft_open__free_unpacked(open, NULL);
}

/* --- the process ----------------------------------------------------------------------------- */

int main(int argc, char **argv) {
    static const struct bus_conn_ops ops = {.request = on_request};
    struct err err = {0};
    char url[64];
    struct stat st;
    ensure(argc == 4);
    (void) signal(SIGPIPE, SIG_IGN);
    me.id = strtoull(argv[2], NULL, 10);
    me.port = (unsigned) strtoul(argv[3], NULL, 10);
    uv_loop_init(&me.loop);
    bool fresh = stat(argv[1], &st) < 0;
    int r = fresh && me.id > 1 ? store_init_joining_member(argv[1], me.id, &err) : 0;
    if (!r) r = store_open(&me.loop, argv[1], &store_ops, NULL, &me.store, &err);
    if (!r) r = bus_new(&me.loop, &me.bus);
    snprintf(url, sizeof url, "tcp://127.0.0.1:%u", me.port + (unsigned) me.id);
    if (!r) r = bus_listen(me.bus, url, &ops, NULL, NULL, &err);
    if (r < 0) {
        fprintf(stderr, "member %s: %s\n", argv[2], err.text);
        return 1;
    }
    uv_timer_init(&me.loop, &me.beat);
    uv_timer_start(&me.beat, on_beat, 0, BEAT_MS);
    return uv_run(&me.loop, UV_RUN_DEFAULT);
}
