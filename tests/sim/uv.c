// SPDX-License-Identifier: Apache-2.0
/* The part of libuv that scheduler and agent use, on simulated time. A handle's own fields keep
 * what is pending; work of the pool runs in one piece at a moment of its own. */
#include <string.h>
#include <uv.h>

#include "agent/core/work_queue.h"
#include "poll.h"
#include "proto/base/mem.h"
#include "runtime/linux/work_thread.h"
#include "sim.h"

/* --- timers ---------------------------------------------------------------------------------- */

enum { EVENT = 0 }; /* u.reserved[]: the pending event; NULL = not active */

int uv_timer_init(uv_loop_t *loop, uv_timer_t *t) {
    t->loop = loop;
    t->type = UV_TIMER;
    t->u.reserved[EVENT] = NULL;
    return 0;
}

static void arm(uv_timer_t *t, uint64_t ms);

static void fire(void *arg) {
    uv_timer_t *t = arg;
    t->u.reserved[EVENT] = NULL;
    if (t->repeat) arm(t, t->repeat);
    t->timer_cb(t);
}

static void arm(uv_timer_t *t, uint64_t ms) {
    int64_t late = sim.chaos ? sim_below(400) : 0; /* a timer is late, never early */
    t->u.reserved[EVENT] = sim_after_us(sim.who, (int64_t) ms * 1000 + late, fire, t);
}

int uv_timer_stop(uv_timer_t *t) {
    sim_cancel(t->u.reserved[EVENT]);
    t->u.reserved[EVENT] = NULL;
    return 0;
}

int uv_timer_start(uv_timer_t *t, uv_timer_cb cb, uint64_t timeout, uint64_t repeat) {
    uv_timer_stop(t);
    t->timer_cb = cb;
    t->repeat = repeat;
    arm(t, timeout);
    return 0;
}

/* --- the next turn --------------------------------------------------------------------------- */

int uv_idle_init(uv_loop_t *loop, uv_idle_t *h) {
    h->loop = loop;
    h->type = UV_IDLE;
    h->u.reserved[EVENT] = NULL;
    return 0;
}

/* Once: the product's callback stops it. */
static void take_turn(void *arg) {
    uv_idle_t *h = arg;
    h->u.reserved[EVENT] = NULL;
    h->idle_cb(h);
}

int uv_idle_stop(uv_idle_t *h) {
    sim_cancel(h->u.reserved[EVENT]);
    h->u.reserved[EVENT] = NULL;
    return 0;
}

int uv_idle_start(uv_idle_t *h, uv_idle_cb cb) {
    if (h->u.reserved[EVENT]) return 0;
    h->idle_cb = cb;
    h->u.reserved[EVENT] = sim_after_us(sim.who, sim.chaos ? sim_below(400) : 0, take_turn, h);
    return 0;
}

/* --- the keeper's socket --------------------------------------------------------------------- */

int uv_poll_init(uv_loop_t *loop, uv_poll_t *p, int fd) {
    p->loop = loop;
    p->type = UV_POLL;
    p->poll_cb = NULL;
    sim_poll_attach(fd, p);
    return 0;
}

int uv_poll_start(uv_poll_t *p, int events, uv_poll_cb cb) {
    (void) events; /* the simulated socket always takes more */
    p->poll_cb = cb;
    return 0;
}

int uv_poll_stop(uv_poll_t *p) {
    p->poll_cb = NULL;
    return 0;
}

/* --- handles and jobs ------------------------------------------------------------------------ */

int uv_is_active(const uv_handle_t *h) {
    return h->u.reserved[EVENT] != NULL;
}

static void closed(void *arg) {
    uv_handle_t *h = arg;
    if (h->close_cb) h->close_cb(h);
}

void uv_close(uv_handle_t *h, uv_close_cb cb) {
    h->close_cb = cb;
    if (h->type == UV_TIMER) uv_timer_stop((uv_timer_t *) h);
    if (h->type == UV_IDLE) uv_idle_stop((uv_idle_t *) h);
    if (h->type == UV_POLL) sim_poll_detach((uv_poll_t *) h);
    sim_after_us(sim.who, 0, closed, h);
}

void uv_unref(uv_handle_t *h) {
    (void) h;
}

void uv_update_time(uv_loop_t *loop) {
    (void) loop;
}

/* The pool, as small as the real one. */
enum { POOL_THREADS = WORKQ_ALL };
static struct pool {
    uint64_t life;             /* of its process */
    unsigned busy;             /* some for ever, by jobs that never end */
    struct job *first, **last; /* that wait for a thread */
} pools[array_len(sim.processes)];

struct job {
    struct pool_job *work;
    struct job *next;
};

void sim_uv_reset(void) {
    memset(pools, 0, sizeof pools); /* an earlier run's jobs are gone with its heap */
}

static struct pool *pool_here(void) {
    const struct sim_process *here = SIM_PROCESS(sim.who);
    struct pool *p = &pools[here - sim.processes];
    if (p->life != here->life)
        *p = (struct pool){.life = here->life,
                           .busy = sim_chance(200) ? sim_below(POOL_THREADS) : 0,
                           .last = &p->first};
    return p;
}

static void pool_go_on(struct pool *p);

static void job_done(void *arg) {
    struct pool_job *w = arg;
    w->done(w);
}

static void job_run(void *arg) {
    struct pool_job *w = arg;
    struct pool *p = pool_here();
    w->run(w);
    p->busy--;
    bool late = sim_chance(20); /* so that its task may be gone by then */
    sim_after_us(sim.who, sim_delay_us(50, late ? 60000000 : 20000), job_done, w);
    pool_go_on(p);
}

static void pool_go_on(struct pool *p) {
    while (p->first && p->busy < POOL_THREADS) {
        struct job *j = p->first;
        p->first = j->next;
        if (!p->first) p->last = &p->first;
        p->busy++;
        sim_after_us(sim.who, sim_delay_us(100, 300000), job_run, j->work);
        mem_free(j);
    }
}

void job_pool_submit(uv_loop_t *loop, struct pool_job *w, pool_job_fn *run, pool_job_fn *done) {
    struct pool *p = pool_here();
    struct job *j = mem_zalloc(sizeof *j);
    (void) loop;
    w->run = run;
    w->done = done;
    j->work = w;
    *p->last = j;
    p->last = &j->next;
    pool_go_on(p);
}

/* --- a thread of its own ----------------------------------------------------------------------- */

struct work_thread {
    work_thread_cb run, after;
    void *ctx;
};

int work_thread_new(uv_loop_t *loop, work_thread_cb run, work_thread_cb after, void *ctx,
                    struct work_thread **ret) {
    (void) loop;
    *ret = mem_zalloc(sizeof **ret);
    **ret = (struct work_thread){run, after, ctx};
    return 0;
}

static void lane_done(void *arg) {
    struct work_thread *l = arg;
    l->after(l->ctx);
}

static void lane_run(void *arg) {
    struct work_thread *l = arg;
    l->run(l->ctx);
    sim_after_us(sim.who, sim_delay_us(50, 20000), lane_done, l);
}

void work_thread_run(struct work_thread *l) {
    sim_after_us(sim.who, sim_delay_us(100, 300000), lane_run, l);
}

void work_thread_close(struct work_thread *l) {
    mem_free(l);
}
