// SPDX-License-Identifier: Apache-2.0
#include "leftovers.h"

#include "scheduler/state/data/locality.h"
#include "scheduler/state/rules.h"

/* If the only node is down, its agent is restarting and the containers still serve. */
bool leftovers_is_task_on_dead_node(const struct task *t) {
    const bool has_other_nodes = map_len(&t->service->app->state->nodes) > 1;
    if (t->unsaved) return t->forget && t->node && !t->node->up && has_other_nodes;
    return state_version_at_least(t->service, RULES_DEAD_NODES) && t->holds && rule_slot_free(t) &&
           has_other_nodes && !locality_is_pinned(t, NULL);
}

const struct node *leftovers_node_if_only_leftovers(const struct app *a) {
    const struct node *n = NULL;
    map_each_while (a->removing, const struct service, svc, &a->services) {
        list_each_entry (const struct task, t, &svc->tasks, service_link) {
            if (!leftovers_is_task_on_dead_node(t)) return NULL;
            if (!n || t->node->number < n->number) n = t->node; /* the same on every scheduler */
        }
    }
    return n;
}

bool leftovers_allow_delete(const struct app *a) {
    return a->removing &&
           (!a->n_tasks || (a->remove_volumes && leftovers_node_if_only_leftovers(a)));
}

const struct app *leftovers_visible_app(const struct state *s, const char *name) {
    const struct app *a = state_app(s, name);
    return a && leftovers_only(a) ? NULL : a;
}

void leftovers_clear_completions(struct app *a) {
    map_each_while (a->removing, struct service, svc, &a->services) {
        bool runs_again = state_version_at_least(svc, RULES_DEAD_NODES);
        list_each_entry (const struct task, t, &svc->tasks, service_link) {
            if (t->status.state == ORLOP__TASK_STATE__COMPLETE &&
                !leftovers_is_task_on_dead_node(t))
                runs_again = false;
        }
        if (runs_again) svc->n_facts = 0;
    }
}
