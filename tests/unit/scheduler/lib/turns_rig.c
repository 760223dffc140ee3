// SPDX-License-Identifier: Apache-2.0
#include "turns_rig.h"

#include <errno.h>
#include <string.h>

#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/loop.h"
#include "scheduler/raft/store.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/persist/state_codec.h"

uv_loop_t loop;
struct sched sched;

void start(struct fixture *f, uint32_t acmes_replicas) {
    static const struct paths paths;
    const char *const tenants[] = {"acme", "globex", ""};
    uint8_t *bytes;
    size_t len;
    for (size_t i = 0; i < array_len(tenants); i++) {
        struct shop s;
        if (*tenants[i]) assert_int_equal(tenancy_set(f, tenancy_tenant(tenants[i]), true).code, 0);
        tenancy_shop_init(&s, tenants[i]);
        if (!i) s.web.replicas = acmes_replicas;
        assert_int_equal(tenancy_up(f, &s).code, 0);
    }
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(sched_init(&sched, &loop, &paths, NULL), 0);
    assert_int_equal(state_encode(&f->state, &bytes, &len), 0);
    assert_int_equal(sched_store_ops.restore(&sched, f->state.applied_idx, bytes, len), 0);
    mem_free(bytes);
    sched.ready = true;
}

int teardown(void **state) {
    sched_close(&sched);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    sched_fini(&sched);
    assert_int_equal(uv_loop_close(&loop), 0);
    return tenancy_teardown(state);
}

void apply_one(Orlop__Entry__WhatCase what, void *body) {
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list = &e;
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    size_t len;
    e.what_case = what;
    e.app_restart = body; /* all members of the union are pointers to messages */
    b.entries = &list;
    b.n_entries = 1;
    auto_free uint8_t *data = pb_pack(&b.base, &len);
    sched_store_ops.apply(&sched, sched.state.applied_idx + 1, data, len);
}

struct seen seen;

struct bus_stream *const client = (void *) &seen;

void __wrap_bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx);
int __wrap_bus_send(struct bus_stream *s, const void *body, size_t len);
void __wrap_bus_end(struct bus_stream *s);
void __wrap_bus_respond_pb(struct bus_stream *s, const ProtobufCMessage *m);
bool __wrap_rule_current(const struct task *t);
bool __real_rule_current(const struct task *t);
typeof(bus_fail) __wrap_bus_fail;
typeof(forward_local_node) __wrap_forward_local_node;
typeof(sched_propose) __wrap_sched_propose;
typeof(store_when_drained) __wrap_store_when_drained;
typeof(clock_gettime) __real_clock_gettime, __wrap_clock_gettime;
typeof(strcmp) __real_strcmp, __wrap_strcmp;

void __wrap_bus_stream_accept(struct bus_stream *, const struct bus_stream_ops *ops, void *ctx) {
    seen.ops = ops;
    seen.ctx = ctx;
}

int __wrap_bus_send(struct bus_stream *, const void *, size_t) {
    return 0;
}

void __wrap_bus_end(struct bus_stream *) {
    seen.answers++;
}

void __wrap_bus_respond_pb(struct bus_stream *s, const ProtobufCMessage *) {
    __wrap_bus_end(s);
}

void __wrap_bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) s, (void) fmt;
    seen.code = code;
}

const char *__wrap_forward_local_node(const struct sched *, struct bus_stream *) {
    return NULL;
}

int __wrap_sched_propose(struct sched *, Orlop__Entry *const *entries, size_t, sched_cb cb,
                         void *ctx) {
    apply_one(entries[0]->what_case, entries[0]->app_apply);
    seen.applied = cb;
    seen.ctx = ctx;
    return 0;
}

void __wrap_store_when_drained(struct store *, store_drained_cb cb, void *ctx) {
    cb(ctx, sched.state.applied_idx + 1);
}

int __wrap_clock_gettime(clockid_t id, struct timespec *ret) {
    int r = __real_clock_gettime(id, ret);
    if (id == CLOCK_THREAD_CPUTIME_ID) ret->tv_sec += seen.spent_s;
    return r;
}

int __wrap_strcmp(const char *a, const char *b) {
    seen.compared++;
    return __real_strcmp(a, b);
}

bool __wrap_rule_current(const struct task *t) {
    seen.looks++;
    return __real_rule_current(t);
}

size_t *logs_asked; /* NULL: no node is connected */

typeof(agents_conn) __wrap_agents_conn;
typeof(bus_request_pb) __wrap_bus_request_pb;

struct bus_conn *__wrap_agents_conn(const struct agents *, const char *) {
    return (void *) logs_asked;
}

int __wrap_bus_request_pb(struct bus_conn *, uint32_t method, const ProtobufCMessage *m,
                          const struct bus_stream_ops *, void *, struct bus_stream **) {
    assert_int_equal(method, ORLOP__METHOD__LOGS);
    *logs_asked += ((const Orlop__LogsRequest *) (const void *) m)->n_tasks;
    return -ENOENT;
}

void close_client(void) {
    if (seen.ops) seen.ops->closed(seen.ctx, client, &(struct err){0});
}
