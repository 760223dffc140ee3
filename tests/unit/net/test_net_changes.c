// SPDX-License-Identifier: Apache-2.0
/* New views, changes of one service, and one agent after another. */
#include "net_rig.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/net/devices.h"

/* --- changes --- */

static bool no_stale_slots(void) {
    return !table_has("10.96.0.1 . 0x4e000002");
}

static void test_scale_down_leaves_slots_for_a_second(void **state) {
    (void) state;
    view_endpoint_at(w.view, 0, 0)->serving = false; /* a1 leaves; a3 takes its place */
    apply(w.view);
    assert_true(table_has("10.96.0.1 . 0x4e000002"));
    assert_true(table_has("10.96.0.1 : goto n2"));
    struct seen s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 30);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.count[A1], 0);
    int wait = net_timeout_ms(w.net, clock_mono_ms());
    assert_true(wait >= 0 && wait <= 1000);
    dispatch_for(no_stale_slots);
    s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 30);
    assert_int_equal(s.failures, 0);
    view_endpoint_at(w.view, 0, 0)->serving = true;
    apply(w.view);
    s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 60);
    assert_true(s.count[A1] > 0 && s.failures == 0);
    assert_int_equal(w.n_said, 0); /* nothing of that was taken for a stranger's */
}

static void test_service_gone_is_refused_then_comes_back(void **state) {
    (void) state;
    for (size_t i = 0; i < 3; i++) view_endpoint_at(w.view, 0, i)->serving = false;
    apply(w.view);
    assert_int_equal(world_connect(w.task[M_A], SOCK_STREAM, VIP_WEB, 80), -ECONNREFUSED);
    assert_int_equal(world_connect(w.outside, SOCK_STREAM, HOST, 8080), -ECONNREFUSED);
    view_endpoint_at(w.view, 0, 1)->serving = true; /* while the old slots are still there */
    apply(w.view);
    struct seen s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.count[A2], 10);
}

/* One socket sends all the time, and the first datagram finds the node's own socket. */
static void test_udp_sender_of_a_port_without_tasks_finds_them_later(void **state) {
    (void) state;
    auto_fd int holder = world_listen(w.host, SOCK_DGRAM, 8080);
    for (int whole = 0; whole < 2; whole++) {
        for (size_t i = 0; i < 3; i++) view_endpoint_at(w.view, 0, i)->serving = false;
        apply(w.view);
        auto_fd int fd = world_connect(w.outside, SOCK_DGRAM, HOST, 8080);
        assert_true(world_expect(holder) && world_take(holder, SOCK_DGRAM, NULL, NULL));
        view_endpoint_at(w.view, 0, 1)->serving = true;
        Orlop__ViewService *web = w.view->services.v[0];
        struct net_change change = {.services = &web, .n_services = 1};
        if (whole)
            apply(w.view);
        else
            assert_int_equal(net_apply_change(w.net, &change, NULL), 0);
        uint32_t from = 0;
        assert_int_equal(send(fd, "again", 5, 0), 5);
        assert_int_equal(who_got(SOCK_DGRAM, &from, NULL), A2);
        assert_int_equal(from, OUTSIDE);
    }
}

static void apply_change(const struct net_change *c) {
    struct err err = {0};
    int r = net_apply_change(w.net, c, &err);
    if (r < 0) fail_msg("net_apply_change: %d %s", r, err.text);
}

static void test_a_change_of_one_service_reaches_the_kernel(void **state) {
    (void) state;
    view_endpoint_at(w.view, 0, 0)->serving = false;
    apply_change(&(struct net_change){.services = w.view->services.v, .n_services = 1});
    struct seen s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 30);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.count[A1], 0);
    s = ask(w.outside, SOCK_STREAM, HOST, 8080, 30);
    assert_true(s.failures == 0 && s.count[A1] == 0 && s.count[A3] > 0);
    dispatch_for(no_stale_slots);
    const uint64_t web = w.view->services.v[0]->id;
    apply_change(&(struct net_change){.services_gone = &web, .n_services_gone = 1});
    assert_int_equal(world_connect(w.task[M_A], SOCK_STREAM, VIP_WEB, 80), -ECONNREFUSED);
    assert_int_equal(world_connect(w.outside, SOCK_STREAM, HOST, 8080), -ECONNREFUSED);
    s = ask(w.task[M_A], SOCK_STREAM, VIP_DB, 80, 3); /* the others are as they were */
    assert_int_equal(s.count[B1], 3);
    view_endpoint_at(w.view, 0, 0)->serving = true;
    apply_change(&(struct net_change){.services = w.view->services.v, .n_services = 1});
    s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 60);
    assert_true(s.count[A1] > 0 && s.failures == 0);
}

/* Without its entry a task that reaches itself by a VIP would get answers from nowhere. */
static void test_a_change_of_one_task_reaches_the_kernel(void **state) {
    (void) state;
    const struct net_change gone = {.addresses = &addresses[B1], .n_addresses = 1};
    apply_change(&gone);
    struct net_change back = gone;
    back.local = &w.view->local[B1];
    back.n_local = 1;
    apply_change(&back);
    char text[64], ip[STR_IPV4_MAX];
    str_from_ipv4(addresses[B1], ip);
    snprintf(text, sizeof text, "%s . %s :", ip, ip);
    assert_true(table_has(text));
    apply_change(&gone);
    assert_false(table_has(text));
}

static void test_network_removed_takes_its_device(void **state) {
    (void) state;
    assert_int_equal(world_count_links("olg"), 3);
    w.view->services.n = 1; /* only web */
    w.view->networks.n = 1;
    w.view->n_local = 3;
    apply(w.view);
    assert_int_equal(world_count_links("olg"), 1);
    struct seen s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0);
    /* What is left of b is no network of ours any more; it reaches nobody. */
    auto_fd int fd = world_connect(w.task[B1], SOCK_STREAM, addresses[A1], 80);
    assert_true(fd < 0);
}

static unsigned device_scans;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_devices_ensure(struct devices *d, const struct net__state *want, struct buf *log,
                          struct err *err);
int __wrap_devices_ensure(struct devices *d, const struct net__state *want, struct buf *log,
                          struct err *err);
int __wrap_devices_ensure(struct devices *d, const struct net__state *want, struct buf *log,
                          struct err *err) {
    device_scans++;
    return __real_devices_ensure(d, want, log, err);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* A second application performs any repair that the first one's notifications have called for. */
static void apply_twice(void) {
    for (int i = 0; i < 2; i++) {
        apply(w.view);
        net_dispatch(w.net);
    }
}

static void test_a_network_comes_and_goes_without_a_scan_of_all_links(void **state) {
    (void) state;
    apply_twice();
    device_scans = 0;

    view_network(w.view, 0x4f520009, IP(10, 80, 64, 0), IP(10, 80, 64, 1), false);
    apply_twice();
    assert_int_equal(world_count_links("olg"), 4);
    assert_int_equal(world_connect(w.host, SOCK_STREAM, IP(10, 80, 64, 1), 1), -ECONNREFUSED);
    assert_int_equal(world_connect(w.host, SOCK_STREAM, IP(10, 80, 64, 2), 1), -EHOSTUNREACH);

    w.view->networks.n--;
    apply_twice();
    assert_int_equal(world_count_links("olg"), 3);
    assert_int_equal(device_scans, 0);
}

static void test_a_bad_service_is_left_out_by_itself(void **state) {
    (void) state;
    struct err err = {0};
    view_endpoint_at(w.view, 0, 0)->address = IP(172, 20, 4, 9);
    view_endpoint_at(w.view, 1, 0)->serving = false;
    apply(w.view);
    assert_int_equal(net_check_service(w.net, w.view->services.v[0]->id, &err), -EADDRINUSE);
    assert_string_equal(err.text, "a replica's address is outside its network");
    assert_int_equal(world_connect(w.task[M_A], SOCK_STREAM, VIP_WEB, 80), -ECONNREFUSED);
    assert_int_equal(net_check_service(w.net, w.view->services.v[1]->id, &err), 0);
    assert_int_equal(world_connect(w.task[B1], SOCK_STREAM, VIP_DB, 80), -ECONNREFUSED);
    /* A change of one service alone, while another is left out. */
    view_endpoint_at(w.view, 1, 0)->serving = true;
    struct net_change change = {.services = &w.view->services.v[1], .n_services = 1};
    assert_int_equal(net_apply_change(w.net, &change, NULL), -EAGAIN);
    apply(w.view);
    struct seen s = ask(w.task[M_A], SOCK_STREAM, VIP_DB, 80, 10);
    assert_int_equal(s.failures, 0);
    view_endpoint_at(w.view, 0, 0)->address = addresses[A1];
    apply(w.view);
    s = ask(w.task[M_A], SOCK_STREAM, VIP_WEB, 80, 30);
    assert_int_equal(s.failures, 0);
}

/* --- the agent's life --- */

static void test_second_orlop_in_the_namespace_is_refused(void **state) {
    (void) state;
    struct err err = {0};
    struct net_config cfg = config();
    struct net *other = NULL;
    assert_int_equal(net_open(&cfg, &other, &err), -EBUSY);
    assert_string_equal(err.text,
                        "another Orlop runs in this network namespace: it owns the nftables "
                        "table orlop_hold");
    assert_null(other);
}

static void test_next_agent_takes_over(void **state) {
    (void) state;
    struct err err = {0};
    struct net_config cfg = config();
    net_free(w.net);
    w.net = NULL;
    /* The kernel removes the table with the last reference to its socket, which can outlast close(). */
    for (int64_t deadline = clock_mono_ms() + 60000; table_has("orlop_hold"); poll(NULL, 0, 10))
        assert_true(clock_mono_ms() < deadline);
    struct seen s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0); /* without an agent */
    assert_int_equal(net_open(&cfg, &w.net, &err), 0);
    s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0);       /* before it knows anything */
    world_local_address(IP(10, 97, 0, 1)); /* nor does it repair what it does not know */
    assert_int_equal(nft_run_cmd_from_buffer(w.stranger, "add set inet orlop x { type mark; }"), 0);
    net_dispatch(w.net);
    assert_int_equal(world_count_links("olg"), 3);
    s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0);
    apply(w.view);
    s = ask(w.task[A1], SOCK_STREAM, VIP_WEB, 80, 10);
    assert_int_equal(s.failures, 0);
    assert_int_equal(net_teardown(w.net, &err), 0);
    assert_string_equal(world_read_sysctl("/proc/sys/net/ipv4/conf/up0/forwarding"), "0");
}

static void test_teardown_leaves_nothing(void **state) {
    (void) state;
    struct err err = {0};
    auto_free char *before = NULL;
    auto_free char *routes = NULL;
    size_t n;
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/net/route", 1 << 20, &before, &n), 0);
    assert_non_null(strstr(before, "\t0000500A")); /* of network A */
    assert_non_null(strstr(before, "\t000414AC"));
    assert_int_equal(access(w.record, F_OK), 0);
    auto_fd int in =
        world_connect(w.outside, SOCK_STREAM, HOST, 8080); /* connections of all kinds */
    auto_fd int out = world_connect(w.task[A1], SOCK_STREAM, OUTSIDE, 80);
    auto_fd int stranger = world_connect(w.outside, SOCK_STREAM, HOST, 22);
    auto_fd int early = world_connect(w.host, SOCK_STREAM, addresses[I1], 80);
    assert_true(in >= 0 && out >= 0 && stranger >= 0 && early >= 0);
    world_delete_link("olvi1"); /* that one goes before the rest, and its network */
    w.view->services.n = w.view->networks.n = 1;
    w.view->n_local = 3;
    apply(w.view);
    assert_int_equal(net_teardown(w.net, &err), 0);
    auto_free char *text = ruleset();
    assert_string_equal(text, "");
    assert_int_equal(world_count_links("ol"), 0);
    assert_string_equal(world_read_sysctl("/proc/sys/net/ipv4/conf/up0/forwarding"), "0");
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/net/route", 1 << 20, &routes, &n), 0);
    assert_null(strstr(routes, "\t0000500A")); /* 10.80.0.0 */
    assert_null(strstr(routes, "\t000414AC")); /* 172.20.4.0 */
    assert_int_equal(access(w.record, F_OK), -1);
    auto_free char *connections = NULL;
    if (fd_read_file(AT_FDCWD, "/proc/net/nf_conntrack", 1 << 20, &connections, &n) == 0)
        assert_true(!strstr(connections, "=10.80.") && !strstr(connections, "=172.20."));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_scale_down_leaves_slots_for_a_second),
        T(test_service_gone_is_refused_then_comes_back),
        T(test_udp_sender_of_a_port_without_tasks_finds_them_later),
        T(test_a_change_of_one_service_reaches_the_kernel),
        T(test_a_change_of_one_task_reaches_the_kernel),
        T(test_network_removed_takes_its_device),
        T(test_a_network_comes_and_goes_without_a_scan_of_all_links),
        T(test_a_bad_service_is_left_out_by_itself),
        T(test_second_orlop_in_the_namespace_is_refused),
        T(test_next_agent_takes_over),
        T(test_teardown_leaves_nothing),
    };
    return run_net_tests(tests, array_len(tests));
}
