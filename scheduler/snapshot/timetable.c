// SPDX-License-Identifier: Apache-2.0
#include "timetable.h"

#include <stdio.h>

#include "create.h"
#include "proto/schedule.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "scheduler/core/times.h"
#include "scheduler/state/snaps.h"

struct series {
    int64_t moment_s;  /* that is, or was last, tried */
    int64_t next_s;    /* nothing is to be done before */
    uint64_t revision; /* that this is of */
    unsigned tries;
    bool seen; /* by this tick */
};

static const char *schedule_of(const Orlop__Service *def) {
    return def->snapshot ? def->snapshot->schedule : "";
}

static int64_t newest_of_series(const struct state *s, const char *app, const char *schedule) {
    const Orlop__Snap *m;
    int64_t newest_ms = 0;
    for (size_t i = 0; (m = snaps_next(s, &i));)
        if (m->moment_unix_ms > newest_ms && str_eq(m->schedule, schedule) && str_eq(m->app, app))
            newest_ms = m->moment_unix_ms;
    return newest_ms;
}

static void take_series(struct snapshots *x, const struct app *a,
                        const Orlop__SnapshotPolicy *policy, uint64_t id) {
    auto_free char **services = mem_array(a->spec->app->n_services, sizeof *services);
    struct create_order o = {
        .app = a, .services = services, .name = "", .id = id, .policy = policy};
    for (size_t i = 0; services && i < a->spec->app->n_services; i++)
        if (str_eq(schedule_of(a->spec->app->services[i]), policy->schedule))
            services[o.n_services++] = a->spec->app->services[i]->name;
    if (services) create_snapshot(x, &o);
}

static void look_at_series(struct snapshots *x, const struct app *a,
                           const Orlop__SnapshotPolicy *policy, struct series *e, const char *key) {
    int64_t now_s = sched_now_ms(x->sched) / 1000;
    struct schedule when;
    if (schedule_parse(policy->schedule, policy->zone, &when, NULL) < 0) return;
    int64_t from_ms = newest_of_series(&x->sched->state, a->name, policy->schedule);
    if (!from_ms) from_ms = a->updated_ms;
    int64_t moment_s = schedule_last(&when, from_ms / 1000, now_s);
    e->revision = a->spec->revision;
    e->next_s = schedule_next(&when, now_s);
    if (moment_s != e->moment_s) e->tries = 0;
    e->moment_s = moment_s;
    if (!moment_s || e->tries++ >= TIMETABLE_TRIES) return;
    if (e->next_s > now_s + TIMETABLE_AGAIN_S) e->next_s = now_s + TIMETABLE_AGAIN_S;
    take_series(x, a, policy, str_hash(key, strlen(key)) + (uint64_t) moment_s);
}

/* Nobody has asked, so a tenant's wait as its requests do. */
static void look_if_due(struct snapshots *x, const struct app *a,
                        const Orlop__SnapshotPolicy *policy, struct series *e, const char *key) {
    struct times_work work;
    bool rests = sched_now_ms(x->sched) / 1000 < e->next_s && e->revision == a->spec->revision;
    if (rests || map_get(&x->creations, a->name) ||
        times_wait_ms(x->sched, a->name, TIMES_REQUESTS))
        return;
    times_begin(&work, a->name);
    look_at_series(x, a, policy, e, key);
    times_end(x->sched, &work, TIMES_REQUESTS);
}

static void look_at_schedules(struct snapshots *x, const struct app *a) {
    char key[TENANT_FULL_MAX + SCHEDULE_TEXT_MAX + 2];
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        if (!*schedule_of(def)) continue;
        snprintf(key, sizeof key, "%s %s", a->name, schedule_of(def));
        struct series *e = map_get(&x->tried, key);
        if (!e && (!(e = mem_zalloc(sizeof *e)) || map_set(&x->tried, key, e) < 0))
            sched_die("no memory");
        if (!e->seen) look_if_due(x, a, def->snapshot, e, key);
        e->seen = true;
    }
}

void timetable_tick(struct snapshots *x) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&x->sched->state.apps, &i, NULL, &value);) {
        const struct app *a = value;
        if (a->spec->takes_snapshots && !a->removing) look_at_schedules(x, a);
    }
    for (size_t i = 0; map_next(&x->tried, &i, &key, &value);) {
        struct series *e = value;
        if (e->seen)
            e->seen = false;
        else
            mem_free(map_del(&x->tried, key));
    }
}

void timetable_fini(struct snapshots *x) {
    void *e;
    for (size_t i = 0; map_next(&x->tried, &i, NULL, &e);) mem_free(e);
    map_fini(&x->tried);
}
