// SPDX-License-Identifier: Apache-2.0
#include "session_rig.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/core/events.h"
#include "scheduler/core/feature.h"
#include "scheduler/session/agents.h"
#include "scheduler/session/dispatch.h"
#include "scheduler/session/session.h"
#include "scheduler/state/apply/apply.h"

struct session_rig f;

struct bus_conn *bus_stream_conn(struct bus_stream *s) {
    return &s->conn;
}
struct bus_peer bus_conn_peer(const struct bus_conn *c) {
    return c->peer;
}
void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    s->ops = ops;
    s->ctx = ctx;
}
void bus_stream_urgent(struct bus_stream *) {
}
int bus_send(struct bus_stream *s, const void *body, size_t len) {
    if (s->full) return -EAGAIN;
    if (!len) { /* as view_build below makes them */
        s->sets++;
        s->conn.queued += f.set_bytes;
        return 0;
    }
    Orlop__AgentDown *m = orlop__agent_down__unpack(NULL, len, body);
    if (m->what_case == ORLOP__AGENT_DOWN__WHAT_ANSWER) {
        s->answers++;
        s->sets_at_answer = s->sets;
        s->last_idx = m->answer->last_idx;
    }
    s->members += m->what_case == ORLOP__AGENT_DOWN__WHAT_MEMBERS;
    orlop__agent_down__free_unpacked(m, NULL);
    return 0;
}
int bus_request_pb(struct bus_conn *, uint32_t, const ProtobufCMessage *,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    f.asked = (struct bus_stream){.ops = ops, .ctx = ctx};
    *ret = &f.asked;
    return 0;
}
void bus_cancel(struct bus_stream *s) {
    s->failed = -ECANCELED;
}
size_t bus_conn_queued(const struct bus_conn *c) {
    return c->queued;
}
void bus_end(struct bus_stream *) {
}
void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) fmt;
    s->failed = code;
}
int sched_propose(struct sched *, Orlop__Entry *const *entries, size_t n, sched_cb cb, void *ctx) {
    for (size_t i = 0; i < n; i++) f.proposed[entries[i]->what_case]++;
    f.raised = cb;
    f.raised_ctx = ctx;
    return 0;
}
int sched_propose_one(struct sched *, Orlop__Entry__WhatCase what, void *body, sched_cb cb,
                      void *ctx) {
    f.proposed[what]++;
    if (f.applies) apply_one(what, body);
    if (what == ORLOP__ENTRY__WHAT_NODE_UP && f.takes_up) {
        f.up = cb;
        return 0;
    }
    if (what == ORLOP__ENTRY__WHAT_NODE_REGISTER && f.takes_register) {
        f.takes_register = false;
        f.registered = cb;
        f.registered_ctx = ctx;
        return 0;
    }
    if (what != ORLOP__ENTRY__WHAT_NODE_SYNC) return -EAGAIN;
    f.statuses = ((const Orlop__EntryNodeSync *) body)->n_tasks;
    f.synced = cb;
    f.synced_ctx = ctx;
    return 0;
}
int64_t sched_now_ms(struct sched *s) {
    return s->state.now_ms;
}
void events_note(struct events *, const struct change *c) {
    fail_msg("an event of kind %d", (int) c->kind);
}
void events_repeat(struct events *, const struct change *c) {
    assert_int_equal(c->kind, CHANGE_TENANT_LIMIT);
    f.events++;
}
void sched_acks_changed(struct sched *) {
}
void sched__wake_loop(struct sched *) {
}
int store_confirm_leadership(struct store *, void (*cb)(void *ctx, int status), void *ctx) {
    f.confirmed = cb;
    f.confirmed_ctx = ctx;
    return f.confirms ? 0 : -EAGAIN;
}
struct host_ip bus_conn_peer_ip(const struct bus_conn *) {
    return (struct host_ip){0};
}
enum view_news view_news(const struct state *, const struct node *n, uint64_t) {
    return n == f.own ? VIEW_NEWS_OWN : f.news;
}
int view_build(const struct view_request *, struct list *parts, bool *ret_any) {
    struct view_part *p = f.news ? mem_zalloc(sizeof *p) : NULL;
    if (p) list_add_tail(parts, &p->link);
    *ret_any = p != NULL;
    return 0;
}
void view_shared_fini(struct view_shared *) {
}
void view_free_parts(struct list *parts) {
    list_each_safe (it, parts) mem_free(list_entry(it, struct view_part, link));
}

int setup(void **) {
    memset(&f, 0, sizeof f);
    state_init(&f.sched.state);
    orlop__inventory__init(&f.says);
    f.says.rules = STATE_VERSION_NEWEST;
    f.sched.loop = &f.loop;
    assert_int_equal(uv_loop_init(&f.loop), 0);
    return agents_new(&f.sched, &f.agents);
}

int teardown(void **) {
    agents_close(f.agents);
    (void) uv_run(&f.loop, UV_RUN_NOWAIT);
    agents_free(f.agents);
    state_fini(&f.sched.state);
    return uv_loop_close(&f.loop);
}

void apply_one(Orlop__Entry__WhatCase what, void *body) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list[] = {&e};
    struct err result = {0};
    e.what_case = what;
    e.leader_start = body;
    b.entries = list;
    b.n_entries = 1;
    assert_int_equal(apply_batch(&f.sched.state, f.sched.state.applied_idx + 1, &b, &result), 0);
    if (result.code) fail_msg("%s", result.text);
}

void hello(struct bus_stream *s, const char *node, Orlop__Version *acked) {
    static uint8_t store[16] = {1};
    Orlop__Hello h = ORLOP__HELLO__INIT;
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    size_t len;
    h.node = node;
    h.store = (ProtobufCBinaryData){sizeof store, store};
    h.boot = 1;
    h.inventory = &f.says;
    h.acked = acked;
    m.what_case = ORLOP__AGENT_UP__WHAT_HELLO;
    m.hello = &h;
    auto_free uint8_t *data = pb_pack(&m.base, &len);
    session_new(f.agents, s, session_dispatch);
    s->ops->data(s->ctx, s, data, len);
}

void close_stream(struct bus_stream *s) {
    static const struct err gone = {.code = -ECONNRESET, .text = "gone"};
    s->ops->closed(s->ctx, s, &gone);
}

void sync_node(const char *node) {
    static uint8_t store[16] = {1};
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__EntryNodeRegister r = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__EntryNodeSync e = ORLOP__ENTRY_NODE_SYNC__INIT;
    inventory.rules = STATE_VERSION_NEWEST;
    r.node = e.node = node;
    r.store = (ProtobufCBinaryData){sizeof store, store};
    r.inventory = &inventory;
    r.boot = 1;
    apply_one(ORLOP__ENTRY__WHAT_NODE_REGISTER, &r);
    apply_one(ORLOP__ENTRY__WHAT_NODE_SYNC, &e);
}

void say(struct bus_stream *s, Orlop__AgentUp__WhatCase what, void *body) {
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    size_t len;
    m.inc = f.sched.state.inc;
    m.session = ((struct session *) s->ctx)->number;
    m.what_case = what;
    m.hello = body; /* all members of the union are pointers to messages */
    auto_free uint8_t *data = pb_pack(&m.base, &len);
    s->ops->data(s->ctx, s, data, len);
}

void begin_session_of(struct bus_stream *s, const char *node) {
    Orlop__TaskStatus other = ORLOP__TASK_STATUS__INIT, *list[] = {&other};
    Orlop__Report report = ORLOP__REPORT__INIT;
    if (!state_node(&f.sched.state, node)) sync_node(node);
    state_node(&f.sched.state, node)->up = f.sched.ready = true;
    state_node(&f.sched.state, node)->returning_idx = 0;
    *s = (struct bus_stream){0};
    hello(s, node, NULL);
    other.task = "1.2.3";
    other.state = ORLOP__TASK_STATE__RUNNING;
    report.tasks = list;
    report.n_tasks = 1;
    say(s, ORLOP__AGENT_UP__WHAT_REPORT, &report);
    assert_int_equal(s->failed, 0);
}

void sync_is_applied(void) {
    f.synced(f.synced_ctx, 0, f.sched.state.applied_idx);
    agents_push(f.agents, false);
}

const struct feature *const sched_features[SCHED_FEATURES_MAX + 1] = {NULL};
