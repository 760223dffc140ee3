// SPDX-License-Identifier: Apache-2.0
/* Machines come, go and are restarted; somebody else has his hands in it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "far_rig.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

static void look_again(int machine, unsigned down) {
    view_free(f.view[machine]);
    f.view[machine] = far_view(machine, down);
    far_apply(machine);
}

static int connect_web(int from, uint32_t address, uint16_t port, int *ret_server) {
    int fd = world_connect(from, SOCK_STREAM, address, port);
    if (fd < 0) fail_msg("connect: %s", err_text(fd));
    assert_true(far_who_got(SOCK_STREAM, NULL, ret_server) >= 0);
    return fd;
}

static bool still_talks(int client, int server) {
    char c;
    return send(server, "x", 1, MSG_NOSIGNAL) == 1 && world_await(client) &&
           recv(client, &c, 1, 0) == 1;
}

/* What `ip` says in MACHINE. */
static bool ip_says(int machine, const char *const arguments[4], const char *what) {
    char output[8192], words[4][32];
    const char *argv[6] = {"ip"};
    size_t n = 0;
    for (; n < 4 && arguments[n]; n++) {
        snprintf(words[n], sizeof words[n], "%s", arguments[n]);
        argv[n + 1] = words[n];
    }
    world_enter(f.machine[machine]);
    assert_int_equal(program_run("/sbin/ip", argv, "", 10000, output, sizeof output), 0);
    return strstr(output, what) != NULL;
}
static const char *const routes[4] = {"route", "show", "table", "all"};
static const char *const rules[4] = {"rule"};
static const char *const links[4] = {"link"};

/* --- machines --- */

static void test_nothing_leads_to_a_machine_that_is_down(void **) {
    look_again(0, 1 << 1);
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80, 40);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.count[WEB2], 0);
    s = far_ask(f.outside, SOCK_STREAM, MACHINE(0), 8080, 40);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.count[WEB2], 0);
    assert_false(ip_says(0, routes, "10.99.0.2 dev olx0"));
    assert_false(ip_says(0, rules, "0x4f000002"));
    /* What it sends itself is a stranger's. */
    assert_int_equal(world_connect(f.task[WEB2], SOCK_STREAM, far_tasks[WEB1].address, 80),
                     -ETIMEDOUT);
    look_again(0, 0);
    s = far_ask(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80, 60);
    assert_int_equal(s.failures, 0);
    assert_true(s.count[WEB2] > 0);
}

/* Applies the routes that the view of machine one now has for network A, as a delta. */
static void reroute_network_a(void) {
    struct net_view view = view_of(f.view[0]);
    view.n_networks = 1;
    world_enter(f.machine[0]);
    assert_int_equal(net_apply_change(f.net[0], &(struct net_change){.rerouted = &view}, NULL), 0);
}

static void test_routes_of_one_network_change_by_themselves(void **) {
    Orlop__ViewNetwork *a = f.view[0]->networks.v[0];
    int server;
    char c;
    far_apply(0); /* completes any repair that the setup has caused */
    auto_fd int client = connect_web(f.task[ASK1], far_tasks[WEB3].address, 80, &server);

    a->n_routes--; /* to machine three */
    reroute_network_a();
    assert_int_equal(far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB2].address, 80, 1).failures,
                     0);
    assert_int_equal(far_ask(f.outside, SOCK_STREAM, MACHINE(0), 8083, 1).count[DB3], 1);
    assert_int_equal(far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB3].address, 80, 1).failures,
                     1);
    assert_int_equal(send(server, "x", 1, MSG_NOSIGNAL), 1);
    assert_false(world_await(client) && recv(client, &c, 1, 0) == 1);

    a->n_routes++;
    reroute_network_a();
    assert_int_equal(far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB3].address, 80, 1).failures,
                     0);
    far_apply(0); /* a difference to the loaded state would be refused, and reported */
    assert_string_equal(f.said, "");
    close(server);
}

/* Who had a connection to it hears that it is over, and datagrams find another task. */
static void test_clients_of_a_lost_machine_do_not_wait(void **) {
    int server = -1, client = -1, task = -1;
    while (task != WEB2) {
        if (client >= 0) close(client);
        if (server >= 0) close(server);
        client = world_connect(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80);
        assert_true(client >= 0);
        task = far_who_got(SOCK_STREAM, NULL, &server);
    }
    auto_fd int datagrams = -1;
    for (task = -1; task != WEB2;) {
        fd_close(&datagrams);
        datagrams = world_connect(f.task[ASK1], SOCK_DGRAM, VIP_WEB, 80);
        assert_true(datagrams >= 0);
        task = far_who_got(SOCK_DGRAM, NULL, NULL);
    }
    look_again(0, 1 << 1);
    char c;
    assert_int_equal(send(client, "x", 1, MSG_NOSIGNAL), 1);
    assert_true(world_expect(client));
    assert_int_equal(recv(client, &c, 1, 0), -1);
    assert_int_equal(errno, ECONNRESET);
    assert_int_equal(send(datagrams, "x", 1, 0), 1);
    task = far_who_got(SOCK_DGRAM, NULL, NULL);
    assert_true(task == WEB1 || task == WEB3);
    close(client);
    close(server);
}

/* It is on its way out, on a machine that is well. */
static void test_datagrams_leave_a_task_that_leaves(void **) {
    auto_fd int datagrams = -1;
    for (int task = -1; task != WEB2;) {
        fd_close(&datagrams);
        datagrams = world_connect(f.task[ASK1], SOCK_DGRAM, VIP_WEB, 80);
        assert_true(datagrams >= 0);
        task = far_who_got(SOCK_DGRAM, NULL, NULL);
    }
    int server;
    int client = connect_web(f.task[ASK1], far_tasks[WEB2].address, 80, &server);
    struct net_change change = {.services = f.view[0]->services.v, .n_services = 1};
    assert_int_equal(net_apply_change(f.net[0], &change, NULL), -EAGAIN);
    change.services[0]->ports[2]->host = false; /* who is here? The whole view says */
    view_endpoint_at(f.view[0], 0, 1)->serving = false;
    assert_int_equal(net_apply_change(f.net[0], &change, NULL), 0);
    assert_int_equal(send(datagrams, "x", 1, 0), 1);
    int task = far_who_got(SOCK_DGRAM, NULL, NULL);
    assert_true(task == WEB1 || task == WEB3);
    assert_true(still_talks(client, server));
    close(client);
    close(server);
}

static void test_connections_outlive_the_agents_restart(void **) {
    int server[3];
    int client[3] = {connect_web(f.task[ASK1], far_tasks[WEB2].address, 80, &server[0]),
                     connect_web(f.outside, MACHINE(0), 8083, &server[1]),
                     connect_web(f.outside, MACHINE(1), 8083, &server[2])};
    for (int m = 0; m < MACHINES; m++) {
        net_free(f.net[m]);
        far_open(m);
        for (int i = 0; i < 3; i++) assert_true(still_talks(client[i], server[i]));
        /* Meanwhile two has gone for three. */
        if (m == 2) look_again(m, 1 << 1);
        far_apply(m);
    }
    for (int i = 0; i < 2; i++) assert_true(still_talks(client[i], server[i]));
    assert_false(ip_says(2, routes, "10.99.0.2 dev olx0"));
    assert_false(ip_says(2, rules, "0x4f000002"));
    assert_true(ip_says(2, routes, "10.99.0.1 dev olx0"));
    for (int i = 0; i < 3; i++) {
        close(client[i]);
        close(server[i]);
    }
}

/* --- alone --- */

static void test_alone_there_is_nothing_of_it(void **) {
    assert_true(ip_says(0, links, "olx0"));
    f.view[0]->own = (struct net_own){0};
    far_apply(0);
    assert_false(ip_says(0, links, "olx0"));
    assert_false(ip_says(0, rules, "0x4f000000"));
    assert_false(ip_says(0, routes, "proto 80"));
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB1].address, 80, 2);
    assert_int_equal(s.count[WEB1], 2);
    look_again(0, 0);
    s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB2].address, 80, 2);
    assert_int_equal(s.count[WEB2], 2);
}

/* --- others' hands --- */

static bool said_something(void) {
    return f.said[0] != 0;
}

static void assert_restored(const char *what) {
    far_dispatch(0, said_something);
    assert_non_null(strstr(f.said, what));
    f.said[0] = 0;
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80, 30);
    assert_int_equal(s.failures, 0);
    s = far_ask(f.outside, SOCK_STREAM, MACHINE(1), 8080, 30);
    assert_int_equal(s.failures, 0);
}

static void test_what_others_remove_is_restored(void **) {
    world_enter(f.machine[0]);
    world_delete_link("olx0");
    assert_restored("device olx0");
    const char *const gone[4] = {"route", "del", "10.80.0.64/27"};
    (void) ip_says(0, gone, "");
    assert_restored("routes to other nodes");
    const char *const flush[4] = {"rule", "del", "fwmark", "0x4f000002"};
    (void) ip_says(0, flush, "");
    assert_restored("routes to other nodes");
}

/* Two says that its address is a gateway's, by which the kernel takes no route. */
static void test_a_machine_with_a_useless_address_cuts_off_no_other(void **) {
    for (int known = 1; known >= 0; known--) { /* as a change, and after one that has failed */
        view_free(f.view[0]);
        f.view[0] = far_view(0, 1 << 2 | (unsigned) known << 1);
        if (!known) f.view[0]->peers[0]->address = IP(10, 80, 0, 1);
        far_apply(0);
        view_free(f.view[0]);
        f.view[0] = far_view(0, 0);
        f.view[0]->peers[0]->address = IP(10, 80, 0, 1);
        far_apply(0);
        struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB3].address, 80, 1);
        assert_int_equal(s.count[WEB3], 1);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        FAR(test_nothing_leads_to_a_machine_that_is_down),
        FAR(test_routes_of_one_network_change_by_themselves),
        FAR(test_clients_of_a_lost_machine_do_not_wait),
        FAR(test_datagrams_leave_a_task_that_leaves),
        FAR(test_connections_outlive_the_agents_restart),
        FAR(test_alone_there_is_nothing_of_it),
        FAR(test_what_others_remove_is_restored),
        FAR(test_a_machine_with_a_useless_address_cuts_off_no_other),
    };
    return far_run(tests, array_len(tests));
}
