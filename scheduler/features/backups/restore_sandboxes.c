// SPDX-License-Identifier: Apache-2.0
/* For each batch: download the disks that are needed, and add a snapshot for each. Then release the tenants. */
#include "restore_sandboxes.h"

#include "scheduler/features/sandboxes/state/table.h"
#include "scheduler/state/rows.h"
#include "state/restore_plan.h"
#include "state/sandbox_disks.h"

static op_step restore_next_batch;

static struct restore_sandboxes_op *work_of(struct operation *op) {
    return container_of(op, struct restore_sandboxes_op, base.fetch.op.base);
}

static const Orlop__BackupApp *current_batch(struct operation *op) {
    return backup_of(op)->catalog->sandbox_disks[work_of(op)->batch - 1];
}

static int record_failure(struct operation *op) {
    struct restore_sandboxes_op *x = work_of(op);
    const char *name = current_batch(op)->status->app;
    op_progress(op, "%s: failed: %s", name, op->err.text);
    if (!x->failure.code) err_say(&x->failure, -EIO, "%s is not restored: %s", name, op->err.text);
    if (strv_add(&x->failed, name) < 0) return -ENOMEM;
    return op_delay(op, 0, restore_next_batch);
}

/* --- snapshots --- */

static int propose_snapshot(struct operation *op, size_t i, op_step *next) {
    const Orlop__BackupApp *batch = current_batch(op);
    Orlop__Snap snap = *batch->sandbox_snaps[i];
    Orlop__SnapPart part = *batch->uploads[0]->parts[i], *parts[] = {&part};
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    Orlop__App manifest = *sandbox_program_of_snapshot(&op->sched->state, snap.name)->app;
    part.node = work_of(op)->node;
    part.nodes = &part.node;
    snap.parts = parts;
    snap.n_parts = part.n_nodes = 1;
    manifest.name = tenant_bare(snap.app);
    e.snap = &snap;
    e.manifest = &manifest;
    return op_propose(op, ORLOP__ENTRY__WHAT_SNAP_ADD, &e, next);
}

static bool is_disk_needed(struct operation *op, size_t i) {
    return sandbox_disks_is_needed(&op->sched->state, current_batch(op)->sandbox_snaps[i]);
}

static int add_next_snapshot(struct operation *op) {
    struct restore_sandboxes_op *x = work_of(op);
    if (x->disk && is_disk_needed(op, x->disk - 1))
        return err_say(&op->err, -EBUSY, "a sandbox's snapshot could not be recorded; retry");
    while (x->disk < current_batch(op)->n_sandbox_snaps)
        if (is_disk_needed(op, x->disk++))
            return propose_snapshot(op, x->disk - 1, add_next_snapshot);
    return op_delay(op, 0, restore_next_batch);
}

/* --- batches --- */

/* The node that replaces the one of U, or else any. */
static const struct node *choose_node(const struct state *s, const Orlop__BackupUpload *u) {
    const Orlop__BackupRecovery *m = backups_get(s)->recovery;
    const char *mapped = restore_plan_lookup_value(m->nodes, m->n_nodes, u->node);
    const struct node *n = state_node(s, mapped ? mapped : u->node);
    if (n && n->up) return n;
    for (size_t i = 0; (n = map_next_value(&s->nodes, &i));)
        if (n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE) return n;
    return NULL;
}

static int download_batch(struct operation *op) {
    struct restore_sandboxes_op *x = work_of(op);
    const Orlop__BackupApp *batch = current_batch(op);
    const Orlop__BackupUpload *u = batch->uploads[0];
    Orlop__BackupUpload needed = *u;
    needed.parts = NULL;
    needed.names = NULL;
    needed.n_parts = needed.n_names = 0;
    for (size_t i = 0; i < u->n_parts; i++) {
        if (!is_disk_needed(op, i)) continue;
        PB_LIST_ADD(&op->arena, &needed, parts, u->parts[i]);
        PB_LIST_ADD(&op->arena, &needed, names, u->names[i]);
    }
    if (!needed.n_parts) return op_delay(op, 0, restore_next_batch);

    const struct node *n = choose_node(&op->sched->state, u);
    if (!n) return err_say(&op->err, -EHOSTDOWN, "no node is up and active");
    if (!(x->node = arena_strdup(&op->arena, n->name))) return -ENOMEM;
    int r = op_set_download(op, batch, &needed);
    if (!r) r = op_hold_snapshot_gc(op, x->node, batch->status->app);
    if (r < 0) return r;

    op_progress(op, "%s: downloading disks (%zu) to %s", batch->status->app, needed.n_parts,
                x->node);
    x->disk = 0;
    return op_call_backup_step(op, x->node, NODE_STEP(DOWNLOAD), add_next_snapshot);
}

static int release_next_tenant(struct operation *op) {
    struct restore_sandboxes_op *x = work_of(op);
    const Orlop__BackupCatalog *c = backup_of(op)->catalog;
    Orlop__BackupChange change = ORLOP__BACKUP_CHANGE__INIT;
    while (x->disk < c->n_sandbox_disks) {
        change.restored_app = c->sandbox_disks[x->disk++]->status->app;
        if (!backups_is_restoring(&op->sched->state, change.restored_app) ||
            strv_has(&x->failed, change.restored_app))
            continue;
        op_progress(op, "%s: restored", change.restored_app);
        return op_propose_backup_change(op, &change, release_next_tenant);
    }
    return x->next(op);
}

static int restore_next_batch(struct operation *op) {
    struct restore_sandboxes_op *x = work_of(op);
    const Orlop__BackupCatalog *c = backup_of(op)->catalog;
    op_release_snapshot_gc(op);
    op->on_error = record_failure;
    while (x->batch < c->n_sandbox_disks)
        if (backups_is_restoring(&op->sched->state, c->sandbox_disks[x->batch++]->status->app))
            return download_batch(op);

    op->on_error = NULL;
    x->disk = 0;
    return release_next_tenant(op);
}

int restore_sandboxes_run(struct restore_sandboxes_op *x, op_step *next) {
    x->next = next;
    return op_delay(&x->base.fetch.op.base, 0, restore_next_batch);
}
