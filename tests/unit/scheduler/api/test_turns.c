// SPDX-License-Identifier: Apache-2.0
/* The loop's time: what a tenant takes of it is counted, and who has had his share waits while others go on.
 * Time that was spent is said, not spent. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/api/handlers.h"
#include "scheduler/api/write.h"
#include "scheduler/core/events.h"
#include "scheduler/core/fairness.h"
#include "scheduler/features/jobs/jobs.h"
#include "scheduler/features/tenants/request_limit.h"
#include "scheduler/features/tenants/state/quota_counts.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/periodic.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "tests/lib/made.h"
#include "turns_rig.h"

static const int64_t HOUR_NS = INT64_C(3600) * 1000000000, HOUR_MS = 3600000;

static void test_a_viewer_asks_at_no_tenants_cost(void **state) {
    Orlop__ForTenant m = ORLOP__FOR_TENANT__INIT;
    struct arena a;
    size_t len;
    start(*state, 2);
    m.tenant = "acme";
    m.method = ORLOP__METHOD__APP_LIST;
    m.own = true;
    auto_free uint8_t *body = pb_pack(&m.base, &len);
    arena_init(&a, 1 << 20);
    for (int passed_on = 0; passed_on < 2; passed_on++) {
        const struct bus_peer peer = {.role = passed_on ? ROLE_SCHEDULER : ROLE_VIEWER};
        struct scope q = {.method = ORLOP__METHOD__FOR_TENANT, .body = body, .len = len};
        assert_int_equal(scope_resolve_tenant(&sched, &peer, &a, &q, NULL), 0);
        assert_int_equal(q.own, passed_on);
    }
    arena_fini(&a);
}

static void test_requests_wait_when_their_time_is_used(void **state) {
    struct scope acme = {.tenant = "acme", .own = true}, globex = {.tenant = "globex", .own = true};
    struct cpu_budget_work w;
    struct err why = {0};
    start(*state, 2);
    cpu_budget_charge(&sched, "acme@shop", CPU_BUDGET_PLANS, HOUR_NS); /* it can still say `down` */
    assert_int_equal(scope_begin_cpu_budget(&sched, &acme, &w, &why), 0);
    w.began_ns -= HOUR_NS;
    cpu_budget_end(&sched, &w, CPU_BUDGET_REQUESTS);
    assert_int_equal(scope_begin_cpu_budget(&sched, &acme, &w, &why), -EAGAIN);
    assert_non_null(strstr(why.text, "tenant acme exceeded their share of scheduler CPU time"));
    assert_non_null(strstr(events_limit(sched.events, "acme@", 0), "scheduler CPU time"));
    assert_int_equal(scope_begin_cpu_budget(&sched, &globex, &w, NULL), 0);
    acme.own = false; /* an administrator acts for it */
    assert_int_equal(scope_begin_cpu_budget(&sched, &acme, &w, NULL), 0);
}

static void test_a_large_request_counts_for_more(void **state) {
    struct scope q = {.tenant = "acme", .own = true, .len = 7 << 20};
    Orlop__Tenant t = tenancy_tenant("acme");
    start(*state, 2);
    t.requests = 1; /* it gets through at all, and takes all that was saved */
    assert_int_equal(tenants_validate_and_store(&sched.state, &t, NULL), 0);
    assert_int_equal(request_limit_admit(&sched, &q, false, NULL), 0);
    assert_int_equal(request_limit_admit(&sched, &q, false, NULL), -EAGAIN);
}

static void test_tenants_together_leave_time(void **state) {
    start(*state, 2);
    cpu_budget_charge(&sched, "acme@", CPU_BUDGET_PLANS, HOUR_NS);
    assert_in_range(cpu_budget_wait_ms(&sched, "acme@", CPU_BUDGET_PLANS), 7 * HOUR_MS,
                    8 * HOUR_MS);
    cpu_budget_charge(&sched, "globex@", CPU_BUDGET_PLANS, 1);
    for (char name[] = "a"; *name < 'e'; ++*name) { /* six tenants: 32 parts */
        Orlop__Tenant t = tenancy_tenant(name);
        char of[] = {*name, '@', 0};
        assert_int_equal(tenants_validate_and_store(&sched.state, &t, NULL), 0);
        cpu_budget_charge(&sched, of, CPU_BUDGET_PLANS, 1);
    }
    cpu_budget_charge(&sched, "globex@", CPU_BUDGET_PLANS, HOUR_NS);
    assert_in_range(cpu_budget_wait_ms(&sched, "globex@", CPU_BUDGET_PLANS), 31 * HOUR_MS,
                    32 * HOUR_MS);
}

static void test_applying_counts_for_whose_app_it_is(void **state) {
    struct fixture *f = *state;
    Orlop__AppRestartRequest r = ORLOP__APP_RESTART_REQUEST__INIT;
    start(f, 2);
    r.request = tenancy_request(f);
    r.app = "acme@shop";
    apply_one(ORLOP__ENTRY__WHAT_APP_RESTART, &r);
    assert_non_null(map_get(&sched.tenants_times, "acme"));
    assert_int_equal(map_len(&sched.tenants_times), 1);
}

/* It makes no plans, and names of apps never run out. */
static void test_a_follower_forgets_an_app_that_is_gone(void **state) {
    Orlop__AppRemoveRequest r = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__EntryAppDelete e = ORLOP__ENTRY_APP_DELETE__INIT;
    start(*state, 2);
    sched.ready = false;
    r.request = tenancy_request(*state);
    r.app = e.app = "acme@shop";
    apply_one(ORLOP__ENTRY__WHAT_APP_REMOVE, &r);
    apply_one(ORLOP__ENTRY__WHAT_APP_DELETE, &e);
    assert_null(state_app(&sched.state, e.app));
    assert_null(map_get(&sched.apps, e.app));
}

static void test_an_idle_app_leaves_the_work_table(void **state) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    start(*state, 2);
    sched__app_planning_state(&sched, "acme@shop")->dirty = true;
    for (int i = 0; i < 100 && map_get(&sched.apps, "acme@shop"); i++) {
        plan_init(p, &sched.state, sched.state.now_ms, UINT64_MAX);
        fairness_plan_dirty_apps(&sched, p);
        assert_int_equal(made_apply_all(&sched.state, p->entries, p->n, NULL), 0);
        plan_fini(p);
    }
    assert_null(map_get(&sched.apps, "acme@shop"));
}

/* There are enough apps for the index to be rebuilt twice. */
static void test_container_names_are_found_without_a_scan(void **state) {
    struct state own, *s = &own;
    const struct app *found;
    char name[16], line[64];
    (void) state;
    state_init(s);
    s->rules = STATE_VERSION_NEWEST;
    for (int i = 0; i < 200; i++) {
        snprintf(name, sizeof name, "c%d", i);
        snprintf(line, sizeof line, "service s container=%s", name);
        assert_true(derived_app_of_container_name(s, name, &found) && !found);
        made_app(s, name, (const char *[]){line}, 1);
        assert_true(derived_app_of_container_name(s, name, &found) && found == state_app(s, name));
    }
    made_app(s, "twin", (const char *[]){line}, 1);
    assert_false(derived_app_of_container_name(s, name, &found));
    state_fini(s);
}

struct counted {
    struct sched_waiter waiter;
    unsigned turns;
};

static void count_turn(struct sched_waiter *w) {
    container_of(w, struct counted, waiter)->turns++;
}

static void long_turn(struct sched_waiter *w) {
    count_turn(w);
    cpu_budget_charge(&sched, w->app, CPU_BUDGET_WAITERS, HOUR_NS);
}

static void test_waiters_are_put_off_and_come_first_then(void **state) {
    struct counted w[] = {{.waiter = {.turn = long_turn, .app = "acme@shop"}},
                          {.waiter = {.turn = long_turn, .app = "acme@"}},
                          {.waiter = {.turn = count_turn, .app = "globex@shop"}},
                          {.waiter = {.turn = count_turn}}};
    start(*state, 2);
    for (size_t i = 0; i < array_len(w); i++) sched_add_waiter(&sched, &w[i].waiter);
    fairness_run_waiters(&sched);
    fairness_run_waiter(&sched, &w[1].waiter);
    assert_int_equal(w[1].turns, 0);
    assert_true(w[0].turns == 1 && w[2].turns == 1 && w[3].turns == 1);
    assert_in_range(sched.look_ms - sched_now_ms(&sched), 7 * HOUR_MS, 9 * HOUR_MS);
    assert_non_null(map_get(&sched.tenants_times, "globex")); /* each turn is measured */
    cpu_budget_fini(&sched);                                  /* the time has passed */
    fairness_run_waiters(&sched);
    assert_true(w[0].turns == 1 && w[1].turns == 1);
    sched.ready = false; /* all are to ask the next leader */
    fairness_run_waiters(&sched);
    assert_true(w[0].turns == 2 && w[1].turns == 2);
    assert_true(sched.look_ms == INT64_MAX);
    for (size_t i = 0; i < array_len(w); i++) sched_drop_waiter(&w[i].waiter);
}

static void turn_that_wants_more(struct sched_waiter *w) {
    count_turn(w);
    if (container_of(w, struct counted, waiter)->turns < 3) sched__wake_loop(&sched);
}

static void test_the_loop_polls_between_two_turns(void **state) {
    struct counted w = {.waiter.turn = turn_that_wants_more};
    start(*state, 2);
    sched.ready = false; /* nothing is planned: there is no log */
    sched_add_waiter(&sched, &w.waiter);
    sched__wake_loop(&sched);
    for (unsigned polls = 1; polls <= 3; polls++) {
        (void) uv_run(&loop, UV_RUN_NOWAIT);
        assert_int_equal(w.turns, polls);
    }
    list_del(&w.waiter.link);
    sched_drop_waiter(&w.waiter);
}

/* How many tasks of APP the next plan makes. */
static size_t planned_for(const char *app) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    size_t n = 0;
    sched_replan_all_apps(&sched);
    plan_init(p, &sched.state, sched_now_ms(&sched), UINT64_MAX);
    fairness_plan_dirty_apps(&sched, p);
    for (size_t i = 0; i < p->n; i++)
        n += p->entries[i]->what_case == ORLOP__ENTRY__WHAT_TASK_CREATE &&
             str_eq(p->entries[i]->task_create->app, app);
    plan_fini(p);
    return n;
}

static void test_an_app_that_fills_plans_keeps_nobody_waiting(void **state) {
    start(*state, 2 * PLAN_ENTRIES_MAX);
    assert_int_equal(planned_for("acme@shop"), PLAN_ENTRIES_MAX);
    assert_int_equal(planned_for("shop"), 2);
    assert_true(planned_for("acme@shop") > 0);
}

static void test_plans_are_put_off(void **state) {
    start(*state, 2);
    assert_int_equal(planned_for("acme@shop"), 2);
    assert_non_null(map_get(&sched.tenants_times, "acme"));
    cpu_budget_charge(&sched, "acme@", CPU_BUDGET_PLANS, HOUR_NS);
    assert_int_equal(planned_for("acme@shop"), 0);
    assert_int_equal(planned_for("shop"), 2);
    assert_in_range(sched__app_planning_state(&sched, "acme@shop")->wake_ms - sched_now_ms(&sched),
                    7 * HOUR_MS, 9 * HOUR_MS);
}

/* An app NAME of TENANT with N jobs. */
static struct err up_jobs(struct fixture *f, const char *tenant, const char *name, size_t n) {
    Orlop__Schedule when = ORLOP__SCHEDULE__INIT;
    Orlop__Service jobs[QUOTA_PERIODIC_MAX], *list[QUOTA_PERIODIC_MAX];
    char names[QUOTA_PERIODIC_MAX][24];
    struct shop s;
    tenancy_shop_init(&s, tenant);
    when.text = "* * * * *";
    when.keep = 1;
    s.web.schedule = &when;
    s.web.replicas = 0;
    s.web.n_mounts = s.web.n_networks = s.app.n_volumes = s.app.n_networks = 0;
    for (size_t i = 0; i < n; i++) {
        *(list[i] = &jobs[i]) = s.web;
        jobs[i].name = names[i];
        snprintf(names[i], sizeof names[i], "job%zu", i);
    }
    s.app.name = name;
    s.app.services = list;
    s.app.n_services = n;
    return tenancy_up(f, &s);
}

/* How many runs the next second brings APP, all of whose jobs are due. */
static size_t runs_for(const char *app) {
    struct periodic x = {.measure.sched = &sched};
    auto_free struct plan *p = mem_alloc(sizeof *p);
    size_t n = 0;
    void *job;
    for (size_t i = 0; map_next(&state_app(&sched.state, app)->services, &i, NULL, &job);)
        ((struct service *) job)->job.last_s = 60;
    plan_init(p, &sched.state, sched_now_ms(&sched), UINT64_MAX);
    periodic_plan(&x, p);
    for (size_t i = 0; i < p->n; i++) n += str_eq(p->entries[i]->job_due->app, app);
    plan_fini(p);
    return n;
}

static void test_jobs_of_a_tenant_are_few_and_wait_as_its_requests_do(void **state) {
    struct fixture *f = *state;
    assert_int_equal(tenancy_set(f, tenancy_tenant("cron"), true).code, 0);
    assert_int_equal(up_jobs(f, "cron", "jobs", QUOTA_PERIODIC_MAX).code, 0);
    assert_non_null(
        strstr(up_jobs(f, "cron", "more", 1).text, "65 scheduled or autoscaled services"));
    assert_int_equal(up_jobs(f, "", "jobs", QUOTA_PERIODIC_MAX).code, 0);
    start(f, 2);
    assert_int_equal(runs_for("cron@jobs"), JOBS_TENANT_RUNS);

    size_t *taken = &state_app(&sched.state, "cron@jobs")->spec->arena.used, before = *taken;
    *taken = 2 * (size_t) QUOTA_BYTES_TENANT;
    assert_int_equal(runs_for("cron@jobs"), 0);
    assert_non_null(strstr(events_limit(sched.events, "cron@", 0), "its jobs cannot run"));
    *taken = before;

    cpu_budget_charge(&sched, "cron@", CPU_BUDGET_REQUESTS, HOUR_NS);
    assert_int_equal(runs_for("cron@jobs"), 0);
    assert_int_equal(runs_for("jobs"), QUOTA_PERIODIC_MAX);
}

static int dry_down(const char *app) {
    Orlop__AppRemoveRequest down = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__DryRunRequest q = ORLOP__DRY_RUN_REQUEST__INIT;
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){16, (uint8_t[16]){"a dry run"}};
    id.number = 1;
    down.request = &id;
    down.app = app;
    q.remove = &down;
    seen.code = 0;
    api__dry_run(&sched, client, &q.base);
    return seen.code;
}

static void test_no_tenant_has_each_turn_of_dry_runs(void **state) {
    start(*state, 2);
    assert_int_equal(dry_down("acme@shop"), 0);
    assert_true(sched.dry_runs.again_ns > sched.dry_runs.all.full_at);
    sched.dry_runs.all.full_at = 0; /* now is between the two */
    sched.dry_runs.again_ns = INT64_MAX;
    assert_int_equal(dry_down("acme@shop"), -EAGAIN);
    assert_int_equal(dry_down("globex@shop"), 0);
}

static bool warn_for_an_hour(const struct state *, const char *, const struct client *,
                             struct bus_stream *) {
    seen.spent_s += HOUR_MS / 1000;
    return false;
}

static void test_warnings_count_for_who_has_asked(void **state) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    struct shop s;
    start(*state, 2);
    tenancy_shop_init(&s, r.tenant = "acme");
    r.app = &s.app;
    r.request = tenancy_request(*state);
    api__propose_app_apply(&sched, client, &r, warn_for_an_hour);
    seen.applied(seen.ctx, 0, sched.state.applied_idx);
    close_client();
    assert_true(cpu_budget_wait_ms(&sched, "acme@", CPU_BUDGET_REQUESTS) > HOUR_MS);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, tenancy_setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_viewer_asks_at_no_tenants_cost),
        T(test_no_tenant_has_each_turn_of_dry_runs),
        T(test_requests_wait_when_their_time_is_used),
        T(test_a_large_request_counts_for_more),
        T(test_tenants_together_leave_time),
        T(test_applying_counts_for_whose_app_it_is),
        T(test_a_follower_forgets_an_app_that_is_gone),
        T(test_waiters_are_put_off_and_come_first_then),
        T(test_an_app_that_fills_plans_keeps_nobody_waiting),
        T(test_plans_are_put_off),
        T(test_an_idle_app_leaves_the_work_table),
        cmocka_unit_test(test_container_names_are_found_without_a_scan),
        T(test_the_loop_polls_between_two_turns),
        T(test_jobs_of_a_tenant_are_few_and_wait_as_its_requests_do),
        T(test_warnings_count_for_who_has_asked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
