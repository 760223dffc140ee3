// SPDX-License-Identifier: Apache-2.0
#include "import.h"

#include <errno.h>
#include <sys/random.h>

#include "file.h"
#include "proto/base/buf.h"
#include "proto/model/write_outcome.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/session/agents.h"
#include "snap_gc.h"

enum { IMPORT_PIECE = 256 << 10 };

struct snap_import {
    struct operation op;
    struct snapshots *x;
    const Orlop__SnapImportRequest *request; /* until the transfer has started */
    Orlop__EntrySnapAdd entry;
    char key[TENANT_FULL_MAX];
    const char *node;
    struct bus_stream *pack; /* stream to the receiving node; NULL: closed */
    struct buf waiting;
    bool foreign, ended;
};

static struct snap_import *import_of(struct operation *op) {
    return container_of(op, struct snap_import, op);
}

bool import_respond_with_snapshot(struct sched *s, struct bus_stream *stream, const char *key,
                                  uint64_t id) {
    const Orlop__Snap *m = snaps_find(&s->state, key);
    if (!m || m->id != id) return false;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__SnapInfo *info = snap_info(&a, &s->state, m, true);
    if (info)
        bus_respond_pb(stream, &info->base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    return true;
}

static int check_import(const struct snap_import *m, struct err *why) {
    const struct state *s = &m->x->sched->state;
    int r = snaps_check(m->entry.snap, why);
    if (r == 0 && snaps_find(s, m->key))
        r = err_say(why, -EEXIST, "snapshot %s already exists; choose another name with --name",
                    m->entry.snap->name);
    return r < 0 ? r : snaps_quota_check(s, &m->entry, NULL, why);
}

static void finish_import(struct operation *op) {
    static const struct bus_stream_ops none = {0};
    struct snap_import *m = import_of(op);
    buf_fini(&m->waiting);
    if (m->request) return;
    if (m->pack) {
        bus_stream_accept(m->pack, &none, NULL);
        bus_cancel(m->pack);
    }
    snap_gc_release(m->x, m->node, m->key, true); /* even a successful import may omit parts */
    if (op->client &&
        import_respond_with_snapshot(op->sched, op->client, m->key, m->entry.snap->id))
        op->err.code = 0;
}

/* Gives the reason in case the entry was rejected. finish_import drops it if the snapshot exists. */
static int after_import_proposed(struct operation *op) {
    int r = check_import(import_of(op), &op->err);
    return r < 0 ? r : err_say(&op->err, -EAGAIN, WRITE_OUTCOME_TEXT);
}

static int propose_import_entry(struct operation *op) {
    struct snap_import *m = import_of(op);
    int r = check_import(m, &op->err);
    return r < 0 ? r
                 : op_propose(op, ORLOP__ENTRY__WHAT_SNAP_ADD, &m->entry, after_import_proposed);
}

static void on_node_stream_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct snap_import *m = ctx;
    m->pack = NULL;
    if (m->op.client) bus_consumed(m->op.client, m->waiting.len);
    op_resume(&m->op, err);
}

static void forward_buffered(void *ctx, struct bus_stream *) {
    struct snap_import *m = ctx;
    size_t sent = 0;
    while (m->pack && sent < m->waiting.len) {
        size_t n = m->waiting.len - sent < IMPORT_PIECE ? m->waiting.len - sent : IMPORT_PIECE;
        int r = bus_send(m->pack, m->waiting.data + sent, n);
        if (r == -ENOMEM) bus_fail(m->pack, r, "out of memory");
        if (r < 0) break;
        sent += n;
    }
    buf_consume(&m->waiting, sent);
    if (m->op.client && sent) bus_consumed(m->op.client, sent);
    if (m->pack && m->ended && !m->waiting.len) bus_end(m->pack);
}

static void on_import_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct snap_import *m = ctx;
    if (!m->pack || !len) return;
    if (buf_add(&m->waiting, body, len) < 0) {
        bus_fail(m->pack, -ENOMEM, "out of memory");
        return;
    }
    bus_stream_hold(stream);
    forward_buffered(m, stream);
}

static void on_import_end(void *ctx, struct bus_stream *stream) {
    ((struct snap_import *) ctx)->ended = true;
    forward_buffered(ctx, stream);
}

static int start_node_receive(struct snap_import *m, const Orlop__SnapFileContent *c,
                              struct err *why) {
    static const struct bus_stream_ops ops = {.writable = forward_buffered,
                                              .closed = on_node_stream_closed};
    Orlop__PackOrder o = ORLOP__PACK_ORDER__INIT;
    struct bus_conn *conn = agents_conn(m->x->sched->agents, m->node);
    o.kind = ORLOP__PACK_ORDER__KIND__RECEIVE;
    o.app = m->entry.snap->app;
    o.key = c->key;
    o.most_bytes = arena_alloc(&m->op.arena, (c->snap->n_parts + 1) * sizeof *o.most_bytes);
    for (size_t i = 0; i < c->snap->n_parts; i++) {
        PB_LIST_ADD(&m->op.arena, &o, trees, c->snap->parts[i]->tree);
        if (o.most_bytes) o.most_bytes[o.n_most_bytes++] = c->snap->parts[i]->bytes;
        uint64_t listing = c->snap->parts[i]->listing_bytes;
        if (!listing) listing = UINT64_MAX; /* size not reported */
        if (listing > o.most_listing_bytes) o.most_listing_bytes = listing;
    }
    if (conn && !m->op.arena.exhausted &&
        bus_request_pb(conn, ORLOP__PACK_METHOD__NODE_PACK, &o.base, &ops, m, &m->pack) == 0)
        return 0;
    m->pack = NULL;
    if (!conn)
        return err_say(why, -EHOSTDOWN,
                       "node %s is not connected; retry when it is back, or when `orlop node ls` "
                       "shows it as down",
                       m->node);
    return err_say(why, -EHOSTDOWN, "cannot send a request to node %s now", m->node);
}

static int begin_import(struct operation *op) {
    struct snap_import *m = import_of(op);
    const Orlop__SnapImportRequest *q = m->request;
    struct err *why = &op->err;
    struct sched *s = m->x->sched;
    const Orlop__SnapFileContent *c = NULL;
    int r = snap_file_open_header(&m->op.arena, &s->state, s->seal, m->foreign, q->head, &c, why);
    if (r == 0)
        r = snap_file_build_import_entry(&m->op.arena, &s->state, q, c, &m->entry, &m->node, why);
    if (r < 0) return r;
    Orlop__Snap *row = m->entry.snap;
    tenant_beside(row->app, row->name, m->key);
    if (getrandom(&row->id, sizeof row->id, 0) < 0) return err_set(why, -errno, "snapshot");
    r = check_import(m, why);
    if (r == 0) r = snap_gc_admit_operation(m->x, m->node, row->app, why);
    if (r == 0) r = start_node_receive(m, c, why);
    if (r < 0) return r;
    snap_gc_hold(m->x, m->node, m->key);
    m->request = NULL;
    return op_await(op, propose_import_entry);
}

void import_snapshot(struct snapshots *x, struct bus_stream *stream,
                     const Orlop__SnapImportRequest *q, bool foreign) {
    static const struct bus_stream_ops ops = {
        .data = on_import_data, .end = on_import_end, .closed = op_client_closed};
    static const struct op_kind kind = {.size = sizeof(struct snap_import),
                                        .arena_bytes = PB_LIST_BUDGET_BYTES,
                                        .finish = finish_import};
    struct snap_import *m = op_new(x->sched, &kind, stream);
    m->x = x;
    m->request = q;
    m->foreign = foreign;
    orlop__entry_snap_add__init(&m->entry);
    buf_init(&m->waiting, BUS_WINDOW + BUS_FRAME_MAX);
    bus_stream_accept(stream, &ops, m);
    op_run(&m->op, begin_import);
}
