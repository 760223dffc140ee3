// SPDX-License-Identifier: Apache-2.0
/* Who listens in a network namespace, by the kernel itself. */
#include "net_rig.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/net/listeners.h"
#include "runtime/net/netlink.h"

enum { PORTS = 100 };

struct found {
    bool reached[PORTS], loopback[PORTS];
};

static void see(const struct listener *l, void *arg) {
    struct found *s = arg;
    assert_true(l->port < PORTS);
    (l->loopback ? s->loopback : s->reached)[l->port] = true;
}

static int listen_at(const char *address, uint16_t port) {
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    auto_fd int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(inet_pton(AF_INET6, address, &v6.sin6_addr), 1);
    assert_int_equal(bind(fd, (struct sockaddr *) &v6, sizeof v6), 0);
    assert_int_equal(listen(fd, 1), 0);
    return steal_fd(&fd);
}

static void test_look_finds_what_listens_there_and_nothing_else(void **) {
    auto_fd int own = world_netns();
    auto_fd int other = world_netns();
    auto_fd int elsewhere = world_listen(own, SOCK_STREAM, 10);
    auto_fd int plain = world_listen(other, SOCK_STREAM, 20);
    auto_fd int datagrams = world_listen(other, SOCK_DGRAM, 30);
    auto_fd int client = world_connect(other, SOCK_STREAM, INADDR_LOOPBACK, 20);
    assert_true(client >= 0);
    world_enter(other);
    auto_fd int any = listen_at("::", 40);
    auto_fd int loopback = listen_at("::1", 50);
    auto_fd int mapped = listen_at("::ffff:127.0.0.1", 60);
    world_enter(own);

    struct found seen = {0};
    const struct found want = {.reached = {[20] = true, [40] = true},
                               .loopback = {[50] = true, [60] = true}};
    struct err err = {0};
    if (listeners_list(other, see, &seen, &err) < 0) fail_msg("%s", err.text);
    assert_memory_equal(&seen, &want, sizeof want);
    seen = (struct found){0}; /* this thread is back in its own namespace */
    auto_fd int here = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    assert_int_equal(listeners_list(here, see, &seen, &err), 0);
    assert_true(seen.reached[10] && !seen.reached[20]);
}

struct two_looks {
    struct found first, second;
    int second_netns;
};

static void see_and_look_elsewhere(const struct listener *l, void *arg) {
    struct two_looks *t = arg;
    see(l, &t->first);
    assert_int_equal(listeners_list(t->second_netns, see, &t->second, NULL), 0);
}

/* As the agent's loop and its network's thread do at times. */
static void test_two_dumps_at_once_each_have_their_own_answer(void **) {
    auto_fd int one = world_netns(), other = world_netns();
    int fds[] = {world_listen(one, SOCK_STREAM, 10), world_listen(one, SOCK_STREAM, 11),
                 world_listen(other, SOCK_STREAM, 20), world_listen(other, SOCK_STREAM, 21)};
    struct two_looks t = {.second_netns = other};
    const struct found want = {.reached = {[10] = true, [11] = true}};
    assert_int_equal(listeners_list(one, see_and_look_elsewhere, &t, NULL), 0);
    assert_memory_equal(&t.first, &want, sizeof want);
    assert_true(t.second.reached[20] && t.second.reached[21]);
    for (size_t i = 0; i < array_len(fds); i++) fd_close(&fds[i]);
}

static void test_look_refuses_what_is_no_namespace(void **) {
    struct found seen = {0};
    struct err err = {0};
    auto_fd int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    assert_int_equal(listeners_list(null, see, &seen, &err), -EINVAL);
    assert_string_equal(err.text, "cannot enter a network namespace");
}

static int ignore(const struct nlmsghdr *, void *) {
    return 0;
}

/* The agent's loop asks, and has more to do than to wait for ever. */
static void test_answer_that_does_not_come_is_an_error(void **) {
    alignas(struct nlmsghdr) char buf[64];
    struct netlink n;
    struct rtgenmsg *g;
    assert_int_equal(netlink_open(&n, NETLINK_ROUTE, NULL), 0);
    struct nlmsghdr *request = netlink_begin(buf, NLMSG_NOOP, 0, sizeof *g, &g);
    assert_int_equal(netlink_get(&n, request, ignore, NULL), -ETIMEDOUT);
    netlink_close(&n);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_look_finds_what_listens_there_and_nothing_else),
        cmocka_unit_test(test_two_dumps_at_once_each_have_their_own_answer),
        cmocka_unit_test(test_answer_that_does_not_come_is_an_error),
        cmocka_unit_test(test_look_refuses_what_is_no_namespace),
    };
    return run_net_tests(tests, array_len(tests));
}
