// SPDX-License-Identifier: Apache-2.0
/* Which containers the verbs of a container's life are for, and when they have done their work. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "cli/client/wait.h"
#include "cli/operations/containers/lifecycle.h"
#include "proto/base/mem.h"

#define VERB(name) ORLOP__LIFE_VERB__LIFE_##name
#define STATE(name) ORLOP__TASK_STATE__##name

static char old[] = "1.1.1", other[] = "1.2.1";

/* What `docker compose` (a service is named) and `docker` (the container is) say. */
static void test_life_is_for_those_that_docker_means(void **state) {
    (void) state;
    static const struct {
        Orlop__LifeVerb verb;
        Orlop__TaskState state;
        bool paused, concerned;
        const char *of_service, *of_container;
    } cases[] = {
        {VERB(STOP), STATE(RUNNING), false, true, NULL, NULL},
        {VERB(STOP), STATE(SHUTDOWN), false, true, NULL, NULL},
        {VERB(START), STATE(RUNNING), false, false, NULL, NULL},
        {VERB(START), STATE(COMPLETE), false, true, NULL, NULL},
        {VERB(RESTART), STATE(FAILED), false, true, NULL, NULL},
        {VERB(KILL), STATE(RUNNING), true, true, NULL, NULL},
        {VERB(KILL), STATE(SHUTDOWN), false, false, NULL, "is not running"},
        {VERB(PAUSE), STATE(RUNNING), false, true, NULL, NULL},
        {VERB(PAUSE), STATE(RUNNING), true, false, "is already paused", "is already paused"},
        {VERB(PAUSE), STATE(SHUTDOWN), false, false, NULL, "is not running"},
        {VERB(UNPAUSE), STATE(RUNNING), true, true, NULL, NULL},
        {VERB(UNPAUSE), STATE(RUNNING), false, false, "is not paused", "is not paused"},
        {VERB(UNPAUSE), STATE(SHUTDOWN), false, false, NULL, "is not running"},
        {VERB(REMOVE), STATE(SHUTDOWN), false, true, NULL, NULL},
        {VERB(REMOVE), STATE(RUNNING), false, false, NULL, "is running: stop it first, or use -f"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        Orlop__TaskStatus s = ORLOP__TASK_STATUS__INIT;
        Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
        s.state = cases[i].state;
        t.status = &s;
        t.paused = cases[i].paused;
        assert_int_equal(lifecycle_command_applies(cases[i].verb, &t), cases[i].concerned);
        const char *service = lifecycle_refusal_reason(cases[i].verb, &t, false);
        const char *container = lifecycle_refusal_reason(cases[i].verb, &t, true);
        assert_string_equal(service ? service : "", cases[i].of_service ? cases[i].of_service : "");
        assert_string_equal(container ? container : "",
                            cases[i].of_container ? cases[i].of_container : "");
    }
}

static void test_unpause_cancels_a_pending_pause(void **) {
    Orlop__TaskStatus s = ORLOP__TASK_STATUS__INIT;
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    s.state = STATE(RUNNING);
    t.status = &s;
    t.pausing = true;
    assert_true(lifecycle_command_applies(VERB(UNPAUSE), &t));
}

static void test_life_is_followed_until_it_is_done(void **state) {
    (void) state;
    enum { NEVER, EVER }; /* whether it has run */
    static const struct {
        const char *name;
        Orlop__LifeVerb verb;
        enum lifecycle_wait wait;
        char *task; /* NULL: there is none */
        Orlop__TaskState state;
        Orlop__Health health;
        int started;
        bool current;
        enum progress_mark want;
    } cases[] = {
        {"stops", VERB(STOP), 0, old, STATE(STOPPING), 0, EVER, true, PROGRESS_BUSY},
        {"stopped", VERB(STOP), 0, old, STATE(SHUTDOWN), 0, EVER, true, PROGRESS_DONE},
        {"started by others", VERB(STOP), 0, other, STATE(RUNNING), 0, EVER, true, PROGRESS_DONE},
        {"still the old one", VERB(START), 0, old, STATE(SHUTDOWN), 0, EVER, false, PROGRESS_BUSY},
        {"starts", VERB(START), 0, other, STATE(PREPARING), 0, NEVER, false, PROGRESS_BUSY},
        {"runs", VERB(START), 0, other, STATE(RUNNING), 1, EVER, false, PROGRESS_DONE},
        {"ended at once", VERB(START), 0, other, STATE(FAILED), 0, EVER, false, PROGRESS_DONE},
        {"others wait for its end", VERB(RESTART), LIFECYCLE_COMPLETED, other, STATE(RUNNING), 0,
         EVER, true, PROGRESS_BUSY},
        {"and it came", VERB(RESTART), LIFECYCLE_COMPLETED, other, STATE(COMPLETE), 0, EVER, true,
         PROGRESS_DONE},
        {"but badly", VERB(RESTART), LIFECYCLE_COMPLETED, other, STATE(FAILED), 0, EVER, true,
         PROGRESS_FAILED},
        {"no such program", VERB(START), 0, other, STATE(FAILED), 0, NEVER, false, PROGRESS_FAILED},
        {"removed", VERB(START), 0, NULL, 0, 0, NEVER, false, PROGRESS_FAILED},
        {"not yet replaced", VERB(RESTART), 1, old, STATE(RUNNING), 0, EVER, false, PROGRESS_BUSY},
        {"stop unheard", VERB(START), 0, old, STATE(RUNNING), 0, EVER, true, PROGRESS_DONE},
        {"not yet healthy", VERB(RESTART), 1, other, STATE(RUNNING), 1, EVER, true, PROGRESS_BUSY},
        {"healthy", VERB(RESTART), 1, other, STATE(RUNNING), 2, EVER, true, PROGRESS_DONE},
        {"unhealthy", VERB(RESTART), 1, other, STATE(RUNNING), 3, EVER, true, PROGRESS_FAILED},
        {"a job's end", VERB(RESTART), 2, other, STATE(COMPLETE), 0, EVER, false, PROGRESS_DONE},
        {"its error", VERB(RESTART), 2, other, STATE(FAILED), 0, EVER, false, PROGRESS_FAILED},
        {"dies", VERB(KILL), 0, old, STATE(RUNNING), 0, EVER, true, PROGRESS_BUSY},
        {"goes", VERB(REMOVE), 0, old, STATE(SHUTDOWN), 0, EVER, false, PROGRESS_BUSY},
        {"gone", VERB(REMOVE), 0, NULL, 0, 0, EVER, false, PROGRESS_DONE},
        {"not yet frozen", VERB(PAUSE), 0, old, STATE(RUNNING), 0, EVER, true, PROGRESS_BUSY},
        {"ended before", VERB(PAUSE), 0, old, STATE(FAILED), 0, EVER, true, PROGRESS_DONE},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        Orlop__TaskStatus s = ORLOP__TASK_STATUS__INIT;
        Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
        s.state = cases[i].state;
        s.health = cases[i].health;
        s.started_unix_ms = cases[i].started == EVER ? 1 : 0;
        t.status = &s;
        t.task = cases[i].task;
        t.current = cases[i].current;
        t.want = ORLOP__WANT__WANT_RUN;
        enum progress_mark got =
            lifecycle_progress(cases[i].verb, cases[i].wait, cases[i].task ? &t : NULL, old);
        if (got != cases[i].want) print_error("%s: %d\n", cases[i].name, got);
        assert_int_equal(got, cases[i].want);
    }
}

static void test_life_that_others_have_stopped_is_no_restart(void **) {
    Orlop__TaskStatus s = ORLOP__TASK_STATUS__INIT;
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    s.state = STATE(SHUTDOWN);
    s.started_unix_ms = 1;
    t.status = &s;
    t.task = other;
    assert_int_equal(lifecycle_progress(VERB(RESTART), LIFECYCLE_HEALTHY, &t, old), PROGRESS_DONE);
    t.stopped = true;
    assert_int_equal(lifecycle_progress(VERB(RESTART), LIFECYCLE_HEALTHY, &t, old),
                     PROGRESS_FAILED);
    assert_int_equal(lifecycle_progress(VERB(START), LIFECYCLE_STARTED, &t, old),
                     PROGRESS_DONE); /* it had */
}

static void test_wait_ends_only_when_a_blocker_persists(void **) {
    enum { DAY_MS = 86400000 };
    struct wait w = wait_start(0, 0);
    assert_int_equal(wait_check(&w, true, 0), WAIT_CONTINUE);
    assert_int_equal(wait_check(&w, false, DAY_MS), WAIT_CONTINUE);
    assert_int_equal(wait_long_poll_ms(&w, DAY_MS), WAIT_POLL_MS);
    assert_int_equal(wait_check(&w, true, DAY_MS), WAIT_CONTINUE);
    assert_int_equal(wait_check(&w, true, DAY_MS + WAIT_BLOCKED_MS - 1), WAIT_CONTINUE);
    assert_int_equal(wait_long_poll_ms(&w, DAY_MS + WAIT_BLOCKED_MS - 1), 1);
    assert_int_equal(wait_check(&w, true, DAY_MS + WAIT_BLOCKED_MS), WAIT_BLOCKED);
}

static void test_wait_with_a_timeout_outlasts_blockers(void **) {
    struct wait w = wait_start(60, 0);
    assert_int_equal(wait_check(&w, true, 0), WAIT_CONTINUE);
    assert_int_equal(wait_check(&w, true, 59999), WAIT_CONTINUE);
    assert_int_equal(wait_check(&w, false, 60000), WAIT_TIMED_OUT);
    assert_int_equal(wait_long_poll_ms(&w, 60001), 0);
}

static void test_life_is_blocked_by_other_replicas_only_while_queued(void **) {
    static char down[] = "node n2 is down";
    Orlop__ServiceStatus s = ORLOP__SERVICE_STATUS__INIT;
    Orlop__TaskStatus status = ORLOP__TASK_STATUS__INIT;
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    s.blocker = down;
    status.state = STATE(RUNNING);
    t.status = &status;
    t.want = ORLOP__WANT__WANT_RUN;
    t.task = old;
    assert_string_equal(lifecycle_blocker(VERB(RESTART), &s, &t, old), down);
    assert_string_equal(lifecycle_blocker(VERB(STOP), &s, &t, old), "");
    t.task = other;
    assert_string_equal(lifecycle_blocker(VERB(RESTART), &s, &t, old), "");
}

static void test_life_says_what_it_waits_for(void **) {
    static char pace[] = "replacing 2 replicas";
    Orlop__ServiceStatus s = ORLOP__SERVICE_STATUS__INIT;
    Orlop__TaskStatus status = ORLOP__TASK_STATUS__INIT;
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    s.detail = pace;
    status.state = STATE(RUNNING);
    t.status = &status;
    t.want = ORLOP__WANT__WANT_RUN;
    t.task = old;
    assert_string_equal(lifecycle_wait_reason(VERB(RESTART), &s, &t, old), pace);
    assert_string_equal(lifecycle_blocker(VERB(RESTART), &s, &t, old), "");
    t.want = ORLOP__WANT__WANT_STOP;
    assert_string_equal(lifecycle_wait_reason(VERB(STOP), &s, &t, old), "waiting for it to exit");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unpause_cancels_a_pending_pause),
        cmocka_unit_test(test_life_is_for_those_that_docker_means),
        cmocka_unit_test(test_life_is_followed_until_it_is_done),
        cmocka_unit_test(test_life_that_others_have_stopped_is_no_restart),
        cmocka_unit_test(test_life_is_blocked_by_other_replicas_only_while_queued),
        cmocka_unit_test(test_life_says_what_it_waits_for),
        cmocka_unit_test(test_wait_ends_only_when_a_blocker_persists),
        cmocka_unit_test(test_wait_with_a_timeout_outlasts_blockers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
