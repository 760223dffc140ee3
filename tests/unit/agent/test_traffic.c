// SPDX-License-Identifier: Apache-2.0
/* Parsing, counting and storing HAProxy's request log, and the weights of a canary release. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/traffic/meters.h"
#include "agent/traffic/request_log.h"
#include "agent/traffic/weights.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/route.h"

constexpr int64_t NOW_MS = 1700000000000;
constexpr int64_t DAY_MS = 86400000;
#define SAMPLE "1700000000000 502 900 870 312 +1 -- 0.0.0.2 2001:db8::1 GET shop.test /a b"

static uint32_t next_random(uint64_t *seed) {
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t) (*seed >> 33);
}

static struct request_line parsed(const char *text) {
    struct request_line line;
    assert_true(request_line_parse((struct span){text, strlen(text)}, &line));
    return line;
}

static void test_lines(void **) {
    struct request_line line = parsed(SAMPLE);
    assert_int_equal(line.status, 502);
    assert_int_equal(line.latency_ms, 30);
    assert_int_equal(line.bytes, 312);
    assert_true(line.redispatched);
    assert_string_equal(line.path.at, "/a b");
    line = parsed("1 503 7 -1 0 0 CC - 192.0.2.1 TRUNCATEDMETH");
    assert_int_equal(line.status, 0);
    assert_int_equal(line.latency_ms, 7);
    assert_int_equal(line.server.len + line.host.len + line.path.len, 0);
    assert_int_equal(parsed("1 200 7 5 9 0 CD").status, 200);
}

static void test_mutated_lines_stay_in_bounds(void **) {
    uint64_t seed = 1;
    for (int round = 0; round < 100000; round++) {
        size_t len = 1 + next_random(&seed) % strlen(SAMPLE);
        auto_free char *text = mem_dup(SAMPLE, len);
        struct request_line line;
        assert_non_null(text);
        for (int i = 0; i < round % 6; i++) {
            size_t at = next_random(&seed) % len;
            text[at] = " 9-+C\xff"[next_random(&seed) % 7];
        }
        if (!request_line_parse((struct span){text, len}, &line)) continue;
        assert_true(line.time_ms >= 0 && request_class(line.status) < REQUEST_CLASSES);
        assert_ptr_equal(line.path.at + line.path.len, text + len);
    }
}

static void test_weights_give_the_share(void **) {
    Orlop__Endpoint endpoints[60], *list[60];
    uint32_t addresses[60];
    for (uint32_t olds = 1; olds <= 40; olds++)
        for (uint32_t percent = 1; percent <= 50; percent++) {
            Orlop__ViewTraffic t = {.canary_percent = percent,
                                    .canaries = addresses + olds,
                                    .n_canaries = (olds * percent + 99) / 100};
            const Orlop__ViewService s = {
                .traffic = &t, .endpoints = list, .n_endpoints = olds + t.n_canaries};
            uint32_t sums[2] = {0};
            for (uint32_t i = 0; i < s.n_endpoints; i++) {
                endpoints[i] = (Orlop__Endpoint){.address = i, .serving = i < olds};
                addresses[i] = i;
                list[i] = &endpoints[i];
            }
            const struct weights w = weights_compute_canary_split(&s);
            for (uint32_t i = 0; i < s.n_endpoints; i++) {
                assert_in_range(weights_of_endpoint(&w, list[i]), 1, WEIGHT_MAX);
                sums[i >= olds] += weights_of_endpoint(&w, list[i]);
            }
            assert_in_range(sums[1] * 10000, (percent * 100 - 5) * (sums[0] + sums[1]),
                            (percent * 100 + 5) * (sums[0] + sums[1]));
        }
}

static void apply_view(struct meters *m, const Orlop__ViewService *s) {
    meters_begin_route_update(m);
    if (s) assert_int_equal(meters_add_service_routes(m, s), 0);
    meters_remove_stale_routes(m);
}

static void test_meters_follow_the_view(void **) {
    Orlop__Route route = ORLOP__ROUTE__INIT;
    Orlop__ViewRouteName name = {.route = &route}, *names[] = {&name};
    uint32_t addresses[] = {1, 2};
    uint64_t revisions[] = {7, 8};
    Orlop__ViewTraffic t = {.addresses = addresses,
                            .n_addresses = 2,
                            .revisions = revisions,
                            .n_revisions = 2,
                            .canary_id = 1,
                            .canaries = addresses + 1,
                            .n_canaries = 1};
    const Orlop__ViewService s = {
        .app = "acme@shop", .service = "web", .routes = names, .n_routes = 1, .traffic = &t};
    const struct request_line line = parsed(SAMPLE);
    struct meters m = {0};
    struct request_owner owner;
    char id[ROUTE_KEY_MAX];
    SCOPED_ARENA(a, 1 << 20);
    route.host = "shop.test";
    route_key(&route, id);
    apply_view(&m, &s);
    t.n_canaries = 0; /* it has crashed */
    apply_view(&m, &s);
    assert_true(meters_count_request(&m, id, &line, &owner));
    assert_int_equal(owner.revision, 8);
    assert_int_equal(meters_canary_counts(&m, &a).canaries[0]->counts->new_errors, 1);

    t.canary_id++;
    apply_view(&m, &s);
    assert_int_equal(meters_canary_counts(&m, &a).canaries[0]->counts->new_errors, 0);
    const Orlop__RouteStats *stats = meters_stats(&m, "acme@", NOW_MS, &a).routes[0];
    assert_int_equal(stats->step_errors[REQUEST_STEPS - 1], 1);
    assert_in_range(stats->revisions[0]->total->p50_ms, 25, 50);
    stats = meters_stats(&m, NULL, NOW_MS + DAY_MS, &a).routes[0];
    assert_int_equal(stats->step_errors[REQUEST_STEPS - 1], 0);
    assert_int_equal(meters_stats(&m, "", 0, &a).n_routes, 0);

    revisions[1] = 9;
    assert_int_equal(meters_update_service(&m, &s), 0);
    assert_true(meters_count_request(&m, id, &line, &owner));
    assert_int_equal(owner.revision, 9);
    route.host = "other.test";
    assert_int_equal(meters_update_service(&m, &s), -EAGAIN);

    apply_view(&m, NULL);
    assert_false(meters_count_request(&m, id, &line, &owner));
    meters_fini(&m);
}

static int make_dir(void **state) {
    *state = mem_strdup("/tmp/orlop-test-requests-XXXXXX");
    return *state && mkdtemp(*state) ? 0 : -1;
}

static int remove_dir(void **state) {
    auto_free char *dir = *state;
    return fd_remove_tree(AT_FDCWD, dir);
}

/* N lines of about 1000 bytes, one each millisecond, and a torn one. */
static int append(const char *dir, const char *app, int64_t first_ms, int n) {
    struct buf lines;
    buf_init(&lines, 16 << 20);
    for (int i = 0; i < n; i++)
        buf_printf(&lines, "web 1 %lld 200 1 0 5 0 -- - ::1 GET h /\x1b%0*d\n",
                   (long long) first_ms + i, 920 + i % 50, 0);
    buf_puts(&lines, "web 1 17");
    int r = request_log_append(dir, app, &lines, first_ms + n);
    buf_fini(&lines);
    return r;
}

static Orlop__RouteLogs search(const char *dir, const char *app, int64_t since_ms, uint32_t tail,
                               struct arena *a) {
    const Orlop__RouteLogsRequest q = {
        .app = app, .service = "web", .since_unix_ms = since_ms, .tail = tail};
    Orlop__RouteLogs logs;
    assert_int_equal(request_log_search(dir, &q, a, &logs), 0);
    return logs;
}

static void test_log_is_read_across_blocks_and_files(void **state) {
    SCOPED_ARENA(a, 64 << 20);
    for (int i = 0; i < 6000; i += 1000)
        assert_int_equal(append(*state, "shop", NOW_MS + i, 1000), 0);
    assert_int_equal(append(*state, "shop.1", NOW_MS + 5000, 1), 0);
    assert_int_equal(append(*state, "a/b", NOW_MS, 1), -EINVAL);
    const Orlop__RouteLogs logs = search(*state, "shop", NOW_MS + 3500, 2500, &a);
    assert_int_equal(logs.n_requests, 2500);
    assert_false(logs.more);
    for (int i = 0; i < 2500; i++)
        assert_int_equal(logs.requests[i]->time_unix_ms, NOW_MS + 3500 + i);
    assert_true(str_starts(logs.requests[0]->path, "/?0"));
    assert_true(search(*state, "shop", 0, 1, &a).more);
    assert_true(search(*state, "shop", 0, REQUEST_TAIL_MAX, &a).more); /* by its size */
}

static void test_log_of_the_largest_owner_is_pruned_first(void **state) {
    SCOPED_ARENA(a, 64 << 20);
    assert_int_equal(append(*state, "quiet", NOW_MS, 30), 0);
    assert_int_equal(append(*state, "acme@a", NOW_MS + DAY_MS, 20), 0);
    assert_int_equal(append(*state, "acme@b", NOW_MS + 2 * DAY_MS, 20), 0);
    assert_int_equal(request_log_prune(*state, 60000, NOW_MS + 7 * DAY_MS), 0);
    assert_int_equal(search(*state, "quiet", 0, 100, &a).n_requests, 30);
    assert_int_equal(search(*state, "acme@a", 0, 100, &a).n_requests, 0);
    assert_int_equal(request_log_prune(*state, 60000, NOW_MS + 8 * DAY_MS), 0);
    assert_int_equal(search(*state, "quiet", 0, 100, &a).n_requests, 0);
    assert_int_equal(search(*state, "acme@b", 0, 100, &a).n_requests, 20);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines),
        cmocka_unit_test(test_mutated_lines_stay_in_bounds),
        cmocka_unit_test(test_weights_give_the_share),
        cmocka_unit_test(test_meters_follow_the_view),
        cmocka_unit_test_setup_teardown(test_log_is_read_across_blocks_and_files, make_dir,
                                        remove_dir),
        cmocka_unit_test_setup_teardown(test_log_of_the_largest_owner_is_pruned_first, make_dir,
                                        remove_dir),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
