// SPDX-License-Identifier: Apache-2.0
/* Restores a whole cluster:
 *
 *   read the catalog -> plan -> test the data -> load the images -> replace the state
 *     -> for each app: fetch a snapshot -> roll back to it -> delete it -> let the app start
 *     -> download the disks of sandboxes
 *
 * From the second line on, the replicated state decides each step, so any leader can continue. An app
 * that fails keeps waiting, and does not hold up the others. A dry run ends after the test. */
#include <inttypes.h>
#include <sys/random.h>

#include "api.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "restore_sandboxes.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/features/snapshots/replaced.h"
#include "scheduler/features/snapshots/state/apply_snap.h"
#include "scheduler/features/snapshots/state/rollback.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/rules.h"
#include "state/restore_plan.h"
#include "state/shared_paths.h"

enum { RESTORE_POLL_MS = 100, RESTORE_RELEASE_MS = 5000, RESTORE_RETRY_MS = 600000 };
enum { RESTORE_QUOTA_MS = 120000 };
enum { RESTORE_DOUBLINGS_MAX = 5 }; /* of the delay, since a retry may download the data again */
enum { RESTORE_LIST_MS = 60000, RESTORE_LIST_BYTES = 32 << 20 }; /* for a node's volumes */

struct cluster_restore {
    struct restore_sandboxes_op sandboxes;
    struct restore_plan plan;
    uint64_t incarnation; /* the lowest that the restored state can have */
    size_t n_visited;     /* of the catalog's apps */
    char *snapshot;       /* of the current app */
    uint64_t swap_id;     /* of its rollback; 0: none was proposed */
    bool fetched;         /* by this operation, so no earlier rollback has used it */
    unsigned quota_polls;
    struct err swap_error;
    Orlop__Snap *listed; /* a copy of that snapshot, for the search for existing volumes */
    bool *exists;        /* for each of its parts */
    size_t next_part;
    bool got_list;    /* a valid response to the current request */
    op_step *proceed; /* after check_no_newer_backup */
    Orlop__RequestId request_id;
    uint8_t client_id[16];
    struct err failure; /* the first failure */
};

static op_step restore_next_app, restore_app;

static struct cluster_restore *restore_of(struct operation *op) {
    return container_of(op, struct cluster_restore, sandboxes.base.fetch.op.base);
}

/* --- apps ------------------------------------------------------------------------------------ */

/* A user's own rollback counts too, so that the user can recover if this backup of the app is damaged. */
static bool rollback_has_written_data(const struct state *s, const char *app) {
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    return w && w->kind == ORLOP__SWAP__KIND__ROLLBACK && !w->back && !w->n_only &&
           (w->phase == ORLOP__SWAP__PHASE__STARTING || w->phase == ORLOP__SWAP__PHASE__DONE);
}

/* A rollback leaves host paths alone by default, and here they would be empty. */
static bool omits_bind_mounts(const Orlop__Swap *w, const Orlop__BackupApp *app) {
    if (!w || snaps_swap_is_over(w)) return false;
    for (size_t i = 0; i < w->n_fills; i++)
        if (*w->fills[i]->place->path) return false;
    for (size_t i = 0; i < app->n_uploads; i++)
        for (size_t k = 0; k < app->uploads[i]->n_parts; k++)
            if (*app->uploads[i]->parts[k]->place->path) return true;
    return false;
}

static Orlop__RequestId *next_request_id(struct cluster_restore *x) {
    x->request_id.number++;
    return &x->request_id;
}

/* W starts the services that it lists. A stopped one stays listed only if it must start to get anonymous volumes. */
static void exclude_stopped_services(const struct state *s, Orlop__Swap *w) {
    size_t kept = 0;
    for (size_t i = 0; i < w->n_services; i++) {
        const struct service *svc = state_service(s, w->app, w->services[i]);
        bool stopped =
            svc && (svc->job.stopped || (svc->n_resting && svc->n_resting >= rule_replicas(svc)));
        for (size_t k = 0; stopped && k < w->n_fills; k++)
            stopped = !str_eq(w->fills[k]->place->service, svc->name);
        if (!stopped) w->services[kept++] = w->services[i];
    }
    w->n_services = kept;
}

static bool may_overwrite(struct operation *op) {
    const Orlop__BackupRestoreRequest *q = backup_of(op)->input;
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    return q->force || (state && state->recovery->overwrite);
}

static void on_existing_volumes(void *ctx, struct node_call *call, const void *message) {
    struct cluster_restore *x = restore_of(ctx);
    const Orlop__VolumeListAnswer *m = message;
    x->got_list = m != NULL;
    for (size_t i = 0; m && i < x->listed->n_parts; i++) {
        const Orlop__SnapPart *p = x->listed->parts[i];
        if (!*p->place->volume || !str_eq(p->node, call->node)) continue;
        for (size_t k = 0; k < m->n_volumes; k++)
            x->exists[i] |= str_eq(m->volumes[k]->name, p->place->volume);
    }
}

static void on_volumes_listed(void *ctx, const struct node_call *call, const struct err *err) {
    struct err result = *err;
    if (!result.code && !restore_of(ctx)->got_list) err_say(&result, -EBADMSG, "invalid response");
    if (result.code) err_wrap(&result, -EIO, "cannot list the volumes of node %s", call->node);
    op_resume(ctx, &result);
}

static int list_volumes_of_next_node(struct operation *op) {
    static const Orlop__VolumeListRequest all = ORLOP__VOLUME_LIST_REQUEST__INIT;
    static const struct node_call_ops ops = {.type = &orlop__volume_list_answer__descriptor,
                                             .decode_bytes = RESTORE_LIST_BYTES,
                                             .response = on_existing_volumes,
                                             .done = on_volumes_listed};
    struct cluster_restore *x = restore_of(op);
    const Orlop__Snap *snap = x->listed;
    if (x->next_part == snap->n_parts) return restore_app(op);
    const char *node = snap->parts[x->next_part]->node;
    const struct node *n = state_node(&op->sched->state, node);
    /* Agents reconnect after an election. */
    if (n && n->up && !agents_conn(op->sched->agents, node))
        return op_delay(op, RESTORE_POLL_MS, list_volumes_of_next_node);
    while (x->next_part < snap->n_parts && str_eq(snap->parts[x->next_part]->node, node))
        x->next_part++;
    x->got_list = false;
    int r = node_call_start(op->sched, node, ORLOP__METHOD__VOLUME_LIST, &all.base, &ops, op,
                            &op->call);
    if (r < 0) return err_set(&op->err, r, "cannot list the volumes of node %s", node);
    node_call_set_timeout(op->sched, op->call, RESTORE_LIST_MS);
    return op_await(op, list_volumes_of_next_node);
}

/* A node can have volumes that the state does not record, for example after the scheduler's state was lost. They may be newer than the backup. */
static int find_existing_volumes(struct operation *op, const Orlop__Snap *snap) {
    struct cluster_restore *x = restore_of(op);
    x->listed = arena_copy(&op->arena, &snap->base);
    x->exists = arena_alloc(&op->arena, (snap->n_parts + 1) * sizeof *x->exists);
    if (!x->listed || !x->exists) return err_say(&op->err, -ENOMEM, "out of memory");
    memset(x->exists, 0, snap->n_parts * sizeof *x->exists);
    x->next_part = 0;
    return list_volumes_of_next_node(op);
}

static bool has_existing_volume(const struct cluster_restore *x, const Orlop__SwapFill *f) {
    for (size_t i = 0; i < x->listed->n_parts; i++)
        if (x->exists[i] && str_eq(x->listed->parts[i]->node, f->node) &&
            str_eq(x->listed->parts[i]->place->volume, f->place->volume))
            return true;
    return false;
}

/* Makes W save the existing volumes as a snapshot. If that fails, W fails and replaces nothing. */
static int plan_snapshot_of_old_volumes(struct operation *op, struct arena *a, Orlop__Swap *w) {
    Orlop__SnapRollbackPlan plan = ORLOP__SNAP_ROLLBACK_PLAN__INIT;
    for (size_t i = 0; i < w->n_fills; i++) {
        Orlop__SwapFill *f = w->fills[i];
        if (!has_existing_volume(restore_of(op), f)) continue;
        f->overwrite = true;
        if (str_empty(plan.keep_as)) replaced_plan_pre_restore_snapshot(op->sched, a, w, &plan);
        if (str_empty(plan.keep_as))
            return err_say(&op->err, -EEXIST,
                           "node %s already has volume %.100s, which cannot be kept; overwrite it "
                           "with --force",
                           f->node, f->place->volume);
        w->keep_as = plan.keep_as;
        op_progress(op, "%s: the existing volume %s on %s will be kept as snapshot %s", w->app,
                    f->place->volume, f->node, w->keep_as);
    }
    return 0;
}

static int begin_rollback(struct operation *op, const Orlop__Snap *snap) {
    struct cluster_restore *x = restore_of(op);
    const struct state *s = &op->sched->state;
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    const bool overwrite = may_overwrite(op);
    if (!overwrite && (!x->listed || x->listed->id != snap->id))
        return find_existing_volumes(op, snap);
    const struct rollback_options options = {.binds = overwrite ? ROLLBACK_BINDS_OVERWRITE
                                                                : ROLLBACK_BINDS_CREATE};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    int r = rollback_plan_with(&a, s, snap, &options, &begin, &op->err);
    if (r >= 0 && !overwrite) r = plan_snapshot_of_old_volumes(op, &a, begin.swap);
    if (r < 0) return r;
    if (!overwrite) shared_paths_keep_restored(s, backup_of(op)->catalog, begin.swap);
    begin.request = next_request_id(x);
    begin.manifest = NULL; /* the restored state has the app, in the same or a newer revision */
    begin.swap->id = x->swap_id =
        str_hash(x->client_id, sizeof x->client_id) + begin.request->number;
    exclude_stopped_services(s, begin.swap);
    r = apply__check_swap_request(s, &begin, &op->err);
    /* The rollback of the tenant's previous app counts against the quota until that app has started. */
    if (r == -EDQUOT && x->quota_polls++ < RESTORE_QUOTA_MS / RESTORE_POLL_MS) {
        x->swap_id = 0;
        op->err = (struct err){0};
        return op_delay(op, RESTORE_POLL_MS, restore_app);
    }
    if (r < 0) return r;
    op_progress(op, "%s: writing its files", snap->app);
    return op_propose(op, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &begin, restore_app);
}

static int record_app_restored(struct operation *op) {
    Orlop__BackupChange change = ORLOP__BACKUP_CHANGE__INIT;
    change.restored_app = restore_of(op)->sandboxes.base.fetch.app->status->app;
    op_progress(op, "%s: restored", change.restored_app);
    return op_propose_backup_change(op, &change, restore_next_app);
}

static int remove_fetched_snapshot(struct operation *op, const Orlop__Snap *snap, op_step *next) {
    Orlop__SnapRemoveRequest remove = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    struct tenant_id owner = tenant_of(snap->app);
    remove.request = next_request_id(restore_of(op));
    remove.tenant = owner.name;
    remove.name = snap->name;
    return op_propose(op, ORLOP__ENTRY__WHAT_SNAP_REMOVE, &remove, next);
}

static int fetch_current_app(struct operation *op) {
    struct cluster_restore *x = restore_of(op);
    x->fetched = x->sandboxes.base.fetch.single_use = true;
    x->swap_id = 0;
    return fetch_app_as_snapshot(&x->sandboxes.base.fetch, x->snapshot, restore_app);
}

static int refetch_or_fail_rollback(struct operation *op) {
    if (!restore_of(op)->fetched) return fetch_current_app(op);
    op->err = restore_of(op)->swap_error;
    return op->err.code;
}

static int restore_app(struct operation *op) {
    struct cluster_restore *x = restore_of(op);
    const struct state *s = &op->sched->state;
    const char *app = x->sandboxes.base.fetch.app->status->app;
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *snap = snaps_find(s, tenant_beside(app, x->snapshot, key));
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    if (!backups_is_restoring(s, app)) return restore_next_app(op);
    if (omits_bind_mounts(w, x->sandboxes.base.fetch.app))
        return err_say(&op->err, -ENODATA,
                       "its restore omits its bind mounts: undo it, and repeat it with them");
    if (rollback_has_written_data(s, app))
        return snap ? remove_fetched_snapshot(op, snap, record_app_restored)
                    : record_app_restored(op);
    if (w && w->phase < ORLOP__SWAP__PHASE__STARTING)
        return op_delay(op, RESTORE_POLL_MS, restore_app);
    if (!x->swap_id) return snap ? begin_rollback(op, snap) : fetch_current_app(op);
    err_say(&x->swap_error, -EIO, "%s",
            w && w->id == x->swap_id ? w->text : "its rollback did not start");
    if (w && w->id == x->swap_id && *w->keep_as)
        err_say(&x->swap_error, -EIO, "%.160s; --force overwrites existing data without a snapshot",
                w->text);
    /* The failed rollback may have moved files out of the snapshot, so it cannot be reused. */
    return snap ? remove_fetched_snapshot(op, snap, refetch_or_fail_rollback)
                : refetch_or_fail_rollback(op);
}

static int record_failure_and_continue(struct operation *op) {
    struct cluster_restore *x = restore_of(op);
    const char *app = x->sandboxes.base.fetch.app->status->app;
    op_release_snapshot_gc(op);
    op_progress(op, "%s: failed: %s", app, op->err.text);
    if (!x->failure.code) err_say(&x->failure, -EIO, "%s is not restored: %s", app, op->err.text);
    return restore_next_app(op);
}

static int report_failures(struct operation *op) {
    const struct cluster_restore *x = restore_of(op);
    op->err = x->failure.code ? x->failure : x->sandboxes.failure;
    return op->err.code ? op->err.code : OP_DONE;
}

static int restore_next_app(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct cluster_restore *x = restore_of(op);
    sched_replan_all_apps(op->sched); /* starts the app that was just released */
    if (x->n_visited == b->catalog->n_apps)
        return restore_sandboxes_run(&x->sandboxes, report_failures);
    x->sandboxes.base.fetch.app = b->catalog->apps[x->n_visited++];
    x->snapshot =
        backup_printf(&op->arena, "%s-restore-%" PRIu64,
                      tenant_bare(x->sandboxes.base.fetch.app->status->app), b->info.number);
    x->swap_id = 0;
    x->quota_polls = 0;
    x->fetched = false;
    x->listed = NULL;
    op->on_error = record_failure_and_continue;
    return op_delay(op, 0, restore_app);
}

/* A client's repository comes without the nodes' key. */
static void use_node_key_of(struct operation *op, const Orlop__BackupRepository *stored) {
    backup_of(op)->repository->node_password = arena_strdup(&op->arena, stored->node_password);
    backup_of(op)->repository->node_key_id = arena_strdup(&op->arena, stored->node_key_id);
}

static int restore_apps(struct operation *op) {
    struct cluster_restore *x = restore_of(op);
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    if (!state || op->sched->state.inc < x->incarnation)
        return err_say(&op->err, -EBADMSG,
                       "the backup's state cannot be used; nothing was changed");
    use_node_key_of(op, state->settings->repository);
    shared_paths_order_apps(backup_of(op)->catalog);
    orlop__request_id__init(&x->request_id);
    x->request_id.client = (ProtobufCBinaryData){sizeof x->client_id, x->client_id};
    if (getrandom(x->client_id, sizeof x->client_id, 0) < 0)
        return err_set(&op->err, -errno, "cannot generate an ID");
    return restore_next_app(op);
}

/* --- the state ------------------------------------------------------------------------------- */

static int make_plan(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct restore_plan *p = &restore_of(op)->plan;
    Orlop__BackupRestoreRequest *q = b->input;
    ProtobufCBinaryData saved;
    q->repository = b->repository;
    *p = (struct restore_plan){.arena = &op->arena,
                               .present = &op->sched->state,
                               .request = q,
                               .catalog = b->catalog,
                               .source = b->catalog_response,
                               .image_node = agents_own_node(op->sched->agents)};
    if (!p->image_node)
        return err_say(&op->err, -EHOSTDOWN, "the agent on the leader is not connected");
    int r = cluster_backup_parse(b->catalog->state.data, b->catalog->state.len, &saved, &op->err);
    return r < 0 ? r : restore_plan_make(p, saved, &op->err);
}

/* Plans again, because the cluster may have changed while the images were loading. */
static int replace_state(struct operation *op) {
    struct cluster_restore *x = restore_of(op);
    Orlop__EntryRestore e = ORLOP__ENTRY_RESTORE__INIT;
    int r = make_plan(op);
    if (r < 0) return r;
    e.snapshot = x->plan.packed;
    x->incarnation = op->sched->state.inc + 1;
    op->detached = true;
    op_progress(op, "restoring the cluster state");
    return op_propose_restore(op, &e, restore_apps);
}

static const char *image_name_of(const Orlop__Snapshot *state, const char *digest) {
    for (size_t i = 0; i < state->n_images; i++)
        if (str_eq(state->images[i]->digest, digest)) return state->images[i]->name;
    return digest;
}

/* Backups share their images, so an older one would not help. The data is restored, and the restore then fails. */
static int report_damaged_images(struct operation *op) {
    struct cluster_restore *x = restore_of(op);
    const Orlop__NodeBackupResponse *m = backup_of(op)->response;
    for (size_t i = 0; i < m->n_damaged_images; i++) {
        struct err damage = {0};
        err_say(&damage, -EIO, "image %s is damaged in the backup; build or import it again",
                image_name_of(x->plan.state, m->damaged_images[i]));
        op_progress(op, "%s", damage.text);
        if (!x->failure.code) x->failure = damage;
    }
    return replace_state(op);
}

static int load_images(struct operation *op) {
    struct backup_op *b = backup_of(op);
    const Orlop__BackupCatalog *c = b->catalog;
    int r = make_plan(op);
    if (r < 0) return r;
    const Orlop__Snapshot *state = restore_of(op)->plan.state;
    for (size_t i = 0; i < state->n_images; i++) {
        Orlop__KeyValue *name = pb_new(&op->arena, key_value);
        if (!name || !pb_list_has(c->images, c->n_images, state->images[i]->digest)) continue;
        name->key = state->images[i]->name;
        name->value = state->images[i]->digest;
        PB_LIST_ADD(&op->arena, &b->request, image_names, name);
    }
    b->request.images = c->images;
    b->request.n_images = c->n_images;
    b->request.skip_damaged_images = !map_len(&op->sched->state.apps);
    if (c->n_images) op_progress(op, "loading images");
    return op_call_backup_step(op, NULL, NODE_STEP(LOAD_IMAGES), report_damaged_images);
}

static int plan_with_node_key(struct operation *op) {
    int r = make_plan(op);
    if (r == 0) use_node_key_of(op, restore_of(op)->plan.repository);
    return r;
}

static int test_planned_restore(struct operation *op, op_step *next) {
    struct cluster_restore *x = restore_of(op);
    const Orlop__BackupRestoreRequest *q = backup_of(op)->input;
    x->sandboxes.base.test = (struct restore_test){.nodes = x->plan.plan.nodes,
                                                   .n_nodes = x->plan.plan.n_nodes,
                                                   .over_quota = x->plan.over_quota,
                                                   .overwrites = q->force,
                                                   .frees_space = q->force};
    return restore_test_run(&x->sandboxes.base, next);
}

/* Existing apps must not be given up for a backup that cannot be read. An empty cluster has nothing to
 * lose, and there one damaged app must not hold up the others. */
static int test_backup_if_apps_exist(struct operation *op) {
    int r = plan_with_node_key(op);
    if (r < 0) return r;
    return map_len(&op->sched->state.apps) ? test_planned_restore(op, load_images)
                                           : load_images(op);
}

/* --- requests -------------------------------------------------------------------------------- */

/* The restore that Q repeats, or NULL. It may have finished after its client was interrupted. */
static const Orlop__BackupRecovery *
find_restore_being_repeated(const struct sched *s, const Orlop__BackupRestoreRequest *q) {
    const Orlop__BackupState *state = backups_get(&s->state);
    const Orlop__BackupRecovery *m = state ? state->recovery : NULL;
    if (!m || (q->backup && q->backup != m->backup) ||
        (q->repository && !str_eq(q->repository->url, state->settings->repository->url)))
        return NULL;
    /* After its apps were removed, there is something to restore again. */
    return m->n_apps || (state->settings->paused && !q->force && map_len(&s->state.apps)) ? m
                                                                                          : NULL;
}

/* Without a number, the user means the latest backup, which may be newer than that of the repeated restore. */
static int check_no_newer_backup(struct operation *op) {
    const Orlop__BackupRestoreRequest *q = backup_of(op)->input;
    const Orlop__BackupRecovery *m = find_restore_being_repeated(op->sched, q);
    uint64_t newest = backup_of(op)->response->newest;
    if (!m || newest <= m->backup || (m->n_apps && newest <= m->newest))
        return restore_of(op)->proceed(op);
    return err_say(&op->err, -EEXIST,
                   "this cluster %s from backup %" PRIu64 ", but backup %" PRIu64
                   " is newer; restore that with --from %" PRIu64
                   " --force, or keep this one with --from %" PRIu64,
                   m->n_apps ? "is being restored" : "was restored", m->backup, newest, newest,
                   m->backup);
}

static int check_request_then(struct operation *op, op_step *next) {
    const Orlop__BackupRestoreRequest *q = backup_of(op)->input;
    int r = op_use_repository(op, q->repository);
    if (r < 0) return r;
    if (q->backup || q->resume || !find_restore_being_repeated(op->sched, q)) return next(op);
    restore_of(op)->proceed = next;
    return op_call_backup_step(op, NULL, NODE_STEP(LIST), check_no_newer_backup);
}

static int restore_or_resume(struct operation *op) {
    const Orlop__BackupRestoreRequest *q = backup_of(op)->input;
    const Orlop__BackupRecovery *m = find_restore_being_repeated(op->sched, q);
    if (m ? !m->n_apps : q->resume) return OP_DONE;
    op->detached = m != NULL;
    return m ? op_read_catalog(op, m->backup, restore_apps)
             : op_read_catalog_cached(op, q->backup, test_backup_if_apps_exist);
}

static int start_restore(struct operation *op) {
    return check_request_then(op, restore_or_resume);
}

static void finish_restore(struct operation *op) {
    struct backups_leader *leader = backups_leader(op->sched);
    strv_fini(&restore_of(op)->sandboxes.failed);
    if (!op->detached) return;
    if (!leader->restore_error.code || op->client)
        leader->restore_doublings = 0;
    else if (leader->restore_doublings < RESTORE_DOUBLINGS_MAX)
        leader->restore_doublings++;
    leader->restore_error = op->err;
    leader->restored_ms = clock_mono_ms();
    if (op->err.code) log_warn("backup.restore", "error=\"%s\"", op->err.text);
}

void api__backup_restore(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct cluster_restore), OP_RESTORES,
                                            start_restore, finish_restore};
    const Orlop__BackupRestoreRequest *q = (const void *) req;
    struct operation *op = op_find_running_backup_op(s, OP_RESTORES);
    if (stream && op && op->detached && find_restore_being_repeated(s, q)) {
        ((Orlop__BackupRestoreRequest *) backup_of(op)->input)->force |= q->force;
        op_attach_client(op, stream);
    } else {
        op_start(s, &kind, stream, req, NULL);
    }
}

void cluster_restore_tick(struct sched *s) {
    Orlop__BackupRestoreRequest again = ORLOP__BACKUP_RESTORE_REQUEST__INIT;
    again.resume = true;
    const Orlop__BackupRecovery *m = find_restore_being_repeated(s, &again);
    const struct backups_leader *leader = backups_leader(s);
    for (size_t i = 0; m && i < m->n_apps; i++) {
        int64_t delay_ms = rollback_has_written_data(&s->state, m->apps[i])
                               ? RESTORE_RELEASE_MS
                               : (int64_t) RESTORE_RETRY_MS << leader->restore_doublings;
        if (leader->restore_error.code && clock_mono_ms() - leader->restored_ms < delay_ms)
            continue;
        api__backup_restore(s, NULL, &again.base);
        return;
    }
}

static int send_restore_plan(struct operation *op) {
    bus_respond_pb(op->client, &restore_of(op)->plan.plan.base);
    return OP_DONE;
}

static int make_and_send_plan(struct operation *op) {
    op_cache_catalog(op);
    int r = make_plan(op);
    return r < 0 ? r : send_restore_plan(op);
}

static void warn_of_overwrites(struct operation *op, const Orlop__BackupApp *app) {
    for (size_t i = 0; i < app->n_uploads; i++)
        for (size_t k = 0; k < app->uploads[i]->n_parts; k++) {
            const Orlop__SnapPlace *p = app->uploads[i]->parts[k]->place;
            if (*p->path || *p->volume)
                PB_LIST_ADD(&op->arena, &restore_of(op)->plan.plan, warnings,
                            backup_printf(&op->arena, "any current data will be lost: %s %s",
                                          *p->path ? "host path" : "volume",
                                          *p->path ? p->path : p->volume));
        }
}

static int send_plan_with_overwrites(struct operation *op) {
    const Orlop__BackupCatalog *c = backup_of(op)->catalog;
    for (size_t i = 0; i < c->n_apps; i++)
        if (backups_is_restoring(&op->sched->state, c->apps[i]->status->app))
            warn_of_overwrites(op, c->apps[i]);
    return send_restore_plan(op);
}

static int plan_new_or_resumed_restore(struct operation *op) {
    const Orlop__BackupRestoreRequest *q = backup_of(op)->input;
    const Orlop__BackupRecovery *m = find_restore_being_repeated(op->sched, q);
    Orlop__BackupPlan *plan = &restore_of(op)->plan.plan;
    if (!m) return op_read_catalog(op, q->backup, make_and_send_plan);
    orlop__backup_plan__init(plan);
    plan->backup = m->backup;
    plan->resumes = true;
    for (size_t i = 0; i < m->n_apps; i++)
        PB_LIST_ADD(&op->arena, plan, steps,
                    backup_printf(&op->arena, "%s: restore its data", m->apps[i]));
    return q->force && !m->overwrite ? op_read_catalog(op, m->backup, send_plan_with_overwrites)
                                     : send_restore_plan(op);
}

static int start_plan(struct operation *op) {
    return check_request_then(op, plan_new_or_resumed_restore);
}

void api__backup_plan(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct cluster_restore), OP_READS,
                                            start_plan, NULL};
    op_start(s, &kind, stream, req, NULL);
}

/* --- BACKUP_DRY_RUN -------------------------------------------------------------------------- */

static int report_dry_run_passed(struct operation *op) {
    op_progress(op, "backup %" PRIu64 " can be restored", backup_of(op)->info.number);
    return OP_DONE;
}

static int test_new_restore(struct operation *op) {
    int r = plan_with_node_key(op);
    return r < 0 ? r : test_planned_restore(op, report_dry_run_passed);
}

static int test_resumed_restore(struct operation *op) {
    struct cluster_restore *x = restore_of(op);
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    const Orlop__BackupRecovery *m =
        state && state->recovery ? arena_copy(&op->arena, &state->recovery->base) : NULL;
    if (!m) return err_say(&op->err, -EBUSY, "the backup settings have changed; retry");
    use_node_key_of(op, state->settings->repository);
    x->sandboxes.base.test = (struct restore_test){.nodes = m->nodes,
                                                   .n_nodes = m->n_nodes,
                                                   .resumed = true,
                                                   .overwrites = may_overwrite(op),
                                                   .frees_space = may_overwrite(op)};
    return restore_test_run(&x->sandboxes.base, report_dry_run_passed);
}

static int test_new_or_resumed_restore(struct operation *op) {
    const Orlop__BackupRestoreRequest *q = backup_of(op)->input;
    const Orlop__BackupRecovery *m = find_restore_being_repeated(op->sched, q);
    if (m ? !m->n_apps : q->resume) return OP_DONE;
    return m ? op_read_catalog(op, m->backup, test_resumed_restore)
             : op_read_catalog_cached(op, q->backup, test_new_restore);
}

static int start_dry_run(struct operation *op) {
    backup_of(op)->dry_run = true;
    return check_request_then(op, test_new_or_resumed_restore);
}

void api__backup_dry_run(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct cluster_restore), OP_READS,
                                            start_dry_run, NULL};
    op_start(s, &kind, stream, req, NULL);
}
