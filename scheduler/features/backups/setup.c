// SPDX-License-Identifier: Apache-2.0
/* Configures backups. The settings are stored only after every node that needs the repository has
 * opened it. */
#include <sys/param.h>

#include "api.h"
#include "operation.h"
#include "proto/base/mem.h"
#include "proto/identity/passphrase.h"
#include "proto/model/backup.h"

struct backup_setup {
    struct backup_op op;
    Orlop__BackupChange change;
    struct strv nodes;
    size_t n_checked;
};

static int settings_stored(struct backup_op *op) {
    backups_leader(op->sched)->not_before_ms = 0;
    return OP_DONE;
}

static int check_next_node(struct backup_op *op) {
    struct backup_setup *x = container_of(op, struct backup_setup, op);
    if (x->n_checked == x->nodes.n) return op_change(op, &x->change, settings_stored);
    const char *node = x->nodes.v[x->n_checked++];
    op_progress(op, "checking access from node %s", node);
    return op_call(op, node, NODE_STEP(CHECK), check_next_node);
}

static int adopt_repository(struct backup_op *op) {
    struct backup_setup *x = container_of(op, struct backup_setup, op);
    const Orlop__BackupSetupRequest *q = op->input;
    const Orlop__BackupState *old = backups_get(&op->sched->state);
    const Orlop__NodeBackupResponse *m = op->response;
    /* The nodes' password is derived from the repository's ID. */
    bool same = old && str_eq(old->settings->repository->node_password, m->node_password);
    if (!same && m->n_backups && !q->force)
        return err_say(
            &op->err, -EEXIST,
            "the repository already has backups: restore them with 'orlop backup restore', or use "
            "--force to add this cluster's backups, which will expire them");
    op->repository->node_password = m->node_password;
    op->repository->node_key_id = m->node_key_id;
    x->change.settings->paused = false;
    x->change.settings->since_unix_ms =
        same ? old->settings->since_unix_ms : sched_now_ms(op->sched);
    Orlop__BackupRecord *record = x->change.record =
        same ? arena_copy(&op->arena, &old->record->base)
             : pb_list_new(&op->arena, &orlop__backup_record__descriptor);
    if (record && m->n_backups)
        record->attempt = MAX(record->attempt, m->backups[m->n_backups - 1]->number);
    int r = op_list_nodes(op, &x->nodes);
    return r < 0 ? r : check_next_node(op);
}

static int start_setup(struct backup_op *op) {
    static char default_schedule[] = "0 3 * * *";
    struct backup_setup *x = container_of(op, struct backup_setup, op);
    const Orlop__BackupState *old = backups_get(&op->sched->state);
    Orlop__BackupSettings *m = ((Orlop__BackupSetupRequest *) op->input)->settings;
    const Orlop__BackupRetention retention = backup_retention_default();
    if (!m) return err_say(&op->err, -EINVAL, "the request has no settings");
    orlop__backup_change__init(&x->change);
    x->change.settings = m;
    if (!*m->schedule)
        m->schedule = old ? arena_strdup(&op->arena, old->settings->schedule) : default_schedule;
    if (!m->retention)
        m->retention =
            arena_copy(&op->arena, old ? &old->settings->retention->base : &retention.base);
    int r = op->arena.exhausted ? -ENOMEM : op_use_repository(op, m->repository);
    m->repository = op->repository;
    if (!r) r = backups_check_settings(m, &op->err);
    if (r < 0) return r;
    /* The nodes' key and older catalogs depend on the exact bytes that 0.4.0 stored. */
    if (old && passphrase_eq(old->settings->repository->passphrase, m->repository->passphrase))
        m->repository->passphrase = arena_strdup(&op->arena, old->settings->repository->passphrase);
    op_progress(op, "opening the repository");
    return op_call(op, NULL, NODE_STEP(INIT), adopt_repository);
}

static void finish_setup(struct backup_op *op) {
    strv_fini(&container_of(op, struct backup_setup, op)->nodes);
}

/* Otherwise a backup that hangs on an unreachable repository would prevent the fix. */
static void cancel_running_backup(struct sched *s) {
    struct backup_op *op = op_find(s, OP_BACKS_UP);
    if (op) op_cancel(op, -ECANCELED, "cancelled by a change of the backup settings");
}

void api__backup_setup(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct op_kind kind = {OP_CONFIGURES, sizeof(struct backup_setup), start_setup,
                                        finish_setup};
    cancel_running_backup(s);
    op_start(s, &kind, stream, req, NULL);
}

static int start_disable(struct backup_op *op) {
    const Orlop__BackupState *old = backups_get(&op->sched->state);
    Orlop__BackupChange change = ORLOP__BACKUP_CHANGE__INIT;
    if (old && old->recovery && old->recovery->n_apps)
        return err_say(&op->err, -EBUSY, "app %s still waits for its data from the backup",
                       old->recovery->apps[0]);
    change.disable = true;
    return op_change(op, &change, settings_stored);
}

void api__backup_disable(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct op_kind kind = {OP_CONFIGURES, sizeof(struct backup_op), start_disable,
                                        NULL};
    cancel_running_backup(s);
    op_start(s, &kind, stream, req, NULL);
}
