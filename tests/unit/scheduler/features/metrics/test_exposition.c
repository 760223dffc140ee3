// SPDX-License-Identifier: Apache-2.0
/* Prometheus' text format. That Prometheus reads it, tests/integration/monitoring/metrics.sh shows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "scheduler/features/metrics/exposition.h"

static const struct exposition_column columns[] = {
    {"none", "gauge", "Nobody has it.", .at = 2},
    {"time", "counter", "Time.", .at = 0, .millionths = true, .label = "mode=\"user\""},
    {"time", NULL, NULL, .at = 1, .suffix = "_count"},
    {0}};

static void test_labels_are_escaped_and_what_is_not_known_has_no_line(void **) {
    struct exposition_table t = {.columns = columns, .n_values = 3};
    struct arena a;
    struct buf b;
    arena_init(&a, 1 << 20);
    buf_init(&b, 1 << 20);
    int64_t *v = exposition_add(
        &t, &a, (const char *const[]){"tenant", "", "image", "a\"b\\c\nd", "node", "n1", NULL});
    v[0] = 12000034;
    v = exposition_add(&t, &a, (const char *const[]){NULL});
    v[0] = v[1] = 0;
    assert_false(exposition_write(&t, 1, &(struct exposition_cursor){0}, &b));
    assert_string_equal(buf_str(&b),
                        "# HELP time Time.\n# TYPE time counter\n"
                        "time{image=\"a\\\"b\\\\c\\nd\",node=\"n1\",mode=\"user\"} 12.000034\n"
                        "time{mode=\"user\"} 0.000000\n"
                        "time_count 0\n");
    buf_fini(&b);
    arena_fini(&a);
}

static void test_pieces_have_each_line_once(void **) {
    enum { ROWS = 5000 };
    struct exposition_table t = {.columns = columns, .n_values = 3};
    struct exposition_cursor at = {0};
    struct arena a;
    struct buf b;
    size_t lines = 0, pieces = 0;
    arena_init(&a, 1 << 20);
    buf_init(&b, EXPOSITION_PIECE + 200);
    for (int i = 0; i < ROWS; i++) {
        int64_t *v = exposition_add(&t, &a, (const char *const[]){"name", "shop-web-1", NULL});
        v[0] = v[1] = i;
    }
    for (bool more = true; more; pieces++, buf_reset(&b)) {
        more = exposition_write(&t, 1, &at, &b);
        assert_int_equal(buf_error(&b), 0);
        assert_int_equal(b.data[b.len - 1], '\n');
        for (size_t i = 0; i < b.len; i++) lines += b.data[i] == '\n';
    }
    assert_int_equal(lines, 2 + 2 * ROWS);
    assert_true(pieces > 3);
    buf_fini(&b);
    arena_fini(&a);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_labels_are_escaped_and_what_is_not_known_has_no_line),
        cmocka_unit_test(test_pieces_have_each_line_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
