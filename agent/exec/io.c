// SPDX-License-Identifier: Apache-2.0
/* Copies bytes between a client's stream and a process. Non-blocking descriptors with uv_poll handle pipes and
 * terminals alike. After the exit, DRAINING reads what is buffered and does not wait for orphaned children. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/exec/internal.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum {
    REQUEST_BUDGET = 8 << 20, /* many short arguments take much more than their bytes */
    INPUTS_MAX = 32 << 20,    /* of all sessions; above, the fullest is ended */
    SIGNAL_MAX = 64,
};

static void maybe_free(struct session *x) {
    if (x->stream || x->handles || x->state != EXEC_OVER) return;
    struct execs *e = x->execs;
    fair_share_release(&x->place);
    buf_fini(&x->input);
    mem_free(x->packed);
    mem_free(x->attached);
    mem_free(x);
    if (e->closing && list_empty(&e->sessions)) mem_free(e);
}

/* ---- descriptors ---- */

void session__released(struct session *x) {
    x->handles--;
    maybe_free(x);
}

static void on_handle_closed(uv_handle_t *h) {
    struct channel *c = container_of((uv_poll_t *) h, struct channel, poll);
    session__released(c->session);
}

static void channel_close(struct channel *c) {
    if (c->polling) uv_poll_stop(&c->poll);
    c->polling = false;
    if (c->open_handle) uv_close((uv_handle_t *) &c->poll, on_handle_closed);
    c->open_handle = false;
    if (c->fd == c->session->master) c->session->master = -1;
    fd_close(&c->fd);
}

static void on_ready(uv_poll_t *h, int status, int events);

/* What to wait for: output when there is credit for it, room when there is input. Nothing before
 * the client has heard that the process runs. */
static void want(struct channel *c) {
    struct session *x = c->session;
    if (c->fd < 0 || !c->open_handle || x->state == EXEC_STARTING) return;
    bool reads = c != &x->channels[IN] && !x->packed;
    bool writes = (c == &x->channels[IN] || (x->tty && c == &x->channels[OUT])) && x->input.len > 0;
    int events = (reads ? UV_READABLE : 0) | (writes ? UV_WRITABLE : 0);
    c->polling = events != 0;
    if (events)
        uv_poll_start(&c->poll, events, on_ready);
    else
        uv_poll_stop(&c->poll);
}

void session__want(struct session *x) {
    for (size_t i = 0; i < CHANNELS; i++) want(&x->channels[i]);
}

int channel__watch(struct channel *c) {
    if (c->fd < 0) return 0;
    int flags = fcntl(c->fd, F_GETFL);
    if (flags < 0 || fcntl(c->fd, F_SETFL, flags | O_NONBLOCK) < 0) return -errno;
    int r = uv_poll_init(c->session->execs->loop, &c->poll, c->fd);
    if (r < 0) return r;
    c->open_handle = true;
    c->session->handles++;
    return 0;
}

/* The session has ended, one way or another. The stream's last word was said before. */
void session__over(struct session *x) {
    if (x->id) klink_exec_abandon(x->execs->klink, x->id); /* it is killed */
    x->id = 0;
    x->state = EXEC_OVER;
    for (size_t i = 0; i < CHANNELS; i++) channel_close(&x->channels[i]);
    x->master = -1;
}

void session__fail(struct session *x, int code, const char *text) {
    if (x->stream) bus_fail(x->stream, code, "%s", text);
    session__over(x);
}

/* ---- output ---- */

int session__send(struct session *x, const Orlop__ExecOutput *m) {
    ensure(!x->packed);
    x->packed = pb_pack(&m->base, &x->packed_len);
    if (!x->packed) return -ENOMEM;
    int r = bus_send(x->stream, x->packed, x->packed_len);
    if (r == -EAGAIN) return 0; /* kept; writable() comes */
    mem_free(steal_ptr(&x->packed));
    return r;
}

static int exit_code(int wait_status) {
    return WIFSIGNALED(wait_status) ? 128 + WTERMSIG(wait_status) : WEXITSTATUS(wait_status);
}

static void send_exit(struct session *x) {
    Orlop__ExecOutput m = ORLOP__EXEC_OUTPUT__INIT;
    Orlop__ExecExit e = ORLOP__EXEC_EXIT__INIT;
    e.code = exit_code(x->wait_status);
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_EXIT;
    m.exit = &e;
    int r = x->exit_told ? 0 : session__send(x, &m);
    x->exit_told = true;
    if (r < 0) {
        session__fail(x, r, "cannot send the exit code");
    } else if (!x->packed) {
        bus_end(x->stream);
        session__over(x);
    }
}

/* One read of C: 1 = something was sent, 0 = nothing is there now, or no credit; the end closes C.
 */
static int read_some(struct channel *c) {
    struct session *x = c->session;
    if (c->fd < 0 || x->packed) return 0;
    ssize_t n = read(c->fd, x->execs->read, READ_BYTES);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    if (n <= 0) { /* a terminal's end is EIO */
        channel_close(c);
        bool all = x->channels[OUT].fd < 0 && x->channels[ERR].fd < 0;
        if (x->attached && all) x->state = EXEC_DRAINING;
        return 0;
    }
    Orlop__ExecOutput m = ORLOP__EXEC_OUTPUT__INIT;
    bool err = c == &x->channels[ERR];
    m.what_case = err ? ORLOP__EXEC_OUTPUT__WHAT_ERR : ORLOP__EXEC_OUTPUT__WHAT_OUT;
    ProtobufCBinaryData *data = err ? &m.err : &m.out;
    *data = (ProtobufCBinaryData){.len = (size_t) n, .data = x->execs->read};
    int r = session__send(x, &m);
    if (r < 0) session__fail(x, r, "cannot send the output");
    return r < 0 ? 0 : 1;
}

void session__drain(struct session *x) {
    while (x->state == EXEC_DRAINING && !x->packed && read_some(&x->channels[OUT]) == 1) continue;
    while (x->state == EXEC_DRAINING && !x->packed && read_some(&x->channels[ERR]) == 1) continue;
    if (x->state != EXEC_DRAINING || x->packed) return;
    for (size_t i = 0; i < CHANNELS; i++) channel_close(&x->channels[i]);
    if (x->attached)
        attach__confirm_and_end(x);
    else
        send_exit(x);
}

/* ---- input ---- */

static void give_credit(struct session *x) {
    size_t n = x->owed;
    x->owed = 0;
    if (n && x->stream) bus_consumed(x->stream, n);
}

static struct channel *input_channel(struct session *x) {
    return &x->channels[x->tty ? OUT : IN];
}

/* A terminal that no process has open takes input until it is full, and is ready for ever. */
static bool has_hung_up(int fd) {
    struct pollfd p = {.fd = fd};
    return poll(&p, 1, 0) > 0;
}

void session__write(struct session *x) {
    struct channel *c = input_channel(x);
    while (c->fd >= 0 && x->input.len > 0) {
        ssize_t n = write(c->fd, x->input.data, x->input.len);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0 && errno == EAGAIN && !has_hung_up(c->fd)) break;
        if (n < 0) { /* it has closed its stdin: what comes is dropped, as a shell's pipe would */
            buf_reset(&x->input);
            if (!x->tty) channel_close(c);
            break;
        }
        buf_consume(&x->input, (size_t) n);
    }
    if (c->fd < 0) buf_reset(&x->input);
    if (x->input.len == 0) give_credit(x);
    if (x->eof && x->input.len == 0 && !x->tty && x->master < 0 && x->state != EXEC_STARTING)
        channel_close(c);
}

static void on_ready(uv_poll_t *h, int status, int events) {
    struct channel *c = container_of(h, struct channel, poll);
    struct session *x = c->session;
    if (status < 0) events = UV_READABLE | UV_WRITABLE; /* read and write say what it is */
    if (events & UV_WRITABLE) session__write(x);
    if ((events & UV_READABLE) && c != &x->channels[IN]) (void) read_some(c);
    if (x->state == EXEC_DRAINING) session__drain(x);
    if (x->state != EXEC_OVER) session__want(x);
}

/* What the sessions of APP's tenant keep, or those of none; APP NULL: all. */
static size_t kept_by(const struct execs *e, const char *app) {
    size_t sum = 0;
    list_each (it, &e->sessions) {
        const struct session *x = list_entry(it, struct session, place.node);
        if (x->state != EXEC_OVER && (!app || tenant_same(app, x->place.app))) sum += x->input.len;
    }
    return sum;
}

/* Of the tenant that keeps most: many that keep a little less each would have the others' ended. */
static struct session *fullest(const struct execs *e) {
    struct session *most = NULL;
    size_t most_of_all = 0;
    list_each (it, &e->sessions) {
        struct session *x = list_entry(it, struct session, place.node);
        size_t all = x->state != EXEC_OVER && x->input.len ? kept_by(e, x->place.app) : 0;
        if (!all || all < most_of_all) continue;
        if (!most || all > most_of_all || x->input.len > most->input.len) most = x;
        most_of_all = all;
    }
    return most;
}

static bool is_roomy(const struct buf *b) {
    return b->len < b->cap / 2;
}

static void shrink(struct buf *b) {
    struct buf less;
    buf_init(&less, b->max);
    if (b->len && buf_add(&less, b->data, b->len) < 0) return; /* the next time */
    buf_fini(b);
    *b = less;
}

/* A buffer keeps the room of its largest message. Not given back at once: a steady stream would pay for new pages. */
static void give_room_back(struct execs *e) {
    size_t room = 0;
    list_each (it, &e->sessions) {
        const struct buf *b = &list_entry(it, struct session, place.node)->input;
        if (is_roomy(b)) room += b->cap;
    }
    if (room <= INPUTS_MAX) return;
    list_each (it, &e->sessions) {
        struct buf *b = &list_entry(it, struct session, place.node)->input;
        if (is_roomy(b)) shrink(b);
    }
}

/* Each session's input is bounded by its credit; a few hundred windows would be too much. */
static void keep_bounded(struct execs *e) {
    give_room_back(e);
    while (kept_by(e, NULL) > INPUTS_MAX)
        session__fail(
            fullest(e), -EBUSY,
            "the process reads its input too slowly, and the node's input buffers are full");
}

static void add_input(struct session *x, const void *data, size_t len) {
    if (buf_add(&x->input, data, len) < 0) {
        session__fail(x, -ENOBUFS, "the input buffer of the process is full");
        return;
    }
    if (x->state == EXEC_RUNNING) session__write(x);
    keep_bounded(x->execs);
}

static void set_eof(struct session *x) {
    static const char ctrl_d = 4;
    if (x->eof) return;
    x->eof = true;
    if (x->tty || x->master >= 0)
        add_input(x, &ctrl_d, 1);
    else if (x->state == EXEC_RUNNING)
        session__write(x);
}

void session__apply_window(struct session *x) {
    if (x->master < 0 || !x->window_pending) return;
    x->window_pending = false;
    (void) ioctl(x->master, TIOCSWINSZ, &x->window); /* ended meanwhile: nothing to resize */
}

static void set_window(struct session *x, const Orlop__ExecWindow *w) {
    if (w->rows > WINDOW_SIDE_MAX || w->cols > WINDOW_SIDE_MAX) return;
    x->window =
        (struct winsize){.ws_row = (unsigned short) w->rows, .ws_col = (unsigned short) w->cols};
    x->window_pending = true;
    session__apply_window(x);
}

static void send_signal(struct session *x, int32_t signal) {
    if (signal < 1 || signal > SIGNAL_MAX || x->state != EXEC_RUNNING) return;
    if (x->attached) attach__signal(x, signal);
    if (!x->id) return;
    int r = klink_exec_signal(x->execs->klink, x->id, signal);
    if (r < 0) session__fail(x, r, "the signal could not be sent");
}

static void on_input(struct session *x, const Orlop__ExecInput *m) {
    switch (m->what_case) {
    case ORLOP__EXEC_INPUT__WHAT_DATA:
        if (!x->eof) add_input(x, m->data.data, m->data.len);
        return;
    case ORLOP__EXEC_INPUT__WHAT_EOF:
        set_eof(x);
        return;
    case ORLOP__EXEC_INPUT__WHAT_WINDOW:
        set_window(x, m->window);
        return;
    case ORLOP__EXEC_INPUT__WHAT_SIGNAL:
        send_signal(x, m->signal);
        return;
    case ORLOP__EXEC_INPUT__WHAT__NOT_SET:
    case _ORLOP__EXEC_INPUT__WHAT__CASE_IS_INT_SIZE:
        return;
    }
}

/* ---- the bus stream ---- */

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct session *x = ctx;
    if (x->state == EXEC_OVER) return;
    struct arena arena;
    arena_init(&arena, REQUEST_BUDGET + len * 2);
    const Orlop__ExecInput *m = arena_unpack(&arena, &orlop__exec_input__descriptor, body, len);
    if (m) {
        on_input(x, m);
        if (x->input.len > 0 && x->state != EXEC_OVER) {
            bus_stream_hold(s);
            x->owed += len;
        }
        session__want(x);
    } else {
        session__fail(x, -EBADMSG, "malformed input");
    }
    arena_fini(&arena);
}

static void on_end(void *ctx, struct bus_stream *s) {
    struct session *x = ctx;
    (void) s;
    if (x->state == EXEC_OVER) return;
    set_eof(x);
    session__want(x);
}

static void on_writable(void *ctx, struct bus_stream *s) {
    struct session *x = ctx;
    if (x->state == EXEC_OVER || !x->packed) return;
    int r = bus_send(s, x->packed, x->packed_len);
    if (r == -EAGAIN) return;
    mem_free(steal_ptr(&x->packed));
    if (r < 0)
        session__fail(x, r, "cannot send the output");
    else if (x->state == EXEC_DRAINING)
        session__drain(x);
    if (x->state != EXEC_OVER) session__want(x);
}

static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct session *x = ctx;
    (void) s;
    (void) err;
    x->stream = NULL;
    if (x->state != EXEC_OVER) session__over(x);
    maybe_free(x);
}

const struct bus_stream_ops session__stream_ops = {
    .data = on_data, .end = on_end, .writable = on_writable, .closed = on_closed};
