// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/text.h"

#define BYTES(literal) literal, sizeof(literal) - 1
#define REPLACEMENT "\xef\xbf\xbd"

/* WANT is the text, or after a failure the start of the message. */
static void expect_decoded(const char *data, size_t n, enum text_mode mode, int code,
                           const char *want) {
    struct err err = {0};
    auto_free char *text = mem_dup(data, n + 1);
    const int r = text_decode(&text, &n, mode, &err);
    const bool matches =
        r < 0 ? str_starts(err.text, want) : n == strlen(want) && str_eq(text, want);
    if (r != code || !matches)
        fail_msg("%s: %d, %zu bytes: %s", want, r, n, r < 0 ? err.text : text);
}

/* It runs first, before another test has loaded the converter. */
static void test_preloaded_converter_opens_no_file(void **) {
    struct rlimit old;
    text_preload();
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &old), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, old.rlim_max}), 0);
    for (int i = 0; i < 5; i++) {
        expect_decoded(BYTES("\xff\xfeK\0"), TEXT_STRICT, 0, "K");
        expect_decoded(BYTES("\xfe\xff\0K"), TEXT_STRICT, 0, "K");
    }
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &old), 0);
}

static void test_text_is_utf8_however_it_was_saved(void **) {
    static const struct {
        const char *text;
        size_t n;
        const char *want;
    } cases[] = {
        {BYTES("K\xc3\xb6ln"), "K\xc3\xb6ln"},
        {BYTES(""), ""},
        {BYTES(TEXT_BOM "{}"), "{}"},
        {BYTES(TEXT_BOM), ""},
        {BYTES("\xff\xfe"), ""},
        {BYTES("\xef\xbc\x81"), "\xef\xbc\x81"}, /* starts like a byte order mark */
        {BYTES("\xff\xfeK\0\xf6\0\n\0"), "K\xc3\xb6\n"},
        {BYTES("\xfe\xff\0K\0\xf6"), "K\xc3\xb6"},
        {BYTES("\xff\xfe\xac\x20"), "\xe2\x82\xac"}, /* longer in UTF-8 */
        {BYTES("\xff\xfe\x3d\xd8\x00\xde"), "\xf0\x9f\x98\x80"},
    };
    for (size_t i = 0; i < array_len(cases); i++)
        for (enum text_mode mode = TEXT_STRICT; mode <= TEXT_REPLACE_INVALID; mode++)
            expect_decoded(cases[i].text, cases[i].n, mode, 0, cases[i].want);
}

static void test_invalid_utf16_is_an_error_in_every_mode(void **) {
    static const char want[] = "it starts as UTF-16";
    for (enum text_mode mode = TEXT_STRICT; mode <= TEXT_REPLACE_INVALID; mode++) {
        expect_decoded(BYTES("\xff\xfe\x3d\xd8x\0"), mode, -EILSEQ, want); /* half a pair */
        expect_decoded(BYTES("\xff\xfex\0y"), mode, -EILSEQ, want);        /* half a unit */
        expect_decoded(BYTES("\xff\xfe\0\0x\0\0\0"), mode, -EILSEQ, want); /* UTF-32 */
    }
}

static void test_mode_decides_about_invalid_utf8_and_crlf(void **) {
    expect_decoded(BYTES("\r\nK\xf6ln"), TEXT_STRICT, -EILSEQ, "line 2 is not valid UTF-8");
    expect_decoded(BYTES("a\0b\0"), TEXT_STRICT, -EILSEQ, "it has a NUL byte");
    expect_decoded(BYTES("a\r\nb\rc\r"), TEXT_STRICT, 0, "a\nb\rc\r");
    expect_decoded(BYTES("K\xf6ln\r\n"), TEXT_KEEP_INVALID, 0, "K\xf6ln\r\n");
    expect_decoded(BYTES("K\xf6ln"), TEXT_REPLACE_INVALID, 1, "K" REPLACEMENT "ln");
    expect_decoded(BYTES("x\0y"), TEXT_REPLACE_INVALID, 1, "x" REPLACEMENT "y");
}

static void test_read_takes_a_file_or_the_standard_input(void **) {
    struct err err = {0};
    auto_free char *from_input = NULL, *from_file = NULL;
    auto_fd int fd = memfd_create("text", MFD_CLOEXEC);
    assert_int_equal(fd_pwrite_all(fd, BYTES("\xff\xfex\0\r\0\n\0"), 0), 0);
    assert_int_equal(dup2(fd, STDIN_FILENO), STDIN_FILENO);

    assert_int_equal(text_read("-", 8, TEXT_STRICT, &from_input, &err), 0);
    assert_string_equal(from_input, "x\n");
    assert_int_equal(text_read("/dev/stdin", 7, TEXT_STRICT, &from_file, &err), -EFBIG);
    assert_int_equal(text_read("/dev/stdin", 8, TEXT_STRICT, &from_file, &err), 0);
    assert_string_equal(from_file, "x\n");
    assert_int_equal(text_read("/no/such/secret", 8, TEXT_STRICT, &from_file, &err), -ENOENT);
    assert_null(strstr(err.text, "secret"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_preloaded_converter_opens_no_file),
        cmocka_unit_test(test_text_is_utf8_however_it_was_saved),
        cmocka_unit_test(test_invalid_utf16_is_an_error_in_every_mode),
        cmocka_unit_test(test_mode_decides_about_invalid_utf8_and_crlf),
        cmocka_unit_test(test_read_takes_a_file_or_the_standard_input),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
