// SPDX-License-Identifier: Apache-2.0
/* The snapshots feature: app snapshots, rollbacks, clones and moves. */

#include "api.h"
#include "create.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "removed.h"
#include "replication.h"
#include "scheduler/api/blocker.h"
#include "scheduler/api/why.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/problems/limits.h"
#include "snap_gc.h"
#include "snap_health.h"
#include "snap_schedule.h"
#include "state/clone_app.h"
#include "state/move.h"
#include "state/snaps.h"
#include "swapper.h"
#include "temporary.h"

static void poll_snapshot_operations(struct sched_waiter *w) {
    struct snapshots *x = container_of(w, struct snapshots, waiter);
    if (!x->sched->ready) replication_forget_failed_copies(x);
    swapper_poll(x);
    if (x->sched->ready) removed_start_pending_snapshots(x);
}

static void start_snapshots(struct sched *s) {
    struct snapshots *x = snapshots_of(s);
    *x = (struct snapshots){.sched = s, .waiter.turn = poll_snapshot_operations};
    sched_add_waiter(s, &x->waiter);
}

static void tick_snapshots(struct sched *s, bool may_plan) {
    struct snapshots *x = snapshots_of(s);
    poll_snapshot_operations(&x->waiter);
    creations_tick(x, clock_mono_ms());
    temporary_tick(x, clock_mono_ms());
    if (x->sched->ready) snap_gc_tick(x);
    if (may_plan) snap_schedule_tick(x);
    if (may_plan) replication_tick(x, clock_mono_ms());
}

static void free_snapshots_data(struct sched *s) {
    struct snapshots *x = snapshots_of(s);
    sched_drop_waiter(&x->waiter);
    swapper_poll(x);
    map_fini(&x->swaps);
    map_fini(&x->creations);
    map_fini(&x->removals);
    replication_forget_failed_copies(x);
    map_fini(&x->copies);
    temporary_fini(x);
    snap_gc_fini(x);
    snap_schedule_fini(x);
}

static char *describe_swap_blocker(struct describe *d, const char *app) {
    const Orlop__Swap *w = snaps_find_app_swap(d->s, app);
    for (size_t i = 0; w && w->phase < ORLOP__SWAP__PHASE__STARTING && i < w->n_fills; i++) {
        /* An undo is retried without limit, so a full disk blocks it. */
        char *text = blocker_of_data_node(d, state_node(d->s, w->fills[i]->node), w->back);
        if (*text) return text;
    }
    return NULL;
}

static void append_move_hint(const struct task *t, struct err *text) {
    char hint[MOVE_HINT_MAX];
    size_t len = strlen(text->text);
    snprintf(text->text + len, sizeof text->text - len, "%s", move_format_command_hint(t, hint));
}

static void explain_swap(struct why *w, const struct app *a) {
    const Orlop__Swap *swap = snaps_find_app_swap(w->d.s, a->name);
    const char *app = tenant_bare(a->name),
               *waiting = swapper_wait_reason(snapshots_of(w->sched), a->name);
    if (!swap) return;
    if (swap->phase == ORLOP__SWAP__PHASE__FAILED &&
        w->d.now_ms - swap->since_unix_ms < WHY_RECENT_MS)
        why_printf(w, "%s: its last %s was aborted: %s", app, snaps_swap_kind_name(swap),
                   swap->text);
    if (snaps_swap_is_over(swap)) return;
    if (swap->phase != ORLOP__SWAP__PHASE__STARTING)
        why_printf(w, "%s: its %s %s%s%s", app, snaps_swap_kind_name(swap),
                   swap->back ? "is being undone" : "is in progress", *waiting ? ", " : "",
                   waiting);
    else if (!w->healthy && !swap->back && !swaps_is_irreversible(w->d.s, swap))
        why_printf(w,
                   "%s: its files from before the %s are kept until it runs; `orlop "
                   "restore %s --undo` brings them back and discards all writes since",
                   app, snaps_swap_kind_name(swap), app);
}

static void check_snapshot_limits(const struct state *s, const struct problem_sink *to) {
    static const char remedy[] = "lower `keep` in `x-orlop.snapshot`, or use `orlop snapshot rm`";
    static const struct limit_def count = {"snapshots", "snapshots", remedy};
    static const struct limit_def size = {"snapshot-metadata", "KiB of snapshot metadata", remedy};
    const struct snaps_uses u = snaps_sum_limited_usage(s, "");

    limit_check_shared(to, &count, (struct limit_usage){u.all.snaps, snaps_max(s)},
                       u.tenants.snaps);
    limit_check_shared(to, &size, (struct limit_usage){u.all.state_bytes >> 10, SNAPS_BYTES >> 10},
                       u.tenants.state_bytes >> 10);
}

static void report_cluster_problems(struct sched *s, const struct problem_sink *to) {
    removed_report_save_failures(s, to);
    check_snapshot_limits(&s->state, to);
}

static const struct method_binding methods[] = {
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_CREATE, .handler = api__snapshot_create},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, .handler = api__snapshot_list},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, .handler = api__snapshot_remove},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK, .handler = api__snapshot_rollback},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK_PLAN, .handler = api__snapshot_rollback_plan},
    {ORLOP__SNAPSHOT_METHOD__APP_CLONE, .handler = api__app_clone},
    {ORLOP__SNAPSHOT_METHOD__SERVICE_MOVE, .handler = api__service_move},
    {ORLOP__SNAPSHOT_METHOD__SWAP_STATUS, .handler = api__swap_status},
    {ORLOP__PACK_METHOD__SNAPSHOT_HEAD, .handler = api__snapshot_head},
    {ORLOP__PACK_METHOD__SNAPSHOT_READ, .handler = api__snapshot_read},
    {ORLOP__PACK_METHOD__SNAPSHOT_IMPORT, .handler = api__snapshot_import},
    {ORLOP__PACK_METHOD__SNAPSHOT_ADOPT, .handler = api__snapshot_adopt},
    {ORLOP__PACK_METHOD__SNAPSHOT_COPY, .handler = api__snapshot_copy},
    {0},
};

const struct feature snapshots_feature = {
    .methods = methods,
    .data_size = sizeof(struct snapshots),
    .start = start_snapshots,
    .fini = free_snapshots_data,
    .tick = tick_snapshots,
    .rewrite_app = clone_app_again,
    .app_blocker = describe_swap_blocker,
    .unsaved_blocker = removed_describe_save_failure,
    .cluster_problems = report_cluster_problems,
    .drain_hint = append_move_hint,
    .service_status = snap_health_note_bad_copy_target,
    .app_problems = snap_health_problems,
    .why_service = snap_health_explain,
    .why_app = explain_swap,
};
