// SPDX-License-Identifier: Apache-2.0
#include "snap_schedule.h"

#include <stdio.h>

#include "create.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/schedule.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/features/jobs/state/cron.h"
#include "scheduler/features/snapshots/state/snaps.h"

struct series {
    int64_t moment_s;     /* scheduled time of the current or last attempt */
    int64_t next_s;       /* time of the next check */
    uint64_t revision;    /* app revision at the last check */
    int64_t checked_s;    /* when next_s was computed */
    uint64_t last_id;     /* of the snapshot that was taken last */
    int64_t last_seen_ms; /* when this leader first saw that one; monotonic */
    struct err failure;   /* the latest error since snapshot last_id */
    unsigned tries;
    bool seen; /* visited in this tick */
};

enum { SERIES_KEY_MAX = TENANT_FULL_MAX + SCHEDULE_TEXT_MAX + 2 };

static struct series *find_series(const struct snapshots *x, const char *app, const char *schedule,
                                  char key[static SERIES_KEY_MAX]) {
    snprintf(key, SERIES_KEY_MAX, "%s %s", app, schedule);
    return map_get(&x->tried, key);
}

static void on_series_failed(struct snapshots *x, const char *app, const char *schedule,
                             const struct err *why) {
    char key[SERIES_KEY_MAX];
    struct series *e = find_series(x, app, schedule, key);
    if (e) e->failure = *why;
}

const char *snap_schedule_failure(const struct snapshots *x, const char *app, const char *schedule,
                                  const Orlop__Snap *last) {
    char key[SERIES_KEY_MAX];
    const struct series *e = find_series(x, app, schedule, key);
    return e && e->failure.code && e->last_id == (last ? last->id : 0) ? e->failure.text : NULL;
}

static const char *schedule_of(const Orlop__Service *def) {
    return def->snapshot ? def->snapshot->schedule : "";
}

/* Uses creation order, because snapshot timestamps may come from a wrong clock. NULL: there is none. */
static const Orlop__Snap *last_scheduled_snapshot(const struct state *s, const char *app,
                                                  const char *schedule) {
    const Orlop__Snap *m, *last = NULL;
    for (size_t i = 0; (m = snaps_next_of_app(s, app, &i));)
        if (str_eq(m->schedule, schedule)) last = m;
    return last;
}

/* Scheduled times after the result are due. As for jobs, a clock that was set back a little repeats nothing; after a
 * larger correction the schedule restarts with its latest time. */
static int64_t last_handled_time_s(const struct app *a, const Orlop__Snap *last, int64_t now_s) {
    if (!last) return a->updated_ms / 1000;
    int64_t last_s = last->moment_unix_ms / 1000;
    return last_s > now_s + CRON_CORRECTION_S ? 0 : last_s;
}

static void take_scheduled_snapshot(struct snapshots *x, const struct app *a,
                                    const Orlop__SnapshotPolicy *policy, const struct series *e,
                                    const char *key) {
    /* After a clock correction a scheduled time can recur. last_id keeps the ID unique. */
    const uint64_t id_parts[] = {str_hash(key, strlen(key)), (uint64_t) e->moment_s, e->last_id};
    auto_free const char **services = mem_array(a->spec->app->n_services, sizeof *services);
    struct create_order o = {.app = a,
                             .services = services,
                             .name = "",
                             .id = str_hash((const char *) id_parts, sizeof id_parts),
                             .policy = policy,
                             .failed = on_series_failed,
                             .elapsed_ms = clock_mono_ms() - e->last_seen_ms};
    for (size_t i = 0; services && i < a->spec->app->n_services; i++)
        if (str_eq(schedule_of(a->spec->app->services[i]), policy->schedule))
            services[o.n_services++] = a->spec->app->services[i]->name;
    if (services) create_snapshot(x, &o);
}

static void take_snapshot_if_due(struct snapshots *x, const struct app *a,
                                 const Orlop__SnapshotPolicy *policy, struct series *e,
                                 const char *key) {
    int64_t now_s = sched_now_ms(x->sched) / 1000;
    struct schedule when;
    if (schedule_parse(policy->schedule, policy->zone, &when, NULL) < 0) return;
    const Orlop__Snap *last = last_scheduled_snapshot(&x->sched->state, a->name, policy->schedule);
    uint64_t last_id = last ? last->id : 0;
    if (!e->last_seen_ms || e->last_id != last_id) e->last_seen_ms = clock_mono_ms();
    if (e->last_id != last_id) e->failure = (struct err){0};
    e->last_id = last_id;
    int64_t moment_s = schedule_last_run_between(&when, last_handled_time_s(a, last, now_s), now_s);
    e->checked_s = now_s;
    e->revision = spec_id(a->spec);
    e->next_s = schedule_next(&when, now_s);
    if (moment_s != e->moment_s) e->tries = 0;
    e->moment_s = moment_s;
    if (!moment_s || e->tries++ >= SNAP_SCHEDULE_TRIES) return;
    if (e->next_s > now_s + SNAP_SCHEDULE_AGAIN_S) e->next_s = now_s + SNAP_SCHEDULE_AGAIN_S;
    take_scheduled_snapshot(x, a, policy, e, key);
}

/* Scheduled snapshots count against the tenant's CPU budget for requests. */
static void poll_schedule_within_budget(struct snapshots *x, const struct app *a,
                                        const Orlop__SnapshotPolicy *policy, struct series *e,
                                        const char *key) {
    struct cpu_budget_work work;
    int64_t now_s = sched_now_ms(x->sched) / 1000;
    bool rests = now_s >= e->checked_s && now_s < e->next_s && e->revision == spec_id(a->spec);
    if (rests || map_get(&x->creations, a->name) ||
        cpu_budget_wait_ms(x->sched, a->name, CPU_BUDGET_REQUESTS))
        return;
    cpu_budget_begin(&work, a->name);
    take_snapshot_if_due(x, a, policy, e, key);
    cpu_budget_end(x->sched, &work, CPU_BUDGET_REQUESTS);
}

static void check_app_schedules(struct snapshots *x, const struct app *a) {
    char key[SERIES_KEY_MAX];
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        if (!*schedule_of(def)) continue;
        struct series *e = find_series(x, a->name, schedule_of(def), key);
        if (!e && (!(e = mem_zalloc(sizeof *e)) || map_set(&x->tried, key, e) < 0))
            sched_die("out of memory");
        if (!e->seen) poll_schedule_within_budget(x, a, def->snapshot, e, key);
        e->seen = true;
    }
}

void snap_schedule_tick(struct snapshots *x) {
    const char *key;
    void *value;
    map_each (const struct app, a, &x->sched->state.apps)
        if (a->spec->takes_snapshots && !a->removing) check_app_schedules(x, a);
    for (size_t i = 0; map_next(&x->tried, &i, &key, &value);) {
        struct series *e = value;
        if (e->seen)
            e->seen = false;
        else
            mem_free(map_del(&x->tried, key));
    }
}

void snap_schedule_fini(struct snapshots *x) {
    void *e;
    for (size_t i = 0; map_next(&x->tried, &i, NULL, &e);) mem_free(e);
    map_fini(&x->tried);
}
