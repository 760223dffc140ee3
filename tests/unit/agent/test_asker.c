// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/network/dns_client.h"
#include "agent/store/store.h"
#include "proto/base/mem.h"

static void test_a_tenants_nameserver_is_one_that_it_reaches(void **) {
    static const struct {
        const char *app, *server;
        size_t n;
    } cases[] = {
        {"acme@shop", "9.9.9.9", 1},
        {"acme@shop", "127.0.0.1", 1}, /* its own */
        {"acme@shop", "2620:fe::fe", 1},
        {"acme@shop", "10.80.0.9", 1},        /* in its network */
        {"acme@shop", "10.80.4.9", 0},        /* in that of another */
        {"acme@shop", "::ffff:10.80.4.9", 0}, /* the same */
        {"acme@shop", "172.30.0.9", 0},       /* ... whose subnet somebody chose */
        {"acme@shop", "10.90.0.9", 0},        /* of no network that this machine has */
        {"acme@shop", "10.96.0.9", 0},
        {"acme@shop", "169.254.169.254", 0},
        {"acme@shop", "::1", 1},
        {"acme@shop", "fd00::53", 0}, /* only the host has IPv6 */
        {"acme@shop", "fe80::1", 0},
        {"shop", "10.80.4.9", 1},
    };
    struct map networks = {0};
    Orlop__ViewNetwork n[3];
    struct astore_object o[array_len(n)];
    const uint32_t subnets[] = {0x0a500000, 0x0a500400, 0xac1e0000};
    const char *const keys[] = {"1", "2", "3"};
    for (size_t i = 0; i < array_len(n); i++) {
        orlop__view_network__init(&n[i]);
        n[i].id = (uint32_t) i + 1;
        n[i].subnet = subnets[i];
        n[i].prefix_len = 22;
        o[i].message = &n[i];
        assert_int_equal(map_set(&networks, keys[i], &o[i]), 0);
    }
    Orlop__TaskAddress own = ORLOP__TASK_ADDRESS__INIT, *addresses[] = {&own};
    Orlop__Service s = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec t = ORLOP__TASK_SPEC__INIT;
    const struct pools pools = POOLS_FIXED;
    own.network = 1;
    t.addresses = addresses;
    t.n_addresses = 1;
    t.spec = &s;
    for (size_t i = 0; i < array_len(cases); i++) {
        const char *server = (char *) (uintptr_t) cases[i].server, *got[CHECK_NAMESERVERS_MAX];
        t.app = cases[i].app;
        s.dns = &server;
        s.n_dns = 1;
        if (dns_client_allowed_servers(&t, &networks, &pools, got) != cases[i].n)
            fail_msg("%s, %s", cases[i].app, cases[i].server);
    }
    map_fini(&networks);
}

/* Who shares its network may run for a day longer, and is its tenant's all that time. */
static void test_a_task_that_has_ended_has_its_address_until_it_is_gone(void **) {
    Orlop__TaskAddress own = ORLOP__TASK_ADDRESS__INIT, *addresses[] = {&own};
    Orlop__TaskSpec spec = ORLOP__TASK_SPEC__INIT;
    Orlop__TaskStatus end = ORLOP__TASK_STATUS__INIT;
    struct astore_task t = {.spec = &spec, .end = &end};
    struct map tasks = {0}, places = {0};
    own.address = 0x0a500009;
    spec.addresses = addresses;
    spec.n_addresses = 1;
    assert_int_equal(map_set(&tasks, "1.1.0", &t), 0);
    assert_ptr_equal(dns_client_find_task_by_address(&tasks, &places, own.address), &spec);
    end.gone = true;
    assert_null(dns_client_find_task_by_address(&tasks, &places, own.address));
    map_fini(&places);
    map_fini(&tasks);
}

static void test_who_asks_again_is_not_searched_for(void **) {
    Orlop__TaskAddress own = ORLOP__TASK_ADDRESS__INIT, *addresses[] = {&own};
    Orlop__TaskSpec spec = ORLOP__TASK_SPEC__INIT, other = ORLOP__TASK_SPEC__INIT;
    struct astore_task before = {.spec = &other}, t = {.spec = &spec};
    struct map tasks = {0}, places = {0};
    own.address = 0x0a500009;
    spec.addresses = other.addresses = addresses;
    spec.n_addresses = 1;
    assert_int_equal(map_set(&tasks, "1.1.0", &before), 0);
    assert_int_equal(map_set(&tasks, "1.1.1", &t), 0);
    assert_ptr_equal(dns_client_find_task_by_address(&tasks, &places, own.address), &spec);
    other.n_addresses = 1; /* a search would end here */
    assert_ptr_equal(dns_client_find_task_by_address(&tasks, &places, own.address), &spec);
    assert_ptr_equal(map_del(&tasks, "1.1.1"), &t);
    assert_ptr_equal(dns_client_find_task_by_address(&tasks, &places, own.address), &other);
    map_fini(&places);
    map_fini(&tasks);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_tenants_nameserver_is_one_that_it_reaches),
        cmocka_unit_test(test_a_task_that_has_ended_has_its_address_until_it_is_gone),
        cmocka_unit_test(test_who_asks_again_is_not_searched_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
