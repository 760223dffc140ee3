// SPDX-License-Identifier: Apache-2.0
/* The DNS sockets that the agent parks for its successor do not keep containers from passing descriptors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <linux/capability.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/dns/handover.h"
#include "proto/model/defaults.h"
#include "runtime/keeper/outq.h"

/* Exits with 0 if this user, with a container's limit and without capabilities, can pass a descriptor. */
[[noreturn]] static void pass_descriptor_like_a_container(void) {
    const struct rlimit files = {DEFAULT_NOFILE_SOFT, DEFAULT_NOFILE_SOFT};
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) < 0 || setrlimit(RLIMIT_NOFILE, &files) < 0 ||
        syscall(SYS_capset, &header, none) < 0)
        _exit(2);
    _exit(packet_send(ends[0], "", 1, &ends[1], 1) < 0);
}

static void test_parked_sockets_do_not_count_for_the_agents_user(void **) {
    static int sockets[DEFAULT_NOFILE_SOFT + 2];
    int ends[2], status;
    /* The count is shared with all other processes of the real UID, so this test has one of its own. */
    const uid_t own = (uid_t) (1000000 + getpid());
    assert_int_equal(setresuid(own, 0, 0), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    const int udp = socket(AF_INET, SOCK_DGRAM, 0);
    for (size_t i = 0; i < sizeof sockets / sizeof *sockets; i++) sockets[i] = udp;

    struct dns_handover k = {.connection = ends[0], .empty = true};
    dns_handover_store_sockets(&k, sockets, sizeof sockets / sizeof *sockets);
    assert_false(k.changed);
    assert_int_equal(getuid(), own);

    const pid_t pid = fork();
    if (pid == 0) pass_descriptor_like_a_container();
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    dns_handover_close(&k);
    close(ends[1]);
    close(udp);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_parked_sockets_do_not_count_for_the_agents_user)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
