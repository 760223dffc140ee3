// SPDX-License-Identifier: Apache-2.0
#include "restore_test.h"

#include "scheduler/session/agents.h"
#include "state/restore_plan.h"

static op_step test_current_upload;

static struct restore_test *test_of(struct operation *op) {
    return &container_of(op, struct restore_test_op, fetch.op.base)->test;
}

static const Orlop__BackupApp *current_app(struct operation *op) {
    return backup_catalog_app_or_batch(backup_of(op)->catalog, test_of(op)->app);
}

static const char *destination_of(const struct restore_test *t, const Orlop__BackupUpload *u) {
    const char *node = restore_plan_lookup_value(t->nodes, t->n_nodes, u->node);
    return node ? node : u->node;
}

static bool is_app_tested(struct operation *op, const Orlop__BackupApp *app) {
    return !test_of(op)->resumed || backups_is_restoring(&op->sched->state, app->status->app);
}

/* The restore keeps what the test has discarded, so it has less room for the current upload. */
static uint64_t bytes_restored_earlier(struct operation *op, const char *node) {
    const struct restore_test *t = test_of(op);
    uint64_t bytes = 0;
    for (size_t i = 0; i <= t->app; i++) {
        const Orlop__BackupApp *app = backup_catalog_app_or_batch(backup_of(op)->catalog, i);
        const size_t n_uploads = i < t->app ? app->n_uploads : t->upload;
        for (size_t k = 0; is_app_tested(op, app) && k < n_uploads; k++) {
            const Orlop__BackupUpload *u = app->uploads[k];
            if (!str_eq(destination_of(t, u), node)) continue;
            for (size_t p = 0; p < u->n_parts; p++) bytes += u->parts[p]->bytes;
        }
    }
    return bytes;
}

/* --- images ---------------------------------------------------------------------------------- */

static int finish_test(struct operation *op) {
    const struct restore_test *t = test_of(op);
    op->on_error = NULL;
    op->err = t->failure;
    return op->err.code ? op->err.code : t->next(op);
}

static int record_image_failure(struct operation *op) {
    struct err *failure = &test_of(op)->failure;
    op_progress(op, "images: failed: %s", op->err.text);
    if (!failure->code) err_say(failure, -EIO, "the images cannot be restored: %s", op->err.text);
    return finish_test(op);
}

/* A restore loads the images before it changes anything, so only a dry run tests them. */
static int test_images(struct operation *op) {
    struct backup_op *b = backup_of(op);
    if (!b->dry_run || test_of(op)->resumed || !b->catalog->n_images) return finish_test(op);
    b->request.images = b->catalog->images;
    b->request.n_images = b->catalog->n_images;
    b->request.test_only = true;
    op->on_error = record_image_failure;
    op_progress(op, "testing the images");
    return op_call_backup_step(op, NULL, NODE_STEP(LOAD_IMAGES), finish_test);
}

/* --- data ------------------------------------------------------------------------------------ */

static int test_next_upload(struct operation *op) {
    test_of(op)->upload++;
    return test_current_upload(op);
}

static int test_next_app(struct operation *op) {
    test_of(op)->app++;
    test_of(op)->upload = 0;
    return op_delay(op, 0, test_current_upload);
}

static int record_app_failure(struct operation *op) {
    struct err *failure = &test_of(op)->failure;
    const char *app = current_app(op)->status->app;
    if (!backup_of(op)->dry_run)
        return err_wrap(&op->err, op->err.code,
                        "nothing was changed, because %s cannot be restored", app);
    op_progress(op, "%s: failed: %s", app, op->err.text);
    if (!failure->code) err_say(failure, -EIO, "%s cannot be restored: %s", app, op->err.text);
    return test_next_app(op);
}

static int download_and_discard(struct operation *op, const char *node) {
    const Orlop__BackupApp *app = current_app(op);
    int r = op_set_download(op, app, app->uploads[test_of(op)->upload]);
    if (!r) r = op_hold_snapshot_gc(op, node, app->status->app);
    if (r < 0) return r;
    op_progress(op, "%s: testing its data on %s", app->status->app, node);
    backup_of(op)->request.test_only = true;
    return op_call_backup_step(op, node, NODE_STEP(DOWNLOAD), test_next_upload);
}

static int test_on_leader(struct operation *op) {
    const char *node = agents_own_node(op->sched->agents);
    if (!node) return err_say(&op->err, -EHOSTDOWN, "the agent on the leader is not connected");
    return download_and_discard(op, arena_strdup(&op->arena, node));
}

/* A worker that lacks only its key has passed the checks of its host paths, disk space and access to the storage. */
static int on_download_failed(struct operation *op) {
    if (op->err.code != -ENOKEY) return record_app_failure(op);
    op->on_error = record_app_failure;
    return test_on_leader(op);
}

static int check_quota(struct operation *op) {
    const struct restore_test *t = test_of(op);
    if (t->app >= backup_of(op)->catalog->n_apps)
        return 0; /* sandbox disks need no quota to return */
    if (t->resumed) return restore_plan_check_quota(&op->sched->state, current_app(op), &op->err);
    op->err = t->over_quota[t->app];
    return op->err.code;
}

static int test_current_upload(struct operation *op) {
    struct backup_op *b = backup_of(op);
    const struct restore_test *t = test_of(op);
    op_release_snapshot_gc(op);
    if (t->app == backup_catalog_count_all(b->catalog)) return test_images(op);
    const Orlop__BackupApp *app = current_app(op);
    if (!is_app_tested(op, app)) return test_next_app(op);

    op->on_error = on_download_failed;
    /* The plan has warned of such an app, so the user has accepted a restore without it. */
    if (!app->n_uploads && b->dry_run)
        return err_say(&op->err, -ENOENT, "the backup has no data of this app");
    /* A real restore goes on, because the quota can be raised only in the restored state. */
    if (t->upload == app->n_uploads)
        return b->dry_run && check_quota(op) < 0 ? op->err.code : test_next_app(op);

    const char *node = destination_of(t, app->uploads[t->upload]);
    b->request.need_empty_binds = !t->overwrites;
    b->request.reserved_bytes = t->frees_space ? 0 : bytes_restored_earlier(op, node);
    return download_and_discard(op, node);
}

int restore_test_run(struct restore_test_op *x, op_step *next) {
    x->test.next = next;
    return op_delay(&x->fetch.op.base, 0, test_current_upload);
}
