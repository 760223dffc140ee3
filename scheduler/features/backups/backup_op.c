// SPDX-License-Identifier: Apache-2.0
#include "backup_op.h"

#include <fcntl.h>
#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "images.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/passphrase.h"
#include "proto/model/backup.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/state/selection.h"
#include "scheduler/session/agents.h"
#include "state/data_snapshots.h"

enum { OP_MAX = 16, OP_CATALOG_KEEP_MS = 10000 };

/* --- lifecycle ------------------------------------------------------------------------------- */

static void remove_catalog_file(struct operation *op) {
    struct backup_op *b = backup_of(op);
    if (*b->catalog_path) (void) unlink(b->catalog_path); /* else the next start removes it */
    *b->catalog_path = 0;
}

static const struct backup_kind *kind_of(const struct operation *op) {
    return (const struct backup_kind *) op->kind;
}

void backup_op_finish(struct operation *op) {
    list_del(&backup_of(op)->link);
    if (kind_of(op)->finish) kind_of(op)->finish(op);
    op_release_snapshot_gc(op);
    remove_catalog_file(op);
    strv_fini(&backup_of(op)->unlock.nodes);
}

struct operation *op_find_running_backup_op(const struct sched *s, enum op_role role) {
    list_each (it, &backups_leader(s)->ops) {
        struct operation *op = &list_entry(it, struct backup_op, link)->base;
        if (!op->cancelled && kind_of(op)->role == role) return op;
    }
    return NULL;
}

static int admit_op(const struct sched *s, enum op_role role, struct err *why) {
    static const char *const names[] = {[OP_CONFIGURES] = "change of the backup settings",
                                        [OP_BACKS_UP] = "backup",
                                        [OP_RESTORES] = "restore",
                                        [OP_PRUNES] = "deletion of expired backups"};
    size_t n = 0;
    list_each (it, &backups_leader(s)->ops) {
        const struct operation *op = &list_entry(it, struct backup_op, link)->base;
        enum op_role other = kind_of(op)->role;
        if (op->cancelled) continue;
        if (role != OP_READS && other != OP_READS)
            return err_say(why, -EBUSY, "a %s is in progress; see 'orlop backup status'",
                           names[other]);
        if (role == OP_READS && ++n >= OP_MAX)
            return err_say(why, -EBUSY, "too many backup requests are in progress");
    }
    return 0;
}

struct operation *op_start(struct sched *s, const struct backup_kind *kind,
                           struct bus_stream *client, const ProtobufCMessage *input,
                           struct err *why) {
    const Orlop__BackupState *state = backups_get(&s->state);
    struct err err;
    if (admit_op(s, kind->role, &err) < 0) {
        if (client) bus_fail(client, err.code, "%s", err.text);
        if (why) *why = err;
        return NULL;
    }
    struct backup_op *b = op_new(s, &kind->base, client);
    struct arena *a = &b->base.arena;
    orlop__node_backup_request__init(&b->request);
    orlop__backup_info__init(&b->info);
    if (input) b->input = arena_copy(a, input);
    if (state) b->repository = arena_copy(a, &state->settings->repository->base);
    b->cluster_id = arena_strdup(a, state ? backups_cluster_id(state) : "");
    list_add_tail(&backups_leader(s)->ops, &b->link);
    ensure(op_delay(&b->base, 0, kind->start) == 0);
    return &b->base;
}

/* --- helpers for steps ----------------------------------------------------------------------- */

void op_send_progress(struct operation *op, char *text) {
    Orlop__BackupProgress m = ORLOP__BACKUP_PROGRESS__INIT;
    str_make_printable(text, "");
    m.text = text;
    backup_of(op)->reported_ms = clock_mono_ms();
    if (op->client && bus_send_pb(op->client, &m.base) < 0) {
        /* a client that does not read misses progress, but still gets the result */
    }
}

void op_progress(struct operation *op, const char *fmt, ...) {
    va_list args;
    va_start(args, fmt);
    vsnprintf(op->activity, sizeof op->activity, fmt, args);
    va_end(args);
    op_send_progress(op, op->activity);
}

int op_use_repository(struct operation *op, Orlop__BackupRepository *given) {
    if (!given && !backup_of(op)->repository)
        return err_say(&op->err, -ENOENT,
                       "no backup repository is configured; see 'orlop help backup'");
    if (!given) return 0;
    backup_of(op)->repository = given;
    given->node_password = given->node_key_id = strchr(given->url, '\0');
    return check_backup_repository(given, &op->err);
}

const Orlop__BackupState *op_require_active_backups(struct operation *op) {
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    if (!state || !backup_of(op)->repository)
        err_say(&op->err, -ENOENT, "backups are not configured; see 'orlop help backup'");
    else if (state->settings->paused)
        err_say(&op->err, -EBUSY,
                "backups are paused since the restore; resume them with 'orlop backup setup'");
    else
        return state;
    return NULL;
}

/* The node's name helps users to recognize the cluster. */
int op_ensure_cluster_id(struct operation *op) {
    const char *node = agents_own_node(op->sched->agents);
    uint32_t suffix;
    if (*backup_of(op)->cluster_id) return 0;
    if (getrandom(&suffix, sizeof suffix, 0) < 0)
        return err_set(&op->err, -errno, "cannot generate an ID");
    backup_of(op)->cluster_id =
        backup_printf(&op->arena, "%.24s-%08" PRIx32,
                      node && backup_is_cluster_id(node) ? node : "orlop", suffix);
    return op->arena.exhausted ? -ENOMEM : 0;
}

int op_hold_snapshot_gc(struct operation *op, const char *node, const char *app) {
    if (strv_add(&backup_of(op)->held_nodes, node) < 0)
        return err_say(&op->err, -ENOMEM, "out of memory");
    backup_of(op)->held_app = app;
    snap_gc_hold(snapshots_of(op->sched), node, app);
    return 0;
}

void op_release_snapshot_gc(struct operation *op) {
    struct backup_op *b = backup_of(op);
    for (size_t i = 0; i < b->held_nodes.n; i++)
        snap_gc_release(snapshots_of(op->sched), b->held_nodes.v[i], b->held_app, true);
    strv_fini(&b->held_nodes);
}

static int add_if_connected(const struct sched *s, const char *node, struct strv *list) {
    return node && agents_conn(s->agents, node) && !strv_has(list, node) ? strv_add(list, node) : 0;
}

int op_list_backup_nodes(struct operation *op, struct strv *ret) {
    const struct sched *s = op->sched;
    const char *node;
    void *value;
    int r = add_if_connected(s, agents_own_node(s->agents), ret);
    for (size_t i = 0; !r && i < s->state.n_members; i++)
        r = add_if_connected(s, s->state.members[i].node, ret);
    for (size_t i = 0; !r && map_next(&s->state.apps, &i, NULL, &value);) {
        struct choice c;
        bool selected = selection_make_for_backup(&c, value, NULL) == 0;
        for (size_t k = 0; selected && !r && map_next(&c.nodes, &k, &node, &value);)
            if (((const Orlop__CaptureRequest *) value)->n_places)
                r = add_if_connected(s, node, ret);
        selection_fini(&c);
    }
    return r < 0 ? err_set(&op->err, r, "cannot list the nodes") : 0;
}

/* --- actions --------------------------------------------------------------------------------- */

int op_set_download(struct operation *op, const Orlop__BackupApp *app,
                    const Orlop__BackupUpload *u) {
    struct backup_op *b = backup_of(op);
    const char *id = data_snapshots_find(b->catalog_response->data, app, u);
    if (!id)
        return err_say(&op->err, -EBADMSG,
                       "the repository lacks the restic snapshot with the tags backup=%" PRIu64
                       " and app=%s from node %s",
                       backup_number_of_upload(app, u), app->status->app, u->node);
    b->request.app = app->status->app;
    b->request.upload = arena_copy(&op->arena, &u->base);
    if (!b->request.upload) return err_say(&op->err, -ENOMEM, "out of memory");
    b->request.upload->restic_id = id;
    return 0;
}

int op_copy_image_to_leader(struct operation *op, char *digest, op_step *next) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const char *node = agents_own_node(op->sched->agents);
    q.name = digest;
    if (!node || node_call_start(op->sched, node, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &q.base,
                                 &op_call_ops, op, &op->call) < 0)
        return err_say(&op->err, -EAGAIN, "the agent on the leader is not connected");
    return op_await(op, next);
}

int op_propose_backup_change(struct operation *op, const Orlop__BackupChange *change,
                             op_step *next) {
    Orlop__EntryBackup e = ORLOP__ENTRY_BACKUP__INIT;
    auto_free uint8_t *data = e.change.data = pb_pack(&change->base, &e.change.len);
    if (!data) return err_say(&op->err, -ENOMEM, "out of memory");
    return op_propose(op, ORLOP__ENTRY__WHAT_BACKUP, &e, next);
}

/* --- catalogs -------------------------------------------------------------------------------- */

/* The runtime directory is in memory, so this does not block, and no secret reaches a disk. */
static int create_catalog_file(struct operation *op, const uint8_t *data, size_t len) {
    struct backup_op *b = backup_of(op);
    char dir[PATHS_FULL_MAX];
    remove_catalog_file(op);
    int r = fd_mkdirs(AT_FDCWD, paths_run(&op->sched->paths, BACKUP_DIR, dir), 0700);
    paths_run(&op->sched->paths, BACKUP_DIR "/XXXXXX", b->catalog_path);
    auto_fd int fd = r < 0 ? -1 : mkostemp(b->catalog_path, O_CLOEXEC);
    if (!r) r = fd < 0 ? -errno : fd_write_all(fd, data, len);
    b->request.catalog_file = strrchr(b->catalog_path, '/') + 1;
    return r < 0 ? err_set(&op->err, r, "cannot write to %s", dir) : 0;
}

int op_write_catalog(struct operation *op, const Orlop__BackupCatalog *c, op_step *next) {
    struct backup_op *b = backup_of(op);
    Orlop__BackupCatalog whole = *c;
    size_t len = 0;
    int r = cluster_backup_make(op->sched, &whole.state.data, &whole.state.len);
    auto_free uint8_t *data = r < 0 ? NULL : pb_pack(&whole.base, &len);
    mem_free(whole.state.data);
    if (!data) return err_set(&op->err, r < 0 ? r : -ENOMEM, "cannot save the cluster state");
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    if (state) b->request.retention = arena_copy(&op->arena, &state->settings->retention->base);
    b->info = *c->info;
    b->request.images = c->images;
    b->request.n_images = c->n_images;
    r = create_catalog_file(op, data, len);
    return r < 0 ? r : op_call_backup_step(op, NULL, NODE_STEP(COMMIT), next);
}

static bool is_valid_app(const Orlop__BackupApp *app) {
    bool ok = app->status && (!app->n_uploads || (app->snap && app->manifest));
    for (size_t i = 0; i < app->n_uploads; i++)
        for (size_t k = 0; k < app->uploads[i]->n_parts; k++)
            ok = ok && app->uploads[i]->parts[k]->place;
    return ok;
}

static bool is_valid_batch(const Orlop__BackupApp *batch) {
    const Orlop__BackupUpload *u = batch->n_uploads == 1 ? batch->uploads[0] : NULL;
    bool ok =
        batch->status && u && u->n_parts == batch->n_sandbox_snaps && u->n_names == u->n_parts;
    for (size_t i = 0; ok && i < u->n_parts; i++) ok = u->parts[i]->place;
    return ok;
}

static int parse_catalog(struct operation *op) {
    struct backup_op *b = backup_of(op);
    auto_free char *data = NULL;
    size_t len;
    int r = fd_read_file(AT_FDCWD, b->catalog_path, BACKUP_CATALOG_MAX, &data, &len);
    remove_catalog_file(op);
    if (r < 0) return err_set(&op->err, r, "cannot read the backup's catalog");
    Orlop__BackupCatalog *c =
        arena_unpack(&op->arena, &orlop__backup_catalog__descriptor, data, len);
    if (c && c->format != BACKUP_CATALOG_FORMAT)
        return err_say(&op->err, -ENOTSUP, "the backup is from a newer version of Orlop");
    /* Unlike the catalog, its tags can be changed without the passphrase. */
    bool ok = c && c->info && b->response->n_backups == 1 &&
              b->response->backups[0]->number == c->info->number;
    for (size_t i = 0; ok && i < c->n_apps; i++) ok = is_valid_app(c->apps[i]);
    for (size_t i = 0; ok && i < c->n_sandbox_disks; i++) ok = is_valid_batch(c->sandbox_disks[i]);
    if (!ok) return err_say(&op->err, -EBADMSG, "the backup's catalog is damaged");
    b->catalog = c;
    b->catalog_response = b->response;
    /* The agent has derived the nodes' key from the passphrase's decoded form. */
    if (*b->response->node_password) {
        auto_passphrase struct passphrase p = {0};
        passphrase_parse(b->repository->passphrase, strlen(b->repository->passphrase), &p);
        if (!(b->repository->passphrase = arena_strdup(&op->arena, p.text))) return -ENOMEM;
    }
    b->info = *b->response->backups[0];
    return b->after_read(op);
}

int op_read_catalog(struct operation *op, uint64_t number, op_step *next) {
    int r = create_catalog_file(op, NULL, 0);
    backup_of(op)->info.number = number;
    backup_of(op)->after_read = next;
    return r < 0 ? r : op_call_backup_step(op, NULL, NODE_STEP(READ), parse_catalog);
}

void backups_drop_cached_catalog(struct sched *s) {
    struct planned_catalog *p = &backups_leader(s)->planned;
    if (p->until_ms) arena_fini(&p->arena);
    *p = (struct planned_catalog){0};
}

void op_cache_catalog(struct operation *op) {
    struct planned_catalog *p = &backups_leader(op->sched)->planned;
    const struct backup_op *b = backup_of(op);
    backups_drop_cached_catalog(op->sched);
    arena_init(&p->arena, op->kind->arena_bytes);
    p->until_ms = clock_mono_ms() + OP_CATALOG_KEEP_MS;
    p->catalog = arena_copy(&p->arena, &b->catalog->base);
    p->response = arena_copy(&p->arena, &b->catalog_response->base);
    if (p->catalog && p->response) p->repository = arena_copy(&p->arena, &b->repository->base);
}

static bool is_same_repository(const Orlop__BackupRepository *a, const Orlop__BackupRepository *b) {
    size_t a_len = 0, b_len = 0;
    auto_free uint8_t *x = pb_pack(&a->base, &a_len), *y = pb_pack(&b->base, &b_len);
    return x && y && a_len == b_len && CRYPTO_memcmp(x, y, a_len) == 0;
}

int op_read_catalog_cached(struct operation *op, uint64_t number, op_step *next) {
    const struct planned_catalog *p = &backups_leader(op->sched)->planned;
    struct backup_op *b = backup_of(op);
    if (!p->repository || p->catalog->info->number != number ||
        !is_same_repository(p->repository, b->repository))
        return op_read_catalog(op, number, next);
    b->catalog = arena_copy(&op->arena, &p->catalog->base);
    b->catalog_response = b->response = arena_copy(&op->arena, &p->response->base);
    backups_drop_cached_catalog(op->sched);
    if (!b->catalog || !b->response) return -ENOMEM;
    b->info = *b->response->backups[0];
    return op_delay(op, 0, next);
}
