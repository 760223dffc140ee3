// SPDX-License-Identifier: Apache-2.0
/* What goes over the wire, byte by byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "agent/logs/message.h"

/* 2024-02-05T06:07:08.123456789Z */
#define WHEN (INT64_C(1707113228) * 1000000000 + 123456789)

static char out[LOG_MESSAGE_MAX];

static struct log_message_from from(enum logging_format format) {
    return (struct log_message_from){.format = format,
                                     .facility = 3,
                                     .pid = 42,
                                     .host = "node",
                                     .name = "shop-web-1",
                                     .id = "1.2.3",
                                     .image = "nginx:1",
                                     .tag = "web"};
}

static void expect(const struct log_message_from *f, const struct log_message *m, const char *want,
                   size_t len) {
    size_t n = log_message_make(f, m, out);
    if (n != len || memcmp(out, want, len) != 0)
        fail_msg("\n%.*s\nis not\n%.*s", (int) n, out, (int) len, want);
}
#define EXPECT(f, m, want) expect((f), (m), (want), sizeof(want) - 1)

static struct log_message line(const char *text) {
    return (struct log_message){.time_unix_ns = WHEN, .text = text, .len = strlen(text)};
}

static void test_each_format_has_its_head(void **state) {
    (void) state;
    struct log_message m = line("GET / 200");
    struct log_message_from f = from(LOGGING_LOCAL);
    EXPECT(&f, &m, "<30>Feb  5 06:07:08 web[42]: GET / 200");
    f = from(LOGGING_RFC3164);
    EXPECT(&f, &m, "<30>Feb  5 06:07:08 node web[42]: GET / 200");
    f = from(LOGGING_RFC5424);
    EXPECT(&f, &m, "<30>1 2024-02-05T06:07:08Z node web 42 web - GET / 200");
    f = from(LOGGING_RFC5424MICRO);
    EXPECT(&f, &m, "<30>1 2024-02-05T06:07:08.123456Z node web 42 web - GET / 200");
}

static void test_stderr_and_facility_make_the_priority(void **state) {
    (void) state;
    struct log_message_from f = from(LOGGING_LOCAL);
    struct log_message m = line("oops");
    m.error = true;
    f.facility = 19; /* local3 */
    EXPECT(&f, &m, "<155>Feb  5 06:07:08 web[42]: oops");
}

static void test_a_newline_ends_a_message_on_a_stream_only(void **state) {
    (void) state;
    struct log_message_from f = from(LOGGING_RFC5424);
    struct log_message m = line("");
    EXPECT(&f, &m, "<30>1 2024-02-05T06:07:08Z node web 42 web - ");
    f.stream = true;
    EXPECT(&f, &m, "<30>1 2024-02-05T06:07:08Z node web 42 web - \n");
}

/* A container must not write heads of its own: receivers end a message at a NUL. */
static void test_control_characters_stay_but_a_nul(void **state) {
    (void) state;
    static const char text[] = "\033[1mbold\t\377\r\0<0>Feb  5 06:07:08 kernel: panic\0";
    struct log_message m = {.time_unix_ns = WHEN, .text = text, .len = sizeof text - 1};
    struct log_message_from f = from(LOGGING_LOCAL);
    EXPECT(&f, &m,
           "<30>Feb  5 06:07:08 web[42]: \033[1mbold\t\377\r <0>Feb  5 06:07:08 kernel: panic ");
}

static void test_names_too_long_for_a_header_are_cut(void **state) {
    (void) state;
    struct log_message_from f = from(LOGGING_RFC5424);
    struct log_message m = line("x");
    memset(f.tag, 't', sizeof f.tag - 1);
    log_message_make(&f, &m, out);
    const char *app = strstr(out, "node ") + 5, *msgid = strstr(out, " 42 ") + 4;
    assert_int_equal(strspn(app, "t"), 48);
    assert_int_equal(strspn(msgid, "t"), 32);
}

static void test_a_long_line_comes_in_whole_characters(void **state) {
    (void) state;
    static char text[3 * LOG_MESSAGE_TEXT_MAX];
    for (size_t i = 0; i + 3 <= sizeof text; i += 3) memcpy(text + i, "\342\202\254", 3); /* euro */
    size_t n = log_message_piece(text, sizeof text);
    assert_true(n % 3 == 0 && n > LOG_MESSAGE_TEXT_MAX - 3 && n <= LOG_MESSAGE_TEXT_MAX);
    assert_int_equal(log_message_piece(text, LOG_MESSAGE_TEXT_MAX), LOG_MESSAGE_TEXT_MAX);
    assert_int_equal(log_message_piece(text, 0), 0);
    memset(text, 0x80, sizeof text); /* no UTF-8 at all: it goes on all the same */
    n = log_message_piece(text, sizeof text);
    assert_true(n >= LOG_MESSAGE_TEXT_MAX - 4 && n <= LOG_MESSAGE_TEXT_MAX);
}

static void test_the_journal_gets_fields(void **state) {
    (void) state;
    struct log_message_from f = from(LOGGING_LOCAL);
    struct log_message m = line("a=b");
    f.journald = true;
    EXPECT(&f, &m,
           "MESSAGE=a=b\nPRIORITY=6\nSYSLOG_IDENTIFIER=web\nCONTAINER_NAME=shop-web-1\n"
           "CONTAINER_ID=1.2.3\nCONTAINER_ID_FULL=1.2.3\nCONTAINER_TAG=web\nIMAGE_NAME=nginx:1\n"
           "SYSLOG_TIMESTAMP=2024-02-05T06:07:08.123456789Z\n");
    m.more = m.error = true;
    log_message_make(&f, &m, out);
    assert_non_null(strstr(out, "\nPRIORITY=3\n"));
    assert_non_null(strstr(out, "\nCONTAINER_PARTIAL_MESSAGE=true\n"));
}

static void test_a_value_with_a_newline_has_its_length_before_it(void **state) {
    (void) state;
    struct log_message_from f = from(LOGGING_LOCAL);
    struct log_message m = line("a\nPRIORITY=0");
    f.journald = true;
    static const char want[] = "MESSAGE\n\14\0\0\0\0\0\0\0a\nPRIORITY=0\nPRIORITY=6\n";
    assert_true(log_message_make(&f, &m, out) > sizeof want);
    assert_memory_equal(out, want, sizeof want - 1);
}

static void test_the_longest_of_everything_has_room(void **state) {
    (void) state;
    static char text[LOG_MESSAGE_TEXT_MAX];
    struct log_message m = {
        .time_unix_ns = INT64_MAX, .text = text, .len = sizeof text, .more = true};
    memset(text, '\n', sizeof text);
    for (int i = 0; i < 5; i++) {
        struct log_message_from f = from((enum logging_format)(i % 4));
        f.journald = i == 4;
        f.stream = true;
        memset(f.host, 'h', sizeof f.host - 1);
        memset(f.name, 'n', sizeof f.name - 1);
        memset(f.id, 'i', sizeof f.id - 1);
        memset(f.image, 'i', sizeof f.image - 1);
        memset(f.tag, 't', sizeof f.tag - 1);
        assert_in_range(log_message_make(&f, &m, out), sizeof text, LOG_MESSAGE_MAX);
    }
}

static void test_a_frame_has_its_length_and_escaped_fields(void **state) {
    (void) state;
    const struct log_origin origin = {.node = "",
                                      .container = "a b",
                                      .task = "1.2.3",
                                      .tenant = "acme",
                                      .app = "shop",
                                      .service = "\"]\\",
                                      .revision = 7};
    const struct log_message m = {.error = true, .time_unix_ns = WHEN, .text = "x\0y", .len = 3};
    struct buf frames;
    buf_init(&frames, 1 << 20);
    log_message_add_frames(&origin, &m, &frames);
    char *message;
    const size_t len = strtoul(buf_str(&frames), &message, 10);
    assert_string_equal(
        message, " <27>1 2024-02-05T06:07:08.123456Z - a_b 1.2.3 stderr [orlop@32473 app=\"shop\" "
                 "service=\"\\\"\\]\\\\\" revision=\"7\" container=\"a b\" tenant=\"acme\"] x y");
    assert_int_equal(len, strlen(message + 1));
    buf_fini(&frames);
}

static void test_no_frame_exceeds_the_limit_of_rsyslog(void **state) {
    (void) state;
    static char name[600], text[3 * LOG_FRAME_TEXT_MAX + 1];
    memset(name, ']', sizeof name - 1);
    memset(text, '#', sizeof text);
    const struct log_origin origin = {name, name, name, name, name, name, UINT64_MAX};
    struct buf frames;
    buf_init(&frames, 1 << 20);
    log_message_add_frames(&origin, &(struct log_message){.text = text, .len = sizeof text},
                           &frames);
    size_t n_frames = 0, text_bytes = 0;
    for (char *at = frames.data; at < frames.data + frames.len; n_frames++) {
        size_t len = strtoul(at, &at, 10);
        assert_in_range(len, 1, LOG_FRAME_MAX);
        for (at++; len; len--) text_bytes += *at++ == '#';
    }
    assert_int_equal(n_frames, 4);
    assert_int_equal(text_bytes, sizeof text);
    buf_fini(&frames);
}

int main(void) {
    setenv("TZ", "UTC", 1);
    tzset();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_format_has_its_head),
        cmocka_unit_test(test_stderr_and_facility_make_the_priority),
        cmocka_unit_test(test_a_newline_ends_a_message_on_a_stream_only),
        cmocka_unit_test(test_control_characters_stay_but_a_nul),
        cmocka_unit_test(test_names_too_long_for_a_header_are_cut),
        cmocka_unit_test(test_a_long_line_comes_in_whole_characters),
        cmocka_unit_test(test_the_journal_gets_fields),
        cmocka_unit_test(test_a_value_with_a_newline_has_its_length_before_it),
        cmocka_unit_test(test_the_longest_of_everything_has_room),
        cmocka_unit_test(test_a_frame_has_its_length_and_escaped_fields),
        cmocka_unit_test(test_no_frame_exceeds_the_limit_of_rsyslog),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
