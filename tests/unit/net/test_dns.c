// SPDX-License-Identifier: Apache-2.0
/* What the tasks' nameserver answers, whom it asks, and where it listens. */
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/dns/dns.h"
#include "dns_rig.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* Who comes while there is no memory waits; he and the next ones are answered. */
static void test_a_lack_of_memory_ends_no_tcp(void **state) {
    (void) state;
    uv_run(&w.loop, UV_RUN_NOWAIT); /* from now on its descriptor tells when somebody has come */
    auto_fd int fd = socket_of(SOCK_STREAM, WEB_1, GW_A);
    assert_true(world_expect(uv_backend_fd(&w.loop)));
    mem_fail_after(1);
    for (int i = 0; i < 2; i++) uv_run(&w.loop, UV_RUN_NOWAIT);
    auto_free void *next = mem_alloc(1);
    assert_non_null(next); /* it has failed already */
    mem_fail_after(0);
    assert_int_equal(ask_tcp(BLOG_1, GW_A, "www")->addresses[0], VIP_WEB);
}

static void with_servers(void *arg, uint32_t address, struct agent_dns_task *ret) {
    ret->servers = arg;
    ret->n_servers = address == PROXY_A || address == BATCH_1 ? 2 : 0;
}

/* 127.0.0.1 of a task is its own: here the one that we make at the task's address. The gateway
 * would be ourselves. */
static void test_own_nameservers_of_a_task(void **state) {
    (void) state;
    char gateway[] = "10.80.0.1", loopback[] = "127.0.0.1", *own[] = {gateway, loopback};
    auto_fd int server = upstream_at(SOCK_DGRAM, PROXY_A);
    int theirs = w.upstream_2;
    w.upstream_2 = server;
    agent_dns_set_tasks(w.dns, with_servers, own);
    assert_int_equal(ask(PROXY_A, GW_A, "example.org", DNS_A)->rcode, DNS_NOERROR);
    assert_int_equal(w.asked, 0);
    assert_int_equal(w.asked_2, 1);
    assert_int_equal(ask(BATCH_1, GW_I, "example.org", DNS_A)->rcode, DNS_NXDOMAIN);
    assert_int_equal(w.asked_2, 1); /* an internal network asks nobody */
    w.upstream_2 = theirs;
    assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->rcode, DNS_NOERROR);
    assert_int_equal(w.asked, 1);
}

/* A tenant's may, and nobody would pay for the reading. */
static void test_a_server_that_babbles_is_not_heard_out(void **state) {
    (void) state;
    w.babble = 32;
    assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->rcode, DNS_NOERROR);
    assert_int_equal(w.asked_2, 1);
}

static void test_names_by_who_asks(void **state) {
    (void) state;
    static const struct {
        uint32_t asker, gateway;
        const char *name;
        uint16_t type;
        int rcode;
        uint32_t address; /* 0 = no records */
    } cases[] = {
        {PROXY_A, GW_A, "web", DNS_A, OK, VIP_WEB},
        {PROXY_A, GW_A, "WEB.", DNS_A, OK, VIP_WEB},
        {PROXY_A, GW_A, "web.shop", DNS_A, OK, VIP_WEB},
        {PROXY_A, GW_A, "www", DNS_A, OK, VIP_WEB},
        {PROXY_A, GW_A, "shop-web-1", DNS_A, OK, WEB_1},
        {PROXY_A, GW_A, "shop-web-2", DNS_A, OK, WEB_2},
        {PROXY_A, GW_A, "shop-web-3", DNS_A, NX, 0},
        {PROXY_A, GW_A, "web", DNS_AAAA, OK, 0}, /* musl would give up at NXDOMAIN */
        {PROXY_A, GW_A, "web", 16, OK, 0},
        {PROXY_A, GW_A, "web", DNS_ANY, OK, VIP_WEB},
        {PROXY_A, GW_A, "nothing", DNS_A, NX, 0},
        {PROXY_A, GW_A, "nothing", DNS_AAAA, NX, 0},
        {BLOG_1, GW_A, "web", DNS_A, OK, VIP_BLOG}, /* its own app's */
        {BLOG_1, GW_A, "web.shop", DNS_A, OK, VIP_WEB},
        {BLOG_1, GW_A, "store", DNS_A, OK, VIP_WEB}, /* its own name for it */
        {PROXY_A, GW_A, "store", DNS_A, NX, 0},
        {WEB_1, GW_A, "web.blog", DNS_A, OK, VIP_BLOG},
        {PROXY_A, GW_A, "db", DNS_A, OK, VIP_DB},  /* by its second network */
        {PROXY_A, GW_A, "tasks.db", DNS_A, OK, 0}, /* known, nobody serves */
        {PROXY_A, GW_A, "shop-db-1", DNS_A, OK, DB_1},
        {PROXY_A, GW_A, "proxy", DNS_A, OK, PROXY_A}, /* no VIP: the tasks */
        {PROXY_B, GW_B, "proxy", DNS_A, OK, PROXY_B},
        {WEB_1, GW_A, "db", DNS_A, NX, 0}, /* not on that network */
        {BATCH_1, GW_I, "batch", DNS_A, OK, VIP_BATCH},
        {BATCH_1, GW_I, "web", DNS_A, NX, 0},
        {BATCH_1, GW_I, "shy", DNS_A, NX, 0}, /* use_service_name_alias: false */
        {BATCH_1, GW_I, "shy.shop", DNS_A, NX, 0},
        {BATCH_1, GW_I, "store", DNS_A, OK, VIP_BATCH},
        {GW_A, GW_A, "web.shop", DNS_A, OK, VIP_WEB}, /* the host itself */
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        const struct wire_answer *a =
            ask(cases[i].asker, cases[i].gateway, cases[i].name, cases[i].type);
        if (a->rcode != cases[i].rcode || a->n != (cases[i].address ? 1u : 0u) ||
            (cases[i].address && a->addresses[0] != cases[i].address))
            fail_msg("case %zu, %s: rcode %d, %u addresses, %x", i, cases[i].name, a->rcode, a->n,
                     a->addresses[0]);
        if (a->n) assert_true(a->ttl <= 5);
    }
    assert_int_equal(w.asked, 0);
}

static void test_tasks_name_lists_all_serving(void **state) {
    (void) state;
    const struct wire_answer *a = ask(PROXY_A, GW_A, "tasks.web.shop", DNS_A);
    assert_int_equal(a->n, 2);
    assert_int_equal(a->addresses[0] ^ a->addresses[1], WEB_1 ^ WEB_2);
    view_endpoint_at(w.view, 0, 1)->serving = false;
    assert_int_equal(apply(NULL), 0);
    a = ask(PROXY_A, GW_A, "tasks.web", DNS_A);
    assert_int_equal(a->n, 1); /* its own app's only */
    a = ask(IP(10, 80, 0, 77), GW_A, "tasks.web", DNS_A);
    assert_int_equal(a->n, 2); /* nobody knows whose that one is */
}

static void test_backwards(void **state) {
    (void) state;
    const struct wire_answer *a = ask(WEB_1, GW_A, "2.0.80.10.in-addr.arpa", DNS_PTR);
    assert_string_equal(a->ptr, "shop-web-1");
    a = ask(WEB_1, GW_A, "1.0.96.10.in-addr.arpa", DNS_PTR);
    assert_string_equal(a->ptr, "web.shop");
    const char *none[] = {"2.4.80.10.in-addr.arpa", "99.0.80.10.in-addr.arpa",
                          "2.0.96.10.in-addr.arpa"};
    for (size_t i = 0; i < array_len(none); i++) {
        a = ask(WEB_1, GW_A, none[i], DNS_PTR);
        assert_int_equal(a->rcode, NX);
        assert_string_equal(a->ptr, "");
    }
    assert_int_equal(w.asked, 0);
}

static void test_other_names_go_upstream(void **state) {
    (void) state;
    const struct wire_answer *a = ask(WEB_1, GW_A, "example.org", DNS_A);
    assert_int_equal(a->n, 1);
    assert_int_equal(a->addresses[0], IP(1, 2, 3, 4)); /* not the forged one */
    assert_int_equal(w.asked, 1);
    a = ask_tcp(WEB_1, GW_A, "example.org");
    assert_int_equal(a->addresses[0], IP(5, 6, 7, 8));
}

static void test_truncated_upstream_answer_is_passed_on(void **state) {
    (void) state;
    w.upstream_truncates = true;
    assert_true(ask(WEB_1, GW_A, "example.org", DNS_A)->truncated);
}

static void test_silent_server_is_followed_by_the_next(void **state) {
    (void) state;
    w.silent = true;
    const struct wire_answer *a = ask(WEB_1, GW_A, "example.org", DNS_A);
    assert_int_equal(a->n, 1);
    assert_int_equal(w.asked, 1);
    assert_int_equal(w.asked_2, 1);
}

static void test_server_that_declines_is_followed_by_the_next(void **state) {
    (void) state;
    const uint8_t declines[] = {DNS_SERVFAIL, DNS_REFUSED, DNS_NOTIMP};
    for (size_t i = 0; i < array_len(declines); i++) {
        w.rcode = declines[i];
        assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->n, 1);
        assert_int_equal(w.asked_2, i + 1);
    }
    w.rcode_2 = DNS_REFUSED; /* nobody knows: the last one's word, and nobody is asked twice */
    w.asked = w.asked_2 = 0;
    assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->rcode, DNS_REFUSED);
    assert_int_equal(w.asked, 1);
    assert_int_equal(w.asked_2, 1);
    w.rcode = DNS_NXDOMAIN; /* an answer like any other */
    assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->rcode, DNS_NXDOMAIN);
    assert_int_equal(w.asked_2, 1);
}

/* An app may be called as a public domain is, and needs names there itself. */
static void test_app_hides_only_its_services_of_a_domain(void **state) {
    (void) state;
    for (size_t i = 0; i < w.view->services.n; i++) {
        Orlop__ViewService *s = w.view->services.v[i];
        if (!str_eq(s->app, "shop")) continue;
        mem_free(str_writable(s->app));
        s->app = mem_strdup("dev");
    }
    assert_int_equal(apply(NULL), 0);
    assert_int_equal(ask(WEB_1, GW_A, "web.dev", DNS_A)->addresses[0], VIP_WEB);
    assert_int_equal(w.asked, 0);
    assert_int_equal(ask(WEB_1, GW_A, "go.dev", DNS_A)->n, 1);
    assert_int_equal(w.asked, 1);
    assert_int_equal(ask(BATCH_1, GW_I, "go.dev", DNS_A)->rcode, NX); /* an internal network */
    assert_int_equal(w.asked, 1);
}

static void test_no_server_answers_servfail(void **state) {
    (void) state;
    fd_close(&w.upstream);
    fd_close(&w.upstream_2);
    assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->rcode, DNS_SERVFAIL);
}

static void test_no_server_configured_answers_nxdomain(void **state) {
    (void) state;
    write_resolv("nameserver 10.80.0.1\n"); /* ourselves */
    assert_int_equal(ask(WEB_1, GW_A, "example.org", DNS_A)->rcode, NX);
}

static void test_internal_networks_ask_nobody_outside(void **state) {
    (void) state;
    assert_int_equal(ask(BATCH_1, GW_I, "example.org", DNS_A)->rcode, NX);
    assert_int_equal(ask(BATCH_1, GW_I, "4.4.8.8.in-addr.arpa", DNS_PTR)->rcode, NX);
    assert_int_equal(w.asked, 0);
    /* On an internal and an ordinary network it may. */
    assert_int_equal(ask(PROXY_B, GW_B, "example.org", DNS_A)->rcode, OK);
    assert_int_equal(w.asked, 1);
}

static void test_stranger_gets_no_answer(void **state) {
    (void) state;
    uint8_t buf[512];
    auto_fd int fd = socket_of(SOCK_DGRAM, DB_1, GW_A); /* of another network */
    size_t n = wire_query(buf, 1, "web", DNS_A, 0);
    assert_int_equal(send(fd, buf, n, 0), n);
    ask(WEB_1, GW_A, "web", DNS_A); /* this one came later and is answered */
    assert_int_equal(recv(fd, buf, sizeof buf, MSG_DONTWAIT), -1);
}

static void test_many_tasks_come_by_tcp(void **state) {
    (void) state;
    for (unsigned i = 10; i < 60; i++)
        view_endpoint(w.view->services.v[0], "x", IP(10, 80, 1, i), true);
    assert_int_equal(apply(NULL), 0);
    const struct wire_answer *a = ask(WEB_1, GW_A, "tasks.web.shop", DNS_A);
    assert_true(a->truncated && a->n >= 25);
    a = ask_tcp(WEB_1, GW_A, "tasks.web.shop");
    assert_int_equal(a->n, 52);
    assert_false(a->truncated);
}

static void test_tcp_client_that_sends_nonsense_is_closed(void **state) {
    (void) state;
    uint8_t c;
    const char *bytes[] = {"\0\1x", "\xff\xff", "\0\14\0\1\x80\0\0\0\0\0\0\0\0\0"};
    const size_t sizes[] = {3, 2, 14};
    for (int i = 0; i < 3; i++) {
        auto_fd int fd = socket_of(SOCK_STREAM, WEB_1, GW_A);
        assert_int_equal(send(fd, bytes[i], sizes[i], 0), sizes[i]);
        wait_for(fd);
        assert_true(recv(fd, &c, 1, 0) <= 0);
    }
}

static void test_port_taken_by_another_server_is_said(void **state) {
    (void) state;
    struct err err = {0};
    view_network(w.view, 0x4f520004u, IP(10, 80, 12, 0), IP(127, 0, 0, 11), false);
    assert_int_equal(apply(&err), -EADDRINUSE);
    assert_string_equal(err.text,
                        "containers cannot resolve names: another DNS server holds port 53 of "
                        "127.0.0.11 (perhaps of all addresses); bind it to its own addresses "
                        "only");
    assert_int_equal(ask(WEB_1, GW_A, "web.shop", DNS_A)->rcode, OK); /* the others work */
    fd_close(&w.upstream);
    fd_close(&w.upstream_tcp);
    assert_int_equal(apply(&err), 0);
}

static void test_network_gone_closes_its_port(void **state) {
    (void) state;
    auto_fd int client = socket_of(SOCK_STREAM, BATCH_1, GW_I); /* idle, is closed with it */
    assert_true(client >= 0);
    auto_fd int waiting = socket_of(SOCK_DGRAM, WEB_1, GW_A);
    uint8_t buf[512];
    size_t n = wire_query(buf, 1, "example.org", DNS_A, 0);
    assert_int_equal(send(waiting, buf, n, 0), n); /* in flight at the end of the test */
    w.view->networks.n = 2;
    w.view->services.n = 4;
    assert_int_equal(apply(NULL), 0);
    ask(WEB_1, GW_A, "web", DNS_A);
    auto_fd int fd = upstream_at(SOCK_DGRAM, GW_I); /* the address is free */
    assert_true(fd >= 0);
}

static void test_gateway_address_may_come_later(void **state) {
    (void) state;
    view_network(w.view, 0x4f520004u, IP(10, 80, 12, 0), IP(10, 80, 12, 1), false);
    assert_int_equal(apply(NULL), 0);
    world_local_address(IP(10, 80, 12, 1));
    assert_int_equal(ask(IP(10, 80, 12, 1), IP(10, 80, 12, 1), "x", DNS_A)->rcode, NX);
}

static void test_apply_out_of_memory_keeps_the_old_names(void **state) {
    (void) state;
    for (unsigned long i = 1;; i++) {
        mem_fail_after(i);
        int r = apply(NULL);
        mem_fail_after(0);
        assert_int_equal(ask(WEB_1, GW_A, "web", DNS_A)->addresses[0], VIP_WEB);
        if (r == 0) break;
        assert_int_equal(r, -ENOMEM);
    }
}

int main(void) {
    if (geteuid() != 0) {
        printf("skipped: network namespaces need root\n");
        return 0;
    }
#define T(t) cmocka_unit_test_setup_teardown(t, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_own_nameservers_of_a_task),
        T(test_a_server_that_babbles_is_not_heard_out),
        T(test_names_by_who_asks),
        T(test_tasks_name_lists_all_serving),
        T(test_backwards),
        T(test_other_names_go_upstream),
        T(test_truncated_upstream_answer_is_passed_on),
        T(test_silent_server_is_followed_by_the_next),
        T(test_server_that_declines_is_followed_by_the_next),
        T(test_app_hides_only_its_services_of_a_domain),
        T(test_no_server_answers_servfail),
        T(test_no_server_configured_answers_nxdomain),
        T(test_internal_networks_ask_nobody_outside),
        T(test_stranger_gets_no_answer),
        T(test_many_tasks_come_by_tcp),
        T(test_a_lack_of_memory_ends_no_tcp),
        T(test_tcp_client_that_sends_nonsense_is_closed),
        T(test_port_taken_by_another_server_is_said),
        T(test_network_gone_closes_its_port),
        T(test_gateway_address_may_come_later),
        T(test_apply_out_of_memory_keeps_the_old_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
