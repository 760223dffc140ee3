// SPDX-License-Identifier: Apache-2.0
#include "removed_keep.h"

#include <errno.h>
#include <stdio.h>

#include "pb_list.h"
#include "proto/validate/check.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "snaps.h"

bool removed_more_tasks_are_ending(const struct app *a) {
    map_each (const struct service, svc, &a->services) {
        const struct spec_service *wanted = rule_wanted(svc);
        const uint32_t replicas = rule_replicas(svc);
        if (wanted && wanted->def->suspend_after_ms && update_is_under_way(svc)) return true;
        list_each_entry (const struct task, t, &svc->tasks, service_link) {
            /* The node's last scan may yet find data in volumes that seem unchanged. */
            if (t->holds && t->node->up && (t->slot > replicas || t->forget) &&
                (t->status.anonymous || unsaved_data_kinds_of_task(t, true)))
                return true;
        }
    }
    return false;
}

/* --- selection --- */

/* Data is restored with the definition that has last used it. */
static bool revision_matches_task(const struct spec *p, const struct task *t) {
    const struct spec_service *def = spec_find(p, t->service->name);
    return def && str_eq(def->hash, t->def->hash);
}

static Orlop__Service *find_service(const Orlop__App *manifest, const char *name) {
    for (size_t i = 0; i < manifest->n_services; i++)
        if (str_eq(manifest->services[i]->name, name)) return manifest->services[i];
    return NULL;
}

/* A restore must start the replica that gets the data. Returns false, and changes nothing, if MANIFEST cannot have it. For
 * example, the service has become a scheduled job, or shares the namespaces of one with fewer replicas. */
static bool add_replica_to_manifest(Orlop__App *manifest, const struct task *t) {
    Orlop__Service *def = find_service(manifest, t->service->name);
    if (!def || spec_is_global(t->def)) return true;
    const uint32_t replicas = def->replicas;
    Orlop__Autoscale none = {.min = replicas}, *scale = def->autoscale ? def->autoscale : &none;
    const Orlop__Autoscale before = *scale;
    if (scale->min >= t->slot) return true;
    scale->min = t->slot;
    if (scale->max < t->slot) scale->max = t->slot;
    if (def->replicas < t->slot) def->replicas = t->slot;
    if (check_app_stored(manifest, NULL) == 0) return true;
    def->replicas = replicas;
    *scale = before;
    return false;
}

static bool revision_can_restore_task(const struct spec *p, const struct task *t) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__App *manifest = revision_matches_task(p, t) ? arena_copy(&a, &p->app->base) : NULL;
    return manifest && add_replica_to_manifest(manifest, t);
}

/* Prefers the newest, which most likely also defines the other unsaved tasks. */
static struct spec *find_revision_for_task(const struct task *t) {
    const struct app *a = t->service->app;
    for (size_t i = 0; i < a->n_history; i++)
        if (revision_can_restore_task(a->history[i], t)) return a->history[i];
    return t->spec;
}

static int add_task_data_to_capture(struct choice *c, const struct task *t,
                                    Orlop__SnapPlace__Kind kind) {
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    place.kind = kind;
    place.service = t->service->name;
    place.slot = t->slot;
    int r = selection_add_capture_target(c, t->node, place, t->id);
    if (r < 0) return r;
    Orlop__CaptureRequest *q = map_get(&c->nodes, t->node->name);
    q->at_rest = q->places[q->n_places - 1]->task_only = true;
    return 0;
}

/* Leaves T for the next snapshot if it does not fit into this one. */
static int add_task(struct choice *c, const struct task *t, Orlop__EntrySnapAdd *e) {
    char replica[STATE_NAME_MAX + 16];
    const unsigned parts = unsaved_data_kinds_of_task(t, false);
    snprintf(replica, sizeof replica, "%u %s", t->slot, t->service->name);
    if (!removed_can_save(t) || map_get(&c->tasks, t->id) || c->n_places + 2 > SNAPS_PARTS_MAX ||
        (parts && (!revision_matches_task(c->spec, t) || map_get(&c->visited, replica))))
        return 0;
    /* The first task is saved even if no revision can have its replica; otherwise it would never be. */
    if (parts && !add_replica_to_manifest(e->manifest, t) && e->n_saved_tasks) return 0;
    Orlop__SavedTask *saved = pb_new(&c->arena, saved_task);
    if (!saved || map_set(&c->tasks, t->id, c) < 0) return -ENOMEM;
    saved->task = arena_strdup(&c->arena, t->id);
    saved->anonymous = (parts & UNSAVED_ANONYMOUS) != 0;
    saved->disk = (parts & UNSAVED_DISK) != 0;
    PB_LIST_ADD(&c->arena, e, saved_tasks, saved);
    if (!parts) return 0;
    PB_LIST_ADD_WORD(&c->arena, &c->snap, services, t->service->name);
    int r = map_set(&c->visited, replica, c);
    if (!r && saved->anonymous)
        r = add_task_data_to_capture(c, t, ORLOP__SNAP_PLACE__KIND__ANONYMOUS);
    if (!r && saved->disk) r = add_task_data_to_capture(c, t, ORLOP__SNAP_PLACE__KIND__ROOT);
    return r;
}

int removed_select_snapshot_data(const struct task *first, struct choice *c,
                                 Orlop__EntrySnapAdd *ret) {
    const struct app *a = first->service->app;
    void *t;
    *c = (struct choice){.snap = ORLOP__SNAP__INIT, .unfrozen = true};
    arena_init(&c->arena, PB_LIST_BUDGET_BYTES);
    orlop__entry_snap_add__init(ret);
    if (!(c->spec = release_pin_accepted(a))) return -ENOMEM;
    if (!revision_can_restore_task(c->spec, first)) {
        spec_unpin(c->spec);
        c->spec = spec_pin(find_revision_for_task(first));
    }
    ret->snap = &c->snap;
    ret->manifest = arena_copy(&c->arena, &c->spec->app->base);
    c->snap.app = arena_strdup(&c->arena, a->name);
    c->snap.revision = c->spec->revision;
    c->snap.replaced = c->snap.of_removal = true;
    if (a->files && !a->owner.set) c->snap.compose_files = arena_strdup(&c->arena, a->files);
    selection_note_omission(
        c, "named volumes, bind mounts and other containers, which a restore keeps");
    int r = c->arena.exhausted ? -ENOMEM : add_task(c, first, ret);
    for (size_t i = 0; !r && map_next(&a->state->unsaved_tasks, &i, NULL, &t);)
        if (((const struct task *) t)->service->app == a) r = add_task(c, t, ret);
    return c->arena.exhausted ? -ENOMEM : r;
}
