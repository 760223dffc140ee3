// SPDX-License-Identifier: Apache-2.0
/* Request states:
 *
 *     OPENING (pool: readers, tails) -> READING -> ENDED
 *                                        |  ^ writable, log or task changed
 *                                        v  |
 *                                       waiting for credit, or for more lines
 *
 * The stream may close at any time; the request is freed when its stream is closed, its job has
 * come back and its handles are closed.
 */
#include "agent/logs/logs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/core/work_queue.h"
#include "agent/logs/logwatch.h"
#include "agent/logs/search.h"
#include "api.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/list.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/codec/arena.h"
#include "runtime/keeper/logfile.h"

enum {
    REQUEST_BUDGET = 1 << 20,
    REMOVED_LOOK_MS = 1000,
    TURN_BATCHES = 16, /* waking the readers of another request costs more than a batch */
    TASK_TEXT_MAX = 64,
    LINE_HEAD_MAX = 128, /* task, time and lengths of a line as it is sent */
    MESSAGE_MAX = LOGS_BATCH_BYTES + LOGS_BATCH_LINES * LINE_HEAD_MAX,
};

static_assert((int) LOGGING_GREP_MAX <= (int) LOG_PATTERN_MAX, "a valid search text must fit");

struct source { /* one task of a request */
    struct request *request;
    char task[TASK_TEXT_MAX];
    uint64_t container;            /* of a request with a tail */
    struct log_reader *reader;     /* NULL: its log is not there (yet) */
    struct selected_log *retained; /* NULL: the request listed the task */
    bool unnamed;                  /* its next line must carry the name and revision */
    struct search *search;         /* filters READER, if the request is a search */
    struct log_line head;
    bool is_context, is_after_gap; /* HEAD, in a search */
    size_t held;                   /* of the logs' HELD */
    bool has_head;
    bool done;
    bool dry; /* all was read; a change of the log or of the task's state wakes it */
    struct logwatch_waiter waiter;
};

struct request {
    struct list node, in_ready;
    struct logs *logs;
    struct bus_stream *stream; /* NULL: closed */
    bool follow, onlooker, history;
    struct log_selection selection;
    int64_t since, until, tail;
    int64_t rotated_ns;         /* to report: rotation has deleted lines up to this time */
    struct search_query *query; /* NULL: all lines */
    struct source *sources;
    size_t n_sources;
    size_t held;   /* of all sources */
    bool awake;    /* counted in the logs' AWAKE */
    unsigned turn; /* batches in a row */
    uint64_t removed,
        stays;    /* bytes in removed files at the last look; and at the one before, too */
    bool opening; /* the job is in the pool */
    bool finished;
    struct workq_job job;
    struct err err;
};

struct logs {
    uv_loop_t *loop;
    struct workq threads; /* of the pool */
    const struct logs_ops *ops;
    void *ctx;
    char state[PATHS_MAX];
    struct logwatch *watch;
    struct list requests, ready;
    size_t n_requests, n_readers;
    size_t held;       /* bytes of lines that the readers of all requests keep */
    size_t awake;      /* readers that may keep what makes reading fast, too */
    uv_idle_t idle;    /* active while a request is ready */
    struct timer look; /* while tenants read */
    bool closing, idle_closed;
    /* the batch under construction */
    Orlop__LogLine lines[LOGS_BATCH_LINES];
    Orlop__LogLine *pointers[LOGS_BATCH_LINES];
    char text[LOGS_BATCH_BYTES];
    size_t text_len;
    uint64_t steps; /* that it may still take without a line */
};

static void maybe_free_logs(struct logs *l) {
    if (!l->closing || !l->idle_closed || !list_empty(&l->requests)) return;
    logwatch_close(l->watch);
    mem_free(l);
}

static void close_reader(struct source *s) {
    search_free(steal_ptr(&s->search));
    log_reader_free(steal_ptr(&s->reader));
}

static void maybe_free(struct request *q) {
    if (q->stream || q->opening) return;
    struct logs *l = q->logs;
    list_del(&q->node);
    list_del(&q->in_ready);
    l->n_requests--;
    l->n_readers -= q->n_sources;
    for (size_t i = 0; i < q->n_sources; i++) close_reader(&q->sources[i]);
    mem_free(q->query);
    mem_free(q->sources);
    mem_free(q->selection.v);
    l->held -= q->held;
    l->awake -= q->awake ? q->n_sources : 0;
    mem_free(q);
    maybe_free_logs(l);
}

/* Its lines are as good as they can be; at the end the reader is told, too. */
static void say_damage(struct source *s) {
    const char *damage = s->reader ? log_reader_damage(s->reader) : NULL;
    struct request *q = s->request;
    if (!damage || q->err.code) return;
    err_say(&q->err, -EBADMSG, "the log of task %s: %s", s->task, damage);
    log_warn("log.damage", "task=%s what=\"%s\"", s->task, damage);
}

/* Lines that wait for others of an earlier time, or for their own end, are all that its reader
 * keeps now. */
static void rest_source(struct source *s) {
    struct request *q = s->request;
    q->held -= s->held;
    q->logs->held -= s->held;
    if (s->search)
        s->held = search_trim(s->search);
    else
        s->held = s->reader ? log_reader_trim(s->reader, s->has_head ? &s->head : NULL) : 0;
    q->held += s->held;
    q->logs->held += s->held;
}

static bool is_past(const struct source *s) {
    return s->request->until && s->head.time_unix_ns >= s->request->until;
}

static void source_done(struct source *s) {
    say_damage(s);
    s->done = true;
    s->has_head = false;
    logwatch_forget(s->request->logs->watch, &s->waiter);
    close_reader(s);
    rest_source(s);
}

static void release(struct request *q) {
    list_del(&q->in_ready);
    if (q->opening) return; /* the pool has the readers; again when they are back */
    for (size_t i = 0; i < q->n_sources; i++) source_done(&q->sources[i]);
}

static void on_idle(uv_idle_t *h);

static void make_ready(struct request *q) {
    if (!q->stream || q->opening || q->finished || !list_empty(&q->in_ready)) return;
    list_add_tail(&q->logs->ready, &q->in_ready);
    uv_idle_start(&q->logs->idle, on_idle);
}

static void on_log_changed(struct logwatch_waiter *w) {
    struct source *s = container_of(w, struct source, waiter);
    s->dry = false;
    make_ready(s->request);
}

/* What is written from now on wakes S: before it is found dry. */
static int start_waiting(struct source *s) {
    struct request *q = s->request;
    if (s->waiter.dir || !s->reader || !q->follow || s->retained) return 0;
    int r = logwatch_wait(q->logs->watch, &s->waiter, log_reader_dir(s->reader), on_log_changed);
    return r < 0 ? err_set(&q->err, r, "cannot wait for the log of task %s", s->task) : 0;
}

static void finish(struct request *q, int error) {
    q->finished = true;
    if (error == 0 && q->err.code) error = q->err.code; /* all that there is was sent; and yet */
    if (error < 0)
        bus_fail(q->stream, -error, "%s", q->err.code ? q->err.text : err_text(error));
    else
        bus_end(q->stream);
    release(q); /* its stream closes later: until then its lines would count against the others */
}

/* ---- opening ---- */

static void note_rotation(const struct source *s) {
    struct request *q = s->request;
    const int64_t rotated_ns = log_reader_rotated_until(s->reader);
    if (rotated_ns > q->since && rotated_ns > q->rotated_ns) q->rotated_ns = rotated_ns;
}

/* Whether the request also asks for the lines before the oldest one that S has. */
static bool wants_older_lines(const struct source *s, int64_t tail) {
    const struct request *q = s->request;
    return tail < 0 || (q->history && q->since) || log_reader_tail_line_count(s->reader) < tail;
}

static int open_reader(struct source *s, int64_t tail, struct err *err) {
    struct request *q = s->request;
    char dir[PATHS_FULL_MAX];
    snprintf(dir, sizeof dir, "%s/tasks/%s/log", q->logs->state, s->task);
    int r = log_reader_open(dir, q->since, tail, &s->reader, err);
    if (r == -ENOENT && q->history) { /* in this order, because it may be moving */
        snprintf(dir, sizeof dir, "%s/logs/%s", q->logs->state, s->task);
        r = log_reader_open(dir, q->since, tail, &s->reader, err);
    }
    if (r < 0) return r == -ENOENT ? 0 : r;

    if (wants_older_lines(s, tail)) note_rotation(s);
    if (!q->follow) log_reader_stop_here(s->reader);
    (void) log_reader_missed(s->reader); /* from now on it means rotation during the request */
    (void) log_reader_trim(s->reader, NULL);
    if (q->query) s->search = search_new(q->query, s->reader);
    return q->query && !s->search ? err_set(err, -ENOMEM, "cannot search the log") : 0;
}

/* Lines that the tail of S's container has in later tasks; their ids go up. */
static int64_t lines_behind(const struct request *q, const struct source *s) {
    int64_t n = 0;
    for (size_t i = 0; i < q->n_sources; i++) {
        const struct source *o = &q->sources[i];
        if (o->container == s->container && o->reader && strverscmp(o->task, s->task) > 0)
            n += log_reader_tail_line_count(o->reader);
    }
    return n;
}

/* A container's last lines are those of its last task, then of the one before. */
static void share_tails(const struct request *q) {
    for (size_t i = 0; i < q->n_sources; i++) {
        const struct source *s = &q->sources[i];
        if (!s->reader) continue;
        int64_t has = log_reader_tail_line_count(s->reader), room = q->tail - lines_behind(q, s);
        if (has > room) log_reader_skip_lines(s->reader, has - (room > 0 ? room : 0));
    }
}

/* What is left out before it may be all of a large log: nothing for the loop. */
static int find_first(struct source *s, struct err *err) {
    int r = s->reader ? log_reader_next(s->reader, false, &s->head, err) : 0;
    s->has_head = r == 1;
    if (s->reader) (void) log_reader_trim(s->reader, s->has_head ? &s->head : NULL);
    return r < 0 ? r : 0;
}

static void open_all(void *ctx) {
    struct request *q = ctx;
    for (size_t i = 0; i < q->n_sources && !q->err.code; i++)
        if (open_reader(&q->sources[i], q->tail, &q->err) == 0) q->err.code = 0;
    if (q->tail >= 0) share_tails(q);
    if (q->query) return; /* a search runs on the loop, in slices, so that it can be cancelled */
    for (size_t i = 0; i < q->n_sources && !q->err.code; i++)
        if (find_first(&q->sources[i], &q->err) == 0) q->err.code = 0;
}

static void on_opened(void *ctx) {
    struct request *q = ctx;
    q->opening = false;
    if (!q->stream) {
        release(q);
        maybe_free(q);
        return;
    }
    int r = q->err.code;
    for (size_t i = 0; r == 0 && i < q->n_sources; i++) {
        struct source *s = &q->sources[i];
        r = start_waiting(s);
        if (s->has_head) rest_source(s); /* counts what it holds */
        if (s->has_head && is_past(s)) source_done(s);
    }
    if (r < 0) {
        finish(q, r);
        return;
    }
    make_ready(q);
}

/* ---- reading ---- */

static int too_long(struct request *q) {
    return err_say(
        &q->err, -EBUSY,
        "merging these logs exceeds the node's %d MiB log buffer; select fewer containers",
        LOGS_HELD_BYTES >> 20);
}

static int read_head(struct source *s, bool flush) {
    struct request *q = s->request;
    if (!s->search)
        return log_reader_next_within(s->reader, flush, &q->logs->steps, &s->head, &q->err);
    struct search_result result;
    const int r = search_next(s->search, flush, &q->logs->steps, &result, &q->err);
    if (r != 1) return r;
    s->head = result.line;
    s->is_context = result.context;
    s->is_after_gap = result.after_gap;
    return 1;
}

/* Make S's next line its head, or find that it has ended. -EAGAIN: not within this turn. */
static int advance(struct source *s) {
    struct request *q = s->request;
    if (s->done || s->has_head || s->dry) return 0;
    bool live = q->follow && !s->retained &&
                q->logs->ops->task_state(q->logs->ctx, s->task) == LOGS_TASK_LIVE;
    struct err why = {0};
    int r = !s->reader && q->follow ? open_reader(s, -1, &why) : 0;
    if (r < 0) return err_say(&q->err, r, "%s", why.text);
    r = start_waiting(s);
    if (r < 0) return r;
    if (!s->reader) {
        s->dry = live; /* a start creates the log, and then changes the task's state */
        if (!live) source_done(s);
        return 0;
    }
    r = read_head(s, !live);
    if (log_reader_missed(s->reader)) note_rotation(s);
    if (r < 0) return r;
    s->has_head = r == 1;
    s->dry = r == 0 && live && s->waiter.dir;
    if (r == 1 ? is_past(s) : !live) source_done(s);
    if (q->n_sources > LOGS_AWAKE_MAX) rest_source(s);
    return q->held > LOGS_HELD_BYTES ? too_long(q) : 0;
}

static struct source *earliest(struct request *q, int *ret_error) {
    struct source *first = NULL;
    for (size_t i = 0; i < q->n_sources; i++) {
        struct source *s = &q->sources[i];
        int r = advance(s);
        if (r < 0) {
            *ret_error = r;
            return NULL;
        }
        if (s->has_head && (!first || s->head.time_unix_ns < first->head.time_unix_ns)) first = s;
    }
    return first;
}

static size_t line_size(const struct source *s) {
    return s->head.len + (s->unnamed ? RETENTION_NAME_MAX : 0);
}

static void add_line(struct logs *l, size_t n, struct source *s) {
    Orlop__LogLine *line = &l->lines[n];
    orlop__log_line__init(line);
    line->task = s->task;
    line->stream = s->head.stream;
    line->time_unix_ns = s->head.time_unix_ns;
    line->partial = s->head.partial;
    line->context = s->is_context;
    line->after_gap = s->is_after_gap;
    line->text.data = (uint8_t *) l->text + l->text_len;
    line->text.len = s->head.len;
    memcpy(line->text.data, s->head.text, s->head.len);
    l->text_len += line_size(s);
    if (s->unnamed) {
        line->name = s->retained->name;
        line->revision = s->retained->revision;
        s->unnamed = false;
    }
    l->pointers[n] = line;
    s->has_head = false;
}

static bool has_gaps(const struct request *q) {
    return q->rotated_ns || q->selection.expired_ns || q->selection.skipped_ns;
}

/* Rotation has a message of its own. */
static int send_gaps(struct request *q) {
    Orlop__LogBatch batch = ORLOP__LOG_BATCH__INIT;
    batch.rotated = q->rotated_ns != 0;
    if (batch.rotated) {
        batch.expired_unix_ns = q->rotated_ns;
        q->rotated_ns = 0;
    } else {
        batch.expired_unix_ns = q->selection.expired_ns;
        batch.skipped_unix_ns = q->selection.skipped_ns;
        q->selection.expired_ns = q->selection.skipped_ns = 0;
    }
    int r = bus_send_pb(q->stream, &batch.base);
    return r < 0 ? r : 1;
}

/* Send the next batch, for which there is credit. The count of its lines, or an error. */
static int send_batch(struct request *q) {
    struct logs *l = q->logs;
    Orlop__LogBatch batch = ORLOP__LOG_BATCH__INIT;
    l->text_len = 0;
    l->steps = LOGS_BATCH_STEPS;
    int error = 0;
    while (batch.n_lines < LOGS_BATCH_LINES) {
        struct source *s = earliest(q, &error);
        if (!s || line_size(s) > sizeof l->text - l->text_len) break;
        add_line(l, batch.n_lines++, s);
    }
    if (batch.n_lines == 0) return error;
    batch.lines = l->pointers;
    int r = bus_send_pb(q->stream, &batch.base);
    return r < 0 ? r : (int) batch.n_lines;
}

static bool all_done(const struct request *q) {
    for (size_t i = 0; i < q->n_sources; i++)
        if (!q->sources[i].done) return false;
    return true;
}

static void wake(struct request *q) {
    if (!q->awake) q->logs->awake += q->n_sources;
    q->awake = true;
}

static void rest(struct request *q) {
    if (!q->awake) return;
    q->awake = false;
    q->logs->awake -= q->n_sources;
    for (size_t i = 0; i < q->n_sources; i++) rest_source(&q->sources[i]);
}

/* By the requests of APP's tenant, or by those of none. */
static size_t held_by(const struct logs *l, const struct tenant_id *owner) {
    size_t sum = 0;
    list_each (it, &l->requests) {
        const struct request *q = list_entry(it, struct request, node);
        if (q->held && tenant_eq(owner, &q->job.share.owner)) sum += q->held;
    }
    return sum;
}

/* The fullest of the tenant that holds most: many that hold a little less each would have the others' ended. */
static void keep_bounded(struct logs *l) {
    struct request *most = NULL;
    size_t most_of_all = 0;
    if (l->held <= LOGS_HELD_BYTES) return;
    list_each (it, &l->requests) {
        struct request *q = list_entry(it, struct request, node);
        size_t all = q->held && !q->finished ? held_by(l, &q->job.share.owner) : 0;
        if (!all || all < most_of_all) continue;
        if (!most || all > most_of_all || q->held > most->held) most = q;
        most_of_all = all;
    }
    if (most) finish(most, too_long(most));
}

static void one_batch(struct request *q) {
    if (!bus_may_send(q->stream, MESSAGE_MAX)) {
        rest(q);
        return; /* writable() comes */
    }
    wake(q);
    int r = has_gaps(q) ? send_gaps(q) : send_batch(q);
    if (r > 0 && ++q->turn % TURN_BATCHES) {
        list_add_head(&q->logs->ready, &q->in_ready);
        return;
    }
    if (r <= 0 || q->logs->awake > LOGS_AWAKE_MAX) rest(q);
    if (r > 0 || (r == -EAGAIN && q->logs->steps == 0) || (r == 0 && has_gaps(q)))
        make_ready(q);
    else if (r < 0)
        finish(q, r);
    else if (all_done(q))
        finish(q, 0);
    keep_bounded(q->logs);
}

static void on_idle(uv_idle_t *h) {
    struct logs *l = container_of(h, struct logs, idle);
    if (list_empty(&l->ready)) {
        uv_idle_stop(h);
        return;
    }
    struct request *q = list_entry(l->ready.next, struct request, in_ready);
    list_del(&q->in_ready);
    one_batch(q);
}

/* ---- files that are gone ---- */

static uint64_t stays_of_tenant(const struct logs *l, const struct tenant_id *owner) {
    uint64_t sum = 0;
    list_each (it, &l->requests) {
        const struct request *q = list_entry(it, struct request, node);
        if (q->stays && tenant_eq(owner, &q->job.share.owner)) sum += q->stays;
    }
    return sum;
}

/* A reader keeps its file on the disk, where no quota counts it once it is rotated away; and its client chooses for
 * how long. Who is out of it by the next look was only a little behind. */
static void on_look(void *ctx) {
    struct logs *l = ctx;
    bool any = false;
    list_each (it, &l->requests) {
        struct request *q = list_entry(it, struct request, node);
        uint64_t bytes = 0;
        if (!q->job.share.owner.set) continue;
        any = true;
        for (size_t i = 0; !q->opening && i < q->n_sources; i++)
            if (q->sources[i].reader) bytes += log_reader_removed(q->sources[i].reader);
        q->stays = bytes < q->removed ? bytes : q->removed;
        q->removed = bytes;
    }
    list_each (it, &l->requests) {
        struct request *q = list_entry(it, struct request, node);
        if (!q->stays || stays_of_tenant(l, &q->job.share.owner) <= LOGS_REMOVED_BYTES) continue;
        q->stays = 0;
        finish(q, err_say(&q->err, -EBUSY, "the log was removed before it was read; retry"));
    }
    if (!any) timer_stop(&l->look);
}

/* ---- the stream ---- */

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    (void) ctx;
    (void) s;
    (void) body;
    (void) len;
}

static void on_writable(void *ctx, struct bus_stream *s) {
    struct request *q = ctx;
    (void) s;
    make_ready(q);
}

static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct request *q = ctx;
    (void) s;
    (void) err;
    q->stream = NULL;
    release(q);
    maybe_free(q);
}

/* The client has nothing to say: its END means nothing, its cancel comes as closed(). */
static const struct bus_stream_ops stream_ops = {
    .data = on_data, .writable = on_writable, .closed = on_closed};

static bool task_ok(const char *task) {
    size_t n = strlen(task);
    return n > 0 && n < TASK_TEXT_MAX && strspn(task, "0123456789.") == n && task[0] != '.';
}

static const char *app_of(const struct logs *l, const Orlop__LogsRequest *m) {
    if (m->n_tasks) return l->ops->app(l->ctx, m->tasks[0]);
    return m->n_retained ? m->retained[0]->app : "";
}

static struct search_query *query_new(const Orlop__LogsRequest *m) {
    struct search_query *query = mem_alloc(sizeof *query);
    if (!query) return NULL;
    *query = (struct search_query){
        .filter = {.before = m->before, .until_unix_ns = m->until_unix_ns}, .after = m->after};
    log_pattern_init(&query->filter.pattern, m->grep, m->ignore_case);
    return query;
}

/* TAKES the selection's list. */
static struct request *request_new(struct logs *l, const Orlop__LogsRequest *m,
                                   struct log_selection *selection) {
    struct request *q = mem_zalloc(sizeof *q);
    if (!q) return NULL;
    q->sources = mem_array(m->n_tasks + selection->n + 1, sizeof *q->sources);
    if (*m->grep) q->query = query_new(m);
    if (!q->sources || (*m->grep && !q->query)) {
        mem_free(q->sources);
        mem_free(q->query);
        mem_free(q);
        return NULL;
    }
    q->logs = l;
    q->follow = m->follow;
    q->onlooker = m->onlooker;
    q->since = m->since_unix_ns;
    q->until = m->until_unix_ns;
    q->tail = m->tail < 0 ? -1 : m->tail;
    q->n_sources = m->n_tasks;
    for (size_t i = 0; i < m->n_tasks; i++) {
        q->sources[i].request = q;
        memcpy(q->sources[i].task, m->tasks[i], strlen(m->tasks[i]) + 1);
        if (q->tail >= 0) q->sources[i].container = l->ops->container(l->ctx, m->tasks[i]);
    }
    q->history = m->history;
    q->selection = *selection;
    selection->v = NULL;
    for (size_t i = 0; i < q->selection.n; i++) {
        struct source *s = &q->sources[q->n_sources++];
        *s = (struct source){.request = q, .retained = &q->selection.v[i], .unnamed = true};
        snprintf(s->task, sizeof s->task, "%s", s->retained->task);
        s->container = str_hash(s->retained->name, strlen(s->retained->name));
    }
    list_init(&q->in_ready);
    return q;
}

static void begin(struct logs *l, struct bus_stream *s, const Orlop__LogsRequest *m,
                  struct log_selection *selection) {
    struct request *q = request_new(l, m, selection);
    if (!q) {
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    q->stream = s;
    list_add_tail(&l->requests, &q->node);
    l->n_requests++;
    l->n_readers += q->n_sources;
    bus_stream_accept(s, &stream_ops, q);
    q->opening = true;
    workq_queue(&l->threads, &q->job, app_of(l, m), open_all, on_opened, q);
    if (q->job.share.owner.set && !timer_active(&l->look))
        timer_repeat(&l->look, l->loop, REMOVED_LOOK_MS, REMOVED_LOOK_MS, on_look, l);
}

/* A tenant has an eighth of the readers, all of them three quarters. Who only looks at its logs takes none of these. */
static bool exceeds_share(const struct logs *l, const Orlop__LogsRequest *m, size_t n) {
    const char *app = app_of(l, m);
    size_t own = n, tenants = n;
    if (m->onlooker || !tenant_of(app).set) return false;
    list_each (it, &l->requests) {
        const struct request *q = list_entry(it, struct request, node);
        if (q->onlooker) continue;
        if (q->job.share.owner.set) tenants += q->n_sources;
        if (tenant_same(q->job.share.app, app)) own += q->n_sources;
    }
    return own > LOGS_READERS_MAX / 8 || tenants > LOGS_READERS_MAX - LOGS_READERS_MAX / 4;
}

static const char *refusal(const struct logs *l, const Orlop__LogsRequest *m, size_t n_retained,
                           int *ret_code) {
    *ret_code = EINVAL;
    if (!m || logging_check_search(m->grep, m->before, m->after, NULL) < 0)
        return "the request for logs is malformed";
    if (m->n_tasks > LOGS_TASKS_MAX) return "too many containers in one logs request";
    *ret_code = EBUSY;
    size_t n = m->n_tasks + n_retained;
    size_t most = LOGS_READERS_MAX - (m->onlooker ? LOGS_READERS_MAX / 8 : 0);
    /* Each reader may be a request of its own: with fewer of these, the shares would mean nothing. */
    if (l->closing || l->n_requests >= LOGS_READERS_MAX || l->n_readers + n > most)
        return "too many log readers on this node; retry later";
    if (exceeds_share(l, m, n)) return "the tenant has too many log readers on this node";
    *ret_code = ENOENT;
    for (size_t i = 0; i < m->n_tasks; i++)
        if (!task_ok(m->tasks[i]) || l->ops->task_state(l->ctx, m->tasks[i]) == LOGS_TASK_UNKNOWN)
            return "container not found on this node";
    return NULL;
}

void logs_open(struct logs *l, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct arena arena;
    arena_init(&arena, REQUEST_BUDGET);
    const Orlop__LogsRequest *m = arena_unpack(&arena, &orlop__logs_request__descriptor, body, len);
    struct log_selection selection = {0};
    int code = m && m->n_retained ? -l->ops->select_retained(l->ctx, m, &selection) : 0;
    const char *why = code ? "out of memory" : refusal(l, m, selection.n, &code);
    if (why)
        bus_fail(s, code, "%s", why);
    else
        begin(l, s, m, &selection);
    mem_free(selection.v);
    arena_fini(&arena);
}

void logs_task_changed(struct logs *l, const char *task) {
    list_each (it, &l->requests) {
        struct request *q = list_entry(it, struct request, node);
        for (size_t i = 0; i < q->n_sources; i++) {
            if (!str_eq(q->sources[i].task, task)) continue;
            q->sources[i].dry = false;
            make_ready(q);
        }
    }
}

int logs_new(uv_loop_t *loop, const char *state_dir, const struct logs_ops *ops, void *ctx,
             struct logs **ret) {
    struct logs *l = mem_zalloc(sizeof *l);
    if (!l) return -ENOMEM;
    l->loop = loop;
    l->ops = ops;
    l->ctx = ctx;
    snprintf(l->state, sizeof l->state, "%s", state_dir);
    workq_init(&l->threads, loop, WORKQ_LOGS);
    list_init(&l->requests);
    list_init(&l->ready);
    int r = logwatch_new(loop, &l->watch);
    if (r == 0) r = uv_idle_init(loop, &l->idle);
    if (r < 0) {
        mem_free(l);
        return r;
    }
    *ret = l;
    return 0;
}

static void on_idle_closed(uv_handle_t *h) {
    struct logs *l = container_of((uv_idle_t *) h, struct logs, idle);
    l->idle_closed = true;
    maybe_free_logs(l);
}

void logs_close(struct logs *l) {
    if (!l || l->closing) return;
    l->closing = true;
    list_each (it, &l->requests) {
        struct request *q = list_entry(it, struct request, node);
        if (q->stream && !q->finished) bus_fail(q->stream, ESHUTDOWN, "the agent is shutting down");
        q->finished = true;
    }
    timer_stop(&l->look);
    uv_close((uv_handle_t *) &l->idle, on_idle_closed);
}
