// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/base64.h"

static void test_hex(void **) {
    static const char *const invalid[] = {"", "0", "00f", "00fg", "0x12", " 012", "-012"};
    char text[7];
    uint8_t bytes[2];
    assert_string_equal(hex_encode("\x00\x9f\xa0", 3, text), "009fa0");
    assert_string_equal(hex_encode("", 0, text), "");
    assert_int_equal(hex_decode("9fA0-", 2, bytes), 0);
    assert_memory_equal(bytes, "\x9f\xa0", 2);
    for (size_t i = 0; i < array_len(invalid); i++)
        assert_int_equal(hex_decode(invalid[i], 2, bytes), -EINVAL);
}

static void test_base64_encode(void **) {
    char text[BASE64_SIZE(4)];
    auto_free char *login = base64_of_text("a:b");
    assert_string_equal(login, "YTpi");
    assert_string_equal(base64_encode("", 0, 0, text), "");
    assert_string_equal(base64_encode("\xfb\xff\xbf\xff", 4, 0, text), "+/+//w==");
    assert_string_equal(base64_encode("\xfb\xff\xbf\xff", 4, BASE64_JOSE, text), "-_-__w");
}

static void test_base64_round_trip_needs_no_spare_byte(void **) {
    uint8_t data[200], decoded[sizeof data];
    for (size_t i = 0; i < sizeof data; i++) data[i] = (uint8_t) (i * 37);
    for (unsigned flags = 0; flags <= BASE64_JOSE; flags++)
        for (size_t n = 1; n <= sizeof data; n++) {
            struct buf text;
            buf_init(&text, 2 * sizeof data);
            base64_append(&text, data, n, flags);
            assert_int_equal(base64_decode(text.data, text.len, flags, decoded, n), n);
            assert_memory_equal(decoded, data, n);
            assert_int_equal(base64_decode(text.data, text.len, flags, decoded, n - 1), -EFBIG);
            buf_fini(&text);
        }
}

static void test_base64_decode_is_strict(void **) {
    static const struct {
        const char *text;
        unsigned flags;
        ssize_t result;
    } cases[] = {
        {"", 0, 0},
        {"YQ==", BASE64_UNPADDED, 1},
        {"+/-_", BASE64_URL, 3},
        {" Y\r\nQ=\t=\n", BASE64_WRAPPED, 1},
        {"YQ", 0, -EINVAL},
        {"YQ=", BASE64_UNPADDED, -EINVAL},
        {"YWJjY", BASE64_UNPADDED, -EINVAL},
        {"Y===", 0, -EINVAL},
        {"====", 0, -EINVAL},
        {"YQ==YQ==", 0, -EINVAL},
        {"Y=Q=", 0, -EINVAL},
        {"YWJj====", 0, -EINVAL},
        {"YWJj\n", 0, -EINVAL},
        {"    YWJj", 0, -EINVAL},
        {"YWJj----", 0, -EINVAL},
        {"YWJ_", 0, -EINVAL},
        {"YW*j", BASE64_WRAPPED, -EINVAL},
        {"YWJ\xc1", 0, -EINVAL},
    };
    char data[8];
    for (size_t i = 0; i < array_len(cases); i++) {
        const ssize_t r =
            base64_decode(cases[i].text, strlen(cases[i].text), cases[i].flags, data, sizeof data);
        if (r != cases[i].result) fail_msg("'%s': %zd", cases[i].text, r);
    }
    assert_int_equal(base64_decode("YW\0j", 4, BASE64_WRAPPED, data, sizeof data), -EINVAL);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hex),
        cmocka_unit_test(test_base64_encode),
        cmocka_unit_test(test_base64_round_trip_needs_no_spare_byte),
        cmocka_unit_test(test_base64_decode_is_strict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
