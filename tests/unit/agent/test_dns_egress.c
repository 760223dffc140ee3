// SPDX-License-Identifier: Apache-2.0
/* How egress policies apply to DNS queries, name servers and responses. No traffic is sent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "agent/network/dns_client.h"
#include "agent/store/store.h"
#include "proto/base/mem.h"

/* A task on the network 10.80.0.0/22. */
struct client {
    Orlop__ViewNetwork network;
    struct astore_object stored;
    struct map networks;
    Orlop__TaskAddress address, *addresses[1];
    Orlop__Service service;
    Orlop__TaskSpec task;
};

static void client_init(struct client *c, const char *tenant, const char *service) {
    *c = (struct client){.network = ORLOP__VIEW_NETWORK__INIT,
                         .address = ORLOP__TASK_ADDRESS__INIT,
                         .service = ORLOP__SERVICE__INIT,
                         .task = ORLOP__TASK_SPEC__INIT};
    c->network.id = c->address.network = 1;
    c->network.subnet = 0x0a500000;
    c->network.prefix_len = 22;
    c->network.egress = tenant;
    c->service.egress = service;
    c->stored.message = &c->network;
    c->addresses[0] = &c->address;
    c->task.addresses = c->addresses;
    c->task.n_addresses = 1;
    c->task.spec = &c->service;
    assert_int_equal(map_set(&c->networks, "1", &c->stored), 0);
}

static enum dns_access access_of(const char *tenant, const char *service, const char *name,
                                 bool plain) {
    struct client c;
    struct dns_query q = {.plain = plain};
    client_init(&c, tenant, service);
    snprintf(q.name, sizeof q.name, "%s", name);
    enum dns_access access = dns_client_check_egress_policy(&c.task, &c.networks, &q);
    map_fini(&c.networks);
    return access;
}

static void test_both_policies_must_allow_a_query(void **) {
    assert_int_equal(access_of("", "", "a.test", false), DNS_ACCESS_ALLOW);
    assert_int_equal(access_of("public:443", "", "a.test", true), DNS_ACCESS_ALLOW);
    assert_int_equal(access_of("public", "a.test", "a.test", true), DNS_ACCESS_HOLD);
    assert_int_equal(access_of("*.a.test", "", "b.a.test", true), DNS_ACCESS_HOLD);
    assert_int_equal(access_of("*.a.test", "", "b.a.test", false), DNS_ACCESS_DENY);
    assert_int_equal(access_of("a.test", "", "b.a.test", true), DNS_ACCESS_DENY);
    assert_int_equal(access_of("none", "public", "a.test", true), DNS_ACCESS_DENY);
    assert_int_equal(access_of("public", "none", "a.test", true), DNS_ACCESS_DENY);
    assert_int_equal(access_of("", "10.0.0.0/8", "a.test", true), DNS_ACCESS_DENY);
}

static bool uses_server(const char *tenant, const char *service, const char *server) {
    const struct pools pools = POOLS_FIXED;
    const char *listed = (char *) (uintptr_t) server, *used[CHECK_NAMESERVERS_MAX];
    struct client c;
    client_init(&c, tenant, service);
    c.service.dns = &listed;
    c.service.n_dns = 1;
    size_t n = dns_client_allowed_servers(&c.task, &c.networks, &pools, used);
    map_fini(&c.networks);
    return n == 1;
}

static void test_name_servers_obey_the_policies(void **) {
    assert_true(uses_server("", "", "192.168.0.1"));
    assert_true(uses_server("public", "", "11.0.0.1"));
    assert_true(uses_server("public", "", "10.80.0.9"));
    assert_true(uses_server("public,192.168.0.1:53", "", "192.168.0.1"));
    assert_false(uses_server("public", "", "192.168.0.1"));
    assert_false(uses_server("public", "", "::ffff:192.168.0.1"));
    assert_false(uses_server("", "public", "fd00::1"));
    assert_false(uses_server("public", "public:443", "11.0.0.1"));
    assert_false(uses_server("a.test", "", "127.0.0.1"));
    assert_false(uses_server("a.test", "", "10.80.0.9"));
}

static void test_addresses_come_from_complete_answer_records(void **) {
    static const char response[] = "\0\1\x81\x80\0\1\0\3\0\0\0\1" /* 3 answers, 1 additional */
                                   "\1x\0\0\1\0\1"                /* the question */
                                   "\xc0\14\0\5\0\1\0\0\0\1\0\4\1y\xc0\14"   /* CNAME of 4 bytes */
                                   "\1y\xc0\14\0\1\0\1\0\0\1\0\0\4\13\0\0\1" /* A, ends at 53 */
                                   "\1y\1x\0\0\1\0\1\0\0\0\7\0\4\13\0\0\2"   /* A, ends at 72 */
                                   "\xc0\14\0\1\0\1\0\0\0\7\0\4\13\0\0\3";
    const struct dns_query q = {.question_len = 7};
    struct dns_addresses a = {.n = 0};
    for (size_t n = 1; n < sizeof response; n++) {
        auto_free uint8_t *cut = mem_dup(response, n);
        dns_parse_addresses(cut, n, &q, &a);
        assert_int_equal(a.n, n < 53 ? 0 : n < 72 ? 1 : 2);
    }
    char text[CIDR_TEXT_MAX];
    assert_string_equal(cidr_text(&a.v[0], text), "11.0.0.1");
    assert_string_equal(cidr_text(&a.v[1], text), "11.0.0.2");
    assert_int_equal(a.ttl_s, 256);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_policies_must_allow_a_query),
        cmocka_unit_test(test_name_servers_obey_the_policies),
        cmocka_unit_test(test_addresses_come_from_complete_answer_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
