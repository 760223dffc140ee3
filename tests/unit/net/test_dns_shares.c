// SPDX-License-Identifier: Apache-2.0
/* What one task or tenant may take of the nameserver: connections, questions, the loop's time. */
#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/dns/dns.h"
#include "agent/dns/upstream.h"
#include "dns_rig.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

/* Connections of one task that ask all the time. */
static void test_one_task_leaves_others_room_by_tcp(void **) {
    int fds[3 * DNS_CLIENTS_PER_NETWORK_MAX];
    for (size_t i = 0; i < array_len(fds); i++) {
        fds[i] = socket_of(SOCK_STREAM, PROXY_A, GW_A);
        uv_run(&w.loop, UV_RUN_NOWAIT);
    }
    for (int i = 0; i < 3; i++) {
        assert_int_equal(ask_tcp(WEB_1, GW_A, "web")->addresses[0], VIP_WEB);
        assert_int_equal(ask_tcp(BLOG_1, GW_A, "www")->addresses[0], VIP_WEB);
    }
    auto_fd int quiet = socket_of(SOCK_STREAM, WEB_1, GW_A); /* is not the one that gives way */
    for (size_t i = 0; i < array_len(fds); i++) {
        close(fds[i]);
        fds[i] = socket_of(SOCK_STREAM, PROXY_A, GW_A);
        uv_run(&w.loop, UV_RUN_NOWAIT);
    }
    char c;
    assert_int_equal(recv(quiet, &c, 1, MSG_DONTWAIT), -1);
    assert_int_equal(errno, EAGAIN);
    for (size_t i = 0; i < array_len(fds); i++) close(fds[i]);
}

static void of_one_tenant(void *, uint32_t address, struct agent_dns_task *ret) {
    ret->app = address == BLOG_1 ? "else@blog" : "acme@shop";
}

/* Questions that were asked since BEGAN, by the loop's clock, hold all places that ASKER could have. A machine that
 * stalls lets them time out: then there is nothing to see. */
static void has_no_place(uint32_t asker, uint32_t gateway, uint64_t began) {
    int rcode = ask(asker, gateway, "example.org", DNS_A)->rcode;
    if (uv_now(&w.loop) - began < DNS_TRY_MS) assert_int_equal(rcode, DNS_SERVFAIL);
}

/* Two of its tasks ask, and nobody answers yet: a third one hears so at once. */
static void test_questions_of_a_tenant_leave_places_to_others(void **) {
    agent_dns_set_tasks(w.dns, of_one_tenant, NULL);
    const uint32_t askers[] = {WEB_1, PROXY_A};
    int fds[array_len(askers)];
    uint64_t began = uv_now(&w.loop);
    uint8_t buf[512];
    size_t n = wire_query(buf, 0x4711, "example.org", DNS_A, 0);
    for (size_t i = 0; i < array_len(fds); i++) {
        fds[i] = socket_of(SOCK_DGRAM, askers[i], GW_A);
        for (int k = 0; k < 32; k++) assert_int_equal(send(fds[i], buf, n, 0), n);
    }
    while (uv_run(&w.loop, UV_RUN_NOWAIT) &&
           poll(&(struct pollfd){w.upstream, POLLIN, 0}, 1, 0) == 0) {
    }
    has_no_place(IP(10, 80, 0, 77), GW_A, began);
    assert_int_equal(ask(BLOG_1, GW_A, "example.org", DNS_A)->rcode, DNS_NOERROR);
    for (size_t i = 0; i < array_len(fds); i++) close(fds[i]);
}

/* Any user of the host may ask by each gateway's address, and would have all places. */
static void test_the_host_is_one_asker_at_all_gateways(void **) {
    uint8_t buf[512];
    size_t n = wire_query(buf, 0x4711, "example.org", DNS_A, 0);
    w.view->networks.v[1]->internal = false;
    assert_int_equal(apply(NULL), 0);
    auto_fd int fd = socket_of(SOCK_DGRAM, GW_A, GW_A);
    uint64_t began = uv_now(&w.loop);
    for (int i = 0; i < 64; i++) {
        assert_int_equal(send(fd, buf, n, 0), n);
        while (recv(w.upstream, (char[512]){0}, 512, 0) < 0) uv_run(&w.loop, UV_RUN_NOWAIT);
    }
    has_no_place(GW_B, GW_B, began);
    assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->rcode, DNS_NOERROR);
}

/* Else who connects without end keeps the loop from all else. */
static void test_one_is_accepted_in_a_turn(void **) {
    int fds[8];
    unsigned before = w.loop.active_handles;
    for (size_t i = 0; i < array_len(fds); i++) fds[i] = socket_of(SOCK_STREAM, WEB_1, GW_A);
    uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_in_range(w.loop.active_handles - before, 0, 3); /* a client has two */
    assert_int_equal(ask_tcp(BLOG_1, GW_A, "www")->addresses[0], VIP_WEB);
    for (size_t i = 0; i < array_len(fds); i++) close(fds[i]);
}

/* Each of its addresses has one connection, as the other's has. */
static void test_a_tenants_many_addresses_leave_room_by_tcp(void **) {
    enum { EACH = DNS_CLIENTS_PER_NETWORK_MAX, NETWORKS = DNS_CLIENTS_MAX / EACH };
    int fds[DNS_CLIENTS_MAX];
    char c;
    agent_dns_set_tasks(w.dns, of_one_tenant, NULL);
    for (uint32_t i = 0; i < NETWORKS; i++)
        view_network(w.view, NET_I + 1 + i, IP(127, 1, 4 * i, 0), IP(127, 1, 4 * i, 1), true);
    assert_int_equal(apply(NULL), 0);
    auto_fd int quiet = socket_of(SOCK_STREAM, BLOG_1, GW_A);
    assert_int_equal(ask(BLOG_1, GW_A, "www", DNS_A)->rcode, OK);
    for (uint32_t i = 0; i < array_len(fds); i++) {
        uint32_t gateway = IP(127, 1, 4 * (i / EACH), 1);
        fds[i] = socket_of(SOCK_STREAM, gateway + 1 + i % EACH, gateway);
        for (int k = 0; k < 2; k++) uv_run(&w.loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(recv(quiet, &c, 1, MSG_DONTWAIT), -1);
    for (size_t i = 0; i < array_len(fds); i++) close(fds[i]);
}

/* Each is a connection of the host's. */
static void test_a_tenant_has_a_rate_of_questions(void **) {
    uint8_t question[512], answer[512];
    size_t n = wire_query(question, 0x4711, "example.org", DNS_A, 0);
    auto_fd int fd = socket_of(SOCK_DGRAM, WEB_1, GW_A);
    int64_t began_ms = clock_mono_ms();
    agent_dns_set_tasks(w.dns, of_one_tenant, NULL);
    for (int i = 0; i < 2 * DNS_TENANT_TRIES; i++) {
        assert_int_equal(send(fd, question, n, 0), n);
        while (recv(fd, answer, sizeof answer, MSG_DONTWAIT) < 0) {
            uv_run(&w.loop, UV_RUN_NOWAIT);
            serve(w.upstream, &w.asked);
        }
    }
    assert_in_range(w.asked, DNS_TENANT_TRIES, DNS_TENANT_TRIES + 1 + clock_mono_ms() - began_ms);
    assert_int_equal(ask(BLOG_1, GW_A, "example.org", DNS_A)->rcode, OK);
}

/* Is asked once for each connection and each name outside, and makes that cost more than a tenant may use at once. */
static void take_long(void *arg, uint32_t address, struct agent_dns_task *) {
    if (address != WEB_1) return;
    int64_t until =
        clock__ns(CLOCK_THREAD_CPUTIME_ID) + (DNS_TENANT_WORK_MS + 1) * INT64_C(1000000);
    while (clock__ns(CLOCK_THREAD_CPUTIME_ID) < until) continue;
    *(int *) arg += 1;
}

static void make_a_tenants(Orlop__ViewNetwork *n) {
    n->tenant = "acme";
    assert_int_equal(apply(NULL), 0);
}

static void test_a_tenant_has_a_share_of_the_loop(void **) {
    enum { QUESTIONS = 3 };
    uint8_t buf[512];
    int begun = 0;
    make_a_tenants(w.view->networks.v[0]);
    agent_dns_set_tasks(w.dns, take_long, &begun);
    auto_fd int fd = socket_of(SOCK_DGRAM, WEB_1, GW_A);
    size_t n = wire_query(buf, 0x4711, "example.org", DNS_A, 0);
    for (int i = 0; i < QUESTIONS; i++) assert_int_equal(send(fd, buf, n, 0), n);
    while (!begun) uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_int_equal(begun, 1);
    assert_int_equal(apply(NULL), 0); /* a view that comes meanwhile */
    assert_int_equal(ask(PROXY_B, GW_B, "web", DNS_A)->addresses[0], VIP_WEB);
    for (int i = 0; i < QUESTIONS; i++) { /* they have waited, no more */
        wait_for(fd);
        assert_true(recv(fd, buf, sizeof buf, 0) > 0);
    }
}

/* Not UV_RUN_ONCE: before libuv 1.45 that waits on after a timer which was due at its start. */
static void run_until(const int *begun, int n) {
    for (int64_t deadline = clock_mono_ms() + 15000; *begun < n; (void) poll(NULL, 0, 1)) {
        assert_true(clock_mono_ms() < deadline);
        uv_run(&w.loop, UV_RUN_NOWAIT);
    }
}

/* By the loop's own clock: each but the first has waited for the rest that the one before has cost. */
static void test_a_tenants_share_counts_by_tcp_too(void **) {
    enum { REST_MS = 8 * (DNS_TENANT_WORK_MS + 1), STEPS = 4 };
    uint8_t buf[512];
    int begun = 0;
    make_a_tenants(w.view->networks.v[0]);
    agent_dns_set_tasks(w.dns, take_long, &begun);
    uint64_t began_ms = uv_now(&w.loop);
    int fds[2];
    for (size_t i = 0; i < array_len(fds); i++) fds[i] = socket_of(SOCK_STREAM, WEB_1, GW_A);
    run_until(&begun, 2);
    assert_true(uv_now(&w.loop) - began_ms >= REST_MS - 8 * DNS_TENANT_WORK_MS);
    write_resolv(""); /* answered at once */
    size_t n = wire_query(buf + 2, 0x4711, "example.org", DNS_A, 0);
    dns_put16(buf, (uint16_t) n);
    for (int i = 2; i < STEPS; i++) assert_int_equal(send(fds[0], buf, 2 + n, 0), 2 + n);
    run_until(&begun, STEPS);
    assert_true(uv_now(&w.loop) - began_ms >= (STEPS - 1) * REST_MS - 8 * DNS_TENANT_WORK_MS);
    for (size_t i = 0; i < array_len(fds); i++) close(fds[i]);
}

static void note_unread(uv_handle_t *h, void *bytes) {
    int fd;
    if (h->type == UV_TCP && uv_fileno(h, &fd) == 0)
        (void) ioctl(fd, SIOCOUTQ, bytes); /* a listener does not answer */
}

/* Else they stay in the kernel for as long as the asker is there, as the agent's memory. */
static void test_answers_that_nobody_reads_go_with_their_connection(void **) {
    uint8_t buf[512];
    int small = 1, unread = 0;
    view_replicas(w.view->services.v[0], IP(10, 80, 1, 0), 700);
    make_a_tenants(w.view->networks.v[0]);
    auto_fd int fd = socket_of(SOCK_STREAM, WEB_1, GW_A);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof small), 0);
    size_t n = wire_query(buf + 2, 0x4711, "tasks.web", DNS_A, 0);
    dns_put16(buf, (uint16_t) n);
    for (int i = 0; i < 16; i++) assert_int_equal(send(fd, buf, 2 + n, 0), 2 + n);
    /* The tenant may have to rest between its answers. No window takes that many. */
    for (int64_t deadline = clock_mono_ms() + 15000; unread <= UINT16_MAX;) {
        assert_true(clock_mono_ms() < deadline);
        uv_run(&w.loop, UV_RUN_NOWAIT);
        uv_walk(&w.loop, note_unread, &unread);
    }
    assert_int_equal(agent_dns_apply(w.dns, NULL, 0, NULL, 0, NULL), 0);
    struct pollfd reset = {.fd = fd};
    assert_int_equal(poll(&reset, 1, 15000), 1);
}

int main(void) {
    if (geteuid() != 0) {
        printf("skipped: network namespaces need root\n");
        return 0;
    }
#define T(t) cmocka_unit_test_setup_teardown(t, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_questions_of_a_tenant_leave_places_to_others),
        T(test_the_host_is_one_asker_at_all_gateways),
        T(test_one_task_leaves_others_room_by_tcp),
        T(test_one_is_accepted_in_a_turn),
        T(test_a_tenants_many_addresses_leave_room_by_tcp),
        T(test_a_tenant_has_a_rate_of_questions),
        T(test_a_tenant_has_a_share_of_the_loop),
        T(test_a_tenants_share_counts_by_tcp_too),
        T(test_answers_that_nobody_reads_go_with_their_connection),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
