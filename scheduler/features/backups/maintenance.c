// SPDX-License-Identifier: Apache-2.0
/* Changes the passphrase, and deletes expired backups on request. */
#include "api.h"
#include "backup_op.h"
#include "proto/identity/passphrase.h"
#include "proto/model/backup.h"

enum { READERS_POLL_MS = 500 };

/* --- BACKUP_PASSPHRASE ----------------------------------------------------------------------- */
/* The new keys are added before the settings change, and the old ones are removed afterwards. So the
 * cluster's passphrase works after any interruption, and the same request completes the change. */

static int passphrase_changed(struct operation *op) {
    op_progress(op, "the new passphrase opens all backups; keep it outside this cluster");
    return OP_DONE;
}

static int on_key_removal_failed(struct operation *op) {
    return err_wrap(&op->err, -EIO, "the new passphrase is in use, but an old key remains");
}

static int remove_old_keys(struct operation *op) {
    if (op_find_running_backup_op(op->sched, OP_READS))
        return op_delay(op, READERS_POLL_MS, remove_old_keys);
    op->on_error = on_key_removal_failed;
    op_progress(op, "the new passphrase is in use; removing the old keys");
    return op_call_backup_step(op, NULL, NODE_STEP(REMOVE_KEYS), passphrase_changed);
}

static int store_passphrase(struct operation *op) {
    struct backup_op *b = backup_of(op);
    const Orlop__BackupState *state = op_require_active_backups(op);
    if (!state) return op->err.code;
    Orlop__BackupChange change = ORLOP__BACKUP_CHANGE__INIT;
    Orlop__BackupSettings settings = *state->settings;
    b->repository->passphrase = ((Orlop__BackupPassphraseRequest *) b->input)->passphrase;
    b->repository->node_password = b->response->node_password;
    b->repository->node_key_id = b->response->node_key_id;
    settings.repository = b->repository;
    change.settings = &settings;
    return op_propose_backup_change(op, &change, remove_old_keys);
}

static int start_passphrase_change(struct operation *op) {
    const Orlop__BackupPassphraseRequest *q = backup_of(op)->input;
    auto_passphrase struct passphrase parsed = {0};
    if (!op_require_active_backups(op) || check_backup_passphrase(q->passphrase, &op->err) < 0)
        return op->err.code;
    passphrase_parse(q->passphrase, strlen(q->passphrase), &parsed);
    if (parsed.defect || !str_eq(parsed.text, q->passphrase))
        return err_say(&op->err, -EINVAL, "the passphrase has invisible characters");
    backup_of(op)->request.new_passphrase = q->passphrase;
    op_progress(op, "adding the new keys");
    return op_call_backup_step(op, NULL, NODE_STEP(ADD_KEYS), store_passphrase);
}

void api__backup_passphrase(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct backup_op), OP_CONFIGURES,
                                            start_passphrase_change, NULL};
    op_start(s, &kind, stream, req, NULL);
}

/* --- BACKUP_PRUNE ---------------------------------------------------------------------------- */

static int report_prune_done(struct operation *op) {
    op_progress(op, "no expired backups remain");
    return OP_DONE;
}

static int start_prune(struct operation *op) {
    const Orlop__BackupState *state = op_require_active_backups(op);
    if (!state) return op->err.code;
    if (!*backup_of(op)->cluster_id)
        return err_say(
            &op->err, -ESTALE,
            "this cluster has not claimed its repository yet; run 'orlop backup run' first");
    int r = op_use_repository(op, ((Orlop__BackupListRequest *) backup_of(op)->input)->repository);
    if (r < 0) return r;
    op_progress(op, "deleting expired backups");
    backup_of(op)->info.number = state->record->attempt;
    backup_of(op)->request.retention = arena_copy(&op->arena, &state->settings->retention->base);
    return op_call_backup_step(op, NULL, NODE_STEP(EXPIRE), report_prune_done);
}

void api__backup_prune(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct backup_op), OP_PRUNES,
                                            start_prune, NULL};
    op_start(s, &kind, stream, req, NULL);
}
