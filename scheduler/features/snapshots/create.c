// SPDX-License-Identifier: Apache-2.0
#include "create.h"

#include <errno.h>
#include <stdio.h>

#include "import.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/timestamp.h"
#include "proto/model/write_outcome.h"
#include "retention.h"
#include "scheduler/core/events.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/shares.h"
#include "snap_capture.h"
#include "snap_gc.h"

struct creation {
    struct operation op;
    struct snapshots *x;
    const struct create_order *order; /* until the capture has started */
    struct choice choice;
    Orlop__EntrySnapAdd entry;
    struct create_capture capture; /* NULL once the capture has ended */
    create_failed_fn *failed;
    void (*ended)(void *ctx, const struct err *result);
    void *ctx;
    int64_t began_ms;
    bool had_turn; /* scheduled, and running for CREATE_TURN_MS, so it may be preempted */
};

static struct creation *creation_of(struct operation *op) {
    return container_of(op, struct creation, op);
}

static void report_failure(const struct creation *c, const char *app, const char *schedule) {
    struct sched *s = c->op.sched;
    const struct err *why = &c->op.err;
    const struct tenant_id tenant = tenant_of(app);
    if (!*schedule) return;
    if (c->failed) c->failed(c->x, app, schedule, why);
    log_warn("snapshot.failed", "app=%s error=\"%s\"", app, why->text);
    events_note(s->events, &(struct change){.kind = CHANGE_SNAP_FAILED,
                                            .time_ms = sched_now_ms(s),
                                            .app = state_app(&s->state, app),
                                            .tenant = tenant.name,
                                            .text = why->text});
}

/* Returns false if the snapshot is not in the state. */
static bool respond_if_recorded(struct sched *s, struct bus_stream *stream, const char *app,
                                uint64_t id) {
    const Orlop__Snap *m;
    char key[TENANT_FULL_MAX];
    for (size_t i = 0; (m = snaps_next_of_app(&s->state, app, &i));)
        if (m->id == id) break;
    return m && (!stream ||
                 import_respond_with_snapshot(s, stream, tenant_beside(app, m->name, key), id));
}

static void end_capture(struct creation *c) {
    const Orlop__Snap *m = &c->choice.snap;
    const char *node;
    create_capture_cancel(&c->capture);
    bool saved = respond_if_recorded(c->op.sched, c->op.client, m->app, m->id);
    if (saved)
        c->op.err.code = 0;
    else
        report_failure(c, m->app, m->schedule);
    for (size_t i = 0; map_next(&c->choice.nodes, &i, &node, NULL);)
        snap_gc_release(c->x, node, m->app, !saved);
    map_del(&c->x->creations, m->app);
}

static void finish_creation(struct operation *op) {
    struct creation *c = creation_of(op);
    if (!c->order)
        end_capture(c);
    else if (c->order->policy)
        report_failure(c, c->order->app->name, c->order->policy->schedule);
    selection_fini(&c->choice);
    if (c->ended) c->ended(c->ctx, &op->err);
}

int create_check_snapshot_entry(const struct state *s, const Orlop__EntrySnapAdd *e,
                                uint64_t *ret_room, struct err *why) {
    char key[TENANT_FULL_MAX];
    int r = snaps_check(e->snap, why);
    if (!r && snaps_find(s, tenant_beside(e->snap->app, e->snap->name, key)))
        r = err_say(why, -EEXIST, "snapshot %s already exists", e->snap->name);
    return r < 0 ? r : snaps_quota_check(s, e, ret_room, why);
}

static void on_captured(void *ctx, const struct err *err) {
    struct create_capture *k = ctx;
    k->running = NULL;
    op_resume(k->op, err);
}

int create_capture_begin(struct create_capture *k, struct operation *op, struct choice *c,
                         const Orlop__EntrySnapAdd *e, op_step *next) {
    uint64_t room_bytes = 0;
    k->op = op;
    int r = create_check_snapshot_entry(&op->sched->state, e, &room_bytes, &op->err);
    if (!r) r = snap_capture_begin(op->sched, c, room_bytes, on_captured, k, &k->running, &op->err);
    return r < 0 ? r : op_await(op, next);
}

void create_capture_cancel(struct create_capture *k) {
    if (k->running) snap_capture_cancel(steal_ptr(&k->running));
}

/* Gives the reason in case the entry was rejected. end_capture drops it if the snapshot exists. */
static int after_creation_proposed(struct operation *op) {
    int r = create_check_snapshot_entry(&op->sched->state, &creation_of(op)->entry, NULL, &op->err);
    return r < 0 ? r : err_say(&op->err, -EAGAIN, WRITE_OUTCOME_TEXT);
}

static int propose_snapshot_entry(struct operation *op) {
    Orlop__EntrySnapAdd *e = &creation_of(op)->entry;
    int r = create_check_snapshot_entry(&op->sched->state, e, NULL, &op->err);
    return r < 0 ? r : op_propose(op, ORLOP__ENTRY__WHAT_SNAP_ADD, e, after_creation_proposed);
}

/* Only captures without a client time out: nobody would notice that a scheduled one hangs. */
void creations_tick(struct snapshots *x, int64_t mono_ms) {
    char text[ERR_TEXT_MAX];
    map_each (struct creation, c, &x->creations) {
        if (!c->capture.running || c->op.client) continue;
        c->had_turn = mono_ms - c->began_ms >= CREATE_TURN_MS;
        if (mono_ms - c->began_ms < CREATE_SCHEDULED_HOURS * INT64_C(3600000)) continue;
        snprintf(text, sizeof text, "node %s timed out after %d hours; no snapshot was saved",
                 snap_capture_awaited_node(c->capture.running), CREATE_SCHEDULED_HOURS);
        op_cancel(&c->op, -ETIMEDOUT, text);
    }
}

/* --- starting a capture ----------------------------------------------------------------------- */

struct under_way {
    size_t all, tenants, own;
};

/* Returns which of APP's concurrency limits a running capture of OTHER counts against. */
static struct under_way limits_used_by_capture(const char *app, const char *other) {
    bool tenants = tenant_of(app).set && tenant_of(other).set;
    return (struct under_way){1, tenants, tenants && tenant_same(app, other)};
}

static bool is_within_limits(struct under_way n, struct under_way less) {
    return n.all - less.all < CREATE_AT_ONCE &&
           n.tenants - less.tenants < shares_all(CREATE_AT_ONCE) &&
           n.own - less.own < shares_one(CREATE_AT_ONCE);
}

/* At the concurrency limit, cancels a scheduled capture that is stuck on a node which APP does not
 * use. An unresponsive node must only delay its own apps. */
static bool acquire_capture_slot(struct creation *c, const char *app) {
    char text[ERR_TEXT_MAX];
    struct under_way n = {0};
    const char *other;
    void *value;
    for (size_t i = 0; map_next(&c->x->creations, &i, &other, NULL);) {
        struct under_way one = limits_used_by_capture(app, other);
        n = (struct under_way){n.all + one.all, n.tenants + one.tenants, n.own + one.own};
    }
    if (is_within_limits(n, (struct under_way){0})) return true;
    for (size_t i = 0; map_next(&c->x->creations, &i, &other, &value);) {
        struct creation *old = value;
        if (!old->had_turn || !old->capture.running ||
            !is_within_limits(n, limits_used_by_capture(app, other)))
            continue;
        const char *node = snap_capture_awaited_node(old->capture.running);
        if (!*node || map_get(&c->choice.nodes, node)) continue;
        snprintf(text, sizeof text,
                 "node %s timed out after %d minutes with other snapshots waiting; no snapshot was "
                 "saved",
                 node, CREATE_TURN_MS / 60000);
        op_cancel(&old->op, -ETIMEDOUT, text);
        return true;
    }
    return false;
}

static int admit_capture(struct creation *c, const struct create_order *o, struct err *why) {
    const struct creation *same = map_get(&c->x->creations, o->app->name);
    if (same)
        return err_say(why, same->choice.snap.id == o->id ? -EAGAIN : -EBUSY,
                       "a snapshot of app %s is being taken", tenant_bare(o->app->name));
    if (!acquire_capture_slot(c, o->app->name))
        return err_say(why, -EBUSY, "too many snapshots are being taken: try again");
    return swaps_check_none_in_progress(&c->x->sched->state, o->app->name, why);
}

char *create_unique_snapshot_name(struct arena *a, const struct state *s, const char *app,
                                  const char *label, int64_t now_ms) {
    char name[SNAPS_NAME_MAX + 1], when[TIMESTAMP_MAX], key[TENANT_FULL_MAX];
    timestamp_utc(now_ms / 1000, "%Y%m%d-%H%M%S", when);
    size_t len = (size_t) snprintf(name, sizeof name, "%.63s%s%.48s-%s", tenant_bare(app),
                                   *label ? "-" : "", label, when);
    for (unsigned i = 2; snaps_find(s, tenant_beside(app, name, key)); i++)
        snprintf(name + len, sizeof name - len, "-%u", i);
    return arena_strdup(a, name);
}

static int set_schedule_and_retention(struct creation *c, const struct create_order *o) {
    const struct state *s = &c->x->sched->state;
    c->entry.snap->schedule = o->policy->schedule; /* borrowed from the choice's pinned spec */
    return retention_choose_expired(s, o->policy, o->elapsed_ms, &c->choice.arena, &c->entry);
}

static int init_snapshot_entry(struct creation *c, const struct create_order *o, struct err *why) {
    struct sched *s = c->x->sched;
    Orlop__Snap *m = c->entry.snap = &c->choice.snap;
    c->entry.manifest = c->choice.spec->app;
    m->id = o->id;
    m->moment_unix_ms = sched_now_ms(s);
    m->name = *o->name ? arena_strdup(&c->choice.arena, o->name)
                       : create_unique_snapshot_name(&c->choice.arena, &s->state, m->app,
                                                     m->n_services == 1 ? m->services[0] : "",
                                                     m->moment_unix_ms);
    if (!m->name || (o->policy && set_schedule_and_retention(c, o) < 0))
        return err_set(why, -ENOMEM, "snapshot");
    return 0;
}

static int begin_creation(struct operation *op) {
    struct creation *c = creation_of(op);
    const struct create_order *o = c->order;
    struct err *why = &op->err;
    struct sched *s = c->x->sched;
    const char *node;
    int r = selection_make_with(&c->choice, o->app, o->services, o->n_services, o->slot, o->select,
                                why);
    if (!r) r = admit_capture(c, o, why);
    if (!r) r = init_snapshot_entry(c, o, why);
    if (!r) r = create_check_snapshot_entry(&s->state, &c->entry, NULL, why);
    if (!r && !map_len(&c->choice.nodes))
        r = err_say(why, -ENODATA,
                    "nothing to snapshot: no available node has any of its containers or volumes");
    void *request;
    for (size_t i = 0; !r && map_next(&c->choice.nodes, &i, &node, &request);) {
        ((Orlop__CaptureRequest *) request)->scheduled = o->policy != NULL;
        r = snap_gc_admit_operation(c->x, node, o->app->name, why);
    }
    if (!r)
        r = create_capture_begin(&c->capture, op, &c->choice, &c->entry, propose_snapshot_entry);
    if (r < 0) return r;
    if (map_set(&c->x->creations, o->app->name, c) < 0) sched_die("out of memory");
    for (size_t i = 0; map_next(&c->choice.nodes, &i, &node, NULL);)
        snap_gc_hold(c->x, node, o->app->name);
    c->order = NULL;
    return 0;
}

void create_snapshot(struct snapshots *x, const struct create_order *o) {
    static const struct op_kind kind = {.size = sizeof(struct creation), .finish = finish_creation};
    if (!o->ended && respond_if_recorded(x->sched, o->stream, o->app->name, o->id)) return;
    struct creation *c = op_new(x->sched, &kind, o->stream);
    c->x = x;
    c->order = o;
    c->failed = o->failed;
    c->ended = o->ended;
    c->ctx = o->ctx;
    c->began_ms = clock_mono_ms();
    orlop__entry_snap_add__init(&c->entry);
    op_run(&c->op, begin_creation);
}
