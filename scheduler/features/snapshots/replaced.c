// SPDX-License-Identifier: Apache-2.0
#include "replaced.h"

#include <errno.h>

#include "create.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/snapshots/state/rollback_keep.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/session/agents.h"
#include "snap_gc.h"

enum { KEEP_RETRY_MS = 500, KEEP_ATTEMPTS = 40, KEEP_RESERVE_BYTES = 256 << 20 };

/* --- the plan -------------------------------------------------------------------------------- */

/* An estimate: it assumes that the current data is as large as the restored data, and that none of it is shared
 * with other snapshots. */
static int check_disk(const struct sched *s, const Orlop__Swap *w, const char *node,
                      struct err *why) {
    const struct disk_space disk = agents_info_of(s->agents, node).disk;
    uint64_t bytes = KEEP_RESERVE_BYTES;
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (!str_eq(f->node, node)) continue;
        if (!*f->subpath) bytes += f->bytes;
        if (keep_is_replaced(f)) bytes += f->bytes;
    }
    if (!disk.bytes || bytes <= disk.free_bytes) return 0;
    return err_say(why, -ENOSPC, "node %s has %llu MiB free, and may need %llu MiB", node,
                   (unsigned long long) (disk.free_bytes >> 20),
                   (unsigned long long) (bytes >> 20));
}

static int check_tenant_snapshot_quota(struct sched *s, const Orlop__Swap *w, uint64_t bytes,
                                       struct err *why) {
    Orlop__Snap snap = ORLOP__SNAP__INIT;
    Orlop__EntrySnapAdd entry = ORLOP__ENTRY_SNAP_ADD__INIT;
    uint64_t room_bytes = 0;
    snap.app = w->app;
    snap.moment_unix_ms = sched_now_ms(s);
    entry.snap = &snap;
    int r = snaps_quota_check(&s->state, &entry, &room_bytes, why);
    if (r < 0 || bytes <= room_bytes) return r;
    return err_say(why, -EDQUOT, "only %llu MiB of the tenant's quota for snapshots are left",
                   (unsigned long long) (room_bytes >> 20));
}

void replaced_plan_pre_restore_snapshot(struct sched *s, struct arena *a, const Orlop__Swap *w,
                                        Orlop__SnapRollbackPlan *ret) {
    struct map nodes = {0};
    struct err why = {0};
    const char *node;
    uint64_t bytes = 0;
    for (size_t i = 0; i < w->n_fills; i++) {
        if (!keep_is_replaced(w->fills[i])) continue;
        if (map_set(&nodes, w->fills[i]->node, s) < 0) sched_die("out of memory");
        bytes += w->fills[i]->bytes;
    }
    ret->replaces_nothing = !map_len(&nodes);
    if (map_len(&nodes)) {
        int r = check_tenant_snapshot_quota(s, w, bytes, &why);
        for (size_t i = 0; !r && map_next(&nodes, &i, &node, NULL);)
            r = check_disk(s, w, node, &why);
        ret->keep_as =
            create_unique_snapshot_name(a, &s->state, w->app, "before-restore", sched_now_ms(s));
        ret->keep_risk = arena_strdup(a, why.text);
    }
    map_fini(&nodes);
}

/* --- one capture ----------------------------------------------------------------------------- */

struct replaced {
    struct snapshots *x;
    char app[TENANT_FULL_MAX];
    struct map held;      /* nodes whose garbage collection is suspended */
    struct keep_op *keep; /* NULL: no capture is running */
    bool is_final;
    unsigned attempts;
    int64_t not_before_ms;
    struct err result; /* of the last attempt */
};

struct keep_op {
    struct operation op;
    struct replaced *owner; /* NULL: the phase has ended */
    struct choice choice;
    Orlop__EntrySnapAdd entry;
    struct create_capture capture;
};

static struct keep_op *keep_of(struct operation *op) {
    return container_of(op, struct keep_op, op);
}

static void suspend_gc_on_node(struct replaced *k, const char *node) {
    if (map_get(&k->held, node)) return;
    if (map_set(&k->held, node, k) < 0) sched_die("out of memory");
    snap_gc_hold(k->x, node, k->app);
}

/* replaced_snapshot_poll ignores this error if the snapshot exists. */
static int after_snapshot_proposed(struct operation *op) {
    return err_say(&op->err, -EAGAIN, "the snapshot could not be recorded");
}

static int propose_pre_restore_snapshot(struct operation *op) {
    Orlop__EntrySnapAdd *e = &keep_of(op)->entry;
    if (!keep_of(op)->owner->is_final || !e->snap->n_parts) return OP_DONE;
    int r = create_check_snapshot_entry(&op->sched->state, e, NULL, &op->err);
    return r < 0 ? r : op_propose(op, ORLOP__ENTRY__WHAT_SNAP_ADD, e, after_snapshot_proposed);
}

static int capture_data_before_restore(struct operation *op) {
    struct keep_op *o = keep_of(op);
    const struct state *s = &op->sched->state;
    const char *node;
    void *request;
    if (keep_select_pre_restore_data(s, snaps_find_app_swap(s, o->owner->app), &o->choice,
                                     &o->entry) < 0)
        return err_say(&op->err, -ENOMEM, "out of memory");
    if (!map_len(&o->choice.nodes)) return OP_DONE;
    o->choice.snap.moment_unix_ms = sched_now_ms(op->sched);
    for (size_t i = 0; map_next(&o->choice.nodes, &i, &node, &request);) {
        ((Orlop__CaptureRequest *) request)->at_rest = o->owner->is_final;
        suspend_gc_on_node(o->owner, node);
    }
    return create_capture_begin(&o->capture, op, &o->choice, &o->entry,
                                propose_pre_restore_snapshot);
}

static void finish_pre_restore_capture(struct operation *op) {
    struct keep_op *o = keep_of(op);
    create_capture_cancel(&o->capture);
    selection_fini(&o->choice);
    if (!o->owner) return;
    o->owner->keep = NULL;
    o->owner->result = op->err;
    o->owner->not_before_ms = clock_mono_ms() + KEEP_RETRY_MS;
    if (op->sched->ready) sched__wake_loop(op->sched);
}

/* --- for the swapper ------------------------------------------------------------------------- */

struct replaced *replaced_snapshot_begin(struct snapshots *x, const Orlop__Swap *w) {
    if (!*w->keep_as || w->back || w->phase > ORLOP__SWAP__PHASE__STOPPING) return NULL;
    struct replaced *k = mem_zalloc(sizeof *k);
    if (!k) sched_die("out of memory");
    k->x = x;
    k->is_final = w->phase == ORLOP__SWAP__PHASE__STOPPING;
    snprintf(k->app, sizeof k->app, "%s", w->app);
    /* Nothing refers to the first capture's data yet. */
    for (size_t i = 0; k->is_final && i < w->n_fills; i++) suspend_gc_on_node(k, w->fills[i]->node);
    return k;
}

static bool needs_attempt(const struct replaced *k) {
    if (!k->attempts) return true;
    /* The swapper ends the phase if a node stays disconnected. */
    return k->is_final && k->attempts < KEEP_ATTEMPTS &&
           (snapshots_is_transient(k->result.code) || k->result.code == -EHOSTDOWN);
}

void replaced_snapshot_poll(struct replaced *k, const Orlop__Swap *w, struct err *waiting,
                            struct err *failed) {
    static const struct op_kind kind = {.size = sizeof(struct keep_op),
                                        .finish = finish_pre_restore_capture};
    if (keep_find_pre_restore_snapshot(&k->x->sched->state, w)) return;
    if (!k->keep && needs_attempt(k) && clock_mono_ms() >= k->not_before_ms) {
        k->attempts++;
        k->keep = op_new(k->x->sched, &kind, NULL);
        k->keep->owner = k;
        op_run(&k->keep->op, capture_data_before_restore);
    }
    const int code = k->result.code;
    const bool no_room = code == -ENOSPC || code == -EDQUOT;
    if (k->keep || needs_attempt(k))
        err_say(waiting, -EAGAIN, "saving the current data%s%s", code ? ": " : "", k->result.text);
    else if (no_room ? !w->keep_optional : code && k->is_final)
        err_say(failed, code, "cannot save the current data (--no-snapshot skips this): %s",
                k->result.text);
}

void replaced_snapshot_end(struct replaced *k) {
    const char *node;
    if (!k) return;
    if (k->keep) {
        k->keep->owner = NULL;
        op_cancel(&k->keep->op, -ECANCELED, "the restore has left this phase");
    }
    for (size_t i = 0; map_next(&k->held, &i, &node, NULL);)
        snap_gc_release(k->x, node, k->app, true);
    map_fini(&k->held);
    mem_free(k);
}
