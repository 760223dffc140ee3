// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "agent.pb-c.h"
#include "fake_node.h"
#include "members.h"
#include "metrics.pb-c.h"
#include "proto/base/mem.h"
#include "proto/model/upgrade.h"

enum { BEAT_MS = 1000 };

static void up(struct fake_node *n, Orlop__AgentUp *m) {
    m->inc = n->inc;
    m->session = n->number;
    if (n->session) (void) bus_send_pb(n->session, &m->base);
}

static void session_send_hello(struct fake_node *n) {
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    Orlop__Hello h = ORLOP__HELLO__INIT;
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    inv.rules = STATE_VERSION_NEWEST;
    Orlop__Version acked = ORLOP__VERSION__INIT;
    uint8_t store[16] = {0}, key[32] = {n->key};
    uint32_t vouched = STRANGER;
    memcpy(store, n->name, strnlen(n->name, sizeof store));
    inv.memory_bytes = UINT64_C(4) << 30;
    inv.cpu_millis = 4000;
    inv.address = n->address;
    if (n->hostname) inv.hostname = n->hostname;
    if (n->key) inv.wireguard_key = (ProtobufCBinaryData){sizeof key, key};
    inv.addresses = &n->other_address;
    inv.n_addresses = n->other_address != NULL;
    inv.known_addresses = &vouched; /* whoever believes it */
    inv.n_known_addresses = 1;
    h.node = n->name;
    h.store = (ProtobufCBinaryData){sizeof store, store};
    h.boot = 1;
    h.acked = &acked;
    h.inventory = &inv;
    m.what_case = ORLOP__AGENT_UP__WHAT_HELLO;
    m.hello = &h;
    up(n, &m);
}

static void session_send_report(struct fake_node *n) {
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    Orlop__Report report = ORLOP__REPORT__INIT;
    Orlop__Version acked = ORLOP__VERSION__INIT;
    report.acked = &acked;
    m.what_case = ORLOP__AGENT_UP__WHAT_REPORT;
    m.report = &report;
    up(n, &m);
}

static void say_beat(uv_timer_t *t) {
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    h.n = 1;
    m.what_case = ORLOP__AGENT_UP__WHAT_HEARTBEAT;
    m.heartbeat = &h;
    up(t->data, &m);
}

static void take_wanted(struct fake_node *n, const Orlop__Wanted *w) {
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    Orlop__Applied applied = ORLOP__APPLIED__INIT;
    for (size_t i = 0; i < w->n_peers; i++)
        n->unproven = w->peers[i]->n_unproven ? w->peers[i]->unproven[0] : 0;
    if (w->more) return;
    applied.idx = w->to->idx;
    m.what_case = ORLOP__AGENT_UP__WHAT_APPLIED;
    m.applied = &applied;
    up(n, &m);
    n->synced = true;
}

static void on_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct fake_node *n = ctx;
    struct arena a;
    arena_init(&a, 1 << 20);
    const Orlop__AgentDown *m = arena_unpack(&a, &orlop__agent_down__descriptor, body, len);
    if (m && m->what_case == ORLOP__AGENT_DOWN__WHAT_WELCOME) {
        n->inc = m->inc;
        n->number = m->session;
        session_send_report(n);
    } else if (m && m->what_case == ORLOP__AGENT_DOWN__WHAT_WANTED) {
        take_wanted(n, m->wanted);
    }
    arena_fini(&a);
}

static void begin(struct fake_node *n);

/* It begins anew, as a real one. */
static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct fake_node *n = ctx;
    n->session = NULL;
    if (err->code == -EAGAIN)
        begin(n);
    else
        n->refused = err->code;
}

static void begin(struct fake_node *n) {
    static const struct bus_stream_ops ops = {.data = on_data, .closed = on_closed};
    n->number = 0;
    if (bus_request(n->conn, ORLOP__METHOD__SESSION, NULL, 0, &ops, n, &n->session) == 0)
        session_send_hello(n);
}

static void on_up(void *ctx, struct bus_conn *c) {
    struct fake_node *n = ctx;
    n->conn = c;
    begin(n);
}

static const struct bus_stream_ops ignored = {0};

static void note_history(struct fake_node *n, const uint8_t *body, size_t len) {
    Orlop__UsageHistoryRequest *q = orlop__usage_history_request__unpack(NULL, len, body);
    if (q) n->seconds = q->seconds;
    orlop__usage_history_request__free_unpacked(q, NULL);
}

static void note_pull(struct fake_node *n, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, 1 << 20);
    const Orlop__ImagePullRequest *m =
        arena_unpack(&a, &orlop__image_pull_request__descriptor, body, len);
    if (m) n->image_bytes = m->image_bytes;
    arena_fini(&a);
}

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct fake_node *n = ctx;
    Orlop__ImageInfo image = ORLOP__IMAGE_INFO__INIT;
    const Orlop__Empty done = ORLOP__EMPTY__INIT;
    n->asked++;
    if (method == ORLOP__METHOD__IMAGE_PULL) note_pull(n, body, len);
    if (method == ORLOP__METHOD__USAGE_HISTORY) note_history(n, body, len);
    if (n->mute) {
        bus_stream_accept(s, &ignored, NULL);
        return;
    }
    bool (*says)(struct bus_stream *, uint32_t) = n->says;
    if (says && says(s, method)) return;
    if (len && memmem(body, len, "hunter2", 7)) n->passwords++;
    image.digest = n->digest;
    if (method == ORLOP__METHOD__REGISTRY_LOGIN)
        bus_respond_pb(s, &done.base);
    else if (n->digest)
        bus_respond_pb(s, &image.base);
    else
        bus_fail(s, -ENOENT, "there is no such image");
}

static void on_bus_closed(void *ctx) {
    struct fake_node *n = ctx;
    uv_close((uv_handle_t *) &n->beat, NULL);
    uv_close((uv_handle_t *) &n->stop, NULL);
}

static void on_stop(uv_async_t *a) {
    struct fake_node *n = a->data;
    bus_close(n->bus, on_bus_closed, n);
}

static void run(void *ctx) {
    struct fake_node *n = ctx;
    uv_run(&n->loop, UV_RUN_DEFAULT);
    uv_loop_close(&n->loop);
}

void node_start(struct fake_node *n) {
    static const struct bus_conn_ops ops = {.up = on_up, .request = on_request};
    struct bus_conn *c;
    assert_int_equal(uv_loop_init(&n->loop), 0);
    n->stop.data = n->beat.data = n;
    assert_int_equal(uv_async_init(&n->loop, &n->stop, on_stop), 0);
    assert_int_equal(uv_timer_init(&n->loop, &n->beat), 0);
    assert_int_equal(uv_timer_start(&n->beat, say_beat, BEAT_MS, BEAT_MS), 0);
    assert_int_equal(bus_new(&n->loop, &n->bus), 0);
    if (n->id) assert_int_equal(bus_set_identity(n->bus, n->id, NULL), 0);
    assert_int_equal(bus_dial(n->bus, n->url, &ops, n, &c, NULL), 0);
    assert_int_equal(uv_thread_create(&n->thread, run, n), 0);
}

void node_stop(struct fake_node *n) {
    uv_async_send(&n->stop);
    uv_thread_join(&n->thread);
    identity_free(n->id);
}
