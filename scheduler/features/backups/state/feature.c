// SPDX-License-Identifier: Apache-2.0
/* Stores the BackupState, and registers it with the state machine. */
#include <sys/param.h>

#include "backups.h"
#include "contents.h"
#include "proto/base/mem.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/data/bind_mounts.h"
#include "scheduler/state/state_feature.h"
#include "shared_paths.h"

struct backups {
    struct arena arena;
    Orlop__BackupState *m;
};

const Orlop__BackupState *backups_get(const struct state *s) {
    return s->backups ? s->backups->m : NULL;
}

const char *backups_cluster_id(const Orlop__BackupState *m) {
    return m->settings->paused ? m->record->paused_cluster_id : m->record->cluster_id;
}

int64_t backups_last_app_backup_ms(const struct state *s, const char *app) {
    const Orlop__BackupState *m = backups_get(s);
    for (size_t i = 0; m && i < m->record->n_apps; i++)
        if (str_eq(m->record->apps[i]->app, app)) return m->record->apps[i]->time_unix_ms;
    return 0;
}

bool backups_is_restoring(const struct state *s, const char *app) {
    const Orlop__BackupState *m = backups_get(s);
    return m && m->recovery && pb_list_has(m->recovery->apps, m->recovery->n_apps, app);
}

static void free_backups(struct state *s) {
    if (s->backups) arena_fini(&s->backups->arena);
    mem_free(steal_ptr(&s->backups));
}

/* M may borrow from the message that it replaces. */
static int store_backups(struct state *s, const Orlop__BackupState *m, struct err *why) {
    if (!m->record || !m->settings || !m->settings->repository || !m->settings->retention)
        return err_say(why, -EINVAL, "backups are not configured");
    struct backups *b = mem_alloc(sizeof *b);
    if (!b) return -ENOMEM;
    arena_init(&b->arena, SIZE_MAX / 2); /* M was decoded within a budget */
    b->m = arena_copy(&b->arena, &m->base);
    free_backups(s);
    s->backups = b;
    return b->m ? 0 : -ENOMEM;
}

/* The volumes of a removed app stay marked as lost. */
static int remove_app_from_pending_restore(struct state *s, const char *app, bool) {
    if (!backups_is_restoring(s, app)) return 0;
    Orlop__BackupRecovery *m = s->backups->m->recovery;
    size_t kept = 0;
    for (size_t i = 0; i < m->n_apps; i++)
        if (!str_eq(m->apps[i], app)) m->apps[kept++] = m->apps[i];
    m->n_apps = kept;
    return 0;
}

static int apply_backups_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                               struct err *why) {
    if (e->what_case != ORLOP__ENTRY__WHAT_BACKUP) return ENTRY_NOT_HANDLED;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__BackupChange *c = arena_unpack(&a, &orlop__backup_change__descriptor,
                                                e->backup->change.data, e->backup->change.len);
    if (!c) return arena_error(&a, "the backup entry", why);
    if (*c->restored_app) return remove_app_from_pending_restore(s, c->restored_app, false);
    if (c->disable) {
        free_backups(s);
        return 0;
    }
    Orlop__BackupState next = ORLOP__BACKUP_STATE__INIT;
    if (s->backups) next = *s->backups->m;
    if (c->settings) next.settings = c->settings;
    if (c->record) next.record = c->record;
    return store_backups(s, &next, why);
}

static int save_backups(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!s->backups) return 0;
    out->backups.data = arena_alloc(a, protobuf_c_message_get_packed_size(&s->backups->m->base));
    if (!out->backups.data) return -ENOMEM;
    out->backups.len = protobuf_c_message_pack(&s->backups->m->base, out->backups.data);
    return 0;
}

static int load_backups(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    if (!m->backups.len) return 0;
    SCOPED_ARENA(a, (size_t) 4 * PB_LIST_BUDGET_BYTES);
    const Orlop__BackupState *stored =
        arena_unpack(&a, &orlop__backup_state__descriptor, m->backups.data, m->backups.len);
    int r = stored ? store_backups(s, stored, why) : arena_error(&a, "the backup settings", why);
    return state_load_result(r, "the backup configuration", why);
}

static int clamp_backup_times(struct state *s) {
    const Orlop__BackupState *m = backups_get(s);
    if (!m) return 0;
    m->settings->since_unix_ms = MIN(m->settings->since_unix_ms, s->now_ms);
    m->record->attempt_unix_ms = MIN(m->record->attempt_unix_ms, s->now_ms);
    m->record->success_unix_ms = MIN(m->record->success_unix_ms, s->now_ms);
    return 0;
}

/* A restored copy of a cluster must not expire the original's backups, or reuse their numbers. */
static int pause_backups(struct state *s, struct replaced_state *) {
    if (s->backups) s->backups->m->settings->paused = true;
    return 0;
}

static int check_data_is_restored(const struct task *t, struct err *why) {
    const struct app *a = t->service->app;
    if (backups_is_restoring(a->state, a->name))
        return err_say(why, -ENODATA,
                       "waits for its data from the backup; see `orlop backup status`");

    const char *other = binds_include_all_writable(a->state)
                            ? shared_paths_find_awaited_app(a->state, t->def->def)
                            : NULL;
    if (!other) return 0;
    return err_say(why, -ENODATA,
                   "waits for the data of app %s, with which it shares a host path; see `orlop "
                   "backup status`",
                   other);
}

static int is_restoring(const struct state *s, const char *app) {
    return backups_is_restoring(s, app);
}

const struct state_feature backups_state = {
    .is_restoring = is_restoring,
    .apply = apply_backups_entry,
    .save = save_backups,
    .load = load_backups,
    .fini = free_backups,
    .clamp_times = clamp_backup_times,
    .backup_restored = pause_backups,
    .app_removing = remove_app_from_pending_restore,
    .find_backup = contents_restore_command,
    .check_task_data = check_data_is_restored,
};
