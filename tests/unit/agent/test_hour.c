// SPDX-License-Identifier: Apache-2.0
/* The last hour: what a node keeps, and what the answers of several come to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "agent/usage/ring.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"

enum { STEP_MS = 15000, FIRST = 1000000 };
#define BY(what) ORLOP__USAGE_HISTORY_REQUEST__BY__##what

static Orlop__UsageHistoryRequest request(Orlop__UsageHistoryRequest__By by, const char *app,
                                          uint32_t steps) {
    Orlop__UsageHistoryRequest q = ORLOP__USAGE_HISTORY_REQUEST__INIT;
    q.by = by;
    q.app = app;
    q.seconds = steps * STEP_MS / 1000;
    return q;
}

static void add(struct usage_ring *h, const char *app, uint32_t slot, int64_t memory) {
    usage_ring_add(h, app, "web", slot, &(struct usage_ring_point){{400, memory, SERIES_GAP, 0}});
}

static void expect_lines(const struct series *s, enum series_kind kind, const char *expected) {
    struct buf b;
    buf_init(&b, 1 << 20);
    for (size_t i = 0; i < s->answer.n_series; i++) {
        const Orlop__UsageSeries *one = s->answer.series[i];
        buf_printf(&b, "%s/%s/%u/%s:", one->app, one->service, one->slot, one->node);
        for (size_t at = 0; at < s->points; at++)
            buf_printf(&b, " %lld", (long long) series_values_of_kind(one, kind)[at]);
        buf_putc(&b, ';');
    }
    assert_string_equal(buf_str(&b), expected);
    buf_fini(&b);
}

/* A node tells one step more than is asked for. */
static void expect_told(const struct usage_ring *h, Orlop__UsageHistoryRequest q,
                        enum series_kind kind, const char *expected) {
    struct arena a;
    struct series s;
    arena_init(&a, SERIES_BYTES);
    usage_ring_query(h, &q, &a, &s);
    assert_int_equal(s.answer.first_unix_ms + (int64_t) (s.points - 1) * STEP_MS,
                     h->step * STEP_MS);
    expect_lines(&s, kind, expected);
    series_fini(&s);
    arena_fini(&a);
}

static void test_gaps_are_gaps_and_sums_are_of_who_was_there(void **) {
    struct usage_ring h = {.step_ms = STEP_MS};
    usage_ring_begin_step(&h, FIRST);
    add(&h, "shop", 1, 10);
    add(&h, "shop", 2, 20);
    add(&h, "shop", 2, 5); /* the one that replaces it */
    usage_ring_begin_step(&h, FIRST + 2);
    add(&h, "shop", 1, 0);
    add(&h, "acme@shop", 1, 7);
    usage_ring_add(&h, "", "", 0, &(struct usage_ring_point){{1048576, 99, 1, 2}});
    expect_told(&h, request(BY(CONTAINERS), "", 3), SERIES_MEMORY,
                "shop/web/1/: -1 10 -1 0;shop/web/2/: -1 25 -1 -1;");
    expect_told(&h, request(BY(SUM), "shop", 3), SERIES_MEMORY, "//0/: -1 35 -1 0;");
    expect_told(&h, request(BY(SUM), "shop", 3), SERIES_CPU, "//0/: -1 1 -1 0;");
    expect_told(&h, request(BY(SUM), "shop", 3), SERIES_RECEIVED, "//0/: -1 -1 -1 -1;");
    expect_told(&h, request(BY(APPS), "acme@", 1), SERIES_MEMORY, "shop//0/: -1 7;");
    expect_told(&h, request(BY(APPS), "globex@shop", 1), SERIES_MEMORY, "");
    expect_told(&h, request(BY(NODES), "", 1), SERIES_CPU, "//0/: -1 1049;");
    usage_ring_fini(&h);
}

static void test_numbers_are_kept_closely(void **) {
    Orlop__UsageHistoryRequest q = request(BY(SUM), "", 1);
    struct usage_ring h = {.step_ms = STEP_MS};
    for (int64_t n = 1; n < INT64_C(1) << 50; n += n / 7 + 1) {
        struct arena a;
        struct series s;
        usage_ring_begin_step(&h, FIRST);
        add(&h, "shop", 1, n);
        arena_init(&a, SERIES_BYTES);
        usage_ring_query(&h, &q, &a, &s);
        int64_t most = INT64_C(2046) << 31, near = n < most ? n : most;
        assert_in_range(s.answer.series[0]->memory_bytes[1], near - near / 2046,
                        near + near / 2046);
        series_fini(&s);
        arena_fini(&a);
    }
    usage_ring_fini(&h);
}

static void test_the_ring_goes_round_and_clocks_jump(void **) {
    struct usage_ring h = {.step_ms = STEP_MS};
    for (int i = 0; i <= 1000; i++) {
        usage_ring_begin_step(&h, FIRST + i);
        add(&h, "shop", 1, i);
    }
    usage_ring_begin_step(&h, FIRST + 1003);
    add(&h, "shop", 1, 1);
    expect_told(&h, request(BY(SUM), "", 4), SERIES_MEMORY, "//0/: 999 1000 -1 -1 1;");
    usage_ring_begin_step(&h, FIRST + 765); /* what was before 763 has been written over */
    add(&h, "shop", 1, 2);
    expect_told(&h, request(BY(SUM), "", 4), SERIES_MEMORY, "//0/: -1 -1 763 764 2;");
    usage_ring_begin_step(&h, FIRST + 765 + USAGE_RING_POINTS);
    assert_int_equal(map_len(&h.rows), 0);
    usage_ring_fini(&h);
}

static void test_memory_is_bounded_and_a_tenant_pushes_out_its_own(void **) {
    struct usage_ring h = {.step_ms = STEP_MS};
    usage_ring_begin_step(&h, FIRST);
    add(&h, "shop", 1, 1);
    for (uint32_t i = 1; i <= USAGE_RING_ROWS; i++) add(&h, "acme@jobs", i, 1);
    assert_int_equal(map_len(&h.rows), USAGE_RING_ROWS);
    usage_ring_begin_step(&h, FIRST + 2);
    add(&h, "acme@new", 1, 2);
    assert_int_equal(map_len(&h.rows), USAGE_RING_ROWS);
    expect_told(&h, request(BY(SUM), "acme@new", 1), SERIES_MEMORY, "//0/: -1 2;");
    expect_told(&h, request(BY(SUM), "shop", 2), SERIES_MEMORY, "//0/: 1 -1 -1;");

    Orlop__UsageHistoryRequest q = request(BY(CONTAINERS), "acme@", 0);
    struct arena a;
    struct series s;
    arena_init(&a, SERIES_BYTES);
    usage_ring_query(&h, &q, &a, &s);
    assert_int_equal(s.answer.n_series, 1000);
    assert_true(s.answer.cut);
    series_fini(&s);
    arena_fini(&a);
    usage_ring_fini(&h);
}

static void test_nodes_add_up_by_the_clock_whatever_they_say(void **) {
    Orlop__UsageHistoryRequest q = request(BY(SUM), "", 3);
    Orlop__UsageHistoryAnswer m = ORLOP__USAGE_HISTORY_ANSWER__INIT;
    Orlop__UsageSeries one = ORLOP__USAGE_SERIES__INIT, *list[] = {&one};
    struct arena a;
    struct series s;
    arena_init(&a, SERIES_BYTES);
    series_init(&s, &q, &a, STEP_MS, FIRST + 3, 4);
    m.series = list;
    m.n_series = 1;
    m.step_ms = STEP_MS;
    one.memory_bytes = (int64_t[]){1, 20, -7, INT64_MAX, 5};
    one.n_memory_bytes = 4;
    const int64_t firsts[] = {FIRST - 1, FIRST, 0, INT64_MAX / STEP_MS};
    for (size_t i = 0; i < array_len(firsts); i++) {
        m.first_unix_ms = firsts[i] * STEP_MS;
        assert_true(series_merge(&s, &m, "n1"));
    }
    m.step_ms = 0;
    assert_false(series_merge(&s, &m, "n1"));
    expect_lines(&s, SERIES_MEMORY, "//0/: 21 20 -1 -1;");
    series_fini(&s);
    arena_fini(&a);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gaps_are_gaps_and_sums_are_of_who_was_there),
        cmocka_unit_test(test_numbers_are_kept_closely),
        cmocka_unit_test(test_the_ring_goes_round_and_clocks_jump),
        cmocka_unit_test(test_memory_is_bounded_and_a_tenant_pushes_out_its_own),
        cmocka_unit_test(test_nodes_add_up_by_the_clock_whatever_they_say),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
