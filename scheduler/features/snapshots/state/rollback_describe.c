// SPDX-License-Identifier: Apache-2.0
/* Describes a planned restore to the user who must confirm it. */
#include <stdio.h>

#include "fence.h"
#include "info.h"
#include "pb_list.h"
#include "proto/model/revision.h"
#include "rollback.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/rules.h"
#include "swaps.h"

enum { PLAN_LINE_MAX = 2048, PLAN_WARNINGS_MAX = 32 };

static void list_overwrites(struct arena *a, const Orlop__Swap *w, Orlop__SnapRollbackPlan *ret) {
    char name[TENANT_FULL_MAX], text[PLAN_LINE_MAX];
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (f->if_missing || (!f->was_here && !snaps_is_volume_data(f->place))) continue;
        snprintf(text, sizeof text, "%s%s%s%s on node %s", *f->subpath ? "path " : "", f->subpath,
                 *f->subpath ? " in " : "", snap_describe_place(w->app, f->place, name), f->node);
        str_make_printable(text, "");
        PB_LIST_ADD(a, ret, overwrites, arena_strdup(a, text));
    }
}

/* A node that the leader cannot reach may still be reachable for clients. */
static void warn_of_second_writer(struct arena *a, const struct service *svc,
                                  Orlop__SnapRollbackPlan *ret) {
    const struct spec_service *def = rule_wanted(svc);
    char what[LOCALITY_TEXT_MAX], text[PLAN_LINE_MAX];
    if (!def || spec_is_global(def)) return;
    for (uint32_t slot = 1; slot <= rule_replicas(svc) && ret->n_warnings < PLAN_WARNINGS_MAX;
         slot++) {
        const struct node *n =
            data_required_node(svc->app->state, svc, state_spec_of(svc), def, slot, what);
        const struct task *t = swaps_placed_task(svc, slot);
        if (!n || n->up || (t && rule_final(t) && !rule_forgotten(t))) continue;
        if (t && fence_timeout_ms(t) > 0) continue; /* the restore waits for its lease */
        if ((t ? t->def : def)->def->on_partition == ORLOP__SERVICE__ON_PARTITION__STOP &&
            n->leased)
            continue;
        snprintf(text, sizeof text,
                 "node %s is unreachable, but %s may still be serving there. Switch that node off "
                 "first: "
                 "otherwise two containers can accept writes, and their data diverges",
                 n->name, svc->name);
        PB_LIST_ADD_WORD(a, ret, warnings, text);
    }
}

/* A seed job on which nothing depends looks like any other service, until it has exited. SVC may be NULL. */
static bool runs_once(const struct spec_service *def, const struct service *svc) {
    const struct task *t = svc ? swaps_placed_task(svc, 1) : NULL;
    return def && def->def->replicas &&
           (def->once || (t && t->want == ORLOP__WANT__WANT_RUN &&
                          t->status.state == ORLOP__TASK_STATE__COMPLETE));
}

static void note_if_stopped(struct arena *a, const struct service *svc,
                            Orlop__SnapRollbackPlan *ret) {
    char text[PLAN_LINE_MAX];
    if (!svc->n_resting || swaps_service_was_stopped(svc)) return; /* that is a consequence */

    snprintf(text, sizeof text,
             "the restore starts the stopped containers of %s, to give them their data", svc->name);
    PB_LIST_ADD_WORD(a, ret, notes, text);
}

/* NOW and SAVED may be NULL. */
static void list_service_definition_change(struct arena *a, const struct spec_service *now,
                                           const struct spec_service *saved,
                                           Orlop__SnapRollbackPlan *ret) {
    char text[PLAN_LINE_MAX];
    if (!now || (saved && str_eq(now->hash, saved->hash))) return;
    snprintf(text, sizeof text, "service %s, which %s", now->def->name,
             saved ? "returns to its saved image and settings"
                   : "is removed: it did not exist then");
    PB_LIST_ADD(a, ret, overwrites, arena_strdup(a, text));
}

/* The services that are not restored, but share a secret or config with one that is. */
static void list_affected_services(struct arena *a, const struct app *app,
                                   const Orlop__SwapBeginRequest *q, Orlop__SnapRollbackPlan *ret) {
    const struct strv only = {.v = q->swap->only, .n = q->swap->n_only};
    map_each (const struct service, svc, &app->services) {
        const struct spec_service *now = svc->oneoff ? NULL : rule_wanted(svc);
        if (!now || snaps_swap_includes_service(q->swap, svc->name) ||
            !revisions_mounted_values_changed(state_spec_of(svc)->app, q->manifest, &only,
                                              now->def))
            continue;
        PB_LIST_ADD(a, ret, restarts, now->def->name);
        if (runs_once(now, svc)) PB_LIST_ADD(a, ret, reruns, now->def->name);
    }
}

void rollback_describe(struct arena *a, const struct state *s, const Orlop__SwapBeginRequest *q,
                       Orlop__SnapRollbackPlan *ret) {
    const Orlop__Swap *w = q->swap;
    const struct app *app = leftovers_visible_app(s, w->app);
    struct spec *restored = NULL;
    if (q->manifest && (spec_copy(q->manifest, 0, &restored) < 0 || spec_seal(restored) < 0))
        a->exhausted = true;
    list_overwrites(a, w, ret);
    for (size_t i = 0; i < w->n_notes; i++) PB_LIST_ADD(a, ret, notes, w->notes[i]);
    for (size_t i = 0; !a->exhausted && i < w->n_services; i++) {
        const struct service *svc = app ? map_get(&app->services, w->services[i]) : NULL;
        const struct spec_service *def = restored ? spec_find(restored, w->services[i]) : NULL;
        const struct spec_service *now = svc ? rule_wanted(svc) : NULL;
        if (!restored || (w->n_only && !pb_list_has(w->only, w->n_only, w->services[i]))) def = now;
        list_service_definition_change(a, now, def, ret);
        if (pb_list_has(w->left_stopped, w->n_left_stopped, w->services[i])) continue;
        if (def) PB_LIST_ADD(a, ret, restarts, w->services[i]);
        if (runs_once(def, svc)) PB_LIST_ADD(a, ret, reruns, w->services[i]);
        if (def && svc) note_if_stopped(a, svc, ret);
        if (svc) warn_of_second_writer(a, svc, ret);
    }
    if (app && restored && w->n_only) list_affected_services(a, app, q, ret);
    spec_unref(restored);
}
