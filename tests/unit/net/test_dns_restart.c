// SPDX-License-Identifier: Apache-2.0
/* What is asked while there is no agent: the nameserver as a process of its own, which is killed, and a
 * keeper and an anchor as they are. All addresses are on the loopback device of a namespace. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "agent/dns/dns.h"
#include "agent/dns/message.h"
#include "dns_wire.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/fdstore.h"
#include "runtime/keeper/outq.h"
#include "tests/unit/keeper/node.h"
#include "view.h"
#include "world.h"

enum { NETWORKS = 150 /* more than fit in one packet */, WAIT_MS = 60000 };
#define GATEWAY(i) (IP(10, 80, 0, 1) + ((uint32_t) (i) << 10))
#define WEB IP(10, 80, 0, 2)
#define VIP IP(10, 96, 0, 2)

static struct {
    bool possible;
    int original, netns;
    struct node node;
    pid_t agent;
} w;

/* Of this process: the view with networks FIRST to NETWORKS - 1, and `web` in network 0. */
[[noreturn]] static void run_agent(int first) {
    static Orlop__ViewNetwork network[NETWORKS], *networks[NETWORKS];
    uv_loop_t loop;
    struct agent_dns *dns;
    char path[PATHS_FULL_MAX];
    struct view *v = view_new();
    Orlop__ViewService *web = view_service(v, "web", 1, VIP);
    view_endpoint(web, "t1", WEB, true);
    for (int i = 0; i < NETWORKS; i++) {
        orlop__view_network__init(networks[i] = &network[i]);
        network[i].id = (uint32_t) i + 1;
        network[i].gateway = GATEWAY(i);
        network[i].subnet = GATEWAY(i) - 1;
        network[i].prefix_len = 22;
    }
    if (uv_loop_init(&loop) < 0) _exit(1);
    paths_run(&w.node.paths, "names.sock", path);
    if (agent_dns_new(&loop, "/dev/null", path, &dns, NULL) < 0) _exit(2);
    struct err err = {0};
    if (agent_dns_apply(dns, networks + first, (size_t) (NETWORKS - first), v->services.v,
                        v->services.n, &err) < 0) {
        fprintf(stderr, "agent: %s\n", err.text);
        _exit(3);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    _exit(4);
}

static void start_agent(int first) {
    w.agent = fork();
    assert_true(w.agent >= 0);
    if (w.agent > 0) return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    run_agent(first);
}

static void kill_agent(void) {
    int status;
    kill(w.agent, SIGKILL);
    assert_int_equal(waitpid(w.agent, &status, 0), w.agent);
    assert_true(WIFSIGNALED(status)); /* it had not ended by itself */
}

/* The socket on which the answer comes, or -ECONNREFUSED. On loopback it is known at once. */
static int ask(int type, int network) {
    uint8_t buf[512];
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(WEB)};
    auto_fd int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *) &a, sizeof a), 0);
    a.sin_port = htons(53);
    a.sin_addr.s_addr = htonl(GATEWAY(network));
    if (connect(fd, (struct sockaddr *) &a, sizeof a) < 0) return -errno;
    size_t n = wire_query(buf + 2, 0x4711, "web", DNS_A, 0), skip = type == SOCK_DGRAM ? 2 : 0;
    dns_put16(buf, (uint16_t) n);
    assert_int_equal(send(fd, buf + skip, 2 + n - skip, 0), 2 + n - skip);
    if (recv(fd, buf, 1, MSG_DONTWAIT | MSG_PEEK) < 0 && errno == ECONNREFUSED)
        return -ECONNREFUSED;
    return steal_fd(&fd);
}

static void expect_answer(int type, int fd) {
    static uint8_t buf[2 + WIRE_MAX];
    static struct wire_answer answer;
    assert_true(fd >= 0);
    struct pollfd p = {.fd = fd, .events = POLLIN};
    assert_int_equal(poll(&p, 1, WAIT_MS), 1);
    size_t skip = type == SOCK_DGRAM ? 0 : 2;
    ssize_t n = recv(fd, buf, sizeof buf, 0);
    assert_true(n > (ssize_t) skip && wire_parse(buf + skip, (size_t) n - skip, &answer));
    assert_int_equal(answer.n, 1);
    assert_int_equal(answer.addresses[0], VIP);
    close(fd);
}

static void expect_names(void) {
    for (int fd, i = 0; i < WAIT_MS; i++, (void) poll(NULL, 0, 1)) {
        if ((fd = ask(SOCK_DGRAM, 0)) < 0) continue; /* the first agent may not be there yet */
        expect_answer(SOCK_DGRAM, fd);
        return;
    }
    fail_msg("nobody listens");
}

/* The next agent answers what was asked before it came, on every network. */
static void expect_answers_of_the_next(void) {
    int udp = ask(SOCK_DGRAM, 0), tcp = ask(SOCK_STREAM, 0), last = ask(SOCK_DGRAM, NETWORKS - 1);
    assert_true(last >= 0);
    close(last);
    start_agent(0);
    expect_answer(SOCK_DGRAM, udp);
    expect_answer(SOCK_STREAM, tcp);
}

/* Keeper and anchor have what the agent has left: who answers has told what it had begun to tell. */
static void settle(void) {
    node_settle(&w.node);
    node_connect(&w.node);
}

static bool is_free(int network) {
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(53), .sin_addr.s_addr = htonl(GATEWAY(network))};
    auto_fd int udp = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    auto_fd int tcp = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return bind(udp, (struct sockaddr *) &a, sizeof a) == 0 &&
           bind(tcp, (struct sockaddr *) &a, sizeof a) == 0;
}

static void expect_free(int network) {
    for (int64_t end = clock_mono_ms() + WAIT_MS; !is_free(network); (void) poll(NULL, 0, 5))
        if (clock_mono_ms() > end) fail_msg("port 53 is held for ever");
}

static int set_up(void **) {
    w.possible = node_possible();
    if (!w.possible) return 0;
    w.original = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    w.netns = world_netns();
    world_enter(w.netns);
    world_local_address(WEB);
    for (int i = 0; i < NETWORKS; i++) world_local_address(GATEWAY(i));
    node_start(&w.node);
    return 0;
}

static int tear_down(void **) {
    if (!w.possible) return 0;
    node_stop(&w.node);
    world_enter(w.original);
    fd_close(&w.netns);
    fd_close(&w.original);
    return 0;
}

static void test_questions_wait_for_the_next_agent(void **) {
    if (!w.possible) skip();
    start_agent(0);
    expect_names();
    for (int i = 0; i < 5; i++) {
        kill_agent();
        expect_answers_of_the_next();
    }
    kill_agent();
}

static void test_questions_wait_whoever_else_dies(void **) {
    if (!w.possible) skip();
    start_agent(0);
    expect_names();
    settle();
    node_kill_keeper(&w.node);
    kill_agent();
    expect_answers_of_the_next();
    settle();
    kill_agent();
    node_kill_keeper(&w.node);
    expect_answers_of_the_next();
    kill_agent();
}

/* As an upgrade does it: all but the keeper end, and that becomes another one while the agent starts. */
static void test_questions_wait_through_an_upgrade(void **) {
    if (!w.possible) skip();
    start_agent(0);
    expect_names();
    settle();
    kill_agent();
    kill(w.node.anchor, SIGTERM);
    waitpid(w.node.anchor, NULL, 0);
    int fd = ask(SOCK_DGRAM, 0);
    node_new_anchor(&w.node);
    expect_answers_of_the_next();
    expect_answer(SOCK_DGRAM, fd);
    kill_agent();
    node_connect(&w.node);
}

static void test_network_that_went_meanwhile_is_let_go(void **) {
    if (!w.possible) skip();
    start_agent(0);
    expect_names();
    kill_agent();
    assert_false(is_free(0));
    start_agent(1);
    expect_free(0);
    assert_false(is_free(1));
    kill_agent();
}

static void test_nothing_is_held_for_an_agent_that_does_not_come(void **) {
    if (!w.possible) skip();
    start_agent(0);
    expect_names();
    kill_agent();
    assert_false(is_free(0));
    expect_free(0);
    assert_int_equal(ask(SOCK_DGRAM, 0), -ECONNREFUSED);
}

static void test_keeper_that_does_not_know_it_changes_nothing(void **) {
    if (!w.possible) skip();
    char path[PATHS_FULL_MAX];
    assert_int_equal(unlink(paths_run(&w.node.paths, "names.sock", path)), 0);
    for (int i = 0; i < 2; i++) {
        start_agent(0);
        expect_names();
        kill_agent();
        assert_int_equal(ask(SOCK_DGRAM, 0), -ECONNREFUSED);
    }
}

static int say(enum fdstore_op op) {
    struct fdstore_record r = {.magic = FDSTORE_MAGIC, .op = op};
    char path[PATHS_FULL_MAX];
    int fd = packet_connect(paths_run(&w.node.paths, "names.sock", path));
    assert_true(fd >= 0);
    assert_int_equal(packet_send(fd, &r, sizeof r, NULL, 0), 0);
    return fd;
}

/* What one agent leaves is there for the next, also when both come before the keeper looks. */
static void test_keeper_that_is_late_loses_nothing(void **) {
    if (!w.possible) skip();
    start_agent(0);
    expect_names();
    kill_agent();
    pid_t keeper = node_keeper(&w.node);
    assert_int_equal(kill(keeper, SIGSTOP), 0);
    auto_fd int left = say(FDSTORE_HOLD);
    auto_fd int next = say(FDSTORE_ASK);
    assert_int_equal(packet_send(left, "x", 1, NULL, 0), 0);
    assert_int_equal(kill(keeper, SIGCONT), 0);
    struct pollfd p = {.fd = next, .events = POLLIN};
    assert_int_equal(poll(&p, 1, WAIT_MS), 1);
    struct fdstore_record r;
    int fds[LIMIT_PACKET_FDS], none[LIMIT_PACKET_FDS];
    size_t n = 0;
    assert_int_equal(packet_receive(next, &r, sizeof r, fds, &n), sizeof r);
    assert_int_equal(n, 1);
    char byte = 0;
    assert_int_equal(packet_receive(fds[0], &byte, 1, none, &n), 1);
    assert_int_equal(byte, 'x');
    close(fds[0]);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        T(test_questions_wait_for_the_next_agent),
        T(test_questions_wait_whoever_else_dies),
        T(test_keeper_that_is_late_loses_nothing),
        T(test_questions_wait_through_an_upgrade),
        T(test_network_that_went_meanwhile_is_let_go),
        T(test_nothing_is_held_for_an_agent_that_does_not_come),
        T(test_keeper_that_does_not_know_it_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
