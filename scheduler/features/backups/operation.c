// SPDX-License-Identifier: Apache-2.0
#include "operation.h"

#include <fcntl.h>
#include <inttypes.h>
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
#include "proto/model/state_version.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/state/selection.h"
#include "scheduler/session/agents.h"

enum {
    OP_MAX = 16,
    OP_ACTION_HOURS = 24,
    OP_CHECK_MS = 120000, /* restic retries an unreachable server for up to 15 minutes */
    OP_CONNECT_MS = 100,
    OP_CONNECT_TRIES = 150,
    OP_REPORT_MS = 5000,
    OP_RESPONSE_BYTES = 16 << 20,
    OP_WORKER_RESPONSE_BYTES = 4096,
};

/* --- lifecycle ------------------------------------------------------------------------------- */

static void free_if_unused(struct backup_op *op) {
    if (!op->over || op->client || op->proposing) return;
    arena_fini(&op->arena);
    mem_free(op);
}

static void remove_catalog_file(struct backup_op *op) {
    if (*op->catalog_path) (void) unlink(op->catalog_path); /* else the next start removes it */
    *op->catalog_path = 0;
}

static void end_op(struct backup_op *op) {
    op->over = true;
    list_del(&op->link);
    timer_stop(&op->timer);
    node_call_cancel(op->call);
    if (op->kind->finish) op->kind->finish(op);
    op_release(op);
    remove_catalog_file(op);
    if (op->client && op->err.code) bus_fail(op->client, op->err.code, "%s", op->err.text);
    if (op->client && !op->err.code) bus_end(op->client);
    free_if_unused(op);
}

void op_cancel(struct backup_op *op, int code, const char *reason) {
    err_say(&op->err, code, "%s", reason);
    end_op(op);
}

static bool cancel_if_outdated(struct backup_op *op) {
    const struct sched *s = op->sched;
    if (s->closing || !s->ready || s->started_idx != op->leadership)
        op_cancel(op, -EAGAIN, "the leader has changed; run the command again");
    else if (s->restores > op->restores)
        op_cancel(op, -EAGAIN, "the cluster state was restored meanwhile");
    else
        return false;
    return true;
}

void ops_cancel_outdated(struct sched *s) {
    list_each_safe (it, &backups_leader(s)->ops)
        cancel_if_outdated(list_entry(it, struct backup_op, link));
}

static void run_next_step(void *ctx) {
    struct backup_op *op = ctx;
    if (cancel_if_outdated(op)) return;
    int r = op->err.code;
    if (!r && !op->arena.exhausted) r = op->next(op);
    while (r < 0 && op->on_error && !op->arena.exhausted) {
        str_make_printable(op->err.text, "");
        r = steal_ptr(&op->on_error)(op);
    }
    if (op->arena.exhausted) r = err_say(&op->err, -ENOMEM, "out of memory");
    op->err.code = r < 0 ? r : 0;
    if (r) end_op(op);
}

static void on_op_client_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct backup_op *op = ctx;
    (void) stream, (void) err;
    op->client = NULL;
    if (op->over)
        free_if_unused(op);
    else if (!op->detached)
        op_cancel(op, -ECANCELED, "cancelled by the client");
}

void op_attach(struct backup_op *op, struct bus_stream *client) {
    static const struct bus_stream_ops ops = {.closed = on_op_client_closed}, none = {0};
    if (op->client) {
        bus_stream_accept(op->client, &none, NULL);
        bus_fail(op->client, -EBUSY, "another client now shows the progress");
    }
    op->client = client;
    bus_stream_accept(client, &ops, op);
}

struct backup_op *op_find(const struct sched *s, enum op_role role) {
    list_each (it, &backups_leader(s)->ops) {
        struct backup_op *op = list_entry(it, struct backup_op, link);
        if (op->kind->role == role) return op;
    }
    return NULL;
}

static int admit_op(const struct sched *s, enum op_role role, struct err *why) {
    static const char *const names[] = {[OP_CONFIGURES] = "change of the backup settings",
                                        [OP_BACKS_UP] = "backup",
                                        [OP_RESTORES] = "restore",
                                        [OP_PRUNES] = "deletion of expired backups"};
    size_t n = 0;
    if (s->state.rules < RULES_BACKUPS)
        return err_say(why, -ENOTSUP, "backups need this version of Orlop on all schedulers");
    list_each (it, &backups_leader(s)->ops) {
        enum op_role other = list_entry(it, struct backup_op, link)->kind->role;
        if (role != OP_READS && other != OP_READS)
            return err_say(why, -EBUSY, "a %s is in progress; see 'orlop backup status'",
                           names[other]);
        if (role == OP_READS && ++n >= OP_MAX)
            return err_say(why, -EBUSY, "too many backup requests are in progress");
    }
    return 0;
}

struct backup_op *op_start(struct sched *s, const struct op_kind *kind, struct bus_stream *client,
                           const ProtobufCMessage *input, struct err *why) {
    const Orlop__BackupState *state = backups_get(&s->state);
    struct err err = {-ENOMEM, "out of memory"};
    struct backup_op *op = admit_op(s, kind->role, &err) < 0 ? NULL : mem_zalloc(kind->size);
    if (!op) {
        if (client) bus_fail(client, err.code, "%s", err.text);
        if (why) *why = err;
        return NULL;
    }
    *op = (struct backup_op){.kind = kind,
                             .sched = s,
                             .request = ORLOP__NODE_BACKUP_REQUEST__INIT,
                             .info = ORLOP__BACKUP_INFO__INIT,
                             .activity = "starting",
                             .next = kind->start,
                             .leadership = s->started_idx,
                             .restores = s->restores};
    arena_init(&op->arena, SIZE_MAX / 2); /* as large as the state; catalogs are authenticated */
    if (input) op->input = arena_copy(&op->arena, input);
    if (state) op->repository = arena_copy(&op->arena, &state->settings->repository->base);
    op->cluster_id = arena_strdup(&op->arena, state ? backups_cluster_id(state) : "");
    list_add_tail(&backups_leader(s)->ops, &op->link);
    if (client) op_attach(op, client);
    op_resume(op, &(struct err){0});
    return op;
}

/* --- helpers for steps ----------------------------------------------------------------------- */

static void send_progress(struct backup_op *op, char *text) {
    Orlop__BackupProgress m = ORLOP__BACKUP_PROGRESS__INIT;
    str_make_printable(text, "");
    m.text = text;
    op->reported_ms = clock_mono_ms();
    if (op->client && bus_send_pb(op->client, &m.base) < 0) {
        /* a client that does not read misses progress, but still gets the result */
    }
}

void op_progress(struct backup_op *op, const char *fmt, ...) {
    va_list args;
    va_start(args, fmt);
    vsnprintf(op->activity, sizeof op->activity, fmt, args);
    va_end(args);
    send_progress(op, op->activity);
}

int op_use_repository(struct backup_op *op, Orlop__BackupRepository *given) {
    if (!given && !op->repository)
        return err_say(&op->err, -ENOENT,
                       "no backup repository is configured; see 'orlop help backup'");
    if (!given) return 0;
    op->repository = given;
    given->node_password = given->node_key_id = strchr(given->url, '\0');
    return check_backup_repository(given, &op->err);
}

const Orlop__BackupState *op_active_state(struct backup_op *op) {
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    if (!state || !op->repository)
        err_say(&op->err, -ENOENT, "backups are not configured; see 'orlop help backup'");
    else if (state->settings->paused)
        err_say(&op->err, -EBUSY,
                "backups are paused since the restore; resume them with 'orlop backup setup'");
    else
        return state;
    return NULL;
}

/* The node's name helps users to recognize the cluster. */
int op_ensure_cluster_id(struct backup_op *op) {
    const char *node = agents_own_node(op->sched->agents);
    uint32_t suffix;
    if (*op->cluster_id) return 0;
    if (getrandom(&suffix, sizeof suffix, 0) < 0)
        return err_set(&op->err, -errno, "cannot generate an ID");
    op->cluster_id = backup_text(&op->arena, "%.24s-%08" PRIx32,
                                 node && backup_is_cluster_id(node) ? node : "orlop", suffix);
    return op->arena.exhausted ? -ENOMEM : 0;
}

int op_hold(struct backup_op *op, const char *node, const char *app) {
    if (strv_add(&op->held_nodes, node) < 0) return err_say(&op->err, -ENOMEM, "out of memory");
    op->held_app = app;
    snap_gc_hold(snapshots_of(op->sched), node, app);
    return 0;
}

void op_release(struct backup_op *op) {
    for (size_t i = 0; i < op->held_nodes.n; i++)
        snap_gc_release(snapshots_of(op->sched), op->held_nodes.v[i], op->held_app, true);
    strv_fini(&op->held_nodes);
}

static int add_if_connected(const struct sched *s, const char *node, struct strv *list) {
    return node && agents_conn(s->agents, node) && !strv_has(list, node) ? strv_add(list, node) : 0;
}

int op_list_nodes(struct backup_op *op, struct strv *ret) {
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

void op_resume(struct backup_op *op, const struct err *result) {
    op->err = *result;
    timer_start(&op->timer, op->sched->loop, 0, run_next_step, op);
}

int op_delay(struct backup_op *op, int64_t ms, op_step *next) {
    op->next = next;
    timer_start(&op->timer, op->sched->loop, ms, run_next_step, op);
    return 0;
}

static void on_action_timeout(void *ctx) {
    struct backup_op *op = ctx;
    node_call_cancel(op->call);
    err_say(&op->err, -ETIMEDOUT, "timed out after %d hours: %s", OP_ACTION_HOURS, op->activity);
    run_next_step(op);
}

int op_await(struct backup_op *op, op_step *next) {
    op->next = next;
    timer_start(&op->timer, op->sched->loop, OP_ACTION_HOURS * INT64_C(3600000), on_action_timeout,
                op);
    return 0;
}

static void on_node_response(void *ctx, struct node_call *call, const void *message) {
    struct backup_op *op = ctx;
    const Orlop__NodeBackupResponse *m = message;
    char text[2 * ERR_TEXT_MAX], size[BACKUP_SIZE_MAX];
    (void) call;
    if (!m || op->response) return;
    if (m->done) {
        if (!op->node || protobuf_c_message_get_packed_size(message) <= OP_WORKER_RESPONSE_BYTES)
            op->response = arena_copy(&op->arena, message);
    } else if (*m->message && !str_eq(m->message, op->retried_error)) {
        snprintf(op->retried_error, sizeof op->retried_error, "%s", m->message);
        snprintf(text, sizeof text, "restic is retrying: %s", op->retried_error);
        if (op->reported_ms) send_progress(op, text); /* else the client may expect another type */
    } else if (op->node && m->bytes >> 20 && clock_mono_ms() - op->reported_ms >= OP_REPORT_MS) {
        snprintf(text, sizeof text, "%s: %s so far", op->activity, backup_size(m->bytes, size));
        send_progress(op, text);
    }
}

static void on_node_done(void *ctx, const struct node_call *call, const struct err *err) {
    struct backup_op *op = ctx;
    struct err result = *err;
    if (call->timed_out)
        err_say(&result, -ETIMEDOUT, "the repository does not respond%s%s",
                *op->retried_error ? ": " : "", op->retried_error);
    if (err->code == -ENOSYS) err_say(&result, -ENOTSUP, "its release does not support backups");
    if (err->code == -ECONNRESET)
        err_say(&result, -EHOSTDOWN, "the connection to its agent was lost");
    if (!err->code && !op->response) err_say(&result, -EBADMSG, "invalid response");
    if (result.code) err_wrap(&result, result.code, "node %s", call->node);
    op_resume(op, &result);
}

/* The cluster's backup numbers say nothing about another repository. */
static void describe_cluster(const struct backup_op *op, Orlop__NodeBackupRequest *q) {
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    q->cluster_id = op->cluster_id;
    if (!state || !str_eq(state->settings->repository->url, op->repository->url)) return;
    q->last_attempt = state->settings->paused ? 0 : state->record->attempt;
    /* A higher number is from a repository that the cluster used earlier. */
    if (state->recovery && state->recovery->backup <= state->record->attempt)
        q->restored = state->recovery->backup;
}

/* Agents reconnect after an election or a restore, so this waits for a while. */
static int send_request(struct backup_op *op) {
    static const struct node_call_ops ops = {.type = &orlop__node_backup_response__descriptor,
                                             .decode_bytes = OP_RESPONSE_BYTES,
                                             .streaming = true,
                                             .response = on_node_response,
                                             .done = on_node_done};
    struct sched *s = op->sched;
    const char *node = op->node ? op->node : agents_own_node(s->agents);
    bool connected = node && agents_conn(s->agents, node);
    if (!connected && op->connect_tries++ < OP_CONNECT_TRIES)
        return op_delay(op, OP_CONNECT_MS, send_request);
    Orlop__NodeBackupRequest q = op->request;
    Orlop__BackupRepository repository = *op->repository;
    orlop__node_backup_request__init(&op->request);
    if (!connected)
        return err_say(&op->err, -EHOSTDOWN, "the agent on %s is not connected",
                       node ? node : "the leader");
    if (op->node) repository.passphrase = NULL;
    q.repository = &repository;
    q.info = &op->info;
    describe_cluster(op, &q);
    int r =
        node_call_start(s, node, ORLOP__BACKUP_METHOD__NODE_BACKUP, &q.base, &ops, op, &op->call);
    if (r < 0) return err_set(&op->err, r, "cannot send a request to node %s", node);
    if (q.step == NODE_STEP(INIT) || q.step == NODE_STEP(CHECK))
        node_call_set_timeout(s, op->call, OP_CHECK_MS);
    return op_await(op, op->after_call);
}

int op_call(struct backup_op *op, const char *node, Orlop__NodeBackupRequest__Step step,
            op_step *next) {
    op->request.step = step;
    op->node = node;
    op->after_call = next;
    op->response = NULL;
    op->connect_tries = 0;
    *op->retried_error = 0;
    return op_delay(op, 0, send_request);
}

static void on_image_collected(void *ctx, const struct node_call *call, const struct err *err) {
    (void) call;
    op_resume(ctx, err);
}

int op_collect_image(struct backup_op *op, char *digest, op_step *next) {
    static const struct node_call_ops ops = {.done = on_image_collected};
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const char *node = agents_own_node(op->sched->agents);
    q.name = digest;
    if (!node || node_call_start(op->sched, node, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &q.base, &ops,
                                 op, &op->call) < 0)
        return err_say(&op->err, -EAGAIN, "the agent on the leader is not connected");
    return op_await(op, next);
}

static void on_op_entry_applied(void *ctx, int status, uint64_t idx) {
    struct backup_op *op = ctx;
    struct err result = {0};
    (void) idx;
    op->proposing = false;
    op->sched->restoring -= op->replaces_state;
    if (status < 0) err_set(&result, status, "cannot write to the scheduler's log");
    if (op->over)
        free_if_unused(op);
    else
        op_resume(op, &result);
}

/* Needs no timeout: a leader that cannot commit steps down. */
int op_propose(struct backup_op *op, Orlop__Entry__WhatCase what, void *body, op_step *next) {
    int r = op->arena.exhausted ? -ENOMEM
                                : sched_propose_one(op->sched, what, body, on_op_entry_applied, op);
    if (r < 0) return err_set(&op->err, r, "cannot write to the scheduler's log");
    op->proposing = true;
    op->replaces_state = what == ORLOP__ENTRY__WHAT_RESTORE;
    op->sched->restoring += op->replaces_state;
    op->next = next;
    return 0;
}

int op_change(struct backup_op *op, const Orlop__BackupChange *change, op_step *next) {
    Orlop__EntryBackup e = ORLOP__ENTRY_BACKUP__INIT;
    auto_free uint8_t *data = e.change.data = pb_pack(&change->base, &e.change.len);
    if (!data) return err_say(&op->err, -ENOMEM, "out of memory");
    return op_propose(op, ORLOP__ENTRY__WHAT_BACKUP, &e, next);
}

/* --- catalogs -------------------------------------------------------------------------------- */

/* RUN is in memory, so this does not block, and no secret reaches a disk. */
static int create_catalog_file(struct backup_op *op, const uint8_t *data, size_t len) {
    char dir[PATHS_FULL_MAX];
    remove_catalog_file(op);
    int r = fd_mkdirs(AT_FDCWD, paths_run(&op->sched->paths, BACKUP_DIR, dir), 0700);
    paths_run(&op->sched->paths, BACKUP_DIR "/XXXXXX", op->catalog_path);
    auto_fd int fd = r < 0 ? -1 : mkostemp(op->catalog_path, O_CLOEXEC);
    if (!r) r = fd < 0 ? -errno : fd_write_all(fd, data, len);
    op->request.catalog_file = strrchr(op->catalog_path, '/') + 1;
    return r < 0 ? err_set(&op->err, r, "cannot write to %s", dir) : 0;
}

int op_write_catalog(struct backup_op *op, const Orlop__BackupCatalog *c, op_step *next) {
    Orlop__BackupCatalog whole = *c;
    size_t len = 0;
    int r = cluster_backup_make(op->sched, &whole.state.data, &whole.state.len);
    auto_free uint8_t *data = r < 0 ? NULL : pb_pack(&whole.base, &len);
    mem_free(whole.state.data);
    if (!data) return err_set(&op->err, r < 0 ? r : -ENOMEM, "cannot save the cluster state");
    op->info = *c->info;
    op->request.images = c->images;
    op->request.n_images = c->n_images;
    r = create_catalog_file(op, data, len);
    return r < 0 ? r : op_call(op, NULL, NODE_STEP(COMMIT), next);
}

static bool is_valid_app(const Orlop__BackupApp *app) {
    bool ok = app->status && (!app->n_uploads || (app->snap && app->manifest));
    for (size_t i = 0; i < app->n_uploads; i++)
        for (size_t k = 0; k < app->uploads[i]->n_parts; k++)
            ok = ok && app->uploads[i]->parts[k]->place;
    return ok;
}

static int parse_catalog(struct backup_op *op) {
    auto_free char *data = NULL;
    size_t len;
    int r = fd_read_file(AT_FDCWD, op->catalog_path, BACKUP_CATALOG_MAX, &data, &len);
    remove_catalog_file(op);
    if (r < 0) return err_set(&op->err, r, "cannot read the backup's catalog");
    Orlop__BackupCatalog *c =
        arena_unpack(&op->arena, &orlop__backup_catalog__descriptor, data, len);
    if (c && c->format != BACKUP_CATALOG_FORMAT)
        return err_say(&op->err, -ENOTSUP, "the backup is from a newer version of Orlop");
    /* Unlike the catalog, its tags can be changed without the passphrase. */
    bool ok = c && c->info && op->response->n_backups == 1 &&
              op->response->backups[0]->number == c->info->number;
    for (size_t i = 0; ok && i < c->n_apps; i++) ok = is_valid_app(c->apps[i]);
    if (!ok) return err_say(&op->err, -EBADMSG, "the backup's catalog is damaged");
    op->catalog = c;
    op->catalog_response = op->response;
    /* The nodes' key of a changed passphrase derives from its decoded form. */
    if (*op->response->node_password) {
        auto_passphrase struct passphrase p = {0};
        passphrase_parse(op->repository->passphrase, strlen(op->repository->passphrase), &p);
        if (!(op->repository->passphrase = arena_strdup(&op->arena, p.text))) return -ENOMEM;
    }
    op->info = *op->response->backups[0];
    return op->after_read(op);
}

int op_read_catalog(struct backup_op *op, uint64_t number, op_step *next) {
    int r = create_catalog_file(op, NULL, 0);
    op->info.number = number;
    op->after_read = next;
    return r < 0 ? r : op_call(op, NULL, NODE_STEP(READ), parse_catalog);
}
