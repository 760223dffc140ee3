// SPDX-License-Identifier: Apache-2.0
/* Where a machine reaches somebody, and the addresses that a cluster takes then. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/pools.h"
#include "proto/model/value.h"

static void reach(struct host_subnets *r, const char *const *cidrs) {
    *r = (struct host_subnets){0};
    for (; *cidrs; cidrs++) {
        uint32_t subnet, len;
        assert_int_equal(str_to_cidr4(*cidrs, &subnet, &len), 0);
        host_subnets_add(r, subnet, len, "eth0");
    }
}

static void test_what_lies_in_one_site_is_one_entry(void **) {
    static const struct {
        const char *added[8], *expected[8];
    } cases[] = {
        {{"10.84.1.5/32", "10.84.1.0/24"}, {"10.84.1.0/24"}},
        {{"10.84.1.0/24", "10.84.0.2/32"}, {"10.84.0.0/23"}},
        {{"10.84.1.0/24", "10.85.1.0/24"}, {"10.84.1.0/24", "10.85.1.0/24"}},
        {{"10.84.1.0/24", "10.0.0.0/8"}, {"10.0.0.0/8"}},
        {{"10.0.0.0/8", "10.84.1.0/24"}, {"10.0.0.0/8"}},
        {{"192.168.1.0/24", "10.1.0.0/24"}, {"10.1.0.0/24", "192.168.1.0/24"}},
        {{"172.0.0.0/8"}, {"172.16.0.0/12"}},
        {{"8.8.8.8/32", "127.0.0.0/8", "169.254.1.0/24"}, {NULL}},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct host_subnets r;
        char text[POOLS_CIDR_MAX];
        size_t n = 0;
        reach(&r, cases[i].added);
        for (; cases[i].expected[n]; n++)
            assert_string_equal(pools_format_cidr(r.v[n].subnet, r.v[n].prefix_len, text),
                                cases[i].expected[n]);
        assert_int_equal(r.n, n);
    }
}

static void test_there_is_room_for_all_sites_there_are(void **) {
    struct host_subnets r = {0};
    for (size_t i = 0; i < HOST_SUBNETS_RANGES; i++)
        for (uint32_t k = 0; k < 1u << (16 - host_subnets_ranges[i].prefix_len); k++)
            for (uint32_t host = 1; host < 4; host++)
                host_subnets_add(&r, host_subnets_ranges[i].subnet + (k << 16) + host, 32, "eth0");
    assert_int_equal(r.n, HOST_SUBNETS_MAX);
    struct pools p;
    assert_false(pools_choose_free_ranges(&r, &p));
    assert_int_equal(p.networks, POOLS_FIXED.networks);
}

static void test_pools_are_where_nobody_is_reached(void **) {
    static const struct {
        const char *name, *reached[8], *networks, *vips;
    } cases[] = {
        {"nobody", {NULL}, "10.80.0.0/12", "10.96.0.0/16"},
        {"elsewhere", {"10.1.2.0/24", "192.168.0.0/24"}, "10.80.0.0/12", "10.96.0.0/16"},
        {"a site in the first choice", {"10.84.1.0/24"}, "10.0.0.0/12", "10.96.0.0/16"},
        {"services of another cluster", {"10.96.0.0/12"}, "10.80.0.0/12", "10.0.0.0/16"},
        {"a VPN to all of 10", {"10.0.0.0/8"}, "100.64.0.0/12", "100.80.0.0/16"},
        {"two of them",
         {"10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16"},
         "198.18.0.0/16",
         "198.19.0.0/16"},
        {"the neighbour of a site",
         {"10.0.0.0/9", "10.128.0.0/10", "10.192.0.0/11", "10.224.0.0/12", "10.240.1.0/24",
          "100.64.0.0/10", "172.16.0.0/12"},
         "10.248.0.0/13",
         "10.241.0.0/16"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct host_subnets r;
        struct pools p;
        char text[POOLS_CIDR_MAX];
        reach(&r, cases[i].reached);
        assert_true(pools_choose_free_ranges(&r, &p));
        if (!str_eq(pools_format_cidr(p.networks, p.networks_len, text), cases[i].networks) ||
            !str_eq(pools_format_cidr(p.vips, p.vips_len, text), cases[i].vips))
            fail_msg("%s: %x/%u %x/%u", cases[i].name, p.networks, p.networks_len, p.vips,
                     p.vips_len);
        assert_int_equal(pools_check(&p, NULL), 0);
        assert_true(p.chosen);
    }
}

static void test_what_people_say(void **) {
    static const struct {
        const char *networks, *vips, *got_networks, *got_vips, *error;
    } cases[] = {
        {"10.128.0.0/10", "", "10.128.0.0/10", "10.96.0.0/16", NULL},
        {"", "10.200.0.0/20", "10.80.0.0/12", "10.200.0.0/20", NULL},
        {"10.96.0.0/12", "", "10.96.0.0/12", "10.0.0.0/16", NULL},
        {"", "10.88.0.0/16", "10.0.0.0/12", "10.88.0.0/16", NULL},
        {"10.80.0.0", "", NULL, NULL,
         "\"10.80.0.0\" is not an IPv4 range in CIDR notation, such as 10.64.0.0/10"},
        {"10.80.0.0/10", "", NULL, NULL,
         "10.80.0.0/10 has host bits set; the range that contains it is 10.64.0.0/10"},
        {"10.80.0.0/24", "", NULL, NULL,
         "the pool of networks: 10.80.0.0/24 must have a prefix length of 8 to 20, and no host "
         "bits"},
        {"8.0.0.0/12", "", NULL, NULL,
         "the pool of networks: 8.0.0.0/12 is not in a private range"},
        {"10.80.0.0/12", "10.81.0.0/16", NULL, NULL,
         "the pools overlap: 10.80.0.0/12 of networks, 10.81.0.0/16 of virtual addresses"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct pools p = POOLS_FIXED, before = p;
        struct err err = {0};
        char text[POOLS_CIDR_MAX];
        int r = pools_parse(cases[i].networks, cases[i].vips, &p, &err);
        if (cases[i].error) {
            assert_int_equal(r, -EINVAL);
            assert_true(str_starts(err.text, cases[i].error));
            assert_true(pools_same(&p, &before));
            continue;
        }
        assert_int_equal(r, 0);
        assert_string_equal(pools_format_cidr(p.networks, p.networks_len, text),
                            cases[i].got_networks);
        assert_string_equal(pools_format_cidr(p.vips, p.vips_len, text), cases[i].got_vips);
    }
}

static void test_who_is_met_is_told(void **) {
    const struct pools p = POOLS_FIXED;
    char text[POOLS_TEXT_MAX];
    struct host_subnets r;
    reach(&r, (const char *const[]){"10.1.0.0/24", "10.84.1.0/24", "10.96.0.0/12", NULL});
    assert_false(pools_describe_overlap(&p, &r.v[0], text));
    assert_true(pools_describe_overlap(&p, &r.v[1], text));
    assert_string_equal(text,
                        "reaches 10.84.1.0/24 via eth0, which overlaps the cluster's network pool "
                        "(10.80.0.0/12): containers may be unable to reach hosts there");
    assert_true(pools_describe_overlap(&p, &r.v[2], text));
    assert_non_null(strstr(text, "virtual IP pool (10.96.0.0/16)"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_lies_in_one_site_is_one_entry),
        cmocka_unit_test(test_there_is_room_for_all_sites_there_are),
        cmocka_unit_test(test_pools_are_where_nobody_is_reached),
        cmocka_unit_test(test_what_people_say),
        cmocka_unit_test(test_who_is_met_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
