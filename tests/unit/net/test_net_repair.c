// SPDX-License-Identifier: Apache-2.0
/* What others do to rules, links, routes and settings is made good. */
#include "net_rig.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/net/uplink.h"

static void test_flush_ruleset_is_repaired_and_connections_live(void **state) {
    (void) state;
    int fd_server = -1;
    auto_fd int client = world_connect(w.outside, SOCK_STREAM, HOST, 8080);
    assert_true(client >= 0);
    assert_true(who_got(SOCK_STREAM, NULL, &fd_server) >= 0);
    assert_int_equal(nft_run_cmd_from_buffer(w.stranger, "flush ruleset"), 0);
    assert_false(table_has("table inet orlop {"));
    assert_true(table_has("table inet orlop_hold {"));
    char got[8];
    assert_int_equal(send(client, "in", 2, MSG_NOSIGNAL), 2); /* in the gap */
    assert_true(world_expect(fd_server));
    assert_int_equal(recv(fd_server, got, sizeof got, 0), 2);
    assert_int_equal(send(fd_server, "out", 3, MSG_NOSIGNAL), 3);
    assert_true(world_expect(client));
    assert_int_equal(recv(client, got, sizeof got, 0), 3);
    auto_fd int other = world_connect(w.task[B1], SOCK_STREAM, addresses[A1], 80);
    assert_int_equal(other, -ETIMEDOUT); /* shut out even now */
    dispatch_for(said_something);
    assert_non_null(strstr(w.said, "the nftables table orlop was changed by test_net"));
    struct seen s = ask(w.outside, SOCK_STREAM, HOST, 8080, 10);
    assert_int_equal(s.failures, 0);
    assert_int_equal(send(client, "in", 2, MSG_NOSIGNAL), 2);
    assert_true(world_expect(fd_server));
    assert_int_equal(recv(fd_server, got, sizeof got, 0), 2);
    fd_close(&fd_server);
    w.n_said = 0;
    net_dispatch(w.net);
    assert_int_equal(w.n_said, 0); /* our own repair is not a stranger's change */
}

static void test_a_single_element_removed_is_repaired(void **state) {
    (void) state;
    assert_int_equal(
        nft_run_cmd_from_buffer(w.stranger, "delete element inet orlop svc { 10.96.0.1 }"), 0);
    dispatch_for(said_something);
    struct seen s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0);
}

/* Before we have heard of it: a refusal would be for good, a SYN that is lost is sent again. By the VIP of a
 * second network, as others need no rules (fastpath.h). */
static void test_no_vip_is_refused_while_the_rules_are_gone(void **state) {
    (void) state;
    assert_int_equal(nft_run_cmd_from_buffer(w.stranger, "flush ruleset"), 0);
    assert_int_equal(world_connect(w.task[M_A], SOCK_STREAM, VIP_DB, 80), -ETIMEDOUT);
    dispatch_for(said_something);
    struct seen s = ask(w.task[M_A], SOCK_STREAM, VIP_DB, 80, 10);
    assert_int_equal(s.failures, 0);
}

static void test_no_vip_is_refused_whose_tasks_link_is_gone(void **state) {
    (void) state;
    view_endpoint_at(w.view, 0, 1)->serving = false;
    view_endpoint_at(w.view, 0, 2)->serving = false;
    apply(w.view);
    w.n_links_gone = 0;
    world_delete_link("olva1");
    assert_int_equal(world_connect(w.task[M_A], SOCK_STREAM, VIP_WEB, 80), -ETIMEDOUT);
    net_dispatch(w.net);
    assert_int_equal(w.n_links_gone, 1);
    net_dispatch(w.net);
    assert_int_equal(w.n_links_gone, 1);
}

static void test_a_strangers_own_table_is_left_alone(void **state) {
    (void) state;
    assert_int_equal(nft_run_cmd_from_buffer(w.stranger, "add table inet other"), 0);
    net_dispatch(w.net);
    assert_int_equal(w.n_said, 0);
    assert_true(table_has("table inet other"));
}

static void test_apply_after_unnoticed_flush_loads_everything(void **state) {
    (void) state;
    assert_int_equal(nft_run_cmd_from_buffer(w.stranger, "flush ruleset"), 0);
    view_endpoint_at(w.view, 0, 0)->serving = false;
    apply(w.view);
    struct seen s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 30);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.count[A1], 0);
}

static void test_gateway_device_deleted_is_made_again(void **state) {
    (void) state;
    world_delete_link("olg1");
    assert_int_equal(world_count_links("olg"), 2);
    dispatch_for(said_something);
    assert_int_equal(world_count_links("olg"), 3);
    auto_fd int fd = world_connect(w.task[A1], SOCK_STREAM, GW_A, 22);
    assert_true(fd >= 0);
    w.n_said = 0;
    world_delete_addresses("olg1");
    dispatch_for(said_something);
    assert_non_null(strstr(w.said, "address of olg1"));
}

static void test_task_route_deleted_is_made_again(void **state) {
    (void) state;
    world_delete_route(addresses[A2], 32);
    dispatch_for(said_something);
    assert_non_null(strstr(w.said, "route to 10.80.0.3"));
    auto_fd int fd = world_connect(w.task[A1], SOCK_STREAM, addresses[A2], 80);
    assert_true(fd >= 0);
}

static void test_host_address_in_a_subnet_of_ours_is_said(void **state) {
    (void) state;
    world_local_address(IP(10, 80, 1, 7));
    dispatch_for(said_something);
    assert_string_equal(w.said,
                        "10.80.1.7 of lo (/32) is in the subnet of network 1: give that another "
                        "`subnet`");
}

static bool
has_route(const char *subnet) { /* as /proc/net/route has it: hexadecimal, turned round */
    auto_free char *routes = NULL;
    size_t n;
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/net/route", 1 << 20, &routes, &n), 0);
    return strstr(routes, subnet) != NULL;
}

/* The user chose the subnet that the host lives in: its router's address must not become ours. */
static void test_subnet_that_the_host_uses_is_refused(void **state) {
    (void) state;
    struct err err = {0};
    const uint32_t taken = NET_I + 1, other = NET_I + 2;
    view_network(w.view, taken, IP(10, 99, 0, 0), OUTSIDE, false);
    view_network(w.view, other, IP(192, 168, 0, 0), IP(192, 168, 0, 1), false);
    apply(w.view);
    assert_true(net_refuses(w.net, taken));
    assert_false(net_refuses(w.net, other));
    assert_int_equal(world_count_links("olg"), 4);
    assert_true(has_route("\t0000A8C0"));
    assert_int_equal(net_check_refused(w.net, taken, &err), -EADDRINUSE);
    assert_string_equal(err.text, "subnet 10.99.0.0/22 is taken on this node: up0 leads to "
                                  "10.99.0.0/24");
    assert_false(table_has("10.99.0.0"));
    auto_fd int fd = world_connect(w.task[A1], SOCK_STREAM, OUTSIDE, 80);
    assert_true(fd >= 0); /* still the neighbour */
    world_delete_addresses("up0");
    assert_int_equal(net_check_refused(w.net, taken, &err), 0);
    apply(w.view);
    assert_false(net_refuses(w.net, taken));
    assert_int_equal(world_count_links("olg"), 5);
    w.view->networks.n = 3;
    apply(w.view);
    assert_int_equal(world_count_links("olg"), 3);
    assert_false(has_route("\t0000A8C0"));
    assert_true(has_route("\t000414AC"));
}

static void test_forwarding_switched_off_is_restored(void **state) {
    (void) state;
    world_sysctl("/proc/sys/net/ipv4/conf/up0/forwarding", "0");
    dispatch_for(said_something);
    assert_string_equal(world_read_sysctl("/proc/sys/net/ipv4/conf/up0/forwarding"), "1");
}

/* What attach has made and not finished yet is no damage; the same when it is up is. */
static void test_link_being_made_is_left_alone(void **state) {
    (void) state;
    const char *forwarding = "/proc/sys/net/ipv4/conf/olvnew/forwarding";
    struct world_link l = task_link(A1, "olvnew", NET_A);
    l.name = "eth7";
    world_half_link(&l);
    world_local_address(IP(10, 80, 1, 7)); /* makes it look at everything, and say so */
    dispatch_for(said_something);
    assert_non_null(strstr(w.said, "give that another `subnet`"));
    assert_int_equal(w.n_said, 1);
    assert_string_equal(world_read_sysctl(forwarding), "0");
    w.n_said = 0;
    world_link_up(l.host_name);
    world_sysctl(forwarding, "1");
    world_sysctl(forwarding, "0");
    dispatch_for(said_something);
    assert_non_null(strstr(w.said, "forwarding of olvnew"));
    assert_string_equal(world_read_sysctl(forwarding), "1");
}

static void test_ip_forward_set_to_0_does_not_cut_tasks_off(void **state) {
    (void) state;
    world_sysctl("/proc/sys/net/ipv4/ip_forward", "1");
    world_sysctl("/proc/sys/net/ipv4/ip_forward", "0");
    assert_string_equal(world_read_sysctl("/proc/sys/net/ipv4/conf/olva1/forwarding"), "0");
    dispatch_for(said_something);
    struct seen s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0);
    s = ask(w.outside, SOCK_STREAM, HOST, 8080, 10);
    assert_int_equal(s.failures, 0);
}

static bool router(void) {
    return !table_has("elements = { \"up0\"");
}

static void test_host_made_a_router_by_others_stays_one(void **state) {
    (void) state;
    assert_false(router());
    world_sysctl("/proc/sys/net/ipv4/ip_forward", "1");
    dispatch_for(router);
    auto_fd int fd = world_connect(w.outside2, SOCK_STREAM, OUTSIDE, 80);
    assert_int_equal(fd, -ETIMEDOUT); /* outside has no way back, but it got there */
    struct err err = {0};
    assert_int_equal(net_teardown(w.net, &err), 0);
    assert_string_equal(world_read_sysctl("/proc/sys/net/ipv4/conf/up0/forwarding"), "1");
}

static void rename_link(const char *old, const char *new) {
    struct ifreq r = {.ifr_flags = 0};
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    snprintf(r.ifr_name, sizeof r.ifr_name, "%s", old);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &r), 0); /* down: older kernels want it */
    snprintf(r.ifr_newname, sizeof r.ifr_newname, "%s", new);
    assert_int_equal(ioctl(fd, SIOCSIFNAME, &r), 0);
}

/* What forwards because of us is remembered by its name, for as long as somebody has that name. */
static void test_hosts_may_have_ever_new_devices(void **state) {
    (void) state;
    static struct devices d;
    struct buf log;
    char old[IF_NAMESIZE] = "n", new[IF_NAMESIZE];
    d.n_uplinks = 0;
    buf_init(&log, 1 << 20);
    world_bridge(old);
    for (int i = 0; i < 2 * NET__UPLINKS_MAX; i++) {
        struct err err = {0};
        snprintf(new, sizeof new, "n%d", i);
        rename_link(old, new);
        if (uplink_forward(&d, new, &log, &err) < 0) fail_msg("%s", err.text);
        memcpy(old, new, sizeof old);
    }
    buf_fini(&log);
}

/* More of them at once than are remembered keep no view from being applied. */
static void test_one_device_too_many_is_said(void **state) {
    (void) state;
    char name[IF_NAMESIZE];
    for (uint32_t i = 0; i < NET__UPLINKS_MAX; i++) {
        snprintf(name, sizeof name, "u%u", i);
        world_bridge(name);
        world_address(name, IP(198, 18, 0, 0) + i, 32);
    }
    view_network(w.view, NET_A + 100, IP(10, 80, 64, 0), IP(10, 80, 64, 1), false);
    apply(w.view);
    assert_non_null(strstr(w.said, "cannot forward traffic through u"));
    struct seen s = ask(w.outside, SOCK_STREAM, HOST, 8080, 3);
    assert_int_equal(s.failures, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_flush_ruleset_is_repaired_and_connections_live),
        T(test_a_single_element_removed_is_repaired),
        T(test_a_strangers_own_table_is_left_alone),
        T(test_no_vip_is_refused_while_the_rules_are_gone),
        T(test_no_vip_is_refused_whose_tasks_link_is_gone),
        T(test_apply_after_unnoticed_flush_loads_everything),
        T(test_gateway_device_deleted_is_made_again),
        T(test_task_route_deleted_is_made_again),
        T(test_host_address_in_a_subnet_of_ours_is_said),
        T(test_subnet_that_the_host_uses_is_refused),
        T(test_forwarding_switched_off_is_restored),
        T(test_link_being_made_is_left_alone),
        T(test_ip_forward_set_to_0_does_not_cut_tasks_off),
        T(test_host_made_a_router_by_others_stays_one),
        T(test_hosts_may_have_ever_new_devices),
        T(test_one_device_too_many_is_said),
    };
    return run_net_tests(tests, array_len(tests));
}
