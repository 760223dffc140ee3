// SPDX-License-Identifier: Apache-2.0
/* Decides which tasks a step advances. A task is due
 * - after an event of its own, or of the whole node. A new assignment or view skips the tasks that are at rest;
 * - when its timer expires (timers.c);
 * - when a wait queue that it is in is woken.
 *
 * A condition that depends on another task must put the waiting task into a queue:
 *
 *   queue                  woken when                                used to wait for
 *   task.waiters           that task has an event or changes state   an address, volume or root; a namespace owner's exit
 *   service.waiters        the same, for a task that has started     depends_on; a namespace owner's start
 *   service.stop_waiters   its last dependant has stopped            the shutdown order
 *   rec.slot_waiters       a task leaves PREPARING or STARTING       REC_PREPARES, REC_STARTS
 *
 * A task leaves its queues before it is advanced, and joins them again if it still has to wait. So a needless wakeup is
 * harmless.
 *
 * Only a wakeup or a new assignment ends the rest of a task. Both put it into rec.unsettled, so an update of the node searches
 * only that list. */
#include "agent/reconcile/internal.h"

void rec__wait_in(struct task *t, struct list *queue) {
    ensure(t->wakeup.n_waits < array_len(t->wakeup.waits));
    struct task_wait *wait = &t->wakeup.waits[t->wakeup.n_waits++];
    wait->task = t;
    list_add_tail(queue, &wait->link);
}

/* A service without tasks on this node can change only with the assignment, which wakes all tasks that wait. */
void rec__wait_for_service(struct task *t, const char *name) {
    struct rec_service *service = map_get(&t->app->services, name);
    if (service) rec__wait_in(t, &service->waiters);
}

static void leave_queues(struct task *t) {
    while (t->wakeup.n_waits) list_del(&t->wakeup.waits[--t->wakeup.n_waits].link);
}

void rec__mark_unsettled(struct rec *r, struct task *t) {
    if (list_empty(&t->wakeup.unsettled)) list_add_tail(&r->unsettled, &t->wakeup.unsettled);
}

void rec__wake_task(struct rec *r, struct task *t) {
    rec__mark_unsettled(r, t);
    leave_queues(t);
    if (list_empty(&t->wakeup.due)) list_add_tail(&r->due, &t->wakeup.due);
}

void rec__wake_queue(struct rec *r, struct list *queue) {
    while (!list_empty(queue))
        rec__wake_task(r, list_entry(queue->next, struct task_wait, link)->task);
}

void rec__wake_waiters(struct rec *r, struct task *t, int previous_state) {
    rec__wake_queue(r, &t->wakeup.waiters);

    bool has_started = previous_state >= TASK_RUNNING || t->state >= TASK_RUNNING;
    if (has_started) rec__wake_queue(r, &t->service->waiters);

    bool had_slot = previous_state == TASK_PREPARING || previous_state == TASK_STARTING;
    if (had_slot && t->state != previous_state) rec__wake_queue(r, &r->slot_waiters);
}

void rec__cancel_wakeups(struct rec *r, struct task *t) {
    rec__wake_queue(r, &t->wakeup.waiters);
    leave_queues(t);
    list_del(&t->wakeup.due);
    list_del(&t->wakeup.unsettled);
    rec__stop_timer(r, t);
}

/* One task may release what another waits for. States only move forward, so this ends. */
void rec__advance_due_tasks(struct rec *r) {
    for (struct task *t; (t = rec__take_expired_timer(r));) rec__wake_task(r, t);

    while (!list_empty(&r->due)) {
        struct task *t = list_entry(r->due.next, struct task, wakeup.due);
        list_del(&t->wakeup.due);
        do leave_queues(t);
        while (rec__advance(r, t));
        rec__set_timer(r, t);
    }
}
