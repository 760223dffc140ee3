// SPDX-License-Identifier: Apache-2.0
#include "swaps.h"

#include <errno.h>

#include "binds.h"
#include "data_only.h"
#include "proto/base/str.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"

static const char *mounted_volume_name(const struct spec *p, const Orlop__Service *def,
                                       uint32_t slot, size_t i,
                                       char buf[static TEMPLATE_VOLUME_MAX]) {
    const Orlop__Mount *m = def->mounts[i];
    const Orlop__Volume *v =
        m->kind == ORLOP__MOUNT__KIND__VOLUME ? spec_volume(p, m->source) : NULL;
    return v ? volname_of(v, def, slot, buf) : "";
}

void *swaps_lookup_mounted_volume(const struct spec *p, const Orlop__Service *def, uint32_t slot,
                                  const struct map *volumes) {
    char buf[TEMPLATE_VOLUME_MAX];
    void *found = NULL;
    for (size_t i = 0; !found && i < def->n_mounts; i++)
        found = map_get(volumes, mounted_volume_name(p, def, slot, i, buf));
    return found;
}

const char *swaps_unproven_target(const Orlop__Swap *w) {
    if (w->kind != ORLOP__SWAP__KIND__MOVE || w->phase != ORLOP__SWAP__PHASE__STARTING || w->back)
        return NULL;
    for (size_t i = 0; i < w->n_fills; i++)
        if (!w->fills[i]->was_here) return w->fills[i]->node;
    return NULL;
}

const char *swaps_node_with_previous_copy(const Orlop__Swap *w, const char *volume) {
    for (size_t i = 0; swaps_unproven_target(w) && i < w->n_fills; i++)
        if (w->fills[i]->was_here && str_eq(w->fills[i]->place->volume, volume))
            return w->fills[i]->node;
    return NULL;
}

/* Every other rollback applies a revision, or names the services of its --path. */
bool swaps_is_irreversible(const struct state *s, const Orlop__Swap *w) {
    return s->rules >= RULES_RESTORE_MISSING && w->kind == ORLOP__SWAP__KIND__ROLLBACK &&
           w->phase == ORLOP__SWAP__PHASE__STARTING && !w->back && !*w->manifest &&
           (!w->n_only || w->failover);
}

static bool uses_replaced_data(const Orlop__Swap *w, const struct task *t,
                               const struct map *filled) {
    for (size_t i = 0; !t->service->app->owner.set && i < w->n_fills; i++) {
        const Orlop__SnapPlace *p = w->fills[i]->place;
        if (snap_is_bind(p) && !w->fills[i]->if_missing &&
            binds_can_access_path(t->def->def, p->path))
            return true;
    }
    return swaps_lookup_mounted_volume(t->spec, t->def->def, t->slot, filled);
}

/* A one-off cannot be restarted, so the swap waits for it to exit before stopping the services. */
static int check_tasks_stopped(const Orlop__Swap *w, const struct service *svc,
                               const struct map *filled, struct err *why) {
    char name[STATE_NAME_MAX];
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (t->node && !t->node->up)
            continue; /* the swapper itself waits for nodes with affected data */
        if (svc->held ? t->holds || !rule_final(t)
                      : svc->oneoff && t->holds && uses_replaced_data(w, t, filled))
            return err_say(why, -EAGAIN, "waits for %s to end", state_task_name(t, name));
    }
    return 0;
}

static int check_volumes_unused_on_node(const struct node *n, const Orlop__Swap *w,
                                        const struct map *filled, struct err *why) {
    char name[STATE_NAME_MAX];
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        const char *app = t->service->app->name;
        if (!t->holds || !tenant_same(app, w->app)) continue;
        if (str_eq(app, w->app) && snaps_swap_includes_service(w, t->service->name)) continue;
        if (swaps_lookup_mounted_volume(t->spec, t->def->def, t->slot, filled))
            return err_say(why, -EAGAIN, "waits for %s to end", state_task_name(t, name));
    }
    return 0;
}

/* Waits for tasks of other apps or older revisions that mount a tenant's volume. The node only
 * waits for running containers. One that is between restarts would recreate the volume after the
 * swap has dropped its record, outside any quota. */
static int check_volumes_unused(const struct state *s, const Orlop__Swap *w,
                                const struct map *filled, struct err *why) {
    struct slots seen = {0};
    int r = 0;
    for (size_t i = 0; !r && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        const struct node *n = tenant_of(f->place->volume).set ? state_node(s, f->node) : NULL;
        if (n && slots_add(&seen, n->number)) r = check_volumes_unused_on_node(n, w, filled, why);
    }
    return r;
}

bool swaps_restored_files_are_unused(const Orlop__Swap *w, const struct service *svc,
                                     uint32_t slot) {
    const struct task *t = rule_container(svc->app->state, svc, slot);
    if (!t || t->forget)
        return !slots_has(&svc->resting, slot); /* a user has removed the container */
    while (t && !(t->more->orders.swap == w->id && rule_started(t))) t = t->older;
    return !t;
}

/* An undo is complete once each container has been started on its old files, even if it then
 * fails. */
static bool task_has_restarted(const Orlop__Swap *w, const struct task *t, int64_t now_ms) {
    if (t->more->orders.swap != w->id || t->more->orders.swap_back != w->back) return false;
    if (w->back) return rule_started(t) || (rule_final(t) && t->status.attempt);
    if (release_migration_rerun_failed(t)) return true;
    if (rule_serving(t)) return now_ms - t->ready_ms >= SWAPS_PROVEN_MS;
    return rule_ready(t) || rule_exited_ok(t);
}

static int check_restarted(const Orlop__Swap *w, const struct service *svc, int64_t now_ms,
                           struct err *why) {
    const struct wish wish = rule_desired(svc);
    uint32_t replicas = rule_replicas(svc);
    for (uint32_t slot = 1; slot <= replicas; slot++) {
        const struct task *t = rule_container(svc->app->state, svc, slot);
        if (!rule_desires(&wish, slot) && !slots_has(&svc->resting, slot)) continue;
        /* If a snapshot has the previous data, a replica that a user has stopped need not run first. */
        if (*w->keep_as && !w->keep_optional && !w->back && slots_has(&svc->resting, slot) &&
            !swaps_restored_files_are_unused(w, svc, slot))
            continue;
        if (!t || !task_has_restarted(w, t, now_ms))
            return err_say(why, -EAGAIN, "waits for %s to run", svc->name);
    }
    return 0;
}

bool swaps_service_was_stopped(const struct service *svc) {
    return svc && svc->n_resting && !rule_active(svc) && !release_has_stopped_migration(svc);
}

bool swaps_starts_service(const Orlop__Swap *w, const char *service) {
    if (strv_has(&(struct strv){.v = w->left_stopped, .n = w->n_left_stopped}, service))
        return false;
    if (!swaps_relocates(w)) return snaps_swap_includes_service(w, service);
    for (size_t i = 0; i < w->n_only; i++)
        if (str_eq(w->only[i], service)) return true;
    return false;
}

int swaps_check_can_advance(const struct state *s, const Orlop__Swap *w, int64_t now_ms,
                            struct err *why) {
    const struct app *a = state_app(s, w->app);
    bool starts = w->phase == ORLOP__SWAP__PHASE__STARTING;
    struct map filled = {0}; /* volumes */
    int r = 0;
    if (starts && data_only_is_files_only_swap(s, w)) return 0;
    if (starts && (!a || a->removing))
        return w->back ? 0 : err_say(why, -EAGAIN, "the app was removed before it ran");
    for (size_t i = 0; !starts && !r && i < w->n_fills; i++)
        if (*w->fills[i]->place->volume)
            r = map_set(&filled, w->fills[i]->place->volume, w->fills[i]);
    map_each_while (a && !r, const struct service, svc, &a->services) {
        if (!starts)
            r = check_tasks_stopped(w, svc, &filled, why);
        else if (swaps_starts_service(w, svc->name))
            r = check_restarted(w, svc, now_ms, why);
    }
    if (!r && !starts) r = check_volumes_unused(s, w, &filled, why);
    map_fini(&filled);
    return r;
}
