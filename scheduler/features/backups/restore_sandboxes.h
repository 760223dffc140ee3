// SPDX-License-Identifier: Apache-2.0
/* The part of a cluster restore that gives paused sandboxes and templates their snapshots again. It can be repeated. Loop
 * thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_RESTORE_SANDBOXES_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_RESTORE_SANDBOXES_H

#include "restore_test.h"

/* The start of an operation that uses restore_sandboxes_run. */
struct restore_sandboxes_op {
    struct restore_test_op base;
    size_t batch, disk; /* the next of each */
    char *node;         /* has the current batch */
    struct strv failed; /* the names of BackupRecovery.apps that must keep waiting */
    struct err failure; /* the first */
    op_step *next;
};

/* An action (backup_op.h). NEXT also follows after failures. */
must_use int restore_sandboxes_run(struct restore_sandboxes_op *x, op_step *next);

#endif
