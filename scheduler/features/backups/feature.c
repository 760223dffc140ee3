// SPDX-License-Identifier: Apache-2.0
/* The backups feature: its schedule, status and problems. See README.md. */
#include <fcntl.h>

#include "api.h"
#include "backup_op.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/model/backup.h"
#include "proto/model/zone.h"
#include "restore_room.h"
#include "scheduler/problems/derive.h"
#include "state/coverage.h"

enum { BACKUP_MIN_INTERVAL_MS = 10000 }; /* in case an attempt cannot even be logged */

static void init_backups_feature(struct sched *s) {
    char path[PATHS_FULL_MAX];
    list_init(&backups_leader(s)->ops);
    int r = *s->paths.run ? fd_remove_tree(AT_FDCWD, paths_run(&s->paths, BACKUP_DIR, path)) : 0;
    if (r < 0) log_warn("backup.cleanup", "path=\"%s\" err=\"%s\"", path, err_text(r));
}

static void tick_backups(struct sched *s, bool may_plan) {
    struct backups_leader *leader = backups_leader(s);
    const Orlop__BackupState *m = backups_get(&s->state);
    if (!s->ready) leader->restore_error = (struct err){0};
    if (clock_mono_ms() >= leader->planned.until_ms) backups_drop_cached_catalog(s);
    if (!may_plan || !m) return;
    cluster_restore_tick(s);
    if (m->settings->paused || clock_mono_ms() < leader->not_before_ms ||
        sched_now_ms(s) < backups_next_ms(m))
        return;
    leader->not_before_ms = clock_mono_ms() + BACKUP_MIN_INTERVAL_MS;
    api__backup_run(s, NULL, NULL);
}

static const char *pending_restore_error(const struct sched *s, const Orlop__BackupState *m) {
    const struct err *err = &backups_leader(s)->restore_error;
    return m->recovery && m->recovery->n_apps && err->code ? err->text : NULL;
}

static void report_backup_problems(struct sched *s, const struct problem_sink *to) {
    const Orlop__BackupState *m = backups_get(&s->state);
    struct finding failed = {.kind = PROBLEM_BACKUP_FAILED},
                   overdue = {.kind = PROBLEM_BACKUP_OVERDUE};
    char time[ZONE_TEXT_MAX];
    if (!m) return;
    const char *error = pending_restore_error(s, m);
    if (error) failed.remedy = "fix the cause, then run `orlop restore --cluster` again";
    if (!error) error = backup_last_error(s);
    if (error) problem_report(to, failed, "%s", error);
    if (!m->settings->paused) restore_room_report_low_disk(s, m->record, to);
    if (m->settings->paused) {
        overdue.remedy = "once no other cluster uses the repository, run `orlop backup setup`";
        problem_report(to, overdue, "backups are paused since the restore");
    } else if (to->now_ms > (overdue.since_ms = backups_overdue_at_ms(m))) {
        int64_t since_ms =
            m->record->success ? m->record->success_unix_ms : m->settings->since_unix_ms;
        problem_report(to, overdue, "no backup has succeeded since %s",
                       zone_format(&(struct zone){0}, since_ms / 1000, time));
    }
}

static void fill_status(struct arena *a, const struct sched *s, const Orlop__BackupState *m,
                        Orlop__BackupStatus *out) {
    char url[BACKUP_URL_MAX];
    struct operation *op = op_find_running_backup_op(s, OP_BACKS_UP);
    const char *error = pending_restore_error(s, m);
    if (!op) op = op_find_running_backup_op(s, OP_RESTORES);
    if (!op) op = op_find_running_backup_op(s, OP_PRUNES);
    if (op) out->running = op->activity;
    if (op && *backup_of(op)->retried_error)
        out->running = backup_printf(a, "%s; restic has retried after: %s", op->activity,
                                     backup_of(op)->retried_error);
    if (!error) error = backup_last_error(s);
    if (error) out->error = backup_printf(a, "%s", error);
    out->configured = true;
    out->repository = backup_printf(a, "%s", backup_redact_url(m->settings->repository->url, url));
    out->schedule = m->settings->schedule;
    out->retention = m->settings->retention;
    out->cluster_id = backups_cluster_id(m);
    out->foreign_backups = m->record->foreign_backups;
    out->append_only = m->record->append_only;
    out->paused = m->settings->paused;
    out->last_backup = m->record->success;
    out->last_success_unix_ms = m->record->success_unix_ms;
    out->last_attempt_unix_ms = m->record->attempt_unix_ms;
    out->next_unix_ms = out->paused ? 0 : backups_next_ms(m);
    out->apps = m->record->apps;
    out->n_apps = m->record->n_apps;
    out->restoring = m->recovery ? m->recovery->apps : NULL;
    out->n_restoring = m->recovery ? m->recovery->n_apps : 0;
    coverage_list_omitted(a, &s->state, m->record, out);
}

static void respond_with_status(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *) {
    const Orlop__BackupState *m = backups_get(&s->state);
    Orlop__BackupStatus status = ORLOP__BACKUP_STATUS__INIT;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    if (m) fill_status(&a, s, m, &status);
    if (a.exhausted)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, &status.base);
}

static const struct method_binding backup_methods[] = {
    {ORLOP__BACKUP_METHOD__BACKUP_SETUP, .handler = api__backup_setup},
    {ORLOP__BACKUP_METHOD__BACKUP_DISABLE, .handler = api__backup_disable},
    {ORLOP__BACKUP_METHOD__BACKUP_RUN, .handler = api__backup_run},
    {ORLOP__BACKUP_METHOD__BACKUP_STATUS, .handler = respond_with_status},
    {ORLOP__BACKUP_METHOD__BACKUP_LIST, .handler = api__backup_list},
    {ORLOP__BACKUP_METHOD__BACKUP_FETCH, .handler = api__backup_fetch},
    {ORLOP__BACKUP_METHOD__BACKUP_PLAN, .handler = api__backup_plan},
    {ORLOP__BACKUP_METHOD__BACKUP_DRY_RUN, .handler = api__backup_dry_run},
    {ORLOP__BACKUP_METHOD__BACKUP_RESTORE, .handler = api__backup_restore},
    {ORLOP__BACKUP_METHOD__BACKUP_PASSPHRASE, .handler = api__backup_passphrase},
    {ORLOP__BACKUP_METHOD__BACKUP_PRUNE, .handler = api__backup_prune},
    {0},
};

const struct feature backups_feature = {
    .methods = backup_methods,
    .data_size = sizeof(struct backups_leader),
    .start = init_backups_feature,
    .fini = backups_drop_cached_catalog,
    .tick = tick_backups,
    .cluster_problems = report_backup_problems,
};
