// SPDX-License-Identifier: Apache-2.0
/* What happens because time passes: jobs, and services that scale by themselves. */
#include <time.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scenario_int.h"
#include "scheduler/features/jobs/jobs.h"
#include "scheduler/features/jobs/state/cron.h"
#include "scheduler/plan/autoscaler.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"

static void set_clock(struct scenario *sc, const char **w) {
    struct tm tm = {0};
    ensure(strptime(w[1], "%Y-%m-%d", &tm) && strptime(w[2], "%H:%M:%S", &tm));
    sc->wall_ahead_ms = (int64_t) timegm(&tm) * 1000 - sc->now_ms;
}

/* TIMES: so many leaders propose what each has found in the same state; 0: it dies before the log has it. */
static void tick(struct scenario *sc, int times) {
    struct plan p;
    struct arena a;
    void *app;
    plan_init(&p, &sc->s, sc->now_ms, UINT64_MAX);
    for (size_t i = 0; map_next(&sc->s.apps, &i, NULL, &app);)
        ensure(cron_plan(&p, app, sc->now_ms + sc->wall_ahead_ms) == 0 &&
               autoscaler_plan(&p, app, &sc->figures) == 0);
    arena_init(&a, 1 << 20);
    for (size_t i = 0; i < p.n; i++) /* they borrow names of what they may remove */
        ensure((p.entries[i] = arena_copy(&a, &p.entries[i]->base)));
    while (p.n && times--) scenario__apply(sc, p.entries, p.n);
    arena_fini(&a);
    plan_fini(&p);
}

static void run_by_hand(struct scenario *sc, const char **w) {
    Orlop__JobRunRequest r = ORLOP__JOB_RUN_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = w[1];
    r.service = w[2];
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_JOB_RUN, &r);
}

static void decide_canary(struct scenario *sc, const char **w) {
    Orlop__CanaryDecideRequest r = ORLOP__CANARY_DECIDE_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = w[1];
    r.action = w[2];
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_CANARY_DECIDE, &r);
}

static void history(struct scenario *sc, const struct service *job) {
    struct describe d = {.s = &sc->s, .acked_idx = UINT64_MAX, .now_ms = sc->now_ms};
    arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
    const Orlop__JobInfo *m = describe_job(&d, job);
    ensure(m);
    buf_printf(sc->out, "  next: %s; %lu skipped\n", *m->next ? m->next : "none",
               (unsigned long) m->skipped);
    for (size_t i = 0; i < m->n_runs; i++)
        buf_printf(sc->out, "  %s, %s: %s%s%s\n", m->runs[i]->name, m->runs[i]->due,
                   m->runs[i]->state, *m->runs[i]->detail ? ": " : "", m->runs[i]->detail);
    arena_fini(&d.arena);
}

static const char *option(const char **w, size_t n, const char *key, const char *otherwise) {
    for (size_t i = 0; i < n; i++)
        if (str_starts(w[i], key)) return w[i] + strlen(key);
    return otherwise;
}

static uint64_t number(const char *text) {
    uint64_t v;
    ensure(str_to_u64(text, UINT64_MAX, &v) == 0);
    return v;
}

static void load(struct scenario *sc, const struct service *svc, const char **w, size_t n) {
    for (uint64_t second = number(w[3]); svc && second > 0; second--) {
        sc->now_ms += 1000;
        sc->cpu_usec += number(option(w, n, "cpu=", "0")) * 1000;
        list_each_entry (const struct task, t, &svc->tasks, service_link) {
            Orlop__TaskUsage u = ORLOP__TASK_USAGE__INIT;
            if (!t->node || t->slot == number(option(w, n, "silent=", "0"))) continue;
            u.task = t->id;
            u.time_usec = (uint64_t) sc->now_ms * 1000;
            u.cpu_usec = sc->cpu_usec;
            ensure(samples_record(&sc->figures, &sc->s, option(w, n, "from=", t->node->name), &u,
                                  sc->now_ms) == 0);
        }
        tick(sc, 1);
        svc = state_service(&sc->s, w[1], w[2]);
        samples_expire(&sc->figures, sc->now_ms);
    }
}

static void tell(struct scenario *sc, const struct service *svc) {
    char text[AUTOSCALER_TEXT_MAX];
    autoscaler_describe(&sc->figures, svc, sc->now_ms, text);
    buf_printf(sc->out, "  %s\n", text);
}

static void show_accepted(struct scenario *sc, const struct app *a) {
    static const char *const causes[] = {"deployment", "rollback",           "restore",
                                         "revert",     "revert of settings", "staged release"};
    struct spec *p = release_pin_accepted(a);
    ensure(p);
    buf_printf(sc->out, "  after a %s:", causes[app_history_at(a, 0)->cause]);
    for (size_t i = 0; i < p->app->n_services; i++)
        buf_printf(sc->out, " %s x%u", p->app->services[i]->image, p->app->services[i]->replicas);
    buf_printf(sc->out, "\n");
    spec_unpin(p);
    map_each (const struct service, run, &a->services) {
        const Orlop__Service *def = run->oneoff ? spec_find(run->oneoff, run->name)->def : NULL;
        if (def) buf_printf(sc->out, "  %s has %s\n", def->container_name, def->image);
    }
}

static void show_settings(struct scenario *sc, const char *title, const Orlop__App *app) {
    buf_printf(sc->out, "  %s:", title);
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        buf_printf(sc->out, "%s %s x%u", i ? "," : "", def->image, def->replicas);
        for (size_t k = 0; k < def->n_routes; k++) buf_printf(sc->out, " %s", def->routes[k]->host);
        for (size_t k = 0; k < def->n_ports; k++)
            buf_printf(sc->out, " :%u", def->ports[k]->published);
    }
    buf_printf(sc->out, "\n");
}

static void show_releases(struct scenario *sc, const struct app *a) {
    const struct spec *target = app_history_rollback_target(a);
    struct spec *accepted = release_pin_accepted(a);
    ensure(accepted);
    show_settings(sc, "running", a->spec->app);
    show_settings(sc, "accepted", accepted->app);
    if (target) show_settings(sc, "rollback", target->app);
    spec_unpin(accepted);
}

bool scenario__periodic(struct scenario *sc, const char **w, size_t n) {
    const char *c = w[0];
    if (str_eq(c, "clock"))
        set_clock(sc, w);
    else if (str_eq(c, "tick"))
        tick(sc, n == 1 ? 1 : str_eq(w[1], "twice") ? 2 : 0);
    else if (str_eq(c, "job"))
        run_by_hand(sc, w);
    else if (str_eq(c, "canary"))
        decide_canary(sc, w);
    else if (str_eq(c, "accepted"))
        show_accepted(sc, state_app(&sc->s, w[1]));
    else if (str_eq(c, "releases"))
        show_releases(sc, state_app(&sc->s, w[1]));
    else if (str_eq(c, "history"))
        history(sc, state_service(&sc->s, w[1], w[2]));
    else if (str_eq(c, "load"))
        load(sc, state_service(&sc->s, w[1], w[2]), w, n);
    else if (str_eq(c, "figures"))
        tell(sc, state_service(&sc->s, w[1], w[2]));
    else if (str_eq(c, "leader"))
        samples_fini(&sc->figures);
    else
        return false;
    return true;
}
