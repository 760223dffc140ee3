// SPDX-License-Identifier: Apache-2.0
#include "fetch.h"

#include <inttypes.h>
#include <sys/random.h>

#include "api.h"
#include "proto/base/mem.h"
#include "proto/model/restore_operand.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/state/data/data_losses.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/rules.h"
#include "state/fetch_scope.h"
#include "state/restore_plan.h"

/* --- downloading ----------------------------------------------------------------------------- */

static const struct node *node_if_up(const struct state *s, const char *name) {
    const struct node *n = name ? state_node(s, name) : NULL;
    return n && n->up ? n : NULL;
}

/* The restore whose node names apply to the catalog, or NULL. */
static const Orlop__BackupRecovery *pending_restore(const struct fetch_op *x) {
    const Orlop__BackupState *state = backups_get(&x->op.base.sched->state);
    const Orlop__BackupRecovery *m = state ? state->recovery : NULL;
    return m && x->app->backup <= m->backup ? m : NULL;
}

/* Counts the constraints of APP that both nodes meet. LOST may be NULL. */
static size_t count_common_constraints(const Orlop__App *app, const struct node *n,
                                       const struct node *lost) {
    size_t count = 0;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Placement *p = app->services[i]->placement;
        for (size_t k = 0; p && k < p->n_constraints; k++)
            count +=
                rule_meets(n, p->constraints[k]) && (!lost || rule_meets(lost, p->constraints[k]));
    }
    return count;
}

/* The node to which a volume of U has moved since, or else the one most like the node LOST. */
static const struct node *choose_replacement_node(const struct fetch_op *x,
                                                  const Orlop__BackupUpload *u, const char *lost) {
    const struct state *s = &x->op.base.sched->state;
    const struct node *best = NULL;
    size_t most = 0;
    for (size_t i = 0; i < u->n_parts; i++)
        if ((best = node_if_up(s, locality_node(s, u->parts[i]->place->volume)))) return best;
    map_each (const struct node, n, &s->nodes) {
        if (!n->up || n->mode != ORLOP__NODE_MODE__NODE_ACTIVE) continue;
        size_t common = count_common_constraints(x->app->manifest, n, state_node(s, lost));
        if (best && common <= most) continue;
        best = n;
        most = common;
    }
    return best;
}

/* The restore of a path or of volumes keeps the app's definition. */
static bool restores_definition(const struct fetch_op *x) {
    const Orlop__BackupFetchRequest *q = x->op.input;
    return !x->scope || (!*q->path && spec_find(x->scope, q->services[0]));
}

/* A constraint that names an unavailable node follows the data, or the service could not start. */
static const struct node *choose_download_node(struct fetch_op *x, const Orlop__BackupUpload *u) {
    const struct state *s = &x->op.base.sched->state;
    const Orlop__BackupRecovery *m = pending_restore(x);
    const char *mapped = m ? restore_plan_lookup_value(m->nodes, m->n_nodes, u->node) : NULL;
    Orlop__KeyValue move = {.key = mapped ? mapped : u->node}, *moves[] = {&move};
    const struct node *original = node_if_up(s, move.key);
    const struct node *n = x->node    ? node_if_up(s, x->node)
                           : original ? original
                                      : choose_replacement_node(x, u, move.key);
    if (!n || original || !restores_definition(x)) return n;
    move.value = n->name;
    if (restore_plan_remap_constraints(&x->op.base.arena, moves, 1, x->app->manifest))
        op_progress(&x->op.base,
                    "%s: node %s is unavailable, so constraints that name it now name %s; update "
                    "the Compose file before the next `orlop up`",
                    x->snap.app, move.key, n->name);
    return n;
}

static int make_snapshot_add_entry(struct fetch_op *x, Orlop__EntrySnapAdd *ret) {
    const struct state *s = &x->op.base.sched->state;
    char key[TENANT_FULL_MAX];
    orlop__entry_snap_add__init(ret);
    ret->snap = &x->snap;
    ret->manifest = x->app->manifest;
    int r = snaps_check(&x->snap, &x->op.base.err);
    if (!r && snaps_find(s, tenant_beside(x->snap.app, x->snap.name, key)))
        r = err_say(&x->op.base.err, -EEXIST, "snapshot %s already exists", x->snap.name);
    return r < 0 ? r : snaps_quota_check(s, ret, NULL, &x->op.base.err);
}

static int check_snapshot_recorded(struct operation *op) {
    struct fetch_op *x = container_of(op, struct fetch_op, op.base);
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m =
        snaps_find(&op->sched->state, tenant_beside(x->snap.app, x->snap.name, key));
    op_release_snapshot_gc(op);
    if (m && m->id == x->snap.id) return x->next(op);
    return err_say(&op->err, -EBUSY, "snapshot %s could not be recorded; retry", x->snap.name);
}

/* Puts the needed parts of U into the next request. If there are none, that has no upload. */
static int add_needed_parts_to_request(struct fetch_op *x, const Orlop__BackupUpload *u) {
    struct arena *a = &x->op.base.arena;
    Orlop__NodeBackupRequest *q = &x->op.request;
    Orlop__BackupUpload needed = *u;
    orlop__node_backup_request__init(q);
    q->single_use = x->single_use;
    if (!x->scope) return op_set_download(&x->op.base, x->app, u);

    needed.parts = NULL;
    needed.names = NULL;
    needed.n_parts = needed.n_names = 0;
    for (size_t i = 0; i < u->n_parts && i < u->n_names; i++) {
        char *path = fetch_scope_requested_subpath(a, x->scope, x->op.input, u->parts[i]->place);
        if (!path) continue;
        PB_LIST_ADD(a, &needed, parts, u->parts[i]);
        PB_LIST_ADD(a, &needed, names, u->names[i]);
        PB_LIST_ADD(a, q, subpaths, path);
    }
    return needed.n_parts ? op_set_download(&x->op.base, x->app, &needed) : 0;
}

static bool is_saved_per_node(const Orlop__BackupApp *app, const Orlop__SnapPlace *place) {
    size_t n = 0;
    for (size_t i = 0; i < app->n_uploads; i++)
        for (size_t k = 0; k < app->uploads[i]->n_parts; k++) {
            const Orlop__SnapPlace *other = app->uploads[i]->parts[k]->place;
            n += str_eq(other->volume, place->volume) && str_eq(other->path, place->path);
        }
    return n > 1;
}

/* Downloads a path to the node on which it will be restored. If the parts now belong on several
 * nodes, those for other nodes are downloaded whole and then transferred. */
static const struct node *choose_node_for_path_restore(struct fetch_op *x,
                                                       const struct node *usual) {
    const Orlop__NodeBackupRequest *q = &x->op.request;
    const struct node *chosen = NULL;
    for (size_t i = 0; i < q->n_subpaths; i++) {
        const Orlop__SnapPlace *place = q->upload->parts[i]->place;
        if (!*q->subpaths[i] || is_saved_per_node(x->app, place)) continue;
        const struct node *n =
            fetch_scope_destination_node(&x->op.base.sched->state, x->op.input, place);
        if (!n || !n->up) continue;
        if (!chosen) chosen = n;
        if (n != chosen) *str_writable(q->subpaths[i]) = 0;
    }
    return chosen ? chosen : usual;
}

static void report_download(struct fetch_op *x, const char *node) {
    const Orlop__NodeBackupRequest *q = &x->op.request;
    char size[BACKUP_SIZE_MAX];
    uint64_t bytes = 0;
    for (size_t i = 0; i < q->upload->n_parts; i++) bytes += q->upload->parts[i]->bytes;
    op_progress(&x->op.base, "%s: downloading %.100s to %s", x->snap.app,
                q->n_subpaths && *q->subpaths[0] ? q->subpaths[0] : backup_format_size(bytes, size),
                node);
}

/* An incomplete backup has parts from earlier ones. The plan of a restore must show the age of the oldest data. */
static void report_older_parts(struct fetch_op *x, const Orlop__BackupUpload *u) {
    for (size_t i = 0; u->backup && u->backup != x->app->backup && i < u->n_parts && i < u->n_names;
         i++) {
        op_progress(&x->op.base, "%s: %s is older, from backup %" PRIu64, x->snap.app, u->names[i],
                    u->backup);
        if (!u->parts[i]->place->project_file && u->time_unix_ms < x->snap.moment_unix_ms)
            x->snap.moment_unix_ms = u->time_unix_ms;
    }
}

static void note_mixed_age(struct fetch_op *x) {
    const Orlop__Snap *saved = x->app->snap;
    x->snap.left_out = NULL;
    x->snap.n_left_out = 0;
    PB_LIST_ADD(&x->op.base.arena, &x->snap, left_out, DATA_MIXED_AGE_NOTE);
    for (size_t i = 0; i < saved->n_left_out; i++)
        PB_LIST_ADD(&x->op.base.arena, &x->snap, left_out, saved->left_out[i]);
}

static int download_next(struct operation *op) {
    struct fetch_op *x = container_of(op, struct fetch_op, op.base);
    Orlop__EntrySnapAdd entry;
    if (x->n_downloaded == x->app->n_uploads) {
        if (x->snap.moment_unix_ms != x->app->snap->moment_unix_ms &&
            data_losses_find(&op->sched->state))
            note_mixed_age(x);
        int r = op->arena.exhausted ? -ENOMEM : make_snapshot_add_entry(x, &entry);
        return r < 0 ? r
                     : op_propose(op, ORLOP__ENTRY__WHAT_SNAP_ADD, &entry, check_snapshot_recorded);
    }
    Orlop__BackupUpload *u = x->app->uploads[x->n_downloaded++];
    int r = add_needed_parts_to_request(x, u);
    if (r < 0 || op->arena.exhausted) return r < 0 ? r : -ENOMEM;
    const Orlop__BackupUpload *needed = x->op.request.upload;
    const struct node *n = choose_node_for_path_restore(x, choose_download_node(x, u));
    if (!n)
        return err_say(&op->err, -EHOSTDOWN, "node %.64s is unknown or down",
                       x->node ? x->node : u->node);
    for (size_t i = 0; i < u->n_parts; i++) {
        if (!restore_plan_add_part(&op->arena, x->app, u->parts[i], n, &x->snap))
            op_progress(op, "%s: skipping a per-node copy of %s, because %s already gets one",
                        x->snap.app, u->node, n->name);
    }
    r = make_snapshot_add_entry(x, &entry);
    if (!r) r = op_hold_snapshot_gc(op, n->name, x->snap.app);
    if (r < 0) return r;
    if (!needed) return op_delay(op, 0, download_next);
    report_older_parts(x, needed);
    report_download(x, n->name);
    return op_call_backup_step(op, arena_strdup(&op->arena, n->name), NODE_STEP(DOWNLOAD),
                               download_next);
}

int fetch_app_as_snapshot(struct fetch_op *x, const char *name, op_step *next) {
    if (!x->app || !x->app->n_uploads)
        return err_say(&x->op.base.err, -ENOENT, "backup %" PRIu64 " has no data of this app",
                       x->op.info.number);
    const Orlop__BackupRecovery *m = pending_restore(x);
    if (m)
        restore_plan_remap_constraints(&x->op.base.arena, m->nodes, m->n_nodes, x->app->manifest);
    x->snap = *x->app->snap;
    x->snap.name = name;
    x->snap.imported = true;
    x->snap.n_parts = x->n_downloaded = 0;
    x->next = next;
    if (getrandom(&x->snap.id, sizeof x->snap.id, 0) < 0)
        return err_set(&x->op.base.err, -errno, "cannot generate an ID");
    return op_delay(&x->op.base, 0, download_next);
}

/* --- BACKUP_FETCH ---------------------------------------------------------------------------- */

struct fetch_request {
    struct fetch_op fetch;
    void (*done)(void *ctx, const struct err *err);
    void *ctx;
};

static int respond_with_snapshot_name(struct operation *op) {
    Orlop__BackupProgress m = ORLOP__BACKUP_PROGRESS__INIT;
    m.snapshot = container_of(op, struct fetch_op, op.base)->snap.name;
    if (op->client) bus_respond_pb(op->client, &m.base);
    return OP_DONE;
}

static int fetch_requested_app(struct operation *op) {
    const Orlop__BackupFetchRequest *q = backup_of(op)->input;
    const char *name = *q->name ? q->name
                                : backup_printf(&op->arena, "%s-backup-%" PRIu64,
                                                tenant_bare(q->app), backup_of(op)->info.number);
    return fetch_app_as_snapshot(container_of(op, struct fetch_op, op.base), name,
                                 respond_with_snapshot_name);
}

static void request_image(struct operation *op, const char *digest) {
    struct backup_op *b = backup_of(op);
    if (pb_list_has(b->catalog->images, b->catalog->n_images, digest))
        PB_LIST_ADD_WORD(&op->arena, &b->request, images, digest);
}

static bool is_mounted_or_requested(const struct fetch_op *x, const char *volume) {
    const Orlop__BackupFetchRequest *q = x->op.input;
    const Orlop__App *manifest = x->app->manifest;
    for (size_t i = 0; i < manifest->n_volumes; i++)
        if (str_eq(manifest->volumes[i]->name, volume)) return true;
    for (size_t i = 0; tenant_same(volume, q->app) && i < q->n_services; i++)
        if (restore_operand_matches_volume(q->services[i], tenant_bare(volume))) return true;
    return false;
}

/* A volume is saved with only one app, even if several use it. One that no app uses is saved with DATA_NO_APP. */
static void report_volumes_of_other_app(struct fetch_op *x, const Orlop__BackupApp *other) {
    for (size_t i = 0; i < other->n_uploads; i++)
        for (size_t k = 0; k < other->uploads[i]->n_parts; k++) {
            const char *volume = other->uploads[i]->parts[k]->place->volume;
            if (*volume && is_mounted_or_requested(x, volume))
                op_progress(&x->op.base, "%s: omitting volume %s, which is saved with app %s",
                            x->app->status->app, tenant_bare(volume), other->status->app);
        }
}

static int select_app_and_load_images(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct fetch_op *x = container_of(op, struct fetch_op, op.base);
    const Orlop__BackupFetchRequest *q = b->input;
    if (*b->response->message)
        op_progress(op, "warning: %s", b->response->message);
    else if (*b->info.owner && !str_eq(b->info.owner, b->cluster_id))
        op_progress(op, "backup %" PRIu64 " is from another cluster, %s", b->info.number,
                    b->info.owner);
    else if (!q->backup)
        op_progress(op, "using backup %" PRIu64, b->info.number);
    x->app = backup_catalog_find_app(b->catalog, q->app);
    x->node = *q->node ? q->node : NULL;
    if (!x->app || !x->app->n_uploads)
        return err_say(&op->err, -ENOENT, "backup %" PRIu64 " has no data of app %s",
                       b->info.number, q->app);
    if (x->app->backup != b->info.number)
        op_progress(op, "%s: its data is older, from backup %" PRIu64, q->app, x->app->backup);
    for (size_t i = 0; i < b->catalog->n_apps; i++)
        if (b->catalog->apps[i] != x->app) report_volumes_of_other_app(x, b->catalog->apps[i]);
    x->single_use = q->single_use || q->n_services || *q->path;
    if (q->n_services || *q->path) {
        int r = spec_copy(x->app->manifest, x->app->snap->revision, &x->scope);
        if (!r) r = spec_seal(x->scope);
        if (r < 0) return err_set(&op->err, r, "cannot read the saved app");
    }
    if (*q->path) return fetch_requested_app(op); /* the containers keep their images */
    for (size_t i = 0; i < x->app->manifest->n_services; i++) {
        const Orlop__Service *def = x->app->manifest->services[i];
        request_image(op, def->image_digest);
        for (size_t k = 0; k < def->n_mounts; k++) request_image(op, def->mounts[k]->image_digest);
    }
    return op_call_backup_step(op, NULL, NODE_STEP(LOAD_IMAGES), fetch_requested_app);
}

static int start_fetch(struct operation *op) {
    const Orlop__BackupFetchRequest *q = backup_of(op)->input;
    int r = op_use_repository(op, NULL);
    return r < 0 ? r : op_read_catalog(op, q->backup, select_app_and_load_images);
}

static void finish_fetch(struct operation *op) {
    const struct fetch_request *x = container_of(op, struct fetch_request, fetch.op.base);
    spec_unref(x->fetch.scope);
    if (x->done) x->done(x->ctx, &op->err);
}

static const struct backup_kind fetch_kind = {BACKUP_OP_KIND(struct fetch_request), OP_READS,
                                              start_fetch, finish_fetch};

void api__backup_fetch(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    op_start(s, &fetch_kind, stream, req, NULL);
}

struct operation *backup_fetch_start(struct sched *s, const Orlop__BackupFetchRequest *q,
                                     void (*done)(void *ctx, const struct err *err), void *ctx,
                                     struct err *why) {
    struct operation *op = op_start(s, &fetch_kind, NULL, &q->base, why);
    if (!op) return NULL;
    struct fetch_request *x = container_of(op, struct fetch_request, fetch.op.base);
    x->done = done;
    x->ctx = ctx;
    return op;
}

void backup_fetch_cancel(struct operation *op) {
    container_of(op, struct fetch_request, fetch.op.base)->done = NULL;
    op_cancel(op, -ECANCELED, "cancelled");
}

/* --- BACKUP_LIST ----------------------------------------------------------------------------- */

static int respond_with_backup_list(struct operation *op) {
    Orlop__BackupList m = ORLOP__BACKUP_LIST__INIT;
    m.backups = backup_of(op)->response->backups;
    m.n_backups = backup_of(op)->response->n_backups;
    bus_respond_pb(op->client, &m.base);
    return OP_DONE;
}

static int start_list(struct operation *op) {
    int r = op_use_repository(op, ((Orlop__BackupListRequest *) backup_of(op)->input)->repository);
    return r < 0 ? r : op_call_backup_step(op, NULL, NODE_STEP(LIST), respond_with_backup_list);
}

void api__backup_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct backup_kind kind = {BACKUP_OP_KIND(struct backup_op), OP_READS, start_list,
                                            NULL};
    op_start(s, &kind, stream, req, NULL);
}
