// SPDX-License-Identifier: Apache-2.0
/* At a node shutdown, a service stops after the tasks that depend on it. Each service counts those, so that a task need not
 * search for them. The counts are maintained only during a shutdown. */
#include "agent/reconcile/internal.h"

static bool is_live(int state) {
    return state >= TASK_PREPARING && state <= TASK_CLOSING;
}

static void add_to_dependencies(struct rec *r, const struct task *t, int change) {
    const Orlop__Service *s = t->st ? t->st->spec->spec : NULL;
    for (size_t i = 0; s && i < s->n_depends_on; i++) {
        struct rec_service *needed = map_get(&t->app->services, s->depends_on[i]->service);
        if (!needed || needed == t->service) continue;
        needed->live_dependants += change;
        if (needed->live_dependants == 0) rec__wake_queue(r, &needed->stop_waiters);
    }
}

void rec__recount_dependants(struct rec *r) {
    void *value;
    for (size_t i = 0; map_next(&r->tasks, &i, NULL, &value);)
        ((struct task *) value)->service->live_dependants = 0;

    map_each (const struct task, t, &r->tasks)
        if (is_live(t->state)) add_to_dependencies(r, t, 1);
}

void rec__update_dependants(struct rec *r, const struct task *t, int previous_state) {
    if (is_live(t->state) != is_live(previous_state))
        add_to_dependencies(r, t, is_live(t->state) ? 1 : -1);
}

bool rec__waits_for_dependants(struct task *t) {
    if (t->service->live_dependants <= 0) return false;
    rec__wait_in(t, &t->service->stop_waiters);
    return true;
}
