// SPDX-License-Identifier: Apache-2.0
/* Responses are matched to `requests` by ID; events have ID 0. When the socket is full, packets wait in `queue` with
 * duplicated descriptors. A disconnect or malformed message fails all requests in flight, calls lost() and
 * reconnects with back-off. */
#include "agent/core/keeper_client.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/backoff.h"
#include "proto/base/fd.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/base/vec.h"
#include "proto/codec/arena.h"
#include "runtime/keeper/client.h"

enum request_kind { R_START, R_LIST, R_CLOSE, R_EXEC, R_ATTACH, R_DONE, R_PASSED, R_IGNORED };

enum { SIGNALS = 64 };

/* A client's signal that is under way, and those that came behind it: each once, in their order. */
struct passed {
    uint64_t exec, boot; /* EXEC 0: for the task's own process */
    uint8_t more[SIGNALS];
    size_t n_more;
};

struct request {
    struct list node;
    uint64_t id;
    enum request_kind kind;
    char task[64];
    uint32_t attempt;
    klink_done_cb done;
    const struct klink_exec_ops *exec;
    void *ctx;
    bool started, abandoned;
    struct passed passed;
};

struct packet { /* waits for room in the socket */
    struct list node;
    struct arena arena;
    Orlop__KeeperRequest *message;
    int fds[LIMIT_PACKET_FDS];
    size_t n_fds;
};

struct conn {
    uv_poll_t poll;
    struct keeper_client *client;
    struct klink *link; /* NULL: given up */
};

struct klink {
    uv_loop_t *loop;
    const struct klink_ops *ops;
    void *ctx;
    char *socket;
    struct conn *conn;
    struct timer retry;
    int64_t retry_ms;
    uint64_t next_id, losses;
    struct list requests, queue;
    size_t n_queue;
    bool up, closing;
    /* The list as it comes in parts; an older request's is passed over. */
    uint64_t list_id;
    struct arena list_arena;
    VEC(Orlop__SandboxEntry *) list;
};

static void connect_now(struct klink *k);

static void on_retry(void *ctx) {
    struct klink *k = ctx;
    if (!k->conn) {
        connect_now(k);
        return;
    }
    int r = klink_list(k);
    (void) r; /* a connection that has gone meanwhile lists by itself */
}

/* ---- sending ---- */

static void packet_free(struct packet *p) {
    for (size_t i = 0; i < p->n_fds; i++) fd_close(&p->fds[i]);
    arena_fini(&p->arena);
    mem_free(p);
}

static struct packet *packet_new(const Orlop__KeeperRequest *m, const int *fds, size_t n_fds) {
    struct packet *p = mem_zalloc(sizeof *p);
    if (!p) return NULL;
    arena_init(&p->arena, 4 * LIMIT_PACKET_BYTES);
    p->message = arena_copy(&p->arena, &m->base);
    for (size_t i = 0; p->message && i < n_fds; i++) {
        p->fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 0);
        if (p->fds[i] < 0) break;
        p->n_fds++;
    }
    if (p->message && p->n_fds == n_fds) return p;
    packet_free(p);
    return NULL;
}

static void on_poll(uv_poll_t *h, int status, int events);
static int on_message(struct klink *k, Orlop__KeeperMessage *m, int *fd);

static void want_events(struct klink *k) {
    int events = UV_READABLE | (list_empty(&k->queue) ? 0 : UV_WRITABLE);
    uv_poll_start(&k->conn->poll, events, on_poll);
}

static int send_or_queue(struct klink *k, const Orlop__KeeperRequest *m, const int *fds,
                         size_t n_fds) {
    if (!k->conn) return -ENOTCONN;
    /* The others are a few of each task, and nobody would ask for them again. */
    bool may_fail = m->what_case == ORLOP__KEEPER_REQUEST__WHAT_EXEC ||
                    m->what_case == ORLOP__KEEPER_REQUEST__WHAT_ATTACH;
    if (n_fds > LIMIT_PACKET_FDS || (may_fail && k->n_queue >= KLINK_QUEUE_MAX)) return -EAGAIN;
    if (list_empty(&k->queue)) {
        int r = keeper_client_send(k->conn->client, m, fds, n_fds, NULL);
        if (r != -EAGAIN) return r == -EPIPE || r == -ECONNRESET ? -ENOTCONN : r;
    }
    struct packet *p = packet_new(m, fds, n_fds);
    if (!p) return -ENOMEM;
    list_add_tail(&k->queue, &p->node);
    k->n_queue++;
    want_events(k);
    return 0;
}

/* The keeper will never hear of ID, so we answer in its place. */
static void fail_unsent(struct klink *k, uint64_t id, int status, struct err *why) {
    static char phase[] = "agent";
    Orlop__KeeperMessage m = ORLOP__KEEPER_MESSAGE__INIT;
    Orlop__KeeperFailure f = ORLOP__KEEPER_FAILURE__INIT;
    int fd = -1;
    f.error = -status;
    f.phase = phase;
    f.text = why->text;
    m.id = id;
    m.what_case = ORLOP__KEEPER_MESSAGE__WHAT_FAILED;
    m.failed = &f;
    (void) on_message(k, &m, &fd);
}

static void flush_queue(struct klink *k) {
    while (k->conn && !list_empty(&k->queue)) {
        struct packet *p = list_entry(k->queue.next, struct packet, node);
        struct err err = {0};
        uint64_t id = p->message->id;
        int r = keeper_client_send(k->conn->client, p->message, p->fds, p->n_fds, &err);
        if (r == -EAGAIN) break;
        list_del(&p->node);
        k->n_queue--;
        packet_free(p);
        /* A keeper that is gone shows on the next read. */
        if (r < 0 && r != -EPIPE && r != -ECONNRESET) fail_unsent(k, id, r, &err);
    }
    if (k->conn) want_events(k);
}

static struct request *request_new(struct klink *k, enum request_kind kind) {
    struct request *q = mem_zalloc(sizeof *q);
    if (!q) return NULL;
    q->id = ++k->next_id;
    q->kind = kind;
    return q;
}

/* TAKES Q. M's id is set here. */
static int submit(struct klink *k, struct request *q, Orlop__KeeperRequest *m, const int *fds,
                  size_t n_fds) {
    m->id = q->id;
    int r = send_or_queue(k, m, fds, n_fds);
    if (r < 0) {
        mem_free(q);
        return r;
    }
    list_add_tail(&k->requests, &q->node);
    return 0;
}

/* TO is copied. */
static int send_signal(struct klink *k, const struct request *to, int signal) {
    struct request *q = mem_dup(to, sizeof *to);
    if (!q) return -ENOMEM;
    q->id = ++k->next_id;
    Orlop__KeeperRequest m = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperSignal s = ORLOP__KEEPER_SIGNAL__INIT;
    s.task = q->task;
    s.boot = q->passed.boot;
    s.attempt = q->attempt;
    s.exec = q->passed.exec;
    s.signal = signal;
    m.what_case = ORLOP__KEEPER_REQUEST__WHAT_SIGNAL;
    m.signal = &s;
    return submit(k, q, &m, NULL, 0);
}

static void passed_drop(struct passed *p, size_t i) {
    memmove(&p->more[i], &p->more[i + 1], --p->n_more - i);
}

/* A client sends as many as it likes, faster than the keeper reads. */
static int pass_signal(struct klink *k, const struct request *to, int signal) {
    if (signal < 1 || signal > SIGNALS) return -EINVAL;
    for (struct list *it = k->requests.prev; it != &k->requests; it = it->prev) {
        struct request *q = list_entry(it, struct request, node);
        struct passed *p = &q->passed;
        if (q->kind != R_PASSED || p->exec != to->passed.exec || q->attempt != to->attempt ||
            !str_eq(q->task, to->task))
            continue;
        const uint8_t *same = memchr(p->more, signal, p->n_more);
        if (same) passed_drop(p, (size_t) (same - p->more));
        p->more[p->n_more++] = (uint8_t) signal;
        return 0;
    }
    return send_signal(k, to, signal);
}

/* Q was answered. */
static void pass_next(struct klink *k, struct request *q) {
    int signal = q->passed.more[0];
    passed_drop(&q->passed, 0);
    (void) send_signal(k, q, signal); /* a keeper that is gone: its client hears so */
}

/* ---- receiving ---- */

static struct request *request_find(struct klink *k, uint64_t id) {
    list_each (it, &k->requests) {
        struct request *q = list_entry(it, struct request, node);
        if (q->id == id) return q;
    }
    return NULL;
}

static void request_drop(struct request *q) {
    list_del(&q->node);
    mem_free(q);
}

static void list_reset(struct klink *k) {
    arena_fini(&k->list_arena);
    arena_init(&k->list_arena, 64 << 20);
    mem_free(k->list.v);
    k->list.v = NULL;
    k->list.n = k->list.cap = 0;
}

static int list_add(struct klink *k, const Orlop__SandboxList *part) {
    if (k->list.n + part->n_entries > KLINK_LIST_MAX) return -EFBIG;
    for (size_t i = 0; i < part->n_entries; i++) {
        Orlop__SandboxEntry *e = arena_copy(&k->list_arena, &part->entries[i]->base);
        if (!e || vec_push(&k->list, e) < 0) return -ENOMEM;
    }
    return 0;
}

static int on_list(struct klink *k, struct request *q, const Orlop__SandboxList *part) {
    bool newest = q->id == k->list_id;
    int r = newest ? list_add(k, part) : 0;
    if (r < 0 || part->more) return r;
    request_drop(q);
    if (!newest) return 0;
    k->up = true;
    k->retry_ms = KLINK_RETRY_MIN_MS;
    k->ops->listed(k->ctx, k->list.v, k->list.n);
    list_reset(k);
    return 0;
}

static void on_exec_failed(struct request *q, int status, const char *phase, const char *text) {
    struct err err = {.code = status};
    snprintf(err.text, sizeof err.text, "%s", text);
    if (q->abandoned) return;
    if (str_eq(phase, "exec") && q->exec->no_program)
        q->exec->no_program(q->ctx, status, &err);
    else
        q->exec->closed(q->ctx, status, 0, &err);
}

static void on_failed(struct klink *k, struct request *q, const Orlop__KeeperFailure *f) {
    int status = f->error > 0 ? -f->error : -EIO;
    if (q->kind == R_START) k->ops->start_failed(k->ctx, q->task, q->attempt, f);
    if (q->kind == R_EXEC || q->kind == R_ATTACH) on_exec_failed(q, status, f->phase, f->text);
    if (q->kind == R_DONE) q->done(q->ctx, status);
    if (q->kind ==
        R_CLOSE) /* its record could not be written; after the next list it is asked again */
        timer_start(&k->retry, k->loop, KLINK_RETRY_MAX_MS, on_retry, k);
    request_drop(q);
}

static void on_exec_started(struct request *q, int32_t pid, int fd) {
    q->started = true;
    if (q->abandoned || !q->exec->started) {
        fd_close(&fd);
        return;
    }
    q->exec->started(q->ctx, pid, fd);
}

static void on_exec_exited(struct klink *k, const Orlop__KeeperExecExited *e) {
    struct request *q = request_find(k, e->exec);
    if (!q || q->kind != R_EXEC) return;
    if (!q->abandoned) q->exec->closed(q->ctx, 0, e->wait_status, NULL);
    request_drop(q);
}

static int on_answer(struct klink *k, struct request *q, Orlop__KeeperMessage *m, int *fd) {
    switch (m->what_case) {
    case ORLOP__KEEPER_MESSAGE__WHAT_FAILED:
        on_failed(k, q, m->failed);
        return 0;
    case ORLOP__KEEPER_MESSAGE__WHAT_STARTED:
        k->ops->started(k->ctx, m->started);
        request_drop(q);
        return 0;
    case ORLOP__KEEPER_MESSAGE__WHAT_DONE:
        if (q->kind == R_DONE) q->done(q->ctx, 0);
        request_drop(q);
        return 0;
    case ORLOP__KEEPER_MESSAGE__WHAT_CLOSED:
        k->ops->closed(k->ctx, m->closed->task);
        request_drop(q);
        return 0;
    case ORLOP__KEEPER_MESSAGE__WHAT_LISTED:
        return q->kind == R_LIST ? on_list(k, q, m->listed) : -EBADMSG;
    case ORLOP__KEEPER_MESSAGE__WHAT_EXEC_STARTED:
        if (q->kind != R_EXEC && q->kind != R_ATTACH) return -EBADMSG;
        on_exec_started(q, m->exec_started->pid, steal_fd(fd));
        if (q->kind == R_ATTACH) request_drop(q);
        return 0;
    case ORLOP__KEEPER_MESSAGE__WHAT_EXITED:
    case ORLOP__KEEPER_MESSAGE__WHAT_EXEC_EXITED:
    case ORLOP__KEEPER_MESSAGE__WHAT__NOT_SET:
    case _ORLOP__KEEPER_MESSAGE__WHAT__CASE_IS_INT_SIZE:
        break;
    }
    return -EBADMSG;
}

static int on_message(struct klink *k, Orlop__KeeperMessage *m, int *fd) {
    if (m->what_case == ORLOP__KEEPER_MESSAGE__WHAT_EXITED) {
        if (k->up) k->ops->exited(k->ctx, m->exited); /* before the list: the list has it */
        return 0;
    }
    if (m->what_case == ORLOP__KEEPER_MESSAGE__WHAT_EXEC_EXITED) {
        on_exec_exited(k, m->exec_exited);
        return 0;
    }
    struct request *q = request_find(k, m->id);
    if (q && q->passed.n_more) pass_next(k, q);
    return q ? on_answer(k, q, m, fd) : 0;
}

/* ---- connection ---- */

static void on_conn_closed(uv_handle_t *h) {
    struct conn *c = h->data;
    keeper_client_free(c->client);
    mem_free(c);
}

static void conn_drop(struct klink *k) {
    struct conn *c = k->conn;
    k->conn = NULL;
    if (!c) return;
    c->link = NULL;
    uv_poll_stop(&c->poll);
    uv_close((uv_handle_t *) &c->poll, on_conn_closed);
}

static void drop_requests(struct klink *k) {
    struct list all;
    list_init(&all);
    while (!list_empty(&k->requests)) {
        struct list *n = k->requests.next;
        list_del(n);
        list_add_tail(&all, n);
    }
    while (!list_empty(&all)) {
        struct request *q = list_entry(all.next, struct request, node);
        if ((q->kind == R_EXEC || q->kind == R_ATTACH) && !k->closing)
            on_exec_failed(q, -ECONNRESET, "keeper",
                           "lost the connection to the container monitor");
        if (q->kind == R_DONE && !k->closing) q->done(q->ctx, -ECONNRESET);
        request_drop(q);
    }
    while (!list_empty(&k->queue)) {
        struct packet *p = list_entry(k->queue.next, struct packet, node);
        list_del(&p->node);
        packet_free(p);
    }
    k->n_queue = 0;
}

static void again_later(struct klink *k) {
    timer_start(&k->retry, k->loop, k->retry_ms, on_retry, k);
    k->retry_ms = backoff_next(k->retry_ms, KLINK_RETRY_MIN_MS, KLINK_RETRY_MAX_MS);
}

static void lost(struct klink *k, const struct err *why) {
    conn_drop(k);
    k->up = false;
    k->losses++;
    list_reset(k);
    drop_requests(k);
    k->ops->lost(k->ctx, why);
    again_later(k);
}

static void on_poll(uv_poll_t *h, int status, int events) {
    struct conn *c = h->data;
    struct err err = {0};
    if (!c->link) return;
    if (status < 0) {
        err_set(&err, status, "cannot poll the container monitor's socket");
        lost(c->link, &err);
        return;
    }
    if (events & UV_WRITABLE) flush_queue(c->link);
    while (c->link && (events & UV_READABLE)) {
        Orlop__KeeperMessage *m = NULL;
        int fd = -1;
        int r = keeper_client_read(c->client, &m, &fd, &err);
        if (r == -EAGAIN) return;
        if (r == 0) r = on_message(c->link, m, &fd);
        fd_close(&fd);
        keeper_message_free(m);
        if (r < 0 && c->link) {
            if (!err.code) err_set(&err, r, "cannot read a message from the container monitor");
            lost(c->link, &err);
        }
    }
}

static void connect_now(struct klink *k) {
    struct err err = {0};
    struct conn *c = mem_zalloc(sizeof *c);
    int r = c ? keeper_client_open(k->socket, &c->client, &err) : -ENOMEM;
    if (r < 0) {
        mem_free(c);
        again_later(k);
        return;
    }
    c->link = k;
    c->poll.data = c;
    r = uv_poll_init(k->loop, &c->poll, keeper_client_fd(c->client));
    if (r < 0) {
        keeper_client_free(c->client);
        mem_free(c);
        again_later(k);
        return;
    }
    k->conn = c;
    want_events(k);
    r = klink_list(k);
    if (r < 0) {
        err_set(&err, r, "cannot list the container monitor's containers");
        lost(k, &err);
    }
}

int klink_new(uv_loop_t *loop, const char *socket, const struct klink_ops *ops, void *ctx,
              struct klink **ret) {
    struct klink *k = mem_zalloc(sizeof *k);
    if (!k) return -ENOMEM;
    *k = (struct klink){.loop = loop, .ops = ops, .ctx = ctx, .retry_ms = KLINK_RETRY_MIN_MS};
    k->socket = mem_strdup(socket);
    if (!k->socket) {
        mem_free(k);
        return -ENOMEM;
    }
    list_init(&k->requests);
    list_init(&k->queue);
    arena_init(&k->list_arena, 64 << 20);
    timer_start(&k->retry, k->loop, 0, on_retry, k);
    *ret = k;
    return 0;
}

void klink_close(struct klink *k) {
    if (!k) return;
    k->closing = true;
    k->up = false;
    conn_drop(k);
    drop_requests(k);
    timer_stop(&k->retry);
    list_reset(k);
    arena_fini(&k->list_arena);
    mem_free(k->socket);
    mem_free(k);
}

uint64_t klink_losses(const struct klink *k) {
    return k->losses;
}

/* ---- requests ---- */

int klink_list(struct klink *k) {
    struct request *q = request_new(k, R_LIST);
    if (!q) return -ENOMEM;
    uint64_t id = q->id;
    Orlop__KeeperRequest m = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperEmpty empty = ORLOP__KEEPER_EMPTY__INIT;
    m.what_case = ORLOP__KEEPER_REQUEST__WHAT_LIST;
    m.list = &empty;
    int r = submit(k, q, &m, NULL, 0);
    if (r < 0) return r;
    list_reset(k);
    k->list_id = id;
    return 0;
}

int klink_start(struct klink *k, Orlop__SandboxSpec *spec, const int *fds, size_t n_fds) {
    struct request *q = request_new(k, R_START);
    if (!q) return -ENOMEM;
    snprintf(q->task, sizeof q->task, "%s", spec->task);
    q->attempt = spec->attempt;
    Orlop__KeeperRequest m = ORLOP__KEEPER_REQUEST__INIT;
    m.what_case = ORLOP__KEEPER_REQUEST__WHAT_START;
    m.start = spec;
    return submit(k, q, &m, fds, n_fds);
}

static char *copy_id(const char *id, char buf[static 64]) {
    snprintf(buf, 64, "%s", id);
    return buf;
}

static struct request to_task(enum request_kind kind, const char *task, uint64_t boot,
                              uint32_t attempt) {
    struct request q = {.kind = kind, .attempt = attempt, .passed.boot = boot};
    snprintf(q.task, sizeof q.task, "%s", task);
    return q;
}

int klink_signal(struct klink *k, const char *task, uint64_t boot, uint32_t attempt, int signal) {
    const struct request to = to_task(R_IGNORED, task, boot, attempt);
    return send_signal(k, &to, signal);
}

int klink_pass_signal(struct klink *k, const char *task, uint64_t boot, uint32_t attempt,
                      int signal) {
    const struct request to = to_task(R_PASSED, task, boot, attempt);
    return pass_signal(k, &to, signal);
}

int klink_close_task(struct klink *k, const char *task) {
    struct request *q = request_new(k, R_CLOSE);
    if (!q) return -ENOMEM;
    char id[64];
    Orlop__KeeperRequest m = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperTask t = ORLOP__KEEPER_TASK__INIT;
    t.task = copy_id(task, id);
    m.what_case = ORLOP__KEEPER_REQUEST__WHAT_CLOSE;
    m.close = &t;
    return submit(k, q, &m, NULL, 0);
}

int klink_forget(struct klink *k, const char *task, klink_done_cb cb, void *ctx) {
    struct request *q = request_new(k, R_DONE);
    if (!q) return -ENOMEM;
    q->done = cb;
    q->ctx = ctx;
    char id[64];
    Orlop__KeeperRequest m = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperTask t = ORLOP__KEEPER_TASK__INIT;
    t.task = copy_id(task, id);
    m.what_case = ORLOP__KEEPER_REQUEST__WHAT_FORGET;
    m.forget = &t;
    return submit(k, q, &m, NULL, 0);
}

static int send_exec(struct klink *k, Orlop__KeeperExec *e, const int *fds, size_t n_fds,
                     const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_exec) {
    struct request *q = request_new(k, R_EXEC);
    if (!q) return -ENOMEM;
    q->exec = ops;
    q->ctx = ctx;
    uint64_t id = q->id;
    Orlop__KeeperRequest m = ORLOP__KEEPER_REQUEST__INIT;
    m.what_case = ORLOP__KEEPER_REQUEST__WHAT_EXEC;
    m.exec = e;
    if (k->ops->app) e->app = k->ops->app(k->ctx, e->task);
    int r = submit(k, q, &m, fds, n_fds);
    if (r == 0) *ret_exec = id;
    return r;
}

int klink_exec(struct klink *k, Orlop__KeeperExec *e, const int *fds, size_t n_fds,
               const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_exec) {
    struct klink_way way = {.fd = -1};
    int all[LIMIT_PACKET_FDS];
    if (!k->up) return -ENOTCONN;
    if (n_fds >= LIMIT_PACKET_FDS) return -E2BIG;
    int r = k->ops->way ? k->ops->way(k->ctx, e, n_fds, &way) : 0;
    if (r == 0) return send_exec(k, e, fds, n_fds, ops, ctx, ret_exec);
    if (r < 0) return r;
    if (n_fds) memcpy(all, fds, n_fds * sizeof *all);
    all[n_fds] = way.fd;
    r = send_exec(k, &way.exec, all, n_fds + 1, ops, ctx, ret_exec);
    fd_close(&way.fd);
    return r;
}

int klink_attach(struct klink *k, Orlop__KeeperAttach *e, const int *fds, size_t n_fds,
                 const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_attach) {
    if (!k->up) return -ENOTCONN;
    struct request *q = request_new(k, R_ATTACH);
    if (!q) return -ENOMEM;
    q->exec = ops;
    q->ctx = ctx;
    uint64_t id = q->id;
    Orlop__KeeperRequest m = ORLOP__KEEPER_REQUEST__INIT;
    m.what_case = ORLOP__KEEPER_REQUEST__WHAT_ATTACH;
    m.attach = e;
    int r = submit(k, q, &m, fds, n_fds);
    if (r == 0) *ret_attach = id;
    return r;
}

int klink_exec_signal(struct klink *k, uint64_t exec, int signal) {
    return pass_signal(k, &(struct request){.kind = R_PASSED, .passed.exec = exec}, signal);
}

void klink_exec_abandon(struct klink *k, uint64_t exec) {
    struct request *q = request_find(k, exec);
    if (!q || (q->kind != R_EXEC && q->kind != R_ATTACH)) return;
    q->abandoned = true;
    if (q->kind == R_ATTACH) return; /* its pipes are closed */
    int r = send_signal(k, &(struct request){.kind = R_IGNORED, .passed.exec = exec}, SIGKILL);
    (void) r; /* a connection that is gone has killed it */
}

void klink_exec_leave(struct klink *k, uint64_t exec) {
    struct request *q = request_find(k, exec);
    if (q) q->abandoned = true;
}
