// SPDX-License-Identifier: Apache-2.0
/* Removal of an app while some of its nodes are down. Event loop only.
 * A leftover is a task on a node that is down: a stateless one that was told to stop, or an unsaved one. Removal does
 * not wait for it. The node may only be partitioned, so the task and its app keep their rows and addresses until the
 * node returns or is removed. Clients see the app as removed, and can deploy it again. */
#ifndef ORLOP_SCHEDULER_STATE_LEFTOVERS_H
#define ORLOP_SCHEDULER_STATE_LEFTOVERS_H

#include "scheduler/state/state.h"

bool leftovers_is_task_on_dead_node(const struct task *t);
/* T is a leftover replica, which `rm` removes without waiting for its end. */
static inline bool leftovers_may_forget(const struct task *t) {
    return !t->service->oneoff && leftovers_is_task_on_dead_node(t);
}
/* A is being removed and has only leftovers: the node of one of them. Otherwise NULL. */
const struct node *leftovers_node_if_only_leftovers(const struct app *a);
/* An AppDelete entry has work to do: A has no tasks, or it has only leftovers and its volumes are still to be deleted. */
bool leftovers_allow_delete(const struct app *a);
/* The removal of A is complete, apart from leftovers. */
static inline bool leftovers_only(const struct app *a) {
    return !a->remove_volumes && leftovers_node_if_only_leftovers(a);
}
/* state_app as clients see it: NULL if only leftovers remain. */
const struct app *leftovers_visible_app(const struct state *s, const char *name);
/* For apply, before A gets a revision: one-shot services that its removal has deleted must complete again. */
void leftovers_clear_completions(struct app *a);

#endif
