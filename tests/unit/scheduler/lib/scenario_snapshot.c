// SPDX-License-Identifier: Apache-2.0
/* Snapshots and swaps, as the leader writes them; nodes have done at once what they are asked. */
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "scenario_int.h"
#include "scheduler/features/snapshots/state/clone.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/move.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/removed_keep.h"
#include "scheduler/features/snapshots/state/rollback.h"
#include "scheduler/features/snapshots/state/selection.h"

static const char tree[] = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

/* Only removed containers have anonymous volumes. */
static void capture(struct scenario *sc, struct choice *c, char *node,
                    const Orlop__CaptureRequest *q) {
    char name[TENANT_FULL_MAX];
    for (size_t i = 0; i < q->n_tasks; i++)
        buf_printf(sc->out, "  %s: %s stands still\n", node,
                   state_task_name(state_task(&sc->s, q->tasks[i]->task), name));
    for (size_t i = 0; i < q->n_places; i++) {
        if (q->places[i]->place->kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS &&
            !q->places[i]->task_only)
            continue;
        Orlop__SnapPart *p = pb_new(&c->arena, snap_part);
        p->place = q->places[i]->place;
        const struct spec_service *def = spec_find(c->spec, p->place->service);
        p->place->machine = def && microvm_wanted(def->def);
        p->tree = tree;
        p->node = node;
        PB_LIST_ADD(&c->arena, p, nodes, node);
        PB_LIST_ADD(&c->arena, &c->snap, parts, p);
        buf_printf(sc->out, "  %s: %s\n", node, snap_describe_place(q->app, p->place, name));
    }
}

static void take(struct scenario *sc, const char **w, size_t n) {
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    const struct app *a;
    const char *node;
    const char *service;
    uint32_t slot;
    struct err why = {0};
    struct choice c;
    void *q;
    if (selection_resolve_subject(&sc->s, w[2], n > 3 ? w[3] : "", &a, &service, &slot, &why) < 0) {
        buf_printf(sc->out, "  refused: %s\n", why.text);
        return;
    }
    unsigned flags = str_eq(w[0], "snapshot-memory") ? SELECT_MEMORY : 0;
    if (selection_make_with(&c, a, &service, service != NULL, slot, flags, &why) < 0)
        buf_printf(sc->out, "  refused: %s\n", why.text);
    for (size_t i = 0; !why.code && map_next(&c.nodes, &i, &node, &q);)
        capture(sc, &c, arena_strdup(&c.arena, node), q);
    for (size_t i = 0; !why.code && i < c.snap.n_left_out; i++)
        buf_printf(sc->out, "  not: %s\n", c.snap.left_out[i]);
    c.snap.name = tenant_bare(w[1]);
    c.snap.moment_unix_ms = sc->now_ms;
    e.snap = &c.snap;
    e.manifest = c.spec->app;
    if (!why.code) scenario__apply_one(sc, ORLOP__ENTRY__WHAT_SNAP_ADD, &e);
    selection_fini(&c);
}

static void save_task(struct scenario *sc, const struct task *t) {
    char name[64];
    Orlop__EntrySnapAdd e;
    struct choice c;
    const char *node;
    void *q;
    ensure(removed_select_snapshot_data(t, &c, &e) == 0);
    for (size_t i = 0; map_next(&c.nodes, &i, &node, &q);)
        capture(sc, &c, arena_strdup(&c.arena, node), q);
    snprintf(name, sizeof name, "removed-%llu", (unsigned long long) sc->s.applied_idx);
    c.snap.name = name;
    c.snap.id = sc->s.applied_idx;
    c.snap.moment_unix_ms = sc->now_ms;
    if (!c.snap.n_parts) e.snap = NULL;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_SNAP_ADD, &e);
    selection_fini(&c);
}

bool scenario__save_removed(struct scenario *sc) {
    map_each (const struct task, t, &sc->s.unsaved_tasks) {
        if (!removed_can_save(t) || removed_more_tasks_are_ending(t->service->app)) continue;
        save_task(sc, t);
        return true;
    }
    return false;
}

static void note_copy(struct scenario *sc, const char *snapshot, const char *node) {
    Orlop__EntrySnapCopy e = ORLOP__ENTRY_SNAP_COPY__INIT;
    e.name = snapshot;
    e.node = node;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_SNAP_COPY, &e);
}

static void begin(struct scenario *sc, Orlop__SwapBeginRequest *r) {
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r->request = &id;
    r->swap->id = id.number;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_SWAP_BEGIN, r);
}

static const char *fill_verb(const Orlop__SwapFill *f) {
    if (f->if_missing) return "gets, if it is missing,";
    return !f->was_here ? "gets" : *f->tree ? "swaps" : "puts aside";
}

/* W: a command that begins a swap. */
static int plan(struct arena *a, const struct state *s, const char **w, size_t n,
                Orlop__SwapBeginRequest *ret, struct err *why) {
    Orlop__AppCloneRequest copy = ORLOP__APP_CLONE_REQUEST__INIT;
    Orlop__ServiceMoveRequest move = ORLOP__SERVICE_MOVE_REQUEST__INIT;
    if (!str_eq(w[0], "move") && !snaps_find(s, w[1])) return err_say(why, -1, "no such snapshot");
    if (str_eq(w[0], "rollback")) return rollback_plan(a, s, snaps_find(s, w[1]), ret, why);
    copy.name = move.service = w[2];
    if (n > 3) copy.node = move.node = w[3];
    move.app = w[1];
    return str_eq(w[0], "move") ? move_plan(a, s, &move, ret, why)
                                : clone_plan(a, s, snaps_find(s, w[1]), &copy, ret, why);
}

static void swap_files(struct scenario *sc, const char **w, size_t n) {
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    char name[TENANT_FULL_MAX];
    struct err why = {0};
    struct arena a;
    arena_init(&a, PB_LIST_BUDGET_BYTES);
    if (plan(&a, &sc->s, w, n, &r, &why) < 0) buf_printf(sc->out, "  refused: %s\n", why.text);
    for (size_t i = 0; !why.code && i < r.swap->n_fills; i++) {
        Orlop__SwapFill *f = r.swap->fills[i];
        buf_printf(sc->out, "  %s %s %s\n", f->node, fill_verb(f),
                   snap_describe_place(r.swap->app, f->place, name));
        if (!f->was_here && *f->place->volume) f->tree = tree; /* as a move captures it later */
    }
    for (size_t i = 0; !why.code && i < r.swap->n_notes; i++)
        buf_printf(sc->out, "  %s\n", r.swap->notes[i]);
    if (!why.code) begin(sc, &r);
    arena_fini(&a);
}

static void end(struct scenario *sc, const char *app, bool undo) {
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__Swap swap = ORLOP__SWAP__INIT;
    swap.app = app;
    r.swap = &swap;
    r.undo = undo;
    r.accept = !undo;
    begin(sc, &r);
}

static void step(struct scenario *sc, const char **w, size_t n) {
    const Orlop__Swap *swap = snaps_find_app_swap(&sc->s, w[1]);
    Orlop__EntrySwapStep e = ORLOP__ENTRY_SWAP_STEP__INIT;
    if (!swap) return;
    e.app = w[1];
    e.id = swap->id;
    e.from = swap->phase;
    e.back = swap->back;
    if (n > 2) e.failed = w[2];
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_SWAP_STEP, &e);
}

static void list_snapshots(struct scenario *sc) {
    const Orlop__Snap *m;
    struct arena a;
    arena_init(&a, PB_LIST_BUDGET_BYTES);
    for (size_t i = 0; (m = snaps_next(&sc->s, &i));) {
        const Orlop__SnapInfo *info = snap_info(&a, &sc->s, m, true);
        buf_printf(sc->out, "  %s is %s; its first part is on %s\n", info->name, info->state,
                   info->parts[0]->n_nodes ? info->parts[0]->nodes[0] : "no node");
    }
    arena_fini(&a);
}

bool scenario__snapshot(struct scenario *sc, const char **w, size_t n) {
    if (str_eq(w[0], "snapshot") || str_eq(w[0], "snapshot-memory"))
        take(sc, w, n);
    else if (str_eq(w[0], "copy"))
        note_copy(sc, w[1], w[2]);
    else if (str_eq(w[0], "rollback") || str_eq(w[0], "clone") || str_eq(w[0], "move"))
        swap_files(sc, w, n);
    else if (str_eq(w[0], "undo") || str_eq(w[0], "accept"))
        end(sc, w[1], str_eq(w[0], "undo"));
    else if (str_eq(w[0], "step"))
        step(sc, w, n);
    else if (str_eq(w[0], "save"))
        (void) scenario__save_removed(sc);
    else if (str_eq(w[0], "snapshots"))
        list_snapshots(sc);
    else
        return false;
    return true;
}
