// SPDX-License-Identifier: Apache-2.0
/* Warns of nodes that lack the disk space to restore an app beside its current data. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_RESTORE_ROOM_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_RESTORE_ROOM_H

#include "backup.pb-c.h"
#include "scheduler/core/sched.h"
#include "scheduler/problems/derive.h"

/* Sets RECORD's `restore_sizes`, which borrow from C. */
void restore_room_record_sizes(struct arena *a, const Orlop__BackupCatalog *c,
                               Orlop__BackupRecord *record);
void restore_room_report_low_disk(const struct sched *s, const Orlop__BackupRecord *record,
                                  const struct problem_sink *to);

#endif
