// SPDX-License-Identifier: Apache-2.0
/* The egress filter and a tenant's network boundary, with real packets. Every address, including the "public" ones,
 * belongs to a namespace of this test, and none of these has a route to anywhere else. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net_rig.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/net/egress_filter.h"

#define PUBLIC IP(11, 0, 0, 1)
#define PUBLIC2 IP(11, 0, 0, 2)

static int setup_internet(void **state) {
    if (setup(state) < 0) return -1;
    world_enter(w.outside);
    world_local_address(PUBLIC);
    world_local_address(PUBLIC2);
    world_enter(w.host);
    world_route(IP(11, 0, 0, 0), 30, OUTSIDE);
    return 0;
}

/* A rejected update would be reported as a repair. */
static void apply_source(struct net_egress e) {
    struct net_view view = view_of(w.view);
    struct err err = {0};
    view.egress = &e;
    view.n_egress = 1;
    if (net_apply(w.net, &view, &err) < 0) fail_msg("%s", err.text);
    if (w.n_said) fail_msg("%s", w.said);
}

static void restrict_a1(const char *tenant, const char *service) {
    apply_source((struct net_egress){.task = "a1",
                                     .address = addresses[A1],
                                     .tenant = tenant,
                                     .service = service,
                                     .send_bytes = 0});
}

static bool reaches(int task, uint32_t address, uint16_t port) {
    int fd = world_connect(w.task[task], SOCK_STREAM, address, port);
    if (fd < 0) assert_int_equal(fd, -ECONNREFUSED);
    return fd >= 0 && close(fd) == 0;
}

static void commit(void) {
    struct err err = {0};
    if (net_commit_egress(w.net, &err) < 0) fail_msg("%s", err.text);
}

static void record(const char *name, uint32_t ipv4, uint32_t ttl_s) {
    const struct cidr address = cidr_of_ipv4(ipv4);
    assert_int_equal(egress_filter_allow_dns_result(net_egress_filter(w.net), addresses[A1], name,
                                                    &address, ttl_s),
                     0);
}

static void resolve(const char *name, uint32_t address) {
    record(name, address, 1);
    commit();
}

static void test_none_allows_only_own_networks_and_responses(void **) {
    auto_fd int dns = world_listen(w.host, SOCK_STREAM, 53);
    restrict_a1("", "none");
    const uint32_t denied[][2] = {{PUBLIC, 80}, {OUTSIDE, 80}, {HOST, 22},  {GW_A, 22},
                                  {HOST, 53},   {HOST, 8083},  {GW_A, 8083}};
    for (size_t i = 0; i < array_len(denied); i++) {
        assert_false(reaches(A1, denied[i][0], (uint16_t) denied[i][1]));
        assert_true(reaches(A2, denied[i][0], (uint16_t) denied[i][1]));
    }
    assert_true(dns >= 0 && reaches(A1, GW_A, 53));
    assert_true(reaches(A1, addresses[A2], 80));
    assert_true(reaches(A1, VIP_WEB, 80));
    auto_fd int inbound = world_connect(w.host, SOCK_STREAM, addresses[A1], 80);
    assert_true(inbound >= 0);
    /* TCP within a network takes the fast path, and UDP does not. */
    assert_int_equal(ask(w.task[A1], SOCK_DGRAM, addresses[A2], 80, 1).count[A2], 1);
    assert_int_equal(ask(w.task[A1], SOCK_DGRAM, VIP_WEB, 80, 1).failures, 0);
    apply(w.view);
    assert_int_equal(w.n_said, 0);
    assert_true(reaches(A1, PUBLIC, 80));
    assert_false(table_has("chain egress {") || table_has("egress_p"));
}

static void test_public_excludes_private_addresses(void **) {
    restrict_a1("public", "");
    assert_true(reaches(A1, PUBLIC, 80));
    assert_false(reaches(A1, OUTSIDE, 80));
}

static void test_rules_match_address_protocol_and_port(void **) {
    auto_fd int other = world_listen(w.outside, SOCK_STREAM, 81);
    restrict_a1("10.99.0.0/24:70-80,11.0.0.1:81/tcp,0.0.0.0/0:80/udp,[::/0]", "");
    assert_true(reaches(A1, OUTSIDE, 80));
    assert_false(reaches(A1, OUTSIDE, 81));
    assert_true(other >= 0 && reaches(A1, PUBLIC, 81));
    assert_false(reaches(A1, PUBLIC, 80));
    assert_false(reaches(A1, PUBLIC2, 81));
}

static void test_both_policies_must_allow(void **) {
    restrict_a1("public", "11.0.0.1,10.99.0.100");
    assert_true(reaches(A1, PUBLIC, 80));
    assert_false(reaches(A1, PUBLIC2, 80));
    assert_false(reaches(A1, OUTSIDE, 80));
}

static void test_a_name_opens_only_its_public_addresses(void **) {
    restrict_a1("*.a.test:80,b.test:81", "");
    assert_false(reaches(A1, PUBLIC, 80));
    resolve("www.a.test", PUBLIC);
    resolve("www.a.test", OUTSIDE);
    resolve("b.test", PUBLIC2);
    resolve("c.test", PUBLIC2);
    assert_true(reaches(A1, PUBLIC, 80));
    assert_false(reaches(A1, OUTSIDE, 80));
    assert_false(reaches(A1, PUBLIC2, 80));
    apply_source((struct net_egress){.task = "successor",
                                     .address = addresses[A1],
                                     .tenant = "*.a.test:80",
                                     .service = "",
                                     .send_bytes = 0});
    assert_false(reaches(A1, PUBLIC, 80));
}

static void test_resolved_addresses_are_bounded(void **) {
    restrict_a1("a.test", "");
    resolve("a.test", PUBLIC);
    for (uint32_t i = 0; i < EGRESS_RESOLVED_MAX; i++) record("a.test", PUBLIC2 + i, UINT32_MAX);
    commit();
    assert_false(reaches(A1, PUBLIC, 80));
    assert_true(reaches(A1, PUBLIC2, 80));
}

static void test_a_connection_outlives_its_name_but_not_its_policy(void **) {
    uint32_t from;
    char byte = 0;
    restrict_a1("a.test", "");
    resolve("a.test", PUBLIC);
    auto_fd int client = world_connect(w.task[A1], SOCK_STREAM, PUBLIC, 80);
    auto_fd int server = -1;
    assert_true(world_expect(w.outside_tcp) &&
                world_take(w.outside_tcp, SOCK_STREAM, &from, &server));
    egress_filter_expire_dns_results(net_egress_filter(w.net),
                                     clock_mono_ms() + INT64_C(1000) * EGRESS_TTL_MIN_S);
    commit();
    assert_false(reaches(A1, PUBLIC, 80));
    assert_int_equal(send(client, &byte, 1, MSG_NOSIGNAL), 1);
    assert_true(world_expect(server) && read(server, &byte, 1) == 1);
    restrict_a1("b.test", "");
    (void) send(client, &byte, 1, MSG_NOSIGNAL); /* a retransmission may have been reset already */
    assert_true(world_expect(client) && read(client, &byte, 1) <= 0);
    assert_int_equal(recv(server, &byte, 1, MSG_DONTWAIT), -1);
}

static void test_policies_survive_a_restart_and_a_flush(void **) {
    const struct net_config cfg = config();
    restrict_a1("a.test", "");
    resolve("a.test", PUBLIC);
    net_free(steal_ptr(&w.net));
    assert_false(reaches(A1, PUBLIC2, 80));
    assert_int_equal(net_open(&cfg, &w.net, NULL), 0);
    restrict_a1("a.test", "");
    assert_true(reaches(A1, PUBLIC, 80));
    assert_int_equal(nft_run_cmd_from_buffer(w.stranger, "flush ruleset"), 0);
    assert_false(reaches(A1, OUTSIDE, 80));
    dispatch_for(said_something);
    assert_true(reaches(A1, PUBLIC, 80));
    assert_false(reaches(A1, PUBLIC2, 80));
}

static void add_denials(void *arg, const char *task, uint64_t packets, const char *destination) {
    assert_string_equal(task, "a1");
    assert_string_equal(destination, "10.99.0.100:81/udp");
    *(uint64_t *) arg += packets;
}

static void test_each_denial_is_reported_once(void **) {
    uint64_t total = 0;
    restrict_a1("none", "");
    for (uint64_t sent = 1; sent <= 3; sent++) {
        auto_fd int fd = world_connect(w.task[A1], SOCK_DGRAM, OUTSIDE, 81);
        assert_true(fd == -EHOSTUNREACH || world_expect(fd)); /* the ICMP error */
        assert_int_equal(
            egress_filter_report_denials(net_egress_filter(w.net), add_denials, &total), 0);
        assert_int_equal(total, sent);
    }
}

static void test_the_send_rate_is_limited(void **) {
    enum { RATE = 10000, BURST = RATE + (128 << 10), DATAGRAMS = 2000 };
    char data[1000] = "";
    int64_t received = 0, began_ms = clock_mono_ms();
    apply_source((struct net_egress){
        .task = "a1", .address = addresses[A1], .tenant = "", .service = "", .send_bytes = RATE});
    auto_fd int server = world_listen(w.outside, SOCK_DGRAM, 80);
    auto_fd int client = world_connect(w.task[A1], SOCK_DGRAM, OUTSIDE, 80);
    for (int i = 0; i < DATAGRAMS; i++) {
        (void) send(client, data, sizeof data, 0); /* what is not sent is not counted */
        if (i == 0) assert_true(world_expect(server));
        for (ssize_t n; (n = recv(server, data, sizeof data, MSG_DONTWAIT)) > 0;) received += n;
    }
    assert_in_range(received, 1, BURST + RATE * (clock_mono_ms() - began_ms) / 1000);
    apply_source((struct net_egress){.task = "a1",
                                     .address = addresses[A1],
                                     .tenant = "",
                                     .service = "",
                                     .send_bytes = UINT64_MAX});
    assert_true(reaches(A1, OUTSIDE, 80));
}

static void test_a_neighbours_address_does_not_evade_the_policy(void **) {
    auto_fd int server = world_listen(w.outside, SOCK_DGRAM, 80);
    restrict_a1("none", "");
    world_enter(w.task[A1]);
    world_local_address(addresses[A2]);
    world_enter(w.host);
    auto_fd int fd = world_connect_from(w.task[A1], SOCK_DGRAM, addresses[A2], OUTSIDE, 80);
    assert_true(fd >= 0);
    assert_false(world_await(server));
}

static void test_no_policy_opens_the_host_or_another_network(void **) {
    w.view->networks.v[0]->tenant = "acme";
    restrict_a1("0.0.0.0/0", "");
    assert_true(reaches(A1, HOST, 8083));
    assert_false(reaches(A1, HOST, 22));
    assert_false(reaches(A1, addresses[B1], 80));
    assert_false(reaches(A1, VIP_DB, 80));
}

static void test_connections_are_limited(void **) {
    enum { LIMIT = 16 };
    int fds[LIMIT];
    w.view->networks.v[0]->tenant = "acme";
    w.view->networks.v[0]->connections = LIMIT;
    restrict_a1("a.test", "");
    resolve("a.test", PUBLIC);
    for (int i = 0; i < LIMIT; i++) fds[i] = world_connect(w.task[A1], SOCK_STREAM, PUBLIC, 80);
    assert_false(reaches(A1, PUBLIC, 80));
    for (int i = 0; i < LIMIT; i++) assert_int_equal(close(fds[i]), 0);
}

#undef T
#define T(test) cmocka_unit_test_setup_teardown(test, setup_internet, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_none_allows_only_own_networks_and_responses),
        T(test_public_excludes_private_addresses),
        T(test_rules_match_address_protocol_and_port),
        T(test_both_policies_must_allow),
        T(test_a_name_opens_only_its_public_addresses),
        T(test_resolved_addresses_are_bounded),
        T(test_a_connection_outlives_its_name_but_not_its_policy),
        T(test_policies_survive_a_restart_and_a_flush),
        T(test_each_denial_is_reported_once),
        T(test_the_send_rate_is_limited),
        T(test_a_neighbours_address_does_not_evade_the_policy),
        T(test_no_policy_opens_the_host_or_another_network),
        T(test_connections_are_limited),
    };
    return run_net_tests(tests, array_len(tests));
}
