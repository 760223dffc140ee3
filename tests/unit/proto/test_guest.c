// SPDX-License-Identifier: Apache-2.0
/* The channel to a micro-VM's init: frames cut anywhere arrive whole, and what no honest peer would
 * say is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/guest/frame.h"
#include "proto/guest/session.h"

/* --- frames --- */

struct ends {
    int fds[2];
    struct guest_channel host, guest;
};

static void open_ends(struct ends *e) {
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, e->fds), 0);
    guest_channel_init(&e->host, e->fds[0], GUEST_UP_MAX);
    guest_channel_init(&e->guest, e->fds[1], GUEST_DOWN_MAX);
}
static void close_ends(struct ends *e) {
    guest_channel_fini(&e->host);
    guest_channel_fini(&e->guest);
    fd_close(&e->fds[0]);
    fd_close(&e->fds[1]);
}

static void test_large_frame_arrives_whole(void **) {
    struct ends e;
    open_ends(&e);
    enum { BYTES = 3 << 20 };
    uint8_t *secret = mem_alloc(BYTES);
    for (size_t i = 0; i < BYTES; i++) secret[i] = (uint8_t) (i * 7 >> 3);
    Orlop__GuestFile file = ORLOP__GUEST_FILE__INIT, *files[] = {&file};
    file.content = (ProtobufCBinaryData){BYTES, secret};
    Orlop__GuestStart start = ORLOP__GUEST_START__INIT;
    start.files = files;
    start.n_files = 1;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT, *got = NULL;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_START;
    m.start = &start;
    assert_int_equal(guest_channel_queue_frame(&e.host, &m.base), 0);
    struct arena a;
    arena_init(&a, GUEST_DOWN_BUDGET);
    struct err err;
    int r = 0;
    while (r == 0) {
        assert_int_equal(guest_channel_flush(&e.host), 0);
        assert_int_equal(guest_channel_read(&e.guest), 0);
        r = guest_channel_next(&e.guest, &orlop__guest_down__descriptor, &a, &got, &err);
    }
    assert_int_equal(r, 1);
    assert_int_equal(got->start->files[0]->content.len, BYTES);
    assert_memory_equal(got->start->files[0]->content.data, secret, BYTES);
    assert_int_equal(guest_channel_pending(&e.host), 0);
    assert_int_equal(guest_channel_read(&e.guest), -EAGAIN);
    arena_fini(&a);
    mem_free(secret);
    close_ends(&e);
}

static void test_several_frames_of_one_read(void **) {
    struct ends e;
    open_ends(&e);
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT, *got = NULL;
    m.what_case = ORLOP__GUEST_UP__WHAT_CREDIT;
    for (m.credit = 1; m.credit <= 3; m.credit++)
        assert_int_equal(guest_channel_queue_frame(&e.guest, &m.base), 0);
    assert_int_equal(guest_channel_flush(&e.guest), 0);
    assert_int_equal(guest_channel_read(&e.host), 0);
    struct arena a;
    arena_init(&a, GUEST_UP_BUDGET);
    for (uint32_t i = 1; i <= 3; i++) {
        assert_int_equal(guest_channel_next(&e.host, &orlop__guest_up__descriptor, &a, &got, NULL),
                         1);
        assert_int_equal(got->credit, i);
    }
    assert_int_equal(guest_channel_next(&e.host, &orlop__guest_up__descriptor, &a, &got, NULL), 0);
    arena_fini(&a);
    close_ends(&e);
}

static int next_of(const void *bytes, size_t n, struct err *err) {
    struct ends e;
    open_ends(&e);
    assert_int_equal(fd_write_all(e.fds[1], bytes, n), 0);
    assert_int_equal(guest_channel_read(&e.host), 0);
    struct arena a;
    Orlop__GuestUp *got = NULL;
    arena_init(&a, GUEST_UP_BUDGET);
    int r = guest_channel_next(&e.host, &orlop__guest_up__descriptor, &a, &got, err);
    assert_true(r > 0 || !got);
    arena_fini(&a);
    close_ends(&e);
    return r;
}

/* A peer that closes with unread data resets the connection. */
static void test_last_frame_comes_before_a_reset(void **) {
    struct ends e;
    open_ends(&e);
    assert_int_equal(write(e.fds[0], "unread", 6), 6);
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT, *got = NULL;
    m.process = 7;
    assert_int_equal(guest_channel_queue_frame(&e.guest, &m.base), 0);
    assert_int_equal(guest_channel_flush(&e.guest), 0);
    fd_close(&e.fds[1]);

    struct arena a;
    arena_init(&a, GUEST_UP_BUDGET);
    assert_int_equal(guest_channel_read(&e.host), 0);
    assert_int_equal(guest_channel_next(&e.host, &orlop__guest_up__descriptor, &a, &got, NULL), 1);
    assert_int_equal(got->process, 7);
    assert_int_equal(guest_channel_read(&e.host), -EPIPE);
    arena_fini(&a);
    close_ends(&e);
}

static void test_frame_too_long_is_refused_by_its_length(void **) {
    struct err err;
    assert_int_equal(next_of("\xff\xff\xff\x7f", 4, &err), -EMSGSIZE);
    assert_string_equal(err.text, "a frame of 2147483647 bytes, more than 33792");
    assert_int_equal(next_of("\x02\x00\x00\x00\xff\xff", 6, &err), -EBADMSG);
    assert_string_equal(err.text, "malformed GuestUp frame");
    assert_int_equal(next_of("\x02\x00\x00", 3, &err), 0);
}

static void test_peer_that_takes_nothing_is_given_up(void **) {
    struct ends e;
    open_ends(&e);
    static uint8_t bytes[GUEST_DATA_MAX];
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_INPUT;
    m.input = (ProtobufCBinaryData){sizeof bytes, bytes};
    int r = 0;
    size_t n = 0;
    for (; r == 0; n++) {
        r = guest_channel_queue_frame(&e.host, &m.base);
        assert_int_equal(guest_channel_flush(&e.host), 0);
    }
    assert_int_equal(r, -ENOBUFS);
    assert_true(n * sizeof bytes < 2 * GUEST_DOWN_MAX);
    close_ends(&e);
}

/* --- who may say what --- */

static Orlop__GuestUp up(uint64_t process, Orlop__GuestUp__WhatCase what) {
    static Orlop__GuestHello hello;
    static Orlop__GuestEnd ended;
    static Orlop__KeeperFailure failed;
    hello = (Orlop__GuestHello) ORLOP__GUEST_HELLO__INIT;
    hello.version = GUEST_VERSION;
    ended = (Orlop__GuestEnd) ORLOP__GUEST_END__INIT;
    failed = (Orlop__KeeperFailure) ORLOP__KEEPER_FAILURE__INIT;
    failed.error = ENOENT;
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    m.process = process;
    m.what_case = what;
    if (what == ORLOP__GUEST_UP__WHAT_HELLO) m.hello = &hello;
    if (what == ORLOP__GUEST_UP__WHAT_ENDED) m.ended = &ended;
    if (what == ORLOP__GUEST_UP__WHAT_FAILED) m.failed = &failed;
    if (what == ORLOP__GUEST_UP__WHAT_STARTED) m.started = 7;
    if (what == ORLOP__GUEST_UP__WHAT_CREDIT) m.credit = 1;
    if (what == ORLOP__GUEST_UP__WHAT_OUTPUT) m.output.len = 1000;
    return m;
}
static int says(struct guest_session *s, uint64_t process, Orlop__GuestUp__WhatCase what) {
    Orlop__GuestUp m = up(process, what);
    struct err err = {0};
    int r = guest_session_check_guest_frame(s, &m, &err);
    assert_true(r == 0 || err.text[0]);
    return r;
}

static Orlop__GuestDown down(uint64_t process, Orlop__GuestDown__WhatCase what) {
    static Orlop__SandboxSpec spec;
    static Orlop__GuestStart start;
    static Orlop__KeeperExec exec;
    spec = (Orlop__SandboxSpec) ORLOP__SANDBOX_SPEC__INIT;
    start = (Orlop__GuestStart) ORLOP__GUEST_START__INIT;
    exec = (Orlop__KeeperExec) ORLOP__KEEPER_EXEC__INIT;
    start.spec = &spec;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.process = process;
    m.what_case = what;
    if (what == ORLOP__GUEST_DOWN__WHAT_START) m.start = &start;
    if (what == ORLOP__GUEST_DOWN__WHAT_EXEC) m.exec = &exec;
    if (what == ORLOP__GUEST_DOWN__WHAT_SIGNAL) m.signal = SIGTERM;
    if (what == ORLOP__GUEST_DOWN__WHAT_CREDIT) m.credit = 1000;
    if (what == ORLOP__GUEST_DOWN__WHAT_INPUT) m.input.len = GUEST_DATA_MAX;
    return m;
}
static int told(struct guest_session *s, uint64_t process, Orlop__GuestDown__WhatCase what) {
    Orlop__GuestDown m = down(process, what);
    return guest_session_check_host_frame(s, &m, NULL);
}

#define UP(x) ORLOP__GUEST_UP__WHAT_##x
#define DOWN(x) ORLOP__GUEST_DOWN__WHAT_##x

static void run_workload(struct guest_session *s) {
    memset(s, 0, sizeof *s);
    assert_int_equal(says(s, 0, UP(HELLO)), 0);
    assert_int_equal(told(s, 0, DOWN(START)), 0);
    assert_int_equal(says(s, 0, UP(STARTED)), 0);
}

static void test_life_of_a_workload_and_an_exec(void **) {
    struct guest_session s;
    run_workload(&s);
    assert_int_equal(told(&s, 5, DOWN(EXEC)), 0);
    assert_int_equal(says(&s, 5, UP(STARTED)), 0);
    assert_int_equal(says(&s, 5, UP(OUTPUT)), 0);
    assert_int_equal(told(&s, 5, DOWN(CREDIT)), 0);
    assert_int_equal(told(&s, 0, DOWN(SIGNAL)), 0);
    assert_int_equal(says(&s, 5, UP(ENDED)), 0);
    assert_null(guest_session_find(&s, 5));
    assert_int_equal(told(&s, 5, DOWN(CREDIT)), -ESRCH); /* they crossed */
    assert_int_equal(says(&s, 0, UP(ENDED)), 0);
    assert_int_equal(told(&s, 0, DOWN(SIGNAL)), -ESRCH);
    assert_int_equal(told(&s, 6, DOWN(EXEC)), -ESRCH);
}

/* Until it knows of a workload. */
static void test_a_copy_says_hello_again(void **) {
    struct guest_session s = {0};
    assert_int_equal(says(&s, 0, ORLOP__GUEST_UP__WHAT_HELLO), 0);
    assert_int_equal(told(&s, 0, ORLOP__GUEST_DOWN__WHAT_GREET), 0);
    assert_int_equal(told(&s, 0, ORLOP__GUEST_DOWN__WHAT_START), -EPROTO);
    assert_int_equal(says(&s, 0, ORLOP__GUEST_UP__WHAT_HELLO), 0);
    assert_int_equal(told(&s, 0, ORLOP__GUEST_DOWN__WHAT_START), 0);
    assert_int_equal(told(&s, 0, ORLOP__GUEST_DOWN__WHAT_GREET), -EPROTO);
}

static void test_guest_that_lies_is_refused(void **) {
    struct guest_session s = {0};
    assert_int_equal(says(&s, 0, UP(STARTED)), -EPROTO);
    assert_int_equal(told(&s, 0, DOWN(START)), -EPROTO); /* before hello */
    run_workload(&s);
    static const struct {
        const char *name;
        uint64_t process;
        Orlop__GuestUp__WhatCase what;
    } lies[] = {
        {"a second hello", 0, UP(HELLO)},
        {"a second start", 0, UP(STARTED)},
        {"a failure after the start", 0, UP(FAILED)},
        {"an unknown process", 3, UP(OUTPUT)},
        {"an unknown end", 3, UP(ENDED)},
        {"nothing", 0, UP(_NOT_SET)},
        {"no bytes", 0, UP(ERRORS)},
    };
    for (size_t i = 0; i < array_len(lies); i++)
        if (says(&s, lies[i].process, lies[i].what) != -EPROTO) fail_msg("%s", lies[i].name);
}

static void test_output_beyond_credit_is_refused(void **) {
    struct guest_session s;
    run_workload(&s);
    size_t n = 0;
    while (says(&s, 0, UP(OUTPUT)) == 0) n++;
    assert_int_equal(n, GUEST_WINDOW / 1000);
    assert_int_equal(told(&s, 0, DOWN(CREDIT)), 0);
    assert_int_equal(says(&s, 0, UP(OUTPUT)), 0);
    assert_int_equal(says(&s, 0, UP(OUTPUT)), -EPROTO);
}

static void test_input_waits_for_credit_and_ends_once(void **) {
    struct guest_session s;
    run_workload(&s);
    assert_int_equal(told(&s, 0, DOWN(INPUT)), 0);
    assert_int_equal(told(&s, 0, DOWN(INPUT)), 0);
    assert_int_equal(told(&s, 0, DOWN(INPUT)), -EAGAIN);
    Orlop__GuestUp more = up(0, UP(CREDIT));
    more.credit = GUEST_CREDIT_MAX + 1;
    assert_int_equal(guest_session_check_guest_frame(&s, &more, NULL), -EPROTO);
    more.credit = GUEST_DATA_MAX;
    assert_int_equal(guest_session_check_guest_frame(&s, &more, NULL), 0);
    Orlop__GuestDown end = down(0, DOWN(INPUT));
    end.input.len = 0;
    assert_int_equal(guest_session_check_host_frame(&s, &end, NULL), 0);
    assert_int_equal(guest_session_check_host_frame(&s, &end, NULL), -EPROTO);
}

static void test_execs_are_counted_and_never_numbered_again(void **) {
    struct guest_session s;
    run_workload(&s);
    for (uint64_t i = 1; i < GUEST_PROCESSES_MAX; i++) assert_int_equal(told(&s, i, DOWN(EXEC)), 0);
    assert_int_equal(told(&s, 1000, DOWN(EXEC)), -EMFILE);
    assert_int_equal(says(&s, 9, UP(FAILED)), 0);
    assert_int_equal(told(&s, 9, DOWN(EXEC)), -EPROTO);
    assert_int_equal(told(&s, 1000, DOWN(EXEC)), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_large_frame_arrives_whole),
        cmocka_unit_test(test_several_frames_of_one_read),
        cmocka_unit_test(test_last_frame_comes_before_a_reset),
        cmocka_unit_test(test_frame_too_long_is_refused_by_its_length),
        cmocka_unit_test(test_peer_that_takes_nothing_is_given_up),
        cmocka_unit_test(test_life_of_a_workload_and_an_exec),
        cmocka_unit_test(test_a_copy_says_hello_again),
        cmocka_unit_test(test_guest_that_lies_is_refused),
        cmocka_unit_test(test_output_beyond_credit_is_refused),
        cmocka_unit_test(test_input_waits_for_credit_and_ends_once),
        cmocka_unit_test(test_execs_are_counted_and_never_numbered_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
