// SPDX-License-Identifier: Apache-2.0
/* The offsets of a transfer that omits blobs, compared with a model that has one flag for each byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "agent/images/omissions.h"

enum { MEMBERS = 6, MEMBER_BYTES = 3, ARCHIVE_BYTES = MEMBERS * MEMBER_BYTES };

static bool is_omitted(unsigned members, uint64_t offset) {
    return offset < ARCHIVE_BYTES && members >> offset / MEMBER_BYTES & 1;
}

static void omit(unsigned members, struct omissions *ret) {
    ret->n = 0;
    for (uint64_t offset = 0; offset < ARCHIVE_BYTES; offset += MEMBER_BYTES)
        if (is_omitted(members, offset))
            assert_int_equal(omissions_add(ret, offset, MEMBER_BYTES), 0);
}

static void check_offset(const struct omissions *o, unsigned members, uint64_t offset,
                         uint64_t sent_before) {
    uint64_t next = offset, run;
    while (is_omitted(members, next)) next++;
    uint64_t end = next;
    while (end < ARCHIVE_BYTES && !is_omitted(members, end)) end++;

    assert_int_equal(omissions_skip(o, offset, &run), next);
    assert_int_equal(run, end < ARCHIVE_BYTES ? end - next : UINT64_MAX);
    assert_int_equal(omissions_count_before(o, offset), sent_before);
    assert_int_equal(omissions_offset_after(o, sent_before), next);
}

static void offsets_and_counts_agree_with_the_model(void **) {
    struct omissions o;
    for (unsigned members = 0; members < 1U << MEMBERS; members++) {
        omit(members, &o);
        for (uint64_t offset = 0, sent = 0; offset <= ARCHIVE_BYTES; offset++) {
            check_offset(&o, members, offset, sent);
            sent += !is_omitted(members, offset);
        }
    }
}

static void inclusion_is_that_of_sets(void **) {
    struct omissions a, b;
    for (unsigned x = 0; x < 1U << MEMBERS; x++)
        for (unsigned y = 0; y < 1U << MEMBERS; y++) {
            omit(x, &a);
            omit(y, &b);
            assert_int_equal(omissions_include(&a, &b), (x & y) == y);
        }
}

static void invalid_ranges_are_refused(void **) {
    struct omissions o = {0};
    assert_int_equal(omissions_add(&o, 10, 10), 0);
    assert_int_equal(omissions_add(&o, 19, 1), -EBADMSG);
    assert_int_equal(omissions_add(&o, 20, 0), -EBADMSG);
    assert_int_equal(omissions_add(&o, 20, UINT64_MAX), -EBADMSG);
    assert_int_equal(omissions_add(&o, UINT64_MAX, 2), -EBADMSG);

    while (o.n < IMAGE_EXPORT_BLOBS_MAX) assert_int_equal(omissions_add(&o, 20 + o.n, 1), 0);
    assert_int_equal(omissions_add(&o, 1000, 1), -EBADMSG);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(offsets_and_counts_agree_with_the_model),
        cmocka_unit_test(inclusion_is_that_of_sets),
        cmocka_unit_test(invalid_ranges_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
