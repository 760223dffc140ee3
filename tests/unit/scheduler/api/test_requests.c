// SPDX-License-Identifier: Apache-2.0
/* One request is one piece of work, which nothing interrupts: what it may cost, and what it leaves behind. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "http.pb-c.h"
#include "proto/base/mem.h"
#include "proto/model/check_bounds.h"
#include "proto/model/limits.h"
#include "scheduler/api/describe.h"
#include "scheduler/api/handlers.h"
#include "scheduler/api/scope.h"
#include "scheduler/core/events.h"
#include "scheduler/core/fairness.h"
#include "scheduler/fanout/gather.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/release/order.h"
#include "scheduler/state/tables.h"
#include "tests/lib/heap.h"
#include "turns_rig.h"

static struct task *add_task(struct service *svc, uint32_t slot) {
    struct task *t;
    char id[32];
    snprintf(id, sizeof id, "1.9.%zu", map_len(&sched.state.tasks));
    assert_int_equal(state__add_task(&sched.state, svc, id, slot, state_newest_spec(svc), &t), 0);
    t->status.state = ORLOP__TASK_STATE__PENDING;
    t->want = ORLOP__WANT__WANT_RUN;
    return t;
}

static struct node *add_node(void) {
    struct node *n;
    assert_int_equal(state__add_node(&sched.state, "node", &n), 0);
    assert_int_equal(state__set_node_inventory(n, NULL), 0);
    n->up = true;
    return n;
}

static int door_for(Orlop__App *app, const char *tenant, bool dry) {
    Orlop__AppApplyRequest apply = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__DryRunRequest dry_run = ORLOP__DRY_RUN_REQUEST__INIT;
    struct arena a;
    apply.app = app;
    app->tenant = "";
    dry_run.apply = &apply;
    arena_init(&a, 1 << 20);
    int r = scope_apply_tenant(tenant, dry ? &dry_run.base : &apply.base, &a, NULL);
    arena_fini(&a);
    return r;
}

/* Each docker.sock is held against all other mounts, and each service against all names, before check_app has its turn. */
static void test_long_lists_of_a_tenants_app_end_at_the_door(void **) {
    static Orlop__Mount *mounts[LIMIT_SERVICE_MOUNTS + 1];
    static Orlop__Service *services[CHECK_SERVICES_MAX + 1];
    struct shop s;
    tenancy_shop_init(&s, "");
    for (size_t i = 0; i < array_len(mounts); i++) mounts[i] = &s.mount;
    for (size_t i = 0; i < array_len(services); i++) services[i] = &s.web;
    s.web.mounts = mounts;
    s.app.services = services;
    for (int dry = 0; dry < 2; dry++) {
        s.app.n_services = 1;
        s.web.n_mounts = LIMIT_SERVICE_MOUNTS + 1;
        assert_int_equal(door_for(&s.app, "acme", dry), -EINVAL);
        s.web.n_mounts--;
        assert_int_equal(door_for(&s.app, "acme", dry), 0);
        s.app.n_services = CHECK_SERVICES_MAX;
        assert_int_equal(door_for(&s.app, "acme", dry), -EINVAL);
        s.web.n_mounts = 0;
        assert_int_equal(door_for(&s.app, "acme", dry), 0);
        s.app.n_services++;
        assert_int_equal(door_for(&s.app, "acme", dry), -EINVAL);
    }
}

/* Two have each key. */
static void test_long_mappings_are_put_in_order_at_once(void **) {
    enum { N = 2000, FEW = 20 };
    static Orlop__KeyValue labels[N], *rising[N], *falling[N];
    static char keys[N][8];
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    struct shop old, new;
    for (int i = 0; i < N; i++) {
        snprintf(keys[i], sizeof *keys, "%d", i / 2);
        labels[i] = (Orlop__KeyValue) ORLOP__KEY_VALUE__INIT;
        labels[i].key = keys[i];
        rising[i] = falling[N - 1 - i] = &labels[i];
    }
    tenancy_shop_init(&old, "acme");
    tenancy_shop_init(&new, "acme");
    old.volume.labels = rising;
    new.volume.labels = falling;
    old.volume.n_labels = new.volume.n_labels = N;
    r.app = &new.app;
    seen.compared = 0;
    order_lists_like_old_manifest(&r, &old.app);
    assert_in_range(seen.compared, 0, FEW * N);
    for (int i = 0; i < N; i++) assert_ptr_equal(falling[i], &labels[i ^ 1]);
}

static void test_a_service_that_many_need_is_looked_at_few_times(void **state) {
    enum { N = 50, REPLICAS = 600, FEW = 20 };
    static Orlop__Service all[N], *list[N];
    static char names[N][8];
    Orlop__Dependency on = ORLOP__DEPENDENCY__INIT, *ons[] = {&on};
    Orlop__WhyRequest q = ORLOP__WHY_REQUEST__INIT;
    struct shop s;
    tenancy_shop_init(&s, "");
    s.app.name = q.app = s.network.name = s.volume.name = "deep";
    on.service = "web";
    on.condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    for (int i = 0; i < N; i++) {
        snprintf(names[i], sizeof *names, "s%d", i);
        all[i] = s.web;
        all[i].name = i ? names[i] : "web";
        all[i].replicas = i ? 1 : REPLICAS;
        all[i].depends_on = ons;
        all[i].n_depends_on = i > 0;
        list[N - 1 - i] = &all[i]; /* web fills a plan */
    }
    s.app.services = list;
    s.app.n_services = N;
    assert_int_equal(tenancy_up(*state, &s).code, 0);
    start(*state, 2);
    struct service *web = state_service(&sched.state, "deep", "web");
    struct task *first = add_task(web, 1);
    first->status.state = ORLOP__TASK_STATE__RUNNING;
    first->status.started_unix_ms = 1;
    state__assign_task_to_node(first, add_node(), true);
    for (uint32_t slot = 2; slot <= REPLICAS; slot++) add_task(web, slot);
    for (int i = 1; i < N; i++) add_task(state_service(&sched.state, "deep", names[i]), 1);
    memset(&seen, 0, sizeof seen);
    api__why(&sched, client, &q.base);
    assert_int_equal(seen.answers, 1);
    assert_in_range(seen.looks, REPLICAS, FEW * REPLICAS);

    static struct plan p;
    seen.looks = 0;
    plan_init(&p, &sched.state, sched.state.now_ms, UINT64_MAX);
    assert_int_equal(plan_app(&p, web->app), 0);
    plan_fini(&p);
    assert_in_range(seen.looks, REPLICAS, FEW * REPLICAS);
}

/* In APP two services with a priority wait by turns, for more room than there is. How many are told why. */
static size_t told_why(const char *app, uint32_t replicas) {
    struct describe d;
    struct err why;
    size_t told = 0;
    describe_init(&d, &sched);
    for (uint32_t i = 0; i < 2 * replicas; i++) {
        struct service *svc = state_service(&sched.state, app, i % 2 ? "web" : "twin");
        describe_trouble(&d, add_task(svc, i / 2 + 1), &why);
        told += why.code == -ENOSPC;
    }
    arena_fini(&d.arena);
    return told;
}

static void up_twins(struct fixture *f, const char *tenant, uint32_t replicas) {
    Orlop__Choice choice = ORLOP__CHOICE__INIT;
    struct shop s;
    tenancy_shop_init(&s, tenant);
    choice.priority = 1;
    s.web.choice = &choice;
    s.web.replicas = replicas;
    s.resources.memory_reservation_bytes = s.resources.memory_limit_bytes;
    s.web.n_mounts = s.web.n_networks = s.app.n_volumes = s.app.n_networks = 0;
    Orlop__Service twin = s.web, *both[] = {&s.web, &twin};
    twin.name = "twin";
    s.app.name = "twins";
    s.app.services = both;
    s.app.n_services = 2;
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_one_answer_has_few_searches_for_a_tenant(void **state) {
    enum { N = 1500 };
    assert_int_equal(tenancy_set(*state, tenancy_tenant("big"), true).code, 0);
    up_twins(*state, "big", N);
    up_twins(*state, "", N);
    start(*state, 2);
    add_node();
    assert_in_range(told_why("big@twins", N), 1, 2 * N - 1);
    assert_int_equal(told_why("twins", N), 2 * N);
}

/* They have no end, but for a page that nobody may read. */
static void test_an_event_does_not_measure_all_labels(void **state) {
    enum { N = 32 };
    size_t page = (size_t) getpagesize();
    char *text = mmap(NULL, 3 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    Orlop__KeyValue labels[N], *list[N];
    Orlop__Event e;
    assert_int_equal(mprotect(text + 2 * page, page, PROT_NONE), 0);
    memset(text, 'x', 2 * page);
    for (size_t i = 0; i < N; i++) {
        labels[i] = (Orlop__KeyValue){.key = "k", .value = i == 1 ? "v" : text};
        list[i] = &labels[i];
    }
    labels[N - 1].value = text + 2 * page;
    start(*state, 2);
    const struct task *t = add_task(state_service(&sched.state, "acme@shop", "web"), 1);
    Orlop__Service *def = (void *) (uintptr_t) t->def->def;
    def->labels = list;
    def->n_labels = N;
    uint64_t at = events_next(sched.events);
    events_note(sched.events, &(struct change){.kind = CHANGE_TASK_CREATED, .task = t});
    def->n_labels = 0;
    assert_true(events_get(sched.events, &at, &e));
    assert_int_equal(e.labels.len, sizeof "k=v");
    assert_memory_equal(e.labels.data, "k=v", e.labels.len);
    munmap(text, 3 * page);
}

static void test_an_overview_that_was_given_keeps_nothing(void **state) {
    Orlop__OverviewRequest q = ORLOP__OVERVIEW_REQUEST__INIT;
    start(*state, 2);
    memset(&seen, 0, sizeof seen);
    q.tenant = "acme";
    api__overview(&sched, client, &q.base);
    assert_int_equal(seen.answers, 1); /* and its client does not end the stream */
    size_t boards = map_len(&sched.boards);
    if (seen.ops->closed) seen.ops->closed(seen.ctx, client, &(struct err){0});
    assert_int_equal(boards, 0);
}

static void test_who_follows_logs_forgets_tasks_that_are_gone(void **state) {
    enum { N = 100 };
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    struct task *tasks[N];
    start(*state, N);
    struct node *n = add_node();
    for (uint32_t i = 0; i < N; i++) {
        tasks[i] = add_task(state_service(&sched.state, "acme@shop", "web"), i + 1);
        state__assign_task_to_node(tasks[i], n, true);
    }
    q.app = "acme@shop";
    q.follow = true;
    q.tail = 1;
    api__logs(&sched, client, &q.base);
    for (size_t i = 0; i < N; i++) assert_int_equal(state__delete_task(&sched.state, tasks[i]), 0);
    size_t before = heap_bytes();
    fairness_run_waiters(&sched);
    size_t after = heap_bytes();
    seen.ops->closed(seen.ctx, client, &(struct err){0});
    assert_true(after + N / 2 * STATE_NAME_MAX < before);
}

/* How many tasks' logs the nodes are asked for. */
static size_t logs_read(const char *name, int32_t tail) {
    static size_t n;
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    q.app = "acme@shop";
    q.services = &name;
    q.n_services = 1;
    q.tail = tail;
    n = 0;
    logs_asked = &n;
    api__logs(&sched, client, &q.base);
    logs_asked = NULL;
    seen.ops->closed(seen.ctx, client, &(struct err){0});
    return n;
}

static void test_a_container_that_has_moved_has_one_tail(void **state) {
    struct node *other;
    start(*state, 1);
    struct service *web = state_service(&sched.state, "acme@shop", "web");
    struct task *old = add_task(web, 1), *new = add_task(web, 1);
    assert_int_equal(state__add_node(&sched.state, "other", &other), 0);
    assert_int_equal(state__set_node_inventory(other, NULL), 0);
    state__assign_task_to_node(old, add_node(), true);
    state__assign_task_to_node(new, other, true);
    old->status.state = ORLOP__TASK_STATE__FAILED;
    assert_int_equal(logs_read("web", 1), 2); /* the new one has nothing to say yet */
    new->status.state = ORLOP__TASK_STATE__RUNNING;
    assert_int_equal(logs_read("web", 1), 1);
    assert_int_equal(logs_read("web", -1), 2);
    assert_int_equal(logs_read(old->id, 1), 1);
    old->status.state = ORLOP__TASK_STATE__RUNNING;
    assert_int_equal(logs_read("web", 1), 2);
}

/* Into a container of APP that has never run. There is no node for it, and its stream stays open. */
static int copy_into_new(const char *app) {
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    struct task *t = add_task(state_service(&sched.state, app, "web"), 1);
    t->status.state = ORLOP__TASK_STATE__SHUTDOWN;
    q.app = app;
    q.task = t->id;
    memset(&seen, 0, sizeof seen);
    api__copy_container_files(&sched, client, &q.base);
    return seen.code;
}

static void test_tenants_leave_places_for_copies(void **state) {
    enum { MANY = 32 };
    const char *const apps[] = {"acme@shop", "globex@shop", "shop"};
    const struct bus_stream_ops *ops = NULL;
    void *open[3 * MANY];
    size_t n = 0, got[3] = {0};
    start(*state, 2);
    for (size_t i = 0; i < array_len(apps); i++)
        for (; got[i] < MANY && copy_into_new(apps[i]) != -EBUSY; got[i]++) {
            ops = seen.ops;
            open[n++] = seen.ctx;
        }
    while (n) ops->closed(open[--n], client, &(struct err){0});
    for (size_t i = 0; i < array_len(apps); i++) assert_in_range(got[i], 1, MANY - 1);
}

/* Each keeps its figures for as long as its client does not read them. */
static void test_viewers_leave_memory_for_figures(void **state) {
    static const struct gather_ops none = {.size = 1};
    struct gather *g;
    void *open[GATHERINGS_MAX];
    size_t n = 0;
    start(*state, 2);
    for (sched.for_onlooker = true; (g = gather_open(&sched, client, "", &none));) {
        g->arena.used = GATHER_BYTES - 1;
        open[n++] = seen.ctx;
    }
    sched.for_onlooker = false;
    g = gather_open(&sched, client, "", &none);
    if (g) open[n++] = seen.ctx;
    while (n) seen.ops->closed(open[--n], client, &(struct err){0});
    assert_non_null(g);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, tenancy_setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_long_lists_of_a_tenants_app_end_at_the_door),
        cmocka_unit_test(test_long_mappings_are_put_in_order_at_once),
        T(test_a_service_that_many_need_is_looked_at_few_times),
        T(test_one_answer_has_few_searches_for_a_tenant),
        T(test_an_overview_that_was_given_keeps_nothing),
        T(test_who_follows_logs_forgets_tasks_that_are_gone),
        T(test_a_container_that_has_moved_has_one_tail),
        T(test_an_event_does_not_measure_all_labels),
        T(test_tenants_leave_places_for_copies),
        T(test_viewers_leave_memory_for_figures),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
