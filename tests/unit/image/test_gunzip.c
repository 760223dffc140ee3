// SPDX-License-Identifier: Apache-2.0
/* gzip as it comes: in pieces of any size, several members, cut off and damaged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "archive.h"
#include "proto/base/mem.h"
#include "runtime/image/archive/gunzip.h"

enum { TEXT = 300 << 10, HEADER = 10, TRAILER = 8 };

struct input {
    const char *p;
    size_t n, piece;
};

static ssize_t next_piece(void *ctx, const void **ret) {
    struct input *in = ctx;
    size_t n = in->n < in->piece ? in->n : in->piece;
    *ret = in->p;
    in->p += n;
    in->n -= n;
    return (ssize_t) n;
}

/* Words that repeat, some further back than others: longer than gzip's window. */
static void some_text(struct buf *ret) {
    uint32_t x = 1;
    buf_init(ret, 1 << 20);
    while (ret->len < TEXT) {
        char word[16];
        x = x * 1103515245 + 12345;
        int n = snprintf(word, sizeof word, "%x ", (x >> 16) % 5000);
        assert_int_equal(buf_add(ret, word, (size_t) n), 0);
    }
}

/* What came out, or the error; OUT is how much is asked for at a time. */
static ssize_t gunzip(const struct buf *gz, size_t piece, size_t out, char *ret, size_t max,
                      struct err *err) {
    struct input in = {gz->data, gz->len, piece};
    struct image_gunzip *g = NULL;
    ssize_t n;
    size_t all = 0;
    assert_int_equal(image__gunzip_new(next_piece, &in, &g), 0);
    do {
        size_t room = max - all < out ? max - all : out;
        n = image__gunzip_read(g, ret + all, room, err);
        if (n > 0) all += (size_t) n;
    } while (n > 0 && all < max);
    image__gunzip_free(g);
    return n < 0 ? n : (ssize_t) all;
}

struct sample {
    struct buf text, gz;
    char *got;
};

static int setup(void **state) {
    struct image_gunzip *g = NULL;
    struct input none = {0};
    if (image__gunzip_new(next_piece, &none, &g) < 0) return 0; /* not in this build */
    image__gunzip_free(g);
    struct sample *s = mem_zalloc(sizeof *s);
    some_text(&s->text);
    buf_init(&s->gz, 4 << 20);
    assert_int_equal(buf_add(&s->gz, s->text.data, s->text.len), 0);
    archive_compress(&s->gz, ARCHIVE_FILTER_GZIP);
    s->got = mem_alloc(4 * s->text.len);
    *state = s;
    return 0;
}

static int teardown(void **state) {
    struct sample *s = *state;
    if (!s) return 0;
    buf_fini(&s->text);
    buf_fini(&s->gz);
    mem_free(s->got);
    mem_free(s);
    return 0;
}

static struct sample *sample_of(void **state) {
    if (!*state) {
        print_message("built without ISA-L\n");
        skip();
    }
    return *state;
}

static void check_copies(struct sample *s, size_t copies, size_t piece, size_t out) {
    struct err err = {0};
    ssize_t n = gunzip(&s->gz, piece, out, s->got, 4 * s->text.len, &err);
    assert_string_equal(err.text, "");
    assert_int_equal(n, copies * s->text.len);
    for (size_t i = 0; i < copies; i++)
        assert_memory_equal(s->got + i * s->text.len, s->text.data, s->text.len);
}

static void test_gunzip_takes_and_gives_pieces_of_any_size(void **state) {
    static const size_t sizes[] = {1, 7, 4096, 64 << 10, 1 << 20};
    struct sample *s = sample_of(state);
    for (size_t i = 0; i < 5; i++)
        for (size_t k = 0; k < 5; k++) check_copies(s, 1, sizes[i], sizes[k]);
}

static void test_gunzip_reads_members_one_after_the_other(void **state) {
    struct sample *s = sample_of(state);
    size_t one = s->gz.len;
    for (int i = 0; i < 2; i++) {
        char *copy = mem_alloc(one);
        memcpy(copy, s->gz.data, one);
        assert_int_equal(buf_add(&s->gz, copy, one), 0);
        mem_free(copy);
    }
    for (size_t piece = 1; piece < 40; piece++) check_copies(s, 3, piece, 64 << 10);
    check_copies(s, 3, one, 64 << 10);
    check_copies(s, 3, 1 << 20, 64 << 10);
    assert_int_equal(buf_add(&s->gz, "\0\0\0\0", 4), 0); /* padding */
    check_copies(s, 3, 1, 64 << 10);
    check_copies(s, 3, 1 << 20, 64 << 10);
}

static void check_refused(struct sample *s, size_t piece, const char *why) {
    struct err err = {0};
    assert_int_equal(gunzip(&s->gz, piece, 64 << 10, s->got, 4 * s->text.len, &err), -EBADMSG);
    assert_non_null(strstr(err.text, why));
}

static void test_gunzip_refuses_what_is_cut_off(void **state) {
    struct sample *s = sample_of(state);
    size_t all = s->gz.len;
    for (size_t cut = 1; cut < all; cut += cut < 64 || all - cut < 64 ? 1 : 997) {
        s->gz.len = all - cut;
        check_refused(s, 1 << 20, "truncated gzip input");
        check_refused(s, 4099, "truncated gzip input");
    }
    s->gz.len = all;
}

static void test_gunzip_checks_checksum_and_length(void **state) {
    struct sample *s = sample_of(state);
    for (size_t i = 1; i <= TRAILER; i++) {
        s->gz.data[s->gz.len - i] ^= 1;
        check_refused(s, 1 << 20, "wrong gzip checksum");
        check_refused(s, 1, "wrong gzip checksum");
        s->gz.data[s->gz.len - i] ^= 1;
    }
    s->gz.data[HEADER] ^= 7; /* the first block's type */
    check_refused(s, 1 << 20, "damaged compressed data");
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_gunzip_takes_and_gives_pieces_of_any_size),
        T(test_gunzip_reads_members_one_after_the_other),
        T(test_gunzip_refuses_what_is_cut_off),
        T(test_gunzip_checks_checksum_and_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
