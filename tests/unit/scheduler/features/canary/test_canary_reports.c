// SPDX-License-Identifier: Apache-2.0
/* The leader's verdict on a canary whose stage is over: with missing counts, and without old replicas to compare with. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scenario_int.h"
#include "scheduler/features/canary/reports.h"
#include "scheduler/features/canary/verdict.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/state/release/canary.h"

static struct scenario sc;
static struct buf trace;
static struct proxy_reports reports;
static enum verdict proposed;

static struct route_node {
    char name[3];
    struct proxy_report report;
    Orlop__NodeCanaries message;
    Orlop__NodeCanary canary, *list[1];
    Orlop__CanaryCounts counts;
} n2 = {.name = "n2"}, n3 = {.name = "n3"};

typeof(sched_propose_one) __wrap_sched_propose_one;
typeof(proxy_reports_poll) __wrap_proxy_reports_poll;

int __wrap_sched_propose_one(struct sched *, Orlop__Entry__WhatCase what, void *body, sched_cb,
                             void *) {
    const Orlop__EntryCanaryVerdict *e = body;
    assert_int_equal(what, ORLOP__ENTRY__WHAT_CANARY_VERDICT);
    proposed = e->promote ? VERDICT_PROMOTE : VERDICT_REVERT;
    return 0;
}

void __wrap_proxy_reports_poll(struct proxy_reports *, struct sched *, uint32_t,
                               const ProtobufCMessageDescriptor *) {
}

static void set_route_nodes(void) {
    Orlop__RouteSetRequest q = ORLOP__ROUTE_SET_REQUEST__INIT;
    Orlop__Routing routing = ORLOP__ROUTING__INIT;
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    routing.nodes = (const char *[]){n2.name, n3.name};
    routing.n_nodes = 2;
    routing.http_port = 80;
    routing.https_port = 443;
    id.client = (ProtobufCBinaryData){16, (uint8_t[16]){9}};
    id.number = 1;
    q.request = &id;
    q.wanted = &routing;
    scenario__apply_one(&sc, ORLOP__ENTRY__WHAT_ROUTE_SET, &q);
}

#define STEP "$ settle\n$ obey\n$ settle\n$ time +60000\n"
#define RUN "\n$ apply a\n" STEP STEP STEP
#define WEB "\n$ service web route=a.test canary=50 "
#define DEPLOY(image) "$ network default" WEB "net=default image=" image RUN

static const char side_by_side[] = DEPLOY("v1") DEPLOY("v2");
static const char stop_first[] =
    "$ network n\n$ volume data" WEB "net=n mount=data:/d image=v1" RUN
    "$ network n\n$ volume data" WEB "net=n mount=data:/d image=v2" RUN;
static const char replaced_network[] = "$ network n subnet=10.94.0.0/24" WEB "net=n image=v1" RUN
                                       "$ network n subnet=10.94.1.0/24" WEB "net=n image=v2" RUN;
static const char other_network[] = "$ network n\n$ network m" WEB "replicas=2 net=n image=v1" RUN
                                    "$ network n\n$ network m" WEB "replicas=2 net=m image=v2" RUN;

/* The replicas run on n1. The scenario's time is in 1970, so the stage is over by the leader's clock. */
static int setup(void **state) {
    buf_init(&trace, 1 << 20);
    sc = (struct scenario){.out = &trace, .acks = true, .now_ms = 1000000};
    state_init(&sc.s);
    manifest_text_init(&sc.manifest);
    sc.s.inc = 1;
    sc.s.rules = STATE_VERSION_NEWEST;
    scenario__lines(&sc, "$ node n1");
    scenario__lines(&sc, *state);
    scenario__lines(&sc, "$ node n2\n$ node n3");
    set_route_nodes();
    assert_true(canary_is_undecided(state_service(&sc.s, "a", "web")));
    return 0;
}

static int teardown(void **) {
    map_fini(&reports.nodes);
    scenario__fini(&sc);
    buf_fini(&trace);
    return 0;
}

/* Each revision has served REQUESTS through N. The report stays fresh for an hour. */
static void report(struct route_node *n, uint64_t requests) {
    const struct service *svc = state_service(&sc.s, "a", "web");
    n->counts = (Orlop__CanaryCounts){.new_requests = requests, .old_requests = requests};
    n->canary = (Orlop__NodeCanary){
        .app = svc->app->name, .service = svc->name, .id = canary_id(svc), .counts = &n->counts};
    n->list[0] = &n->canary;
    n->message = (Orlop__NodeCanaries){.canaries = n->list, .n_canaries = 1};
    n->report.message = &n->message;
    n->report.received_ms = clock_mono_ms() + 3600000;
    assert_int_equal(map_set(&reports.nodes, n->name, &n->report), 0);
}

static enum verdict verdict(void) {
    struct sched leader = {.state = sc.s, .ready = true};
    leader.feature_data[feature_index(&canary_feature)] = &reports;
    proposed = VERDICT_WAIT;
    canary_feature.tick(&leader, true);
    return proposed;
}

static void test_every_route_node_must_report(void **) {
    assert_int_equal(verdict(), VERDICT_WAIT);
    report(&n2, 100);
    assert_int_equal(verdict(), VERDICT_WAIT);
    report(&n3, 0);
    assert_int_equal(verdict(), VERDICT_PROMOTE);
}

static void test_unusable_counts_are_missing(void **) {
    report(&n2, 100);
    report(&n3, 100);
    n3.report.received_ms = clock_mono_ms() - 60000;
    assert_int_equal(verdict(), VERDICT_WAIT);
    report(&n3, 100);
    n3.canary.id--;
    assert_int_equal(verdict(), VERDICT_WAIT);
    report(&n3, 100);
    n3.counts.old_errors = 101;
    assert_int_equal(verdict(), VERDICT_WAIT);
}

static void test_partial_counts_can_revert(void **) {
    report(&n2, 100);
    n2.counts.new_errors = 100;
    assert_int_equal(verdict(), VERDICT_REVERT);
}

static void test_a_down_node_may_have_all_the_traffic(void **) {
    scenario__lines(&sc, "$ down n3");
    report(&n2, 0);
    assert_int_equal(verdict(), VERDICT_WAIT);
    report(&n2, 100);
    assert_int_equal(verdict(), VERDICT_PROMOTE);
    scenario__lines(&sc, "$ down n2");
    assert_int_equal(verdict(), VERDICT_WAIT);
}

static void test_a_canary_that_missed_its_share_is_reverted(void **) {
    report(&n2, 1000);
    report(&n3, 0);
    n2.counts.new_requests = 1;
    assert_int_equal(verdict(), VERDICT_REVERT);
}

static void test_a_canary_that_the_proxies_cannot_reach_is_reverted(void **) {
    report(&n2, 0);
    report(&n3, 0);
    assert_int_equal(verdict(), VERDICT_REVERT);
}

/* While the counts of n3 are missing, only the early limit applies. */
static void test_fixed_limits_apply_without_old_replicas(void **) {
    report(&n2, 100);
    n2.counts.old_requests = 1;
    n2.counts.new_errors = 100;
    assert_int_equal(verdict(), VERDICT_REVERT);
    n2.counts.new_errors = 20;
    assert_int_equal(verdict(), VERDICT_WAIT);
    report(&n3, 0);
    assert_int_equal(verdict(), VERDICT_REVERT);
    n2.counts.new_errors = 10;
    assert_int_equal(verdict(), VERDICT_PROMOTE);
}

#define TEST_WITH(test, script)                                                                    \
    { #test " " #script, test, setup, teardown, (void *) (uintptr_t) script }
#define TEST(test) TEST_WITH(test, side_by_side)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_every_route_node_must_report),
        TEST(test_unusable_counts_are_missing),
        TEST(test_partial_counts_can_revert),
        TEST(test_a_down_node_may_have_all_the_traffic),
        TEST(test_a_canary_that_missed_its_share_is_reverted),
        TEST_WITH(test_a_canary_that_the_proxies_cannot_reach_is_reverted, other_network),
        TEST_WITH(test_fixed_limits_apply_without_old_replicas, stop_first),
        TEST_WITH(test_fixed_limits_apply_without_old_replicas, replaced_network),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
