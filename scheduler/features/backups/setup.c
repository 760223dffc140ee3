// SPDX-License-Identifier: Apache-2.0
/* Configures backups. The settings are stored only after every node that needs the repository has
 * opened it. */
#include <inttypes.h>
#include <sys/param.h>

#include "api.h"
#include "backup_op.h"
#include "proto/base/mem.h"
#include "proto/identity/passphrase.h"
#include "proto/model/backup.h"

#define USE_FORCE "; use another repository, or take this one over with --force"

struct backup_setup {
    struct backup_op op;
    Orlop__BackupChange change;
    struct strv nodes;
    size_t n_checked;
    bool adopt_untagged;
    bool takeover_unchecked; /* INIT must not write to another cluster's repository yet */
    bool unused;             /* the repository has neither an owner nor backups */
};

static int settings_stored(struct operation *op) {
    backups_leader(op->sched)->not_before_ms = 0;
    return OP_DONE;
}

static int store_settings(struct operation *op) {
    struct backup_setup *x = container_of(op, struct backup_setup, op.base);
    Orlop__BackupRecord *record = x->change.record;
    record->attempt = MAX(record->attempt, backup_of(op)->response->newest);
    record->foreign_backups = backup_of(op)->response->foreign_backups;
    record->paused_cluster_id = NULL;
    return op_propose_backup_change(op, &x->change, settings_stored);
}

static int claim_repository(struct operation *op) {
    struct backup_op *b = backup_of(op);
    b->request.adopt_backups = ((const Orlop__BackupSetupRequest *) b->input)->adopt_backups;
    b->request.adopt_untagged = container_of(op, struct backup_setup, op.base)->adopt_untagged;
    return op_call_backup_step(op, NULL, NODE_STEP(CLAIM), store_settings);
}

/* Commits a new cluster ID first, so that the cluster recognizes its own claim after an interruption. */
static int store_cluster_id(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct backup_setup *x = container_of(op, struct backup_setup, op.base);
    const Orlop__BackupState *old = backups_get(&op->sched->state);
    bool is_new = !*b->cluster_id;
    int r = op_ensure_cluster_id(op);
    if (r < 0) return r;
    x->change.record->cluster_id = b->cluster_id;
    /* An ID cannot be stored without settings. If the claim then fails, the first backup retries it. */
    if (!old && x->unused) return op_propose_backup_change(op, &x->change, claim_repository);
    if (!old || !is_new) return claim_repository(op);
    Orlop__BackupChange change = ORLOP__BACKUP_CHANGE__INIT;
    Orlop__BackupRecord record = *old->record;
    *(old->settings->paused ? &record.paused_cluster_id : &record.cluster_id) = b->cluster_id;
    change.record = &record;
    return op_propose_backup_change(op, &change, claim_repository);
}

static int check_access_from_next_node(struct operation *op) {
    struct backup_setup *x = container_of(op, struct backup_setup, op.base);
    if (x->n_checked == x->nodes.n) return store_cluster_id(op);
    const char *node = x->nodes.v[x->n_checked++];
    op_progress(op, "checking access from node %s", node);
    return op_call_backup_step(op, node, NODE_STEP(CHECK), check_access_from_next_node);
}

/* A restored cluster succeeds the original without --force, unless the repository shows that the original or
 * another successor is still at work. OLD is NULL if the cluster has not used this repository and passphrase. */
static int check_takeover(struct operation *op, const Orlop__BackupState *old) {
    const Orlop__NodeBackupResponse *m = backup_of(op)->response;
    bool owned = *m->owner && str_eq(m->owner, backup_of(op)->cluster_id),
         restored = old && old->settings->paused;
    if (!old && m->n_backups && owned)
        return err_say(&op->err, -EEXIST,
                       "this cluster's backups there have another passphrase; change it with "
                       "'orlop backup passphrase'");
    if (!old && m->n_backups)
        return err_say(&op->err, -EEXIST,
                       "the repository already has backups: restore them with 'orlop restore "
                       "--cluster', or use "
                       "--force to take it over");
    if (owned && restored) return 0;
    const Orlop__BackupRecovery *restore = restored ? old->recovery : NULL;
    bool original = restored && (str_eq(m->owner, old->record->cluster_id) ||
                                 (restore && str_eq(m->owner, restore->owner)));
    if (*m->owner && !owned && !original)
        return err_say(&op->err, -EEXIST, "the repository belongs to cluster %s" USE_FORCE,
                       m->owner);
    if (!old || m->newest <= MAX(old->record->attempt, restore ? restore->newest : 0)) return 0;
    return err_say(&op->err, -EEXIST,
                   "backup %" PRIu64 " is newer than this cluster's state, so another cluster may "
                   "be using the repository" USE_FORCE,
                   m->newest);
}

static int adopt_repository(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct backup_setup *x = container_of(op, struct backup_setup, op.base);
    const Orlop__BackupSetupRequest *q = b->input;
    const Orlop__BackupState *old = backups_get(&op->sched->state);
    const Orlop__NodeBackupResponse *m = b->response;
    /* The nodes' password is derived from the repository's ID. */
    bool same = old && str_eq(old->settings->repository->node_password, m->node_password);
    /* `restic copy` gives a repository another ID, and keeps this cluster's claim. */
    bool own_copy = old && *m->owner && str_eq(m->owner, b->cluster_id) &&
                    str_eq(old->settings->repository->passphrase, b->repository->passphrase);
    int r = q->force ? 0 : check_takeover(op, same || own_copy ? old : NULL);
    if (r < 0) return r;
    if (x->takeover_unchecked && !*m->node_key_id) {
        x->takeover_unchecked = false;
        return op_call_backup_step(op, NULL, NODE_STEP(INIT), adopt_repository);
    }
    if (*m->owner && !str_eq(m->owner, b->cluster_id))
        op_progress(
            op,
            "taking the repository over from cluster %s, which can then no longer back up to it",
            m->owner);
    x->unused = !*m->owner && !m->n_backups;
    x->adopt_untagged = !m->n_backups || (same && !old->settings->paused);
    b->repository->node_password = m->node_password;
    b->repository->node_key_id = m->node_key_id;
    x->change.settings->paused = false;
    x->change.settings->since_unix_ms =
        same ? old->settings->since_unix_ms : sched_now_ms(op->sched);
    x->change.record =
        same ? arena_copy(&op->arena, &old->record->base) : pb_new(&op->arena, backup_record);
    /* The copy may lack the last backups, so the record starts anew. It does not reuse their numbers. */
    if (own_copy && x->change.record) x->change.record->attempt = old->record->attempt;
    r = op_list_backup_nodes(op, &x->nodes);
    return r < 0 ? r : check_access_from_next_node(op);
}

static int start_setup(struct operation *op) {
    struct backup_setup *x = container_of(op, struct backup_setup, op.base);
    const Orlop__BackupState *old = backups_get(&op->sched->state);
    Orlop__BackupSettings *m = ((Orlop__BackupSetupRequest *) backup_of(op)->input)->settings;
    const Orlop__BackupRetention retention = backup_retention_default();
    if (!m) return err_say(&op->err, -EINVAL, "the request has no settings");
    orlop__backup_change__init(&x->change);
    x->change.settings = m;
    if (!*m->schedule)
        m->schedule = old ? arena_strdup(&op->arena, old->settings->schedule) : "0 3 * * *";
    if (!m->retention)
        m->retention =
            arena_copy(&op->arena, old ? &old->settings->retention->base : &retention.base);
    int r = op->arena.exhausted ? -ENOMEM : op_use_repository(op, m->repository);
    m->repository = backup_of(op)->repository;
    if (!r) r = backups_check_settings(m, &op->err);
    if (r < 0) return r;
    /* The nodes' key and older catalogs depend on the exact bytes that 0.4.0 stored. */
    if (old && passphrase_eq(old->settings->repository->passphrase, m->repository->passphrase))
        m->repository->passphrase = arena_strdup(&op->arena, old->settings->repository->passphrase);
    op_progress(op, "opening the repository");
    x->takeover_unchecked = !((const Orlop__BackupSetupRequest *) backup_of(op)->input)->force;
    backup_of(op)->request.unless_foreign = x->takeover_unchecked;
    return op_call_backup_step(op, NULL, NODE_STEP(INIT), adopt_repository);
}

static void finish_setup(struct operation *op) {
    strv_fini(&container_of(op, struct backup_setup, op.base)->nodes);
}

/* Without this, a backup that hangs on an unreachable repository would block the change of settings. */
static void cancel_running_backup(struct sched *s) {
    struct operation *op = op_find_running_backup_op(s, OP_BACKS_UP);
    if (op) op_cancel(op, -ECANCELED, "cancelled by a change of the backup settings");
}

void api__backup_setup(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct backup_setup), OP_CONFIGURES,
                                            start_setup, finish_setup};
    cancel_running_backup(s);
    op_start(s, &kind, stream, req, NULL);
}

static int start_disable(struct operation *op) {
    const Orlop__BackupState *old = backups_get(&op->sched->state);
    Orlop__BackupChange change = ORLOP__BACKUP_CHANGE__INIT;
    if (old && old->recovery && old->recovery->n_apps)
        return err_say(&op->err, -EBUSY, "app %s still waits for its data from the backup",
                       old->recovery->apps[0]);
    change.disable = true;
    return op_propose_backup_change(op, &change, settings_stored);
}

void api__backup_disable(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct backup_op), OP_CONFIGURES,
                                            start_disable, NULL};
    cancel_running_backup(s);
    op_start(s, &kind, stream, req, NULL);
}
