// SPDX-License-Identifier: Apache-2.0
/* Log files: what sink.c writes, logfile.c reads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/log_writer.h"
#include "runtime/keeper/logfile.h"

#define MS INT64_C(1000000)

static struct {
    char base[64], dir[80];
    int pipe[2];
    struct sink sink;
    int64_t now;
} env;

static void open_log(uint64_t max_bytes, uint32_t max_files) {
    assert_int_equal(log_writer_open(&env.sink, env.dir, max_bytes, max_files, NULL), 0);
}

static int set_up(void **state) {
    (void) state;
    snprintf(env.base, sizeof env.base, "/tmp/orlop-log-test-XXXXXX");
    if (!mkdtemp(env.base) || pipe2(env.pipe, O_CLOEXEC | O_NONBLOCK) < 0) return -1;
    snprintf(env.dir, sizeof env.dir, "%s/log", env.base);
    env.now = 1000 * MS;
    return 0;
}

static int tear_down(void **state) {
    (void) state;
    log_writer_close(&env.sink);
    close(env.pipe[0]);
    close(env.pipe[1]);
    return fd_remove_tree(AT_FDCWD, env.base);
}

/* TEXT on STREAM, STEP_MS after what was before. */
static void put(unsigned stream, const char *text, int64_t step_ms) {
    env.now += step_ms * MS;
    size_t len = strlen(text);
    for (size_t done = 0; done < len;) {
        size_t n = len - done < 65536 ? len - done : 65536;
        assert_int_equal(write(env.pipe[1], text + done, n), n);
        assert_int_equal(log_writer_move(&env.sink, env.pipe[0], stream, 65536, env.now), n);
        done += n;
    }
}

static struct log_reader *reader(int64_t since, int64_t tail) {
    struct log_reader *r;
    assert_int_equal(log_reader_open(env.dir, since, tail, &r, NULL), 0);
    return r;
}

/* All lines as "STREAM@MS TEXT|", partial ones with a '~'. A rest now and then changes none. */
static void drain(struct log_reader *r, bool flush, struct buf *out) {
    struct log_line l;
    int n;
    for (int i = 0; (n = log_reader_next(r, flush, &l, NULL)) == 1; i++) {
        if (i % 2) assert_true(log_reader_trim(r, &l) >= l.len);
        buf_printf(out, "%u@%lld%s %.*s|", l.stream, (long long) (l.time_unix_ns / MS - 1000),
                   l.partial ? "~" : "", (int) l.len, l.text);
        if (i % 4 != 3) assert_true(log_reader_trim(r, NULL) <= 2 * LOGFILE_LINE_MAX);
    }
    assert_int_equal(n, 0);
}

static void expect(int64_t since, int64_t tail, const char *want) {
    struct log_reader *r = reader(since, tail);
    struct buf out;
    buf_init(&out, 1 << 20);
    drain(r, true, &out);
    assert_string_equal(buf_str(&out), want);
    buf_fini(&out);
    log_reader_free(r);
}

static void test_lines_of_two_streams_keep_time_and_stream(void **state) {
    (void) state;
    open_log(0, 0);
    put(LOG_STDOUT, "one\ntw", 0);
    put(LOG_STDERR, "oops\n", 5);
    put(LOG_STDOUT, "o\nthree", 5);
    expect(0, -1, "1@0 one\n|2@5 oops\n|1@0 two\n|1@10~ three|");
    expect(1000 * MS + 1, -1, "2@5 oops\n|1@10~ three|");
}

static void test_records_of_one_stream_within_a_millisecond_merge(void **state) {
    (void) state;
    open_log(0, 0);
    for (int i = 0; i < 100; i++) put(LOG_STDOUT, "x\n", 0);
    assert_int_equal(env.sink.records, 1);
    put(LOG_STDOUT, "y\n", 2);
    put(LOG_STDERR, "z\n", 0);
    assert_int_equal(env.sink.records, 3);
    expect(0, 2, "1@2 y\n|2@2 z\n|");
}

static void test_tail_counts_over_streams_and_files(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 5);
    char line[64];
    for (int i = 0; i < 400; i++) {
        snprintf(line, sizeof line, "line %d of some length, to fill files\n", i);
        put(i % 3 ? LOG_STDOUT : LOG_STDERR, line, 1);
    }
    assert_true(env.sink.number > 2);
    expect(0, 2,
           "1@399 line 398 of some length, to fill files\n|"
           "2@400 line 399 of some length, to fill files\n|");
    expect(0, 0, "");
    struct log_reader *r = reader(0, 250);
    struct log_line l;
    int n = 0, first = -1, v;
    while (log_reader_next(r, false, &l, NULL) == 1) {
        assert_int_equal(sscanf(l.text, "line %d", &v), 1);
        if (first < 0) first = v;
        assert_int_equal(v, first + n);
        n++;
    }
    assert_int_equal(n, 250);
    assert_int_equal(first, 150);
    log_reader_free(r);
}

static void test_rotation_keeps_the_count_and_whole_lines(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 2);
    char line[1001];
    memset(line, 'a', sizeof line);
    line[999] = '\n';
    line[1000] = 0;
    for (int i = 0; i < 20; i++) put(LOG_STDOUT, line, 1);
    assert_int_equal(env.sink.number, 4);
    char path[128];
    struct stat st;
    for (unsigned n = 1; n <= 4; n++) {
        snprintf(path, sizeof path, "%s/%u.log", env.dir, n);
        assert_int_equal(stat(path, &st), n > 2 ? 0 : -1);
        if (n > 2) assert_int_equal(st.st_size % 1000, 0);
    }
}

static void test_line_over_a_rotation_is_joined(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 9);
    size_t n = SINK_BYTES_MIN + SINK_OVER_MAX + 10;
    char *big = mem_alloc(n + 1);
    memset(big, 'b', n);
    big[n] = 0;
    put(LOG_STDOUT, big, 0); /* too long for its file: rotated in the middle of the line */
    put(LOG_STDOUT, "end\n", 1);
    assert_int_equal(env.sink.number, 2);
    struct log_reader *r = reader(0, -1);
    struct log_line l;
    size_t total = 0;
    bool last_partial = true;
    while (log_reader_next(r, false, &l, NULL) == 1) {
        total += l.len;
        last_partial = l.partial;
        assert_true(l.len <= LOGFILE_LINE_MAX);
    }
    assert_int_equal(total, n + 4);
    assert_false(last_partial);
    log_reader_free(r);
    mem_free(big);
}

static void test_boundary_ends_the_open_line_of_an_earlier_attempt(void **state) {
    (void) state;
    open_log(0, 0);
    put(LOG_STDOUT, "cut of", 0);
    log_writer_close(&env.sink);
    open_log(0, 0);
    assert_int_equal(log_writer_boundary(&env.sink, env.now), 0);
    put(LOG_STDOUT, "new\n", 1);
    expect(0, -1, "1@0 cut of|1@1 new\n|");
}

static void test_writer_goes_on_after_a_kill_at_any_write(void **state) {
    (void) state;
    open_log(0, 0);
    put(LOG_STDOUT, "a\n", 0);
    /* killed between record and bytes: the record covers nothing and is written over */
    struct log_record stray = log_record_make(env.now, env.sink.size, LOG_STDERR);
    assert_int_equal(pwrite(env.sink.index, &stray, sizeof stray, sizeof stray), sizeof stray);
    log_writer_close(&env.sink);
    open_log(0, 0);
    put(LOG_STDOUT, "b\n", 1);
    /* a torn record */
    assert_int_equal(pwrite(env.sink.index, "xyz", 3, (off_t) (env.sink.records * 16)), 3);
    log_writer_close(&env.sink);
    open_log(0, 0);
    put(LOG_STDERR, "c\n", 1);
    expect(0, -1, "1@0 a\n|1@1 b\n|2@2 c\n|");
}

static void test_follow_gives_what_came(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 3);
    struct log_reader *r = reader(0, -1);
    struct buf out;
    buf_init(&out, 1 << 20);
    drain(r, false, &out);
    put(LOG_STDOUT, "first\n", 0);
    drain(r, false, &out);
    put(LOG_STDOUT, "half", 1);
    drain(r, false, &out);
    put(LOG_STDOUT, " whole\n", 1);
    char line[1001];
    memset(line, 'a', sizeof line);
    line[999] = '\n';
    line[1000] = 0;
    for (int i = 0; i < 8; i++) { /* over a rotation */
        put(LOG_STDERR, line, 1);
        struct log_line l;
        if (i == 0) drain(r, false, &out);
        if (i > 0) assert_int_equal(log_reader_next(r, false, &l, NULL), 1);
    }
    put(LOG_STDOUT, "last\n", 1);
    assert_non_null(strstr(buf_str(&out), "1@0 first\n|1@1 half whole\n|"));
    buf_reset(&out);
    drain(r, false, &out);
    assert_non_null(strstr(buf_str(&out), "last\n|"));
    buf_fini(&out);
    log_reader_free(r);
}

/* A writer that writes a line for each that is read, over rotations. */
static void test_reader_that_stops_here_ends_though_the_log_grows(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 3);
    put(LOG_STDOUT, "first\nsecond\nha", 0);
    struct log_reader *r = reader(0, -1);
    log_reader_stop_here(r);
    char line[1001];
    memset(line, 'a', sizeof line);
    line[999] = '\n';
    line[1000] = 0;
    struct log_line l;
    int n = 0;
    while (n < 100 && log_reader_next(r, true, &l, NULL) == 1) {
        n++;
        for (int i = 0; i < 5; i++) put(LOG_STDOUT, line, 1);
    }
    assert_int_equal(n, 3);
    assert_int_equal(l.len, 1002); /* the line that was open ends as it did end */
    assert_int_equal(log_reader_next(r, true, &l, NULL), 0);
    log_reader_free(r);
}

static void test_tail_of_a_log_that_grows_is_no_longer_than_asked_for(void **state) {
    (void) state;
    open_log(0, 0);
    put(LOG_STDOUT, "a\nb\nc\n", 0);
    struct log_reader *r = reader(0, 2);
    put(LOG_STDOUT, "d\ne\n", 1);
    log_reader_stop_here(r);
    struct buf out;
    buf_init(&out, 1 << 16);
    drain(r, true, &out);
    assert_string_equal(buf_str(&out), "1@0 b\n|1@0 c\n|");
    buf_fini(&out);
    log_reader_free(r);
}

/* "STREAM@MS BEGIN LENGTH|" of each whole line, whatever parts it comes in. */
static void expect_whole(int64_t since, int64_t tail, const char *want) {
    struct log_reader *r = reader(since, tail);
    struct log_line l;
    struct buf out;
    size_t len[2] = {0};
    buf_init(&out, 1 << 16);
    while (log_reader_next(r, true, &l, NULL) == 1) {
        unsigned i = l.stream - 1;
        if (len[i] == 0)
            buf_printf(&out, "%u@%lld %.2s ", l.stream, (long long) (l.time_unix_ns / MS - 1000),
                       l.text);
        len[i] += l.len;
        if (!l.partial) buf_printf(&out, "%zu|", len[i]);
        if (!l.partial) len[i] = 0;
    }
    assert_string_equal(buf_str(&out), want);
    buf_fini(&out);
    log_reader_free(r);
}

static void test_tail_counts_long_lines_once(void **state) {
    (void) state;
    enum { LONG = 5 * LOGFILE_LINE_MAX / 2 };
    auto_free char *line = mem_alloc(LONG + 1);
    memset(line, 'x', LONG);
    memcpy(line + LONG - 1, "\n", 2);
    open_log(SINK_BYTES_MIN, 9);
    for (int i = 0; i < 3; i++) {
        line[0] = (char) ('a' + i);
        put(LOG_STDOUT, line, 10);
    }
    put(LOG_STDERR, "e\n", 10);
    expect_whole(0, 1, "2@40 e\n 2|");
    expect_whole(0, 2, "1@30 cx 163840|2@40 e\n 2|");
    expect_whole(0, 3, "1@20 bx 163840|1@30 cx 163840|2@40 e\n 2|");
    expect_whole(1021 * MS, -1, "1@30 cx 163840|2@40 e\n 2|"); /* nor does a time cut one */
}

/* However much the other stream said meanwhile. */
static void test_tail_begins_with_whole_lines(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 99);
    put(LOG_STDOUT, "before\nwork", 0);
    for (int i = 0; i < 3000; i++) put(LOG_STDERR, "noise on the way\n", 2);
    assert_true(env.sink.number > 2);
    put(LOG_STDOUT, "ing ... done\n", 2);
    expect(0, 1, "1@0 working ... done\n|");
    expect(0, 2, "2@6000 noise on the way\n|1@0 working ... done\n|");
    put(LOG_STDOUT, "after\n", 2);
    expect(0, 1, "1@6004 after\n|");
}

static size_t lines_of_tail(int64_t tail) {
    struct log_reader *r = reader(0, tail);
    struct log_line l;
    size_t n = 0;
    log_reader_stop_here(r);
    while (log_reader_next(r, true, &l, NULL) == 1) n++;
    log_reader_free(r);
    return n;
}

/* While somebody writes TEXT without a pause: the fewest and the most lines of a tail of three. */
static void read_tails_of(const char *text, size_t *ret_least, size_t *ret_most) {
    put(LOG_STDOUT, text, 0);
    pid_t writer = fork();
    if (writer == 0) prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (writer == 0) put(LOG_STDOUT, text, 1); /* NOLINT(bugprone-infinite-loop) */
    *ret_least = SIZE_MAX;
    *ret_most = 0;
    for (int i = 0; i < 500; i++) {
        size_t n = lines_of_tail(3);
        if (n < *ret_least) *ret_least = n;
        if (n > *ret_most) *ret_most = n;
    }
    kill(writer, SIGKILL);
    waitpid(writer, NULL, 0);
}

static void test_tail_of_an_endless_writer_is_as_long_as_asked_for(void **state) {
    (void) state;
    size_t least, most;
    open_log(0, 0);
    read_tails_of("more\nmore\nmore\n", &least, &most);
    assert_int_equal(least, 3);
    assert_int_equal(most, 3);
}

/* Files come and go fast enough that now and then what was counted is gone before it is read. */
static void test_tail_is_whole_though_its_files_are_rotated_away(void **state) {
    (void) state;
    static char text[SINK_BYTES_MIN + 1];
    for (size_t i = 0; i < sizeof text - 1; i++) text[i] = i % 16 == 15 ? '\n' : 'x';
    size_t least, most;
    open_log(SINK_BYTES_MIN * 16, 32);
    read_tails_of(text, &least, &most);
    assert_int_equal(least, 3);
    assert_int_equal(most, 3);
}

static void test_reader_of_a_lying_index_only_gives_wrong_lines(void **state) {
    (void) state;
    open_log(0, 0);
    put(LOG_STDOUT, "some\nbytes\n", 0);
    uint64_t words[] = {7, UINT64_MAX, 1, 0, 9, 40 << 2 | 1, 9, 2, 0, 0, 3, 3, 4, 8 << 2 | 3};
    assert_int_equal(pwrite(env.sink.index, words, sizeof words, 0), sizeof words);
    struct log_reader *r = reader(0, 5);
    struct buf out;
    buf_init(&out, 1 << 16);
    drain(r, true, &out);
    buf_fini(&out);
    log_reader_free(r);
}

static void test_full_disk_keeps_the_bytes_in_the_pipe(void **state) {
    (void) state;
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        skip();
    assert_int_equal(mkdir(env.dir, 0700), 0);
    assert_int_equal(mount("orlop-test", env.dir, "tmpfs", 0, "size=64k"), 0);
    open_log(0, 0);
    char path[128], line[1001];
    memset(line, 'a', sizeof line);
    line[999] = '\n';
    line[1000] = 0;
    snprintf(path, sizeof path, "%s/ballast", env.dir);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    put(LOG_STDOUT, "before\n", 1);
    assert_int_equal(posix_fallocate(fd, 0, 48 * 1024), 0);
    int64_t sent = 0, moved = 0, n = 0;
    while (n >= 0 && sent < 40) {
        assert_int_equal(write(env.pipe[1], line, 1000), 1000);
        sent++;
        n = log_writer_move(&env.sink, env.pipe[0], LOG_STDOUT, 65536, env.now += MS);
        if (n > 0) moved += n;
    }
    assert_int_equal(n, -ENOSPC);
    assert_int_equal(ftruncate(fd, 0), 0);
    close(fd);
    while ((n = log_writer_move(&env.sink, env.pipe[0], LOG_STDOUT, 65536, env.now += MS)) > 0)
        moved += n;
    assert_int_equal(moved, sent * 1000);
    struct log_reader *r = reader(0, -1);
    struct log_line l;
    int64_t lines = 0;
    while (log_reader_next(r, false, &l, NULL) == 1) lines += l.len == 1000;
    assert_int_equal(lines, sent);
    log_reader_free(r);
    log_writer_close(&env.sink);
    assert_int_equal(umount2(env.dir, MNT_DETACH), 0);
}

/* Lines of both streams that are open for long, over rotations; a reader is replaced after each. */
static void test_reader_goes_on_where_another_one_was(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 100);
    char text[80];
    for (int i = 0; i < 1000; i++) {
        snprintf(text, sizeof text, "%s%d of two streams%s", i % 7 ? "" : "begins ", i,
                 i % 7 ? "\n" : ", ");
        put(i % 5 ? LOG_STDOUT : LOG_STDERR, text, 1);
        if (i == 250) assert_int_equal(log_writer_boundary(&env.sink, env.now), 0);
    }
    struct buf want, got;
    buf_init(&want, 1 << 20);
    buf_init(&got, 1 << 20);
    struct log_reader *r = reader(0, -1);
    drain(r, false, &want);
    log_reader_free(r);
    struct log_place place = {0};
    struct log_line l;
    for (int n = 1; n == 1; log_reader_free(r)) {
        r = reader(0, -1);
        assert_int_equal(log_reader_go_to(r, &place, NULL), 0);
        n = log_reader_next(r, false, &l, NULL);
        if (n == 1)
            buf_printf(&got, "%u@%lld %.*s|", l.stream, (long long) (l.time_unix_ns / MS - 1000),
                       (int) l.len, l.text);
        log_reader_place(r, &place);
        assert_false(log_reader_missed(r));
    }
    assert_true(env.sink.number > 3);
    assert_string_equal(buf_str(&got), buf_str(&want));
    buf_fini(&want);
    buf_fini(&got);
}

static void expect_from(const struct log_place *p, bool missed, const char *want) {
    struct log_reader *r = reader(0, -1);
    struct buf out;
    buf_init(&out, 1 << 20);
    assert_int_equal(log_reader_go_to(r, p, NULL), 0);
    drain(r, true, &out);
    assert_string_equal(buf_str(&out), want);
    assert_int_equal(log_reader_missed(r), missed);
    assert_false(log_reader_missed(r));
    buf_fini(&out);
    log_reader_free(r);
}

static void test_place_that_is_not_there_any_more(void **state) {
    (void) state;
    open_log(SINK_BYTES_MIN, 2);
    char line[SINK_BYTES_MIN + 1];
    memset(line, 'a', sizeof line);
    line[sizeof line - 2] = '\n';
    line[sizeof line - 1] = 0;
    put(LOG_STDOUT, "first\n", 0);
    struct log_place p = {{{1, 6}, {1, 6}}};
    expect_from(&p, false, "");
    for (int i = 0; i < 3; i++) put(LOG_STDOUT, line, 1);
    put(LOG_STDOUT, "last\n", 1);
    assert_int_equal(env.sink.number, 4);
    struct log_reader *r = reader(0, -1);
    struct log_line l;
    assert_int_equal(log_reader_go_to(r, &p, NULL), 0);
    assert_int_equal(log_reader_next(r, false, &l, NULL), 1);
    assert_true(log_reader_missed(r));
    log_reader_free(r);
    /* What a power cut took: the end of a file, a whole file. */
    expect_from(&(struct log_place){{{4, 500}, {4, 500}}}, false, "");
    put(LOG_STDOUT, "after\n", 1);
    expect_from(&(struct log_place){{{4, 5}, {4, 500}}}, false, "1@5 after\n|");
    r = reader(0, -1);
    assert_int_equal(log_reader_go_to(r, &(struct log_place){{{9, 1}, {4, 5}}}, NULL), 0);
    int n = 0;
    while (log_reader_next(r, false, &l, NULL) == 1) n++;
    assert_int_equal(n, 3);
    log_reader_free(r);
}

static void test_driver_none_swallows_bytes(void **state) {
    (void) state;
    assert_int_equal(log_writer_open(&env.sink, NULL, 0, 0, NULL), 0);
    assert_int_equal(write(env.pipe[1], "gone\n", 5), 5);
    assert_int_equal(log_writer_move(&env.sink, env.pipe[0], LOG_STDOUT, 100, env.now), 5);
    struct log_reader *r;
    assert_int_equal(log_reader_open(env.dir, 0, -1, &r, NULL), -2 /* ENOENT */);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        T(test_lines_of_two_streams_keep_time_and_stream),
        T(test_records_of_one_stream_within_a_millisecond_merge),
        T(test_tail_counts_over_streams_and_files),
        T(test_rotation_keeps_the_count_and_whole_lines),
        T(test_line_over_a_rotation_is_joined),
        T(test_boundary_ends_the_open_line_of_an_earlier_attempt),
        T(test_writer_goes_on_after_a_kill_at_any_write),
        T(test_follow_gives_what_came),
        T(test_reader_that_stops_here_ends_though_the_log_grows),
        T(test_tail_of_a_log_that_grows_is_no_longer_than_asked_for),
        T(test_tail_counts_long_lines_once),
        T(test_tail_begins_with_whole_lines),
        T(test_tail_of_an_endless_writer_is_as_long_as_asked_for),
        T(test_tail_is_whole_though_its_files_are_rotated_away),
        T(test_reader_of_a_lying_index_only_gives_wrong_lines),
        T(test_reader_goes_on_where_another_one_was),
        T(test_place_that_is_not_there_any_more),
        T(test_full_disk_keeps_the_bytes_in_the_pipe),
        T(test_driver_none_swallows_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
