// SPDX-License-Identifier: Apache-2.0
/* Which problem follows from which, when a chat is told, and what a new leader resumes from. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/mem.h"
#include "scenario_int.h"
#include "scheduler/core/problem_privacy.h"
#include "scheduler/features/webhooks/incidents.h"
#include "scheduler/features/webhooks/progress.h"
#include "scheduler/problems/causes.h"
#include "scheduler/problems/derive.h"
#include "scheduler/problems/journal_records.h"

static struct scenario sc;
static struct buf trace, sent;
static struct problem_table table;
static struct incidents chat;
static struct journal_records records;
static Orlop__StoredWebhook webhook;

static void on_changed(void *, const char *key, const Orlop__ChatIncident *told) {
    assert_int_equal(journal_records_stage(&records, key, told ? &told->base : NULL), 0);
    if (!told || !*told->message) return;
    assert_true(strlen(told->message) <= PAYLOAD_TEXT_MAX);
    buf_printf(&sent, "%s|", told->message);
}

static int setup(void **) {
    buf_init(&trace, 1 << 20);
    buf_init(&sent, 1 << 20);
    sc = (struct scenario){.out = &trace, .acks = true, .now_ms = 1000000};
    state_init(&sc.s);
    manifest_text_init(&sc.manifest);
    sc.s.inc = 1;
    sc.s.rules = STATE_VERSION_NEWEST;
    chat = (struct incidents){.changed = on_changed};
    orlop__stored_webhook__init(&webhook);
    scenario__lines(&sc,
                    "$ node n1 memory=1024\n$ service web\n$ apply a\n$ settle\n$ obey\n$ settle");
    return 0;
}

static int teardown(void **) {
    incidents_fini(&chat);
    journal_records_fini(&records);
    problem_table_clear(&table);
    scenario__fini(&sc);
    buf_fini(&trace);
    buf_fini(&sent);
    return 0;
}

static const struct service *web(void) {
    return state_service(&sc.s, "a", "web");
}

static void add(void *, const Orlop__Problem *found, int64_t delay_ms) {
    char cause[PROBLEM_KEY_MAX];
    Orlop__Problem m = *found;
    m.cause = (char *) problem_find_cause(&table, &sc.s, found, cause);
    assert_int_equal(problem_table_add(&table, &m, delay_ms, sc.now_ms), 0);
}

typedef unsigned _BitInt(PROBLEM__KINDS) kind_set;
#define KIND(name) ((kind_set) 1 << PROBLEM_##name)

/* Replaces the problems of n1 and web with KINDS. Two passes, because a cause may be found after its follower. */
static void find(kind_set kinds) {
    const struct problem_sink to = {.add = add, .now_ms = sc.now_ms};
    for (int pass = 0; pass < 2; pass++) {
        for (enum problem_kind k = 0; k < PROBLEM__KINDS; k++) {
            const bool of_node = k < PROBLEM_UNAVAILABLE;
            const struct finding f = {
                .kind = k, .node = of_node ? "n1" : NULL, .service = of_node ? NULL : web()};
            if (kinds >> k & 1) problem_report(&to, f, "text");
        }
        problem_table_end_pass(&table, "", INT64_MAX);
        problem_table_end_pass(&table, "a", INT64_MAX);
    }
}

static const char *cause_of(const char *key) {
    return problem_table_get(&table, strstr(key, "/a/") ? "a" : "", key)->m.cause;
}

static void tick(bool adopt) {
    const struct incident_inputs in = {&table, &sc.s, &webhook, sc.now_ms, sc.now_ms, adopt};
    assert_int_equal(incidents_update(&chat, &in), 0);
}

/* The messages, each followed by "|", while KINDS last for SECONDS. */
static const char *during(unsigned seconds, kind_set kinds) {
    buf_reset(&sent);
    for (unsigned i = 0; i < seconds; i++, sc.now_ms += 1000) {
        find(kinds);
        incidents_confirm_messages(&chat, &(struct map){0});
        tick(false);
    }
    return buf_str(&sent);
}

static void assert_one_message(const char *messages, const char *start) {
    if (!str_starts(messages, start) || strchr(messages, '|')[1])
        fail_msg("expected %s, got %s", start, messages);
}

static void test_symptoms_follow_the_root_of_their_service(void **) {
    find(KIND(UNAVAILABLE) | KIND(ROUTE_ERRORS) | KIND(SNAPSHOT_FAILED));
    assert_string_equal(cause_of("route.errors/a/web/"), "service.unavailable/a/web/");
    find(KIND(UNAVAILABLE) | KIND(ROUTE_ERRORS) | KIND(SNAPSHOT_FAILED) | KIND(OOM_KILLED));
    assert_string_equal(cause_of("route.errors/a/web/"), "service.oom_killed/a/web/");
    assert_string_equal(cause_of("service.unavailable/a/web/"), "service.oom_killed/a/web/");
    assert_string_equal(cause_of("service.oom_killed/a/web/"), "");
    assert_string_equal(cause_of("snapshot.failed/a/web/"), "");
}

static void test_a_failed_migration_is_one_incident(void **) {
    find(KIND(JOB_FAILED));
    assert_string_equal(cause_of("job.failed/a/web/"), "");
    find(KIND(JOB_FAILED) | KIND(ROLLOUT_FAILED));
    assert_string_equal(cause_of("job.failed/a/web/"), "rollout.failed/a/web/");
}

static void test_a_job_that_fails_with_its_apps_node_follows_it(void **) {
    scenario__lines(&sc, "$ down n1");
    find(KIND(NODE_DOWN) | KIND(JOB_FAILED));
    assert_string_equal(cause_of("job.failed/a/web/"), "node.down///n1");
}

static void test_a_node_explains_no_older_problem_and_stays_the_cause(void **) {
    find(KIND(CRASH_LOOP));
    scenario__lines(&sc, "$ time +600000\n$ down n1");
    find(KIND(CRASH_LOOP) | KIND(NODE_DOWN) | KIND(SCHEDULER_DOWN) | KIND(ROUTE_ERRORS));
    assert_string_equal(cause_of("service.crash_loop/a/web/"), "");
    assert_string_equal(cause_of("scheduler.down///n1"), "node.down///n1");
    find(KIND(ROUTE_ERRORS));
    assert_string_equal(cause_of("route.errors/a/web/"), "node.down///n1");
}

static void test_only_a_recent_release_is_suspect(void **) {
    assert_false(problem_release_is_suspect(web(), sc.now_ms));
    scenario__lines(&sc, "$ service web image=v2\n$ apply a\n$ rest");
    assert_true(problem_release_is_suspect(web(), sc.now_ms));
    assert_false(problem_release_is_suspect(web(), sc.now_ms + CAUSE_RELEASE_MS));
    scenario__lines(&sc, "$ down n1");
    assert_false(problem_release_is_suspect(web(), sc.now_ms));
}

static void test_a_first_start_is_no_outage_for_a_while(void **) {
    assert_false(problems_is_first_start(web(), sc.now_ms));
    scenario__lines(&sc, "$ service web\n$ apply b\n$ settle");
    const struct service *svc = state_service(&sc.s, "b", "web");
    assert_true(problems_is_first_start(svc, sc.now_ms));
    assert_false(problems_is_first_start(svc, sc.now_ms + PROBLEM_FIRST_START_MS));
}

static void test_a_lone_problem_reads_like_its_events(void **) {
    assert_one_message(during(1, KIND(DISK_LOW)),
                       "[warning] problem.opened n1: node.disk_low: text\n");
    assert_string_equal(during(2, 0),
                        "[ok] problem.resolved n1: this has ended (was node.disk_low: text)|");
    assert_int_equal(map_len(&chat.by_key), 0);
}

static void test_one_message_for_each_phase(void **) {
    const kind_set node = KIND(NODE_DOWN) | KIND(SCHEDULER_DOWN), rest = KIND(STANDBY_MISSING);
    scenario__lines(&sc, "$ down n1");
    assert_string_equal(during(5, KIND(SCHEDULER_DOWN)), "");
    assert_string_equal(during(5, node), "");
    assert_one_message(during(60, node | KIND(UNAVAILABLE)),
                       "[critical] outage: node.down: text\n");
    assert_non_null(strstr(buf_str(&sent), "\n- [critical] service.unavailable a/web: text\n"));
    assert_string_equal(during(20, node), "");
    assert_string_equal(during(60, node | KIND(ROUTE_ERRORS) | rest), "");
    assert_one_message(during(60, node | rest),
                       "[critical] outage ended, cause remains: node.down");
    assert_one_message(during(60, rest), "[warning] recovered, warnings remain (was node.down");
    assert_string_equal(during(60, 0), "[ok] incident resolved (was node.down: text)|");
}

static void test_a_blocked_failover_is_news(void **) {
    const kind_set outage = KIND(NODE_DOWN) | KIND(UNAVAILABLE);
    scenario__lines(&sc, "$ down n1");
    assert_one_message(during(20, outage), "[critical] outage");
    assert_non_null(strstr(during(20, outage | KIND(FAILOVER_BLOCKED)), "orlop failover -p a web"));
    assert_string_equal(during(60, outage), "");
}

static void test_the_chat_of_an_app_is_not_told_about_the_node(void **) {
    webhook.app = "a";
    scenario__lines(&sc, "$ down n1");
    assert_one_message(during(20, KIND(NODE_DOWN) | KIND(UNAVAILABLE) | KIND(ROUTE_ERRORS)),
                       "[critical] outage:\n- ");
    assert_null(strstr(buf_str(&sent), "n1"));

    Orlop__Problem m = problem_table_get(&table, "a", "route.errors/a/web/")->m;
    m.tenant = "acme";
    assert_true(problem_cause_is_private(&m));
}

static void test_a_new_chat_gets_only_the_end_of_an_open_problem(void **) {
    find(KIND(NODE_DOWN));
    tick(true);
    assert_int_equal(sent.len, 0);
    assert_string_equal(during(20, KIND(NODE_DOWN)), "");
    assert_one_message(during(1, 0), "[ok] problem.resolved n1");
}

static size_t replicate(void) {
    size_t n = 0;
    for (Orlop__JournalRecord *staged; journal_records_list(&records.staged, &staged, 1); n++) {
        SCOPED_ARENA(a, 1 << 20);
        assert_int_equal(journal_records_apply(&records, arena_copy(&a, &staged->base)), 0);
    }
    return n;
}

/* Returns the messages that the new leader sends at once. */
static const char *change_leader(void) {
    Orlop__JournalRecord *m;
    SCOPED_ARENA(a, 1 << 20);
    replicate();
    incidents_fini(&chat);
    buf_reset(&sent);
    assert_int_equal(journal_records_list(&records.logged, &m, 1), 1);
    const void *told =
        arena_unpack(&a, &orlop__chat_incident__descriptor, m->value.data, m->value.len);
    assert_int_equal(incidents_restore(&chat, m->key, told), 0);
    return buf_str(&sent);
}

static void test_a_new_leader_repeats_only_an_undelivered_message(void **) {
    during(1, KIND(DISK_LOW));
    assert_one_message(change_leader(), "[warning] problem.opened n1");
    during(1, KIND(DISK_LOW));
    assert_string_equal(change_leader(), "");
    assert_string_equal(during(60, KIND(DISK_LOW)), "");
    assert_int_equal(replicate(), 0);
    assert_one_message(during(2, 0), "[ok] problem.resolved n1");
    replicate();
    assert_int_equal(map_len(&records.logged), 0);
}

static void test_progress_stays_before_queued_events(void **) {
    Orlop__WebhookProgress p = ORLOP__WEBHOOK_PROGRESS__INIT;
    Orlop__Event logged = ORLOP__EVENT__INIT, local = ORLOP__EVENT__INIT;
    struct list queue;
    logged.idx = 7;
    logged.time_unix_ms = 900;
    local.time_unix_ms = 500;
    progress_advance(&p, &logged);
    assert_true(progress_is_before(&p, &local));
    progress_advance(&p, &local);
    assert_false(progress_is_before(&p, &logged) || progress_is_before(&p, &local));

    auto_free struct webhook_payload *queued = payload_new(&local, "id", "");
    list_init(&queue);
    list_add_tail(&queue, &queued->link);
    progress_rewind(&p, &queue);
    assert_true(progress_is_before(&p, &local) && !progress_is_before(&p, &logged) &&
                p.waiting == 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_symptoms_follow_the_root_of_their_service),
        TEST(test_a_failed_migration_is_one_incident),
        TEST(test_a_job_that_fails_with_its_apps_node_follows_it),
        TEST(test_a_node_explains_no_older_problem_and_stays_the_cause),
        TEST(test_only_a_recent_release_is_suspect),
        TEST(test_a_first_start_is_no_outage_for_a_while),
        TEST(test_a_lone_problem_reads_like_its_events),
        TEST(test_one_message_for_each_phase),
        TEST(test_a_blocked_failover_is_news),
        TEST(test_the_chat_of_an_app_is_not_told_about_the_node),
        TEST(test_a_new_chat_gets_only_the_end_of_an_open_problem),
        TEST(test_a_new_leader_repeats_only_an_undelivered_message),
        TEST(test_progress_stays_before_queued_events),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
