// SPDX-License-Identifier: Apache-2.0
/* Which previews are opened and closed for a list of pull requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "proto/model/preview.h"
#include "scheduler/features/sources/pull_request_plan.h"
#include "scheduler/features/sources/retry_policy.h"

enum { ITEMS_MAX = 8 };

/* The lists end with a zero. All pull requests have an empty title. */
struct example {
    size_t max;
    uint64_t open[ITEMS_MAX];
    struct {
        uint64_t number;
        const char *state, *title;
        bool by_user;
    } previews[ITEMS_MAX];
};

/* EXPECTED has "-NAME" for each closed preview, and then "+NAME" for each opened one. */
static void expect_plan(struct example e, const char *expected, int blocked) {
    SCOPED_ARENA(a, 1 << 20);
    Orlop__PullRequest pulls[ITEMS_MAX], *pull_list[ITEMS_MAX];
    Orlop__PullRequestResult list = ORLOP__PULL_REQUEST_RESULT__INIT;
    list.open = pull_list;
    for (size_t i = 0; e.open[i]; i++) {
        orlop__pull_request__init(&pulls[i]);
        pulls[i].number = e.open[i];
        list.open[list.n_open++] = &pulls[i];
    }
    pull_requests_normalize(&list);

    Orlop__Preview previews[ITEMS_MAX];
    const Orlop__Preview *preview_list[ITEMS_MAX];
    char names[ITEMS_MAX][32];
    struct pull_request_facts facts = {
        .list = &list, .previews = preview_list, .max_previews = e.max};
    for (size_t i = 0; e.previews[i].number; i++) {
        orlop__preview__init(&previews[i]);
        snprintf(names[i], sizeof names[i], "pr-%d", (int) e.previews[i].number);
        previews[i].name = names[i];
        previews[i].pull_request = e.previews[i].by_user ? 0 : e.previews[i].number;
        previews[i].state = e.previews[i].state ? e.previews[i].state : PREVIEW_READY;
        if (e.previews[i].title) previews[i].title = e.previews[i].title;
        preview_list[facts.n_previews++] = &previews[i];
    }

    struct pull_request_plan plan;
    struct buf text;
    assert_int_equal(pull_requests_plan("shop", &facts, &a, &plan), 0);
    buf_init(&text, 1000);
    for (size_t i = 0; i < plan.n_close; i++) buf_printf(&text, "-%s", plan.close[i].name);
    for (size_t i = 0; i < plan.n_open; i++) buf_printf(&text, "+%s", plan.open[i].name);
    assert_string_equal(buf_str(&text), expected);
    assert_int_equal(plan.blocked.code, blocked);
    buf_fini(&text);
}

static void test_previews_follow_the_list(void **) {
    expect_plan((struct example){.max = 9}, "", 0);
    expect_plan((struct example){.max = 9, .open = {1, 2, 1, 2}}, "+pr-2+pr-1", 0);
    expect_plan((struct example){9, {2, 3}, {{.number = 1}, {.number = 2}}}, "-pr-1+pr-3", 0);
    expect_plan((struct example){9, {0}, {{.number = 1, .state = PREVIEW_COPYING}}}, "-pr-1", 0);
    expect_plan((struct example){9, {0}, {{.number = 1, .state = PREVIEW_REMOVING}}}, "", 0);
}

static void test_reopened_request_waits_for_the_removal(void **) {
    expect_plan((struct example){9, {1}, {{.number = 1, .state = PREVIEW_REMOVING}}}, "", 0);
}

static void test_limit_blocks_only_new_previews(void **) {
    expect_plan((struct example){.max = 2, .open = {1, 2, 3}}, "+pr-3+pr-2", -ENOSPC);
    expect_plan((struct example){1, {1, 2}, {{.number = 1, .title = "old"}}}, "+pr-1", -ENOSPC);
    expect_plan((struct example){1, {1, 2}, {{.number = 1}, {.number = 2}}}, "", 0);
    /* The next plan after the removal opens it. */
    expect_plan((struct example){1, {2}, {{.number = 1}}}, "-pr-1", 0);
}

static void test_previews_of_users_are_left_alone(void **) {
    expect_plan((struct example){9, {0}, {{.number = 1, .by_user = true}}}, "", 0);
    expect_plan((struct example){9, {1}, {{.number = 1, .by_user = true}}}, "", -EEXIST);
    expect_plan((struct example){1, {2}, {{.number = 1, .by_user = true}}}, "", -ENOSPC);
}

static void test_backoff(void **) {
    assert_int_equal(source_listing_delay_ms(60000, 1, 0), 10000);
    assert_int_equal(source_listing_delay_ms(60000, 100, -1), 300000);
    assert_int_equal(source_listing_delay_ms(60000, 1, 90), 90000);
    assert_int_equal(source_listing_delay_ms(60000, 1, INT64_MAX), 3600000);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_previews_follow_the_list),
        cmocka_unit_test(test_reopened_request_waits_for_the_removal),
        cmocka_unit_test(test_limit_blocks_only_new_previews),
        cmocka_unit_test(test_previews_of_users_are_left_alone),
        cmocka_unit_test(test_backoff),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
