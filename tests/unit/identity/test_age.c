// SPDX-License-Identifier: Apache-2.0
/* Files as the program age writes them, and our own; what was changed anywhere opens nothing.
 * Seen to fail without age_cipher.c's check of a chunk's tag (A10). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <openssl/evp.h>
#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/age_int.h"

enum { PART = 64 << 10 };

/* By age 1.1.1: "as age wrote it", for the key below, and with the passphrase "correct horse". */
static const char public_key[] = "age1yhgquamz2kupn7jxll9q3gvrlasg3jmlas4cl65x89a97gmyp4wq0leqkw",
                  private_key[] =
                      "AGE-SECRET-KEY-1WGPKPQ9DJA68HGFDEK0S6R0L2LSNNZ44JQ080WRNCG2W392LZLTS70YRA9";
static const char for_key[] =
    "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBrNHhZTlJNd2pKaXJmbzZadHpmcWJKeDdGTE55N21uRHRU"
    "aEFTbmZVV0hvClFXMEpQeUFHemJsdWtFZFJNVWJFUnAwWnFjNXlBY2c1bEVpUGkxTzgweUEKLS0tIHZOTmVEcWZl"
    "UlQ0YzdWRitZMEFvc1I4VldnVHlRTVpSZ3k3MjVTTThTYmMKy4A+L5OFchUM3/QjpcDsk3/bQAe+RhT1L8ICMGNP"
    "0iQlNa20/c8j2mYChNJu4Ho=";
static const char for_passphrase[] =
    "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IHNjcnlwdCBVRFk3Wm5iL3hiOFZYTlFOdUdUa2NnIDE4CitpSGY5K0cv"
    "SXRYV2FVSDJnbUYzM1hobFlsU0VuQWVIWXB1dHhnV0NQa0kKLS0tIEY0U1lSaEdTc2haQkZtaHJKbHkvYXZvRDI5"
    "QkYwbVAyQlF3c3dweUs4UTgKjf79qpdEbBO0ZRXNz2Adf+U14GJkPkprmUwHJamp5JbVQkx3jlkPVYYLZ9z7CgE=";

static int take(void *ctx, const uint8_t *data, size_t len) {
    return buf_add(ctx, data, len);
}

static struct age_keys reader(void) {
    struct age_keys w = {0};
    struct err err = {0};
    if (age_add_private_key(&w, private_key, &err) < 0) fail_msg("%s", err.text);
    return w;
}

static struct buf write_file(const struct age_keys *w, const uint8_t *data, size_t len) {
    struct age *a;
    struct buf out;
    struct err err = {0};
    buf_init(&out, 1 << 20);
    if (age_encrypt_begin(w, take, &out, &a, &err) < 0) fail_msg("%s", err.text);
    for (size_t at = 0, n; at < len; at += n) { /* as it comes, in pieces of any size */
        n = len - at < 50001 ? len - at : 50001;
        assert_int_equal(age_encrypt_update(a, data + at, n), 0);
    }
    assert_int_equal(age_encrypt_finish(a), 0);
    age_free(a);
    return out;
}

static const void *unwiped_key;

typeof(age__unwrap) __real_age__unwrap, __wrap_age__unwrap;
bool __wrap_age__unwrap(const uint8_t *key, const uint8_t *sealed, uint8_t *ret) {
    unwiped_key = ret;
    return __real_age__unwrap(key, sealed, ret);
}

typeof(OPENSSL_cleanse) __real_OPENSSL_cleanse, __wrap_OPENSSL_cleanse;
void __wrap_OPENSSL_cleanse(void *p, size_t n) {
    if (p == unwiped_key) unwiped_key = NULL;
    __real_OPENSSL_cleanse(p, n);
}

static int read_file(const struct buf *file, const struct age_keys *w, const uint8_t *want,
                     size_t want_len) {
    uint8_t *got = NULL;
    size_t len;
    struct err err = {0};
    int r = age_decrypt((const uint8_t *) file->data, file->len, w, &got, &len, &err);
    assert_null(unwiped_key);
    if (r == 0) {
        assert_int_equal(len, want_len);
        assert_memory_equal(got, want, len);
    }
    mem_free(got);
    return r;
}

static struct buf decode(const char *text) {
    struct buf b;
    uint8_t raw[512];
    int n = EVP_DecodeBlock(raw, (const unsigned char *) text, (int) strlen(text));
    assert_true(n > 0);
    while (text[strlen(text) - 1] == '=' && raw[n - 1] == 0) n--;
    buf_init(&b, sizeof raw);
    assert_int_equal(buf_add(&b, raw, (size_t) n), 0);
    return b;
}

static void test_age_opens_what_age_wrote(void **) {
    static const uint8_t plain[] = "as age wrote it";
    struct age_keys by_key = reader(), by_word = {.passphrase = "correct horse"},
                    wrong = {.passphrase = "correct house"};
    struct buf k = decode(for_key), p = decode(for_passphrase);
    assert_int_equal(age_detect_encryption((uint8_t *) k.data, k.len), AGE_KEY);
    assert_int_equal(age_detect_encryption((uint8_t *) p.data, p.len), AGE_PASSPHRASE);
    assert_int_equal(age_detect_encryption((const uint8_t *) "orlop backup 1", 14), AGE_OPEN);
    assert_int_equal(read_file(&k, &by_key, plain, sizeof plain - 1), 0);
    assert_int_equal(read_file(&p, &by_word, plain, sizeof plain - 1), 0);
    assert_int_equal(read_file(&p, &wrong, plain, 0), -EACCES);
    assert_int_equal(read_file(&p, &by_key, plain, 0), -EACCES);
    buf_fini(&k);
    buf_fini(&p);
}

static void test_age_opens_its_own_of_any_length(void **) {
    static const size_t lengths[] = {0, 1, PART - 1, PART, PART + 1, 3 * PART};
    static uint8_t data[3 * PART];
    struct age_keys to = {0}, by = reader();
    for (size_t i = 0; i < sizeof data; i++) data[i] = (uint8_t) (i * 31 + i / PART);
    assert_int_equal(age_add_public_key(&to, public_key, NULL), 0);
    for (size_t i = 0; i < array_len(lengths); i++) {
        struct buf file = write_file(&to, data, lengths[i]);
        assert_int_equal(read_file(&file, &by, data, lengths[i]), 0);
        buf_fini(&file);
    }
}

static void test_age_passphrase_opens_and_no_other(void **) {
    static const uint8_t data[] = "secret";
    struct age_keys w = {.passphrase = "one"}, other = {.passphrase = "two"};
    struct buf file = write_file(&w, data, sizeof data);
    assert_int_equal(read_file(&file, &w, data, sizeof data), 0);
    assert_int_equal(read_file(&file, &other, data, 0), -EACCES);
    buf_fini(&file);
}

/* Each byte of the head and of the first ones behind it, the ends of parts, and parts that are gone. */
static void test_age_takes_nothing_that_was_changed(void **) {
    static uint8_t data[2 * PART + 5];
    struct age_keys to = {0}, by = reader();
    assert_int_equal(age_add_public_key(&to, public_key, NULL), 0);
    struct buf file = write_file(&to, data, sizeof data);
    size_t head = file.len - sizeof data - 3 * 16;
    for (size_t i = 0; i < file.len; i += i < head + 64 ? 1 : 4099) {
        file.data[i] ^= 1;
        assert_true(read_file(&file, &by, data, 0) < 0);
        file.data[i] ^= 1;
    }
    size_t whole = file.len;
    const size_t lengths[] = {
        0, 10, head - 1, head, head + PART + 16, head + 2 * (PART + 16), whole - 1};
    for (size_t i = 0; i < array_len(lengths); i++) {
        file.len = lengths[i];
        assert_int_equal(read_file(&file, &by, data, 0), -EBADMSG);
    }
    file.len = whole;
    assert_int_equal(read_file(&file, &by, data, sizeof data), 0);
    buf_fini(&file);
}

static void test_age_keys_are_checked(void **) {
    struct age_keys w = {0};
    struct err err = {0};
    char text[sizeof public_key];
    memcpy(text, public_key, sizeof text);
    text[20] = text[20] == 'q' ? 'p' : 'q';
    assert_int_equal(age_add_public_key(&w, text, &err), -EINVAL);
    assert_int_equal(age_add_public_key(&w, private_key, &err), -EINVAL);
    assert_null(strstr(err.text, private_key + 20));
    assert_int_equal(age_add_public_key(&w, "", &err), -EINVAL);
    assert_int_equal(age_add_private_key(&w, public_key, &err), -EINVAL);
    assert_int_equal(w.n_keys, 0);
}

/* Else each of some hundred would take its seconds, and its GiB. */
static void test_age_takes_a_passphrase_alone(void **) {
#define SEALED "\n+iHf9+G/ItXWaUH2gmF33XhlYlSEnAeHYputxgWCPkI\n"
    static const char word[] = "-> scrypt UDY7Znb/xb8VXNQNuGTkcg 1" SEALED,
                      other[] = "-> other" SEALED;
    static const struct {
        const char *first, *second;
        int code;
    } cases[] = {{word, "", -EACCES},
                 {word, word, -EBADMSG},
                 {word, other, -EBADMSG},
                 {other, word, -EBADMSG}};
    struct age_keys w = {.passphrase = "one"};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct buf file;
        buf_init(&file, 512);
        buf_printf(&file, "age-encryption.org/v1\n%s%s---\n", cases[i].first, cases[i].second);
        assert_int_equal(read_file(&file, &w, (const uint8_t *) "", 0), cases[i].code);
        buf_fini(&file);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_age_opens_what_age_wrote),
        cmocka_unit_test(test_age_opens_its_own_of_any_length),
        cmocka_unit_test(test_age_passphrase_opens_and_no_other),
        cmocka_unit_test(test_age_takes_nothing_that_was_changed),
        cmocka_unit_test(test_age_keys_are_checked),
        cmocka_unit_test(test_age_takes_a_passphrase_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
