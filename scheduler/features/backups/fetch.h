// SPDX-License-Identifier: Apache-2.0
/* Downloads one app of a backup into an ordinary snapshot. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_FETCH_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_FETCH_H

#include "backup_op.h"

/* Q is copied, and its app is "<tenant>@<app>". DONE is called once, later. NULL: it did not start. */
struct operation *backup_fetch_start(struct sched *s, const Orlop__BackupFetchRequest *q,
                                     void (*done)(void *ctx, const struct err *err), void *ctx,
                                     struct err *why);
void backup_fetch_cancel(struct operation *op); /* only before DONE, which it suppresses */

/* The start of an operation that uses fetch_app_as_snapshot. */
struct fetch_op {
    struct backup_op op;
    const Orlop__BackupApp *app; /* of op.catalog */
    const char *node;            /* the destination; NULL: the original node or its replacement */
    bool single_use;             /* as in BackupFetchRequest */
    struct spec *scope;          /* the saved app, if op.input selects services or a path */
    Orlop__Snap snap;
    size_t n_downloaded;
    op_step *next;
};

/* An action (backup_op.h) that creates the snapshot NAME from `app`. */
must_use int fetch_app_as_snapshot(struct fetch_op *x, const char *name, op_step *next);

#endif
