// SPDX-License-Identifier: Apache-2.0
#include "gather.h"

#include <errno.h>

#include "node_call.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/cpu_budget.h"

enum { GATHER_ANSWER_BYTES = 32 << 20 };

struct gathering {
    struct gather g;
    const struct gather_ops *ops;
    struct fair_share share;
    struct timer read_timeout;
    int64_t deadline_ms;
    uint32_t method;
    const ProtobufCMessage *req;
    const ProtobufCMessageDescriptor *answer;
    struct strv nodes;
    size_t next;
    bool viewer;
    struct node_call *calls[GATHER_AT_ONCE];
};

/* Whether OWNER's gathers may use more memory. All tenants share one half of it. Viewers stop early
 * enough to leave room for an administrator. */
static bool has_memory_budget(const struct sched *s, struct tenant_id owner, bool viewer) {
    size_t own = 0, group = 0, most = viewer ? GATHERINGS_BYTES / 4 : GATHERINGS_BYTES / 2;
    list_each_entry (const struct gathering, x, &s->gatherings, share.node) {
        if (tenant_eq(&x->share.owner, &owner)) own += x->g.arena.used;
        if (x->share.owner.set == owner.set) group += x->g.arena.used;
    }
    return group < most && (!owner.set || own < shares_one(GATHERINGS_BYTES));
}

static void on_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct gathering *x = ctx;
    (void) err;
    node_calls_cancel(x->calls, GATHER_AT_ONCE);
    timer_stop(&x->read_timeout);
    fair_share_release(&x->share);
    if (x->ops->fini && x->g.ctx) x->ops->fini(&x->g);
    strv_fini(&x->nodes);
    arena_fini(&x->g.arena);
    mem_free(x);
}

static void on_client_writable(void *ctx, struct bus_stream *) {
    struct gathering *x = ctx;
    struct cpu_budget_work work;
    cpu_budget_begin(&work, x->share.app);
    x->ops->answer(&x->g);
    cpu_budget_end(x->g.sched, &work, CPU_BUDGET_REQUESTS);
}

static void on_client_slow(void *client) {
    bus_fail(client, -ETIMEDOUT, "the client is reading the response too slowly");
}

static void finish_gather(struct gathering *x) {
    timer_start(&x->read_timeout, x->g.sched->loop, GATHER_READ_MS, on_client_slow, x->g.client);
    if (x->g.arena.over)
        bus_fail(x->g.client, -E2BIG, "the response is too large; query one node at a time");
    else if (x->g.arena.exhausted)
        bus_fail(x->g.client, -EAGAIN, "out of memory for the response; retry");
    else
        on_client_writable(x, NULL);
}

static void deliver_node_response(struct gathering *x, const char *node, const void *m) {
    if (!x->g.arena.exhausted) x->ops->heard(&x->g, node, m);
}

static void on_metrics(void *ctx, struct node_call *call, const uint8_t *body, size_t len) {
    struct gathering *x = ctx;
    struct cpu_budget_work work;
    SCOPED_ARENA(a, GATHER_ANSWER_BYTES);
    if (!has_memory_budget(x->g.sched, x->share.owner, x->viewer)) x->g.arena.exhausted = true;
    cpu_budget_begin(&work, x->share.app);
    deliver_node_response(x, call->node, arena_unpack(&a, x->answer, body, len));
    cpu_budget_end(x->g.sched, &work, CPU_BUDGET_REQUESTS);
}

static node_calls_next call_next_node;

static void on_metrics_done(void *ctx, const struct node_call *call, const struct err *err) {
    struct gathering *x = ctx;
    (void) err;
    if (!call->responses) deliver_node_response(x, call->node, NULL);
    if (!node_calls_start_in_free_slots(x->calls, GATHER_AT_ONCE, call_next_node, x))
        finish_gather(x);
}

static bool call_next_node(void *ctx, struct node_call **handle) {
    static const struct node_call_ops ops = {.encoded = on_metrics, .done = on_metrics_done};
    struct gathering *x = ctx;
    struct sched *s = x->g.sched;
    if (x->next == x->nodes.n || x->g.arena.exhausted) return false;
    const char *node = x->nodes.v[x->next++];
    int64_t left_ms = x->deadline_ms - clock_mono_ms();
    if (left_ms > 0 && node_call_start(s, node, x->method, x->req, &ops, x, handle) == 0)
        node_call_set_timeout(s, *handle, left_ms < GATHER_NODE_MS ? left_ms : GATHER_NODE_MS);
    else
        deliver_node_response(x, node, NULL);
    return true;
}

struct gather *gather_open(struct sched *s, struct bus_stream *stream, const char *of,
                           const struct gather_ops *ops) {
    static const struct bus_stream_ops client = {.writable = on_client_writable,
                                                 .closed = on_client_closed};
    of = sched_payer(s, of);
    if (!fair_share_is_free(&s->gatherings, of, GATHERINGS_MAX / 2, shares_one(GATHERINGS_MAX)) ||
        !has_memory_budget(s, tenant_of(of), s->for_onlooker)) {
        bus_fail(stream, -EAGAIN, "too many concurrent metrics requests; retry");
        return NULL;
    }
    struct gathering *x = mem_zalloc(sizeof *x);
    if (x) {
        x->g = (struct gather){.sched = s, .client = stream};
        x->ops = ops;
        x->viewer = s->for_onlooker;
        arena_init(&x->g.arena, GATHER_BYTES);
        fair_share_take(&s->gatherings, &x->share, of);
        bus_stream_accept(stream, &client, x);
        if ((x->g.ctx = arena_alloc(&x->g.arena, ops->size))) return &x->g;
    }
    bus_fail(stream, -ENOMEM, "out of memory");
    return NULL;
}

void gather_add_node(struct gather *g, const char *node) {
    if (strv_add(&container_of(g, struct gathering, g)->nodes, node) < 0) g->arena.exhausted = true;
}

void gather_send(struct gather *g, uint32_t method, const ProtobufCMessage *req,
                 const ProtobufCMessageDescriptor *answer) {
    struct gathering *x = container_of(g, struct gathering, g);
    x->method = method;
    x->req = req;
    x->answer = answer;
    x->deadline_ms = clock_mono_ms() + GATHER_ALL_MS;
    if (!node_calls_start_in_free_slots(x->calls, GATHER_AT_ONCE, call_next_node, x))
        finish_gather(x);
}
