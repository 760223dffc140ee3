// SPDX-License-Identifier: Apache-2.0
/* The log entry of a preemption (preemption.h): marks the victims and claims their capacity. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "apply_internal.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/replica_rules.h"

static bool is_listed_victim(const Orlop__EntryTaskClaim *e, const struct task *t) {
    for (size_t i = 0; i < e->n_victims; i++)
        if (strcmp(e->victims[i], t->id) == 0) return true;
    return false;
}

/* Checks that all victims may be preempted, and that T fits on N without them. */
static int check_victims(const struct claimant *c, const struct task *t, const struct node *n,
                         const Orlop__EntryTaskClaim *e, struct err *why) {
    struct node then = rule_node_without_own_claim(n, t);
    size_t found = 0;
    list_each_entry (const struct task, o, &n->tasks, node_link) {
        bool taken = is_listed_victim(e, o) && preemption_may_take(c, o);
        found += taken;
        if (!taken && !preemption_is_leaving(c, o)) continue;
        then.cpu_reserved_millis -= rule_resource_reservation(o->def).cpu_millis;
        then.memory_reserved_bytes -= rule_resource_reservation(o->def).memory_bytes;
    }
    if (found != e->n_victims)
        return err_say(why, -ESTALE,
                       "some of the selected tasks on node %s cannot be preempted for task %s",
                       n->name, t->id);
    return rule_fits(&then, t->def, why);
}

static int may_claim(const struct task *t, const struct node *n, const Orlop__EntryTaskClaim *e,
                     struct err *why) {
    struct claimant c;
    if (!n || !n->up) return err_say(why, -EHOSTDOWN, "node %s is down or gone", e->node);
    if (e->n_victims > PREEMPTION_VICTIMS_MAX)
        return err_say(why, -EINVAL, "cannot preempt more than %d tasks for one task",
                       PREEMPTION_VICTIMS_MAX);
    if (!(rule_current(t) || replica_rules_of(t->service)->keeps_old_replica(t)) ||
        !rule_wants(t->service, t->slot))
        return err_say(why, -ECANCELED, "task %s is not wanted", t->id);
    int r = rule_check_node_constraints(n, t->service, t->def, 0, why);
    if (!r) r = preemption_claimant(t->service, &c);
    if (r) return r;
    r = c.priority
            ? check_victims(&c, t, n, e, why)
            : err_say(why, -ECANCELED,
                      "task %s cannot preempt other tasks: its service sets no priority", t->id);
    preemption_claimant_fini(&c);
    return r;
}

static int preempt_task(struct state *s, struct task *victim, const struct task *t) {
    char name[STATE_NAME_MAX], whom[STATE_NAME_MAX + 32] = "a container of a higher priority";
    char text[sizeof whom + 8];
    if (tenant_eq(&t->service->app->owner, &victim->service->app->owner))
        snprintf(whom, sizeof whom, "%s, which has priority %u", state_task_name(t, name),
                 preemption_priority_and_affinity(t->service)->priority);
    if (preemption__mark_victim(victim, whom) < 0) return -ENOMEM;
    snprintf(text, sizeof text, "for %s", whom);
    state__emit(s, CHANGE_TASK_PREEMPTED, victim->service->app, victim->service, victim, text);
    apply__drain_task(s, victim);
    return 0;
}

int apply__task_claim(struct state *s, const Orlop__EntryTaskClaim *e, struct err *why) {
    struct task *t = state_task(s, e->task);
    struct node *n = state_node(s, e->node);
    if (!t || t->node || !rule_lives(t))
        return err_say(why, -ECANCELED, "task %s is not pending", e->task);
    if (!*e->node) {
        preemption__drop_claim(t);
        return 0;
    }
    int r = may_claim(t, n, e, why);
    for (size_t i = 0; i < e->n_victims && !r; i++)
        r = preempt_task(s, state_task(s, e->victims[i]), t);
    return r < 0 ? r : preemption__claim(t, n);
}
