// SPDX-License-Identifier: Apache-2.0
/* The replicated state of cluster backups: one BackupState message. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_BACKUPS_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_BACKUPS_H

#include "backup.pb-c.h"
#include "scheduler/state/state.h"

/* NULL: backups are not configured. Otherwise only `recovery` can be absent. */
const Orlop__BackupState *backups_get(const struct state *s);
/* This cluster's name in the repository; "": it has none yet. */
const char *backups_cluster_id(const Orlop__BackupState *m);
/* When the oldest part of APP's newest backup was captured, in Unix ms; 0: there is none. */
int64_t backups_last_app_backup_ms(const struct state *s, const char *app);
/* Whether APP waits for its data after a cluster restore. */
bool backups_is_restoring(const struct state *s, const char *app);

must_use int backups_check_settings(const Orlop__BackupSettings *m, struct err *why);
/* When the next backup should start, which may be in the past. A failed one is retried three times. */
int64_t backups_next_ms(const Orlop__BackupState *m);
/* The time by which another backup should have succeeded. */
int64_t backups_overdue_at_ms(const Orlop__BackupState *m);

#endif
