// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/mem.h"
#include "proto/model/ipv6_map.h"

static void test_networks_are_validated(void **) {
    static struct {
        char ipv4[20], subnet[32], gateway[20], range[20];
        const char *error;
    } cases[] = {
        {"", "", "", "", NULL},
        {"", "2001:db8::/112", "2001:db8::ff", "", NULL},
        {"10.1.0.0/24", "fd00::/120", "", "", NULL},
        {"", "fd00::/120", "", "", "use a /112"},
        {"10.1.0.0/24", "fd00::/64", "", "fd00::/121", "use a /120"},
        {"", "fd00::1/64", "", "", "without host bits"},
        {"", "10.0.0.0/8", "", "", "not an IPv6 subnet"},
        {"", "fe80::/64", "", "", "not within 2000::/3"},
        {"", "::/0", "", "", "not within 2000::/3"},
        {"", "fd00::/8", "", "", "own pool"},
        {"", "fd00::/64", "fd00::", "", "not a host address"},
        {"", "fd00::/64", "fd00::1/64", "", "not a host address"},
        {"", "fd00::/64", "", "fd01::/80", "not within fd00"},
        {"", "", "fd00::1", "", "needs an IPv6 subnet"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        Orlop__Network n = ORLOP__NETWORK__INIT;
        Orlop__Ipv6Config c = ORLOP__IPV6_CONFIG__INIT;
        struct err err = {0};
        n.subnet = cases[i].ipv4;
        n.ipv6 = &c;
        c.subnet = cases[i].subnet;
        c.gateway = cases[i].gateway;
        c.ip_range = cases[i].range;
        assert_int_equal(ipv6_check_network(&n, &err), cases[i].error ? -EINVAL : 0);
        if (cases[i].error && !strstr(err.text, cases[i].error)) fail_msg("%s", err.text);
    }
}

/* Running containers and firewall rules depend on these. */
static void test_pool_addresses_are_stable(void **) {
    const struct cidr subnet = ipv6_pool_subnet(0x4f520102), vip = ipv6_vip(0x4f520102, 0x0a600003),
                      node = ipv6_of_node(7);
    char text[CIDR_TEXT_MAX];
    assert_string_equal(cidr_text(&subnet, text), IPV6_POOL_PREFIX ":102::/64");
    assert_string_equal(cidr_text(&vip, text), IPV6_POOL_PREFIX ":ffff:0:102:a60:3");
    assert_string_equal(cidr_text(&node, text), IPV6_POOL_PREFIX ":ffff:1::7");
    assert_int_equal(ipv6_map_to_ipv4(NULL, &vip), 0x0a600003);
    assert_int_equal(ipv6_map_to_ipv4(NULL, &node), 0);
}

static void check_round_trips(unsigned prefix_len) {
    enum { SUBNET = 0xac140000, STATIC = SUBNET + 77, SHADOWED = SUBNET + 5 };
    const struct cidr range = {{0xfd}, (uint8_t) prefix_len, true};
    char subnet[CIDR_TEXT_MAX], text[CIDR_TEXT_MAX], fixed[] = "fd00::5";
    Orlop__Ipv6Config c = ORLOP__IPV6_CONFIG__INIT;
    Orlop__TaskAddress held = ORLOP__TASK_ADDRESS__INIT, *statics = &held;
    Orlop__ViewNetwork n = ORLOP__VIEW_NETWORK__INIT, *networks = &n;
    struct ipv6_map *m = NULL;
    struct cidr address, block;
    cidr_text(&range, subnet);
    c.subnet = subnet;
    held.address = STATIC;
    held.address6 = fixed;
    n.subnet = SUBNET;
    n.prefix_len = 24;
    n.gateway = SUBNET + 1;
    n.ipv6 = &c;
    n.static_ipv6 = &statics;
    n.n_static_ipv6 = 1;
    assert_int_equal(ipv6_map_new(&networks, 1, &m), 0);
    for (uint32_t ipv4 = SUBNET + 2; ipv4 < SUBNET + 255; ipv4++) {
        if (ipv4 == SHADOWED) continue; /* the scheduler skips it in a small subnet */
        assert_true(ipv6_map_to_ipv6(m, ipv4, &address));
        assert_int_equal(ipv6_map_to_ipv4(m, &address), ipv4);
        assert_true(ipv6_map_subnet_to_ipv6(m, ipv4 & ~15u, 28, &block));
        assert_true(cidr_contains(&range, &block));
        assert_int_equal(cidr_contains(&block, &address), ipv4 != STATIC);
        if (ipv4 == STATIC) assert_string_equal(cidr_text(&address, text), fixed);
    }
    assert_false(ipv6_map_to_ipv6(m, SUBNET + 256, &address));
    ipv6_map_free(m);
}

static void test_addresses_translate_both_ways_at_every_prefix_length(void **) {
    for (unsigned prefix_len = 16; prefix_len <= 120; prefix_len++) check_round_trips(prefix_len);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_networks_are_validated),
        cmocka_unit_test(test_pool_addresses_are_stable),
        cmocka_unit_test(test_addresses_translate_both_ways_at_every_prefix_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
