// SPDX-License-Identifier: Apache-2.0
/* Runs one step of NodeBackupRequest on a node, and repeats it after two kinds of failure:
 *
 *   the repository is locked     remove stale locks; then wait for the process that has the lock
 *   it rejects the nodes' key    a scheduler's node reads with the passphrase; for a worker, add the key
 *
 * `restic copy` copies no keys. Workers never get the passphrase, so only they make a restore write to the repository. */
#include "backup_op.h"
#include "proto/base/clock.h"
#include "scheduler/session/agents.h"

enum {
    STEP_CHECK_MS = 120000, /* restic retries an unreachable server for up to 15 minutes */
    STEP_CONNECT_MS = 100,
    STEP_CONNECT_TRIES = 150,
    STEP_READERS_POLL_MS = 500,
    STEP_LOCK_POLL_MS = 5000,
    STEP_LOCK_WAIT_MS = 300000,
    STEP_REPORT_MS = 5000,
    STEP_RESPONSE_BYTES = 16 << 20,
    STEP_WORKER_RESPONSE_BYTES = 4096,
};

struct step_call {
    Orlop__NodeBackupRequest request;
    const char *node; /* NULL: the leader's */
    op_step *next;
    bool is_helper;              /* NEXT also runs after a failure, and reads `helper_result` */
    struct step_call *suspended; /* the call that this one helps, or NULL */
    unsigned connect_tries, lock_tries;
    bool sent_node_key;
    struct err result;
};

static op_step send_request, handle_result;

/* --- requests -------------------------------------------------------------------------------- */

static void on_node_response(void *ctx, struct node_call *, const void *message) {
    struct operation *op = ctx;
    struct backup_op *b = backup_of(op);
    const Orlop__NodeBackupResponse *m = message;
    const char *node = b->call->node;
    char text[2 * ERR_TEXT_MAX], size[BACKUP_SIZE_MAX];
    if (!m || b->response) return;
    if (m->done) {
        if (!node || protobuf_c_message_get_packed_size(message) <= STEP_WORKER_RESPONSE_BYTES)
            b->response = arena_copy(&op->arena, message);
    } else if (*m->message && !str_eq(m->message, b->retried_error)) {
        snprintf(b->retried_error, sizeof b->retried_error, "%s", m->message);
        snprintf(text, sizeof text, "restic is retrying: %s", b->retried_error);
        if (b->reported_ms)
            op_send_progress(op, text); /* else the client may expect another type */
    } else if (node && m->bytes >> 20 && clock_mono_ms() - b->reported_ms >= STEP_REPORT_MS) {
        snprintf(text, sizeof text, "%s: %s so far", op->activity,
                 backup_format_size(m->bytes, size));
        op_send_progress(op, text);
    }
}

static void on_node_done(void *ctx, const struct node_call *call, const struct err *err) {
    struct operation *op = ctx;
    struct backup_op *b = backup_of(op);
    struct err *result = &b->call->result;
    *result = *err;
    if (call->timed_out)
        err_say(result, -ETIMEDOUT, "the repository does not respond%s%s",
                *b->retried_error ? ": " : "", b->retried_error);
    if (err->code == -ECONNRESET)
        err_say(result, -EHOSTDOWN, "the connection to its agent was lost");
    if (err->code == -EKEYREJECTED && b->call->request.step == NODE_STEP(OPEN))
        err_say(result, err->code,
                "the repository does not accept the nodes' key; run 'orlop backup setup'");
    if (!err->code && !b->response) err_say(result, -EBADMSG, "invalid response");
    if (result->code) err_wrap(result, result->code, "node %s", call->node);
    op_resume(op, &(struct err){0});
}

/* Backup numbers are only sent for the configured repository, because they do not apply to another. */
static void set_request_cluster_fields(struct operation *op, Orlop__NodeBackupRequest *q) {
    const Orlop__BackupState *state = backups_get(&op->sched->state);
    q->cluster_id = backup_of(op)->cluster_id;
    if (!state || !str_eq(state->settings->repository->url, backup_of(op)->repository->url)) return;
    q->last_attempt = state->settings->paused ? 0 : state->record->attempt;
    /* A higher number is from a repository that the cluster used earlier. */
    if (state->recovery && state->recovery->backup <= state->record->attempt)
        q->restored = state->recovery->backup;
}

/* Such a node has the passphrase in its copy of the cluster state. */
static bool is_scheduler_node(const struct sched *s, const char *node) {
    const char *own = agents_own_node(s->agents);
    if (!node || (own && str_eq(own, node))) return true;
    for (size_t i = 0; i < s->state.n_members; i++)
        if (str_eq(s->state.members[i].node, node)) return true;
    return false;
}

static Orlop__BackupRepository repository_for_call(struct operation *op, struct step_call *c) {
    const struct backup_op *b = backup_of(op);
    Orlop__BackupRepository repository = *b->repository;
    if (b->node_key == NODE_KEY_MISSING && is_scheduler_node(op->sched, c->node))
        repository.node_password = repository.node_key_id = NULL;
    else if (c->node)
        repository.passphrase = NULL;
    c->sent_node_key = !str_empty(repository.node_password);
    return repository;
}

static bool only_opens_repository(Orlop__NodeBackupRequest__Step step) {
    return step == NODE_STEP(INIT) || step == NODE_STEP(CHECK) || step == NODE_STEP(ADD_NODE_KEY);
}

static int send_request(struct operation *op) {
    static const struct node_call_ops ops = {.type = &orlop__node_backup_response__descriptor,
                                             .decode_bytes = STEP_RESPONSE_BYTES,
                                             .streaming = true,
                                             .response = on_node_response,
                                             .done = on_node_done};
    struct backup_op *b = backup_of(op);
    struct step_call *c = b->call;
    struct sched *s = op->sched;
    b->response = NULL;
    *b->retried_error = 0;

    /* Readers take no lock, so that read-only credentials suffice for a restore. */
    if (c->request.step == NODE_STEP(EXPIRE) && op_find_running_backup_op(s, OP_READS)) {
        c->request.expiry = NULL; /* the repository may change meanwhile */
        return op_delay(op, STEP_READERS_POLL_MS, send_request);
    }

    /* Agents reconnect after an election or a restore. */
    const char *node = c->node ? c->node : agents_own_node(s->agents);
    if (!node || !agents_conn(s->agents, node)) {
        if (c->connect_tries++ < STEP_CONNECT_TRIES)
            return op_delay(op, STEP_CONNECT_MS, send_request);
        err_say(&c->result, -EHOSTDOWN, "the agent on %s is not connected",
                node ? node : "the leader");
        return op_delay(op, 0, handle_result);
    }

    Orlop__NodeBackupRequest q = c->request;
    Orlop__BackupRepository repository = repository_for_call(op, c);
    q.repository = &repository;
    q.info = &b->info;
    set_request_cluster_fields(op, &q);
    int r =
        node_call_start(s, node, ORLOP__BACKUP_METHOD__NODE_BACKUP, &q.base, &ops, op, &op->call);
    if (r < 0) {
        err_set(&c->result, r, "cannot send a request to node %s", node);
        return op_delay(op, 0, handle_result);
    }
    if (only_opens_repository(q.step)) node_call_set_timeout(s, op->call, STEP_CHECK_MS);
    return op_await(op, handle_result);
}

static int start_call(struct operation *op, struct step_call call) {
    struct backup_op *b = backup_of(op);
    call.suspended = b->call;
    b->call = arena_alloc(&op->arena, sizeof call);
    if (!b->call) return err_say(&op->err, -ENOMEM, "out of memory");
    *b->call = call;
    return op_delay(op, 0, send_request);
}

static int start_helper_call(struct operation *op, const char *node,
                             Orlop__NodeBackupRequest__Step step, op_step *next) {
    struct step_call call = {
        .request = ORLOP__NODE_BACKUP_REQUEST__INIT, .node = node, .next = next, .is_helper = true};
    call.request.step = step;
    call.request.test_only = backup_of(op)->dry_run;
    return start_call(op, call);
}

static int finish_call(struct operation *op) {
    struct backup_op *b = backup_of(op);
    const struct step_call *c = b->call;
    b->call = c->suspended;
    if (c->lock_tries && !c->result.code) b->lock_deadline_ms = 0;
    if (c->is_helper) b->helper_result = c->result;
    if (c->is_helper || !c->result.code) return c->next(op);
    op->err = c->result;
    return op->err.code;
}

int op_call_backup_step(struct operation *op, const char *node, Orlop__NodeBackupRequest__Step step,
                        op_step *next) {
    struct backup_op *b = backup_of(op);
    struct step_call call = {.request = b->request, .node = node, .next = next};
    call.request.step = step;
    orlop__node_backup_request__init(&b->request);
    return start_call(op, call);
}

/* --- locks ----------------------------------------------------------------------------------- */

static int remove_locks_on_next_node(struct operation *op) {
    struct backup_op *b = backup_of(op);
    if (b->unlock.n_done == b->unlock.nodes.n) return b->unlock.next(op);
    return start_helper_call(op, b->unlock.nodes.v[b->unlock.n_done++], NODE_STEP(CHECK),
                             remove_locks_on_next_node);
}

/* Only the host that created a restic lock can detect that it is stale. */
int op_remove_stale_locks(struct operation *op, op_step *next) {
    struct backup_op *b = backup_of(op);
    /* Without the nodes' key, the credentials are a client's. They may allow deletions, so workers do not get them. */
    if (!*b->repository->node_password || b->node_key == NODE_KEY_MISSING)
        return start_helper_call(op, NULL, NODE_STEP(CHECK), next);
    strv_fini(&b->unlock.nodes);
    b->unlock.n_done = 0;
    b->unlock.next = next;
    if (op_list_backup_nodes(op, &b->unlock.nodes) < 0) b->unlock.n_done = b->unlock.nodes.n;
    return remove_locks_on_next_node(op);
}

static int unlock_and_resend(struct operation *op) {
    return op_remove_stale_locks(op, send_request);
}

/* The steps of an operation share the deadline until one of them gets the lock, so many apps do not multiply the wait. */
static int retry_locked_step(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct step_call *c = b->call;
    char text[2 * ERR_TEXT_MAX];
    c->request.expiry = NULL; /* the other process may change the repository */
    if (!b->lock_deadline_ms) b->lock_deadline_ms = clock_mono_ms() + STEP_LOCK_WAIT_MS;
    if (++c->lock_tries == 1) return unlock_and_resend(op);
    if (clock_mono_ms() >= b->lock_deadline_ms) return finish_call(op);

    snprintf(text, sizeof text, "waiting up to %d minutes for another restic process: %s",
             STEP_LOCK_WAIT_MS / 60000, c->result.text);
    if (c->lock_tries == 2) op_send_progress(op, text);
    snprintf(b->retried_error, sizeof b->retried_error, "%s", c->result.text);
    return op_delay(op, STEP_LOCK_POLL_MS, unlock_and_resend);
}

/* --- the nodes' key -------------------------------------------------------------------------- */

static int resend_with_added_key(struct operation *op) {
    struct backup_op *b = backup_of(op);
    struct step_call *c = b->call;
    if (b->helper_result.code) {
        err_say(&c->result, -EIO,
                "worker %s needs a key; allow writes to the repository, or use --node: %s", c->node,
                b->helper_result.text);
        return finish_call(op);
    }
    if (b->dry_run) {
        c->result.code = -ENOKEY;
        return finish_call(op);
    }
    b->repository->node_password = b->response->node_password;
    b->repository->node_key_id = b->response->node_key_id;
    b->node_key = NODE_KEY_ADDED;
    return send_request(op);
}

static int retry_without_node_key(struct operation *op) {
    struct backup_op *b = backup_of(op);
    b->node_key = NODE_KEY_MISSING;
    if (is_scheduler_node(op->sched, b->call->node)) return send_request(op);
    if (!b->dry_run) op_progress(op, "adding the nodes' key to the repository");
    return start_helper_call(op, NULL, NODE_STEP(ADD_NODE_KEY), resend_with_added_key);
}

static bool only_reads(Orlop__NodeBackupRequest__Step step) {
    return step == NODE_STEP(LIST) || step == NODE_STEP(READ) || step == NODE_STEP(LOAD_IMAGES) ||
           step == NODE_STEP(DOWNLOAD);
}

/* --- results --------------------------------------------------------------------------------- */

static int handle_result(struct operation *op) {
    const struct backup_op *b = backup_of(op);
    const struct step_call *c = b->call;
    const bool locked = c->result.code == -ENOLCK && c->request.step != NODE_STEP(CHECK);
    const bool lacks_node_key =
        c->result.code == -EKEYREJECTED && c->sent_node_key && b->node_key != NODE_KEY_ADDED;
    if (locked) return retry_locked_step(op);
    if (lacks_node_key && only_reads(c->request.step)) return retry_without_node_key(op);
    return finish_call(op);
}
