// SPDX-License-Identifier: Apache-2.0
#include "data_unsaved.h"

#include "data_inventory.h"
#include "data_policy.h"
#include "proto/base/str.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rules.h"

static bool can_be_saved(const struct task *t) {
    return state_version_at_least(t->service, RULES_TASK_DATA) && data_node_can_save(t->node) &&
           !t->service->oneoff;
}

/* Whether T's data need not be saved. A job's runs qualify, because they are kept only as its history. */
static bool is_temporary(const struct task *t) {
    const Orlop__App *app = t->spec->app;
    const Orlop__OneOff *oneoff = t->def->def->oneoff;
    return (oneoff && oneoff->run) || !t->node || rule_forgotten(t) || app->verification ||
           app->remove_ended || state_preview(t->service->app->state, t->service->app->name);
}

/* The UNSAVED_* parts of T that its service does not want in a snapshot. */
static unsigned data_kinds_opted_out(const struct task *t) {
    /* A later setting does not delete data that is already waiting for its snapshot. */
    const bool is_promised =
        data_is_left_behind(t) || (t->unsaved && state_version_at_least(t->service, RULES_CACHES));
    if (is_promised) return 0;
    if (data_policy_has_backups_off(t)) return UNSAVED_ALL;
    return data_policy_is_disposable(t) ? UNSAVED_ANONYMOUS : 0;
}

/* Autoscaling declares the replicas to be disposable. A user who lowers `max` may not know that. */
static bool is_scaled_in(const struct task *t) {
    const struct spec_service *wanted = rule_wanted(t->service);
    return wanted && wanted->def->autoscale && !t->forget && t->slot > rule_replicas(t->service) &&
           t->slot <= wanted->def->autoscale->max;
}

/* A restart passes the disk to the next task. If a swap has taken it, the capture finds nothing. */
static bool has_own_disk(const struct task *t) {
    if (!t->def->def->suspend_after_ms || t->disk_released || (!rule_started(t) && !*t->more->root))
        return false;
    for (const struct task *next = t->newer; next; next = next->newer)
        if (next->node && str_eq(task_root(next), task_root(t))) return false;
    return true;
}

static bool is_disk_replaced(const struct task *t) {
    return t->newer && !str_eq(task_root(t->newer), task_root(t)) && !data_in_vm_disk(t);
}

static unsigned data_kinds_to_keep(const struct task *t, bool removed) {
    unsigned parts = 0;
    removed |= t->forget;
    if (removed && t->status.anonymous && !t->status.anonymous_unchanged &&
        !t->anonymous_released && !t->more->orders.renew_volumes)
        parts |= UNSAVED_ANONYMOUS;
    if (has_own_disk(t) && (removed || is_disk_replaced(t))) parts |= UNSAVED_DISK;
    if (!parts || is_temporary(t) || is_scaled_in(t)) return 0;
    return parts & ~data_kinds_opted_out(t);
}

unsigned unsaved_data_kinds_of_task(const struct task *t, bool removed) {
    const unsigned parts = data_kinds_to_keep(t, removed);
    return parts && can_be_saved(t) ? parts : 0;
}

/* A task that has passed its anonymous volumes on is marked as such only from state version 9 on. */
bool unsaved_would_be_lost(const struct task *t) {
    return data_kinds_to_keep(t, true) && !can_be_saved(t) && (!t->newer || !t->newer->node);
}

int unsaved__update(struct state *s, struct task *t, bool removed) {
    const bool unsaved = unsaved_data_kinds_of_task(t, removed) != 0;
    /* If its replica is wanted again, it gets a new container, just as after T's deletion. */
    if (unsaved && removed) t->forget = t->renew = true;
    return unsaved__set(s, t, unsaved);
}

void unsaved__on_task_orphaned(struct task *t) {
    if (state_version_at_least(t->service, RULES_CACHES) && t->forget &&
        unsaved_data_kinds_of_task(t, true))
        t->superseded = true;
}

void unsaved__release(struct task *t, unsigned parts) {
    if (!state_version_at_least(t->service, RULES_TASK_DATA)) return;
    if (parts & UNSAVED_ANONYMOUS) t->anonymous_released = true;
    if (parts & UNSAVED_DISK) t->disk_released = true;
}

void unsaved__cancel_data_removal(struct service *svc) {
    list_each_entry (struct task, t, &svc->tasks, service_link)
        if (rule_lives(t)) t->anonymous_released = t->disk_released = false;
}

int unsaved__set(struct state *s, struct task *t, bool unsaved) {
    if (t->unsaved == unsaved) return 0;
    t->unsaved = unsaved;
    if (unsaved) return map_set(&s->unsaved_tasks, t->id, t);
    map_del(&s->unsaved_tasks, t->id);
    return 0;
}
