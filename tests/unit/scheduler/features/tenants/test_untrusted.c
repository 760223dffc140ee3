// SPDX-License-Identifier: Apache-2.0
/* Untrusted tenants and egress policies: what the scheduler admits, and where it places their services. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/features/tenants/state/untrusted.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

static Orlop__Tenant untrusted(void) {
    Orlop__Tenant t = tenancy_tenant("acme");
    t.untrusted = true;
    t.isolation = "microvm";
    t.egress = "public";
    t.cpu_millis = 2000;
    t.memory_bytes = t.disk_bytes = UINT64_C(20) << 30;
    t.tasks = t.volumes = t.ports = 10;
    t.link_bytes = t.device_bytes = 1 << 20;
    return t;
}

static void set_node(struct node *n, uint32_t rules, const char *microvms) {
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    inventory.rules = rules;
    inventory.microvms = microvms;
    inventory.no_microvms = "QEMU is missing";
    assert_int_equal(state__set_node_inventory(n, &inventory), 0);
}

/* The node runs the administrator's app "shop". */
static struct node *add_node(struct fixture *f) {
    struct shop s;
    tenancy_shop_init(&s, "");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    return tenancy_run_task(f, "shop", 1)->node;
}

static void create_tenant(struct fixture *f, struct shop *ret) {
    assert_int_equal(tenancy_set(f, untrusted(), true).code, 0);
    tenancy_shop_init(ret, "acme");
    ret->resources.memory_limit_bytes = 256 << 20;
    ret->web.isolation = "microvm";
}

static struct err admit(const struct fixture *f, Orlop__Tenant t) {
    struct err why = {0};
    int r = untrusted_admit_tenant(&f->state, &t, &why);
    assert_int_equal(r, why.code);
    return why;
}

static void test_creation_needs_kvm(void **state) {
    struct fixture *f = *state;
    struct node *n = add_node(f);
    set_node(n, RULES_EGRESS, "");
    tenancy_expect(admit(f, untrusted()), -ENOTSUP, "QEMU is missing");
    set_node(n, RULES_EGRESS, "emulated");
    tenancy_expect(admit(f, untrusted()), -ENOTSUP, "not a security boundary");
    assert_int_equal(admit(f, tenancy_tenant("globex")).code, 0);
    set_node(n, RULES_EGRESS, "kvm");
    assert_int_equal(admit(f, untrusted()).code, 0);
}

static void test_an_update_cannot_remove_a_safeguard(void **state) {
    struct fixture *f = *state;
    struct state restored;
    Orlop__Tenant t[5];
    for (size_t i = 0; i < array_len(t); i++) t[i] = untrusted();
    assert_int_equal(tenancy_set(f, t[0], true).code, 0);
    t[0].untrusted = false;
    t[1].isolation = "";
    t[2].egress = "";
    t[3].memory_bytes = 0;
    t[4].connections = UINT32_MAX;
    for (size_t i = 0; i < array_len(t); i++)
        tenancy_expect(tenancy_set(f, t[i], false), -EINVAL, "untrusted");
    t[2].egress = "nowhere";
    tenancy_expect(tenancy_set(f, t[2], false), -EINVAL, "invalid egress rule");
    t[2].egress = "none";
    assert_int_equal(tenancy_set(f, t[2], false).code, 0);
    tenancy_expect_snapshot_opens(&f->state, &restored);
    assert_true(state_tenant(&restored, "acme")->untrusted);
    assert_string_equal(state_tenant(&restored, "acme")->egress, "none");
    state_fini(&restored);
}

static void test_plain_containers_are_rejected(void **state) {
    struct shop s;
    create_tenant(*state, &s);
    s.web.isolation = "container";
    tenancy_expect(tenancy_up(*state, &s), -EPERM, "isolation");
}

static void test_host_files_are_rejected(void **state) {
    struct shop s;
    create_tenant(*state, &s);
    s.mount.kind = ORLOP__MOUNT__KIND__BIND;
    s.mount.source = "/srv/data";
    s.mount.read_only = true;
    tenancy_expect(tenancy_up(*state, &s), -EINVAL, "bind mount");
}

static void test_quotas_apply(void **state) {
    struct shop s;
    create_tenant(*state, &s);
    s.web.replicas = 5;
    tenancy_expect(tenancy_up(*state, &s), -EDQUOT, "cpus");
}

static void test_services_are_placed_only_with_kvm(void **state) {
    struct fixture *f = *state;
    struct node *n = add_node(f);
    struct shop s;
    create_tenant(f, &s);
    assert_string_equal(tenancy_up(f, &s).text, "");
    const struct spec_service *web = &state_app(&f->state, "acme@shop")->spec->services[0];
    set_node(n, RULES_EGRESS, "kvm");
    assert_int_equal(rule_allows(n, web, NULL), 0);
    set_node(n, RULES_EGRESS, "emulated");
    assert_int_equal(rule_allows(n, web, NULL), -ENOSPC);
    set_node(n, RULES_EGRESS, "");
    assert_int_equal(rule_allows(n, web, NULL), -ENOSPC);
    set_node(n, RULES_EGRESS - 1, "kvm");
    assert_int_equal(rule_allows(n, web, NULL), -ENOSPC);
}

static void test_a_restricted_container_is_not_changed_while_it_runs(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_shop_init(&s, "");
    s.web.egress = "none";
    s.web.replicas = 1;
    s.web.n_networks = s.app.n_networks = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct task *t = tenancy_run_task(f, "shop", 1);
    t->generation = t->service->generation;
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    r.in_place = true;
    s.resources.cpu_limit_millis--;
    tenancy_expect(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r), -EBUSY, "egress policy");
}

#define T(test) cmocka_unit_test_setup_teardown(test, tenancy_setup, tenancy_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_creation_needs_kvm),
        T(test_an_update_cannot_remove_a_safeguard),
        T(test_plain_containers_are_rejected),
        T(test_host_files_are_rejected),
        T(test_quotas_apply),
        T(test_services_are_placed_only_with_kvm),
        T(test_a_restricted_container_is_not_changed_while_it_runs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
