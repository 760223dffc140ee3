// SPDX-License-Identifier: Apache-2.0
#include "snapshots.h"

#include "create.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "replication.h"
#include "snap_gc.h"
#include "snap_schedule.h"
#include "swapper.h"

static void on_snapshots_turn(struct sched_waiter *w) {
    struct snapshots *x = container_of(w, struct snapshots, waiter);
    if (!x->sched->ready) creations_end(x);
    if (!x->sched->ready) replication_end(x);
    swapper_poll(x);
}

void snapshots_start(struct snapshots *x, struct sched *s) {
    *x = (struct snapshots){.sched = s, .waiter.turn = on_snapshots_turn};
    s->snapshots = x;
    sched_add_waiter(s, &x->waiter);
}

void snapshots_tick(struct snapshots *x, bool knows_nodes) {
    on_snapshots_turn(&x->waiter);
    creations_tick(x, clock_mono_ms());
    if (x->sched->ready) snap_gc_tick(x);
    if (knows_nodes) snap_schedule_tick(x);
    if (knows_nodes) replication_tick(x, clock_mono_ms());
}

void snapshots_fini(struct snapshots *x) {
    sched_drop_waiter(&x->waiter);
    swapper_poll(x);
    map_fini(&x->swaps);
    map_fini(&x->creations);
    replication_end(x);
    map_fini(&x->copies);
    snap_gc_fini(x);
    snap_schedule_fini(x);
}
