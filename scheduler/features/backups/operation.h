// SPDX-License-Identifier: Apache-2.0
/* A backup operation on the leader: a chain of steps, each of which starts one asynchronous action
 * and names the next step. Steps run from a timer, never inside another callback. An operation is
 * cancelled when leadership ends, the state is restored, or its client disconnects. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_OPERATION_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_OPERATION_H

#include <errno.h>

#include "scheduler/fanout/node_call.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "state/coverage.h"

enum { BACKUP_CATALOG_FORMAT = 1, OP_DONE = 1 };

#define NODE_STEP(name) ORLOP__NODE_BACKUP_REQUEST__STEP__##name

struct backup_op;

/* Returns 0 after starting an action, OP_DONE, or a negative errno with a message in `err`. */
typedef int op_step(struct backup_op *op);

enum op_role { OP_READS = 1, OP_CONFIGURES, OP_BACKS_UP, OP_RESTORES, OP_PRUNES };

struct op_kind {
    enum op_role role; /* only readers may run beside another operation */
    size_t size;       /* of a struct that starts with struct backup_op */
    op_step *start;
    void (*finish)(struct backup_op *op); /* optional; `err` is the result */
};

struct backup_op {
    const struct op_kind *kind;
    struct sched *sched;
    struct arena arena;                  /* if it is exhausted, the operation fails */
    struct bus_stream *client;           /* may be NULL */
    void *input;                         /* a copy of the client's request */
    Orlop__BackupRepository *repository; /* initially a copy of the cluster's, or NULL */
    char *cluster_id;                    /* initially the cluster's, or "" */
    op_step *on_error;                   /* handles the next failure; NULL: it ends the operation */
    bool detached;                       /* survives its client */
    unsigned restores;                   /* it is cancelled when sched.restores exceeds this */
    struct err err;
    char activity[ERR_TEXT_MAX];

    Orlop__NodeBackupRequest request; /* for op_call, which resets it */
    Orlop__BackupInfo info;           /* sent with each request */
    Orlop__NodeBackupResponse *response;
    Orlop__BackupCatalog *catalog; /* of op_read_catalog */
    const Orlop__NodeBackupResponse *catalog_response;

    /* Private */
    struct list link;
    op_step *next, *after_call, *after_read;
    struct timer timer;
    struct node_call *call;
    const char *node, *held_app;
    struct strv held_nodes;
    char catalog_path[PATHS_FULL_MAX];
    char retried_error[ERR_TEXT_MAX]; /* of the current call */
    uint64_t leadership;
    unsigned connect_tries;
    int64_t reported_ms;
    bool proposing, replaces_state, over;
};

/* The leader's in-memory state. */
struct backups_leader {
    struct list ops;
    int64_t not_before_ms;    /* monotonic; for scheduled backups */
    struct err restore_error; /* of the last attempt */
    int64_t restored_ms;      /* when that ended; monotonic */
};

static inline struct backups_leader *backups_leader(const struct sched *s) {
    return feature_data(s, &backups_feature);
}

/* CLIENT, INPUT and WHY may be NULL. NULL: it did not start, and CLIENT has got the error. */
struct backup_op *op_start(struct sched *s, const struct op_kind *kind, struct bus_stream *client,
                           const ProtobufCMessage *input, struct err *why);
struct backup_op *op_find(const struct sched *s, enum op_role role);
/* Replaces the client of a detached operation. */
void op_attach(struct backup_op *op, struct bus_stream *client);
void op_cancel(struct backup_op *op, int code, const char *reason);
void ops_cancel_outdated(struct sched *s);

/* Sets `activity`, and reports it to the client. */
void op_progress(struct backup_op *op, const char *fmt, ...) printf_like(2, 3);
/* Uses the client's repository, or checks that the cluster has one if GIVEN is NULL. */
must_use int op_use_repository(struct backup_op *op, Orlop__BackupRepository *given);
/* For a writer: the cluster's backup state. NULL: backups are not configured or are paused; see `err`. */
const Orlop__BackupState *op_active_state(struct backup_op *op);
/* Generates `cluster_id` if it is empty. The caller stores it. */
must_use int op_ensure_cluster_id(struct backup_op *op);
/* Suspends garbage collection for APP on NODE. All holds until op_release must be for one app. */
must_use int op_hold(struct backup_op *op, const char *node, const char *app);
void op_release(struct backup_op *op);

/* Actions. Each returns what the calling step should return. */
must_use int op_delay(struct backup_op *op, int64_t ms, op_step *next);
/* Sends `request` to NODE, which must outlive the call. NULL: to the leader's, with the passphrase. */
must_use int op_call(struct backup_op *op, const char *node, Orlop__NodeBackupRequest__Step step,
                     op_step *next);
/* Copies an image to the leader's node. */
must_use int op_collect_image(struct backup_op *op, char *digest, op_step *next);
must_use int op_propose(struct backup_op *op, Orlop__Entry__WhatCase what, void *body,
                        op_step *next);
must_use int op_change(struct backup_op *op, const Orlop__BackupChange *change, op_step *next);
/* NUMBER 0: the latest (agent/backup/ownership.h). Sets `catalog` and `info`. */
must_use int op_read_catalog(struct backup_op *op, uint64_t number, op_step *next);
must_use int op_write_catalog(struct backup_op *op, const Orlop__BackupCatalog *c, op_step *next);
/* For any other action: its callback calls op_resume. */
must_use int op_await(struct backup_op *op, op_step *next);
void op_resume(struct backup_op *op, const struct err *result);

/* Adds the connected nodes that run restic: those with a scheduler, or with data to back up. */
must_use int op_list_nodes(struct backup_op *op, struct strv *ret);

#endif
