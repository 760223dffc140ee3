// SPDX-License-Identifier: Apache-2.0
#include "retention.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/schedule.h"
#include "scheduler/features/snapshots/state/info.h"

/* The app no longer has OLD's schedule, and SCHEDULE has replaced it for all of OLD's services. Otherwise
 * OLD is kept: it may be the last snapshot of a service that the new series does not cover. */
static bool is_from_replaced_schedule(const Orlop__Snap *old, const Orlop__App *app,
                                      const char *schedule) {
    const struct strv services = {.v = old->services, .n = old->n_services};
    bool replaced = false;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        const char *present = def->snapshot ? def->snapshot->schedule : "";
        if (str_eq(present, old->schedule)) return false;
        if (services.n && !strv_has(&services, def->name)) continue;
        if (!str_eq(present, schedule)) return false;
        replaced = true;
    }
    return replaced;
}

static bool is_in_series(const Orlop__Snap *old, const Orlop__EntrySnapAdd *e,
                         const char *schedule) {
    return *old->schedule && (str_eq(old->schedule, schedule) ||
                              is_from_replaced_schedule(old, e->manifest, schedule));
}

/* What the time from OLD to the next snapshot, at NEXT_MS, adds to its age. *RET_GAP: a scheduled moment in between
 * has no snapshot. */
static int64_t age_gained_until_next_ms(const Orlop__Snap *old, int64_t next_ms,
                                        const Orlop__Zone *zone, bool *ret_gap) {
    struct schedule when;
    int64_t from_s = old->moment_unix_ms / 1000;
    *ret_gap = false;
    if (next_ms <= old->moment_unix_ms || schedule_parse(old->schedule, zone, &when, NULL) < 0)
        return 0;
    *ret_gap = schedule_count_runs_between(&when, from_s, next_ms / 1000 + 1, 2) == 2;
    return (*ret_gap ? schedule_next(&when, from_s) * 1000 : next_ms) - old->moment_unix_ms;
}

/* SERIES: the N snapshots before that of E, in the order in which they were taken. */
static void expire_by_age(const Orlop__Snap *const *series, size_t n,
                          const Orlop__SnapshotPolicy *policy, int64_t elapsed_ms,
                          Orlop__EntrySnapAdd *e) {
    int64_t now_ms = e->snap->moment_unix_ms, next_ms = now_ms;
    uint64_t age_ms = 0;
    for (size_t i = n; i-- > 0; next_ms = series[i]->moment_unix_ms) {
        bool gap;
        int64_t ms = age_gained_until_next_ms(series[i], next_ms, policy->zone, &gap);
        /* The newest gap counts only as far as it was observed. So a clock jump expires nothing, but a schedule
         * that fails for lack of space eventually frees some. */
        age_ms += (uint64_t) (gap && i == n - 1 ? elapsed_ms : ms);
        int64_t by_date_ms = now_ms - series[i]->moment_unix_ms;
        bool recent = by_date_ms >= 0 && (uint64_t) by_date_ms <= policy->keep_ms;
        if (age_ms > policy->keep_ms && !recent) e->expired_ids[e->n_expired_ids++] = series[i]->id;
    }
}

static void keep_newest_copied_snapshot(const struct state *s, const Orlop__Snap *const *series,
                                        size_t n, const char *to, Orlop__EntrySnapAdd *e) {
    while (n && (!snap_has_copy(s, series[n - 1], to) || snap_was_taken_on(series[n - 1], to))) n--;
    if (!n) return;
    size_t kept = 0;
    for (size_t i = 0; i < e->n_expired_ids; i++)
        if (e->expired_ids[i] != series[n - 1]->id) e->expired_ids[kept++] = e->expired_ids[i];
    e->n_expired_ids = kept;
}

int retention_choose_expired(const struct state *s, const Orlop__SnapshotPolicy *policy,
                             int64_t elapsed_ms, struct arena *a, Orlop__EntrySnapAdd *e) {
    auto_free const Orlop__Snap **series =
        mem_array(snaps_sum_usage(s, "").all.snaps + 1, sizeof(void *));
    const Orlop__Snap *old;
    size_t n = 0;
    if (!series) return -ENOMEM;
    for (size_t i = 0; (old = snaps_next_of_app(s, e->snap->app, &i));)
        if (is_in_series(old, e, policy->schedule)) series[n++] = old;
    e->expired_ids = arena_alloc(a, (n + 1) * sizeof *e->expired_ids);
    if (!e->expired_ids) return -ENOMEM;
    size_t surplus = policy->keep_count && n >= policy->keep_count ? n + 1 - policy->keep_count : 0;
    for (size_t i = 0; i < surplus; i++) e->expired_ids[i] = series[i]->id;
    e->n_expired_ids = surplus;
    if (policy->keep_ms) expire_by_age(series + surplus, n - surplus, policy, elapsed_ms, e);
    for (size_t i = 0; i < e->manifest->n_services; i++) {
        const Orlop__SnapshotPolicy *p = e->manifest->services[i]->snapshot;
        for (size_t k = 0; p && k < p->n_copies; k++)
            keep_newest_copied_snapshot(s, series, n, p->copies[k], e);
    }
    return 0;
}
