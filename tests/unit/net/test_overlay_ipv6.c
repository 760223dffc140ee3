// SPDX-License-Identifier: Apache-2.0
/* Machines that reach each other by IPv6: tasks notice nothing. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "far_rig.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

/* From now on the machines of the bits SIX are reached by IPv6. */
static void move(unsigned six) {
    f.six = six;
    for (int m = 0; m < MACHINES; m++) {
        struct view *old = f.view[m];
        f.view[m] = far_view(m, 0);
        far_apply(m);
        view_free(old);
    }
}

static void assert_all_web(int from, int type, uint32_t address, uint16_t port, uint32_t seen) {
    struct far_seen s = far_ask(from, type, address, port, 60);
    if (s.failures) fail_msg("%d failures: %s", s.failures, err_text(s.last_error));
    assert_true(s.count[WEB1] > 0 && s.count[WEB2] > 0 && s.count[WEB3] > 0);
    if (seen) assert_int_equal(s.from, seen);
}

static int segment(uint32_t to) {
    auto_fd int fd = world_connect(f.task[ASK1], SOCK_STREAM, to, 80);
    int size = 0;
    socklen_t n = sizeof size;
    assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &size, &n), 0);
    assert_true(far_who_got(SOCK_STREAM, NULL, NULL) >= 0);
    return size;
}

static void test_tasks_and_clients_see_no_difference(void **) {
    assert_all_web(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80, far_tasks[ASK1].address);
    move(7);
    const int types[] = {SOCK_STREAM, SOCK_DGRAM};
    for (int i = 0; i < 2; i++) {
        assert_all_web(f.task[ASK1], types[i], VIP_WEB, 80, far_tasks[ASK1].address);
        for (int m = 0; m < MACHINES; m++)
            assert_all_web(f.outside, types[i], MACHINE(m), 8080, OUTSIDE);
    }
    struct far_seen s = far_ask(f.task[BOTH_A], SOCK_STREAM, VIP_DB, 80, 3);
    assert_int_equal(s.count[DB3], 3);
    assert_int_equal(s.from, far_tasks[BOTH_B].address);
    assert_false(far_frame_arrives(f.machine[0], 1, far_tasks[ASK1].address)); /* by IPv4 */
    assert_in_range(segment(far_tasks[WEB2].address), 1000, 1500 - 70 - 40);
    move(0);
    assert_all_web(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80, far_tasks[ASK1].address);
}

/* As health checks, and the proxy for a machine's own loopback. */
static void test_a_machine_itself_reaches_tasks_elsewhere(void **) {
    move(7);
    struct far_seen s = far_ask(f.machine[0], SOCK_STREAM, far_tasks[WEB2].address, 80, 2);
    assert_int_equal(s.count[WEB2], 2);
    assert_int_equal(s.from, IP(240, 0, 0, 1));
    assert_all_web(f.machine[0], SOCK_STREAM, MACHINE(0), 8080, 0);
    assert_all_web(f.machine[0], SOCK_STREAM, MACHINE(1), 8080, 0); /* some are at home here */
}

static void test_who_is_reached_otherwise_is_named(void **) {
    move(3);
    assert_non_null(strstr(f.said, "all nodes must use the same family"));
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB2].address, 80, 2);
    assert_int_equal(s.count[WEB2], 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        FAR(test_tasks_and_clients_see_no_difference),
        FAR(test_a_machine_itself_reaches_tasks_elsewhere),
        FAR(test_who_is_reached_otherwise_is_named),
    };
    return far_run(tests, array_len(tests));
}
