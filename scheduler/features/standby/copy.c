// SPDX-License-Identifier: Apache-2.0
#include "copy.h"

#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "scheduler/features/snapshots/api.h"
#include "scheduler/features/snapshots/snap_capture.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/features/snapshots/tree_transfer.h"

enum { CLOCK_TIMEOUT_MS = 10000, CLOCK_RESPONSE_BYTES = 4096, LAYOUT_MAX = 17 };

struct copy_op {
    struct operation op;
    struct standby_tracker *tracker;
    Orlop__Standby *row; /* as this operation last saw it */
    int64_t requested_ms;
    Orlop__StandbyCopy copy;
    struct choice choice;
    struct snap_capture *capture;
    struct tree_transfer *transfer;
    char layout[LAYOUT_MAX]; /* the current one, which the record gets with the copy */
    bool holds_gc, unchanged, uses_base;
};

static struct copy_op *copy_of(struct operation *op) {
    return container_of(op, struct copy_op, op);
}

/* After any other change of the record, the spare directory may be in use. */
static int find_standby_if_unchanged(struct copy_op *c, struct standby *ret) {
    const struct state *s = &c->op.sched->state;
    if (standby_of(state_service(s, c->tracker->app, c->tracker->service), ret) && ret->row &&
        str_eq(ret->row->node, c->tracker->node) && (!c->row || ret->row->mod == c->row->mod) &&
        !standbys_is_swapping(s, ret->row))
        return 0;
    err_say(&c->op.err, -EAGAIN, "the service changed during the copy");
    return -EAGAIN;
}

static int propose_record(struct copy_op *c, Orlop__Standby row, op_step *next) {
    Orlop__EntryStandby e = ORLOP__ENTRY_STANDBY__INIT;
    e.row = &row;
    e.expected_mod = c->row->mod;
    return op_propose(&c->op, ORLOP__ENTRY__WHAT_STANDBY, &e, next);
}

static void on_capture_or_transfer_done(void *ctx, const struct err *err) {
    copy_of(ctx)->capture = NULL;
    copy_of(ctx)->transfer = NULL;
    op_resume(ctx, err);
}

static int call_standby_node(struct copy_op *c, uint32_t method, const ProtobufCMessage *q,
                             const struct node_call_ops *ops) {
    int r = node_call_start(c->op.sched, c->tracker->node, method, q, ops, &c->op, &c->op.call);
    return r < 0 ? err_say(&c->op.err, -EAGAIN, "node %s is not connected", c->tracker->node) : 0;
}

static bool is_changing_layout(const struct copy_op *c) {
    return !str_eq(c->layout, c->row->layout);
}

/* The tree from which the volume's differences are taken, or NULL. */
static const char *base_of_volume(const struct copy_op *c, const char *volume) {
    const Orlop__SnapPart *old = standbys_find_volume_part(c->row->ready, volume);
    return old && c->uses_base ? old->tree : NULL;
}

static void request_patches(struct copy_op *c, const struct standby *b, Orlop__CaptureRequest *q) {
    /* A copy without a base sends all data, so only damage justifies that. */
    c->uses_base =
        c->tracker->failure.code != -EBADMSG && !standby_tracker_has_lost_copy(c->tracker, b);

    q->as_patches = true;
    for (size_t i = 0; i < q->n_places; i++) {
        const char *base = base_of_volume(c, q->places[i]->place->volume);
        if (base) q->places[i]->base_tree = base;
    }
}

/* --- the steps, last first ------------------------------------------------------------------- */

static int check_copy_was_recorded(struct operation *op) {
    struct copy_op *c = copy_of(op);
    const Orlop__Standby *now = snaps_standby(&op->sched->state, c->row->app, c->row->service);
    if (!now || now->mod == c->row->mod)
        return err_say(&op->err, -EAGAIN, "the copy could not be recorded");
    c->tracker->pause_us = c->choice.snap.still_us;
    return OP_DONE;
}

static int propose_copy_as_ready(struct operation *op) {
    struct copy_op *c = copy_of(op);
    Orlop__Standby next = *c->row;
    Orlop__StandbyCopy unused = ORLOP__STANDBY_COPY__INIT;
    if (!c->unchanged) next.spare = next.ready;
    next.ready = &c->copy;
    if (is_changing_layout(c)) {
        unused.swap = snapshots_new_swap_id();
        next.spare = &unused;
        next.layout = c->layout;
    }
    return propose_record(c, next, check_copy_was_recorded);
}

/* For unchanged volumes this confirms that the ready directory still exists. */
static int stage_copy(struct operation *op) {
    struct copy_op *c = copy_of(op);
    Orlop__NodeSwapRequest q = ORLOP__NODE_SWAP_REQUEST__INIT;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    struct standby b;
    if (find_standby_if_unchanged(c, &b) < 0) return -EAGAIN;
    standby_add_volumes_to_swap(&op->arena, &b, &c->copy, &w);
    if (op->arena.exhausted) return -ENOMEM;
    q.step = ORLOP__NODE_SWAP_REQUEST__STEP__STAGE;
    q.id = c->copy.swap;
    q.app = c->row->app;
    q.fills = w.fills;
    q.n_fills = w.n_fills;
    q.only_new = true;
    if (c->uses_base && !c->unchanged) q.base_id = c->row->ready->swap;
    int r = call_standby_node(c, ORLOP__SNAPSHOT_METHOD__NODE_SWAP, &q.base, &op_call_ops);
    return r < 0 ? r : op_await(op, propose_copy_as_ready);
}

static int transfer_copy(struct operation *op) {
    struct copy_op *c = copy_of(op);
    const Orlop__Snap *m = &c->choice.snap;
    struct tree_transfer_item trees[STANDBY_VOLUMES_MAX];
    const struct tree_transfer_request q = {.app = c->row->app,
                                            .node = c->row->node,
                                            .trees = trees,
                                            .n_trees = m->n_parts,
                                            .done = on_capture_or_transfer_done,
                                            .ctx = op,
                                            .as_patches = true};
    if (m->n_parts != c->choice.n_places)
        return m->n_left_out ? err_say(&op->err, -ENODATA, "cannot copy %s", m->left_out[0])
                             : err_say(&op->err, -EAGAIN, "a volume does not exist on node %s",
                                       c->row->primary);
    struct standby b;
    if (find_standby_if_unchanged(c, &b) < 0) return -EAGAIN;
    if (snaps_file_bytes(m) > snaps_quota_standby_bytes_left(b.state, b.row))
        return err_say(&op->err, -EDQUOT,
                       "the copy would exceed the tenant's quota for snapshots: free space with "
                       "`orlop snapshot rm`");
    c->copy.parts = m->parts;
    c->copy.n_parts = m->n_parts;
    c->unchanged = m->n_parts == c->row->ready->n_parts && !c->tracker->failure.code &&
                   c->uses_base && !is_changing_layout(c);
    for (size_t i = 0; i < m->n_parts; i++) {
        const Orlop__SnapPart *p = m->parts[i],
                              *old = standbys_find_volume_part(c->row->ready, p->place->volume);
        c->unchanged &= old && str_eq(old->tree, p->tree);
        trees[i] = (struct tree_transfer_item){p->tree, p->nodes, p->n_nodes, p->bytes,
                                               base_of_volume(c, p->place->volume)};
    }
    c->copy.swap = c->unchanged ? c->row->ready->swap : c->row->spare->swap;
    int r = c->unchanged ? 1 : tree_transfer_begin(op->sched, &q, &c->transfer, &op->err);
    return r < 0 ? r : r ? stage_copy(op) : op_await(op, stage_copy);
}

static int capture_volumes(struct copy_op *c, const struct standby *b) {
    struct snapshots *x = snapshots_of(c->op.sched);
    struct err *why = &c->op.err;
    int r = selection_make_volumes(&c->choice, b->owner->app, b->primary, b->volumes, b->n_volumes,
                                   true, why);
    if (!r) r = snap_gc_admit_operation(x, c->row->primary, c->row->app, why);
    if (!r) r = snap_gc_admit_operation(x, c->row->node, c->row->app, why);
    if (r < 0) return r;
    Orlop__CaptureRequest *q = map_get(&c->choice.nodes, b->primary->name);
    q->skip_unchanged = q->for_standby = true;
    request_patches(c, b, q);
    c->choice.flags |= SELECT_MADE;
    snap_gc_hold(x, c->row->primary, c->row->app);
    snap_gc_hold(x, c->row->node, c->row->app);
    c->holds_gc = true;
    r = snap_capture_begin(c->op.sched, &c->choice,
                           snaps_quota_standby_bytes_left(b->state, b->row),
                           on_capture_or_transfer_done, &c->op, &c->capture, why);
    return r < 0 ? r : op_await(&c->op, transfer_copy);
}

static uint64_t hash_volume_layout(const struct standby *b) {
    uint64_t hash = 0;
    for (size_t i = 0; i < b->n_volumes; i++)
        hash = hash * 31 + str_hash(b->volumes[i], strlen(b->volumes[i])) +
               standby_volume_limit(b, b->volumes[i]);
    return hash;
}

/* A staging directory keeps its volumes and their size limits, so changing either needs new directories. The ready one has
 * the only copy, and is replaced once the next copy is complete. Until then the record's layout is "spare " and the digest. */
static int update_layout_then_capture(struct operation *op) {
    struct copy_op *c = copy_of(op);
    const bool was_proposed = c->row != NULL;
    char of_spare[sizeof "spare " + LAYOUT_MAX];
    struct standby b;
    c->row = NULL;
    if (find_standby_if_unchanged(c, &b) < 0 || standby_check_primary_volumes(&b, &op->err) < 0)
        return -EAGAIN;
    if (!c->copy.clock)
        return err_say(&op->err, -EBADMSG, "node %s sent an invalid time", b.row->node);
    if (!(c->row = arena_copy(&op->arena, &b.row->base))) return -ENOMEM;

    snprintf(c->layout, sizeof c->layout, "%016llx", (unsigned long long) hash_volume_layout(&b));
    snprintf(of_spare, sizeof of_spare, "spare %s", c->layout);
    if (!is_changing_layout(c) || str_eq(of_spare, c->row->layout)) return capture_volumes(c, &b);
    if (was_proposed) return err_say(&op->err, -EAGAIN, "the volumes changed during the copy");

    Orlop__Standby next = *c->row;
    next.layout = of_spare;
    next.spare->swap = snapshots_new_swap_id();
    return propose_record(c, next, update_layout_then_capture);
}

static void on_clock(void *ctx, struct node_call *, const void *message) {
    struct copy_op *c = copy_of(ctx);
    struct standby_clock *last = &c->tracker->clock;
    const Orlop__NodeClock *m = message;
    if (!m || !*m->boot_id || strlen(m->boot_id) >= sizeof last->boot_id || m->boottime_ms >> 48)
        return;
    *last = (struct standby_clock){.boottime_ms = (int64_t) m->boottime_ms,
                                   .requested_ms = c->requested_ms};
    snprintf(last->boot_id, sizeof last->boot_id, "%s", m->boot_id);
    c->copy.clock = arena_copy(&c->op.arena, &m->base);
}

static void on_clock_done(void *ctx, const struct node_call *, const struct err *err) {
    op_resume(ctx, err);
}

static int request_standby_node_clock(struct operation *op) {
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    static const struct node_call_ops ops = {.type = &orlop__node_clock__descriptor,
                                             .decode_bytes = CLOCK_RESPONSE_BYTES,
                                             .response = on_clock,
                                             .done = on_clock_done};
    struct copy_op *c = copy_of(op);
    c->requested_ms = clock_boot_ms();
    c->copy.unix_ms = clock_unix_ms();
    int r = call_standby_node(c, ORLOP__SNAPSHOT_METHOD__NODE_CLOCK, &empty.base, &ops);
    if (r < 0) return r;
    node_call_set_timeout(op->sched, op->call, CLOCK_TIMEOUT_MS);
    return op_await(op, update_layout_then_capture);
}

static void finish_copy(struct operation *op) {
    struct copy_op *c = copy_of(op);
    struct standby_tracker *t = c->tracker;
    if (c->capture) snap_capture_cancel(c->capture);
    tree_transfer_cancel(c->transfer);
    if (c->holds_gc) {
        snap_gc_release(snapshots_of(op->sched), c->row->primary, t->app, !c->unchanged);
        snap_gc_release(snapshots_of(op->sched), c->row->node, t->app, !c->unchanged);
    }
    selection_fini(&c->choice);
    str_make_printable(op->err.text, "");
    if (op->err.code && !str_eq(op->err.text, t->failure.text))
        log_warn("standby.copy", "app=%s service=%s error=\"%s\"", t->app, t->service,
                 op->err.text);
    t->failure = op->err.code ? op->err : (struct err){0};
    t->failures = op->err.code ? t->failures + (c->choice.snap.n_parts > 0) : 0;
    t->op = NULL;
}

void standby_copy_start(struct sched *s, struct standby_tracker *t) {
    static const struct op_kind kind = {.size = sizeof(struct copy_op),
                                        .arena_bytes = PB_LIST_BUDGET_BYTES,
                                        .action_hours = STANDBY_TIMEOUT_HOURS,
                                        .finish = finish_copy};
    struct copy_op *c = op_new(s, &kind, NULL);
    c->tracker = t;
    orlop__standby_copy__init(&c->copy);
    snprintf(c->op.activity, sizeof c->op.activity, "copying to node %s", t->node);
    t->op = &c->op;
    t->attempt_ms = clock_mono_ms();
    op_run(&c->op, request_standby_node_clock);
}
