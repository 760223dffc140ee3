// SPDX-License-Identifier: Apache-2.0
/* Descriptor passing, helper processes and the mountinfo parser. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "proto/base/fd.h"
#include "proto/platform/fd_pass.h"
#include "proto/platform/helper.h"
#include "proto/platform/mountinfo.h"
#include "proto/platform/os_names.h"

static void test_rejected_messages_leak_no_descriptors(void **) {
    int pair[2], ends[2], fd;
    char data[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair), 0);
    assert_int_equal(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
    assert_int_equal(fd_send(pair[0], "ab", 2, (int[]){ends[1], ends[1]}, 2, 0), 2);
    assert_int_equal(helper_send(pair[0], "a", 1, ends[1]), 0);
    assert_int_equal(helper_send(pair[0], "abc", 3, ends[1]), 0);
    assert_int_equal(helper_send(pair[0], "ab", 2, ends[0]), 0);
    fd_close(&ends[0]);
    fd_close(&ends[1]);
    fd_close(&pair[0]);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(helper_recv(pair[1], data, 2, &fd), -EPROTO);
        assert_int_equal(fd, -1);
    }
    assert_int_equal(helper_recv(pair[1], data, 2, &fd), 2);
    assert_int_equal(fcntl(fd, F_GETFD), FD_CLOEXEC);
    assert_int_equal(read(fd, data, 1), 0); /* no write end is open */
    fd_close(&fd);
    assert_int_equal(helper_recv(pair[1], data, 2, &fd), 0);
    assert_int_equal(helper_send(pair[1], "a", 1, -1), -EPIPE);
    fd_close(&pair[1]);
}

static void test_missing_helper_can_be_stopped(void **) {
    struct helper h;
    assert_int_equal(helper_start(&h, (const char *[]){"orlop-missing", NULL}, -1, NULL), -ENOENT);
    assert_int_equal(helper_stop(&h, 0), 0);
}

static void store_status(void *ctx, int wait_status) {
    *(int *) ctx = wait_status;
}

static void test_watch_reaps_the_child(void **) {
    uv_loop_t loop;
    int status = 0;
    pid_t pid = fork();
    if (pid == 0) _exit(7);
    assert_true(pid > 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(helper_watch(&loop, pid, store_status, &status, NULL), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(WEXITSTATUS(status), 7);
    assert_int_equal(program_wait(pid), -ECHILD);
}

static void test_mountinfo_fields(void **) {
    char text[] = "36 35 98:0 /a\\134 /b\\040c rw master:1 - nfs host:/x rw,hard\n"
                  "37 35 98:0 / /truncated rw shared:2\n"
                  "38 35 0:9 / /t rw shared:2 - tmpfs  rw\n";
    char *rest = text;
    struct mountinfo m;
    assert_true(mountinfo_next(&rest, &m));
    assert_true(m.id == 36 && m.slave && !m.shared);
    assert_string_equal(m.root, "/a\\");
    assert_string_equal(m.point, "/b c");
    assert_string_equal(m.source, "host:/x");
    assert_string_equal(m.super_options, "rw,hard");
    assert_true(mountinfo_next(&rest, &m));
    assert_true(m.id == 38 && m.shared && !*m.source);
    assert_false(mountinfo_next(&rest, &m));
}

static void test_names_have_the_numbers_of_linux(void **) {
    static const struct {
        const char *name;
        int number;
    } limits[] = {{"as", RLIMIT_AS},
                  {"core", RLIMIT_CORE},
                  {"cpu", RLIMIT_CPU},
                  {"data", RLIMIT_DATA},
                  {"fsize", RLIMIT_FSIZE},
                  {"locks", RLIMIT_LOCKS},
                  {"memlock", RLIMIT_MEMLOCK},
                  {"msgqueue", RLIMIT_MSGQUEUE},
                  {"nice", RLIMIT_NICE},
                  {"nofile", RLIMIT_NOFILE},
                  {"nproc", RLIMIT_NPROC},
                  {"rss", RLIMIT_RSS},
                  {"rtprio", RLIMIT_RTPRIO},
                  {"rttime", RLIMIT_RTTIME},
                  {"sigpending", RLIMIT_SIGPENDING},
                  {"stack", RLIMIT_STACK}};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        assert_int_equal(os_rlimit(limits[i].name, NULL), limits[i].number);
    for (int i = 1; i <= SIGSYS; i++) assert_int_equal(os_signal(sigabbrev_np(i), NULL), i);
    assert_int_equal(os_signal("RTMIN", NULL), SIGRTMIN);
    assert_int_equal(os_signal("RTMAX", NULL), SIGRTMAX);
    assert_int_equal(os_default_capabilities(), 0xa80425fb); /* CapEff in a Docker container */
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rejected_messages_leak_no_descriptors),
        cmocka_unit_test(test_missing_helper_can_be_stopped),
        cmocka_unit_test(test_watch_reaps_the_child),
        cmocka_unit_test(test_mountinfo_fields),
        cmocka_unit_test(test_names_have_the_numbers_of_linux),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
