// SPDX-License-Identifier: Apache-2.0
/* Validates the settings, and derives the times at which backups are due. */
#include <errno.h>
#include <sys/param.h>

#include "backups.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"
#include "proto/model/schedule.h"

enum { BACKUP_GRACE_MS = 3600000 };

int backups_check_settings(const Orlop__BackupSettings *m, struct err *why) {
    struct schedule parsed;
    int r = schedule_parse(m->schedule, NULL, &parsed, why);
    if (r < 0) return err_wrap(why, r, "invalid schedule");
    if (!m->retention->last) return err_say(why, -EINVAL, "--keep-last must be at least 1");
    return check_backup_repository(m->repository, why);
}

static int64_t next_scheduled_time_after(const Orlop__BackupSettings *m, int64_t unix_ms) {
    struct schedule s;
    int64_t from_s = MAX(0, MAX(unix_ms, m->since_unix_ms)) / 1000, next_s = ZONE_LAST_S;
    if (from_s < ZONE_LAST_S && schedule_parse(m->schedule, NULL, &s, NULL) == 0)
        next_s = schedule_next(&s, from_s);
    return MIN(next_s, ZONE_LAST_S) * 1000;
}

int64_t backups_next_ms(const Orlop__BackupState *m) {
    static const int64_t retry_minutes[] = {1, 10, 60};
    const Orlop__BackupRecord *r = m->record;
    int64_t next_ms = next_scheduled_time_after(m->settings, r->attempt_unix_ms);
    bool missed = next_scheduled_time_after(m->settings, r->success_unix_ms) <= r->attempt_unix_ms;
    if (!missed || !r->failures || r->failures > array_len(retry_minutes)) return next_ms;
    return MIN(next_ms, r->attempt_unix_ms + retry_minutes[r->failures - 1] * 60000);
}

int64_t backups_overdue_at_ms(const Orlop__BackupState *m) {
    return next_scheduled_time_after(m->settings, m->record->success_unix_ms) + BACKUP_GRACE_MS +
           2 * m->record->duration_ms;
}
