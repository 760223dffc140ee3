// SPDX-License-Identifier: Apache-2.0
#include "salvage.h"

#include <stdio.h>

#include "proto/base/log.h"
#include "scheduler/features/snapshots/create.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rows.h"

enum { SALVAGES_AT_ONCE = 64, SALVAGE_KEY_MAX = 17 };

/* Snapshots the volumes that a failover left on the old primary, or deletes such a volume once it is saved. */
struct salvage_op {
    struct operation op;
    char key[SALVAGE_KEY_MAX];
    Orlop__DataEntry *record;
    struct choice choice;
    Orlop__EntrySnapAdd entry;
    struct create_capture capture;
    bool holds_gc;
};

static struct salvage_op *salvage_of(struct operation *op) {
    return container_of(op, struct salvage_op, op);
}

/* The node of E, if it is up and nothing there uses the volume. */
static const struct node *node_if_volume_unused(const struct state *s, const Orlop__DataEntry *e) {
    const struct node *n = state_node(s, e->node);
    const char *home = locality_node(s, e->name);
    if (!n || !n->up || !home || str_eq(home, n->name)) return NULL;
    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (t->holds && volname_is_mounted_by_task(t, e->name)) return NULL;
    return n;
}

static bool is_saved(const struct state *s, const Orlop__DataEntry *e) {
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m = snaps_find(s, tenant_beside(e->app, e->saved_as, key));
    return m && m->id == e->swap;
}

static void release_capture(struct salvage_op *o) {
    create_capture_cancel(&o->capture);
    if (o->holds_gc)
        snap_gc_release(snapshots_of(o->op.sched), o->record->node, o->record->app, true);
    o->holds_gc = false;
}

static int end_salvage(struct operation *) {
    return OP_DONE;
}

static int back_off(struct operation *op) {
    struct salvage_op *o = salvage_of(op);
    release_capture(o);
    log_warn("standby.salvage", "volume=%s node=%s error=\"%s\"", o->record->name, o->record->node,
             op->err.text);
    return op_delay(op,
                    snapshots_is_transient(op->err.code) ? STANDBY_RETRY_MS : STANDBY_BACKOFF_MS,
                    end_salvage);
}

/* --- deleting -------------------------------------------------------------------------------- */

static int propose_volume_record_removal(struct operation *op) {
    const Orlop__DataEntry *record = salvage_of(op)->record;
    Orlop__EntryVolume e = ORLOP__ENTRY_VOLUME__INIT;
    char key[LOCALITY_COPY_MAX];
    locality_copy_key(record->name, record->node, key);
    e.volume = key;
    return op_propose(op, ORLOP__ENTRY__WHAT_VOLUME, &e, end_salvage);
}

static void on_volume_deleted(void *ctx, const struct node_call *, const struct err *err) {
    op_resume(ctx, err->code == -ENOENT ? &(struct err){0} : err);
}

static int delete_volume(struct operation *op) {
    static const struct node_call_ops ops = {.done = on_volume_deleted};
    const Orlop__DataEntry *e = salvage_of(op)->record;
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    q.name = e->name;
    if (swaps_check_volume(&op->sched->state, e->name, NULL) < 0) return OP_DONE;
    if (node_call_start(op->sched, e->node, ORLOP__METHOD__VOLUME_REMOVE, &q.base, &ops, op,
                        &op->call) < 0)
        return err_say(&op->err, -EAGAIN, "the node is not connected");
    return op_await(op, propose_volume_record_removal);
}

/* --- saving ---------------------------------------------------------------------------------- */

static int propose_salvage_snapshot(struct operation *op) {
    struct salvage_op *o = salvage_of(op);
    if (o->choice.snap.n_left_out)
        return err_say(&op->err, -ENODATA, "cannot save %s", o->choice.snap.left_out[0]);
    /* The node died during a lossless failover, after it had removed the volumes. */
    if (!o->choice.snap.n_parts) return propose_volume_record_removal(op);
    int r = create_check_snapshot_entry(&op->sched->state, &o->entry, NULL, &op->err);
    return r < 0 ? r : op_propose(op, ORLOP__ENTRY__WHAT_SNAP_ADD, &o->entry, end_salvage);
}

static int init_salvage_snapshot_entry(struct salvage_op *o, const struct app *a) {
    struct choice *c = &o->choice;
    if (!(c->spec = release_pin_accepted(a))) return err_set(&o->op.err, -ENOMEM, "snapshot");
    orlop__entry_snap_add__init(&o->entry);
    o->entry.snap = &c->snap;
    o->entry.manifest = c->spec->app;
    o->entry.salvaged_node = c->snap.salvaged_node = o->record->node;
    c->snap.id = o->record->swap;
    c->snap.replaced = true;
    c->snap.revision = c->spec->revision;
    c->snap.moment_unix_ms = sched_now_ms(o->op.sched);
    c->snap.name = create_unique_snapshot_name(&c->arena, a->state, a->name, "failover",
                                               o->record->since_unix_ms);
    for (size_t i = 0; i < c->spec->app->n_services; i++)
        if (swaps_lookup_mounted_volume(c->spec, c->spec->app->services[i], 1, &c->volumes))
            PB_LIST_ADD(&c->arena, &c->snap, services, c->spec->app->services[i]->name);
    if (c->arena.exhausted) return err_set(&o->op.err, -ENOMEM, "snapshot");
    return c->snap.n_services ? 0 : err_say(&o->op.err, -ENOENT, "no service uses the volume");
}

static int snapshot_diverged_volumes(struct operation *op) {
    struct salvage_op *o = salvage_of(op);
    const struct state *s = &op->sched->state;
    const struct app *a = data_deployed_app(s, o->record->app);
    const struct node *n = NULL;
    const char *volumes[STANDBY_VOLUMES_MAX];
    size_t n_volumes = 0;
    map_each_while (n_volumes < array_len(volumes), const Orlop__DataEntry, e, &s->data_diverged) {
        if (!e->salvage || e->swap != o->record->swap || is_saved(s, e)) continue;
        if (!(n = node_if_volume_unused(s, e))) return OP_DONE;
        volumes[n_volumes++] = e->name;
    }
    if (!a || !n) return OP_DONE;
    int r = selection_make_volumes(&o->choice, a, n, volumes, n_volumes, false, &op->err);
    if (!r) r = init_salvage_snapshot_entry(o, a);
    if (r < 0) return r;
    Orlop__CaptureRequest *q = map_get(&o->choice.nodes, n->name);
    q->at_rest = true;
    snap_gc_hold(snapshots_of(op->sched), n->name, a->name);
    o->holds_gc = true;
    return create_capture_begin(&o->capture, op, &o->choice, &o->entry, propose_salvage_snapshot);
}

static void finish_salvage(struct operation *op) {
    struct salvage_op *o = salvage_of(op);
    release_capture(o);
    selection_fini(&o->choice);
    map_del(&standby_leader(op->sched)->salvages, o->key);
}

void salvage_diverged_volumes_tick(struct sched *s) {
    static const struct op_kind kind = {.size = sizeof(struct salvage_op),
                                        .arena_bytes = PB_LIST_BUDGET_BYTES,
                                        .action_hours = STANDBY_TIMEOUT_HOURS,
                                        .finish = finish_salvage};
    struct map *running = &standby_leader(s)->salvages;
    char key[SALVAGE_KEY_MAX];
    map_each_while (map_len(running) < SALVAGES_AT_ONCE, const Orlop__DataEntry, e,
                    &s->state.data_diverged) {
        if (!e->salvage || !node_if_volume_unused(&s->state, e)) continue;
        snprintf(key, sizeof key, "%016llx", (unsigned long long) e->swap);
        if (map_get(running, key)) continue;
        struct salvage_op *o = op_new(s, &kind, NULL);
        if (map_set(running, key, o) < 0) sched_die("out of memory");
        memcpy(o->key, key, sizeof key);
        o->record = arena_copy(&o->op.arena, &e->base);
        o->op.on_error = back_off;
        op_run(&o->op, is_saved(&s->state, e) ? delete_volume : snapshot_diverged_volumes);
    }
}
