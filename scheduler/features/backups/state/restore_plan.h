// SPDX-License-Identifier: Apache-2.0
/* Plans a cluster restore: maps the backup's nodes to the present ones, and rewrites its state for
 * them. The new state has no tasks or snapshots, all its volumes are lost, and each app with data
 * waits in BackupRecovery. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_RESTORE_PLAN_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_RESTORE_PLAN_H

#include "backups.h"

struct restore_plan {
    /* Inputs */
    struct arena *arena;
    const struct state *present;
    const Orlop__BackupRestoreRequest *request; /* with its repository */
    const Orlop__NodeBackupResponse *source;    /* of the step that read the catalog, or NULL */
    const Orlop__BackupCatalog *catalog;
    const char *image_node; /* gets the backup's images */

    /* Results, in the arena */
    Orlop__BackupPlan plan;
    Orlop__Snapshot *state;
    ProtobufCBinaryData packed;          /* the same */
    Orlop__BackupRepository *repository; /* with the nodes' key */
    const struct err *over_quota;        /* for each app of the catalog: restore_plan_check_quota */
};

/* SAVED is the backup's packed Snapshot. */
must_use int restore_plan_make(struct restore_plan *p, ProtobufCBinaryData saved, struct err *why);

/* -EDQUOT if APP's data, which a restore passes through a snapshot, exceeds the disk quota that its tenant has in S. */
must_use int restore_plan_check_quota(const struct state *s, const Orlop__BackupApp *app,
                                      struct err *why);

/* The value of KEY among the N PAIRS, or NULL. */
const char *restore_plan_lookup_value(Orlop__KeyValue *const *pairs, size_t n, const char *key);
/* Adds PART of APP to SNAP, as stored on NODE. False: NODE already has that volume or path, which
 * happens when several nodes' copies are mapped to one node. */
bool restore_plan_add_part(struct arena *a, const Orlop__BackupApp *app,
                           const Orlop__SnapPart *part, const struct node *node, Orlop__Snap *snap);
/* Renames the nodes in the placement constraints of APP. Returns how many it has changed. */
size_t restore_plan_remap_constraints(struct arena *a, Orlop__KeyValue *const *nodes, size_t n,
                                      Orlop__App *app);

#endif
