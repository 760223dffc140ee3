// SPDX-License-Identifier: Apache-2.0
#include "import.h"

#include <errno.h>
#include <sys/random.h>

#include "file.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/model/write_outcome.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/session/agents.h"
#include "snap_gc.h"

enum { IMPORT_PIECE = 256 << 10 };

struct snap_import {
    struct snapshots *x;
    struct arena arena;
    Orlop__EntrySnapAdd entry;
    char key[TENANT_FULL_MAX];
    char *node;
    uint64_t lead;                    /* another leader may have swept its trees */
    struct bus_stream *client, *pack; /* NULL: closed */
    struct buf waiting;
    bool ended, proposing;
};

bool import_answer(struct sched *s, struct bus_stream *stream, const char *key, uint64_t id) {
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

static void free_import(struct snap_import *m) {
    if (m->client || m->pack || m->proposing) return;
    buf_fini(&m->waiting);
    arena_fini(&m->arena);
    mem_free(m);
}

static int check_import(const struct snap_import *m, struct err *why) {
    const struct state *s = &m->x->sched->state;
    int r = snaps_check(m->entry.snap, why);
    if (r == 0 && snaps_find(s, m->key))
        r = err_say(why, -EEXIST, "snapshot %s already exists; choose another name with --name",
                    m->entry.snap->name);
    return r < 0 ? r : snaps_quota_check(s, &m->entry, NULL, why);
}

/* WHY counts unless the row is there. Parts may have been left out: there can be litter in any case. */
static void end_import(struct snap_import *m, const struct err *why) {
    snap_gc_release(m->x, m->node, m->key, true);
    if (m->client && !import_answer(m->x->sched, m->client, m->key, m->entry.snap->id))
        bus_fail(m->client, why->code, "%s", why->text);
    free_import(m);
}

static void on_import_applied(void *ctx, int status, uint64_t idx) {
    struct snap_import *m = ctx;
    struct err why = {0};
    (void) idx;
    m->proposing = false;
    if (status < 0 || check_import(m, &why) == 0) err_say(&why, -EAGAIN, WRITE_OUTCOME_TEXT);
    end_import(m, &why);
}

static void on_pack_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct snap_import *m = ctx;
    struct sched *s = m->x->sched;
    struct err why = *err;
    (void) stream;
    m->pack = NULL;
    if (m->client) bus_consumed(m->client, m->waiting.len);
    if (!why.code && (!s->ready || s->started_idx + s->restores != m->lead))
        err_say(&why, -EAGAIN, "the leader has changed; no snapshot was saved");
    if (!why.code && check_import(m, &why) == 0) {
        int r = sched_propose_one(s, ORLOP__ENTRY__WHAT_SNAP_ADD, &m->entry, on_import_applied, m);
        if (r < 0)
            err_say(&why, r, "the scheduler cannot accept changes now; no snapshot was saved");
    }
    m->proposing = !why.code;
    if (why.code) end_import(m, &why);
}

static void pass_on_bytes(void *ctx, struct bus_stream *stream) {
    struct snap_import *m = ctx;
    size_t sent = 0;
    (void) stream;
    while (m->pack && sent < m->waiting.len) {
        size_t n = m->waiting.len - sent < IMPORT_PIECE ? m->waiting.len - sent : IMPORT_PIECE;
        int r = bus_send(m->pack, m->waiting.data + sent, n);
        if (r == -ENOMEM) bus_fail(m->pack, r, "out of memory");
        if (r < 0) break;
        sent += n;
    }
    buf_consume(&m->waiting, sent);
    if (m->client && sent) bus_consumed(m->client, sent);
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
    pass_on_bytes(m, stream);
}

static void on_import_end(void *ctx, struct bus_stream *stream) {
    ((struct snap_import *) ctx)->ended = true;
    pass_on_bytes(ctx, stream);
}

static void on_importer_gone(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct snap_import *m = ctx;
    (void) stream;
    (void) err;
    m->client = NULL;
    if (m->pack) bus_cancel(m->pack);
    free_import(m);
}

static int ask_for_pack(struct snap_import *m, const Orlop__SnapFileContent *c, struct err *why) {
    static const struct bus_stream_ops ops = {.writable = pass_on_bytes, .closed = on_pack_closed};
    Orlop__PackOrder o = ORLOP__PACK_ORDER__INIT;
    struct bus_conn *conn = agents_conn(m->x->sched->agents, m->node);
    o.kind = ORLOP__PACK_ORDER__KIND__RECEIVE;
    o.app = m->entry.snap->app;
    o.key = c->key;
    o.most_bytes = arena_alloc(&m->arena, (c->snap->n_parts + 1) * sizeof *o.most_bytes);
    for (size_t i = 0; i < c->snap->n_parts; i++) {
        PB_LIST_ADD(&m->arena, &o, trees, c->snap->parts[i]->tree);
        if (o.most_bytes) o.most_bytes[o.n_most_bytes++] = c->snap->parts[i]->bytes;
        uint64_t listing = c->snap->parts[i]->listing_bytes;
        if (!listing) listing = UINT64_MAX; /* its node has not said it */
        if (listing > o.most_listing_bytes) o.most_listing_bytes = listing;
    }
    if (conn && !m->arena.exhausted &&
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

static int begin_import(struct snap_import *m, const Orlop__SnapImportRequest *q, bool foreign,
                        struct err *why) {
    struct sched *s = m->x->sched;
    const Orlop__SnapFileContent *c = NULL;
    int r = snap_file_open(&m->arena, &s->state, s->seal, foreign, q->head, &c, why);
    if (r == 0) r = snap_file_row(&m->arena, &s->state, q, c, &m->entry, &m->node, why);
    if (r < 0) return r;
    Orlop__Snap *row = m->entry.snap;
    tenant_beside(row->app, row->name, m->key);
    if (getrandom(&row->id, sizeof row->id, 0) < 0) return err_set(why, -errno, "snapshot");
    r = check_import(m, why);
    if (r == 0) r = snap_gc_admit(m->x, m->node, row->app, why);
    return r < 0 ? r : ask_for_pack(m, c, why);
}

void import_snapshot(struct snapshots *x, struct bus_stream *stream,
                     const Orlop__SnapImportRequest *q, bool foreign) {
    static const struct bus_stream_ops ops = {
        .data = on_import_data, .end = on_import_end, .closed = on_importer_gone};
    struct err why = {0};
    struct snap_import *m = mem_alloc(sizeof *m);
    if (!m) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *m = (struct snap_import){.x = x,
                              .entry = ORLOP__ENTRY_SNAP_ADD__INIT,
                              .lead = x->sched->started_idx + x->sched->restores};
    arena_init(&m->arena, PB_LIST_BUDGET_BYTES);
    buf_init(&m->waiting, BUS_WINDOW + BUS_FRAME_MAX);
    if (begin_import(m, q, foreign, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        free_import(m);
        return;
    }
    m->client = stream;
    snap_gc_hold(x, m->node, m->key);
    bus_stream_accept(stream, &ops, m);
}
