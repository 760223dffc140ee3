// SPDX-License-Identifier: Apache-2.0
/* A tenant's service that goes back to an earlier revision gets nothing by it that the tenant may have no more. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "crafted_rig.h"
#include "proto/base/mem.h"
#include "scheduler/state/data/removed_clones.h"

/* One replica as S says serves. Then REPLICAS small ones fail. */
static const struct service *fail_small(struct fixture *f, struct shop *s, uint32_t replicas) {
    s->web.replicas = 1;
    assert_string_equal(tenancy_up(f, s).text, "");
    const struct service *svc = tenancy_run_task(f, "acme@shop", 1)->service;
    tenancy_shop_init(s, "acme");
    s->web.replicas = 1;
    s->resources.memory_limit_bytes = 1 << 20;
    assert_string_equal(tenancy_up(f, s).text, "");
    s->web.replicas = replicas; /* a separate deployment */
    fail_update(f, s, "no room");
    return svc;
}

enum large { MEMORY, VOLUMES, WORDS };

/* Four such replicas are within acme's limits, and 200 are not. */
static void make_large(struct fixture *f, struct shop *s, enum large what) {
    static char word[64 << 10];
    static const char *command[] = {word};
    Orlop__Tenant t = tenancy_tenant("acme");
    tenancy_shop_init(s, "acme");
    if (what == MEMORY) t.memory_bytes = 512 << 20;
    if (what == VOLUMES) t.volumes = 8;
    if (what == VOLUMES) s->volume.name = "data-{{.Task.Slot}}";
    memset(word, 'x', sizeof word - 1);
    s->web.command = command;
    s->web.n_command = what == WORDS;
    assert_int_equal(tenancy_set(f, t, false).code, 0);
}

static void test_a_service_returns_with_its_accepted_count(void **state) {
    struct shop s;
    for (enum large what = MEMORY; what <= WORDS; what++) {
        make_large(*state, &s, what);
        const struct service *svc = fail_small(*state, &s, 200);
        assert_ptr_equal(svc->app->spec, svc->app->release.accepted);
        assert_in_range(svc->app->spec->app->services[0]->replicas, 1, 4);
        tenancy_teardown(state);
        setup(state);
    }
}

/* State version 9 combines the old definition with the new count. */
static void test_a_service_goes_back_within_the_quotas(void **state) {
    struct shop s;
    for (enum large what = MEMORY; what <= WORDS; what++) {
        ((struct fixture *) *state)->state.rules = RULES_STORED_RELEASE - 1;
        make_large(*state, &s, what);
        const struct service *svc = fail_small(*state, &s, 200);
        assert_null(svc->update.good);
        assert_non_null(strstr(svc->update.reason, "; it cannot be reverted: "));
        tenancy_teardown(state);
        setup(state);
    }
}

/* The way back was there before the tenant's row has changed. */
static void test_no_service_goes_back_to_what_its_tenant_may_have_no_more(void **state) {
    static const char *const words[] = {"must not have isolation", "no memory limit",
                                        "predates the disk quota"};
    for (size_t i = 0; i < array_len(words); i++) {
        struct fixture *f = *state;
        struct shop s;
        Orlop__Tenant t = tenancy_tenant("acme");
        tenancy_shop_init(&s, "acme");
        s.web.replicas = 1;
        s.resources.memory_limit_bytes = 0;
        assert_string_equal(tenancy_up(f, &s).text, "");
        const struct service *svc = tenancy_run_task(f, "acme@shop", 1)->service;
        if (i == 0) t.isolation = s.web.isolation = "microvm";
        if (i == 1) t.memory_bytes = 1 << 30;
        if (i == 2) t.disk_bytes = UINT64_C(100) << 30;
        assert_int_equal(tenancy_set(f, t, false).code, 0);
        s.resources.memory_limit_bytes = 256 << 20;
        fail_update(f, &s, "no room");
        assert_null(svc->update.good);
        assert_non_null(strstr(svc->update.reason, words[i]));
        tenancy_teardown(state);
        setup(state);
    }
}

/* A swap writes a revision that was admitted long before, or the one of before when it is undone. */
static void test_no_revision_brings_another_isolation_back(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__Tenant t = tenancy_tenant("acme");
    tenancy_shop_init(&s, "acme");
    s.web.replicas = 1;
    assert_string_equal(tenancy_up(f, &s).text, "");
    t.isolation = "microvm";
    assert_int_equal(tenancy_set(f, t, false).code, 0);
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    s.web.image = "image:2"; /* it is as it was, and the administrator is told so */
    assert_string_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).text, "");
    s.web.isolation = "microvm";
    s.resources.memory_limit_bytes = 256 << 20;
    assert_string_equal(tenancy_up(f, &s).text, "");
    s.web.isolation = "";
    assert_int_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, -EPERM);
    tenancy_call_it(&s, "clone", "clone_net", "clone_data");
    assert_int_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, -EPERM);
}

static void test_down_never_forgets_a_clone(void **state) {
    struct fixture *f = *state;
    struct shop s;
    char name[TENANT_FULL_MAX];
    Orlop__RemovedClone m = ORLOP__REMOVED_CLONE__INIT;
    m.app = name;
    m.original = "original";
    for (int i = 0; i < REMOVED_CLONES_MAX; i++) {
        snprintf(name, sizeof name, "acme@clone-%d", i);
        assert_int_equal(removed_clones_put(&f->state, &m), 0);
    }

    const char *const owners[] = {"acme", ""};
    for (size_t i = 0; i < array_len(owners); i++) {
        tenancy_shop_init(&s, owners[i]);
        s.web.cloned_from = m.original;
        assert_string_equal(tenancy_up(f, &s).text, "");
    }

    Orlop__AppRemoveRequest down = ORLOP__APP_REMOVE_REQUEST__INIT;
    down.app = "acme@shop";
    tenancy_expect(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &down), -EDQUOT,
                   "down -v");
    down.app = "shop";
    assert_string_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &down).text, "");
    assert_non_null(map_get(&f->state.removed_clones, "shop"));

    removed_clones_forget(&f->state, name);
    down.app = "acme@shop";
    assert_string_equal(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &down).text, "");

    struct state reopened;
    tenancy_expect_snapshot_opens(&f->state, &reopened);
    assert_non_null(map_get(&reopened.removed_clones, "acme@shop"));
    state_fini(&reopened);
}

static void test_what_has_gone_back_is_scaled_as_it_is(void **state) {
    struct shop s;
    for (enum large what = MEMORY; what <= WORDS; what++) {
        make_large(*state, &s, what);
        assert_non_null(fail_small(*state, &s, 2)->update.good);
        assert_string_equal(tenancy_scale(*state, "acme@shop", 4).text, "");
        assert_int_equal(tenancy_scale(*state, "acme@shop", 200).code, -EDQUOT);
        tenancy_teardown(state);
        setup(state);
    }
}

static void test_the_ports_that_an_update_keeps_count(void **state) {
    struct fixture *f = *state;
    struct shop s, next;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.ports = 1;
    assert_int_equal(tenancy_set(f, t, false).code, 0);
    tenancy_shop_init(&s, "acme");
    tenancy_shop_init(&next, "acme");
    publish_8080(&s, false);
    assert_non_null(fail_small(f, &s, 1)->update.good);
    publish_8080(&next, false);
    next.port.published++;
    next.app.name = next.network.name = "next";
    assert_non_null(strstr(tenancy_up(f, &next).text, "ports of tenant acme: 2 of 1; 1 in use"));
    next.app.name = s.app.name;
    next.network.name = s.network.name;
    assert_int_equal(tenancy_run_once(f, &next, "once").code, -EDQUOT);
    assert_string_equal(tenancy_up(f, &next).text, ""); /* in the place of the one that it has */
}

/* It serves on while what depends on it ends, and its port is free for others. */
static void test_nothing_goes_back_to_what_was_removed(void **state) {
    struct fixture *f = *state;
    struct shop s, other;
    Orlop__AppRemoveRequest down = ORLOP__APP_REMOVE_REQUEST__INIT;
    tenancy_shop_init(&s, "acme");
    tenancy_shop_init(&other, "");
    publish_8080(&s, false);
    publish_8080(&other, false);
    assert_string_equal(tenancy_up(f, &s).text, "");
    const struct service *svc = tenancy_run_task(f, "acme@shop", 1)->service;
    down.request = tenancy_request(f);
    down.app = "acme@shop";
    assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &down).text, "");
    assert_string_equal(tenancy_up(f, &other).text, "");
    s.web.n_ports = 0;
    assert_string_equal(tenancy_up(f, &s).text, "");
    assert_null(svc->update.good);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, tenancy_teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_service_returns_with_its_accepted_count),
        T(test_a_service_goes_back_within_the_quotas),
        T(test_no_service_goes_back_to_what_its_tenant_may_have_no_more),
        T(test_no_revision_brings_another_isolation_back),
        T(test_down_never_forgets_a_clone),
        T(test_what_has_gone_back_is_scaled_as_it_is),
        T(test_nothing_goes_back_to_what_was_removed),
        T(test_the_ports_that_an_update_keeps_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
