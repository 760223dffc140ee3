// SPDX-License-Identifier: Apache-2.0
/* Quotas of tenants: what counts, also while it ends, and what the refusals say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/validate/check.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

static void test_quotas_are_told_by_what_is_exceeded(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.cpu_millis = 1000;
    t.memory_bytes = 128 << 20;
    t.tasks = 2;
    t.volumes = 1;
    t.ports = 1;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0); /* exactly what it may */
    s.web.working_dir = "/";
    assert_int_equal(tenancy_up(f, &s).code, 0); /* what is replaced counts no more */

    static const char *const words[] = {"quota of cpus", "quota of memory", "quota of tasks",
                                        "quota of volumes"};
    for (size_t i = 0; i < array_len(words); i++) {
        struct shop more;
        tenancy_shop_init(&more, "acme");
        Orlop__Volume second = ORLOP__VOLUME__INIT, *two[] = {&more.volume, &second};
        second.key = "more";
        second.name = "shop_more";
        if (i == 0) more.resources.cpu_limit_millis = 501;
        if (i == 1) more.resources.memory_limit_bytes = 65 << 20;
        if (i == 2)
            more.web.replicas = 3, more.resources.cpu_limit_millis = 1,
            more.resources.memory_limit_bytes = 1 << 20;
        if (i == 3) more.app.volumes = two, more.app.n_volumes = 2;
        struct err why = tenancy_up(f, &more);
        assert_int_equal(why.code, -EDQUOT);
        if (!strstr(why.text, words[i])) fail_msg("%s: %s", words[i], why.text);
    }
    s.web.resources = NULL;
    assert_non_null(strstr(tenancy_up(f, &s).text, "service web has no cpus limit"));
    s.web.resources = &s.resources;
    s.app.name = "second";
    s.network.name = "second_default";
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT); /* its apps count together */
    s.app.tenant = "";
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_who_is_above_a_lowered_quota_may_ask_for_less(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.cpu_millis = 2000;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.web.replicas = 4;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    t.cpu_millis = 500;
    assert_int_equal(tenancy_set(f, t, false).code, 0);
    s.web.replicas = 3;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    s.web.replicas = 4;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
}

/* As a tenant that publishes the range 8000 to 8001, of which an administrator has all. */
static void test_ports_are_looked_for_within_the_quota(void **state) {
    struct fixture *f = *state;
    struct shop admins, s;
    Orlop__Tenant t = tenancy_tenant("acme");
    Orlop__Port taken[2], wanted[2], *list[2];
    t.ports = 1;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    for (uint32_t i = 0; i < 2; i++) {
        orlop__port__init(&taken[i]);
        taken[i].protocol = ORLOP__PORT__PROTOCOL__TCP;
        taken[i].target = taken[i].published = 8000 + i;
        wanted[i] = taken[i];
        wanted[i].published = 0;
        wanted[i].slot = i + 1;
        wanted[i].first = 8000;
        wanted[i].last = 8001;
    }
    tenancy_shop_init(&admins, "");
    list[0] = &taken[0];
    list[1] = &taken[1];
    admins.web.ports = list;
    admins.web.n_ports = 2;
    assert_int_equal(tenancy_up(f, &admins).code, 0);
    tenancy_shop_init(&s, "acme");
    list[0] = &wanted[0];
    list[1] = &wanted[1];
    s.web.ports = list;
    s.web.n_ports = 2;
    s.web.replicas = 2;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    t.ports = 2;
    assert_int_equal(tenancy_set(f, t, false).code, 0);
    assert_int_equal(tenancy_up(f, &s).code, -EADDRINUSE);
}

/* It may take a day to end, and no quota counts its ports any more. */
static void test_what_is_to_end_keeps_no_port_from_strangers(void **state) {
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.web.ports = s.ports;
    s.web.n_ports = s.web.replicas = 1;
    s.port.published = 8080;
    s.port.host = true;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *old = tenancy_run_task(f, "acme@shop", 1);
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    tenancy_tell_to_end(old);
    s.app.tenant = "";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    const struct service *web = state_service(&f->state, "shop", "web");
    assert_int_equal(rule_check_node_constraints(old->node, web, rule_wanted(web), 0, NULL), 0);
    f->state.rules = RULES_PORTS_OF_OTHERS - 1;
    assert_int_equal(rule_check_node_constraints(old->node, web, rule_wanted(web), 0, NULL),
                     -ENOSPC);
}

static void test_no_port_of_a_range_is_the_machines_own(void **state) {
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.web.ports = s.ports;
    s.web.n_ports = s.web.replicas = s.port.slot = 1;
    s.port.first = 443;
    s.port.last = 8080;
    struct err err = tenancy_up(f, &s);
    assert_int_equal(err.code, -EINVAL);
    assert_non_null(strstr(err.text, "must not have a port below 1024"));
    s.port.first = 1024;
    assert_int_equal(tenancy_up(f, &s).code, 0);

    enum { MANY = 20 }; /* ranges, each of 65,535 - 1,024 numbers and more */
    Orlop__Port ports[MANY], *list[MANY];
    for (uint32_t i = 0; i < MANY; i++) {
        ports[i] = s.port;
        ports[i].last = 65535;
        ports[i].target = 80 + i;
        list[i] = &ports[i];
    }
    s.web.ports = list;
    s.web.n_ports = MANY;
    err = tenancy_up(f, &s);
    assert_int_equal(err.code, -EINVAL);
    assert_non_null(strstr(err.text, "published port ranges"));
    s.web.n_ports = MANY / 2;
    assert_int_equal(tenancy_up(f, &s).code, 0);

    s.web.n_ports = s.web.replicas = MANY; /* one range, with a port for each replica */
    for (uint32_t i = 0; i < MANY; i++) ports[i].slot = i + 1;
    assert_int_equal(check_app(&s.app, NULL), 0);
    for (uint32_t i = 0; i < MANY; i++) ports[i].last -= i; /* each is searched by itself */
    assert_int_equal(check_app(&s.app, &err), -EINVAL);
    assert_non_null(strstr(err.text, "published port ranges"));
}

static void test_what_is_ending_counts(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_fill_quota(f, &s);
    struct task *first = tenancy_run_task(f, "acme@shop", 1),
                *second = tenancy_run_task(f, "acme@shop", 2);
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    tenancy_tell_to_end(first);
    tenancy_tell_to_end(second);
    tenancy_call_it(&s, "second", "second_default", "second_data");
    struct err why = tenancy_up(f, &s);
    assert_int_equal(why.code, -EDQUOT);
    assert_string_equal(why.text,
                        "this would exceed the quota of cpus of tenant acme: 2 of 1; 1 in use, "
                        "including shop-web-1 and 1 more, still being removed");
    struct quota_use u;
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.tasks, 2);
    tenancy_end(f, first);
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0); /* as much as is free by now */
    s.web.replicas = 2;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    state_node(&f->state, "node")->up = false; /* what is there takes nothing from anybody */
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* What has no node yet is told to end by the planner, a moment later. */
static void test_what_waits_for_a_node_counts(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_fill_quota(f, &s);
    assert_int_equal(tenancy_create_task(f, "acme@shop"), 0);
    assert_int_equal(tenancy_down(f, "acme@shop").code, 0);
    tenancy_call_it(&s, "second", "second_default", "second_data");
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
}

static void test_what_was_scaled_down_counts(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_fill_quota(f, &s);
    struct task *t = tenancy_run_task(f, "acme@shop", 2);
    assert_int_equal(tenancy_scale(f, "acme@shop", 1).code, 0);
    tenancy_tell_to_end(t);
    tenancy_call_it(&s, "second", "second_default", "second_data");
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    assert_int_equal(tenancy_scale(f, "acme@shop", 2).code, 0); /* in its own place */
    assert_int_equal(tenancy_scale(f, "acme@shop", 1).code, 0);
    tenancy_end(f, t);
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* With all that it may have, a tenant updates, mends that at once, and gives its services other names. What it
 * cannot do is to leave more and more behind. */
static void test_who_is_at_the_limit_updates(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_fill_quota(f, &s);
    struct task *t[4];
    t[0] = tenancy_run_task(f, "acme@shop", 1);
    s.web.working_dir = "/1";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    t[1] = tenancy_run_task(f, "acme@shop", 1); /* beside the first, which serves until it stands */
    s.web.working_dir = "/2";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_tell_to_end(t[0]);
    s.web.working_dir = "/3";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    t[2] = tenancy_run_task(f, "acme@shop", 1);
    tenancy_tell_to_end(t[1]);
    s.web.working_dir = "/4";
    struct err why = tenancy_up(f, &s);
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(strstr(why.text, "including shop-web-1, still being removed"));
    tenancy_end(f, t[0]);
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_end(f, t[1]);
    s.web.name = "site";
    assert_int_equal(tenancy_up(f, &s).code,
                     -EDQUOT); /* web is no orphan to remove yet: both are wanted */
    s.remove_orphans = true;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_tell_to_end(t[2]);
    s.web.working_dir = "/5";
    assert_int_equal(tenancy_up(f, &s).code, 0); /* not more than before */
    s.web.name = "web2";
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    tenancy_end(f, t[2]);
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* An update to less that never comes to run leaves the larger one to serve. */
static void test_an_older_revision_that_serves_counts_as_it_is(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_fill_quota(f, &s);
    tenancy_run_task(f, "acme@shop", 1);
    s.resources.cpu_limit_millis = 100;
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_run_task(f, "acme@shop", 1);
    struct shop more;
    tenancy_shop_init(&more, "acme");
    tenancy_call_it(&more, "second", "second_default", "second_data");
    more.web.replicas = 1;
    more.resources.cpu_limit_millis = 900;
    struct err why = tenancy_up(f, &more);
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(strstr(why.text, "quota of cpus of tenant acme: 1.4 of 1; 0.5 in use"));
    more.resources.cpu_limit_millis = 500;
    assert_int_equal(tenancy_up(f, &more).code, 0);
}

static void test_the_largest_of_a_replicas_containers_counts(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct quota_use u;
    tenancy_fill_quota(f, &s);
    tenancy_run_task(f, "acme@shop", 1);
    s.web.replicas = 1;
    s.resources.cpu_limit_millis = 101;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_tell_to_end(tenancy_run_task(f, "acme@shop", 1));
    s.resources.cpu_limit_millis = 100;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.cpu_millis, 500);
    f->state.rules = RULES_LARGEST_COUNTS - 1;
    assert_int_equal(quota_total_usage(&f->state, "acme", &u), 0);
    assert_int_equal(u.cpu_millis, 101);
}

/* Else each step to fewer would leave one more behind, for a day. */
static void test_fewer_but_larger_replicas_wait_for_those_that_end(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.cpu_millis = 1200;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.web.replicas = 3;
    s.resources.cpu_limit_millis = 400;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *third = tenancy_run_task(f, "acme@shop", 3);
    s.web.replicas = 2;
    s.resources.cpu_limit_millis = 600;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    tenancy_tell_to_end(third);
    s.web.replicas = 1;
    s.resources.cpu_limit_millis = 1200;
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    tenancy_end(f, third);
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

/* How many containers the planner gives a node. */
static size_t count_placed(struct fixture *f) {
    struct plan p;
    size_t n = 0;
    plan_init(&p, &f->state, f->state.now_ms, UINT64_MAX);
    assert_int_equal(plan_app(&p, state_app(&f->state, "acme@shop")), 0);
    for (size_t i = 0; i < p.n; i++) n += p.entries[i]->what_case == ORLOP__ENTRY__WHAT_TASK_ASSIGN;
    plan_fini(&p);
    return n;
}

/* Each update is let through: by a volume if T has a quota of disk, else as another service gives up a replica. */
static void pile_up(struct fixture *f, Orlop__Tenant t) {
    static const char *const folders[] = {"/0", "/1", "/2", "/3", "/4"};
    struct shop s, small;
    struct task *last = NULL;
    struct err why;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(&s, "acme");
    tenancy_shop_init(&small, "acme");
    Orlop__Service *both[] = {&s.web, &small.web};
    small.web.name = "small";
    small.web.replicas = 10;
    small.resources.cpu_limit_millis = 1;
    s.web.replicas = 1;
    s.web.n_mounts = s.web.n_networks = 0;
    s.app.services = both;
    s.app.n_services = t.disk_bytes ? 1 : 2;
    for (size_t i = 0; i < array_len(folders); i++) {
        s.web.working_dir = folders[i];
        small.web.replicas--;
        assert_int_equal(tenancy_up(f, &s).code, 0);
        struct service *web = state_service(&f->state, "acme@shop", "web");
        if (i == array_len(folders) - 1) break;
        if (last) tenancy_tell_to_end(last);
        last = tenancy_run_task_of(f, web, 1);
        last->generation = web->generation;
    }
    struct service *web = last->service;
    assert_int_equal(state__add_task(&f->state, web, "2.1.1", 1, web->app->spec, &last), 0);
    last->status.state = ORLOP__TASK_STATE__PENDING;
    last->want = ORLOP__WANT__WANT_RUN;
    last->generation = web->generation;
    assert_int_equal(count_placed(f), 0);
    assert_int_equal(plan_waiting(&f->state, last, UINT64_MAX, &why), -EDQUOT);
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), false).code, 0);
    assert_int_equal(count_placed(f), 1);
    assert_int_equal(tenancy_set(f, t, false).code, 0);
    tenancy_end(f, last->older->older);
    assert_int_equal(count_placed(f), 0);
    tenancy_end(f, last->older->older->older);
    assert_int_equal(count_placed(f), 1);
}

static void test_no_containers_pile_up_above_the_disk(void **state) {
    Orlop__Tenant t = tenancy_tenant("acme");
    t.disk_bytes = UINT64_C(3) << 30;
    pile_up(*state, t);
}

static void test_no_containers_pile_up_by_asking_for_less(void **state) {
    Orlop__Tenant t = tenancy_tenant("acme");
    t.cpu_millis = 600;
    pile_up(*state, t);
}

static struct err change_in_place(struct fixture *f, struct shop *s) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = tenancy_request(f);
    r.app = &s->app;
    r.tenant = s->app.tenant;
    r.in_place = true;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    return tenancy_apply_one(f, &e);
}

/* It would keep what it has, while its quota counts less; and each change would take of the agent's memory. */
static void test_what_runs_is_not_changed_in_place(void **state) {
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.web.replicas = 1;
    s.web.n_networks = s.app.n_networks = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *t = tenancy_run_task(f, "acme@shop", 1);
    t->generation = t->service->generation;
    const Orlop__Resources before = s.resources;
    for (int i = 0; i < 4; i++) {
        if (i == 0) s.resources.cpu_limit_millis--;
        if (i == 1) s.resources.memory_limit_bytes /= 2;
        if (i == 2) s.resources.memory_swap_bytes = (int64_t) s.resources.memory_limit_bytes;
        if (i == 3) s.resources.memory_limit_bytes *= 2;
        assert_non_null(strstr(change_in_place(f, &s).text, "changed only while it is stopped"));
        s.resources = before;
    }
}

static void test_no_node_prolongs_the_pause_of_an_update(void **state) {
    struct fixture *f = *state;
    Orlop__UpdateConfig slowly = ORLOP__UPDATE_CONFIG__INIT;
    struct shop s;
    tenancy_shop_init(&s, "");
    slowly.delay_ms = 50;
    s.web.update = &slowly;
    assert_string_equal(tenancy_up(f, &s).text, "");
    struct task *t = tenancy_run_task(f, "shop", 1);
    t->generation = t->service->generation;
    t->created_ms = 1000;
    t->status.started_unix_ms = 2000;
    t->ready_ms = f->state.now_ms = 3000;
    assert_int_equal(rule_next_update_step_ms(t->service), 2050);
    t->status.started_unix_ms = INT64_MAX;
    assert_int_equal(rule_next_update_step_ms(t->service), 3050);
    t->ready_ms = 0;
    assert_int_equal(rule_next_update_step_ms(t->service), 1050);
}

static void test_routes_times_replicas_are_limited(void **state) {
    struct fixture *f = *state;
    Orlop__Tenant t = tenancy_tenant("acme");
    Orlop__Route routes[32], *all[array_len(routes)];
    char paths[array_len(routes)][8];
    const char *host = "shop.example.org";
    const uint32_t most = QUOTA_ROUTED_MAX / array_len(routes);
    struct shop s;
    t.hosts = &host;
    t.n_hosts = 1;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(&s, "acme");
    for (size_t i = 0; i < array_len(routes); i++) {
        orlop__route__init(all[i] = &routes[i]);
        routes[i].path = paths[i];
        snprintf(paths[i], sizeof paths[i], "/%zu", i);
        routes[i].host = host;
        routes[i].port = 80;
    }
    s.web.routes = all;
    s.web.n_routes = array_len(all);
    s.web.replicas = most + 1;
    assert_non_null(strstr(tenancy_up(f, &s).text, "routes times replicas"));
    s.web.replicas = most;
    assert_string_equal(tenancy_up(f, &s).text, "");
    assert_int_equal(tenancy_scale(f, "acme@shop", most + 1).code, -EDQUOT);

    /* A renamed service gets its routes on acceptance, but they count before that. */
    s.remove_orphans = true;
    s.web.n_mounts = s.web.n_ports = s.app.n_volumes = 0;
    s.web.name = "old";
    s.web.replicas = 1;
    assert_string_equal(tenancy_up(f, &s).text, "");
    tenancy_run_task_of(f, state_service(&f->state, "acme@shop", "old"), 1);
    s.web.name = "web";
    assert_string_equal(tenancy_up(f, &s).text, "");
    assert_non_null(state_app(&f->state, "acme@shop")->release.candidate);
    assert_int_equal(tenancy_scale(f, "acme@shop", most + 1).code, -EDQUOT);
    assert_int_equal(tenancy_scale(f, "acme@shop", most).code, 0);
    struct quota_use use;
    quota_sum(&f->state, "acme", NULL, &use);
    assert_int_equal(use.routed, QUOTA_ROUTED_MAX);
}

static void test_each_permitted_app_can_have_a_network(void **state) {
    struct fixture *f = *state;
    struct shop s;
    char name[16];
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.app.name = s.network.name = name;
    s.web.n_mounts = s.app.n_volumes = 0;
    for (int i = 0; i < QUOTA_APPS_MAX; i++) {
        snprintf(name, sizeof name, "a%d", i);
        assert_string_equal(tenancy_up(f, &s).text, "");
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_quotas_are_told_by_what_is_exceeded, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_who_is_above_a_lowered_quota_may_ask_for_less,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_ports_are_looked_for_within_the_quota, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_to_end_keeps_no_port_from_strangers,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_no_port_of_a_range_is_the_machines_own, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_ending_counts, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_what_waits_for_a_node_counts, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_what_was_scaled_down_counts, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_who_is_at_the_limit_updates, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_an_older_revision_that_serves_counts_as_it_is,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_the_largest_of_a_replicas_containers_counts,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_fewer_but_larger_replicas_wait_for_those_that_end,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_no_containers_pile_up_above_the_disk, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_no_containers_pile_up_by_asking_for_less,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_what_runs_is_not_changed_in_place, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_no_node_prolongs_the_pause_of_an_update, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_routes_times_replicas_are_limited, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_each_permitted_app_can_have_a_network, tenancy_setup,
                                        tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
