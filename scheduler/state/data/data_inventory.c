// SPDX-License-Identifier: Apache-2.0
#include "data_inventory.h"

#include <errno.h>
#include <stdio.h>

#include "data_policy.h"
#include "data_records.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "scheduler/state/rules.h"

/* --- the data of a task ---------------------------------------------------------------------- */

/* T's files exist, and no `rm`, `scale` or `down` has asked to delete them. */
static bool keeps_files(const struct task *t) {
    return state_version_at_least(t->service, RULES_TASK_DATA) && t->node && !rule_forgotten(t) &&
           !t->forget && t->slot <= rule_replicas(t->service);
}

bool data_node_can_save(const struct node *n) {
    return n->inventory->rules >= RULES_TASK_DATA;
}

bool data_is_left_behind(const struct task *t) {
    return t->superseded && t->forget && state_version_at_least(t->service, RULES_CACHES);
}

bool data_can_be_left_behind(const struct task *t) {
    const bool is_lost = !t->node->up && !t->node->returning_idx;
    return is_lost && data_node_can_save(t->node) &&
           state_version_at_least(t->service, RULES_CACHES);
}

bool data_outlives_task(const struct task *t) {
    return (t->unsaved && t->forget) || data_is_left_behind(t);
}

bool data_in_anonymous_volumes(const struct task *t) {
    return t->status.anonymous && !t->status.anonymous_unchanged && !t->anonymous_released &&
           !t->more->orders.renew_volumes && keeps_files(t) && !data_policy_is_disposable(t);
}

static int64_t used_until_ms(const struct task *t) {
    return rule_lives(t) ? INT64_MAX : rule_final(t) ? t->ended_ms : INT64_MAX - 1;
}

/* A restart keeps a container's root; an update or a recreation starts from the image. */
static bool rootfs_survives_under_def(const struct task *t, const struct spec_service *def) {
    return def && t->generation >= t->service->fresh_from && spec_is_alike(def, t->def);
}

/* The disk is data even while the VM is awake. Otherwise one packet would let a pending drain discard it. */
bool data_in_vm_disk(const struct task *t) {
    if (!microvm_disk_is_data(t->def->def) || !rule_started(t) || !keeps_files(t)) return false;
    if (t->superseded) return !t->anonymous_released;
    if (rule_lives(t)) return true;
    for (const struct task *next = t->newer; next; next = next->newer)
        if (next->more->orders.swap ||
            (rule_started(next) && used_until_ms(next) >= used_until_ms(t)))
            return false;
    return rootfs_survives_under_def(t, rule_wanted(t->service));
}

bool data_update_replaces_vm_disk(const struct task *t) {
    return microvm_disk_is_data(t->def->def) && rule_started(t) && keeps_files(t) &&
           !t->superseded && !rootfs_survives_under_def(t, rule_wanted(t->service));
}

bool data_in_task(const struct task *t) {
    return data_in_anonymous_volumes(t) || data_in_vm_disk(t);
}

/* --- placement ------------------------------------------------------------------------------- */

/* The task with the replica's current anonymous volumes. After a cancelled replacement it is not the newest. */
static const struct task *anonymous_volumes_holder(const struct service *svc, uint32_t slot) {
    const struct task *holder = NULL;
    for (const struct task *t = state_newest(svc, slot); t; t = t->older)
        if (t->status.anonymous && !t->superseded && !data_outlives_task(t) &&
            (!holder || rule_lives(t) || used_until_ms(t) > used_until_ms(holder)))
            holder = t;
    return holder;
}

bool data_has_diverged(const struct task *t) {
    if (t->superseded) return data_in_task(t);
    if (!rule_final(t) || !data_in_anonymous_volumes(t) || rule_is_oneshot(t->service))
        return false;
    const struct task *holder = anonymous_volumes_holder(t->service, t->slot);
    return holder && holder->node != t->node;
}

bool data_may_be_in_tasks(const struct service *svc, const struct spec_service *def) {
    return svc->had_anonymous || microvm_disk_is_data(def->def);
}

/* The task whose anonymous volumes a container of DEF in SLOT needs, or NULL. A one-shot service can run again anywhere. */
static const struct task *pinning_holder(const struct service *svc, const struct spec_service *def,
                                         uint32_t slot) {
    const struct task *t = anonymous_volumes_holder(svc, slot);
    if (!t || !data_in_anonymous_volumes(t) || spec_is_global(def) || rule_is_oneshot(svc))
        return NULL;

    const bool is_lost_cache = data_can_be_left_behind(t) && data_policy_is_cache(t);
    return is_lost_cache ? NULL : t;
}

/* The node whose tasks have data that a container of DEF in SLOT uses. */
static const struct node *task_data_node(const struct service *svc, const struct spec_service *def,
                                         uint32_t slot, char what[static LOCALITY_TEXT_MAX]) {
    if (!data_may_be_in_tasks(svc, def)) return NULL;
    const struct task *t = pinning_holder(svc, def, slot);
    if (t) {
        snprintf(what, LOCALITY_TEXT_MAX, "its anonymous volume");
        return t->node;
    }
    if (!microvm_disk_is_data(def->def) || spec_is_global(def)) return NULL;
    for (t = state_newest(svc, slot); t; t = t->older) {
        if (t->superseded || !data_in_vm_disk(t) || !rootfs_survives_under_def(t, def)) continue;
        snprintf(what, LOCALITY_TEXT_MAX, "its micro-VM's disk");
        return t->node;
    }
    return NULL;
}

bool data_pins_task(const struct task *t, char *what) {
    char text[LOCALITY_TEXT_MAX];
    if (!what) what = text;
    return locality_is_pinned(t, what) ||
           (t->node && task_data_node(t->service, t->def, t->slot, what) == t->node);
}

const struct node *data_required_node(const struct state *s, const struct service *svc,
                                      const struct spec *spec, const struct spec_service *def,
                                      uint32_t slot, char what[static LOCALITY_TEXT_MAX]) {
    const struct node *n = locality_required_node(s, svc, spec, def, slot, what);
    return n ? n : task_data_node(svc, def, slot, what);
}

const struct task *data_pinned_only_by_anonymous_volumes(const struct service *svc, uint32_t slot) {
    const struct spec_service *def = rule_wanted(svc);
    if (!def || !data_may_be_in_tasks(svc, def) || microvm_disk_is_data(def->def)) return NULL;

    const struct task *t = pinning_holder(svc, def, slot);
    return t && !locality_is_pinned(t, NULL) ? t : NULL;
}

/* --- swaps ----------------------------------------------------------------------------------- */

/* The newest task of the replica whose anonymous volumes F replaces, or NULL. */
static struct task *task_of_replaced_volumes(const struct state *s, const Orlop__Swap *w,
                                             const Orlop__SwapFill *f) {
    if (f->place->kind != ORLOP__SNAP_PLACE__KIND__ANONYMOUS) return NULL;
    const struct service *svc = state_service(s, w->app, f->place->service);
    return svc ? state_newest(svc, f->place->slot) : NULL;
}

int data_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why) {
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        for (const struct task *t = f->was_here ? NULL : task_of_replaced_volumes(s, w, f); t;
             t = t->older)
            if (data_in_anonymous_volumes(t) && str_eq(t->node->name, f->node))
                return err_say(
                    why, -EBUSY,
                    "this would overwrite older anonymous volumes of %.40s on node %.40s; see "
                    "`orlop status`, and delete them with `orlop data rm %s`",
                    t->service->name, f->node, t->id);
    }
    return data_records_check_swap(s, w, why);
}

static bool swap_writes_to_node(const Orlop__Swap *w, const struct node *n) {
    for (size_t i = 0; n && i < w->n_fills; i++)
        if (str_eq(w->fills[i]->node, n->name)) return true;
    return false;
}

/* The restore W does not write to a node that is down, so that node keeps the old data. */
static void supersede_data_on_down_nodes(const struct state *s, const Orlop__Swap *w,
                                         const Orlop__SnapPlace *place) {
    const struct service *svc = state_service(s, w->app, place->service);
    for (struct task *t = svc ? state_newest(svc, place->slot) : NULL; t; t = t->older)
        if (t->node && !t->node->up && !swap_writes_to_node(w, t->node) &&
            (place->kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS ? data_in_anonymous_volumes(t)
                                                               : data_in_vm_disk(t)))
            t->superseded = true;
}

int data__on_swap_applied(struct state *s, const Orlop__Swap *w) {
    if (s->rules < RULES_TASK_DATA) return 0;
    for (size_t i = 0; !w->back && i < w->n_fills; i++)
        supersede_data_on_down_nodes(s, w, w->fills[i]->place);
    for (size_t i = 0; i < w->n_fills; i++) {
        struct task *t = task_of_replaced_volumes(s, w, w->fills[i]);
        const struct task *holder = t ? anonymous_volumes_holder(t->service, t->slot) : NULL;
        for (; t; t = t->older)
            if (w->back ? t->more->orders.swap == w->id
                        : t == holder && swap_writes_to_node(w, t->node))
                t->anonymous_released = true;
    }
    return data_records_on_swap_applied(s, w);
}

/* --- reports --------------------------------------------------------------------------------- */

/* The agent gives a task the anonymous volumes of its predecessors on the same node. */
static void release_predecessor_volumes(const struct task *t) {
    for (struct task *old = t->older; old; old = old->older)
        if (old->status.anonymous && old->node == t->node && rule_final(old) &&
            !data_outlives_task(old))
            old->anonymous_released = true;
}

/* If no start was reported, it is unknown whether T has anonymous volumes. */
static bool may_have_written_data(const struct task *t) {
    if (!keeps_files(t) || rule_is_oneshot(t->service)) return false;
    if (data_policy_is_disposable(t) && !microvm_disk_is_data(t->def->def)) return false;
    return t->status.anonymous || !rule_started(t);
}

/* The node deletes an orphan that is not superseded. */
void data__on_task_orphaned(struct task *t) {
    if (may_have_written_data(t)) t->superseded = true;
}

void data__on_task_status(struct task *t, const Orlop__TaskStatus *st) {
    if (t->superseded && st->anonymous) task__set_anonymous(t, true);
    /* The node's last scan can finish after the task has ended. */
    if (st->anonymous && rule_final(t)) t->status.anonymous_unchanged = st->anonymous_unchanged;
    if (!state_version_at_least(t->service, RULES_TASK_DATA) || !t->status.anonymous) return;
    if (st->anonymous)
        release_predecessor_volumes(t);
    else if (t !=
             anonymous_volumes_holder(t->service, t->slot)) /* wait for its successor's report */
        t->anonymous_released = true;
}

void data__disk_lost(struct node *n) {
    if (n->state->rules < RULES_TASK_DATA) return;
    list_each_entry (struct task, t, &n->tasks, node_link)
        t->anonymous_released = t->disk_released = true;
}

/* An older scheduler has dropped `anonymous_unchanged` from the reports, so E has the leader's values. */
void data__init_on_version_upgrade(struct state *s, const Orlop__EntryRules *e) {
    map_each (struct task, t, &s->tasks) {
        t->status.anonymous_unchanged = false;
        if (!t->status.anonymous) continue;
        release_predecessor_volumes(t);
        if (t->newer && t->newer->more->orders.swap) t->anonymous_released = true;
    }
    for (size_t i = 0; i < e->n_anonymous_unchanged; i++) {
        struct task *t = state_task(s, e->anonymous_unchanged[i]);
        if (t) t->status.anonymous_unchanged = true;
    }
}
