// SPDX-License-Identifier: Apache-2.0
/* The syntax and meaning of egress policies, and which addresses are public. No traffic is sent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/egress.h"

static void expect_public(const char *text, bool wanted) {
    struct cidr c;
    assert_true(cidr_parse(text, &c));
    if (cidr_is_public(&c) != wanted || egress_allows_address("public", &c, 80) != wanted)
        fail_msg("%s is misclassified", text);
}

static void test_metadata_addresses_are_not_public(void **) {
    static const char *const addresses[] = {
        "169.254.169.254", "169.254.170.2", "100.100.100.200",        "168.63.129.16",
        "192.0.0.192",     "fd00:ec2::254", "::ffff:169.254.169.254", "64:ff9b::a9fe:a9fe"};
    for (size_t i = 0; i < array_len(addresses); i++) expect_public(addresses[i], false);
}

static void test_public_ends_at_the_reserved_ranges(void **) {
    static const char *const inside[] = {"0.0.0.0",
                                         "10.0.0.0",
                                         "10.255.255.255",
                                         "172.16.0.0",
                                         "172.31.255.255",
                                         "192.168.1.1",
                                         "100.64.0.0",
                                         "127.0.0.1",
                                         "224.0.0.1",
                                         "255.255.255.255",
                                         "8.0.0.0/6",
                                         "0.0.0.0/0",
                                         "::1",
                                         "fe80::1",
                                         "2001:db8::1",
                                         "2000::/3"};
    static const char *const outside[] = {"9.255.255.255", "11.0.0.0/8",  "172.15.255.255",
                                          "172.32.0.0",    "100.128.0.0", "223.255.255.255",
                                          "2a00::/12"};
    for (size_t i = 0; i < array_len(inside); i++) expect_public(inside[i], false);
    for (size_t i = 0; i < array_len(outside); i++) expect_public(outside[i], true);
}

static void test_invalid_rules_are_explained(void **) {
    static const char *const cases[][2] = {{"pubic", "expected public"},
                                           {"443", "expected public"},
                                           {"public,", "rule \"\""},
                                           {"10.0.0.256", "expected public"},
                                           {"10.0.0.0/33", "expected public"},
                                           {"*", "expected public"},
                                           {"a.*.test", "expected public"},
                                           {"a..test", "expected public"},
                                           {"a.test\n", "expected public"},
                                           {"[10.0.0.1]", "expected public"},
                                           {"10.0.0.1/8", "beyond its prefix"},
                                           {"none,public", "cannot be combined"},
                                           {"public:0", "expected a port"},
                                           {"public:65536", "expected a port"},
                                           {"public:9-8", "expected a port"},
                                           {"public:", "expected a port"},
                                           {"public:1/sctp", "tcp or udp"},
                                           {"2001:db8::/32", "brackets"},
                                           {"https://a.test", "URL"}};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct err err = {0};
        if (egress_check(cases[i][0], &err) != -EINVAL || !strstr(err.text, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], err.text);
    }
}

static void test_the_number_of_rules_is_bounded(void **) {
    struct buf b;
    buf_init(&b, EGRESS_POLICY_MAX);
    for (int i = 0; i < EGRESS_RULES_MAX; i++) buf_puts(&b, i ? ",public" : "public");
    assert_int_equal(egress_check(buf_str(&b), NULL), 0);
    buf_puts(&b, ",public");
    assert_int_equal(egress_check(buf_str(&b), NULL), -EINVAL);
    buf_fini(&b);
}

static void test_a_service_can_only_narrow(void **) {
    static const struct {
        const char *tenant, *service;
        bool narrows;
    } cases[] = {
        {"", "0.0.0.0/0", true},
        {"none", "", true},
        {"none", "none", true},
        {"none", "public", false},
        {"public", "public:443,A.test,11.0.0.0/8,[2a00::/12]:1-2/udp", true},
        {"public", "a.test,10.0.0.1", false},
        {"public", "0.0.0.0/0", false},
        {"0.0.0.0/0", "public", true},
        {"public:443", "public", false},
        {"public:443/tcp", "a.test:443", false},
        {"public:80-90", "a.test:85-90/tcp", true},
        {"public:80-90", "a.test:85-91", false},
        {"10.0.0.0/9", "10.127.0.0/16", true},
        {"10.0.0.0/9", "10.128.0.0/16", false},
        {"*.a.test", "*.a.test,*.b.a.test,b.a.test", true},
        {"*.a.test", "a.test", false},
        {"*.a.test", "ba.test", false},
        {"*.a.test", "public", false},
        {"a.test", "*.a.test", false},
        {"a.test", "11.0.0.1", false},
        {"[::/0]", "10.0.0.1", false},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(egress_check(cases[i].tenant, NULL), 0);
        assert_int_equal(egress_check(cases[i].service, NULL), 0);
        if ((egress_check_within_tenant_policy(cases[i].tenant, cases[i].service, NULL) == 0) !=
            cases[i].narrows)
            fail_msg("%s within %s", cases[i].service, cases[i].tenant);
    }
}

/* An accepted policy loses no rule when it is read, and lies within itself. */
static void test_random_policies(void **) {
    static const char *const parts[] = {"public", "none", "a.test", "*.",  "10.0.0.0", "/8", "[",
                                        "::",     "]",    ":",      ":80", "-",        "90", "/tcp",
                                        ",",      ",",    ".",      " ",   "\xff"};
    unsigned seed = 1, accepted = 0;
    for (int i = 0; i < 100000; i++) {
        char text[128] = "", *end = text;
        for (int n = 1 + rand_r(&seed) % 7; n > 0; n--)
            end = stpcpy(end, parts[(size_t) rand_r(&seed) % array_len(parts)]);
        size_t read = 0, written = !str_eq(text, EGRESS_NONE);
        const char *at = text;
        for (struct egress_rule r; egress_next_rule(&at, &r);) read++;
        for (at = text; *at; at++) written += *at == ',';
        assert_int_equal(egress_check(text, NULL) == 0, read == written);
        assert_int_equal(egress_check_within_tenant_policy(text, text, NULL), 0);
        assert_int_equal(egress_check_within_tenant_policy(EGRESS_NONE, text, NULL),
                         read ? -EPERM : 0);
        accepted += read == written;
    }
    assert_true(accepted > 1000);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_metadata_addresses_are_not_public),
        cmocka_unit_test(test_public_ends_at_the_reserved_ranges),
        cmocka_unit_test(test_invalid_rules_are_explained),
        cmocka_unit_test(test_the_number_of_rules_is_bounded),
        cmocka_unit_test(test_a_service_can_only_narrow),
        cmocka_unit_test(test_random_policies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
