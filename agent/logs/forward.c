// SPDX-License-Identifier: Apache-2.0
/* States of a forwarder:
 *
 *     nothing to send -> a line -> connecting -> sending <-> server is full
 *            ^                         |            |
 *            |                         v            v
 *            |                       pause <---- broken: back to `settled`
 *            `------ all settled
 *
 * `next` is the first unsent line, and `settled` the end of the acknowledged data. The reader is closed while
 * disconnected, so a dead server pins neither memory nor rotated files.
 */
#include "agent/logs/forward.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/logs/cursor.h"
#include "agent/logs/logwatch.h"
#include "agent/logs/message.h"
#include "agent/logs/socket.h"
#include "proto/base/backoff.h"
#include "proto/base/list.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"

enum { TURN_BYTES = 64 * 1024, TASK_TEXT_MAX = 64, LAST_PAUSE_MS = 500, FAILURES_TOLD = 2 };

static const char missed_text[] =
    "orlop: lines are missing here: the log was rotated before they were sent";

struct log_forward {
    struct list in_all, in_ready;
    struct log_forward **member; /* of its task's row */
    struct log_forwards *all;
    char task[TASK_TEXT_MAX];
    struct log_message_from from;
    struct logging_address to;
    char to_text[LOGGING_HOST_MAX + 32]; /* for people */

    struct log_socket *socket; /* NULL: nothing to send, or a pause */
    bool connected, pausing;
    unsigned failures; /* in a row */

    struct log_reader *reader; /* NULL: opened at `next` when there is need */
    struct logwatch_waiter waiter;
    struct log_line line;
    bool has_line;
    bool dry;     /* there was no other when it was looked last */
    bool missed;  /* that lines are missing is to be said before the line */
    size_t at;    /* of the line, sent in earlier messages */
    size_t taken; /* of the message at hand, on a stream */

    struct log_place next, settled, mark;
    int64_t written, mark_written; /* on this connection; up to `mark` */
    bool marked;

    struct timer timer;    /* the pause, or while something is under way */
    struct timer deadline; /* of the last lines */
    bool last;
};

struct log_forwards {
    uv_loop_t *loop;
    const struct log_forward_ops *ops;
    void *ctx;
    char state[PATHS_MAX];
    struct logwatch *watch;
    struct list forwards;
    struct list ready;
    uv_idle_t idle; /* active while one is ready */
    bool closing;
    char message[LOG_MESSAGE_MAX];
};

static bool same_place(const struct log_place *a, const struct log_place *b) {
    for (int i = 0; i < 2; i++)
        if (a->of[i].number != b->of[i].number || a->of[i].offset != b->of[i].offset) return false;
    return true;
}

/* ---- end ---- */

static void drop_reader(struct log_forward *f) {
    logwatch_forget(f->all->watch, &f->waiter);
    log_reader_free(f->reader);
    f->reader = NULL;
    f->has_line = false;
}

static void disconnect(struct log_forward *f) {
    log_socket_close(f->socket);
    f->socket = NULL;
    f->connected = f->marked = f->dry = false;
    f->written = 0;
    f->next = f->settled;
    f->at = f->taken = 0;
    f->missed = false; /* it is met again */
    drop_reader(f);
}

static void end(struct log_forward *f) {
    disconnect(f);
    list_del(&f->in_ready);
    list_del(&f->in_all);
    *f->member = NULL;
    timer_stop(&f->timer);
    timer_stop(&f->deadline);
    mem_free(f);
}

static void finish(struct log_forward *f) {
    struct log_forwards *l = f->all;
    bool last = f->last;
    char task[sizeof f->task];
    memcpy(task, f->task, sizeof task);
    end(f);
    if (last) l->ops->last_sent(l->ctx, task);
}

/* ---- what has arrived ---- */

static char *path_of(const struct log_forward *f, const char *name,
                     char buf[static PATHS_FULL_MAX]) {
    snprintf(buf, PATHS_FULL_MAX, "%s/tasks/%s/%s", f->all->state, f->task, name);
    return buf;
}

static void save(struct log_forward *f) {
    char path[PATHS_FULL_MAX];
    int r = log_cursor_write(path_of(f, "sent", path), &f->settled);
    if (r < 0 && r != -ENOENT)
        log_warn("log.cursor", "task=%s err=\"%s\" next=\"the next agent sends lines again\"",
                 f->task, err_text(r));
}

static void settle(struct log_forward *f, const struct log_place *place) {
    f->settled = *place;
    save(f);
    bool told = f->failures >= FAILURES_TOLD;
    f->failures = 0;
    if (!told) return;
    log_info("log.sending", "task=%s to=\"%s\"", f->task, f->to_text);
    f->all->ops->trouble(f->all->ctx, f->task, "");
}

static void on_idle(uv_idle_t *h);

static void make_ready(struct log_forward *f) {
    if (f->pausing || f->all->closing || !list_empty(&f->in_ready)) return;
    list_add_tail(&f->all->ready, &f->in_ready);
    uv_idle_start(&f->all->idle, on_idle);
}

static void on_pause_over(void *ctx) {
    struct log_forward *f = ctx;
    f->pausing = false;
    make_ready(f);
}

/* The server went away, or never was there. That it leaves us while there is nothing to send is no
 * trouble. */
static void failed(struct log_forward *f, const struct err *why) {
    bool idle = f->connected && f->dry && same_place(&f->next, &f->settled);
    disconnect(f);
    timer_stop(&f->timer);
    if (idle) {
        make_ready(f); /* follows the log again */
        return;
    }
    int64_t pause = backoff_nth(f->failures, FORWARD_PAUSE_MIN_MS, FORWARD_PAUSE_MAX_MS);
    if (f->last && pause > LAST_PAUSE_MS) pause = LAST_PAUSE_MS;
    f->pausing = true;
    list_del(&f->in_ready);
    timer_start(&f->timer, f->all->loop, pause, on_pause_over, f);
    if (++f->failures < FAILURES_TOLD) return; /* a server that was started again is no news */
    char text[ERR_TEXT_MAX];
    snprintf(text, sizeof text,
             "cannot send logs to %.96s: %.80s; they are kept and will be sent later", f->to_text,
             why->text);
    if (f->failures == FAILURES_TOLD)
        log_warn("log.not_sent", "task=%s what=\"%s\"", f->task, text);
    f->all->ops->trouble(f->all->ctx, f->task, text); /* again: the task may have started anew */
}

/* A mark is settled when everything written up to it has left this machine's hands. It is looked at
 * no sooner than a tick later: by then a refused datagram has come back. */
static void on_settle(void *ctx) {
    struct log_forward *f = ctx;
    int64_t under_way = log_socket_unacked(f->socket);
    if (under_way < 0) {
        struct err err = {0};
        err_say(&err, (int) under_way, "%s", err_text((int) under_way));
        failed(f, &err);
        return;
    }
    if (f->marked && f->written - under_way >= f->mark_written) {
        f->marked = false;
        settle(f, &f->mark);
    }
    if (!f->marked && !same_place(&f->next, &f->settled)) {
        f->marked = true;
        f->mark = f->next;
        f->mark_written = f->written;
    }
    if (f->marked) return;
    timer_stop(&f->timer);
    make_ready(f); /* this may have been all */
}

/* ---- the next line ---- */

static void on_log_changed(struct logwatch_waiter *w) {
    make_ready(container_of(w, struct log_forward, waiter));
}

static int open_reader(struct log_forward *f, struct err *err) {
    char dir[PATHS_FULL_MAX];
    if (f->reader) return 0;
    int r = log_reader_open(path_of(f, "log", dir), 0, -1, &f->reader, err);
    if (r == 0) r = log_reader_go_to(f->reader, &f->next, err);
    if (r == 0 && !f->waiter.dir)
        r = logwatch_wait(f->all->watch, &f->waiter, log_reader_dir(f->reader), on_log_changed);
    return r;
}

/* 1 = there is a line; 0 = none for now. */
static int next_line(struct log_forward *f, bool live, struct err *err) {
    if (f->has_line) return 1;
    int r = open_reader(f, err);
    f->dry = r == -ENOENT; /* it has not started */
    if (r < 0) return f->dry ? 0 : r;
    r = log_reader_next(f->reader, !live, &f->line, err);
    if (r < 0) return r;
    f->has_line = r == 1;
    f->dry = r == 0;
    if (log_reader_missed(f->reader)) {
        if (f->taken)
            return err_say(err, -ESTALE, "the log was rotated while a line was partly sent");
        f->missed = true;
        f->at = 0;
    }
    return r;
}

/* Nothing can be done just now: lines that are held for long cost little, or are read again. */
static void rest(struct log_forward *f) {
    if (!f->reader) return;
    size_t held = log_reader_trim(f->reader, f->has_line ? &f->line : NULL);
    if (held <= FORWARD_HELD_BYTES) return;
    log_reader_free(f->reader);
    f->reader = NULL;
    f->has_line = false;
}

/* ---- sending ---- */

static size_t text_len(const struct log_line *l) {
    return l->len && l->text[l->len - 1] == '\n' ? l->len - 1 : l->len;
}

static struct log_message message_at_hand(const struct log_forward *f) {
    struct log_message m = {.error = f->missed || f->line.stream == LOG_STDERR,
                            .time_unix_ns = f->line.time_unix_ns,
                            .text = missed_text,
                            .len = sizeof missed_text - 1};
    if (f->missed) return m;
    size_t len = text_len(&f->line);
    m.text = f->line.text + f->at;
    m.len = log_message_piece(m.text, len - f->at);
    m.more = f->at + m.len < len || (f->line.partial && f->line.len == LOGFILE_LINE_MAX);
    return m;
}

static void message_sent(struct log_forward *f, const struct log_message *m) {
    f->taken = 0;
    if (f->missed) {
        log_warn("log.missed", "task=%s to=\"%s\" what=\"lines were rotated away unsent\"", f->task,
                 f->to_text);
        f->missed = false;
        return;
    }
    f->at += m->len;
    if (f->at < text_len(&f->line)) return;
    f->at = 0;
    f->has_line = false;
    log_reader_place(f->reader, &f->next);
}

/* The count of bytes sent, or an error. What a stream took of a message is left out the next time:
 * it is made again just as it was. */
static int64_t send_message(struct log_forward *f) {
    struct log_message m = message_at_hand(f);
    char *out = f->all->message;
    size_t len = log_message_make(&f->from, &m, out);
    int64_t n = log_socket_send(f->socket, out + f->taken, len - f->taken);
    if (n < 0) return n;
    f->written += n;
    f->taken += (size_t) n;
    if (f->taken >= len) message_sent(f, &m);
    return n;
}

static void on_writable(void *ctx) {
    struct log_forward *f = ctx;
    f->connected = true;
    f->from.stream = log_socket_is_stream(f->socket);
    make_ready(f);
}

/* A server that ends the connection in good order has read all that its kernel took: else we would
 * hear of a reset. */
static void on_broken(void *ctx, const struct err *why) {
    struct log_forward *f = ctx;
    bool in_order = why->code == -EPIPE && f->connected;
    if (in_order && log_socket_unacked(f->socket) == 0 && !same_place(&f->next, &f->settled))
        settle(f, &f->next);
    failed(f, why);
}

static const struct log_socket_ops socket_ops = {.writable = on_writable, .broken = on_broken};

static int connect_to(struct log_forward *f, struct err *err) {
    if (f->socket) return 0;
    return log_socket_open(f->all->loop, &f->to, f->failures, &socket_ops, f, &f->socket, err);
}

/* 0 = nothing more can be done just now, 1 = go on in another turn. */
static int send_lines(struct log_forward *f, bool live, struct err *err) {
    for (int64_t sent = 0; sent < TURN_BYTES;) {
        int r = next_line(f, live, err);
        if (r == 1) r = connect_to(f, err);
        if (r < 0) return r;
        if (!f->has_line || !f->connected) return 0;
        int64_t n = send_message(f);
        if (n == -EAGAIN) return 0;
        if (n < 0) return err_say(err, (int) n, "%s", err_text((int) n));
        sent += n + 1;
    }
    return 1;
}

static void one_turn(struct log_forward *f) {
    struct err err = {0};
    bool live = f->all->ops->may_write(f->all->ctx, f->task);
    int r = send_lines(f, live, &err);
    if (r < 0) {
        failed(f, &err);
        return;
    }
    if (r == 1)
        make_ready(f);
    else
        rest(f);
    bool settled = same_place(&f->next, &f->settled);
    if (f->dry && !live && settled)
        finish(f);
    else if (f->connected && !settled && !timer_active(&f->timer))
        timer_repeat(&f->timer, f->all->loop, FORWARD_SETTLE_MS, FORWARD_SETTLE_MS, on_settle, f);
}

static void on_idle(uv_idle_t *h) {
    struct log_forwards *l = container_of(h, struct log_forwards, idle);
    if (list_empty(&l->ready)) {
        uv_idle_stop(h);
        return;
    }
    struct log_forward *f = list_entry(l->ready.next, struct log_forward, in_ready);
    list_del(&f->in_ready);
    one_turn(f);
}

/* ---- tasks ---- */

static int describe(struct log_forward *f, const Orlop__TaskSpec *task, const char *name,
                    struct err *err) {
    const Orlop__Service *s = task->spec;
    const Orlop__Logging *l = s->logging;
    struct log_message_from *from = &f->from;
    snprintf(f->task, sizeof f->task, "%s", task->task);
    snprintf(from->name, sizeof from->name, "%s", name);
    snprintf(from->id, sizeof from->id, "%s", task->task);
    snprintf(from->image, sizeof from->image, "%s", s->image);
    if (gethostname(from->host, sizeof from->host - 1) < 0 || !*from->host)
        snprintf(from->host, sizeof from->host, "-");
    from->pid = (int) getpid();
    from->journald = str_eq(l->driver, "journald");
    const char *address = from->journald ? "unix://" LOGGING_JOURNAL : l->address;
    snprintf(f->to_text, sizeof f->to_text, "%s", *address ? address : "unix:///dev/log");
    from->format = (enum logging_format) logging_format(l->format, err);
    from->facility = logging_facility(l->facility, err);
    int r = logging_address(address, &f->to, err);
    const struct logging_names names = {from->name, from->id, from->image};
    return r < 0 ? r : logging_tag(l->tag, &names, from->tag, sizeof from->tag, err);
}

static void begin(struct log_forwards *l, struct log_forward **member, const Orlop__TaskSpec *task,
                  const char *name, struct err *err) {
    char path[PATHS_FULL_MAX];
    struct log_forward *f = mem_zalloc(sizeof *f);
    if (!f) return;
    f->all = l;
    if (describe(f, task, name, err) < 0) {
        mem_free(f);
        return;
    }
    if (log_cursor_read(path_of(f, "sent", path), &f->settled) == -EBADMSG)
        log_warn("log.cursor", "task=%s err=\"%s is damaged\" next=\"its log is sent again\"",
                 f->task, path);
    f->next = f->settled;
    list_init(&f->in_ready);
    list_add_tail(&l->forwards, &f->in_all);
    f->member = member;
    *member = f;
}

void log_forward_update(struct log_forwards *l, struct log_forward **member,
                        const Orlop__TaskSpec *task, const char *name) {
    const Orlop__Logging *logging = task->spec->logging;
    if (l->closing || !logging || !logging_sends(logging->driver)) return;
    struct err err = {0};
    if (!*member) begin(l, member, task, name, &err);
    if (*member)
        make_ready(*member);
    else
        log_warn("log.not_sent", "task=%s err=\"%s\" next=\"retry when its state changes\"",
                 task->task, err.code ? err.text : "out of memory");
}

static void on_deadline(void *ctx) {
    struct log_forward *f = ctx;
    log_warn("log.lost", "task=%s name=%s to=\"%s\" what=\"its last lines are removed unsent\"",
             f->task, f->from.name, f->to_text);
    finish(f);
}

bool log_forward_flush(struct log_forward *f) {
    if (!f) return false;
    f->last = true;
    timer_start(&f->deadline, f->all->loop, FORWARD_LAST_MS, on_deadline, f);
    if (f->pausing) timer_stop(&f->timer);
    f->pausing = false;
    make_ready(f);
    return true;
}

/* ---- all ---- */

int log_forwards_new(uv_loop_t *loop, const char *state_dir, const struct log_forward_ops *ops,
                     void *ctx, struct log_forwards **ret) {
    struct log_forwards *l = mem_zalloc(sizeof *l);
    if (!l) return -ENOMEM;
    l->loop = loop;
    l->ops = ops;
    l->ctx = ctx;
    snprintf(l->state, sizeof l->state, "%s", state_dir);
    list_init(&l->forwards);
    list_init(&l->ready);
    int r = logwatch_new(loop, &l->watch);
    if (r < 0) {
        mem_free(l);
        return r;
    }
    uv_idle_init(loop, &l->idle);
    *ret = l;
    return 0;
}

static void on_idle_closed(uv_handle_t *h) {
    struct log_forwards *l = container_of((uv_idle_t *) h, struct log_forwards, idle);
    logwatch_close(l->watch);
    mem_free(l);
}

bool log_forwards_busy(const struct log_forwards *l) {
    list_each (it, &l->forwards) {
        const struct log_forward *f = list_entry(it, struct log_forward, in_all);
        bool looked = f->dry && list_empty(&f->in_ready);
        if (!f->pausing && (!looked || !same_place(&f->next, &f->settled))) return true;
    }
    return false;
}

void log_forwards_close(struct log_forwards *l) {
    if (!l || l->closing) return;
    l->closing = true;
    list_each_safe (it, &l->forwards) {
        struct log_forward *f = list_entry(it, struct log_forward, in_all);
        bool arrived = f->connected && log_socket_unacked(f->socket) == 0;
        if (arrived && !same_place(&f->next, &f->settled)) {
            f->settled = f->next;
            save(f);
        }
        end(f);
    }
    uv_close((uv_handle_t *) &l->idle, on_idle_closed);
}
