// SPDX-License-Identifier: Apache-2.0
/* The handlers of the BackupMethod requests. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_API_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_API_H

#include "scheduler/core/feature.h"

method_handler api__backup_setup, api__backup_disable;    /* setup.c */
method_handler api__backup_run;                           /* run.c; the stream may be NULL */
method_handler api__backup_list, api__backup_fetch;       /* fetch.c */
method_handler api__backup_plan, api__backup_restore;     /* cluster_restore.c */
method_handler api__backup_dry_run;                       /* the same */
method_handler api__backup_passphrase, api__backup_prune; /* maintenance.c */

/* Why the last backup that has ended failed, or NULL. */
const char *backup_last_error(const struct sched *s);
/* Continues a cluster restore that has apps left. Call once a second on the leader. */
void cluster_restore_tick(struct sched *s);

#endif
