// SPDX-License-Identifier: Apache-2.0
/* Takes one backup:
 *
 *   log the attempt -> check the owner -> [remove stale locks] -> for each app: capture, upload
 *     -> upload the disks of sandboxes -> collect images -> verify -> check the owner, upload the catalog -> log the success -> expire -> log the end
 *
 * If an app, node or image fails, the rest is still saved, and the backup is marked incomplete. The
 * catalog then refers to the missing data in the previous backup (state/contents.h). A failed
 * verification also makes it incomplete, and nothing expires then. */
#include <inttypes.h>

#include "api.h"
#include "backup_op.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"
#include "proto/model/microvm.h"
#include "restore_room.h"
#include "scheduler/features/snapshots/snap_capture.h"
#include "scheduler/state/previews.h"
#include "state/contents.h"
#include "state/sandbox_disks.h"

enum { RUN_BUSY_TRIES = 15, RUN_BUSY_MS = 2000, RUN_CHANGED_TRIES = 4 };

struct backup_run {
    struct backup_op op;
    Orlop__BackupRecord *record;
    Orlop__BackupCatalog catalog;
    Orlop__BackupInfo info;
    Orlop__BackupRecord found;                 /* only the notes field is used */
    const Orlop__BackupDataSnapshots *parents; /* NULL: the agent did not list them */
    struct map visited;                        /* names of apps, and digests of images */
    struct data_list data;                     /* the inventory, once the deployed apps are saved */
    struct err failure;                        /* the first failure */
    uint64_t added_bytes;
    bool needs_previous, has_previous, verify_started, verified;
    struct sandbox_disks disks;

    /* The current app or image */
    Orlop__BackupApp *app;
    struct choice choice;
    bool chosen;
    size_t n_known_notes, n_uploaded;
    struct snap_capture *capture;
    char *digest, *image;
    bool image_optional; /* no deployed app uses it, so nodes may have deleted it */
    unsigned tries, changed_tries;
};

static op_step run_next_backup_step, capture_app, copy_image_to_leader;

static struct backup_run *run_of(struct operation *op) {
    return container_of(op, struct backup_run, op.base);
}

static int propose_backup_record(struct operation *op, op_step *next) {
    Orlop__BackupChange change = ORLOP__BACKUP_CHANGE__INIT;
    change.record = run_of(op)->record;
    return op_propose_backup_change(op, &change, next);
}

/* --- finishing a backup ----------------------------------------------------------------------- */

static int report_result(struct operation *op) {
    struct backup_run *x = run_of(op);
    char all[BACKUP_SIZE_MAX], added[BACKUP_SIZE_MAX];
    if (x->failure.code) return err_say(&op->err, -EIO, "%s", x->failure.text);
    if (x->record->foreign_backups)
        op_progress(op, "keeping the backups of other clusters (%u); see 'orlop backup status'",
                    x->record->foreign_backups);
    op_progress(op, "backup %" PRIu64 " is complete: %s of app data; %s added before compression",
                x->info.number, backup_format_size(x->info.bytes, all),
                backup_format_size(x->added_bytes, added));
    return OP_DONE;
}

static int propose_final_record(struct operation *op) {
    struct backup_run *x = run_of(op);
    op->on_error = NULL;
    x->record->error = backup_printf(&op->arena, "%s", x->failure.text);
    if (!x->failure.code) x->record->failures = 0;
    return propose_backup_record(op, report_result);
}

static int backup_failed(struct operation *op) {
    struct backup_run *x = run_of(op);
    /* Another cluster uses the repository. Reuse the number, or retries would exceed its numbers and be accepted. */
    if (op->err.code == -ESTALE) x->record->attempt--;
    err_say(&x->failure, -EIO, "backup %" PRIu64 " failed: %s", x->info.number, op->err.text);
    return propose_final_record(op);
}

static int expiry_done(struct operation *op) {
    run_of(op)->record->append_only = false;
    return propose_final_record(op);
}

static int expiry_failed(struct operation *op) {
    struct backup_run *x = run_of(op);
    if (op->err.code == -EROFS) {
        x->record->append_only = true;
        op_progress(op, "keeping expired backups: %s", op->err.text);
        return propose_final_record(op);
    }
    if (!x->failure.code)
        err_say(&x->failure, -EIO,
                "backup %" PRIu64 " is complete, but expired ones were not deleted: %s",
                x->info.number, op->err.text);
    return propose_final_record(op);
}

static int expire_backups(struct operation *op) {
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    backup_of(op)->request.expiry = backup_of(op)->response->expiry;
    if (state)
        backup_of(op)->request.retention =
            arena_copy(&op->arena, &state->settings->retention->base);
    op->on_error = expiry_failed;
    op_progress(op, "deleting expired backups");
    return op_call_backup_step(op, NULL, NODE_STEP(EXPIRE), expiry_done);
}

static int catalog_saved(struct operation *op) {
    struct backup_run *x = run_of(op);
    Orlop__BackupRecord *m = x->record;
    x->added_bytes += backup_of(op)->response->bytes;
    m->notes = x->found.notes;
    m->n_notes = x->found.n_notes;
    m->contents = x->catalog.contents;
    m->images = coverage_list_saved_images(&op->arena, &x->catalog);
    m->n_apps = 0;
    for (size_t i = 0; i < x->catalog.n_apps; i++)
        PB_LIST_ADD(&op->arena, m, apps, x->catalog.apps[i]->status);
    sandbox_disks_add_statuses(&x->disks, m);
    if (x->info.complete) {
        m->success = x->info.number;
        m->success_unix_ms = x->info.time_unix_ms;
        m->duration_ms = sched_now_ms(op->sched) - x->info.time_unix_ms;
        m->error = backup_printf(&op->arena, "the deletion of expired backups was interrupted");
        m->failures = 1;
    }
    m->foreign_backups = backup_of(op)->response->foreign_backups;
    restore_room_record_sizes(&op->arena, &x->catalog, m);
    if (x->verified && backup_of(op)->response->nothing_expires) return expiry_done(op);
    return x->verified ? propose_backup_record(op, expire_backups) : propose_final_record(op);
}

static int save_catalog(struct operation *op) {
    struct backup_run *x = run_of(op);
    Orlop__BackupCatalog *c = &x->catalog;
    Orlop__BackupStatus omitted = ORLOP__BACKUP_STATUS__INIT;
    struct contents contents = {.arena = &op->arena,
                                .state = &op->sched->state,
                                .data = &x->data,
                                .previous = x->op.catalog,
                                .catalog = c,
                                .found = &x->found};
    contents_finalize_catalog(&contents);
    if (op->arena.exhausted) return -ENOMEM;
    if (contents.missing.code && !x->failure.code)
        err_say(&x->failure, -EIO, "backup %" PRIu64 " is incomplete: %s", x->info.number,
                contents.missing.text);
    x->info.complete = !x->failure.code;
    coverage_list_omitted(&op->arena, &op->sched->state, &x->found, &omitted);
    c->not_covered = omitted.not_covered;
    c->n_not_covered = omitted.n_not_covered;
    for (size_t i = 0; i < c->n_not_covered; i++)
        op_progress(op, "not saved: %s", c->not_covered[i]);
    op_progress(op, "uploading the cluster state and images");
    return op_write_catalog(op, c, catalog_saved);
}

/* --- apps and images ------------------------------------------------------------------------- */

static bool should_retry(struct backup_run *x) {
    return (x->op.base.err.code == -EBUSY || x->op.base.err.code == -EAGAIN) &&
           ++x->tries < RUN_BUSY_TRIES;
}

static void note_failure(struct backup_run *x, const char *what) {
    op_progress(&x->op.base, "%s: failed: %s", what, x->op.base.err.text);
    if (!x->failure.code)
        err_say(&x->failure, -EIO, "backup %" PRIu64 " is incomplete: %s: %s", x->info.number, what,
                x->op.base.err.text);
}

static void release_current_app_snapshot(struct backup_run *x) {
    if (x->capture) snap_capture_cancel(steal_ptr(&x->capture));
    if (x->chosen) selection_fini(&x->choice);
    x->chosen = false;
    x->n_uploaded = 0;
    op_release_snapshot_gc(&x->op.base);
}

static int retry_or_skip_failed_app(struct operation *op) {
    struct backup_run *x = run_of(op);
    Orlop__BackupAppStatus *status = x->app->status;
    release_current_app_snapshot(x);
    orlop__backup_app__init(x->app);
    x->app->status = status;
    status->bytes = 0;
    /* The next capture copies the files that have changed, and restic already has the others. */
    if (op->err.code == -ETXTBSY && ++x->changed_tries < RUN_CHANGED_TRIES) {
        op_progress(op, "%s: trying again: %s", status->app, op->err.text);
        return op_delay(op, RUN_BUSY_MS, capture_app);
    }
    if (op->err.code == -ETXTBSY)
        err_wrap(&op->err, -ENOSPC, "files keep changing; free the disk space for a copy of them");
    if (should_retry(x)) return op_delay(op, RUN_BUSY_MS, capture_app);
    status->error = backup_printf(&op->arena, "%s", op->err.text);
    note_failure(x, status->app);
    x->needs_previous = true;
    PB_LIST_ADD(&op->arena, &x->catalog, apps, x->app);
    return op_delay(op, 0, run_next_backup_step);
}

static int app_saved(struct operation *op) {
    struct backup_run *x = run_of(op);
    x->app->status->time_unix_ms = x->app->n_uploads ? x->choice.snap.moment_unix_ms : 0;
    if (x->choice.unavailable.code) {
        op->err = x->choice.unavailable;
        x->app->status->error = backup_printf(&op->arena, "%s", op->err.text);
        note_failure(x, x->app->status->app);
        x->needs_previous = true;
    }
    if (x->app->n_uploads || x->choice.unavailable.code)
        PB_LIST_ADD(&op->arena, &x->catalog, apps, x->app);
    return op_delay(op, 0, run_next_backup_step);
}

static Orlop__BackupParent *find_parent(struct backup_run *x, const char *node) {
    Orlop__BackupParent *parent = x->parents ? pb_new(&x->op.base.arena, backup_parent) : NULL;
    for (size_t i = 0; parent && i < x->parents->n_snapshots; i++) {
        const Orlop__BackupDataSnapshot *m = x->parents->snapshots[i];
        if (str_eq(m->app, x->app->status->app) && str_eq(m->node, node))
            parent->restic_id = m->restic_id;
    }
    return parent;
}

static int upload_next(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct backup_run *x = run_of(op);
    char size[BACKUP_SIZE_MAX];
    uint64_t bytes = 0;
    if (x->n_uploaded) {
        x->app->uploads[x->n_uploaded - 1]->restic_id = b->response->restic_id;
        x->added_bytes += b->response->bytes;
    }
    if (x->n_uploaded == x->app->n_uploads) return app_saved(op);
    const Orlop__BackupUpload *u = b->request.upload = x->app->uploads[x->n_uploaded++];
    for (size_t i = 0; i < u->n_parts; i++) bytes += u->parts[i]->bytes;
    x->app->status->bytes += bytes;
    b->request.app = x->app->status->app;
    b->request.parent = find_parent(x, u->node);
    b->info = x->info;
    op_progress(op, "%s: backing up %s from %s", b->request.app, backup_format_size(bytes, size),
                u->node);
    return op_call_backup_step(op, u->node, NODE_STEP(UPLOAD), upload_next);
}

/* A capture lists the parts of each node together. */
static int group_parts_by_node_and_upload(struct operation *op) {
    struct backup_run *x = run_of(op);
    struct arena *a = &op->arena;
    Orlop__Snap *snap = x->app->snap = arena_copy(a, &x->choice.snap.base);
    Orlop__BackupUpload *u = NULL;
    x->app->manifest = arena_copy(a, &x->choice.spec->app->base);
    x->app->backup = x->info.number;
    if (!snap) return err_say(&op->err, -ENOMEM, "cannot copy the snapshot's description");
    for (size_t i = 0; i < snap->n_parts; i++) {
        if (!u || !str_eq(u->node, snap->parts[i]->node)) {
            if (!(u = pb_new(a, backup_upload))) return -ENOMEM;
            u->node = snap->parts[i]->node;
            PB_LIST_ADD(a, x->app, uploads, u);
        }
        PB_LIST_ADD(a, u, names, backup_part_name(a, u, snap->parts[i]->place));
        PB_LIST_ADD(a, u, parts, snap->parts[i]);
    }
    snap->n_parts = 0;
    for (size_t i = x->n_known_notes; i < snap->n_left_out; i++)
        PB_LIST_ADD(a, &x->found, notes, backup_printf(a, "%s: %s", snap->app, snap->left_out[i]));
    op_progress(op, "%s: paused for %u ms", snap->app, (snap->still_us + 999) / 1000);
    return upload_next(op);
}

static void on_app_captured(void *ctx, const struct err *err) {
    run_of(ctx)->capture = NULL;
    op_resume(ctx, err);
}

/* The capture is not stored as a snapshot, so it uses no quota, and is deleted after the upload. */
static int capture_app(struct operation *op) {
    struct backup_run *x = run_of(op);
    const char *name = x->app->status->app, *node;
    const struct state *s = &op->sched->state;
    const struct app *a = data_deployed_app(s, name);
    if (a && !coverage_has_app(a)) return op_delay(op, 0, run_next_backup_step);
    op->on_error = retry_or_skip_failed_app;
    if (backups_is_restoring(s, name))
        return err_say(&op->err, -ENODATA, "its data has not been restored yet");
    x->chosen = true;
    int r = contents_select_app_data(&x->choice, s, name, &x->catalog, &op->err);
    if (r < 0) return r;
    if (!x->choice.n_places) return app_saved(op);
    x->n_known_notes = x->choice.snap.n_left_out;
    if (!x->tries) op_progress(op, "%s: taking a snapshot", name);
    void *request;
    for (size_t i = 0; !r && map_next(&x->choice.nodes, &i, &node, &request);) {
        ((Orlop__CaptureRequest *) request)->for_backup = true;
        r = op_hold_snapshot_gc(op, node, name);
    }
    if (!r)
        r = snap_capture_begin(op->sched, &x->choice, UINT64_MAX, on_app_captured, op, &x->capture,
                               &op->err);
    return r < 0 ? r : op_await(op, group_parts_by_node_and_upload);
}

static int retry_or_skip_failed_image(struct operation *op) {
    struct backup_run *x = run_of(op);
    if (!x->image_optional) {
        if (should_retry(x)) return op_delay(op, RUN_BUSY_MS, copy_image_to_leader);
        note_failure(x, x->image);
    }
    PB_LIST_ADD(&op->arena, &x->found, notes, x->image);
    return op_delay(op, 0, run_next_backup_step);
}

static int image_collected(struct operation *op) {
    PB_LIST_ADD(&op->arena, &run_of(op)->catalog, images, run_of(op)->digest);
    return run_next_backup_step(op);
}

static int copy_image_to_leader(struct operation *op) {
    op->on_error = retry_or_skip_failed_image;
    return op_copy_image_to_leader(op, run_of(op)->digest, image_collected);
}

/* Returns a copy of the first key of CANDIDATES that was not returned before, or NULL. */
static char *take_first_unvisited_key(struct backup_run *x, const struct map *candidates) {
    const char *key;
    for (size_t i = 0; map_next(candidates, &i, &key, NULL);) {
        if (map_get(&x->visited, key)) continue;
        x->op.base.arena.exhausted |= map_set(&x->visited, key, x) < 0;
        return arena_strdup(&x->op.base.arena, key);
    }
    return NULL;
}

/* Deployed apps come first, then whatever else has data that is not saved yet. */
static char *take_next_app_to_back_up(struct backup_run *x) {
    const struct state *s = &x->op.base.sched->state;
    char buf[TENANT_FULL_MAX];
    struct map apps = {0};
    const char *key;
    int r = 0;
    for (size_t i = 0; !r && !map_len(&apps) && map_next(&s->apps, &i, &key, NULL);)
        if (data_deployed_app(s, key) && !map_get(&x->visited, key) &&
            !sandbox_is_app(state_app(s, key)->spec->app) && !state_preview(s, key))
            r = map_set(&apps, key, x);
    data_list_fini(&x->data);
    if (!r && !map_len(&apps))
        r = data_list(s, (struct data_filter){.project_files = true}, &x->data);
    for (size_t i = 0; !r && i < x->data.n; i++)
        if (contents_catalog_lacks_entry(&x->catalog, x->data.v[i]))
            r = map_set(&apps, contents_app_of(x->data.v[i], buf), x);
    for (size_t i = 0; !r && i < x->data.n; i++)
        x->needs_previous |=
            contents_why_no_longer_saved(s, &x->catalog, &x->found, x->data.v[i]) != NULL;
    char *name = take_first_unvisited_key(x, &apps);
    x->needs_previous |= !name && map_len(&apps);
    x->op.base.arena.exhausted |= r < 0;
    map_fini(&apps);
    return name;
}

static bool select_next_image(struct backup_run *x) {
    const struct state *s = &x->op.base.sched->state;
    struct map images = {0};
    x->op.base.arena.exhausted |= coverage_add_images(s, COVERAGE_REQUIRED_HOLDERS, &images) < 0;
    x->digest = take_first_unvisited_key(x, &images);
    x->image_optional = !x->digest;
    if (x->image_optional) {
        x->op.base.arena.exhausted |=
            coverage_add_images(s, COVERAGE_OPTIONAL_HOLDERS, &images) < 0;
        x->digest = take_first_unvisited_key(x, &images);
    }
    if (x->digest)
        x->image =
            backup_printf(&x->op.base.arena, "image %s", (char *) map_get(&images, x->digest));
    map_fini(&images);
    return x->digest;
}

/* A catalog that lacks an app which the previous one has would let that app's last copy expire. */
static int on_previous_catalog_error(struct operation *op) {
    return op->err.code == -ENOENT ? run_next_backup_step(op) : backup_failed(op);
}

/* Ignores a previous catalog from another cluster, unless this cluster was restored from that backup. */
static void drop_foreign_catalog(struct operation *op) {
    struct backup_op *b = backup_of(op);
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    bool restored = state && state->recovery && state->recovery->backup == b->info.number;
    if (!restored && !str_eq(b->info.owner, b->cluster_id)) b->catalog = NULL;
}

static int on_previous_catalog_read(struct operation *op) {
    drop_foreign_catalog(op);
    return run_next_backup_step(op);
}

/* --- the disks of sandboxes ------------------------------------------------------------------- */

static op_step upload_next_batch;

static int batch_uploaded(struct operation *op) {
    struct backup_run *x = run_of(op);
    x->app->uploads[0]->restic_id = backup_of(op)->response->restic_id;
    x->added_bytes += backup_of(op)->response->bytes;
    sandbox_disks_end_batch(&x->disks, x->app, true);
    return upload_next_batch(op);
}

static int upload_batch(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct backup_run *x = run_of(op);
    const Orlop__BackupUpload *u = b->request.upload = x->app->uploads[0];
    b->request.app = x->app->status->app;
    b->request.parent = find_parent(x, u->node);
    b->info = x->info;
    op_progress(op, "%s: backing up disks (%zu) from %s", b->request.app, u->n_parts, u->node);
    return op_call_backup_step(op, u->node, NODE_STEP(UPLOAD), batch_uploaded);
}

static int retry_or_skip_failed_batch(struct operation *op) {
    struct backup_run *x = run_of(op);
    op->on_error = retry_or_skip_failed_batch;
    if (should_retry(x)) return op_delay(op, RUN_BUSY_MS, upload_batch);
    note_failure(x, x->app->status->app);
    sandbox_disks_end_batch(&x->disks, x->app, false);
    return op_delay(op, 0, upload_next_batch);
}

static int upload_next_batch(struct operation *op) {
    struct backup_run *x = run_of(op);
    op_release_snapshot_gc(op);
    x->tries = 0;
    if (!(x->app = sandbox_disks_next_batch(&x->disks, sched_now_ms(op->sched)))) {
        if (sandbox_disks_finish(&x->disks, x->op.catalog, &op->err) < 0)
            note_failure(x, "sandboxes");
        op->err = (struct err){0};
        return op_delay(op, 0, run_next_backup_step);
    }

    op->on_error = retry_or_skip_failed_batch;
    const int r = op_hold_snapshot_gc(op, x->app->uploads[0]->node, x->app->status->app);
    return r < 0 ? r : upload_batch(op);
}

static int reuse_previous_batches(struct operation *op) {
    struct backup_run *x = run_of(op);
    x->has_previous = true;
    drop_foreign_catalog(op);
    if (x->op.catalog)
        sandbox_disks_reuse(&x->disks, x->op.catalog, x->op.catalog_response->data,
                            sched_now_ms(op->sched));
    return upload_next_batch(op);
}

/* Without the previous catalog, all disks are uploaded. */
static int save_sandbox_disks(struct operation *op) {
    struct backup_run *x = run_of(op);
    x->disks = (struct sandbox_disks){
        .arena = &op->arena, .state = &op->sched->state, .catalog = &x->catalog};
    if (!sandbox_disks_begin(&x->disks, sched_now_ms(op->sched))) return run_next_backup_step(op);
    op->on_error = upload_next_batch;
    return op_read_catalog(op, 0, reuse_previous_batches);
}

/* --- the order of the steps ------------------------------------------------------------------- */

static int verification_failed(struct operation *op) {
    run_of(op)->failure.code = 0; /* this concerns all apps, so it replaces the failure of one */
    note_failure(run_of(op), "verification");
    return op_delay(op, 0, run_next_backup_step);
}

static int verification_passed(struct operation *op) {
    run_of(op)->verified = true;
    run_of(op)->record->checks_passed++;
    return run_next_backup_step(op);
}

static int verify_repository(struct operation *op) {
    uint64_t passed = backup_of(op)->request.checks_passed = run_of(op)->record->checks_passed;
    backup_of(op)->info = run_of(op)->info;
    run_of(op)->verify_started = true;
    op->on_error = verification_failed;
    op_progress(op, "verifying the repository, and reading part %" PRIu64 " of %d of its data",
                passed % BACKUP_VERIFY_SHARES + 1, BACKUP_VERIFY_SHARES);
    return op_call_backup_step(op, NULL, NODE_STEP(VERIFY), verification_passed);
}

/* Reads the live state each time, so that the saved state has no app or image that was not visited. */
static int run_next_backup_step(struct operation *op) {
    struct backup_run *x = run_of(op);
    char *name = take_next_app_to_back_up(x);
    release_current_app_snapshot(x);
    op->on_error = backup_failed;
    x->tries = x->changed_tries = 0;
    if (name) {
        x->app = pb_new(&op->arena, backup_app);
        if (!x->app || !(x->app->status = pb_new(&op->arena, backup_app_status))) return -ENOMEM;
        x->app->status->app = name;
        return capture_app(op);
    }
    if (!x->disks.arena) return save_sandbox_disks(op);
    if (select_next_image(x)) return copy_image_to_leader(op);
    if (!x->verify_started) return verify_repository(op);
    if (!x->needs_previous || x->has_previous) return save_catalog(op);
    x->has_previous = true;
    op->on_error = on_previous_catalog_error;
    return op_read_catalog(op, 0, on_previous_catalog_read);
}

/* --- starting a backup ------------------------------------------------------------------------ */

/* A failed attempt may have left locks. */
static int repository_opened(struct operation *op) {
    run_of(op)->parents = backup_of(op)->response->data;
    if (run_of(op)->record->failures <= 1) return run_next_backup_step(op);
    op_progress(op, "removing stale locks");
    return op_remove_stale_locks(op, run_next_backup_step);
}

/* A repository without an owner was set up by 0.4.0, so its backups are this cluster's. */
static int open_repository(struct operation *op) {
    op->on_error = backup_failed;
    backup_of(op)->info = run_of(op)->info;
    backup_of(op)->request.adopt_untagged = true;
    op_progress(op, "opening the repository");
    return op_call_backup_step(op, NULL, NODE_STEP(OPEN), repository_opened);
}

/* The attempt counts as failed until it has succeeded, so that a crash cannot hide it. */
static int start_run(struct operation *op) {
    struct backup_run *x = run_of(op);
    const Orlop__BackupState *state = op_require_active_backups(op);
    if (!state) return op->err.code;
    int r = op_ensure_cluster_id(op);
    if (r < 0) return r;
    if (!(x->record = arena_copy(&op->arena, &state->record->base))) return -ENOMEM;
    orlop__backup_catalog__init(&x->catalog);
    orlop__backup_info__init(&x->info);
    x->catalog.format = BACKUP_CATALOG_FORMAT;
    x->catalog.info = &x->info;
    x->info.owner = x->record->cluster_id = backup_of(op)->cluster_id;
    x->info.number = ++x->record->attempt;
    x->info.time_unix_ms = x->record->attempt_unix_ms = sched_now_ms(op->sched);
    if (!x->record->failures++)
        x->record->error =
            backup_printf(&op->arena, "backup %" PRIu64 " was interrupted", x->info.number);
    return propose_backup_record(op, open_repository);
}

static void finish_run(struct operation *op) {
    struct backup_run *x = run_of(op);
    if (op->err.code)
        log_warn("backup.failed", "backup=%" PRIu64 " error=\"%s\"", x->info.number, op->err.text);
    else
        log_info("backup.done", "backup=%" PRIu64 " bytes=%" PRIu64, x->info.number, x->info.bytes);
    release_current_app_snapshot(x);
    data_list_fini(&x->data);
    map_fini(&x->visited);
    sandbox_disks_fini(&x->disks);
}

void api__backup_run(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct backup_run), OP_BACKS_UP,
                                            start_run, finish_run};
    op_start(s, &kind, stream, req, NULL);
}

const char *backup_last_error(const struct sched *s) {
    const Orlop__BackupState *state = backups_get(&s->state);
    struct operation *op = op_find_running_backup_op(s, OP_BACKS_UP);
    if (!state) return NULL;
    bool running = op && run_of(op)->info.number == state->record->attempt;
    return state->record->failures > running ? state->record->error : NULL;
}
