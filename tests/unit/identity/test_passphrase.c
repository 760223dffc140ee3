// SPDX-License-Identifier: Apache-2.0
/* Passphrase files as editors save them, and files that older releases encrypted with those. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/age.h"
#include "proto/identity/passphrase.h"

#define BOM "\xef\xbb\xbf"
#define BYTES(literal) literal, sizeof(literal) - 1

static void test_saved_forms_give_the_same_passphrase(void **) {
    static const struct {
        const char *data;
        size_t len;
        bool more_lines;
    } cases[] = {
        {BYTES("x \xc3\xbc"), false},
        {BYTES(BOM "x \xc3\xbc\r\n"), false},
        {BYTES("\n \tx \xc3\xbc\xc2\xa0\xe3\x80\x80\r\r\n\n"), false},
        {BYTES("\xff\xfex\0 \0\xfc\0\r\0\n\0"), false},
        {BYTES("\xfe\xff\0x\0 \0\xfc"), false},
        {BYTES("x \xc3\xbc \n\nuser: me\n"), true},
        {BYTES("x \xc3\xbc\rmore"), true},
    };
    struct passphrase p;
    for (size_t i = 0; i < array_len(cases); i++) {
        passphrase_parse(cases[i].data, cases[i].len, &p);
        assert_null(p.defect);
        assert_string_equal(p.text, "x \xc3\xbc");
        assert_int_equal(p.more_lines, cases[i].more_lines);
    }
}

static void test_a_replacement_character_is_valid_in_every_form(void **) {
    static const char *const files[] = {"\xef\xbf\xbd", "\n\xef\xbf\xbd", (BOM "\xef\xbf\xbd"),
                                        "\xff\xfe\xfd\xff"};
    struct passphrase p;
    for (size_t i = 0; i < array_len(files); i++) {
        passphrase_parse(files[i], strlen(files[i]), &p);
        assert_null(p.defect);
        assert_string_equal(p.text, files[0]);
    }
}

static void test_ambiguous_files_have_a_defect(void **) {
    static char long_line[PASSPHRASE_MAX];
    static const struct {
        const char *data;
        size_t len;
        const char *defect;
    } cases[] = {
        {BYTES(""), "is empty"},
        {BYTES(BOM " \r\n"), "is empty"},
        {BYTES("x\0y\0"), "has a NUL"},
        {BYTES("x\n\0"), "has a NUL"},
        {BYTES("gr\xfcn"), "is not valid"},
        {BYTES("\xff\xfe\0\0x\0\0\0"), "is not valid"}, /* UTF-32 */
        {BYTES("\xff\xfex\0y"), "is not valid"},
        {BYTES(BOM BOM "x"), "has a control"},
        {BYTES("x\xe2\x80\x8b"), "has a control"},
        {BYTES("x\x1a"), "has a control"},
        {long_line, sizeof long_line, "is longer"},
    };
    struct passphrase p;
    memset(long_line, 'x', sizeof long_line);
    for (size_t i = 0; i < array_len(cases); i++) {
        passphrase_parse(cases[i].data, cases[i].len, &p);
        assert_true(p.defect && str_starts(p.defect, cases[i].defect));
    }
}

static int append(void *ctx, const uint8_t *data, size_t len) {
    return buf_add(ctx, data, len);
}

/* Encrypts with KEY, and decrypts with a passphrase file. */
static int round_trip(const char *key, const char *file, size_t len) {
    struct passphrase p;
    struct buf encrypted;
    struct age *age;
    auto_free uint8_t *plain = NULL;
    buf_init(&encrypted, 4096);
    assert_int_equal(
        age_encrypt_begin(&(struct age_keys){.passphrase = key}, append, &encrypted, &age, NULL),
        0);
    assert_int_equal(age_encrypt_finish(age), 0);
    age_free(age);
    passphrase_parse(file, len, &p);
    int r = passphrase_decrypt(&p, (uint8_t *) encrypted.data, encrypted.len, &plain, &len, NULL);
    buf_fini(&encrypted);
    return r;
}

static void test_files_of_older_releases_open(void **) {
    assert_int_equal(round_trip(BOM "xy", BYTES("xy\n")), 0);
    assert_int_equal(round_trip(" ", BYTES("\xff\xfex\0y")), -EACCES); /* undecodable */
    assert_int_equal(round_trip(" gr\xfcn", BYTES(" gr\xfcn\nmore")), 0);
    assert_int_equal(round_trip("\xff\xfex", BYTES("\xff\xfex\0y\0")), PASSPHRASE_TRUNCATED);
}

static void test_a_guessable_key_does_not_pass_for_the_passphrase(void **) {
    assert_int_equal(round_trip("\xff\xfex", BYTES("xy")), -EACCES);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_saved_forms_give_the_same_passphrase),
        cmocka_unit_test(test_a_replacement_character_is_valid_in_every_form),
        cmocka_unit_test(test_ambiguous_files_have_a_defect),
        cmocka_unit_test(test_files_of_older_releases_open),
        cmocka_unit_test(test_a_guessable_key_does_not_pass_for_the_passphrase),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
