// SPDX-License-Identifier: Apache-2.0
/* Blocked links: which nodes are isolated, and what placement and rollouts do about it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/mem.h"
#include "scenario_int.h"
#include "scheduler/api/describe.h"
#include "scheduler/api/problem_list.h"
#include "scheduler/features/links/isolation.h"
#include "scheduler/session/serving.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

static struct scenario sc;
static struct buf trace, text;

#define RUN "$ settle\n$ obey\n$ settle\n"
#define DEPLOY(options) "$ network default\n$ service web net=default " options "\n$ apply a\n" RUN

static int setup(void **) {
    buf_init(&trace, 1 << 20);
    buf_init(&text, 1 << 20);
    sc = (struct scenario){.out = &trace, .acks = true, .now_ms = 1000000};
    state_init(&sc.s);
    manifest_text_init(&sc.manifest);
    sc.s.inc = 1;
    sc.s.rules = STATE_VERSION_NEWEST;
    scenario__lines(&sc, "$ node n1\n$ node n2\n$ node n3");
    return 0;
}

static int teardown(void **) {
    scenario__fini(&sc);
    buf_fini(&trace);
    buf_fini(&text);
    return 0;
}

static const struct node *node(char digit) {
    return state_node_numbered(&sc.s, (uint32_t) (digit - '0'));
}

/* Records PAIRS of node numbers, such as "12 23". Returns the isolated nodes: "WITHOUT ROUTES/WITH ROUTES". */
static const char *block(const char *pairs) {
    struct blocked_link links[8];
    size_t n = 0;
    SCOPED_ARENA(a, 1 << 20);
    for (size_t i = 0; i < strlen(pairs); i += 3)
        links[n++] = (struct blocked_link){node(pairs[i]), node(pairs[i + 1])};
    Orlop__BlockedLinks *m = isolation_find_isolated_nodes(&sc.s, links, n, &a);
    scenario__apply_one(&sc, ORLOP__ENTRY__WHAT_BLOCKED_LINKS, m);
    buf_reset(&text);
    for (size_t i = 0; i < m->n_nodes; i++)
        if (m->nodes[i]->isolated) buf_printf(&text, "%u", m->nodes[i]->number);
    buf_putc(&text, '/');
    for (size_t i = 0; i < m->n_nodes; i++)
        if (m->nodes[i]->isolated_for_routes) buf_printf(&text, "%u", m->nodes[i]->number);
    return buf_str(&text);
}

static void serve_routes_on_n2(void) {
    char name[] = "n2";
    const char *names = name;
    Orlop__RouteSetRequest q = ORLOP__ROUTE_SET_REQUEST__INIT;
    Orlop__Routing routing = ORLOP__ROUTING__INIT;
    routing.nodes = &names;
    routing.n_nodes = 1;
    routing.http_port = 80;
    routing.https_port = 443;
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){16, (uint8_t[16]){9}};
    id.number = 1;
    q.request = &id;
    q.wanted = &routing;
    scenario__apply_one(&sc, ORLOP__ENTRY__WHAT_ROUTE_SET, &q);
}

static const struct service *web(void) {
    return state_service(&sc.s, "a", "web");
}

/* The nodes of the live tasks after COMMANDS, oldest task first. In brackets: it gets no requests. */
static const char *after(const char *commands) {
    scenario__lines(&sc, commands);
    const struct serving v = serving_summarize_service(web(), NULL);
    buf_reset(&text);
    list_each_entry (const struct task, t, &web()->tasks, service_link) {
        if (rule_lives(t) && t->node)
            buf_printf(&text, serving_task_gets_requests(&v, t, 0) ? "%u" : "(%u)",
                       t->node->number);
    }
    return buf_str(&text);
}

static void test_which_end_is_isolated(void **) {
    assert_string_equal(block("12 21 32"), "2/2");
    assert_string_equal(block("12"), "12/12");
    assert_string_equal(block("12 23 13"), "23/23");
    serve_routes_on_n2();
    assert_string_equal(block("12"), "12/1");
    assert_string_equal(block("12 23"), "2/13");
    scenario__lines(&sc, "$ down n3");
    assert_string_equal(block("21"), "2/1");
    assert_string_equal(block(""), "/");
    assert_null(sc.s.links);
}

static void test_yes_no_and_unknown(void **) {
    struct err why;
    after(DEPLOY("port=80:80") "$ say a-web-1 running attempt=2 silent=80");
    const struct task *t = state_newest(web(), 1);
    struct reach_query q = {.port = 80, .now_ms = sc.now_ms};
    assert_int_equal(reach_of(t, q, &why), REACH_UNKNOWN);
    q.now_ms += REACH_NO_PORT_MS;
    assert_int_equal(reach_of(t, q, &why), REACH_NO);
    assert_string_equal(why.text, "nothing listens on 80 in a-web-1");
    block("12");
    assert_int_equal(reach_of(t, (struct reach_query){.from = node('3')}, &why), REACH_YES);
    assert_int_equal(reach_of(t, (struct reach_query){.from = node('2')}, &why), REACH_NO);
    assert_string_equal(why.text, "container traffic between node n1 and node n2 is blocked");
    after("$ down n1");
    assert_int_equal(reach_of(t, q, &why), REACH_UNKNOWN);
}

static void test_isolated_node_is_the_last_resort(void **) {
    block("12 23");
    assert_string_equal(after(DEPLOY("replicas=3 prefer=node.id==n2")), "131");
    assert_string_equal(after("$ mode n1 cordoned\n$ mode n3 cordoned\n$ scale a web=4\n" RUN),
                        "1312");
    block("");
    assert_string_equal(after("$ mode n3 active\n$ scale a web=5\n" RUN), "13122");
}

static void test_app_with_routes_stays_with_its_proxy(void **) {
    serve_routes_on_n2();
    block("12 23");
    assert_string_equal(after(DEPLOY("replicas=2 route=a.test")), "22");
}

static void test_stop_first_update_stops_nothing(void **) {
    after(DEPLOY("partition=stop"));
    block("12 23");
    assert_string_equal(
        after(DEPLOY("partition=stop image=new where=node.id==n2") "$ time +6000\n" RUN), "1");
    assert_true(update_has_failed(web()));
    assert_non_null(strstr(web()->update.reason, "clients could not reach it on node n2"));
}

static void test_drain_waits_for_the_link(void **) {
    after(DEPLOY("port=80:80") "$ mode n3 cordoned");
    block("12 23");
    assert_string_equal(after("$ mode n1 draining\n" RUN), "1");
    block("");
    assert_string_equal(after(RUN "$ time +20000\n" RUN), "2");
}

static void test_drain_waits_also_while_the_monitor_hangs(void **) {
    after(DEPLOY("port=80:80") "$ mode n3 cordoned\n$ say a-web-1 running unmonitored");
    assert_int_equal(reach_of(state_task_named(&sc.s, "a-web-1"), (struct reach_query){0}, NULL),
                     REACH_UNKNOWN);
    block("12 23");
    assert_string_equal(after("$ mode n1 draining\n" RUN), "1");
}

static void block_link_during_update(void) {
    after(DEPLOY("port=80:80"));
    assert_string_equal(after(DEPLOY("port=80:80 image=new")), "(1)2");
    block("12 23");
    assert_string_equal(after("$ time +20000\n" RUN "$ blockers a"), "1(2)");
    assert_non_null(strstr(buf_str(&trace), "the old container keeps serving"));
}

static void test_update_continues_after_the_repair(void **) {
    block_link_during_update();
    block("");
    assert_string_equal(after(RUN), "2");
    assert_int_equal(web()->update.phase, ORLOP__UPDATE_PHASE__UPDATE_DONE);
}

static void test_update_fails_without_the_repair(void **) {
    block_link_during_update();
    assert_string_equal(after("$ time +60000\n" RUN), "1");
    assert_non_null(strstr(web()->update.reason, "clients cannot reach a-web-1"));
}

static void test_links_are_in_raft_snapshots(void **state) {
    static struct state copy;
    auto_free uint8_t *data = NULL;
    size_t len;
    (void) state;
    after(DEPLOY(""));
    block("12 13");
    assert_int_equal(state_encode(&sc.s, &data, &len), 0);
    state_init(&copy);
    assert_int_equal(state_decode(&copy, data, len, NULL), 0);
    assert_int_equal(reach_of(state_task_named(&copy, "a-web-1"), (struct reach_query){0}, NULL),
                     REACH_NO);
    state_fini(&copy);
}

static void test_route_switches_once_the_replacement_listens(void **) {
    after(DEPLOY("route=a.test"));
    after(DEPLOY("route=a.test image=new"));
    assert_string_equal(after("$ say a-web-1 running attempt=2 silent=80"), "1(2)");
    assert_string_equal(after("$ say a-web-1 running attempt=3"), "(1)2");
}

#define DB_ON(node) "$ service db net=default where=node.id==" node "\n"
#define NEEDS_DB(options) DEPLOY("needs=db:started " options)

static void collect_problem(void *ctx, const Orlop__Problem *m, int64_t) {
    if (strcmp(m->service, "web") == 0) buf_printf(ctx, "%s: %s", m->code, m->text);
}

static const char *problems_of_web(void) {
    struct describe d = {.s = &sc.s, .acked_idx = UINT64_MAX, .now_ms = sc.now_ms};
    const struct app_facts facts = problem_list_app_callbacks(&d);
    const struct problem_sink to = {.add = collect_problem, .ctx = &text, .now_ms = sc.now_ms};
    buf_reset(&text);
    arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
    assert_int_equal(problems_derive_app(&to, web()->app, &facts), 0);
    arena_fini(&d.arena);
    return buf_str(&text);
}

static void test_unreachable_dependency_is_a_problem(void **) {
    assert_string_equal(after(DB_ON("n2") NEEDS_DB("") RUN), "1");
    block("12 23");
    assert_string_equal(problems_of_web(),
                        "service.unreachable: a-web-1 is cut off from its dependency db: container "
                        "traffic between node n1 and node n2 is blocked");
    block("23");
    assert_string_equal(problems_of_web(), "");
}

/* Only n2 is isolated, and only n4 still reaches it. */
static void test_placement_follows_the_dependency(void **) {
    scenario__lines(&sc, "$ node n4");
    block("12 23");
    assert_string_equal(after(DB_ON("n2") NEEDS_DB("replicas=2") RUN), "44");
    assert_string_equal(after("$ mode n4 draining\n" RUN), "44");
    block("");
    assert_null(strchr(after(RUN "$ time +20000\n" RUN RUN "$ time +20000\n" RUN), '4'));
}

static void test_update_stays_with_an_isolated_dependency(void **) {
    after(DB_ON("n2") NEEDS_DB("prefer=node.id==n2") RUN);
    block("12 23");
    assert_string_equal(after(DB_ON("n2") NEEDS_DB("image=new") "$ time +20000\n" RUN), "2");
    assert_string_equal(after("$ mode n2 draining\n" RUN "$ time +20000\n" RUN), "1");
}

static void test_update_stays_with_an_isolated_dependent(void **) {
#define CLIENT "$ service client net=default needs=web:started where=node.id==n2\n"
    after(CLIENT DEPLOY("partition=stop prefer=node.id==n2") RUN);
    block("12 23");
    assert_string_equal(after(CLIENT DEPLOY("partition=stop image=new") RUN "$ time +20000\n" RUN),
                        "2");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_which_end_is_isolated),
        TEST(test_yes_no_and_unknown),
        TEST(test_isolated_node_is_the_last_resort),
        TEST(test_app_with_routes_stays_with_its_proxy),
        TEST(test_stop_first_update_stops_nothing),
        TEST(test_drain_waits_for_the_link),
        TEST(test_drain_waits_also_while_the_monitor_hangs),
        TEST(test_update_continues_after_the_repair),
        TEST(test_update_fails_without_the_repair),
        TEST(test_links_are_in_raft_snapshots),
        TEST(test_route_switches_once_the_replacement_listens),
        TEST(test_unreachable_dependency_is_a_problem),
        TEST(test_placement_follows_the_dependency),
        TEST(test_update_stays_with_an_isolated_dependency),
        TEST(test_update_stays_with_an_isolated_dependent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
