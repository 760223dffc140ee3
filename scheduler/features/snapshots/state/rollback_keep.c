// SPDX-License-Identifier: Apache-2.0
#include "rollback_keep.h"

#include <errno.h>

#include "data_only.h"
#include "info.h"
#include "pb_list.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "swaps.h"

const Orlop__Snap *keep_find_pre_restore_snapshot(const struct state *s, const Orlop__Swap *w) {
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m =
        *w->keep_as ? snaps_find(s, tenant_beside(w->app, w->keep_as, key)) : NULL;
    return m && m->id == w->id ? m : NULL;
}

static int add_place_to_capture(struct choice *c, const char *node, Orlop__SnapPlace place,
                                const char *task) {
    Orlop__CaptureRequest *q = map_get(&c->nodes, node);
    if (!q) q = pb_new(&c->arena, capture_request);
    Orlop__CapturePlace *p = pb_new(&c->arena, capture_place);
    if (!q || !p || map_set(&c->nodes, node, q) < 0) return -ENOMEM;
    for (size_t i = 0; *place.path && i < q->n_places; i++)
        if (str_eq(q->places[i]->place->path, place.path)) return 0;
    q->app = c->snap.app;
    p->place = arena_copy(&c->arena, &place.base);
    p->task = arena_strdup(&c->arena, task);
    PB_LIST_ADD(&c->arena, q, places, p);
    return c->arena.exhausted ? -ENOMEM : 0;
}

/* Container files are saved even when only one path is restored: restoring a snapshot that lacks
 * them would empty them. */
static int add_container_files_to_capture(struct choice *c, const struct service *svc,
                                          const struct spec_service *def) {
    char name[STATE_NAME_MAX];
    int r = 0;
    for (uint32_t slot = 1, n = rule_replicas(svc); !r && slot <= n; slot++) {
        const struct task *t = swaps_placed_task(svc, slot);
        Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
        if (!t) continue;
        const struct saved_replica replica = selection_tasks_with_replica_data(t, def);
        t = replica.anonymous;
        if (!t->node->up || rule_forgotten(t)) {
            selection_note_omission(c, "the files of %s on node %s, which are unavailable",
                                    state_task_name(t, name), t->node->name);
            continue;
        }
        place.service = svc->name;
        place.slot = slot;
        place.kind = ORLOP__SNAP_PLACE__KIND__ANONYMOUS;
        r = add_place_to_capture(c, t->node->name, place, t->id);
        place.kind = ORLOP__SNAP_PLACE__KIND__ROOT;
        if (!r && replica.root)
            r = add_place_to_capture(c, replica.root->node->name, place, replica.root->id);
    }
    return r;
}

/* NULL if the app is down, or has none of W's services. Their volumes are then saved with W's revision. */
static const struct app *deployed_app(const struct state *s, const Orlop__Swap *w) {
    const struct app *a = leftovers_visible_app(s, w->app);
    for (size_t i = 0; a && i < w->n_only; i++)
        if (spec_find(a->spec, w->only[i])) return a;
    return w->n_only && *w->manifest ? NULL : a;
}

/* The accepted release of A, unless that lacks a service with anonymous volumes to save. Call spec_unpin. */
static struct spec *pin_release_for_snapshot(const struct app *a, const Orlop__Swap *w) {
    struct spec *accepted = release_pin_accepted(a);
    for (size_t i = 0; accepted && i < w->n_fills; i++) {
        const Orlop__SnapPlace *p = w->fills[i]->place;
        if (p->kind != ORLOP__SNAP_PLACE__KIND__ANONYMOUS || !w->fills[i]->was_here ||
            spec_find(accepted, p->service))
            continue;
        spec_unpin(accepted);
        return spec_pin(a->spec);
    }
    return accepted;
}

/* Restoring the snapshot must then replace no more than W did: neither the revision nor the containers' files. */
static bool replaces_only_whole_volumes(const Orlop__Swap *w) {
    for (size_t i = 0; i < w->n_fills; i++)
        if (!*w->fills[i]->place->volume || *w->fills[i]->subpath) return false;
    return !*w->manifest;
}

int keep_select_pre_restore_data(const struct state *s, const Orlop__Swap *w, struct choice *c,
                                 Orlop__EntrySnapAdd *ret) {
    const struct app *a = deployed_app(s, w);
    char name[TENANT_FULL_MAX];
    *c = (struct choice){.snap = ORLOP__SNAP__INIT, .unfrozen = true};
    arena_init(&c->arena, PB_LIST_BUDGET_BYTES);
    orlop__entry_snap_add__init(ret);
    ret->snap = &c->snap;
    if (a && !(c->spec = pin_release_for_snapshot(a, w))) return -ENOMEM;
    const Orlop__App *manifest = a ? c->spec->app : snaps_manifest(s, w->manifest);
    c->snap.data_only = !manifest || replaces_only_whole_volumes(w);
    ret->manifest = manifest ? arena_copy(&c->arena, &manifest->base)
                             : data_only_manifest(&c->arena, s, w->app);
    c->snap.name = arena_strdup(&c->arena, w->keep_as);
    c->snap.app = arena_strdup(&c->arena, w->app);
    c->snap.id = w->id;
    c->snap.replaced = true;
    c->snap.revision = a ? c->spec->revision : 1;
    c->snap.compose_files =
        arena_strdup(&c->arena, a && a->files && !a->owner.set ? a->files : w->compose_files);
    for (size_t i = 0; !c->snap.data_only && i < w->n_only; i++)
        if (!a || spec_find(a->spec, w->only[i]))
            PB_LIST_ADD_WORD(&c->arena, &c->snap, services, w->only[i]);
    if (!*w->manifest && w->n_only)
        selection_note_omission(c, "volumes and bind mounts that the restore did not change");
    int r = c->arena.exhausted ? -ENOMEM : 0;
    for (size_t i = 0; !r && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (*f->awaited)
            selection_note_omission(c, "%s on node %s, which is unavailable",
                                    snap_describe_place(w->app, f->place, name), f->awaited);
        if (keep_is_replaced(f) && !*f->place->service)
            r = add_place_to_capture(c, f->node, *f->place, "");
    }
    for (size_t i = 0; !r && a && !c->snap.data_only && i < c->spec->app->n_services; i++) {
        const struct spec_service *def = &c->spec->services[i];
        const struct service *svc = map_get(&a->services, def->def->name);
        if (svc && snap_covers(&c->snap, svc->name))
            r = add_container_files_to_capture(c, svc, def);
    }
    return c->arena.exhausted ? -ENOMEM : r;
}
