// SPDX-License-Identifier: Apache-2.0
/* Snapshots and restores of an app. Simulated containers have no files, so a snapshot holds only the release that the
 * scheduler selects. A restore then runs through the real swap. */
#include <stdio.h>

#include "scheduler/core/sched.h" /* before check.h */

#include "check.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/rollback.h"
#include "scheduler/features/snapshots/state/selection.h"

static void ignore_result(void *, int, uint64_t) {
}

static void take_snapshot(struct sched *s, const struct app *a, char *name) {
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    struct choice c;
    if (selection_make_with(&c, a, NULL, 0, 0, 0, &(struct err){0}) == 0) {
        c.snap.name = name;
        c.snap.id = sim.order;
        c.snap.moment_unix_ms = sched_now_ms(s);
        e.snap = &c.snap;
        e.manifest = c.spec->app;
        (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_SNAP_ADD, &e, ignore_result, NULL);
    }
    selection_fini(&c);
}

static void restore(struct sched *s, const Orlop__Snap *snap) {
    static uint8_t client_id[16] = {9};
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    SCOPED_ARENA(arena, PB_LIST_BUDGET_BYTES);
    int e = rollback_plan(&arena, &s->state, snap, &r, &(struct err){0});
    if (e < 0) return;
    id.client = (ProtobufCBinaryData){sizeof client_id, client_id};
    id.number = r.swap->id = sim.order;
    r.request = &id;
    r.swap->n_fills = 0;
    (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &r, ignore_result, NULL);
}

static void snapshot_or_restore(void *arg) {
    struct sched *s = arg;
    char name[16];
    snprintf(name, sizeof name, "s%u", sim_below(2));
    const struct app *a = s->ready ? state_app(&s->state, "one") : NULL;
    const Orlop__Snap *snap = snaps_find(&s->state, name);
    if (a && snap)
        restore(s, snap);
    else if (a)
        take_snapshot(s, a, name);
}

void sim_snapshot_or_restore(void) {
    for (unsigned i = 0; i < sim.schedulers; i++) {
        if (!sim_scheds[i] || sim_scheds[i] != sim_leader()) continue;
        sim_at(i);
        sim_after_us(SIM_SCHED, 0, snapshot_or_restore, sim_scheds[i]);
    }
}
