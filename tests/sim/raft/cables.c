// SPDX-License-Identifier: Apache-2.0
/* proto/bus as links.c uses it. Each member dials each other one. A stream keeps its order; streams overtake each other,
 * also those of a connection that has broken. What is sent into a cable that is out waits until it is back, or until
 * the connection breaks: then any first part of it still arrives. */
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/bus/bus.h"
#include "world.h"

enum { WINDOW = 8192 };
enum frame_kind { OPEN = 1, DATA, END, RESET };

struct frame {
    struct list link;
    enum frame_kind kind;
    int64_t at_us;
    size_t len;
    uint8_t data[] __attribute__((counted_by(len)));
};

struct bus_stream {
    struct pipe *pipe;
    const struct bus_stream_ops *ops;
    void *ctx;
    bool over;   /* `closed` is on its way, or its process has died */
    bool closed; /* it was called */
};

/* A stream with both of its ends. */
struct pipe {
    struct list link;
    struct bus_conn *conn;
    struct bus_stream out, in;
    struct list frames;
    size_t bytes;
    bool moving; /* the first frame has its event */
    bool ended, broken, wants_writable;
};

struct bus_conn {
    unsigned from, to;
    uint64_t from_id, to_id;
    bool up;      /* for who has dialed */
    bool broken;  /* who has dialed is still to learn it */
    bool dialing; /* has its event */
    bool out;     /* the cable */
    struct list pipes;
};

static struct bus_conn conns[SIM_MACHINES][SIM_MACHINES];

void cables_reset(void) {
    for (unsigned a = 0; a < SIM_MACHINES; a++)
        for (unsigned b = 0; b < SIM_MACHINES; b++) {
            conns[a][b] = (struct bus_conn){.from = a, .to = b};
            list_init(&conns[a][b].pipes);
        }
}

static int64_t latency_us(void) {
    return sim_chance(5) ? sim_below(SECOND) : sim_delay_us(50, 10 * MS);
}

/* --- streams --------------------------------------------------------------------------------- */

static void tell_closed(void *arg) {
    static const struct err fine = {0};
    struct bus_stream *s = arg;
    if (s->closed) return;
    s->over = s->closed = true;
    if (s->ops && s->ops->closed) s->ops->closed(s->ctx, s, &fine);
}

static void on_closed(void *arg) {
    tell_closed(arg);
    loop_turn();
}

static void close_after(struct bus_stream *s, int64_t us) {
    const struct bus_conn *c = s->pipe->conn;
    if (!s->closed) world_after(s == &s->pipe->out ? c->from : c->to, SIM_SCHED, us, on_closed, s);
}

static void on_writable(void *arg) {
    struct bus_stream *s = arg;
    if (!s->over && s->ops->writable) s->ops->writable(s->ctx, s);
    loop_turn();
}

static void arrive(void *arg);

static void move_on(struct pipe *p) {
    if (p->moving || list_empty(&p->frames) || p->conn->out || p->in.over) return;
    int64_t us = list_entry(p->frames.next, struct frame, link)->at_us - sim.now_us;
    p->moving = true;
    world_after(p->conn->to, SIM_SCHED, us > 0 ? us : 1, arrive, p);
}

static void put(struct pipe *p, enum frame_kind kind, const void *data, size_t len) {
    p->bytes += len;
    if (p->broken) return;
    struct frame *f = world_alloc(sizeof *f + len);
    f->kind = kind;
    f->at_us = sim.now_us + latency_us();
    f->len = len;
    if (len) memcpy(f->data, data, len);
    list_add_tail(&p->frames, &f->link);
    move_on(p);
}

static void hand_over(struct pipe *p, const struct frame *f) {
    struct bus_stream *s = &p->in;
    if (f->kind == OPEN && here->store) store_accept(here->store, p->conn->from_id, s);
    if (f->kind == RESET) tell_closed(s);
    if (!s->ops || s->over) return;
    if (f->kind == END) s->ops->end(s->ctx, s);
    if (f->kind != DATA) return;
    size_t first = sim_chance(100) ? sim_below((uint32_t) f->len) : 0;
    if (first) s->ops->data(s->ctx, s, f->data, first);
    if (!s->over) s->ops->data(s->ctx, s, f->data + first, f->len - first);
}

static void arrive(void *arg) {
    struct pipe *p = arg;
    p->moving = false;
    if (list_empty(&p->frames) || p->conn->out || p->in.over) return;
    struct frame *f = list_entry(p->frames.next, struct frame, link);
    list_del(&f->link);
    p->bytes -= f->len;
    if (p->wants_writable && !p->out.over && p->bytes < WINDOW) {
        p->wants_writable = false;
        world_after(p->conn->from, SIM_SCHED, latency_us(), on_writable, &p->out);
    }
    move_on(p);
    hand_over(p, f);
    mem_free(f);
    loop_turn();
}

int bus_request_pb(struct bus_conn *c, uint32_t, const ProtobufCMessage *,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    if (!c->up) return -ENOTCONN;
    struct pipe *p = world_alloc(sizeof *p);
    *p = (struct pipe){
        .conn = c, .out = {.pipe = p, .ops = ops, .ctx = ctx}, .in.pipe = p, .broken = c->broken};
    list_init(&p->frames);
    list_add_tail(&c->pipes, &p->link);
    put(p, OPEN, NULL, 0);
    *ret = &p->out;
    return 0;
}

void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    s->ops = ops;
    s->ctx = ctx;
}

void bus_stream_urgent(struct bus_stream *) {
}

bool bus_may_send(struct bus_stream *s, size_t) {
    s->pipe->wants_writable = s->pipe->bytes >= WINDOW;
    return !s->pipe->wants_writable;
}

int bus_send(struct bus_stream *s, const void *body, size_t len) {
    ensure(!s->closed);
    if (s->over || s->pipe->ended) return -EPIPE;
    put(s->pipe, DATA, body, len);
    return 0;
}

static void end_both(struct bus_stream *s) {
    struct pipe *p = s->pipe;
    ensure(!s->closed);
    if (s->over) return;
    s->over = true;
    close_after(s, 0);
    if (s == &p->out)
        put(p, RESET, NULL, 0);
    else if (!p->broken)
        close_after(&p->out, latency_us());
}

void bus_end(struct bus_stream *s) {
    struct pipe *p = s->pipe;
    if (s == &p->in) end_both(s);
    if (!p->ended) put(p, END, NULL, 0);
    p->ended = true;
}

void bus_cancel(struct bus_stream *s) {
    end_both(s);
}

void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    if (code != -EBUSY) sim_violated("R7 no process gives up", "a stream: %s", fmt);
    end_both(s);
}

/* --- connections ----------------------------------------------------------------------------- */

static bool can_dial(const struct bus_conn *c) {
    return !c->up && members[c->from].store && members[c->to].store && !c->out &&
           !conns[c->to][c->from].out;
}

static void on_dialed(void *arg) {
    struct bus_conn *c = arg;
    c->dialing = false;
    if (!can_dial(c)) return;
    c->up = true;
    c->from_id = here->id;
    c->to_id = members[c->to].id;
    store_connect(here->store, c->to_id, c);
    loop_turn();
}

void cables_dial(void) {
    for (unsigned a = 0; a < SIM_MACHINES; a++)
        for (unsigned b = 0; b < SIM_MACHINES; b++) {
            struct bus_conn *c = &conns[a][b];
            if (a == b || c->dialing || !can_dial(c)) continue;
            c->dialing = true;
            world_after(a, SIM_SCHED, sim_delay_us(200, 200 * MS), on_dialed, c);
        }
}

static void on_down(void *arg) {
    struct bus_conn *c = arg;
    c->up = c->broken = false;
    list_each (it, &c->pipes) tell_closed(&list_entry(it, struct pipe, link)->out);
    if (here->store) store_connect(here->store, c->to_id, NULL);
    cables_dial();
    loop_turn();
}

static void break_pipe(struct pipe *p) {
    if (p->broken) return;
    for (unsigned lost = sim_below(2) ? sim_below(8) : UINT32_MAX; lost && !list_empty(&p->frames);
         lost--)
        list_del(p->frames.prev);
    put(p, RESET, NULL, 0);
    p->broken = true;
}

void cables_break(unsigned from, unsigned to) {
    struct bus_conn *c = &conns[from][to];
    if (!c->up || c->broken) return;
    c->broken = true;
    list_each (it, &c->pipes) break_pipe(list_entry(it, struct pipe, link));
    world_after(from, SIM_SCHED, sim_delay_us(50, 300 * MS), on_down, c);
}

void cables_set(unsigned from, unsigned to, bool out) {
    struct bus_conn *c = &conns[from][to];
    c->out = out;
    list_each (it, &c->pipes) move_on(list_entry(it, struct pipe, link));
}

void cables_died(void) {
    for (unsigned m = 0; m < SIM_MACHINES; m++) {
        struct bus_conn *ours = &conns[sim.machine][m], *theirs = &conns[m][sim.machine];
        list_each_entry (struct pipe, p, &ours->pipes, link) {
            p->out.over = p->out.closed = true;
            break_pipe(p);
        }
        ours->up = ours->broken = ours->dialing = false;
        list_each_entry (struct pipe, p, &theirs->pipes, link) p->in.over = p->in.closed = true;
        cables_break(m, sim.machine);
    }
}
