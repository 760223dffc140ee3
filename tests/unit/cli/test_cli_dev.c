// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <linux/netlink.h>
#include <sched.h>
#include <sys/socket.h>

#include "cli/node/dev/ports.h"
#include "proto/base/fd.h"

enum { MANY = 500 }; /* more than one part of an answer holds */

struct found {
    unsigned n, sum;
};

static void keep(void *ctx, uint16_t port) {
    struct found *f = ctx;
    f->n++;
    f->sum += port;
}

/* It stays until the process ends. */
static int bound(const char *address, uint16_t port) {
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const int on = 1;
    bool is_v6 = inet_pton(AF_INET6, address, &v6.sin6_addr) == 1;
    int fd = socket(is_v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(is_v6 || inet_pton(AF_INET, address, &v4.sin_addr) == 1);
    assert_int_equal(setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on), 0);
    assert_int_equal(is_v6 ? bind(fd, (struct sockaddr *) &v6, sizeof v6)
                           : bind(fd, (struct sockaddr *) &v4, sizeof v4),
                     0);
    return fd;
}

static void expect_ports(int family, unsigned n, unsigned sum) {
    struct found f = {0};
    auto_fd int diag = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    assert_int_equal(ports_for_each_listening(diag, family, keep, &f), 0);
    assert_int_equal(f.n, n);
    assert_int_equal(f.sum, sum);
}

static void test_ports_that_loopback_reaches(void **) {
    static const char *const addresses[] = {"0.0.0.0", "127.0.0.1", "192.0.2.1", "::", "::1"};
    if (unshare(CLONE_NEWNET) < 0 && unshare(CLONE_NEWUSER | CLONE_NEWNET) < 0) skip();
    expect_ports(AF_INET, 0, 0);
    for (size_t i = 0; i < array_len(addresses); i++)
        assert_int_equal(listen(bound(addresses[i], (uint16_t) (1 << i)), 1), 0);
    (void) bound("0.0.0.0", 32); /* does not listen */
    expect_ports(AF_INET, 2, 1 + 2);
    expect_ports(AF_INET6, 1, 8);
    for (unsigned i = 0; i < MANY; i++)
        assert_int_equal(listen(bound("0.0.0.0", (uint16_t) (100 + i)), 1), 0);
    expect_ports(AF_INET, 2 + MANY, 1 + 2 + MANY * 100 + MANY * (MANY - 1) / 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ports_that_loopback_reaches)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
