// SPDX-License-Identifier: Apache-2.0
/* What a store uses of libuv (a timer, an idle and a check handle), its thread, and its machine's clock. */
#include <string.h>
#include <time.h>

#include "proto/base/mem.h"
#include "runtime/linux/work_thread.h"
#include "world.h"

static struct loop {
    uv_idle_t *idle;   /* NULL: not active */
    uv_check_t *check; /* likewise */
    struct sim_event *tick;
    bool turn_is_due;
    int64_t slow_us;            /* of the thread's next job */
    uint32_t job_us;            /* of any, at most */
    int64_t clock_us, since_us; /* what the clock showed, and when */
    unsigned percent;
} loops[SIM_MACHINES];
#define this_loop (&loops[sim.machine])

void loop_reset(void) {
    for (unsigned m = 0; m < SIM_MACHINES; m++)
        loops[m] = (struct loop){.clock_us = (int64_t) sim_below(100000) * MS,
                                 .percent = 100,
                                 .job_us = sim_below(6) ? 30 * MS : 400 * MS};
}

void loop_died(void) {
    struct loop *l = this_loop;
    l->idle = NULL;
    l->check = NULL;
    l->tick = NULL;
    l->turn_is_due = false;
}

/* --- the clock ------------------------------------------------------------------------------- */

static int64_t clock_now_us(void) {
    const struct loop *l = this_loop;
    return l->clock_us + (sim.now_us - l->since_us) * l->percent / 100;
}

void clock_jump(int64_t us) {
    this_loop->clock_us += us;
}

void clock_drift(unsigned percent) {
    this_loop->clock_us = clock_now_us();
    this_loop->since_us = sim.now_us;
    this_loop->percent = percent;
}

WRAP(int, clock_gettime, clockid_t, struct timespec *ts) {
    int64_t us = clock_now_us();
    *ts = (struct timespec){.tv_sec = us / SECOND, .tv_nsec = us % SECOND * 1000};
    return 0;
}

uint64_t uv_now(const uv_loop_t *) {
    return (uint64_t) clock_now_us() / MS;
}

/* --- turns ----------------------------------------------------------------------------------- */

static void next_turn(void *arg);

static void turn_soon(int64_t us) {
    if (!this_loop->turn_is_due) sim_after_us(SIM_SCHED, us, next_turn, NULL);
    this_loop->turn_is_due = true;
}

static void next_turn(void *) {
    struct loop *l = this_loop;
    l->turn_is_due = false;
    if (l->idle) l->idle->idle_cb(l->idle);
    if (l->check) l->check->check_cb(l->check);
    if (l->idle) turn_soon(10);
}

/* Now and then several events fall into one turn. */
void loop_turn(void) {
    struct loop *l = this_loop;
    if (sim_chance(50))
        turn_soon(500);
    else if (l->check)
        l->check->check_cb(l->check);
}

int uv_idle_init(uv_loop_t *, uv_idle_t *h) {
    h->type = UV_IDLE;
    return 0;
}

int uv_idle_start(uv_idle_t *h, uv_idle_cb cb) {
    if (this_loop->idle) return 0; /* as libuv: it keeps the callback that it has */
    h->idle_cb = cb;
    this_loop->idle = h;
    turn_soon(10);
    return 0;
}

int uv_idle_stop(uv_idle_t *) {
    this_loop->idle = NULL;
    return 0;
}

int uv_check_init(uv_loop_t *, uv_check_t *h) {
    h->type = UV_CHECK;
    return 0;
}

int uv_check_start(uv_check_t *h, uv_check_cb cb) {
    h->check_cb = cb;
    this_loop->check = h;
    return 0;
}

void uv_unref(uv_handle_t *) {
}

int uv_timer_init(uv_loop_t *, uv_timer_t *t) {
    t->type = UV_TIMER;
    return 0;
}

static void tick(void *arg) {
    uv_timer_t *t = arg;
    this_loop->tick = sim_after_us(SIM_SCHED, (int64_t) t->repeat * MS + sim_below(MS), tick, t);
    t->timer_cb(t);
    loop_turn();
}

int uv_timer_start(uv_timer_t *t, uv_timer_cb cb, uint64_t timeout, uint64_t repeat) {
    sim_cancel(this_loop->tick);
    t->timer_cb = cb;
    t->repeat = repeat;
    this_loop->tick = sim_after_us(SIM_SCHED, (int64_t) timeout * MS, tick, t);
    return 0;
}

static void closed(void *arg) {
    uv_handle_t *h = arg;
    h->close_cb(h);
}

void uv_close(uv_handle_t *h, uv_close_cb cb) {
    struct loop *l = this_loop;
    if (h->type == UV_IDLE) l->idle = NULL;
    if (h->type == UV_CHECK) l->check = NULL;
    if (h->type == UV_TIMER) {
        sim_cancel(l->tick);
        l->tick = NULL;
    }
    h->close_cb = cb;
    sim_after_us(SIM_SCHED, 0, closed, h);
}

/* --- the log's thread ------------------------------------------------------------------------ */

struct work_thread {
    work_thread_cb run, after;
    void *ctx;
};

int work_thread_new(uv_loop_t *, work_thread_cb run, work_thread_cb after, void *ctx,
                    struct work_thread **ret) {
    *ret = mem_zalloc(sizeof **ret);
    **ret = (struct work_thread){run, after, ctx};
    return 0;
}

static void lane_done(void *arg) {
    struct work_thread *l = arg;
    l->after(l->ctx);
    loop_turn();
}

static void lane_run(void *arg) {
    struct work_thread *l = arg;
    l->run(l->ctx);
    sim_after_us(SIM_SCHED, sim_delay_us(20, 5 * MS), lane_done, l);
}

void work_thread_run(struct work_thread *l) {
    int64_t us = sim_chance(10) ? sim_below(SECOND) : sim_delay_us(100, this_loop->job_us);
    sim_after_us(SIM_SCHED, us + this_loop->slow_us, lane_run, l);
    this_loop->slow_us = 0;
}

void work_thread_close(struct work_thread *l) {
    mem_free(l);
}

void loop_slow_disk(int64_t us) {
    this_loop->slow_us = us;
}
