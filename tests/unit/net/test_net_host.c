// SPDX-License-Identifier: Apache-2.0
/* The host reaches whom it reached, also where addresses of ours are; tasks do not leave for an address of
 * the pool that nobody has. */
#include "net_rig.h"

#include <errno.h>
#include <netinet/ip_icmp.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* Machines of a site that uses the same addresses, all of them outside. */
enum {
    IN_POOL = IP(10, 85, 1, 2),
    IN_VIPS = IP(10, 96, 200, 2),
    IN_NETWORK = IP(10, 80, 3, 250), /* of A */
};

static int site(void **state) {
    if (setup(state) < 0) return -1;
    world_enter(w.outside);
    world_local_address(IN_POOL);
    world_local_address(IN_VIPS);
    world_local_address(IN_NETWORK);
    world_enter(w.host);
    world_route(0, 0, OUTSIDE);
    return 0;
}

static int try(int netns, uint32_t address) {
    auto_fd int fd = world_connect(netns, SOCK_STREAM, address, 80);
    return fd < 0 ? fd : 0;
}

static void test_the_host_gets_where_its_default_route_leads(void **) {
    assert_int_equal(try(w.host, IN_POOL), 0);
    assert_int_equal(try(w.host, IN_VIPS), 0);
    apply(w.view);
    assert_int_equal(try(w.host, IN_POOL), 0);
    /* Of a network of ours, whose tasks come and go: told at once. */
    assert_int_equal(try(w.host, IN_NETWORK), -EHOSTUNREACH);
}

static void test_what_tasks_ask_of_the_pool_does_not_leave(void **) {
    assert_int_equal(try(w.task[A1], OUTSIDE), 0);
    assert_int_equal(try(w.task[A1], IN_POOL), -ECONNREFUSED);
    assert_int_equal(try(w.task[A1], IN_VIPS), -ECONNREFUSED);
    assert_int_equal(try(w.task[B1], IN_POOL), -ECONNREFUSED);
}

static bool task_gets_there(void) {
    return try(w.task[A1], IN_POOL) == 0;
}

static bool task_is_refused(void) {
    return try(w.task[A1], IN_POOL) == -ECONNREFUSED;
}

/* A VPN comes up, and goes. */
static void test_tasks_follow_a_route_of_the_host_into_the_pool(void **) {
    world_route(IP(10, 85, 0, 0), 16, OUTSIDE);
    dispatch_for(task_gets_there);
    assert_int_equal(try(w.host, IN_POOL), 0);
    world_delete_route(IP(10, 85, 0, 0), 16);
    dispatch_for(task_is_refused);
}

static bool host_gets_into_the_network(void) {
    return try(w.host, IN_NETWORK) == 0;
}

static void test_a_wide_route_that_comes_later_counts_for_the_host_alone(void **) {
    world_route(IP(10, 0, 0, 0), 8, OUTSIDE);
    dispatch_for(host_gets_into_the_network);
    assert_int_equal(try(w.task[A1], IN_NETWORK), -ECONNREFUSED);
    assert_int_equal(try(w.task[A1], IN_POOL), -ECONNREFUSED);
    struct seen s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0);
    /* A task that has just gone is no machine of the site, and no refusal either. */
    view_endpoint_at(w.view, 0, 1)->serving = false;
    view_endpoint_at(w.view, 0, 2)->serving = false;
    apply(w.view);
    world_delete_link("olva1");
    assert_int_equal(world_connect(w.task[M_A], SOCK_STREAM, VIP_WEB, 80), -ETIMEDOUT);
}

/* By the first address that the kernel finds, which may be another app's gateway, connections would end with that
 * app. */
static void test_the_host_asks_a_task_by_its_own_gateway(void **) {
    uint32_t from = 0;
    world_delete_link("olvb1");
    struct world_link l = task_link(B1, "olvb1", NET_B);
    world_task_links(&l, 1);
    assert_int_equal(try(w.host, addresses[B1]), 0);
    assert_int_equal(who_got(SOCK_STREAM, &from, NULL), B1);
    assert_int_equal(from, GW_B);
    world_delete_link("olg2"); /* the route is made again with it */
    dispatch_for(said_something);
    assert_int_equal(try(w.host, addresses[B1]), 0);
    assert_int_equal(who_got(SOCK_STREAM, &from, NULL), B1);
    assert_int_equal(from, GW_B);
}

static bool link_has_gone(void) {
    return w.n_links_gone > 0;
}

/* Each time that the tables are loaded anew, all tenants have all of their connections again. */
static void test_a_tasks_route_is_none_of_the_hosts(void **) {
    world_delete_link("olg2"); /* the host's routes are looked at, with those of the tasks */
    dispatch_for(said_something);
    auto_free char *before = ruleset();
    char address[STR_IPV4_MAX];
    auto_free char *rule = mem_printf("ip daddr %s accept", str_from_ipv4(addresses[A1], address));
    assert_null(strstr(before, rule));
    w.n_links_gone = 0;
    world_delete_link("olva1");
    dispatch_for(link_has_gone);
    auto_free char *after = ruleset();
    assert_string_equal(before, after);
}

static int raw_socket(int netns, int protocol) {
    world_enter(netns);
    return socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, protocol);
}

/* Any bytes, which for ICMP are an echo request. */
static void send_raw(int fd, uint32_t address) {
    const struct icmphdr p = {.type = ICMP_ECHO, .checksum = htons(0xf7ff)};
    const struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
    assert_int_equal(sendto(fd, &p, sizeof p, 0, (const struct sockaddr *) &to, sizeof to),
                     sizeof p);
}

static void test_a_tenant_takes_no_tunnel_of_the_host(void **) {
    const char acme[] = "acme", *none = w.view->networks.v[0]->tenant;
    w.view->networks.v[0]->tenant = acme;
    apply(w.view);
    w.view->networks.v[0]->tenant = none;
    auto_fd int of_host = raw_socket(w.host, IPPROTO_IPIP);
    auto_fd int outside = raw_socket(w.outside, IPPROTO_IPIP);
    auto_fd int of_tenant = raw_socket(w.task[A1], IPPROTO_IPIP);
    auto_fd int ping = raw_socket(w.task[A1], IPPROTO_ICMP);
    send_raw(of_tenant, OUTSIDE);
    send_raw(ping, OUTSIDE); /* behind it */
    for (uint8_t p[128] = {[sizeof(struct iphdr)] = ICMP_ECHO};
         p[sizeof(struct iphdr)] != ICMP_ECHOREPLY;)
        assert_true(world_await(ping) && recv(ping, p, sizeof p, 0) > 0);
    send_raw(outside, HOST);
    assert_true(world_await(of_host));

    auto_fd int elsewhere = raw_socket(w.outside2, IPPROTO_IPIP);
    auto_fd int of_no_tenant = raw_socket(w.task[B1], IPPROTO_IPIP);
    send_raw(of_no_tenant, OUTSIDE2);
    assert_true(world_await(elsewhere));
}

#define AT_SITE(t) cmocka_unit_test_setup_teardown(t, site, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        AT_SITE(test_the_host_gets_where_its_default_route_leads),
        AT_SITE(test_what_tasks_ask_of_the_pool_does_not_leave),
        AT_SITE(test_tasks_follow_a_route_of_the_host_into_the_pool),
        AT_SITE(test_a_wide_route_that_comes_later_counts_for_the_host_alone),
        AT_SITE(test_the_host_asks_a_task_by_its_own_gateway),
        AT_SITE(test_a_tasks_route_is_none_of_the_hosts),
        T(test_a_tenant_takes_no_tunnel_of_the_host),
    };
    return run_net_tests(tests, array_len(tests));
}
