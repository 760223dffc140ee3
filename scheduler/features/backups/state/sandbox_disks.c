// SPDX-License-Identifier: Apache-2.0
#include "sandbox_disks.h"

#include <errno.h>

#include "coverage.h"
#include "data_snapshots.h"
#include "scheduler/features/sandboxes/state/table.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/rows.h"

/* A batch also keeps the disks of deleted sandboxes in the repository, so it is not reused for long. */
enum { BATCH_DISKS = 256, REUSE_MS = 7 * 86400 * 1000 };

static void add_key(struct sandbox_disks *d, struct map *set, const char *key) {
    d->arena->exhausted |= map_set(set, key, d) < 0;
}

static const Orlop__SnapPart *disk_of(const Orlop__Snap *m) {
    for (size_t i = 0; i < m->n_parts; i++)
        if (!snap_is_memory(m->parts[i]->place)) return m->parts[i];
    return NULL;
}

static Orlop__BackupAppStatus *status_of_tenant(struct sandbox_disks *d, const char *tenant,
                                                int64_t now_ms) {
    char name[TENANT_FULL_MAX];
    Orlop__BackupAppStatus *m = map_get(&d->tenants, tenant);
    if (m || !(m = pb_new(d->arena, backup_app_status))) return m;
    m->app = arena_strdup(d->arena, sandbox_backup_name(tenant, name));
    m->time_unix_ms = now_ms;
    m->backup = d->catalog->info->number;
    m->with_sandboxes = true;
    d->arena->exhausted |= map_set(&d->tenants, tenant, m) < 0;
    return m;
}

bool sandbox_disks_begin(struct sandbox_disks *d, int64_t now_ms) {
    char id[SANDBOX_ID_LEN + 1];
    const Orlop__Snap *m;
    for (size_t i = 0; (m = snaps_next_in(d->state, SNAPS_OF_SANDBOXES, &i));) {
        const Orlop__SnapPart *disk = disk_of(m);
        if (!disk || !sandbox_snapshot_is_kept(d->state, m)) continue;
        Orlop__BackupAppStatus *status = status_of_tenant(d, tenant_of(m->app).name, now_ms);
        if (status) status->bytes += disk->bytes;
        add_key(d, &d->pending, sandbox_snapshot_owner(m->name, id));
    }
    return map_len(&d->pending) != 0;
}

/* --- earlier batches --- */

static bool is_current(const struct sandbox_disks *d, const Orlop__Snap *saved) {
    char id[SANDBOX_ID_LEN + 1];
    const Orlop__Snap *m = sandbox_kept_snapshot(d->state, sandbox_snapshot_owner(saved->name, id));
    return m && m->id == saved->id && str_eq(m->name, saved->name);
}

static void carry_over(struct sandbox_disks *d, Orlop__BackupApp *batch) {
    char id[SANDBOX_ID_LEN + 1];
    if (map_get(&d->carried, batch->uploads[0]->restic_id)) return;
    add_key(d, &d->carried, batch->uploads[0]->restic_id);
    PB_LIST_ADD(d->arena, d->catalog, sandbox_disks, batch);
    for (size_t i = 0; i < batch->n_sandbox_snaps; i++) {
        if (!is_current(d, batch->sandbox_snaps[i])) continue;
        map_del(&d->pending, sandbox_snapshot_owner(batch->sandbox_snaps[i]->name, id));
        map_del(&d->missing, id);
    }
}

void sandbox_disks_reuse(struct sandbox_disks *d, const Orlop__BackupCatalog *previous,
                         const Orlop__BackupDataSnapshots *listed, int64_t now_ms) {
    for (size_t i = 0; i < previous->n_sandbox_disks; i++) {
        Orlop__BackupApp *batch = previous->sandbox_disks[i];
        const int64_t age_ms = now_ms - batch->status->time_unix_ms;
        size_t current = 0;
        for (size_t k = 0; k < batch->n_sandbox_snaps; k++)
            current += is_current(d, batch->sandbox_snaps[k]);
        if (2 * current > batch->n_sandbox_snaps && age_ms >= 0 && age_ms < REUSE_MS &&
            data_snapshots_find(listed, batch, batch->uploads[0]))
            carry_over(d, batch);
    }
}

/* --- new batches --- */

static Orlop__BackupApp *new_batch(struct sandbox_disks *d, const Orlop__Snap *first,
                                   const struct node *n, int64_t now_ms) {
    char name[TENANT_FULL_MAX];
    Orlop__BackupApp *batch = pb_new(d->arena, backup_app);
    Orlop__BackupUpload *u = pb_new(d->arena, backup_upload);
    Orlop__BackupAppStatus *status = pb_new(d->arena, backup_app_status);
    if (!batch || !u || !status) return NULL;
    status->app = arena_strdup(d->arena, sandbox_backup_name(tenant_of(first->app).name, name));
    status->time_unix_ms = now_ms;
    u->node = arena_strdup(d->arena, n->name);
    batch->status = status;
    batch->backup = d->catalog->info->number;
    PB_LIST_ADD(d->arena, batch, uploads, u);
    return d->arena->exhausted ? NULL : batch;
}

/* The whole ID would open the sandbox's ports to whoever can list the repository. */
static void add_to_batch(struct arena *a, Orlop__BackupApp *batch, const Orlop__Snap *m,
                         const Orlop__SnapPart *disk) {
    Orlop__BackupUpload *u = batch->uploads[0];
    Orlop__Snap *copy = arena_copy(a, &m->base);
    Orlop__SnapPart *part = arena_copy(a, &disk->base);
    if (!copy || !part) return;
    copy->n_parts = 0;
    batch->status->bytes += part->bytes;
    PB_LIST_ADD(a, batch, sandbox_snaps, copy);
    PB_LIST_ADD(a, u, parts, part);
    PB_LIST_ADD(a, u, names,
                backup_printf(a, "disk-%.*s-%.12s", SANDBOX_SHORT_ID_LEN, strchr(m->name, '-') + 1,
                              part->tree));
}

Orlop__BackupApp *sandbox_disks_next_batch(struct sandbox_disks *d, int64_t now_ms) {
    Orlop__BackupApp *batch = NULL;
    const struct node *node = NULL;
    const char *id;
    for (size_t i = 0; !d->arena->exhausted && map_next(&d->pending, &i, &id, NULL);) {
        const Orlop__Snap *m = sandbox_kept_snapshot(d->state, id);
        const Orlop__SnapPart *disk = m ? disk_of(m) : NULL;
        const struct node *holder = disk ? snap_live_node_with_part(d->state, disk, node) : NULL;
        if (holder && batch && (holder != node || !tenant_same(m->app, batch->status->app)))
            continue;

        if (disk && !holder) add_key(d, &d->missing, id);
        if (holder && !batch) batch = new_batch(d, m, node = holder, now_ms);
        if (holder && batch) add_to_batch(d->arena, batch, m, disk);
        map_del(&d->pending, id);
        if (batch && batch->n_sandbox_snaps == BATCH_DISKS) break;
    }
    return batch;
}

void sandbox_disks_end_batch(struct sandbox_disks *d, Orlop__BackupApp *batch, bool is_saved) {
    char id[SANDBOX_ID_LEN + 1];
    if (is_saved) PB_LIST_ADD(d->arena, d->catalog, sandbox_disks, batch);
    for (size_t i = 0; !is_saved && i < batch->n_sandbox_snaps; i++)
        add_key(d, &d->missing, sandbox_snapshot_owner(batch->sandbox_snaps[i]->name, id));
}

/* --- the end --- */

static bool has_missing_disk(const struct sandbox_disks *d, const Orlop__BackupApp *batch) {
    char id[SANDBOX_ID_LEN + 1];
    for (size_t i = 0; i < batch->n_sandbox_snaps; i++)
        if (map_get(&d->missing, sandbox_snapshot_owner(batch->sandbox_snaps[i]->name, id)))
            return true;
    return false;
}

int sandbox_disks_finish(struct sandbox_disks *d, const Orlop__BackupCatalog *previous,
                         struct err *why) {
    const char *id;
    int r = 0;
    for (size_t i = 0; previous && i < previous->n_sandbox_disks; i++)
        if (has_missing_disk(d, previous->sandbox_disks[i]))
            carry_over(d, previous->sandbox_disks[i]);

    for (size_t i = 0; map_next(&d->missing, &i, &id, NULL);) {
        const Orlop__Snap *m = sandbox_kept_snapshot(d->state, id);
        Orlop__BackupAppStatus *status = m ? map_get(&d->tenants, tenant_of(m->app).name) : NULL;
        if (!status || *status->error) continue;
        r = err_say(why, -ENODATA,
                    "the disk of sandbox or template %.*s is not saved, and maybe others; see "
                    "`orlop sandbox ls`",
                    SANDBOX_SHORT_ID_LEN, id);
        status->error = backup_printf(d->arena, "%s", why->text);
    }
    return r;
}

void sandbox_disks_add_statuses(const struct sandbox_disks *d, Orlop__BackupRecord *record) {
    map_each (Orlop__BackupAppStatus, m, &d->tenants) PB_LIST_ADD(d->arena, record, apps, m);
}

void sandbox_disks_fini(struct sandbox_disks *d) {
    map_fini(&d->pending);
    map_fini(&d->missing);
    map_fini(&d->tenants);
    map_fini(&d->carried);
}

/* --- restoring --- */

/* Maps the ID of each owner to its newest snapshot, or to the one that SANDBOXES (by ID) has. */
static int choose_disks(const Orlop__BackupCatalog *c, const struct map *sandboxes,
                        struct map *ret) {
    char id[SANDBOX_ID_LEN + 1];
    for (size_t i = 0; i < c->n_sandbox_disks; i++)
        for (size_t k = 0; k < c->sandbox_disks[i]->n_sandbox_snaps; k++) {
            Orlop__Snap *m = c->sandbox_disks[i]->sandbox_snaps[k];
            const Orlop__Sandbox *owner = map_get(sandboxes, sandbox_snapshot_owner(m->name, id));
            const Orlop__Snap *best = map_get(ret, id);
            if (!owner || (best && str_eq(best->name, sandbox_saved_files(owner)))) continue;
            const bool is_better = !best || str_eq(m->name, sandbox_saved_files(owner)) ||
                                   m->moment_unix_ms > best->moment_unix_ms;
            if (is_better && map_set(ret, id, m) < 0) return -ENOMEM;
        }
    return 0;
}

void sandbox_disks_adjust_state(struct arena *a, const Orlop__BackupCatalog *c,
                                Orlop__Snapshot *saved) {
    struct map sandboxes = {0}, disks = {0};
    char id[SANDBOX_ID_LEN + 1];
    for (size_t i = 0; saved->sandboxes && i < saved->sandboxes->n_sandboxes; i++) {
        Orlop__Sandbox *m = saved->sandboxes->sandboxes[i];
        if (*sandbox_saved_files(m)) a->exhausted |= map_set(&sandboxes, m->id, m) < 0;
    }
    a->exhausted |= choose_disks(c, &sandboxes, &disks) < 0;

    map_each (const Orlop__Snap, disk, &disks) {
        Orlop__Sandbox *m = map_get(&sandboxes, sandbox_snapshot_owner(disk->name, id));
        if (str_eq(disk->name, sandbox_saved_files(m))) continue;
        const bool rests = m->phase == SANDBOX_PAUSED || m->phase == SANDBOX_STARTING;
        *(rests ? &m->snapshot : &m->last_pause) = disk->name;
        if (rests) m->files_lost_since_unix_ms = disk->moment_unix_ms;
    }
    map_fini(&sandboxes);
    map_fini(&disks);
}

bool sandbox_disks_is_needed(const struct state *s, const Orlop__Snap *m) {
    return sandbox_snapshot_is_owned(s, m) &&
           !sandbox_find_snapshot(s, tenant_of(m->app).name, m->name);
}
