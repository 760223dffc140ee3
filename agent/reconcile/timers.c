// SPDX-License-Identifier: Apache-2.0
/* Each task has at most one timer: the earliest time at which one of its conditions changes. The timers form a binary
 * min-heap. Positions count from 1, so the children of position P are 2P and 2P + 1. */
#include "agent/reconcile/internal.h"

static int64_t earlier(int64_t a, int64_t b) {
    return a < b ? a : b;
}

/* Once a time has passed, something else holds the task back. */
static int64_t if_ahead(int64_t at_ms, int64_t now_ms) {
    return at_ms > now_ms ? at_ms : INT64_MAX;
}

static int64_t task_wake_ms(const struct rec *r, const struct task *t) {
    const int64_t now_ms = r->now_ms;
    const struct attempt *a = &t->run;
    int64_t w = earlier(t->deadline_ms, if_ahead(r->hurry_ms, now_ms));
    if (t->state == TASK_DRAINING) w = earlier(w, a->drain_check_ms);
    if (a->freezing && !a->paused) w = earlier(w, a->freeze_check_ms);
    if (t->dirty) w = earlier(w, if_ahead(a->clean_after_ms, now_ms));
    if (t->state == TASK_WAITING) w = earlier(w, if_ahead(a->not_before_ms, now_ms));
    if (t->state == TASK_WAITING) w = earlier(w, if_ahead(a->turn_ms, now_ms));
    if (t->state == TASK_WAITING) w = earlier(w, if_ahead(a->deps_deadline_ms, now_ms));
    if (t->state == TASK_RUNNING) w = earlier(w, if_ahead(a->describe_after_ms, now_ms));
    if (t->state == TASK_RUNNING) w = earlier(w, if_ahead(rec__fence_ms(r, t), now_ms));
    return w;
}

/* ---- the heap ---- */

static struct task *task_at(const struct rec *r, size_t position) {
    return r->timers.v[position - 1];
}

static void place(struct rec *r, struct task *t, size_t position) {
    r->timers.v[position - 1] = t;
    t->wakeup.timer_position = position;
}

/* Timers with the same time expire in the order in which their tasks were added. */
static bool expires_before(const struct task *a, const struct task *b) {
    if (a->wakeup.timer_ms != b->wakeup.timer_ms) return a->wakeup.timer_ms < b->wakeup.timer_ms;
    return a->wakeup.serial < b->wakeup.serial;
}

/* Puts T into the heap, whose position HOLE is vacant. */
static void fill_hole(struct rec *r, size_t hole, struct task *t) {
    for (; hole > 1 && expires_before(t, task_at(r, hole / 2)); hole /= 2)
        place(r, task_at(r, hole / 2), hole);

    while (2 * hole <= r->timers.n) {
        size_t child = 2 * hole;
        if (child < r->timers.n && expires_before(task_at(r, child + 1), task_at(r, child)))
            child++;
        if (!expires_before(task_at(r, child), t)) break;
        place(r, task_at(r, child), hole);
        hole = child;
    }
    place(r, t, hole);
}

void rec__stop_timer(struct rec *r, struct task *t) {
    if (!t->wakeup.timer_position) return;
    struct task *last = r->timers.v[--r->timers.n];
    if (last != t) fill_hole(r, t->wakeup.timer_position, last);
    t->wakeup.timer_position = 0;
}

void rec__set_timer(struct rec *r, struct task *t) {
    rec__stop_timer(r, t);
    t->wakeup.timer_ms = task_wake_ms(r, t);
    if (t->wakeup.timer_ms == INT64_MAX) return;

    ensure(r->timers.n < r->timers.cap);
    fill_hole(r, ++r->timers.n, t);
}

int64_t rec_next_ms(const struct rec *r) {
    return r->timers.n ? task_at(r, 1)->wakeup.timer_ms : INT64_MAX;
}

struct task *rec__take_expired_timer(struct rec *r) {
    if (!r->timers.n || rec_next_ms(r) > r->now_ms) return NULL;
    struct task *t = task_at(r, 1);
    rec__stop_timer(r, t);
    return t;
}
