// SPDX-License-Identifier: Apache-2.0
#include "gather.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/session/agents.h"

enum { GATHER_LOOK_MS = 250, GATHER_ANSWER_BYTES = 32 << 20 };

struct gather_slot {
    struct gathering *of;
    struct bus_stream *stream; /* NULL: free */
    const char *node;          /* NULL: it has been heard */
    int64_t since_ms;
};

struct gathering {
    struct gather g;
    const struct gather_ops *ops;
    struct fair_share share;
    uv_timer_t timer;
    int64_t began_ms;
    uint32_t method;
    const ProtobufCMessage *req;
    const ProtobufCMessageDescriptor *answer;
    struct strv nodes;
    size_t next, open;
    bool complete, onlooker;
    struct gather_slot slots[GATHER_AT_ONCE];
};

static const struct bus_stream_ops nobody_listens = {0};

/* What the gatherings of all that are like OF keep: of its tenant, and of all tenants or of none. An onlooker stops
 * early enough that its last one leaves room for an administrator's. */
static bool has_bytes(const struct sched *s, const char *of, bool onlooker) {
    size_t own = 0, group = 0, most = onlooker ? GATHERINGS_BYTES / 4 : GATHERINGS_BYTES / 2;
    list_each (it, &s->gatherings) {
        const struct gathering *x = list_entry(it, struct gathering, share.node);
        if (tenant_same(x->share.app, of)) own += x->g.arena.used;
        if (!tenant_len(x->share.app) == !tenant_len(of)) group += x->g.arena.used;
    }
    return group < most && (!tenant_len(of) || own < shares_one(GATHERINGS_BYTES));
}

static void on_gathering_closed(uv_handle_t *h) {
    struct gathering *x = h->data;
    if (x->ops->fini && x->g.ctx) x->ops->fini(&x->g);
    strv_fini(&x->nodes);
    arena_fini(&x->g.arena);
    mem_free(x);
}

static void cancel_slot(struct gather_slot *slot) {
    bus_stream_accept(slot->stream, &nobody_listens, NULL);
    bus_cancel(steal_ptr(&slot->stream));
    slot->of->open--;
}

static void on_client_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct gathering *x = ctx;
    (void) stream;
    (void) err;
    for (size_t i = 0; i < GATHER_AT_ONCE; i++)
        if (x->slots[i].stream) cancel_slot(&x->slots[i]);
    fair_share_release(&x->share);
    uv_close((uv_handle_t *) &x->timer, on_gathering_closed);
}

static void on_client_writable(void *ctx, struct bus_stream *stream) {
    struct gathering *x = ctx;
    struct cpu_budget_work work;
    (void) stream;
    cpu_budget_begin(&work, x->share.app);
    x->ops->answer(&x->g);
    cpu_budget_end(x->g.sched, &work, CPU_BUDGET_REQUESTS);
}

static void on_client_slow(uv_timer_t *t) {
    bus_fail(((struct gathering *) t->data)->g.client, -ETIMEDOUT,
             "the client is reading the response too slowly");
}

static void complete(struct gathering *x) {
    x->complete = true;
    ensure(uv_timer_start(&x->timer, on_client_slow, GATHER_READ_MS, 0) == 0);
    if (x->g.arena.over)
        bus_fail(x->g.client, -E2BIG, "the response is too large; query one node at a time");
    else if (x->g.arena.exhausted)
        bus_fail(x->g.client, -EAGAIN, "out of memory for the response; retry");
    else
        on_client_writable(x, NULL);
}

static void tell_heard(struct gather_slot *slot, const void *m) {
    struct gathering *x = slot->of;
    const char *node = steal_ptr(&slot->node);
    if (node && !x->g.arena.exhausted) x->ops->heard(&x->g, node, m);
}

static void on_node_answer(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct gather_slot *slot = ctx;
    struct gathering *x = slot->of;
    struct cpu_budget_work work;
    struct arena a;
    (void) stream;
    if (!slot->node) return;
    if (!has_bytes(x->g.sched, x->share.app, x->onlooker)) x->g.arena.exhausted = true;
    cpu_budget_begin(&work, x->share.app);
    arena_init(&a, GATHER_ANSWER_BYTES);
    tell_heard(slot, arena_unpack(&a, x->answer, body, len));
    arena_fini(&a);
    cpu_budget_end(x->g.sched, &work, CPU_BUDGET_REQUESTS);
}

static void ask_more(struct gathering *x);

static void on_node_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct gather_slot *slot = ctx;
    (void) stream;
    (void) err;
    slot->stream = NULL;
    slot->of->open--;
    tell_heard(slot, NULL);
    ask_more(slot->of);
}

static void ask_node(struct gathering *x, struct gather_slot *slot, int64_t now_ms) {
    static const struct bus_stream_ops ops = {.data = on_node_answer, .closed = on_node_closed};
    *slot = (struct gather_slot){.of = x, .node = x->nodes.v[x->next++], .since_ms = now_ms};
    struct bus_conn *c = agents_conn(x->g.sched->agents, slot->node);
    bool in_time = now_ms - x->began_ms < GATHER_ALL_MS && !x->g.arena.exhausted;
    if (c && in_time && bus_request_pb(c, x->method, x->req, &ops, slot, &slot->stream) == 0)
        x->open++;
    else
        tell_heard(slot, NULL);
}

static void ask_more(struct gathering *x) {
    int64_t now_ms = clock_mono_ms();
    for (size_t i = 0; i < GATHER_AT_ONCE; i++)
        while (!x->slots[i].stream && x->next < x->nodes.n) ask_node(x, &x->slots[i], now_ms);
    if (!x->open && !x->complete) complete(x);
}

static void look_for_late(uv_timer_t *t) {
    struct gathering *x = t->data;
    int64_t now_ms = clock_mono_ms();
    for (struct gather_slot *slot = x->slots; slot < x->slots + GATHER_AT_ONCE; slot++) {
        bool late =
            now_ms - slot->since_ms >= GATHER_NODE_MS || now_ms - x->began_ms >= GATHER_ALL_MS;
        if (!slot->stream || !late) continue;
        cancel_slot(slot);
        tell_heard(slot, NULL);
    }
    ask_more(x);
}

struct gather *gather_open(struct sched *s, struct bus_stream *stream, const char *of,
                           const struct gather_ops *ops) {
    static const struct bus_stream_ops client = {.writable = on_client_writable,
                                                 .closed = on_client_closed};
    of = sched_payer(s, of);
    if (!fair_share_is_free(&s->gatherings, of, GATHERINGS_MAX / 2, shares_one(GATHERINGS_MAX)) ||
        !has_bytes(s, of, s->for_onlooker)) {
        bus_fail(stream, -EAGAIN, "too many concurrent metrics requests; retry");
        return NULL;
    }
    struct gathering *x = mem_zalloc(sizeof *x);
    if (x) {
        x->g = (struct gather){.sched = s, .client = stream};
        x->ops = ops;
        x->onlooker = s->for_onlooker;
        arena_init(&x->g.arena, GATHER_BYTES);
        fair_share_take(&s->gatherings, &x->share, of);
        ensure(uv_timer_init(s->loop, &x->timer) == 0);
        x->timer.data = x;
        bus_stream_accept(stream, &client, x);
        if ((x->g.ctx = arena_alloc(&x->g.arena, ops->size))) return &x->g;
    }
    bus_fail(stream, -ENOMEM, "out of memory");
    return NULL;
}

void gather_add(struct gather *g, const char *node) {
    if (strv_add(&container_of(g, struct gathering, g)->nodes, node) < 0) g->arena.exhausted = true;
}

void gather_send(struct gather *g, uint32_t method, const ProtobufCMessage *req,
                 const ProtobufCMessageDescriptor *answer) {
    struct gathering *x = container_of(g, struct gathering, g);
    x->method = method;
    x->req = req;
    x->answer = answer;
    x->began_ms = clock_mono_ms();
    ensure(uv_timer_start(&x->timer, look_for_late, GATHER_LOOK_MS, GATHER_LOOK_MS) == 0);
    ask_more(x);
}
