// SPDX-License-Identifier: Apache-2.0
/* What the source assumes about the compiler beyond the standard (deploy/cmake/options.cmake). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

union address {
    uint8_t family;
    uint64_t words[4];
};

struct padded {
    uint8_t kind;
    uint64_t value;
};

static const uint8_t zeros[sizeof(union address)];

[[gnu::noinline]] static void clear_union(union address *a) {
    *a = (union address){0};
}

[[gnu::noinline]] static void clear_struct(struct padded *p) {
    *p = (struct padded){.kind = 0, .value = 0};
}

static void test_zero_initializer_clears_a_whole_union(void **) {
    union address a;
    memset(&a, 0xff, sizeof a);
    clear_union(&a);
    assert_memory_equal(&a, zeros, sizeof a);
}

static void test_initializer_clears_padding(void **) {
    struct padded p;
    memset(&p, 0xff, sizeof p);
    clear_struct(&p);
    assert_memory_equal(&p, zeros, sizeof p);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_zero_initializer_clears_a_whole_union),
        cmocka_unit_test(test_initializer_clears_padding),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
