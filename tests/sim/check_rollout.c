// SPDX-License-Identifier: Apache-2.0
/* I35: a revision that has not passed its gates never serves. The checks use the history of the
 * log and do not ask the planner's gate. */
#include "scheduler/core/sched.h" /* before check.h */

#include "check.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

enum { WATCH_MS = 10000 };

static bool definition_was_assigned(const struct task *t) {
    map_each (const struct check_task, o, &check.tasks) {
        if (o->service_id == t->service->id && o->assigned_idx && !str_eq(o->id, t->id) &&
            str_eq(o->hash, t->def->hash))
            return true;
    }
    return false;
}

/* DEPENDENCY has completed as SPEC defines it. */
static bool has_completed(const struct service *dependency, const struct spec *spec) {
    const struct spec_service *def = spec_find(spec, dependency->name);
    map_each_while (def, const struct check_task, o, &check.tasks) {
        if (o->service_id == dependency->id && o->state == ORLOP__TASK_STATE__COMPLETE &&
            str_eq(o->hash, def->hash))
            return true;
    }
    return false;
}

/* A revert has moved the migration of P to another network after the same image had completed. */
static bool completed_before_revert(const struct service *dependency, const struct spec *p) {
    const struct app *a = dependency->app;
    const struct spec_service *def = spec_find(p, dependency->name);
    for (size_t i = 0; def && i < a->n_history; i++) {
        const struct spec *next = i ? a->history[i - 1] : a->spec;
        const struct spec_service *was = spec_find(a->history[i], dependency->name);
        if (next->cause == SPEC_REVERT && next->revision <= p->revision && was &&
            str_eq(was->def->image, def->def->image) && has_completed(dependency, a->history[i]))
            return true;
    }
    return false;
}

static bool has_image_of(const struct spec *p, const struct task *t) {
    const struct spec_service *def = spec_find(p, t->service->name);
    return def && str_eq(def->def->image, t->def->def->image);
}

/* A later revision may have corrected the dependency and left T's service unchanged. */
static bool has_completed_since(const struct service *dependency, const struct task *t) {
    const struct app *a = dependency->app;
    for (size_t i = 0; i < a->n_history; i++)
        if (a->history[i]->revision >= t->spec->revision && has_image_of(a->history[i], t) &&
            has_completed(dependency, a->history[i]))
            return true;
    return (has_image_of(a->spec, t) && has_completed(dependency, a->spec)) ||
           completed_before_revert(dependency, t->spec);
}

void check_rollout_assigned(const struct task *t) {
    const Orlop__Service *def = t->def->def;
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->depends_on[i];
        const struct service *d = map_get(&t->service->app->services, dep->service);
        if (dep->condition != ORLOP__DEPENDENCY__CONDITION__COMPLETED || !d ||
            check_service(d->id)->idle || definition_was_assigned(t) || has_completed_since(d, t))
            continue;
        sim_violated("I35", "task %s of revision %llu starts before %s has completed", t->id,
                     (unsigned long long) t->spec->revision, d->name);
    }
}

void check_rollout_draining(const struct task *t) {
    const struct service *svc = t->service;
    if (!update_is_advancing(svc) || rule_wanted(svc)->def->update || rule_active(svc) < 2 ||
        !t->newer || !spec_is_alike(t->def, spec_find(svc->update.good, svc->name)))
        return;
    const struct task *successor = state_newest(svc, t->slot);
    if (!rule_ready(successor) || spec_is_alike(successor->def, t->def)) return;
    list_each_entry (const struct task, o, &svc->tasks, service_link)
        if (rule_current(o) && rule_ready(o) && check_truth.now_ms >= o->ready_ms + WATCH_MS)
            return;
    sim_violated("I35", "task %s is replaced by a revision that has not run for %d s", t->id,
                 WATCH_MS / 1000);
}
