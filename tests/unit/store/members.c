// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bus.pb-c.h"
#include "members.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "rpc.pb-c.h"

/* --- the state ------------------------------------------------------------------------------- */

struct entry {
    uint64_t number, v;
};

/* What became of a write whose leader has lost its place nobody knows: it is repeated, and counts once. */
static void apply(void *ctx, uint64_t idx, const uint8_t *data, size_t len) {
    struct member *m = ctx;
    struct entry e = {0};
    memcpy(&e, data, len < sizeof e ? len : sizeof e);
    m->last_idx = idx;
    if (e.number <= m->number) return;
    m->sum += e.v;
    m->number = e.number;
}

static int snapshot(void *ctx, uint8_t **ret, size_t *ret_len) {
    struct member *m = ctx;
    uint64_t words[2] = {m->sum, m->number};
    *ret = mem_dup(words, sizeof words);
    *ret_len = sizeof words;
    return *ret ? 0 : -ENOMEM;
}

static int restore(void *ctx, uint64_t idx, const uint8_t *data, size_t len) {
    struct member *m = ctx;
    uint64_t words[2];
    if (len != sizeof words) return -EBADMSG;
    memcpy(words, data, sizeof words);
    m->sum = words[0];
    m->number = words[1];
    m->last_idx = idx;
    m->restored++;
    return 0;
}

static void leading(void *ctx, bool is, uint64_t term) {
    struct member *m = ctx;
    m->leading = is;
    m->term = term;
}

static const struct store_ops store_ops = {apply, snapshot, restore, leading, NULL};

/* --- connections ----------------------------------------------------------------------------- */

static uint64_t number_of(const struct member *m, const struct bus_conn *conn) {
    for (uint64_t id = 1; id <= MEMBERS_MAX; id++)
        if (m->conns[id] == conn) return id;
    return 0;
}

static void on_up(void *ctx, struct bus_conn *conn) {
    struct member *m = ctx;
    uint64_t id = number_of(m, conn);
    if (id && m->store) store_connect(m->store, id, conn);
}

static void on_down(void *ctx, struct bus_conn *conn, const struct err *) {
    struct member *m = ctx;
    uint64_t id = number_of(m, conn);
    if (id && m->store) store_connect(m->store, id, NULL);
}

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *stream, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct member *m = ctx;
    Orlop__RaftOpen *open = orlop__raft_open__unpack(NULL, len, body);
    bool cut = m->cluster->cut[m->id] || m->cluster->cut[open->from];
    if (method != ORLOP__METHOD__RAFT || !m->store || cut)
        bus_fail(stream, -EACCES, "no");
    else
        store_accept(m->store, open->from, stream);
    orlop__raft_open__free_unpacked(open, NULL);
}

static const struct bus_conn_ops conn_ops = {.up = on_up, .down = on_down, .request = on_request};

static void dial(struct member *m, struct member *to) {
    char url[64];
    if (m == to || !m->bus || !to->listener || m->conns[to->id]) return;
    snprintf(url, sizeof url, "tcp://127.0.0.1:%d", bus_listener_port(to->listener));
    assert_int_equal(bus_dial(m->bus, url, &conn_ops, m, &m->conns[to->id], NULL), 0);
}

static void hang_up(struct member *m, uint64_t to) {
    struct bus_conn *conn = m->conns[to];
    m->conns[to] = NULL;
    if (m->store) store_connect(m->store, to, NULL);
    if (conn) bus_conn_close(conn);
}

static void join_all(struct cluster *c) {
    for (uint64_t a = 1; a <= MEMBERS_MAX; a++)
        for (uint64_t b = 1; b <= MEMBERS_MAX; b++)
            if (!c->cut[a] && !c->cut[b]) dial(&c->members[a], &c->members[b]);
}

void member_cut(struct cluster *c, uint64_t id, bool cut) {
    c->cut[id] = cut;
    for (uint64_t other = 1; cut && other <= MEMBERS_MAX; other++) {
        hang_up(&c->members[id], other);
        hang_up(&c->members[other], id);
    }
    join_all(c);
}

/* --- life ------------------------------------------------------------------------------------ */

static void on_deadline(uv_timer_t *t) {
    ((struct cluster *) t->data)->late = true;
}

/* A step of the test is done: the next one has all the time again. */
static void next_step(struct cluster *c) {
    uv_timer_start(&c->deadline, on_deadline, MEMBERS_DEADLINE_MS, 0);
}

void cluster_begin(struct cluster *c) {
    *c = (struct cluster){0};
    snprintf(c->dir, sizeof c->dir, "/tmp/orlop-test-members-XXXXXX");
    assert_non_null(mkdtemp(c->dir));
    uv_loop_init(&c->loop);
    uv_timer_init(&c->loop, &c->deadline);
    c->deadline.data = c;
    next_step(c);
    for (uint64_t id = 1; id <= MEMBERS_MAX; id++) {
        c->members[id].cluster = c;
        c->members[id].id = id;
        snprintf(c->members[id].dir, sizeof c->members[id].dir, "%s/%u", c->dir, (unsigned) id);
    }
}

void cluster_until(struct cluster *c, bool (*pred)(struct cluster *c)) {
    while (!pred(c)) {
        if (c->late) fail_msg("not within %d ms", MEMBERS_DEADLINE_MS);
        uv_run(&c->loop, UV_RUN_ONCE);
    }
}

void member_open(struct cluster *c, uint64_t id) {
    struct member *m = &c->members[id];
    struct err err = {0};
    m->sum = m->number = m->last_idx = 0;
    m->bus_closed = m->store_closed = m->leading = false;
    if (store_open(&c->loop, m->dir, &store_ops, m, &m->store, &err) < 0) fail_msg("%s", err.text);
    assert_int_equal(bus_new(&c->loop, &m->bus), 0);
    assert_int_equal(bus_listen(m->bus, "tcp://127.0.0.1:0", &conn_ops, m, &m->listener, &err), 0);
    join_all(c);
}

static void on_bus_closed(void *ctx) {
    ((struct member *) ctx)->bus_closed = true;
}

static void on_store_closed(void *ctx) {
    ((struct member *) ctx)->store_closed = true;
}

void member_close(struct cluster *c, uint64_t id) {
    struct member *m = &c->members[id];
    for (uint64_t other = 1; other <= MEMBERS_MAX; other++) {
        hang_up(&c->members[other], id);
        hang_up(m, other);
    }
    m->listener = NULL;
    bus_close(m->bus, on_bus_closed, m);
    while (!m->bus_closed) uv_run(&c->loop, UV_RUN_ONCE);
    m->bus = NULL;
    struct store *s = m->store;
    m->store = NULL;
    m->leading = false;
    store_close(s, on_store_closed, m);
    while (!m->store_closed) uv_run(&c->loop, UV_RUN_ONCE);
}

void cluster_end(struct cluster *c) {
    for (uint64_t id = 1; id <= MEMBERS_MAX; id++)
        if (c->members[id].store) member_close(c, id);
    uv_close((uv_handle_t *) &c->deadline, NULL);
    uv_run(&c->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&c->loop), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, c->dir), 0);
}

/* --- what tests do --------------------------------------------------------------------------- */

static struct member *newest_leader(struct cluster *c) {
    struct member *best = NULL;
    for (uint64_t id = 1; id <= MEMBERS_MAX; id++) {
        struct member *m = &c->members[id];
        if (m->leading && !c->cut[id] && (!best || m->term > best->term)) best = m;
    }
    return best;
}

static bool has_leader(struct cluster *c) {
    return newest_leader(c) != NULL;
}

struct member *cluster_leader(struct cluster *c) {
    cluster_until(c, has_leader);
    return newest_leader(c);
}

static void on_written(void *ctx, int status, uint64_t) {
    struct cluster *c = ctx;
    c->last_status = status;
    if (status == 0)
        c->acked++;
    else
        c->failed++;
}

void cluster_write(struct cluster *c, uint64_t v) {
    const struct entry e = {++c->writes, v};
    size_t len = sizeof e + c->write_bytes;
    auto_free uint8_t *data = mem_zalloc(len);
    memcpy(data, &e, sizeof e);
    for (int acked = c->acked; c->acked == acked;) {
        struct member *m = cluster_leader(c);
        int before = c->acked + c->failed;
        assert_int_equal(store_propose(m->store, data, len, on_written, c), 0);
        while (c->acked + c->failed == before) uv_run(&c->loop, UV_RUN_ONCE);
        if (c->late) fail_msg("no write succeeds: the last one ended with %d", c->last_status);
    }
    next_step(c);
}

static uint64_t wanted_sum;

static bool all_same(struct cluster *c) {
    for (uint64_t id = 1; id <= MEMBERS_MAX; id++)
        if (c->members[id].store && c->members[id].sum != wanted_sum) return false;
    return true;
}

void cluster_same(struct cluster *c, uint64_t sum) {
    wanted_sum = sum;
    cluster_until(c, all_same);
}

static void on_changed(void *ctx, int status) {
    *(int *) ctx = status;
}

/* By the last attempt, whose leader has lost its place before it knew. */
static bool is_changed(const struct member *leader, enum store_change what, uint64_t id) {
    struct store_view v;
    store_get_membership_status(leader->store, &v);
    for (size_t i = 0; i < v.n && !v.changing; i++)
        if (v.members[i].id == id)
            return v.members[i].role >= (what == STORE_ADD     ? STORE_NEW
                                         : what == STORE_LEARN ? STORE_LEARNER
                                                               : STORE_VOTER);
    return false;
}

/* WHAT for ID, whoever leads; again while something else is under way. */
static void change(struct cluster *c, enum store_change what, uint64_t id) {
    enum { UNDER_WAY = 1 };
    for (int status = -EAGAIN; status != 0;) {
        struct member *m = cluster_leader(c);
        if (is_changed(m, what, id)) break;
        status = UNDER_WAY;
        int r = store_change(m->store, what, id, on_changed, &status);
        if (r < 0) status = r;
        assert_int_not_equal(r, -EINVAL);
        while (status == UNDER_WAY || (r < 0 && status == r)) {
            uv_run(&c->loop, UV_RUN_ONCE);
            if (r < 0) break;
        }
        if (c->late) fail_msg("change %d of member %d", (int) what, (int) id);
    }
    next_step(c);
}

void member_join(struct cluster *c, uint64_t id, bool learner) {
    struct err err = {0};
    if (store_init_joining_member(c->members[id].dir, id, &err) < 0) fail_msg("%s", err.text);
    member_open(c, id);
    change(c, STORE_ADD, id);
    change(c, STORE_LEARN, id);
    if (!learner) change(c, STORE_PROMOTE, id);
}
