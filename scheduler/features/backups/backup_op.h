// SPDX-License-Identifier: Apache-2.0
/* What the operations on backups share (fanout/operation.h): mutual exclusion, requests to the nodes that run restic,
 * and catalogs. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_BACKUP_OP_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_BACKUP_OP_H

#include "scheduler/fanout/operation.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "state/coverage.h"

enum { BACKUP_CATALOG_FORMAT = 1 };

#define NODE_STEP(name) ORLOP__NODE_BACKUP_REQUEST__STEP__##name

enum op_role { OP_READS = 1, OP_CONFIGURES, OP_BACKS_UP, OP_RESTORES, OP_PRUNES };

struct backup_kind {
    struct op_kind base; /* BACKUP_OP_KIND */
    enum op_role role;   /* only readers may run beside another operation */
    op_step *start;
    void (*finish)(struct operation *op); /* optional; `err` is the result */
};

/* TYPE starts with struct backup_op. Its arena must hold the whole state; catalogs are authenticated. */
#define BACKUP_OP_KIND(type)                                                                       \
    {                                                                                              \
        .size = sizeof(type), .arena_bytes = SIZE_MAX / 2, .action_hours = 24,                     \
        .finish = backup_op_finish                                                                 \
    }
void backup_op_finish(struct operation *op);

/* What an operation knows about the nodes' key in its repository. */
enum node_key { NODE_KEY_ASSUMED, NODE_KEY_MISSING, NODE_KEY_ADDED };

struct backup_op {
    struct operation base;
    void *input;                         /* a copy of the client's request */
    Orlop__BackupRepository *repository; /* initially a copy of the cluster's, or NULL */
    char *cluster_id;                    /* initially the cluster's, or "" */
    bool dry_run;                        /* it must not write to the repository */

    Orlop__NodeBackupRequest request; /* for op_call_backup_step, which resets it */
    Orlop__BackupInfo info;           /* sent with each request */
    Orlop__NodeBackupResponse *response;
    Orlop__BackupCatalog *catalog; /* of op_read_catalog */
    const Orlop__NodeBackupResponse *catalog_response;

    /* Private */
    struct list link;
    op_step *after_read;
    const char *held_app;
    struct strv held_nodes;
    char catalog_path[PATHS_FULL_MAX];
    int64_t reported_ms;

    /* Private to node_step.c */
    struct step_call *call;
    struct err helper_result;
    char retried_error[ERR_TEXT_MAX]; /* of the current call */
    enum node_key node_key;
    int64_t lock_deadline_ms; /* monotonic; 0: no step has met a lock */
    struct {
        struct strv nodes;
        size_t n_done;
        op_step *next;
    } unlock;
};

static inline struct backup_op *backup_of(struct operation *op) {
    return container_of(op, struct backup_op, base);
}

/* The catalog that a plan has read, for the restore that follows it. Reading it costs three key derivations. */
struct planned_catalog {
    struct arena arena;
    Orlop__BackupRepository *repository; /* NULL: there is none */
    Orlop__BackupCatalog *catalog;
    Orlop__NodeBackupResponse *response;
    int64_t until_ms; /* monotonic */
};

/* The leader's in-memory state. */
struct backups_leader {
    struct list ops;
    int64_t not_before_ms;      /* monotonic; for scheduled backups */
    struct err restore_error;   /* of the last attempt */
    int64_t restored_ms;        /* when that ended; monotonic */
    unsigned restore_doublings; /* of the delay before the next attempt */
    struct planned_catalog planned;
};

static inline struct backups_leader *backups_leader(const struct sched *s) {
    return feature_data(s, &backups_feature);
}

/* The first step runs later. CLIENT, INPUT and WHY may be NULL. NULL: it did not start, and CLIENT has got the error. */
struct operation *op_start(struct sched *s, const struct backup_kind *kind,
                           struct bus_stream *client, const ProtobufCMessage *input,
                           struct err *why);
struct operation *op_find_running_backup_op(const struct sched *s, enum op_role role);

/* Sets `activity`, and reports it to the client. */
void op_progress(struct operation *op, const char *fmt, ...) printf_like(2, 3);
/* Only reports TEXT, which it makes printable. */
void op_send_progress(struct operation *op, char *text);
/* Uses the client's repository, or checks that the cluster has one if GIVEN is NULL. */
must_use int op_use_repository(struct operation *op, Orlop__BackupRepository *given);
/* For a writer: the cluster's backup state. NULL: backups are not configured or are paused; see `err`. */
const Orlop__BackupState *op_require_active_backups(struct operation *op);
/* Generates `cluster_id` if it is empty. The caller stores it. */
must_use int op_ensure_cluster_id(struct operation *op);
/* Suspends garbage collection for APP on NODE. All holds until op_release_snapshot_gc must be for one app. */
must_use int op_hold_snapshot_gc(struct operation *op, const char *node, const char *app);
void op_release_snapshot_gc(struct operation *op);
/* Prepares `request` for the download of U, an upload of APP in `catalog`. The request gets its own copy of U. */
must_use int op_set_download(struct operation *op, const Orlop__BackupApp *app,
                             const Orlop__BackupUpload *u);

/* Actions. Each returns what the calling step should return. */
/* Sends `request` to NODE, which must outlive the call. NULL: to the leader's, with the passphrase.
 * Waits a while for a locked repository, and gives a reading step access to one without the nodes' key (node_step.c).
 * -ENOKEY: in a dry run, NODE needs that key, and a real restore could add it. */
must_use int op_call_backup_step(struct operation *op, const char *node,
                                 Orlop__NodeBackupRequest__Step step, op_step *next);
/* Ignores the failures of nodes, which later steps report. */
must_use int op_remove_stale_locks(struct operation *op, op_step *next);
/* Copies an image to the leader's node. */
must_use int op_copy_image_to_leader(struct operation *op, char *digest, op_step *next);
must_use int op_propose_backup_change(struct operation *op, const Orlop__BackupChange *change,
                                      op_step *next);
/* NUMBER 0: the latest (agent/backup/ownership.h). Sets `catalog` and `info`. */
must_use int op_read_catalog(struct operation *op, uint64_t number, op_step *next);
must_use int op_write_catalog(struct operation *op, const Orlop__BackupCatalog *c, op_step *next);

/* Keeps the result of op_read_catalog for a few seconds. */
void op_cache_catalog(struct operation *op);
/* As op_read_catalog, but takes the kept one if the number, the repository and its passphrase match. */
must_use int op_read_catalog_cached(struct operation *op, uint64_t number, op_step *next);
void backups_drop_cached_catalog(struct sched *s);

/* Adds the connected nodes that run restic: those with a scheduler, or with data to back up. */
must_use int op_list_backup_nodes(struct operation *op, struct strv *ret);

#endif
