// SPDX-License-Identifier: Apache-2.0
/* Lines that the keeper's code writes, on their way to servers that come, go, and read slowly. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/logs/forward.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "runtime/keeper/log_writer.h"
#include "runtime/keeper/logfile.h"

enum { DEADLINE_MS = 30000, LOOK_MS = 2 };
#define TASK "1.2.3"

static struct {
    char state[64], address[128];
    uv_loop_t loop;
    uv_timer_t look;
    struct log_forwards *forwards;
    struct log_forward *member;
    Orlop__TaskSpec task;
    Orlop__Service service;
    Orlop__Logging logging;
    struct sink sink;
    int pipe[2];
    int64_t now;
    bool live;
    char trouble[256];
    int troubles, last_sent;
    /* the server */
    int type, listener, conn;
    bool reads;
    struct buf got;
} t;

static bool may_write(void *ctx, const char *task) {
    (void) ctx;
    (void) task;
    return t.live;
}

static void on_trouble(void *ctx, const char *task, const char *why) {
    (void) ctx;
    (void) task;
    t.troubles++;
    snprintf(t.trouble, sizeof t.trouble, "%s", why);
}

static void on_last_sent(void *ctx, const char *task) {
    (void) ctx;
    t.last_sent += strcmp(task, TASK) == 0;
}

static const struct log_forward_ops ops = {
    .may_write = may_write, .trouble = on_trouble, .last_sent = on_last_sent};

/* ---- the server ---- */

static void server_start(int type) {
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    snprintf(a.sun_path, sizeof a.sun_path, "%s/server", t.state);
    t.type = type;
    t.reads = true;
    t.listener = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(t.listener, (struct sockaddr *) &a, sizeof a), 0);
    if (type == SOCK_STREAM) assert_int_equal(listen(t.listener, 8), 0);
}

static void server_stop(void) {
    char path[128];
    snprintf(path, sizeof path, "%s/server", t.state);
    fd_close(&t.conn);
    fd_close(&t.listener);
    (void) unlink(path);
}

static void server_look(uv_timer_t *timer) {
    (void) timer;
    static char text[128 * 1024];
    bool stream = t.type == SOCK_STREAM;
    if (t.listener < 0 || !t.reads) return;
    if (stream && t.conn < 0)
        t.conn = accept4(t.listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    int fd = stream ? t.conn : t.listener;
    for (ssize_t n; fd >= 0 && (n = recv(fd, text, sizeof text, 0)) > 0;) {
        (void) buf_add(&t.got, text, (size_t) n);
        if (!stream) (void) buf_puts(&t.got, "\n");
    }
}

/* ---- ---- */

static void put(unsigned stream, const char *text) {
    size_t len = strlen(text);
    for (size_t done = 0; done < len;) {
        size_t n = len - done < 65536 ? len - done : 65536;
        assert_int_equal(write(t.pipe[1], text + done, n), n);
        assert_int_equal(log_writer_move(&t.sink, t.pipe[0], stream, 65536, t.now += 1000000), n);
        done += n;
    }
}

static void run_until(bool (*done)(void)) {
    uint64_t end = uv_now(&t.loop) + DEADLINE_MS;
    while (!done()) {
        assert_true(uv_now(&t.loop) < end);
        uv_run(&t.loop, UV_RUN_ONCE);
    }
}

static const char *wanted;
static bool has_wanted(void) {
    return strstr(buf_str(&t.got), wanted) != NULL;
}
static void expect_line(const char *text) {
    wanted = text;
    run_until(has_wanted);
}

static void open_forwards(void) {
    assert_int_equal(log_forwards_new(&t.loop, t.state, &ops, NULL, &t.forwards), 0);
    log_forward_update(t.forwards, &t.member, &t.task, "shop-web-1");
}

static int set_up(void **state) {
    (void) state;
    memset(&t, 0, sizeof t);
    snprintf(t.state, sizeof t.state, "/tmp/orlop-forward-XXXXXX");
    if (!mkdtemp(t.state) || pipe2(t.pipe, O_CLOEXEC | O_NONBLOCK) < 0) return -1;
    t.listener = t.conn = -1;
    t.now = 1000000000;
    t.live = true;
    buf_init(&t.got, 64 << 20);
    snprintf(t.address, sizeof t.address, "unix://%s/server", t.state);
    orlop__task_spec__init(&t.task);
    orlop__service__init(&t.service);
    orlop__logging__init(&t.logging);
    t.task.task = (char *) (uintptr_t) TASK;
    t.task.spec = &t.service;
    t.service.logging = &t.logging;
    t.logging.driver = (char *) (uintptr_t) "syslog";
    t.logging.address = t.address;
    uv_loop_init(&t.loop);
    uv_timer_init(&t.loop, &t.look);
    uv_timer_start(&t.look, server_look, LOOK_MS, LOOK_MS);
    char dir[128];
    snprintf(dir, sizeof dir, "%s/tasks/" TASK "/log", t.state);
    return log_writer_open(&t.sink, dir, SINK_BYTES_MIN, 1000, NULL);
}

static int tear_down(void **state) {
    (void) state;
    log_forwards_close(t.forwards);
    uv_close((uv_handle_t *) &t.look, NULL);
    uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    server_stop();
    log_writer_close(&t.sink);
    close(t.pipe[0]);
    close(t.pipe[1]);
    buf_fini(&t.got);
    return fd_remove_tree(AT_FDCWD, t.state);
}

/* The numbers behind "n=" are 0 to COUNT-1: none lost; REPEATS: some may come again. */
static void expect_numbers(int count, bool repeats) {
    int next = 0;
    for (const char *p = buf_str(&t.got); (p = strstr(p, "n=")); p++) {
        int v = atoi(p + 2);
        if (!repeats) assert_int_equal(v, next);
        assert_true(v <= next);
        next = v == next ? next + 1 : next;
    }
    assert_int_equal(next, count);
}

static void put_numbers(int from, int to, int width) {
    static char text[128 * 1024];
    for (int i = from; i < to; i++) {
        snprintf(text, sizeof text, "n=%d %0*d\n", i, width, 0);
        put(i % 3 ? LOG_STDOUT : LOG_STDERR, text);
    }
}

static void test_lines_arrive_in_order_and_follow(void **state) {
    (void) state;
    server_start(SOCK_DGRAM);
    put_numbers(0, 100, 10);
    open_forwards();
    expect_line("n=99 ");
    put_numbers(100, 200, 10);
    expect_line("n=199 ");
    expect_numbers(200, false);
    assert_int_equal(t.troubles, 0);
    assert_non_null(strstr(buf_str(&t.got), " shop-web-1["));
}

static bool in_trouble(void) {
    return *t.trouble;
}
static bool out_of_trouble(void) {
    return !*t.trouble;
}

static void test_a_server_that_comes_late_gets_all(void **state) {
    (void) state;
    put_numbers(0, 50, 10);
    open_forwards();
    run_until(in_trouble);
    assert_non_null(strstr(t.trouble, "cannot send logs to unix:///tmp/"));
    server_start(SOCK_STREAM);
    expect_line("n=49 ");
    run_until(out_of_trouble);
    assert_int_equal(t.troubles, 2);
    expect_numbers(50, false);
}

/* It stops reading until nothing fits any more, dies with what it has not read, and comes again. */
static void test_a_server_that_dies_gets_again_what_it_had_not_read(void **state) {
    (void) state;
    server_start(SOCK_STREAM);
    put_numbers(0, 10, 10);
    open_forwards();
    expect_line("n=9 ");
    t.reads = false;
    put_numbers(10, 60, 20000);
    for (int i = 0; i < 200; i++) uv_run(&t.loop, UV_RUN_ONCE);
    assert_null(strstr(buf_str(&t.got), "n=10 "));
    server_stop();
    server_start(SOCK_STREAM);
    expect_line("n=59 ");
    expect_numbers(60, true);
}

static bool nothing_more(void) {
    return log_forward_flush(t.member) == false;
}

static void test_a_slow_server_gets_long_lines_in_pieces(void **state) {
    (void) state;
    server_start(SOCK_STREAM);
    t.reads = false;
    put_numbers(0, 40, 60000);
    put_numbers(40, 41, 100000); /* more than a line of the log's reader */
    open_forwards();
    for (int i = 0; i < 200; i++) uv_run(&t.loop, UV_RUN_ONCE);
    t.reads = true;
    t.live = false;
    log_forward_update(t.forwards, &t.member, &t.task, "shop-web-1");
    run_until(nothing_more);
    expect_numbers(41, false);
    size_t zeros = 0, heads = 0;
    for (const char *p = buf_str(&t.got); *p; p++) {
        bool head = *p == '<' && (p == buf_str(&t.got) || p[-1] == '\n');
        heads += head;
        if (head) p = strstr(p, "]: ") + 2;
        if (strncmp(p + 1, "n=", 2) == 0) p = strchr(p + 1, ' ');
        zeros += *p == '0';
    }
    assert_int_equal(zeros, 40 * 60000 + 100000);
    assert_int_equal(heads, 40 * 4 + 7);
}

static void test_the_next_agent_goes_on(void **state) {
    (void) state;
    server_start(SOCK_STREAM);
    put_numbers(0, 100, 10);
    open_forwards();
    expect_line("n=99 ");
    log_forwards_close(t.forwards);
    put_numbers(100, 200, 10);
    fd_close(&t.conn);
    open_forwards();
    expect_line("n=199 ");
    expect_numbers(200, false);
}

static void test_what_was_rotated_away_is_said(void **state) {
    (void) state;
    log_writer_close(&t.sink);
    char dir[128];
    snprintf(dir, sizeof dir, "%s/tasks/" TASK "/log", t.state);
    assert_int_equal(log_writer_open(&t.sink, dir, SINK_BYTES_MIN, 2, NULL), 0);
    put_numbers(0, 1000, 100);
    open_forwards();
    run_until(in_trouble);
    server_start(SOCK_DGRAM);
    expect_line("n=999 ");
    assert_null(strstr(buf_str(&t.got), "n=0 "));
    const char *said = strstr(buf_str(&t.got), "orlop: lines are missing here");
    assert_non_null(said);
    assert_true(said < strstr(buf_str(&t.got), "n="));
    assert_null(strstr(said + 1, "orlop: lines"));
}

static bool is_last_sent(void) {
    return t.last_sent > 0;
}

static void test_the_last_lines_are_waited_for(void **state) {
    (void) state;
    open_forwards();
    put_numbers(0, 10, 10);
    put(LOG_STDOUT, "no newline at the end");
    run_until(in_trouble);
    t.live = false;
    assert_true(log_forward_flush(t.member));
    server_start(SOCK_DGRAM);
    run_until(is_last_sent);
    assert_non_null(strstr(buf_str(&t.got), "no newline at the end"));
    expect_numbers(10, false);
    assert_false(log_forward_flush(t.member));
    log_forward_update(t.forwards, &t.member, &t.task,
                       "shop-web-1"); /* it is known that all is sent */
    run_until(nothing_more);
    expect_numbers(10, false);
}

static void test_but_not_for_ever(void **state) {
    (void) state;
    open_forwards();
    put_numbers(0, 10, 10);
    run_until(in_trouble);
    t.live = false;
    uint64_t before = uv_now(&t.loop);
    assert_true(log_forward_flush(t.member));
    run_until(is_last_sent);
    assert_true(uv_now(&t.loop) - before >= FORWARD_LAST_MS);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        T(test_lines_arrive_in_order_and_follow),
        T(test_a_server_that_comes_late_gets_all),
        T(test_a_server_that_dies_gets_again_what_it_had_not_read),
        T(test_a_slow_server_gets_long_lines_in_pieces),
        T(test_the_next_agent_goes_on),
        T(test_what_was_rotated_away_is_said),
        T(test_the_last_lines_are_waited_for),
        T(test_but_not_for_ever),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
