// SPDX-License-Identifier: Apache-2.0
/* Tests a cluster restore: each node downloads and verifies the data that it would get, and discards it.
 * Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_RESTORE_TEST_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_RESTORE_TEST_H

#include "fetch.h"

struct restore_test {
    /* Inputs */
    Orlop__KeyValue *const *nodes; /* maps the backup's nodes to this cluster's */
    size_t n_nodes;
    const struct err *over_quota; /* from the plan; NULL if `resumed` */
    bool resumed;                 /* only the apps that still wait for their data */
    bool overwrites;              /* host paths may have data */
    bool frees_space;             /* each app replaces data that the nodes have now */

    /* Private */
    size_t app, upload; /* the current ones, in the catalog */
    struct err failure; /* the first one */
    op_step *next;
};

/* The start of an operation that uses restore_test_run. */
struct restore_test_op {
    struct fetch_op fetch;
    struct restore_test test;
};

/* An action (backup_op.h) that tests the data of `catalog`. A dry run reports every app that fails, and the images.
 * Otherwise the first failure ends the test. */
must_use int restore_test_run(struct restore_test_op *x, op_step *next);

#endif
