// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/logging.h"

static void test_addresses(void **state) {
    (void) state;
    static const struct {
        const char *text;
        struct logging_address want;
    } cases[] = {
        {"", {LOGGING_UNIX, "/dev/log", ""}},
        {"unix:///run/a", {LOGGING_UNIX, "/run/a", ""}},
        {"unixgram:///run/a", {LOGGING_UNIX, "/run/a", ""}},
        {"udp://logs", {LOGGING_UDP, "logs", "514"}},
        {"udp://10.0.0.1:5514", {LOGGING_UDP, "10.0.0.1", "5514"}},
        {"tcp://logs.example.org:65535", {LOGGING_TCP, "logs.example.org", "65535"}},
        {"tcp://[::1]", {LOGGING_TCP, "::1", "514"}},
        {"tcp://[fe80::1]:601", {LOGGING_TCP, "fe80::1", "601"}},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct logging_address a;
        assert_int_equal(logging_address(cases[i].text, &a, NULL), 0);
        assert_int_equal(a.transport, cases[i].want.transport);
        assert_string_equal(a.host, cases[i].want.host);
        assert_string_equal(a.port, cases[i].want.port);
    }
    static const char *const wrong[] = {"logs:514",        "tcp:logs",     "tcp://",
                                        "tcp://:514",      "tcp://logs:",  "tcp://a:0",
                                        "tcp://a:65536",   "tcp://a:1/x",  "tcp://[::1",
                                        "tcp://[::1]x",    "unix://a",     "tcp+tls://a:6514",
                                        "http://logs:514", "tcp://a b:51", "tcp://::1"};
    for (size_t i = 0; i < array_len(wrong); i++) {
        struct err err = {0};
        if (logging_is_address(wrong[i], &err) != -EINVAL || !*err.text)
            fail_msg("%s is taken", wrong[i]);
    }
}

static void test_a_path_too_long_for_a_socket(void **state) {
    (void) state;
    char text[200] = "unix:///";
    memset(text + 8, 'x', 106);
    assert_int_equal(logging_is_address(text, NULL), 0);
    text[8 + 106] = 'x';
    assert_int_equal(logging_is_address(text, NULL), -EINVAL);
}

static void test_facilities(void **state) {
    (void) state;
    assert_int_equal(logging_facility("", NULL), 3);
    assert_int_equal(logging_facility("kern", NULL), 0);
    assert_int_equal(logging_facility("authpriv", NULL), 10);
    assert_int_equal(logging_facility("local7", NULL), 23);
    assert_int_equal(logging_facility("15", NULL), 15);
    assert_int_equal(logging_facility("24", NULL), -EINVAL);
    assert_int_equal(logging_facility("Daemon", NULL), -EINVAL);
}

static void test_tags(void **state) {
    (void) state;
    const struct logging_names names = {"shop-web-1", "1.2.3", "nginx:1"};
    static const struct {
        const char *text, *want;
    } cases[] = {
        {"", "shop-web-1"},
        {"web", "web"},
        {"{{.Name}}/{{ .ID }}", "shop-web-1/1.2.3"},
        {"a{{.FullID}}b{{.ImageName}}", "a1.2.3bnginx:1"},
        {"{x}", "{x}"},
    };
    char tag[32];
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(logging_tag(cases[i].text, &names, tag, sizeof tag, NULL), 0);
        assert_string_equal(tag, cases[i].want);
    }
    assert_int_equal(
        logging_tag("{{.Name}}{{.Name}}{{.Name}}{{.Name}}", &names, tag, sizeof tag, NULL), 0);
    assert_string_equal(tag, "shop-web-1shop-web-1shop-web-1s");
    static const char *const wrong[] = {"{{.Nam}}", "{{.Names}}", "{{",
                                        "{{.Name}", "a b",        "a\tb",
                                        "\303\244", "{{}}",       "{{index .Labels \"x\"}}"};
    for (size_t i = 0; i < array_len(wrong); i++)
        if (logging_is_tag(wrong[i], NULL) != -EINVAL) fail_msg("%s is taken", wrong[i]);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses),
        cmocka_unit_test(test_a_path_too_long_for_a_socket),
        cmocka_unit_test(test_facilities),
        cmocka_unit_test(test_tags),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
