// SPDX-License-Identifier: Apache-2.0
#include "raftio.h"

#include <errno.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "conf.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "runtime/linux/work_thread.h"

enum { DISK_FULL_RETRY_MS = 1000 };
enum job { WRITE = 1, SAVE, READ, PREALLOCATE };

enum kind { APPEND = 1, INSTALL, GET };

struct raftio_request {
    struct list node;
    enum kind kind;
    uint64_t first; /* APPEND */
    const struct raft_entry *entries;
    unsigned n;
    struct raft_io_append *append;
    raft_io_append_cb appended;
    struct raft_io_snapshot_put *put;
    raft_io_snapshot_put_cb put_done;
    struct raftlog_save save;
    struct raft_io_snapshot_get *get;
    raft_io_snapshot_get_cb got;
    struct raftlog_base base; /* GET: what was read */
    struct raft_buffer state;
};

static void schedule_next_job(struct raftio *io);

/* --- the thread ------------------------------------------------------------------------------ */

static int write_entries(struct raftio *io) {
    int r = 0;
    list_each_entry (const struct raftio_request, q, &io->writing, node)
        if (r == 0) r = raftlog_add(&io->log, q->first, q->entries, q->n, &io->err);
    return r < 0 ? r : raftlog_sync(&io->log, &io->err);
}

static int read_snapshot(struct raftio *io) {
    struct raftio_request *q = io->reading;
    const struct raftlog_base *b = &io->log.newest;
    if (!b->index) return -ENOENT;
    q->base = *b;
    q->base.conf.base = raft_malloc(b->conf.len);
    if (!q->base.conf.base) return -ENOMEM;
    memcpy(q->base.conf.base, b->conf.base, b->conf.len);
    return raftlog_read_snapshot(io->log.dirfd, b, &q->state);
}

/* This thread uses little CPU, but every write waits for it, and on a busy machine each wakeup
 * would take milliseconds. Without CAP_SYS_NICE it keeps the normal priority. */
static void raise_priority(struct raftio *io) {
    enum { NICE = -10 };
    if (!io->goes_first) (void) !setpriority(PRIO_PROCESS, (id_t) gettid(), NICE);
    io->goes_first = true;
}

static void run_job(void *ctx) {
    struct raftio *io = ctx;
    raise_priority(io);
    io->err = (struct err){0};
    if (io->job == WRITE) io->status = write_entries(io);
    if (io->job == SAVE) io->status = raftlog_save_step(&io->log, &io->save, &io->err);
    if (io->job == READ) io->status = read_snapshot(io);
    if (io->job != PREALLOCATE && io->job != SAVE) return;
    /* A snapshot rewrites the log, so the new file needs preallocation too. */
    if (io->job == PREALLOCATE || io->status == 0)
        io->found_full = storelog_preallocate(&io->log.file, RAFTLOG_ROOM) < 0;
}

/* --- completion ------------------------------------------------------------------------------ */

static void complete_appends(struct raftio *io) {
    while (!list_empty(&io->writing)) {
        struct raftio_request *q = list_entry(io->writing.next, struct raftio_request, node);
        list_del(&q->node);
        io->appends--;
        if (io->save_behind) io->save_behind--;
        io->written_term = q->entries[q->n - 1].term;
        q->appended(q->append, 0);
        mem_free(q);
    }
}

static void end_snapshot_save(struct raftio *io, int status) {
    struct raftio_request *q = io->saving;
    raftlog_save_stop(&io->save);
    raft_free(io->save.base.conf.base); /* still set if the snapshot was not written */
    io->saving = NULL;
    if (q->kind == INSTALL && status == 0) io->written_term = q->save.base.term;
    if (q->kind == INSTALL) io->installing = false;
    q->put_done(q->put, status);
    mem_free(q);
}

/* On a full disk the snapshot is retried later, because C-Raft 0.22 cannot handle a failed one. */
static void complete_save_step(struct raftio *io) {
    if (io->status == 0) {
        end_snapshot_save(io, 0);
    } else if (io->status < 0) {
        if (!io->save_ms)
            log_warn("log.snapshot", "err=\"%s\" next=\"retry every second\"", io->err.text);
        io->save_ms = clock_mono_ms() + DISK_FULL_RETRY_MS;
    }
}

static struct raft_snapshot *make_snapshot(const struct raftlog_base *b,
                                           struct raft_buffer *state) {
    struct raft_snapshot *s = raft_calloc(1, sizeof *s);
    struct raft_buffer *buf = raft_malloc(sizeof *buf);
    if (!s || !buf || conf_decode(&b->conf, &s->configuration) < 0) {
        raft_free(s);
        raft_free(buf);
        return NULL;
    }
    *buf = *state;
    *state = (struct raft_buffer){0};
    s->index = b->index;
    s->term = b->term;
    s->configuration_index = b->conf_index;
    s->bufs = buf;
    s->n_bufs = 1;
    return s;
}

static void complete_read(struct raftio *io) {
    struct raftio_request *q = io->reading;
    struct raft_snapshot *s = io->status == 0 ? make_snapshot(&q->base, &q->state) : NULL;
    io->reading = NULL;
    io->read_term = q->base.term;
    if (!s) log_warn("log.snapshot", "err=\"it cannot be read: %s\"", err_text(io->status));
    q->got(q->get, s, s ? 0 : io->status == -EBADMSG ? RAFT_CORRUPT : RAFT_IOERR);
    raft_free(q->base.conf.base);
    raft_free(q->state.base);
    mem_free(q);
}

static void on_job_done(void *ctx) {
    struct raftio *io = ctx;
    int job = io->job;
    bool no_room = job == SAVE && (io->status == -ENOSPC || io->status == -EDQUOT);
    if (io->status < 0 && (job == WRITE || (job == SAVE && !no_room))) {
        io->failed(io->ctx, &io->err);
        return;
    }
    io->is_long = io->log.file.end > RAFTLOG_LONG;
    if (job == PREALLOCATE || (job == SAVE && io->status == 0)) {
        io->full = io->found_full;
        io->full_ms = clock_mono_ms();
    }
    if (job == WRITE) complete_appends(io);
    if (job == SAVE) complete_save_step(io);
    if (job == READ) complete_read(io);
    io->busy = false; /* cleared last, so that the callbacks' requests are only queued */
    schedule_next_job(io);
}

/* --- scheduling ------------------------------------------------------------------------------ */

static void start_job(struct raftio *io, enum job job) {
    io->job = (int) job;
    io->status = 0;
    io->busy = true;
    work_thread_run(io->lane);
}

static void begin_snapshot_save(struct raftio *io, struct raftio_request *q) {
    ensure(!io->saving);
    io->saving = q;
    io->save = q->save;
    io->save_ms = 0;
    io->save_behind = q->kind == INSTALL ? 0 : io->appends;
}

/* A majority can commit entries that are not yet on this disk. A snapshot therefore waits for all
 * earlier appends. Otherwise the log could end before the snapshot, or with entries that have since
 * been replaced. */
static bool save_is_due(const struct raftio *io) {
    return io->saving && !io->closed && !io->save_behind &&
           (!io->save_ms || clock_mono_ms() >= io->save_ms);
}

/* Batches the queued appends, up to the first request of another kind. */
static bool dequeue_appends(struct raftio *io) {
    while (!list_empty(&io->queue)) {
        struct list *n = io->queue.next;
        if (list_entry(n, struct raftio_request, node)->kind != APPEND) break;
        list_del(n);
        list_add_tail(&io->writing, n);
    }
    return !list_empty(&io->writing);
}

/* Installing a snapshot replaces the log, so later requests must wait. */
static bool is_installing(const struct raftio *io) {
    return io->saving && io->save.trailing == 0;
}

/* Cancels a request that was queued behind an unwritten snapshot. */
static void cancel_request(struct raftio_request *q) {
    if (q->kind == APPEND) q->appended(q->append, RAFT_CANCELED);
    if (q->kind == GET) q->got(q->get, NULL, RAFT_CANCELED);
    if (q->kind == INSTALL) q->put_done(q->put, RAFT_CANCELED);
    raft_free(q->save.base.conf.base);
    mem_free(q);
}

void raftio_close_now(struct raftio *io) {
    if (!io->lane) return;
    work_thread_close(io->lane);
    raftlog_close(&io->log);
    raftlog_found_fini(&io->found);
}

static void finish_close(struct raftio *io) {
    void (*closed)(void *) = io->closed;
    io->busy = true; /* no further job may start */
    if (io->saving) end_snapshot_save(io, RAFT_CANCELED);
    while (!list_empty(&io->queue)) {
        struct list *n = io->queue.next;
        list_del(n);
        cancel_request(list_entry(n, struct raftio_request, node));
    }
    raftio_close_now(io);
    closed(io->closed_ctx);
}

static void schedule_next_job(struct raftio *io) {
    if (io->busy) return;
    struct raftio_request *first =
        list_empty(&io->queue) ? NULL : list_entry(io->queue.next, struct raftio_request, node);
    if (first && first->kind == INSTALL && !io->saving) {
        list_del(&first->node);
        begin_snapshot_save(io, first);
        first = NULL;
    }
    if (first && (first->kind == INSTALL || is_installing(io))) first = NULL;
    io->save_turn = !io->save_turn; /* alternate snapshot steps and other requests */
    if (save_is_due(io) && (!first || io->save_turn)) {
        start_job(io, SAVE);
    } else if (first && first->kind == APPEND && dequeue_appends(io)) {
        start_job(io, WRITE);
    } else if (first && first->kind == GET) {
        list_del(&first->node);
        io->reading = first;
        start_job(io, READ);
    } else if (io->closed) {
        finish_close(io);
    } else if (!io->full && io->log.file.size - io->log.file.end < RAFTLOG_ROOM / 4 * 3) {
        start_job(io, PREALLOCATE);
    }
}

void raftio_tick(struct raftio *io) {
    if (clock_mono_ms() - io->full_ms >= DISK_FULL_RETRY_MS) io->full = false;
    schedule_next_job(io);
}

/* --- requests -------------------------------------------------------------------------------- */

static int submit_request(struct raftio *io, const struct raftio_request *request) {
    struct raftio_request *q = mem_dup(request, sizeof *request);
    if (!q) return RAFT_NOMEM;
    if (q->put && q->kind != INSTALL)
        begin_snapshot_save(io, q);
    else
        list_add_tail(&io->queue, &q->node);
    schedule_next_job(io);
    return 0;
}

int raftio_append(struct raftio *io, struct raft_io_append *req, const struct raft_entry *entries,
                  unsigned n, raft_io_append_cb cb) {
    int r = submit_request(io, &(struct raftio_request){.kind = APPEND,
                                                        .first = io->next,
                                                        .entries = entries,
                                                        .n = n,
                                                        .append = req,
                                                        .appended = cb});
    if (r == 0) io->next += n;
    if (r == 0) io->appends++;
    return r;
}

/* Writes nothing: the next append supersedes the entries on disk. A restart before that finds the
 * log as if it had not been truncated. */
int raftio_truncate(struct raft_io *face, raft_index from) {
    struct raftio *io = face->impl;
    if (from < io->next) io->next = from;
    return 0;
}

int raftio_put(struct raftio *io, unsigned trailing, struct raft_io_snapshot_put *req,
               const struct raft_snapshot *s, raft_io_snapshot_put_cb cb) {
    ensure(s->n_bufs == 1);
    struct raftio_request q = {.kind = trailing ? 0 : INSTALL, .put = req, .put_done = cb};
    q.save = (struct raftlog_save){
        .base = {.index = s->index, .term = s->term, .conf_index = s->configuration_index},
        .state = s->bufs[0],
        .trailing = trailing,
        .fd = -1};
    int r = raft_configuration_encode(&s->configuration, &q.save.base.conf);
    if (r != 0) return r;
    r = submit_request(io, &q);
    if (r != 0) {
        raft_free(q.save.base.conf.base);
        return r;
    }
    io->snapshot_index = s->index;
    io->snapshot_term = s->term;
    if (!trailing) io->next = s->index + 1;
    if (!trailing) io->installing = true;
    return 0;
}

int raftio_get_snapshot(struct raft_io *face, struct raft_io_snapshot_get *req,
                        raft_io_snapshot_get_cb cb) {
    return submit_request(face->impl, &(struct raftio_request){.kind = GET, .get = req, .got = cb});
}

int raftio_load(struct raftio *io, struct raft_snapshot **snapshot, raft_index *start,
                struct raft_entry **entries, size_t *n) {
    struct raftlog_found *f = &io->found;
    *snapshot = NULL;
    if (f->state.base && !(*snapshot = make_snapshot(&io->log.newest, &f->state)))
        return RAFT_NOMEM;
    *start = f->start;
    *entries = f->n ? f->entries : NULL;
    *n = f->n;
    if (!f->n) raft_free(f->entries);
    *f = (struct raftlog_found){0};
    return 0;
}

int raftio_open(struct raftio *io, uv_loop_t *loop, int dirfd, struct strv *said,
                void (*failed)(void *ctx, const struct err *err), void *ctx, struct err *err) {
    *io = (struct raftio){.failed = failed, .ctx = ctx, .save = {.fd = -1}};
    list_init(&io->queue);
    list_init(&io->writing);
    int r = raftlog_open(&io->log, dirfd, &io->found, said, err);
    if (r < 0) return r;
    io->next = io->log.next;
    io->snapshot_index = io->log.newest.index;
    io->snapshot_term = io->log.newest.term;
    io->written_term = io->found.n ? io->found.entries[io->found.n - 1].term : io->log.newest.term;
    r = work_thread_new(loop, run_job, on_job_done, io, &io->lane);
    if (r == 0) return 0;
    raftlog_found_fini(&io->found);
    raftlog_close(&io->log);
    return err_set(err, r, "cannot start the Raft log thread");
}

void raftio_close(struct raftio *io, void (*closed)(void *ctx), void *ctx) {
    io->closed = closed;
    io->closed_ctx = ctx;
    schedule_next_job(io);
}
