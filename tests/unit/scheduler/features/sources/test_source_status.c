// SPDX-License-Identifier: Apache-2.0
/* A Git source's backoff, and which commit statuses it sends where. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "proto/validate/source_status.h"
#include "scheduler/features/sources/retry_policy.h"
#include "scheduler/features/sources/status_tracker.h"

enum { MINUTE_MS = 60000 };

static void test_backoff(void **) {
    assert_int_equal(source_poll_delay_ms(MINUTE_MS, 0), MINUTE_MS);
    assert_int_equal(source_poll_delay_ms(MINUTE_MS, 1), MINUTE_MS);
    assert_int_equal(source_poll_delay_ms(MINUTE_MS, 3), 4 * MINUTE_MS);
    assert_int_equal(source_poll_delay_ms(MINUTE_MS, 1000), 8 * MINUTE_MS);
    assert_int_equal(source_poll_delay_ms(5 * MINUTE_MS, 1000), 15 * MINUTE_MS);
    assert_int_equal(source_poll_delay_ms(60 * MINUTE_MS, 1000), 60 * MINUTE_MS);
    assert_int_equal(source_deploy_delay_ms(MINUTE_MS, 1), 10000);
    assert_int_equal(source_deploy_delay_ms(1000, 2), 2000);
    assert_int_equal(source_deploy_delay_ms(MINUTE_MS, 1000), 5 * MINUTE_MS);
}

/* --- settings and requests ------------------------------------------------------------------- */

static void test_status_urls(void **) {
    static const struct {
        char *provider, *repository, *api, *expected;
    } cases[] = {
        {"github", "git@github.com:acme/shop.git", "", "https://api.github.com/repos/acme/shop"},
        {"github", "https://GitHub.com/acme/shop/", "", "https://api.github.com/repos/acme/shop"},
        {"github", "ssh://git@ssh.github.com:443/a/b.git", "", "https://api.github.com/repos/a/b"},
        {"github", "https://ghe.test:8443/a/b.git", "", "https://ghe.test:8443/api/v3/repos/a/b"},
        {"gitlab", "ssh://git@lab.test:2222/a/b/c.git", "",
         "https://lab.test/api/v4/projects/a%2Fb%2Fc"},
        {"gitea", "http://tea.test:3000/git/a/b.git", "",
         "http://tea.test:3000/git/api/v1/repos/a/b"},
        {"gitea", "git@[2001:db8::1]:a/b", "", "https://[2001:db8::1]/api/v1/repos/a/b"},
        {"gitea", "git@tea.test:a/b", "https://web.test/api/v1/",
         "https://web.test/api/v1/repos/a/b"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        Orlop__SourceSettings m = ORLOP__SOURCE_SETTINGS__INIT;
        char url[SOURCE_STATUS_URL_MAX];
        auto_free char *expected = mem_printf("%s/statuses/abc", cases[i].expected);
        m.status_provider = cases[i].provider;
        m.url = cases[i].repository;
        m.status_api = cases[i].api;
        assert_true(source_status_url(&m, "abc", url));
        assert_string_equal(url, expected);
    }
}

static int check(const char *provider, const char *token, const char *repository, const char *api) {
    Orlop__SourceSettings m = ORLOP__SOURCE_SETTINGS__INIT;
    Orlop__SourceCredentials credentials = ORLOP__SOURCE_CREDENTIALS__INIT;
    m.status_provider = provider;
    m.url = repository;
    m.status_api = api;
    credentials.status_token = token;
    return source_status_check(&m, &credentials, NULL);
}

static void test_invalid_settings(void **) {
    const char *repository = "https://git.test/a/b";
    assert_int_equal(check("", "", "https://git.test/b", ""), 0);
    assert_int_equal(check("gitea", "t", repository, "https://[::1]:3000/api/v1"), 0);
    assert_int_equal(check("", "t", repository, ""), -EINVAL);
    assert_int_equal(check("gitea", "", repository, ""), -EINVAL);
    assert_int_equal(check("other", "t", repository, ""), -EINVAL);
    assert_int_equal(check("gitea", "t\r\nHost: x", repository, ""), -EINVAL);
    assert_int_equal(check("gitea", "t", "https://git.test/b", ""), -EINVAL);
    assert_int_equal(check("gitea", "t", "https://git.test/a/b?c", ""), -EINVAL);
    assert_int_equal(check("gitea", "t", repository, "https://user:secret@git.test"), -EINVAL);
    assert_int_equal(check("gitea", "t", repository, "file:///api"), -EINVAL);
}

static int64_t retry_ms(int32_t status, int64_t retry_after_s, unsigned failures) {
    const struct webhook_result r = {.status = status, .retry_after_s = retry_after_s};
    return status_request_retry_ms(&r, failures);
}

static void test_only_temporary_failures_are_retried(void **) {
    assert_int_equal(retry_ms(0, 0, 1), 1000);
    assert_int_equal(retry_ms(503, 0, 100), 5 * MINUTE_MS);
    assert_int_equal(retry_ms(403, 60, 1), MINUTE_MS);
    assert_int_equal(retry_ms(429, INT64_MAX, 1), 60 * MINUTE_MS);
    assert_int_equal(retry_ms(403, 0, 1), -1);
    assert_int_equal(retry_ms(301, 0, 1), -1);
}

/* --- the tracker ----------------------------------------------------------------------------- */

enum { RUNS = 4 };

/* A run's revision is its index in RELEASES. */
struct history {
    struct status_tracker tracker;
    Orlop__StoredSource source;
    Orlop__SourceRun runs[RUNS], *newest_first[RUNS];
    Orlop__Commit commits[RUNS];
    enum commit_release releases[RUNS];
};

static void add_run(struct history *h, const char *commit, const char *result,
                    enum commit_release release) {
    const size_t i = h->source.n_runs++;
    h->commits[i].id = commit;
    h->runs[i] = (Orlop__SourceRun){
        .commit = &h->commits[i], .result = result, .revision = i, .time_unix_ms = (int64_t) i + 1};
    h->releases[i] = release;
    h->source.runs = &h->newest_first[RUNS - 1 - i];
    h->source.runs[0] = &h->runs[i];
}

static enum commit_release release_of(void *ctx, const Orlop__SourceRun *run) {
    return ((struct history *) ctx)->releases[run->revision];
}

/* COMMIT is NULL if nothing must be due. */
static void expect_report(struct history *h, const char *deploying, const char *commit,
                          enum commit_status status) {
    struct status_report report;
    status_tracker_update(&h->tracker,
                          &(struct status_facts){&h->source, deploying, release_of, h});
    assert_int_equal(status_tracker_next(&h->tracker, &report), commit != NULL);
    if (!commit) return;
    assert_string_equal(report.commit, commit);
    assert_int_equal(report.status, status);
    status_tracker_mark_done(&h->tracker, &report);
}

static void test_success_is_final_until_the_next_deployment(void **) {
    struct history h = {0};
    expect_report(&h, "a", "a", STATUS_PENDING);
    add_run(&h, "a", "deployed", COMMIT_ROLLING_OUT);
    expect_report(&h, NULL, NULL, STATUS_NONE);
    h.releases[0] = COMMIT_SERVES;
    expect_report(&h, NULL, "a", STATUS_SUCCESS);
    h.releases[0] = COMMIT_CHANGED;
    expect_report(&h, NULL, NULL, STATUS_NONE);
    expect_report(&h, "a", "a", STATUS_PENDING);
    add_run(&h, "a", "rejected", COMMIT_FAILED);
    expect_report(&h, NULL, "a", STATUS_REJECTED);
}

static void test_no_commit_stays_pending(void **) {
    struct history h = {0};
    expect_report(&h, "skipped", "skipped", STATUS_PENDING);
    add_run(&h, "replaced", "deployed", COMMIT_CHANGED);
    add_run(&h, "crashes", "deployed", COMMIT_FAILED);
    expect_report(&h, NULL, "skipped", STATUS_CANCELED);
    expect_report(&h, NULL, "replaced", STATUS_CANCELED);
    expect_report(&h, NULL, "crashes", STATUS_FAILED);
    expect_report(&h, NULL, NULL, STATUS_NONE);
    assert_int_equal(h.tracker.n, 0);
}

static void test_a_new_leader_reports_only_results(void **) {
    struct history h = {0};
    add_run(&h, "old", "deployed", COMMIT_CHANGED);
    add_run(&h, "a", "deployed", COMMIT_DEGRADED);
    expect_report(&h, NULL, NULL, STATUS_NONE);
    h.releases[1] = COMMIT_SERVES;
    expect_report(&h, NULL, "a", STATUS_SUCCESS);
    status_tracker_report_again(&h.tracker);
    expect_report(&h, NULL, "a", STATUS_SUCCESS);
    expect_report(&h, NULL, NULL, STATUS_NONE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_backoff),
        cmocka_unit_test(test_status_urls),
        cmocka_unit_test(test_invalid_settings),
        cmocka_unit_test(test_only_temporary_failures_are_retried),
        cmocka_unit_test(test_success_is_final_until_the_next_deployment),
        cmocka_unit_test(test_no_commit_stays_pending),
        cmocka_unit_test(test_a_new_leader_reports_only_results),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
