// SPDX-License-Identifier: Apache-2.0
/* LOGS of the agent over a real bus, from log files made by sink.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/logs/logs.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/keeper/log_writer.h"
#include "streams.h"
#include "tests/lib/heap.h"

static struct {
    struct logs *logs;
    enum logs_task_state state;
    size_t max_lines;
    const char *app;
    int64_t since;
    unsigned turn, read_in, turns_read; /* of the loop */
} t;

/* ---- the server ---- */

static enum logs_task_state task_state(void *ctx, const char *task) {
    (void) ctx;
    t.turns_read += t.read_in != t.turn;
    t.read_in = t.turn;
    return str_eq(task, "9.9.9") ? LOGS_TASK_UNKNOWN : t.state;
}
/* 1.2.1 follows 1.1.1, and 1.10.1 follows them. */
static uint64_t container(void *ctx, const char *task) {
    (void) ctx;
    return (uint64_t) task[strlen(task) - 1];
}
static const char *app(void *ctx, const char *task) {
    (void) ctx;
    return *task == '2' ? "acme@shop" : *task == '3' ? "shop" : t.app;
}
static const struct logs_ops logs_ops = {task_state, container, app, NULL};

static void serve(struct bus_stream *s, const uint8_t *body, size_t len) {
    logs_open(t.logs, s, body, len);
}

static void on_logs(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    (void) ctx;
    streams_take(s, len);
    Orlop__LogBatch *b = orlop__log_batch__unpack(NULL, len, body);
    if (!b) return;
    if (b->n_lines > t.max_lines) t.max_lines = b->n_lines;
    for (size_t i = 0; i < b->n_lines; i++) {
        streams_append(b->lines[i]->task, strlen(b->lines[i]->task));
        streams_append(b->lines[i]->stream == 2 ? "! " : ": ", 2);
        streams_append(b->lines[i]->text.data, b->lines[i]->text.len);
    }
    orlop__log_batch__free_unpacked(b, NULL);
}
static const struct bus_stream_ops logs_client = {
    .data = on_logs, .end = streams_on_end, .closed = streams_on_closed};

static int set_up(void **state) {
    (void) state;
    t.state = LOGS_TASK_ENDED;
    t.max_lines = 0;
    t.since = 0;
    t.app = "app";
    return streams_open(serve) < 0 ||
                   logs_new(&streams.loop, streams.dir, &logs_ops, NULL, &t.logs) < 0
               ? -1
               : 0;
}

static int tear_down(void **state) {
    (void) state;
    logs_close(t.logs);
    return streams_close();
}

static struct sink writer_of(const char *task) {
    char dir[160];
    struct sink s;
    snprintf(dir, sizeof dir, "%s/tasks/%s/log", streams.dir, task);
    assert_int_equal(log_writer_open(&s, dir, 0, 0, NULL), 0);
    return s;
}

static void put(struct sink *s, unsigned stream, const char *text, int64_t time) {
    int p[2];
    assert_int_equal(pipe2(p, O_CLOEXEC), 0);
    assert_int_equal(write(p[1], text, strlen(text)), strlen(text));
    assert_int_equal(log_writer_move(s, p[0], stream, 65536, time), strlen(text));
    close(p[0]);
    close(p[1]);
}

static void ask_logs(const char *const *tasks, size_t n, bool follow, int32_t tail) {
    Orlop__LogsRequest r = ORLOP__LOGS_REQUEST__INIT;
    char text[LOGS_AWAKE_MAX + 1][32];
    const char *list[LOGS_AWAKE_MAX + 1];
    for (size_t i = 0; i < n; i++) {
        snprintf(text[i], sizeof text[i], "%s", tasks[i]);
        list[i] = text[i];
    }
    r.tasks = list;
    r.n_tasks = n;
    r.follow = follow;
    r.tail = tail;
    r.since_unix_ns = t.since;
    assert_int_equal(bus_request_pb(streams.conn, ORLOP__METHOD__LOGS, &r.base, &logs_client, NULL,
                                    &streams.stream),
                     0);
}

static void test_logs_of_two_tasks_merge_by_time(void **state) {
    (void) state;
    struct sink a = writer_of("1.1.1"), b = writer_of("1.1.2");
    put(&a, LOG_STDOUT, "one\n", 1000000000);
    put(&b, LOG_STDERR, "two\n", 2000000000);
    put(&a, LOG_STDOUT, "three\nfour", 3000000000);
    ask_logs((const char *[]){"1.1.1", "1.1.2"}, 2, false, -1);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
    assert_string_equal(streams.out, "1.1.1: one\n1.1.2! two\n1.1.1: three\n1.1.1: four");
    log_writer_close(&a);
    log_writer_close(&b);
}

/* Their readers rest after each line, and again when the request's turn is over. */
static void test_logs_of_more_tasks_than_are_awake(void **state) {
    (void) state;
    enum { TASKS = LOGS_AWAKE_MAX + 1, LINES = 100 };
    char names[TASKS][16], text[LINES + 1] = "";
    const char *tasks[TASKS];
    memset(text, '\n', LINES);
    for (int i = 0; i < TASKS; i++) {
        snprintf(names[i], sizeof names[i], "1.1.%d", 100 + i);
        tasks[i] = names[i];
        struct sink s = writer_of(tasks[i]);
        put(&s, LOG_STDOUT, text, 1 + i);
        log_writer_close(&s);
    }
    ask_logs(tasks, TASKS, false, -1);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
    assert_int_equal(streams.out_len, strlen("1.1.100: \n") * TASKS * LINES);
}

static void test_logs_tail_and_a_task_without_a_log(void **state) {
    (void) state;
    struct sink a = writer_of("1.1.1");
    for (int i = 0; i < 50; i++) put(&a, LOG_STDOUT, i == 49 ? "last\n" : "line\n", 1000000 * i);
    ask_logs((const char *[]){"1.1.3", "1.1.1"}, 2, false, 1);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
    assert_string_equal(streams.out, "1.1.1: last\n");
    log_writer_close(&a);
}

static void test_logs_tail_is_of_a_container_not_of_each_task(void **state) {
    (void) state;
    static const char *const tasks[] = {"1.10.1", "1.1.1", "1.2.1", "1.1.2"};
    struct sink logs[4];
    for (size_t i = 0; i < array_len(tasks); i++) logs[i] = writer_of(tasks[i]);
    put(&logs[1], LOG_STDOUT, "a\nb\n", 1000000000);
    put(&logs[2], LOG_STDOUT, "c\nd\n", 2000000000);
    put(&logs[0], LOG_STDOUT, "e\n", 3000000000);
    put(&logs[3], LOG_STDOUT, "other\n", 4000000000);
    ask_logs(tasks, array_len(tasks), false, 2);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
    assert_string_equal(streams.out, "1.2.1: d\n1.10.1: e\n1.1.2: other\n");
    for (size_t i = 0; i < array_len(tasks); i++) log_writer_close(&logs[i]);
}

static void test_logs_follow_until_the_task_ends(void **state) {
    (void) state;
    t.state = LOGS_TASK_LIVE;
    ask_logs((const char *[]){"1.1.1"}, 1, true, -1); /* its log appears later */
    for (int i = 0; i < 3; i++) uv_run(&streams.loop, UV_RUN_NOWAIT);
    struct sink a = writer_of("1.1.1");
    put(&a, LOG_STDOUT, "first\n", 1);
    logs_task_changed(t.logs, "1.1.1");
    streams_run_until(streams_have_output);
    streams.out_len = 0;
    put(&a, LOG_STDOUT, "second\nend", 2000000);
    streams_run_until(streams_have_output);
    assert_string_equal(streams.out, "1.1.1: second\n");
    assert_false(streams.closed);
    t.state = LOGS_TASK_ENDED;
    logs_task_changed(t.logs, "1.1.1");
    streams_run_until(streams_closed);
    assert_string_equal(streams.out, "1.1.1: second\n1.1.1: end");
    assert_int_equal(streams.err.code, 0);
    log_writer_close(&a);
}

static bool have_output_turn_by_turn(void) {
    t.turn++;
    return streams_have_output();
}

/* They take no credit, and a container may print them as fast as they are read. */
static void test_logs_that_are_left_out_do_not_hold_up_the_loop(void **state) {
    (void) state;
    enum { TURNS = 16 };
    static char empty_lines[LOGS_BATCH_STEPS + 1];
    memset(empty_lines, '\n', LOGS_BATCH_STEPS);
    struct sink a = writer_of("1.1.1"), b = writer_of("1.1.2");
    t.state = LOGS_TASK_LIVE;
    t.since = 2000000000;
    put(&b, LOG_STDOUT, "other\n", t.since);
    ask_logs((const char *[]){"1.1.1", "1.1.2"}, 2, true, -1);
    streams_run_until(streams_have_output);
    streams.out_len = 0;
    for (int i = 0; i < TURNS; i++) put(&a, LOG_STDOUT, empty_lines, 1);
    put(&a, LOG_STDOUT, "late\n", t.since);
    t.turns_read = 0;
    streams_run_until(have_output_turn_by_turn);
    assert_string_equal(streams.out, "1.1.1: late\n");
    assert_true(t.turns_read >= TURNS - 1);
    log_writer_close(&a);
    log_writer_close(&b);
}

/* The other task's line says that the request has looked for both logs. */
static void test_logs_follow_a_task_that_ends_as_soon_as_its_log_appears(void **state) {
    (void) state;
    struct sink a = writer_of("1.1.1");
    put(&a, LOG_STDOUT, "other\n", 1);
    t.state = LOGS_TASK_LIVE;
    ask_logs((const char *[]){"1.1.1", "1.1.2"}, 2, true, -1);
    streams_run_until(streams_have_output);
    struct sink b = writer_of("1.1.2");
    put(&b, LOG_STDOUT, "short\n", 2000000);
    t.state = LOGS_TASK_ENDED;
    logs_task_changed(t.logs, "1.1.1");
    logs_task_changed(t.logs, "1.1.2");
    streams_run_until(streams_closed);
    assert_string_equal(streams.out, "1.1.1: other\n1.1.2: short\n");
    log_writer_close(&a);
    log_writer_close(&b);
}

static uv_timer_t quiet_period;
static void on_quiet_period_end(uv_timer_t *timer) {
    uv_close((uv_handle_t *) timer, NULL);
}
static bool quiet_period_has_ended(void) {
    t.turn++;
    return uv_is_closing((uv_handle_t *) &quiet_period);
}

/* With thousands of readers, polling would saturate the agent's event loop. */
static void test_logs_that_are_missing_are_opened_when_the_task_changes(void **state) {
    (void) state;
    struct sink a = writer_of("1.1.1");
    put(&a, LOG_STDOUT, "other\n", 1);
    t.state = LOGS_TASK_LIVE;
    ask_logs((const char *[]){"1.1.1", "1.1.2"}, 2, true, -1);
    streams_run_until(streams_have_output);
    streams.out_len = 0;
    t.turns_read = 0;
    assert_int_equal(uv_timer_init(&streams.loop, &quiet_period), 0);
    assert_int_equal(uv_timer_start(&quiet_period, on_quiet_period_end, 600, 0), 0);
    streams_run_until(quiet_period_has_ended);
    assert_int_equal(t.turns_read, 0);

    struct sink b = writer_of("1.1.2");
    put(&b, LOG_STDOUT, "first\n", 2000000);
    logs_task_changed(t.logs, "1.1.2");
    streams_run_until(streams_have_output);
    streams.out_len = 0;
    put(&b, LOG_STDOUT, "second\n", 4000000);
    streams_run_until(streams_have_output);
    assert_string_equal(streams.out, "1.1.2: second\n");
    t.state = LOGS_TASK_ENDED;
    logs_task_changed(t.logs, "1.1.1");
    logs_task_changed(t.logs, "1.1.2");
    streams_run_until(streams_closed);
    log_writer_close(&a);
    log_writer_close(&b);
}

static void test_logs_of_an_unknown_task_are_refused(void **state) {
    (void) state;
    ask_logs((const char *[]){"9.9.9"}, 1, true, -1);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, -ENOENT);
}

static void test_logs_slow_reader_gets_all_in_the_end(void **state) {
    (void) state;
    struct sink a = writer_of("1.1.1");
    char line[1001];
    memset(line, 'x', sizeof line);
    line[999] = '\n';
    line[1000] = 0;
    for (int i = 0; i < 4000; i++) put(&a, LOG_STDOUT, line, i * 10);
    streams.hold = true;
    ask_logs((const char *[]){"1.1.1"}, 1, false, -1);
    streams_run_until(streams_held_a_window);
    for (int i = 0; i < 20; i++) uv_run(&streams.loop, UV_RUN_NOWAIT);
    assert_true(streams.held <= BUS_WINDOW + LOGS_BATCH_BYTES * 2); /* credit stops it */
    assert_false(streams.closed);
    streams.hold = false;
    bus_consumed(streams.stream, streams.held);
    streams_run_until(streams_closed);
    assert_int_equal(streams.out_len, 4000 * 1007);
    assert_true(t.max_lines <= LOGS_BATCH_LINES);
    log_writer_close(&a);
}

/* Else each reader that does not read would keep a file that no quota counts. */
static void test_logs_of_a_tenant_keep_little_of_what_is_removed(void **state) {
    (void) state;
    static char line[50001];
    char dir[160];
    memset(line, 'x', sizeof line - 2);
    line[sizeof line - 2] = '\n';
    struct sink a = writer_of("2.1.1");
    for (int i = 0; i < 60; i++) put(&a, LOG_STDOUT, line, i);
    streams.hold = true;
    ask_logs((const char *[]){"2.1.1"}, 1, false, -1);
    streams_run_until(streams_held_a_window);
    assert_int_equal(ftruncate(a.data, LOGS_REMOVED_BYTES), 0); /* the index makes it more */
    log_writer_close(&a);
    snprintf(dir, sizeof dir, "%s/tasks/2.1.1", streams.dir);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, -EBUSY);
}

/* ---- many followers, counted only ---- */

enum { FOLLOWERS = 16, THEIR_TASKS = 60 };
static struct {
    size_t messages, closed;
    struct err err;
} many;

static void on_many(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    (void) ctx;
    (void) body;
    (void) len;
    many.messages++;
    bus_stream_hold(s);
}
static void on_many_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    (void) ctx;
    (void) s;
    many.closed++;
    many.err = *err;
}
static const struct bus_stream_ops many_ops = {.data = on_many, .closed = on_many_closed};
static bool all_heard(void) {
    return many.messages + many.closed >= FOLLOWERS;
}
static bool one_refused(void) {
    return many.closed > 0;
}

static void follow_many(const char *text) {
    char names[THEIR_TASKS][32];
    const char *list[THEIR_TASKS];
    Orlop__LogsRequest r = ORLOP__LOGS_REQUEST__INIT;
    memset(&many, 0, sizeof many);
    t.state = LOGS_TASK_LIVE;
    for (int i = 0; i < THEIR_TASKS; i++) {
        snprintf(names[i], sizeof names[i], "1.1.%d", i + 1);
        list[i] = names[i];
        struct sink a = writer_of(names[i]);
        put(&a, LOG_STDOUT, "a line\n", 1);
        put(&a, LOG_STDOUT, text, 2);
        put(&a, LOG_STDERR, text, 3);
        log_writer_close(&a);
    }
    r.tasks = list;
    r.n_tasks = THEIR_TASKS;
    r.follow = true;
    r.tail = -1;
    struct bus_stream *s;
    for (int i = 0; i < FOLLOWERS; i++)
        assert_int_equal(
            bus_request_pb(streams.conn, ORLOP__METHOD__LOGS, &r.base, &many_ops, NULL, &s), 0);
}

static void test_logs_that_are_waited_for_cost_little(void **state) {
    (void) state;
    size_t before = heap_bytes();
    follow_many("begun");
    streams_run_until(all_heard);
    assert_int_equal(many.closed, 0);
    for (int i = 0; i < 20; i++) uv_run(&streams.loop, UV_RUN_NOWAIT);
    size_t each = (heap_bytes() - before) / (FOLLOWERS * THEIR_TASKS);
    print_message("%zu bytes for each log that is followed\n", each);
    assert_true(each <= 1024);
}

static void test_logs_of_a_tenant_leave_readers_to_others(void **state) {
    (void) state;
    t.app = "acme@shop";
    follow_many("begun");
    streams_run_until(all_heard);
    assert_int_equal(many.closed, FOLLOWERS - LOGS_READERS_MAX / 8 / THEIR_TASKS);
    assert_string_equal(many.err.text, "the tenant has too many log readers on this node");
}

/* REQUESTS of TASKS each, which have no logs yet. */
static void wait_for_logs(const char *task, size_t requests, size_t tasks, bool onlooker) {
    const char *list[LOGS_TASKS_MAX];
    Orlop__LogsRequest r = ORLOP__LOGS_REQUEST__INIT;
    struct bus_stream *s;
    for (size_t i = 0; i < tasks; i++) list[i] = (char *) (uintptr_t) task;
    r.tasks = list;
    r.n_tasks = tasks;
    r.follow = true;
    r.tail = -1;
    r.onlooker = onlooker;
    t.state = LOGS_TASK_LIVE;
    for (size_t i = 0; i < requests; i++)
        assert_int_equal(
            bus_request_pb(streams.conn, ORLOP__METHOD__LOGS, &r.base, &many_ops, NULL, &s), 0);
}

/* One more reader of TASK gets its line, and so many were refused before it. */
static void expect_room(const char *task, size_t refused) {
    struct sink a = writer_of(task);
    put(&a, LOG_STDOUT, "a line\n", 1);
    log_writer_close(&a);
    ask_logs(&task, 1, false, -1);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
    assert_int_equal(many.closed, refused);
}

static void test_logs_that_tenants_read_one_by_one_leave_room(void **state) {
    (void) state;
    memset(&many, 0, sizeof many);
    t.app = "other@shop";
    wait_for_logs("1.1.1", LOGS_READERS_MAX / 8, 1, false);
    wait_for_logs("2.1.1", LOGS_READERS_MAX / 8, 1, false);
    expect_room("3.1.1", 0);
}

static void test_logs_of_onlookers_leave_room_and_are_no_tenants(void **state) {
    (void) state;
    memset(&many, 0, sizeof many);
    wait_for_logs("2.1.1", 8, LOGS_READERS_MAX / 8, true);
    expect_room("2.1.2", 1);
}

static void test_logs_with_long_unfinished_lines_share_a_limit(void **state) {
    (void) state;
    static char text[20001]; /* 2 * 20000 * FOLLOWERS * THEIR_TASKS = 37 MiB */
    memset(text, 'x', sizeof text - 1);
    size_t before = heap_bytes();
    follow_many(text);
    streams_run_until(one_refused);
    streams_run_until(all_heard);
    assert_int_equal(many.err.code, -EBUSY);
    assert_non_null(strstr(many.err.text, "select fewer containers"));
    assert_true(heap_bytes() - before < LOGS_HELD_BYTES + (16 << 20));
}

static void begin_long_lines(const char *task) {
    static char text[60001];
    memset(text, 'x', sizeof text - 1);
    struct sink a = writer_of(task);
    put(&a, LOG_STDOUT, text, 1);
    put(&a, LOG_STDERR, text, 2);
    log_writer_close(&a);
}

/* Somebody follows four logs with long unfinished lines; a tenant follows more of such than there is room for. */
static void follow_beside_a_tenant(size_t requests, size_t tasks) {
    char name[] = "2.1.1";
    const char *list[LOGS_TASKS_MAX];
    Orlop__LogsRequest r = ORLOP__LOGS_REQUEST__INIT;
    struct bus_stream *s;
    memset(&many, 0, sizeof many);
    t.state = LOGS_TASK_LIVE;
    struct sink a = writer_of("1.1.1");
    put(&a, LOG_STDOUT, "a line\n", 1);
    log_writer_close(&a);
    begin_long_lines("1.1.1");
    begin_long_lines(name);
    ask_logs((const char *[]){"1.1.1", "1.1.1", "1.1.1", "1.1.1"}, 4, true, -1);
    streams_run_until(streams_have_output);
    for (size_t i = 0; i < tasks; i++) list[i] = name;
    r.tasks = list;
    r.n_tasks = tasks;
    r.follow = true;
    r.tail = -1;
    for (size_t i = 0; i < requests; i++)
        assert_int_equal(
            bus_request_pb(streams.conn, ORLOP__METHOD__LOGS, &r.base, &many_ops, NULL, &s), 0);
    streams_run_until(one_refused);
    assert_non_null(strstr(many.err.text, "select fewer containers"));
    t.state = LOGS_TASK_ENDED;
    logs_task_changed(t.logs, "1.1.1");
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
}

static void test_logs_that_are_refused_end_no_others(void **state) {
    (void) state;
    follow_beside_a_tenant(1, 150);
}

static void test_logs_of_the_tenant_that_holds_most_are_ended(void **state) {
    (void) state;
    follow_beside_a_tenant(50, 3);
}

static void test_logs_cancelled_or_closed_leave_nothing(void **state) {
    (void) state;
    t.state = LOGS_TASK_LIVE;
    struct sink a = writer_of("1.1.1");
    put(&a, LOG_STDOUT, "x\n", 1);
    ask_logs((const char *[]){"1.1.1", "1.1.2"}, 2, true, -1);
    streams_run_until(streams_have_output);
    bus_cancel(streams.stream);
    streams_run_until(streams_closed);
    streams.closed = false;
    ask_logs((const char *[]){"1.1.1", "1.1.2"}, 2, true, -1); /* ended by logs_close */
    log_writer_close(&a);
}

int main(void) {
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) < 0) return 2;
    files.rlim_cur = files.rlim_max; /* as the agent does: three for each log that is read */
    if (setrlimit(RLIMIT_NOFILE, &files) < 0) return 2;
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    signal(SIGPIPE, SIG_IGN);
    const struct CMUnitTest tests[] = {
        T(test_logs_of_two_tasks_merge_by_time),
        T(test_logs_of_more_tasks_than_are_awake),
        T(test_logs_tail_and_a_task_without_a_log),
        T(test_logs_tail_is_of_a_container_not_of_each_task),
        T(test_logs_follow_until_the_task_ends),
        T(test_logs_follow_a_task_that_ends_as_soon_as_its_log_appears),
        T(test_logs_that_are_missing_are_opened_when_the_task_changes),
        T(test_logs_that_are_left_out_do_not_hold_up_the_loop),
        T(test_logs_of_an_unknown_task_are_refused),
        T(test_logs_slow_reader_gets_all_in_the_end),
        T(test_logs_of_a_tenant_keep_little_of_what_is_removed),
        T(test_logs_that_are_waited_for_cost_little),
        T(test_logs_of_a_tenant_leave_readers_to_others),
        T(test_logs_that_tenants_read_one_by_one_leave_room),
        T(test_logs_of_onlookers_leave_room_and_are_no_tenants),
        T(test_logs_with_long_unfinished_lines_share_a_limit),
        T(test_logs_that_are_refused_end_no_others),
        T(test_logs_of_the_tenant_that_holds_most_are_ended),
        T(test_logs_cancelled_or_closed_leave_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
