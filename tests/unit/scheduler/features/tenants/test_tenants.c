// SPDX-License-Identifier: Apache-2.0
/* Tenants in the scheduler's tables: their names stand beside each other's, and nothing of another one is found. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/api/describe.h"
#include "scheduler/api/scope.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

static void test_the_same_names_stand_beside_each_other(void **state) {
    struct fixture *f = *state;
    struct shop s;
    const struct state *now = &f->state;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("globex"), true).code, 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, -EEXIST);
    assert_int_equal(tenancy_set(f, tenancy_tenant("nobody"), false).code, -ENOENT);
    const char *const all[] = {"", "acme", "globex"};
    for (size_t i = 0; i < array_len(all); i++) {
        tenancy_shop_init(&s, all[i]);
        assert_int_equal(tenancy_up(f, &s).code, 0);
        assert_int_equal(tenancy_up(f, &s).code, 0); /* and again, without a change */
    }
    assert_int_equal(map_len(&now->apps), 3);
    const struct app *acme = state_app(now, "acme@shop");
    assert_non_null(acme);
    assert_int_equal(acme->spec->revision, 1);
    assert_string_equal(acme->spec->app->volumes[0]->name, "acme@shop_data");
    assert_string_equal(state_app(now, "shop")->spec->app->volumes[0]->name, "shop_data");
    assert_ptr_not_equal(state_network_named(now, "acme", "shop_default"),
                         state_network_named(now, "globex", "shop_default"));
    assert_ptr_equal(volname_user(now, "acme@shop_data", NULL), acme);
    assert_null(volname_user(now, "acme@shop_data", acme));
    tenancy_shop_init(&s, "nobody");
    assert_int_equal(tenancy_up(f, &s).code, -ENOENT);

    uint8_t *bytes, *again;
    size_t len, len_again;
    struct state restored;
    struct err err = {0};
    state_init(&restored);
    assert_int_equal(state_encode(now, &bytes, &len), 0);
    assert_int_equal(state_decode(&restored, bytes, len, &err), 0);
    assert_int_equal(state_encode(&restored, &again, &len_again), 0);
    assert_int_equal(len, len_again);
    assert_memory_equal(bytes, again, len);
    assert_non_null(state_app(&restored, "globex@shop"));
    mem_free(bytes);
    mem_free(again);
    state_fini(&restored);
}

static void test_a_tenants_subnet_is_of_the_pool(void **state) {
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.networks[0]->subnet = "8.8.8.0/24";
    struct err why = tenancy_up(f, &s);
    assert_int_equal(why.code, -EINVAL);
    assert_string_equal(why.text, "tenant acme must not have a subnet outside of 10.80.0.0/12: it "
                                  "would give access to the node");
    s.networks[0]->subnet = "10.88.0.0/13"; /* half of it */
    why = tenancy_up(f, &s);
    assert_int_equal(why.code, -EINVAL);
    assert_string_equal(why.text,
                        "tenant acme must not have a subnet larger than /22: all tenants share "
                        "10.80.0.0/12");
    s.networks[0]->subnet = "10.81.0.0/24";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    /* An administrator is told whose is in the way. */
    assert_int_equal(net_subnet_free(&f->state, 0x0a510000, 24, "", &why), -EADDRINUSE);
    assert_non_null(strstr(why.text, " of app shop of tenant acme"));
}

static void test_a_tenant_gets_no_subnet_where_a_node_lives(void **state) {
    struct fixture *f = *state;
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__Reach lan = ORLOP__REACH__INIT;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.network.subnet = "10.80.200.0/29";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    lan.subnet = 0x0a50c800;
    lan.prefix_len = 24;
    inventory.reaches = (Orlop__Reach *[]){&lan};
    inventory.n_reaches = 1;
    struct node *n = tenancy_run_task(f, "acme@shop", 1)->node;
    assert_int_equal(state__set_node_inventory(n, &inventory), 0);
    assert_int_equal(tenancy_up(f, &s).code, 0); /* what it has can still be updated */
    s.network.subnet = "10.80.200.8/29";
    assert_string_equal(tenancy_up(f, &s).text,
                        "subnet 10.80.200.8/29 is taken: choose another one, or none");
    s.network.subnet = "";
    s.network.name = "other";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(state_network_named(&f->state, "acme", "other")->subnet, 0x0a510000);
}

static void test_what_is_anothers_is_not_there(void **state) {
    struct fixture *f = *state;
    struct shop s;
    const struct state *now = &f->state;
    struct err there = {0}, none = {0};
    char name[STATE_NAME_MAX];
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("globex"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(tenancy_create_task(f, "acme@shop"), 0);
    struct task *t = names_find_task(now, "acme@", "shop-web-1");
    assert_non_null(t);
    assert_string_equal(state_task_name(t, name), "shop-web-1");
    assert_ptr_equal(names_find_task(now, "acme@other", t->id), t);
    const char *const elsewhere[] = {"", "shop", "globex@", "globex@shop"};
    for (size_t i = 0; i < array_len(elsewhere); i++) {
        assert_null(names_find_task(now, elsewhere[i], t->id));
        assert_null(names_find_task(now, elsewhere[i], "shop-web-1"));
        assert_null(names_find_task(now, elsewhere[i], "acme@shop-web-1"));
        struct names names;
        assert_int_equal(names_init(&names, (const char *[]){t->id}, 1), 0);
        assert_false(names_match(now, elsewhere[i], &names, t));
        names_fini(&names);
        assert_false(names_app(elsewhere[i], "acme@shop"));
    }
    assert_true(names_app("acme@", "acme@shop"));
    assert_false(names_app("acme@", "shop"));
    assert_true(names_app("", "shop"));
    assert_int_equal(names_check(now, "globex@", "shop-web-1", &there), -ENOENT);
    assert_int_equal(names_check(now, "globex@", "shop-web-2", &none), -ENOENT);
    *strrchr(there.text, '1') = '2';
    assert_string_equal(there.text, none.text);
}

static void test_isolation_is_the_tenants(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct err why = {0};
    Orlop__Tenant t = tenancy_tenant("acme");
    t.isolation = "none";
    assert_int_equal(tenancy_set(f, t, true).code, -EINVAL);
    t.isolation = "microvm";
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenants_enforce_isolation(&f->state, &s.app, &why), 0);
    assert_string_equal(s.web.isolation, "microvm");
    s.web.isolation = "container";
    assert_int_equal(tenants_enforce_isolation(&f->state, &s.app, &why), -EPERM);
    s.app.tenant = "";
    assert_int_equal(tenants_enforce_isolation(&f->state, &s.app, &why), 0);
    assert_string_equal(s.web.isolation, "container");
}

static void add_node(struct fixture *f, const char *name, bool user_namespaces) {
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__EntryNodeRegister node = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    uint8_t store[16] = {(uint8_t) *name};
    inventory.user_namespaces = user_namespaces;
    node.node = name;
    node.boot = 1;
    node.store = (ProtobufCBinaryData){sizeof store, store};
    node.inventory = &inventory;
    e.what_case = ORLOP__ENTRY__WHAT_NODE_REGISTER;
    e.node_register = &node;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
}

static int set_userns(struct fixture *f, const char *name, const char *setting) {
    Orlop__Tenant t = tenancy_tenant(name);
    Orlop__TenantSetRequest r = ORLOP__TENANT_SET_REQUEST__INIT;
    t.userns = setting;
    t.id_range = 1; /* not the client's choice */
    r.request = tenancy_request(f);
    r.wanted = &t;
    r.create = !state_tenant(&f->state, name);
    return tenancy_ask(f, ORLOP__ENTRY__WHAT_TENANT_SET, &r).code;
}

static void test_user_namespaces_need_the_support_of_nodes(void **state) {
    struct fixture *f = *state;
    struct state copy;
    struct shop s;
    assert_int_equal(set_userns(f, "acme", "auto"), -ENOTSUP);
    add_node(f, "new", true);
    assert_int_equal(set_userns(f, "acme", ""), 0);
    add_node(f, "old", false);
    assert_int_equal(set_userns(f, "globex", ""), 0);
    assert_string_equal(state_tenant(&f->state, "globex")->userns, "");
    assert_int_equal(set_userns(f, "globex", "auto"), 0);
    assert_int_equal(set_userns(f, "acme", ""), 0); /* an update by an older client */
    tenancy_expect_snapshot_opens(&f->state, &copy);
    assert_string_equal(state_tenant(&copy, "acme")->userns, "auto");
    assert_int_equal(state_tenant(&copy, "globex")->id_range, 2);
    state_fini(&copy);

    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenants_enforce_isolation(&f->state, &s.app, NULL), 0);
    assert_int_equal(tenancy_up(f, &s).code, 0);
    const struct spec_service *web = rule_wanted(state_service(&f->state, "acme@shop", "web"));
    assert_int_equal(rule_allows(state_node(&f->state, "new"), web, NULL), 0);
    assert_int_equal(rule_allows(state_node(&f->state, "old"), web, NULL), -ENOSPC);
}

static void test_images_are_pinned(void **) {
    struct shop s;
    struct err why = {0};
    tenancy_shop_init(&s, "");
    assert_int_equal(tenants_check_images_pinned(&s.app, NULL, 0, &why), 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenants_check_images_pinned(&s.app, NULL, 0, &why), -EPERM);
    assert_non_null(strstr(why.text, "must pin image image:1 by digest"));
    const char *const only[] = {"db"};
    assert_int_equal(tenants_check_images_pinned(&s.app, only, 1, &why),
                     0); /* the others stay as they are */
    s.web.image_digest = "sha256:1";
    assert_int_equal(tenants_check_images_pinned(&s.app, NULL, 0, &why), 0);
    s.mount.kind = ORLOP__MOUNT__KIND__IMAGE;
    assert_int_equal(tenants_check_images_pinned(&s.app, NULL, 0, &why), -EPERM);
    s.mount.image_digest = "sha256:2";
    assert_int_equal(tenants_check_images_pinned(&s.app, NULL, 0, &why), 0);
}

static struct err run(struct fixture *f, struct shop *s, const char *service) {
    Orlop__AppRunRequest r = ORLOP__APP_RUN_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = tenancy_request(f);
    r.app = &s->app;
    r.service = service;
    e.what_case = ORLOP__ENTRY__WHAT_APP_RUN;
    e.app_run = &r;
    return tenancy_apply_one(f, &e);
}

static void test_a_oneoff_is_its_tenants(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__OneOff of = ORLOP__ONE_OFF__INIT;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.tasks = 3;
    t.memory_bytes = 256 << 20;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    const char *const all[] = {"", "acme"};
    for (size_t i = 0; i < array_len(all); i++) {
        tenancy_shop_init(&s, all[i]);
        assert_int_equal(tenancy_up(f, &s).code, 0);
    }
    of.service = "web";
    s.web.name = "run-1";
    s.web.container_name = "once";
    s.web.replicas = 1;
    s.web.oneoff = &of;
    assert_int_equal(run(f, &s, "run-1").code, -EINVAL); /* as of no tenant */
    assert_int_equal(run(f, &s, "acme@run-1").code, 0);
    assert_null(state_service(&f->state, "shop", "run-1"));
    const struct service *svc = state_service(&f->state, "acme@shop", "run-1");
    assert_non_null(svc);
    assert_string_equal(svc->oneoff->app->volumes[0]->name, "acme@shop_data");

    /* It counts beside the two that the app wants; the same name is free to others. */
    s.web.name = "run-2";
    s.web.container_name = "twice";
    struct err why = run(f, &s, "acme@run-2");
    assert_int_equal(why.code, -EDQUOT);
    assert_non_null(strstr(why.text, "quota of tasks of tenant acme: 4 of 3"));
    s.web.resources = NULL;
    assert_non_null(strstr(run(f, &s, "acme@run-2").text, "service web has no memory limit"));
    s.web.container_name = "once";
    s.app.tenant = "";
    assert_int_equal(run(f, &s, "run-2").code, 0);

    /* Its tenant has gone while it was on its way. */
    s.web.name = s.web.container_name = "run-3";
    s.web.n_networks = 0;
    s.app.tenant = "globex";
    assert_int_equal(run(f, &s, "globex@run-3").code, -ENOENT);
    assert_null(state_service(&f->state, "shop", "run-3"));
}

/* Passwords are in commands: who may only look sees the program. */
static void test_who_may_only_look_sees_no_arguments(void **state) {
    struct fixture *f = *state;
    struct shop s;
    const char command[] = "serve --password x";
    tenancy_shop_init(&s, "");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *t = tenancy_run_task(f, "shop", 1);
    Orlop__TaskStatus said;
    task_export_status(t, &said);
    said.command = command;
    assert_int_equal(task__set_status(t, &said), 0);
    for (int blank = 0; blank < 2; blank++) {
        struct describe d = {.s = &f->state, .without_values = blank};
        arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
        const Orlop__TaskInfo *m = describe_task(&d, t);
        assert_non_null(m);
        assert_string_equal(m->command, blank ? "serve" : command);
        assert_string_equal(m->status->command, blank ? "serve" : command);
        arena_fini(&d.arena);
    }
}

static void test_one_goes_when_nothing_of_it_is_left(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__TenantRemoveRequest r = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = ORLOP__ENTRY__WHAT_TENANT_REMOVE;
    e.tenant_remove = &r;
    r.name = "acme";
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    r.request = tenancy_request(f);
    assert_int_equal(tenancy_apply_one(f, &e).code, -EBUSY);
    assert_non_null(state_tenant(&f->state, "acme"));

    Orlop__AppRemoveRequest down = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__EntryAppDelete gone = ORLOP__ENTRY_APP_DELETE__INIT;
    Orlop__Entry d = ORLOP__ENTRY__INIT;
    down.request = tenancy_request(f);
    down.app = gone.app = "acme@shop";
    d.what_case = ORLOP__ENTRY__WHAT_APP_REMOVE;
    d.app_remove = &down;
    assert_int_equal(tenancy_apply_one(f, &d).code, 0);
    d.what_case = ORLOP__ENTRY__WHAT_APP_DELETE;
    d.app_delete = &gone;
    assert_int_equal(tenancy_apply_one(f, &d).code, 0);
    /* The next one of its name would find what the app has left. */
    assert_int_equal(locality_record_volume_node(&f->state, "acme@shop_data", "n1", 0), 0);
    r.request = tenancy_request(f);
    assert_int_equal(tenancy_apply_one(f, &e).code, -EBUSY);
    locality_forget(&f->state, "acme@shop_data");
    r.request = tenancy_request(f);
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
    assert_null(state_tenant(&f->state, "acme"));
}

/* What has no field for a tenant would reach what is another's. */
static void test_a_request_of_the_whole_cluster_is_none_of_a_tenant(void **) {
    struct arena a;
    struct err err = {0};
    Orlop__RenewRequest r = ORLOP__RENEW_REQUEST__INIT;
    arena_init(&a, 4096);
    assert_int_equal(scope_apply_tenant("acme", &r.base, &a, &err), -EPERM);
    assert_string_equal(err.text,
                        "this operation applies to the whole cluster, not to tenant acme");
    assert_int_equal(scope_apply_tenant("", &r.base, &a, &err), 0);
    arena_fini(&a);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_same_names_stand_beside_each_other, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_anothers_is_not_there, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenants_subnet_is_of_the_pool, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_gets_no_subnet_where_a_node_lives,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_user_namespaces_need_the_support_of_nodes,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_isolation_is_the_tenants, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_images_are_pinned, tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_oneoff_is_its_tenants, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test(test_a_request_of_the_whole_cluster_is_none_of_a_tenant),
        cmocka_unit_test_setup_teardown(test_who_may_only_look_sees_no_arguments, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_one_goes_when_nothing_of_it_is_left, tenancy_setup,
                                        tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
