// SPDX-License-Identifier: Apache-2.0
/* Access to a container's files for `orlop cp`, `export`, `commit` and `watch`. The request is forwarded to the
 * container's node. A container that has never run is first assigned one (TaskPlace). Until that node acknowledges,
 * the client's input is buffered, up to the stream's flow control window. */
#include <errno.h>
#include <string.h>

#include "handlers.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/core/task_report.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/plan/place.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"

enum { HELD_MAX = 16, HELD_BYTES_MAX = BUS_WINDOW + BUS_FRAME_MAX };

struct held {
    struct sched_waiter waiter;
    struct sched *sched;
    struct bus_stream *stream; /* NULL once closed or relayed */
    bool proposed;             /* a TaskPlace proposal is pending */
    bool told;                 /* the stream has failed and is about to close */
    struct arena arena;
    Orlop__CopyRequest *request;
    const char *payer; /* sched_payer */
    struct buf input;  /* length-prefixed messages */
};

static bool never_ran(const struct task *t) {
    return rule_final(t) && !rule_started(t);
}

/* --- waiting for the node's acknowledgement --------------------------------------------------- */

static void free_if_finished(struct held *h) {
    if (h->stream || h->proposed) return;
    buf_fini(&h->input);
    arena_fini(&h->arena);
    mem_free(h);
}

static void release_request(struct held *h) {
    sched_drop_waiter(&h->waiter);
    h->stream = NULL;
    free_if_finished(h);
}

static int send_buffered_input(const struct held *h, struct bus_stream *to) {
    int r = 0;
    for (size_t at = 0; at < h->input.len && !r;) {
        uint32_t len;
        memcpy(&len, h->input.data + at, sizeof len);
        r = bus_relay_first(to, h->input.data + at + sizeof len, len);
        at += sizeof len + len;
    }
    return r;
}

static void fail_request(struct held *h, int code, const char *why) {
    h->told = true;
    bus_fail(h->stream, code, "%s", why);
}

/* Sends the buffered input, then splices the client's stream to the node's. */
static void relay_to_node(struct held *h, const char *node) {
    static const struct bus_stream_ops nobody = {0};
    struct bus_conn *c = agents_conn(h->sched->agents, node);
    struct bus_stream *to = NULL;
    int r = c ? bus_request_pb(c, ORLOP__METHOD__COPY, &h->request->base, &nobody, NULL, &to)
              : -ENOTCONN;
    if (!r) r = send_buffered_input(h, to);
    if (r < 0) {
        if (to) bus_cancel(to);
        fail_request(h, r,
                     c ? "too many open requests to the node; retry"
                       : "the container's node is not connected");
        return;
    }
    struct bus_stream *from = h->stream;
    release_request(h);
    bus_stream_accept(from, &nobody, NULL);
    bus_relay(from, to);
}

static void relay_if_ready(struct sched_waiter *w) {
    struct held *h = container_of(w, struct held, waiter);
    const struct task *t = state_task(&h->sched->state, h->request->task);
    if (h->proposed || h->told) return;
    if (!t)
        fail_request(h, -ENOENT, "the container was removed");
    else if (!t->node)
        fail_request(h, -EBUSY, "the container is no longer assigned to a node; retry");
    else if (!agents_conn(h->sched->agents, t->node->name) ||
             agents_info_of(h->sched->agents, t->node->name).acked_idx >= t->ver)
        relay_to_node(h, t->node->name);
}

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct held *h = ctx;
    uint32_t prefix = (uint32_t) len;
    int r = buf_add(&h->input, &prefix, sizeof prefix);
    if (r == 0) r = buf_add(&h->input, body, len);
    if (r < 0 && !h->told) fail_request(h, r, "out of memory");
    if (r == 0) bus_stream_hold(s);
}

static void on_end(void *ctx, struct bus_stream *s) { /* the relay forwards the end later */
    (void) ctx;
    (void) s;
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    (void) err;
    release_request(ctx);
}

/* --- placement -------------------------------------------------------------------------------- */

/* Prefers the client's own node, because locally built images are there. */
static int choose_node(const struct state *s, const struct task *t, const struct node *own,
                       const struct node **ret, struct err *why) {
    struct place p = {.s = s, .svc = t->service, .spec = t->spec, .def = t->def, .slot = t->slot};
    int r = rule_joined_node(t, &p.only, why);
    if (r < 0) return r;
    if (spec_is_global(t->def)) p.only = state_node_numbered(s, t->slot);
    struct place here = p;
    here.only = own;
    if (own && !p.only && place_pick(&here, ret, NULL) == 0) return 0;
    return place_pick(&p, ret, why);
}

static void on_placed(void *ctx, int status, uint64_t) {
    struct held *h = ctx;
    h->proposed = false;
    if (!h->stream)
        free_if_finished(h);
    else if (status < 0)
        fail_request(h, status, "the scheduler cannot accept changes now; nothing was changed");
    else
        relay_if_ready(&h->waiter);
}

static int propose_placement(struct held *h, const struct task *t, const struct node *own,
                             struct err *why) {
    const struct node *n;
    int r = choose_node(&h->sched->state, t, own, &n, why);
    if (!r) r = state_policy.check_place(t, n, why);
    if (r < 0) return r;
    Orlop__EntryTaskPlace e = ORLOP__ENTRY_TASK_PLACE__INIT;
    e.task = t->id;
    e.node = n->name;
    r = sched_propose_one(h->sched, ORLOP__ENTRY__WHAT_TASK_PLACE, &e, on_placed, h);
    h->proposed = r == 0;
    return r < 0 ? err_say(why, r, "the scheduler cannot accept changes now; nothing was changed")
                 : 0;
}

/* A lagging node keeps requests waiting, so one tenant may use at most half of the slots. */
static bool may_defer_another_request(const struct sched *s, const char *app) {
    size_t own = 0, tenants = 0, all = 0;
    list_each_entry (struct sched_waiter, w, &s->waiting, link) {
        if (w->turn != relay_if_ready) continue;
        const char *other = container_of(w, struct held, waiter)->payer;
        all++;
        tenants += tenant_of(other).set;
        own += tenant_same(app, other);
    }
    return all < HELD_MAX &&
           (!tenant_of(app).set || (own < HELD_MAX / 2 && tenants < shares_all(HELD_MAX)));
}

static void defer_request(struct sched *s, struct bus_stream *stream, const struct task *t,
                          const Orlop__CopyRequest *req) {
    static const struct bus_stream_ops ops = {.data = on_data, .end = on_end, .closed = on_closed};
    const char *own = forward_local_node(s, stream);
    struct held *h =
        may_defer_another_request(s, sched_payer(s, req->app)) ? mem_zalloc(sizeof *h) : NULL;
    if (h) arena_init(&h->arena, API_BUDGET_BYTES);
    if (h) h->request = arena_copy(&h->arena, &req->base);
    if (!h || !h->request) {
        bus_fail(stream, -EBUSY, "too many copies into containers that have never run");
        if (h) free_if_finished(h);
        return;
    }
    h->sched = s;
    h->stream = stream;
    h->payer = sched_payer(s, h->request->app);
    h->waiter.turn = relay_if_ready;
    buf_init(&h->input, HELD_BYTES_MAX);
    sched_add_waiter(s, &h->waiter);
    bus_stream_accept(stream, &ops, h);
    struct err why = {0};
    int r = t->node ? 0 : propose_placement(h, t, own ? state_node(&s->state, own) : NULL, &why);
    if (r < 0) fail_request(h, r, why.text);
    relay_if_ready(&h->waiter);
}

/* --- container lookup ------------------------------------------------------------------------- */

/* Falls back to an exited container, which still has its files. */
static const struct task *running_or_newest_task(const struct state *s, const struct service *svc,
                                                 uint32_t slot) {
    const struct task *t = task_report_find_running_task(svc, slot);
    return t ? t : rule_newest(s, svc, slot ? slot : 1);
}

void api__copy_container_files(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req) {
    Orlop__CopyRequest out = *(const Orlop__CopyRequest *) (const void *) req;
    const struct state *state = &s->state;
    const char *name = *out.task ? out.task : out.service;
    const struct service *svc = *out.task ? NULL : state_service(state, out.app, name);
    const struct task *t = svc ? running_or_newest_task(state, svc, out.slot)
                               : api__find_container_task(state, out.app, name);
    struct err err = {0};
    if (!t && !svc)
        names_not_found_error(state, out.app, name, &err);
    else if (!t || (!t->node && !never_ran(t)))
        err_say(&err, -ENOENT, "%s has no files yet: it has never run", name);
    if (err.code) {
        bus_fail(stream, err.code, "%s", err.text);
        return;
    }
    out.task = t->id;
    if (never_ran(t))
        defer_request(s, stream, t, &out);
    else
        forward_to_node(s, stream, t->node->name, ORLOP__METHOD__COPY, &out.base);
}
