// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/syslog_forward.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/logs/counted_reader.h"
#include "agent/logs/cursor.h"
#include "agent/logs/forward.h"
#include "agent/logs/logwatch.h"
#include "agent/logs/message.h"
#include "agent/logs/syslog_loss.h"
#include "agent/logs/syslog_sender.h"
#include "proto/base/log.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/codec/arena.h"
#include "proto/model/tenant.h"

enum {
    TURN_BYTES = 64 * 1024,
    TURN_STEPS = 10000,
    FRAMES_MAX = 1 << 20, /* more than TURN_BYTES and the longest line */
    ARENA_BUDGET = 1 << 20,
    READ_RETRY_MS = 5000,
};

enum source_state {
    SOURCE_FOLLOWING,
    SOURCE_FLUSHING,   /* the task's deletion waits for the delivery */
    SOURCE_DISCARDING, /* the time for that is over: the remaining lines are only counted */
};

/* The log of one task. */
struct source {
    struct syslog_forward *forward;
    struct arena arena; /* the texts of ORIGIN */
    struct log_origin origin;
    enum source_state state;
    struct list in_ready, in_waiting;

    struct counted_reader *reader; /* NULL: opened at QUEUED when needed */
    struct logwatch_waiter waiter;
    struct log_place queued, delivered; /* the end of the last such batch */
    bool cursor_is_stale;
    size_t queued_batches;
    struct timer retry, deadline;
};

struct syslog_forward {
    uv_loop_t *loop;
    const struct syslog_forward_ops *ops;
    void *ctx;
    char state_dir[PATHS_MAX];
    struct arena arena; /* of SERVER */
    const Orlop__SyslogServer *server;
    struct syslog_sender *sender;
    struct logwatch *watch;

    struct map sources;  /* by task ID */
    struct list ready;   /* sources that get a turn, one per loop iteration */
    struct list waiting; /* sources that found the queue full */
    uv_idle_t idle;
    struct buf frames;

    uint64_t sent_lines;
    struct log_drops drops;
    size_t orphaned_batches; /* queued, and their log is deleted */
    struct syslog_loss_marker marker;
    Orlop__SyslogReport report;
};

static void on_idle(uv_idle_t *h);

static void make_ready(void *ctx) {
    struct source *s = ctx;
    if (!list_empty(&s->in_ready)) return;
    list_add_tail(&s->forward->ready, &s->in_ready);
    uv_idle_start(&s->forward->idle, on_idle);
}

static char *task_path(const struct source *s, const char *name, char buf[static PATHS_FULL_MAX]) {
    snprintf(buf, PATHS_FULL_MAX, "%s/tasks/%s/%s", s->forward->state_dir, s->origin.task, name);
    return buf;
}

static void save_cursor(struct source *s) {
    char path[PATHS_FULL_MAX];
    if (!s->cursor_is_stale) return;
    s->cursor_is_stale = false;
    int r = log_cursor_write(task_path(s, "syslog", path), &s->delivered);
    if (r < 0 && r != -ENOENT)
        log_warn("syslog.cursor", "task=%s err=\"%s\" next=\"the next agent sends lines again\"",
                 s->origin.task, err_text(r));
}

/* Records whether the next agent must report a possible loss. During an outage, that includes the losses so far,
 * because its counters start at zero. MAY_BE_UNREAD: the server may not have read all delivered lines. */
static void update_loss_marker(struct syslog_forward *f, bool may_be_unread) {
    const bool has_lost = f->drops.lines || f->drops.more;
    const bool lost_in_outage = has_lost && !syslog_sender_is_sending(f->sender);
    syslog_loss_marker_set(&f->marker, may_be_unread || f->orphaned_batches || lost_in_outage);
}

static void close_reader(struct source *s) {
    logwatch_forget(s->forward->watch, &s->waiter);
    counted_reader_free(steal_ptr(&s->reader));
}

static void free_source(struct source *s, bool complete_flush) {
    struct syslog_forward *f = s->forward;
    save_cursor(s);
    close_reader(s);
    if (s->queued_batches) syslog_sender_disown(f->sender, s);
    timer_stop(&s->retry);
    timer_stop(&s->deadline);
    list_del(&s->in_ready);
    list_del(&s->in_waiting);
    if (complete_flush && s->state != SOURCE_FOLLOWING) f->ops->flushed(f->ctx, s->origin.task);
    arena_fini(&s->arena);
    mem_free(s);
}

/* ---- a source's turn ---- */

enum turn { TURN_AT_END, TURN_HAS_MORE, TURN_QUEUE_FULL };

static void on_log_changed(struct logwatch_waiter *w) {
    make_ready(container_of(w, struct source, waiter));
}

static int open_reader(struct source *s, struct err *err) {
    struct syslog_forward *f = s->forward;
    char dir[PATHS_FULL_MAX];
    if (s->reader) return 0;
    int r = counted_reader_open(task_path(s, "log", dir), &s->queued,
                                f->server->since_unix_ms * 1000000, &f->drops, &s->reader, err);
    if (r < 0) return r;
    r = logwatch_wait(f->watch, &s->waiter, counted_reader_dir(s->reader), on_log_changed);
    return r < 0 ? err_set(err, r, "cannot watch %s", dir) : 0;
}

static void add_line(struct source *s, const struct log_line *line) {
    const struct log_message m = {.error = line->stream == LOG_STDERR,
                                  .time_unix_ns = line->time_unix_ns,
                                  .text = line->text,
                                  .len =
                                      line->len - (line->len && line->text[line->len - 1] == '\n')};
    log_message_add_frames(&s->origin, &m, &s->forward->frames);
}

static int queue_frames(struct source *s, uint64_t lines, struct err *err) {
    struct syslog_forward *f = s->forward;
    struct syslog_receipt receipt = {.owner = s, .lines = lines};
    counted_reader_place(s->reader, &receipt.end);
    int r = buf_error(&f->frames);
    if (r == 0) r = syslog_sender_add(f->sender, &f->frames, &receipt);
    if (r < 0) return err_set(err, r, "cannot queue log lines");
    s->queued = receipt.end;
    s->queued_batches++;
    return 0;
}

/* Moves one batch of lines from the log to the queue. Returns an enum turn or a negative errno. */
static int read_batch(struct source *s, bool live, struct err *err) {
    struct syslog_forward *f = s->forward;
    const bool discarding = s->state == SOURCE_DISCARDING;
    int r = open_reader(s, err);
    if (r < 0) return r == -ENOENT ? TURN_AT_END : r; /* it has not started, or has no log */
    if (!discarding && !syslog_sender_has_room(f->sender)) return TURN_QUEUE_FULL;

    struct log_line line;
    uint64_t lines = 0, steps = TURN_STEPS;
    buf_reset(&f->frames);
    while (f->frames.len < TURN_BYTES && lines < TURN_STEPS &&
           (r = counted_reader_next(s->reader, !live, &steps, &line, err)) == 1) {
        if (!discarding) add_line(s, &line);
        lines++;
    }
    if (r < 0 && r != -EAGAIN) return r;

    if (discarding) f->drops.lines += lines;
    const int queued = !discarding && lines ? queue_frames(s, lines, err) : 0;
    if (queued < 0) return queued;
    return r == 0 ? TURN_AT_END : TURN_HAS_MORE;
}

static void remove_source(struct source *s) {
    s->forward->orphaned_batches += s->queued_batches;
    update_loss_marker(s->forward, syslog_sender_has_unproven(s->forward->sender));
    map_del(&s->forward->sources, s->origin.task);
    free_source(s, true);
}

static void handle_read_error(struct source *s, const struct err *err) {
    const bool gives_up = s->state == SOURCE_DISCARDING;
    log_warn("syslog.read", "task=%s err=\"%s\" next=%s", s->origin.task, err->text,
             gives_up ? "dropped" : "retry");
    close_reader(s);
    s->forward->drops.more |= gives_up;
    if (gives_up)
        remove_source(s);
    else
        timer_start(&s->retry, s->forward->loop, READ_RETRY_MS, make_ready, s);
}

static void run_turn(struct source *s) {
    struct syslog_forward *f = s->forward;
    struct err err = {0};
    const bool live = s->state == SOURCE_FOLLOWING && f->ops->may_write(f->ctx, s->origin.task);
    save_cursor(s);
    const int turn = read_batch(s, live, &err);
    if (turn < 0) {
        handle_read_error(s, &err);
        return;
    }

    const bool awaits_delivery = s->queued_batches && s->state != SOURCE_DISCARDING;
    if (turn == TURN_AT_END && !live && !awaits_delivery) {
        remove_source(s);
        return;
    }

    const bool is_counting = turn != TURN_AT_END && counted_reader_count_ahead(s->reader);
    if (turn == TURN_QUEUE_FULL && list_empty(&s->in_waiting))
        list_add_tail(&f->waiting, &s->in_waiting);
    if (turn == TURN_HAS_MORE || is_counting)
        make_ready(s);
    else if (s->reader)
        counted_reader_trim(s->reader);
}

static void on_idle(uv_idle_t *h) {
    struct syslog_forward *f = container_of(h, struct syslog_forward, idle);
    if (list_empty(&f->ready)) {
        uv_idle_stop(h);
        return;
    }
    struct source *s = list_entry(f->ready.next, struct source, in_ready);
    list_del(&s->in_ready);
    run_turn(s);
}

/* ---- the sender's callbacks ---- */

static void on_delivered(void *ctx, const struct syslog_receipt *receipt) {
    struct syslog_forward *f = ctx;
    struct source *s = receipt->owner;
    f->sent_lines += receipt->lines;
    update_loss_marker(f, true); /* before the cursor passes these lines */
    if (!s) {
        f->orphaned_batches--;
        return;
    }
    s->delivered = receipt->end;
    s->cursor_is_stale = true;
    s->queued_batches--;
    make_ready(s);
}

/* The sources that have waited longest go first, so that a noisy container cannot starve the others. */
static void on_queue_has_room(void *ctx) {
    struct syslog_forward *f = ctx;
    while (!list_empty(&f->waiting)) {
        struct source *s = list_entry(f->waiting.prev, struct source, in_waiting);
        list_del(&s->in_waiting);
        list_del(&s->in_ready);
        list_add_head(&f->ready, &s->in_ready);
    }
    uv_idle_start(&f->idle, on_idle);
}

static void on_disconnected(void *ctx, bool may_have_lost) {
    struct syslog_forward *f = ctx;
    f->drops.more |= may_have_lost;
    update_loss_marker(f, false);
}

static const struct syslog_sender_ops sender_ops = {
    .delivered = on_delivered, .has_room = on_queue_has_room, .disconnected = on_disconnected};

/* ---- tasks ---- */

static bool copy_origin(struct source *s, const Orlop__TaskSpec *task, const char *name) {
    struct arena *a = &s->arena;
    const struct tenant_id tenant = tenant_of(task->app);
    s->origin = (struct log_origin){.node = arena_strdup(a, task->node),
                                    .container = arena_strdup(a, tenant_bare(name)),
                                    .task = arena_strdup(a, task->task),
                                    .tenant = arena_strdup(a, tenant.name),
                                    .app = arena_strdup(a, tenant_bare(task->app)),
                                    .service = arena_strdup(a, task->service),
                                    .revision = task->revision};
    return !a->exhausted;
}

static struct source *find_or_add_source(struct syslog_forward *f, const Orlop__TaskSpec *task,
                                         const char *name) {
    char path[PATHS_FULL_MAX];
    struct source *s = map_get(&f->sources, task->task);
    if (s || !(s = mem_zalloc(sizeof *s))) return s;
    s->forward = f;
    arena_init(&s->arena, ARENA_BUDGET);
    list_init(&s->in_ready);
    list_init(&s->in_waiting);
    if (!copy_origin(s, task, name) || map_set(&f->sources, task->task, s) < 0) {
        free_source(s, false);
        return NULL;
    }
    if (log_cursor_read(task_path(s, "syslog", path), &s->queued) == -EBADMSG)
        log_warn("syslog.cursor", "task=%s err=\"%s is damaged\" next=\"its log is sent again\"",
                 task->task, path);
    return s;
}

void syslog_forward_follow(struct syslog_forward *f, const Orlop__TaskSpec *task,
                           const char *name) {
    struct source *s = find_or_add_source(f, task, name);
    if (s)
        make_ready(s);
    else
        log_warn("syslog.read",
                 "task=%s err=\"out of memory\" next=\"retry when its state changes\"", task->task);
}

static void on_flush_deadline(void *ctx) {
    struct source *s = ctx;
    s->state = SOURCE_DISCARDING;
    make_ready(s);
}

bool syslog_forward_flush(struct syslog_forward *f, const Orlop__TaskSpec *task, const char *name) {
    struct source *s = find_or_add_source(f, task, name);
    f->drops.more |= !s;
    if (!s) return false;
    s->state = SOURCE_FLUSHING;
    timer_start(&s->deadline, f->loop, FORWARD_LAST_MS, on_flush_deadline, s);
    make_ready(s);
    return true;
}

/* ---- the forwarder ---- */

static bool is_same_server(const Orlop__SyslogServer *a, const Orlop__SyslogServer *b) {
    return str_eq(a->address, b->address) && str_eq(a->ca, b->ca) &&
           str_eq(a->certificate, b->certificate) && str_eq(a->key, b->key);
}

int syslog_forward_set_server(struct syslog_forward *f, const Orlop__SyslogServer *server) {
    if (f->server && f->server->since_unix_ms != server->since_unix_ms) return -ESTALE;
    if (f->server && is_same_server(f->server, server)) return 0;
    arena_fini(&f->arena);
    arena_init(&f->arena, ARENA_BUDGET);
    if (!(f->server = arena_copy(&f->arena, &server->base))) return -ENOMEM;
    syslog_sender_set_server(f->sender, f->server);
    return 0;
}

int syslog_forward_new(uv_loop_t *loop, const char *state_dir, const Orlop__SyslogServer *server,
                       const struct syslog_forward_ops *ops, void *ctx,
                       struct syslog_forward **ret) {
    struct syslog_forward *f = mem_zalloc(sizeof *f);
    if (!f) return -ENOMEM;
    f->loop = loop;
    f->ops = ops;
    f->ctx = ctx;
    snprintf(f->state_dir, sizeof f->state_dir, "%s", state_dir);
    f->drops.more = syslog_loss_marker_load(&f->marker, state_dir);
    arena_init(&f->arena, ARENA_BUDGET);
    buf_init(&f->frames, FRAMES_MAX);
    list_init(&f->ready);
    list_init(&f->waiting);
    uv_idle_init(loop, &f->idle);

    f->sender = syslog_sender_new(loop, &sender_ops, f);
    int r = f->sender ? logwatch_new(loop, &f->watch) : -ENOMEM;
    if (r == 0) r = syslog_forward_set_server(f, server);
    if (r < 0)
        syslog_forward_close(f, false);
    else
        *ret = f;
    return r;
}

Orlop__SyslogReport *syslog_forward_report(struct syslog_forward *f) {
    const char *error = syslog_sender_error(f->sender);
    if (!error) return NULL;
    orlop__syslog_report__init(&f->report);
    f->report.sent_lines = f->sent_lines;
    f->report.dropped_lines = f->drops.lines;
    f->report.dropped_more = f->drops.more;
    f->report.error = error;
    return &f->report;
}

bool syslog_forward_is_busy(const struct syslog_forward *f) {
    const bool is_pending = !list_empty(&f->ready) || !syslog_sender_is_empty(f->sender);
    return is_pending && str_empty(syslog_sender_error(f->sender));
}

static void on_idle_closed(uv_handle_t *h) {
    mem_free(container_of((uv_idle_t *) h, struct syslog_forward, idle));
}

void syslog_forward_close(struct syslog_forward *f, bool is_setting_gone) {
    void *source;
    if (!f) return;
    if (is_setting_gone)
        syslog_loss_marker_set(&f->marker, false);
    else if (f->sender)
        update_loss_marker(f, !syslog_sender_finish(f->sender));

    for (size_t i = 0; map_next(&f->sources, &i, NULL, &source);)
        free_source(source, is_setting_gone);
    map_fini(&f->sources);
    syslog_sender_free(f->sender);
    logwatch_close(f->watch);
    buf_fini(&f->frames);
    arena_fini(&f->arena);
    uv_close((uv_handle_t *) &f->idle, on_idle_closed);
}
