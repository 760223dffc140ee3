// SPDX-License-Identifier: Apache-2.0
/* Lines that are read plus lines that are dropped equal the lines written, or the count is marked as incomplete. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/logs/counted_reader.h"
#include "runtime/keeper/log_writer.h"

enum {
    FILES = 3,
    FILE_LINES = 150
}; /* a file holds at least 100 lines and fewer than FILE_LINES */

static struct {
    char dir[64];
    int pipe[2];
    struct sink sink;
    struct counted_reader *reader;
    struct log_drops drops;
    uint64_t written, read;
    struct err err;
} t;

static int set_up(void **) {
    memset(&t, 0, sizeof t);
    snprintf(t.dir, sizeof t.dir, "/tmp/orlop-counted-XXXXXX");
    assert_non_null(mkdtemp(t.dir));
    assert_int_equal(pipe2(t.pipe, O_CLOEXEC | O_NONBLOCK), 0);
    return log_writer_open(&t.sink, t.dir, SINK_BYTES_MIN, FILES, &t.err);
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *) {
    return remove(path);
}

static int tear_down(void **) {
    counted_reader_free(t.reader);
    log_writer_close(&t.sink);
    close(t.pipe[0]);
    close(t.pipe[1]);
    return nftw(t.dir, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

/* The timestamp of each line is its number. */
static void write_lines(unsigned n) {
    static const char line[] = "a line of thirty-two characters\n";
    for (; n; n--) {
        t.written++;
        assert_int_equal(write(t.pipe[1], line, strlen(line)), strlen(line));
        const unsigned stream = t.written % 50 ? LOG_STDOUT : LOG_STDERR;
        assert_int_equal(log_writer_move(&t.sink, t.pipe[0], stream, 65536, (int64_t) t.written),
                         strlen(line));
    }
}

static void open_reader(int64_t since) {
    assert_int_equal(
        counted_reader_open(t.dir, &(struct log_place){0}, since, &t.drops, &t.reader, &t.err), 0);
}

static void read_lines(uint64_t max) {
    struct log_line line;
    uint64_t steps = UINT64_MAX;
    for (int r; max && (r = counted_reader_next(t.reader, false, &steps, &line, &t.err)) != 0;) {
        if (r == -EAGAIN) continue;
        assert_int_equal(r, 1);
        assert_memory_equal(line.text, "a line", 6);
        t.read++;
        max--;
    }
}

static void count_ahead(void) {
    while (counted_reader_count_ahead(t.reader)) continue;
    counted_reader_trim(t.reader);
}

static void test_drops_are_counted_exactly_at_any_reading_speed(void **) {
    unsigned seed = 1;
    open_reader(0);
    for (int i = 0; i < 400; i++) {
        write_lines((unsigned) rand_r(&seed) % 100);
        if (rand_r(&seed) % 8 == 0) read_lines((unsigned) rand_r(&seed) % 600);
        count_ahead();
    }
    read_lines(UINT64_MAX);
    assert_true(t.drops.lines > 0);
    assert_false(t.drops.more);
    assert_int_equal(t.read + t.drops.lines, t.written);
}

/* A buffered writer never ends a write at a newline, so every log file starts within a line. */
static void test_a_line_that_lost_its_start_is_dropped(void **) {
    static char block[4096];
    memset(block, '.', sizeof block);
    memcpy(block + 100, "\na line", 7);
    assert_int_equal(write(t.pipe[1], "a line", 6), 6);
    open_reader(0);
    for (; t.written < 600; t.written++) {
        assert_int_equal(write(t.pipe[1], block, sizeof block), sizeof block);
        while (log_writer_move(&t.sink, t.pipe[0], LOG_STDOUT, 65536, 1) > 0) continue;
        if (t.written == 1) read_lines(1);
        count_ahead();
    }
    read_lines(UINT64_MAX);
    assert_true(t.drops.lines > 0);
    assert_int_equal(t.read + t.drops.lines, t.written);
}

static void test_drops_show_before_the_reader_resumes(void **) {
    open_reader(0);
    for (int i = 0; i < 20; i++) {
        write_lines(100);
        count_ahead();
    }
    assert_in_range(t.drops.lines, t.written - FILES * FILE_LINES, t.written);
}

static void test_files_that_the_counter_missed_are_flagged(void **) {
    open_reader(0);
    write_lines(10);
    count_ahead();
    write_lines(2 * FILES * FILE_LINES);
    count_ahead();
    assert_true(t.drops.more);
    read_lines(UINT64_MAX);
    assert_true(t.read + t.drops.lines < t.written);
}

static void test_files_deleted_before_the_open_are_flagged(void **) {
    write_lines(2 * FILES * FILE_LINES);
    open_reader(0);
    read_lines(UINT64_MAX);
    assert_true(t.drops.more);
}

static void test_files_deleted_before_the_start_time_are_no_loss(void **) {
    write_lines(2 * FILES * FILE_LINES);
    open_reader((int64_t) t.written + 1);
    write_lines(10);
    count_ahead();
    read_lines(UINT64_MAX);
    assert_int_equal(t.read, 10);
    assert_int_equal(t.drops.lines, 0);
    assert_false(t.drops.more);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_drops_are_counted_exactly_at_any_reading_speed),
        TEST(test_a_line_that_lost_its_start_is_dropped),
        TEST(test_drops_show_before_the_reader_resumes),
        TEST(test_files_that_the_counter_missed_are_flagged),
        TEST(test_files_deleted_before_the_open_are_flagged),
        TEST(test_files_deleted_before_the_start_time_are_no_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
