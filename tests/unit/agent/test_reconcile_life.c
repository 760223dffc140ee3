// SPDX-License-Identifier: Apache-2.0
/* What people tell a container, as its node does it: stop, kill, signals, pause, start again. */
#include <stdio.h>

#include "test_reconcile.h"

static void test_a_drain_waits_only_while_another_replica_serves(void **) {
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web", .address = 10};
    world_run(&w, &t);
    world_serves(&w, "web", "1.1.0", true); /* it alone */
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_expect(&w, "1.1.0 running>draining wanted=stop\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.1 STOPPING\n"
                     "1.1.0 ! forget\n"
                     "1.1.0 ! drain?\n"); /* until the maps are applied */

    struct world_task other = {.id = "1.2.0", .service = "web", .address = 11};
    world_run(&w, &other);
    world_serves(&w, "web", "1.3.0", true);
    other.want = WANT(STOP);
    world_want(&w, &other);
    world_expect(&w, "1.2.0 running>draining wanted=stop\n"
                     "1.2.0 ! unwatch\n"
                     "1.2.0 = 1.1 STOPPING\n"
                     "1.2.0 ! forget\n"
                     "1.2.0 ! drain? 1\n");
    world_serves(&w, "web", "1.3.0", false);
    world_simple(&w, REC_EV_DRAINED, "1.1.0");
    world_forget(&w);
    world_tick(&w, REC_DRAIN_CHECK_MS);
    world_expect(&w, "1.2.0 ! drain?\n");
}

static void test_a_timeout_of_people_is_the_grace(void **) {
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web"};
    world_run(&w, &t);
    t.want = WANT(STOP);
    t.orders = (Orlop__TaskOrders){.has_timeout = true, .timeout_ms = 60000};
    world_want(&w, &t);
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + 60000);
    t.orders.timeout_ms = 1000; /* stopped again, with less patience */
    world_want(&w, &t);
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + 1000);
    world_forget(&w);
    world_tick(&w, 1000);
    world_expect(&w, "1.1.0 stopping>closing grace over\n"
                     "1.1.0 ! close\n");
}

static void test_a_kill_waits_for_nothing(void **) {
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web", .address = 10, .restart = ALWAYS};
    world_run(&w, &t);
    world_serves(&w, "web", "1.3.0", true);
    world_forget(&w);
    t.want = WANT(STOP);
    t.orders.kill = true;
    world_want(&w, &t);
    world_expect(&w, "1.1.0 running>closing wanted=stop\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.1 STOPPING: killed by `orlop kill`\n"
                     "1.1.0 ! close\n");
    world_exited(&w, "1.1.0", 1, BY_KILL);
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->end, ORLOP__TASK_STATE__SHUTDOWN);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->run.exit_code, 137);
}

/* An agent that is killed may lose a signal, never send it twice. */
static void test_a_signal_is_passed_on_once(void **) {
    struct world_task t = {.id = "1.1.0", .service = "web", .restart = ALWAYS};
    t.orders = (Orlop__TaskOrders){.signals = 1, .last_signals = 10}; /* of before its start */
    world_list(&w, NULL, 0);
    world_run(&w, &t);
    t.orders = (Orlop__TaskOrders){.signals = 3, .last_signals = 10 << 16 | 1 << 8 | 12};
    world_want(&w, &t);
    world_expect(&w, "1.1.0 ! note\n"
                     "1.1.0 ! signal 1\n"
                     "1.1.0 ! signal 12\n");
    world_want(&w, &t);
    world_restart(&w, 1);
    struct rec_entry e = {.task = "1.1.0", .boot = 1, .attempt = 1, .pid = 42};
    world_list(&w, &e, 1);
    world_expect(&w, "1.1.0 new>running\n"
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.1 RUNNING\n"
                     "1.1.0 ! describe\n");
    t.orders.last = true; /* one that asked it to end */
    world_want(&w, &t);
    world_exited(&w, "1.1.0", 1, 15);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->end, ORLOP__TASK_STATE__FAILED);
}

static Orlop__TaskStatus suspended(bool is, const char *error) {
    Orlop__TaskStatus s;
    world_event(
        &w, (struct rec_event){
                .kind = REC_EV_SUSPENDED, .task = "1.1.0", .attempt = 1, .idx = is, .text = error});
    task_status(rec_task(&w.rec, "1.1.0"), &s);
    return s;
}

static void test_a_suspend_error_is_reported_until_a_success(void **) {
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    assert_string_equal(suspended(false, "disk full").reason, "cannot be suspended: disk full");
    assert_string_equal(suspended(true, "").reason, "");
    world_forget(&w);
    assert_true(suspended(true, "").suspended);
    world_expect(&w, "");
}

static void frozen(const char *text) {
    world_event(
        &w, (struct rec_event){.kind = REC_EV_FROZEN, .task = "1.1.0", .attempt = 1, .text = text});
}

static void test_a_pause_is_told_when_the_kernel_says_so(void **) {
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web"};
    world_run(&w, &t);
    t.orders = (Orlop__TaskOrders){.pause_boot = 1, .pause_attempt = 1};
    world_want(&w, &t);
    world_expect(&w, "1.1.0 ! note\n"
                     "1.1.0 ! freeze 1\n");
    world_tick(&w, REC_FREEZE_CHECK_MS);
    world_expect(&w, "1.1.0 ! freeze 1\n");
    world_tick(&w, 90); /* a tenant chooses how many take long, and for how long */
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + 50);
    world_tick(&w, 60000);
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + REC_RETRY_MS);
    world_forget(&w);
    frozen("");
    assert_true(rec_task(&w.rec, "1.1.0")->run.paused);
    world_expect(&w, "1.1.0 = 1.1 RUNNING\n");
    world_tick(&w, 1000);
    world_expect(&w, "");

    world_restart(&w, 1); /* the next agent finds out anew, and lets it go on when that is wanted */
    struct rec_entry e = {.task = "1.1.0", .boot = 1, .attempt = 1, .pid = 42};
    world_list(&w, &e, 1);
    world_expect(&w, "1.1.0 new>running\n"
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.1 RUNNING\n"
                     "1.1.0 ! describe\n"
                     "1.1.0 ! freeze 1\n");
    frozen("");
    world_restart(&w, 1);
    t.orders = (Orlop__TaskOrders){0};
    world_want(&w, &t);
    world_list(&w, &e, 1);
    world_expect(&w, "1.1.0 = 1.1 RUNNING\n"
                     "1.1.0 new>running\n"
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.1 RUNNING\n"
                     "1.1.0 ! describe\n"
                     "1.1.0 ! freeze\n"
                     "1.1.0 ! note\n"
                     "1.1.0 = 1.1 RUNNING\n");
}

static void test_a_paused_one_is_let_go_before_its_stop_signal(void **) {
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web"};
    t.orders = (Orlop__TaskOrders){.pause_boot = 1, .pause_attempt = 1};
    world_run(&w, &t);
    frozen("");
    world_forget(&w);
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_expect(&w, "1.1.0 running>stopping wanted=stop\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 ! freeze\n"
                     "1.1.0 ! note\n"
                     "1.1.0 = 1.1 STOPPING\n"
                     "1.1.0 ! signal\n");
}

static void test_who_goes_on_with_files_waits_until_they_are_left(void **) {
    world_list(&w, NULL, 0);
    struct world_task old = {.id = "1.1.0", .service = "db", .root = "1.1.0"};
    world_run(&w, &old);
    old.want = WANT(STOP);
    world_want(&w, &old);
    world_want(&w, &(struct world_task){.id = "1.2.0", .service = "db", .root = "1.1.0"});
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.2.0")->state, TASK_WAITING); /* not known to be gone */
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.2.0")->state, TASK_PREPARING);
}

static void test_a_stopped_dependency_keeps_nobody_waiting(void **) {
    world_list(&w, NULL, 0);
    struct world_task db = {.id = "1.1.0", .service = "db"};
    world_run(&w, &db);
    world_run(&w, &(struct world_task){
                      .id = "1.2.0", .service = "web", .depends = "db", .restart = ALWAYS});
    db.want = WANT(STOP);
    world_want(&w, &db);
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_exited(&w, "1.2.0", 1, EXIT_1);
    world_simple(&w, REC_EV_CLEANED, "1.2.0");
    world_tick(&w, REC_BACKOFF_MIN_MS);
    assert_int_equal(rec_task(&w.rec, "1.2.0")->state, TASK_PREPARING);
}

static void lease(uint64_t held) {
    world_event(&w, (struct rec_event){.kind = REC_EV_LEASE, .idx = held});
}

/* on_partition: stop */
static void test_what_must_not_run_twice_runs_under_a_lease(void **) {
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "db", .restart = ALWAYS, .fenced = true};
    world_want(&w, &t);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    lease(1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_PREPARING);
    world_event(&w, (struct rec_event){.kind = REC_EV_PREPARED, .task = "1.1.0"});
    world_started(&w, "1.1.0", 1);
    world_forget(&w);
    lease(0);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_STOPPING);
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    lease(1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_PREPARING);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->attempt, 2);
}

/* It may take long, and another machine may run the task by then. */
static void test_a_lease_that_ends_while_it_is_prepared(void **) {
    const struct rec_event prepared = {.kind = REC_EV_PREPARED, .task = "1.1.0"};
    world_list(&w, NULL, 0);
    lease(1);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "db", .fenced = true});
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_PREPARING);
    lease(0);
    world_event(&w, prepared);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    lease(1);
    world_event(&w, prepared);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_STARTING);
}

static void test_a_lost_lease_overrides_the_restart_policy(void **) {
    world_list(&w, NULL, 0);
    lease(1);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "db", .fenced = true});
    lease(0);
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    lease(1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_PREPARING);
}

/* A job runs once in all; and it has not completed. */
static void test_a_lost_lease_is_no_completion(void **) {
    world_list(&w, NULL, 0);
    lease(1);
    world_run(&w,
              &(struct world_task){.id = "1.1.0", .service = "job", .fenced = true, .job = true});
    lease(0);
    world_exited(&w, "1.1.0", 1, EXIT_0);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->end, ORLOP__TASK_STATE__FAILED);
}

static void test_a_standby_without_max_loss_needs_the_lease_only_to_start(void **) {
    world_list(&w, NULL, 0);
    lease(1);
    world_run(&w, &(struct world_task){
                      .id = "1.1.0", .service = "db", .restart = ALWAYS, .standby = true});
    lease(0);
    world_tick(&w, 3600000);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_RUNNING);
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_tick(&w, REC_BACKOFF_MAX_MS);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    lease(1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_PREPARING);
}

static void test_an_extension_counts_from_the_end_of_the_lease(void **) {
    world_list(&w, NULL, 0);
    lease(1);
    world_run(&w, &(struct world_task){
                      .id = "1.1.0", .service = "db", .standby = true, .lease_extra_ms = 9000});
    lease(0);
    world_tick(&w, 8000);
    lease(1);
    world_tick(&w, 8000);
    world_event(&w, (struct rec_event){.kind = REC_EV_LEASE, .expired_ms = 2000});
    assert_int_equal(rec_next_ms(&w.rec), w.rec.now_ms + 7000);
    world_tick(&w, 6999);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_RUNNING);
    world_tick(&w, 1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_STOPPING);
}

/* SIGKILL would be a power cut for its file systems. */
static void test_a_guest_writes_its_files_before_it_is_killed(void **) {
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web", .microvm = true};
    struct world_task other = {.id = "1.2.0", .service = "web", .microvm = true};
    world_run(&w, &t);
    world_run(&w, &other);
    t.want = other.want = WANT(STOP);
    t.orders.kill = other.orders.kill = true;
    world_want(&w, &t);
    world_expect(&w, "1.1.0 running>closing wanted=stop\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.1 STOPPING: killed by `orlop kill`\n"
                     "1.1.0 ! signal 64\n");
    world_exited(&w, "1.1.0", 1, BY_KILL);
    world_expect(&w, "1.1.0 ! forget 1\n"
                     "1.1.0 ! close\n");
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_want(&w, &other); /* and one that does not end */
    world_forget(&w);
    world_tick(&w, REC_KILL_MS - 1);
    world_expect(&w, "");
    world_tick(&w, 1);
    world_expect(&w, "1.2.0 ! close\n");
}

/* What the agent knows of a machine's end is told, not its exit code. */
static void test_an_end_that_is_explained_has_that_reason(void **) {
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .microvm = true});
    struct rec_entry e = {
        .task = "1.1.0", .boot = 1, .attempt = 1, .ended = true, .exit_known = true};
    e.wait_status = 125 << 8;
    snprintf(e.why, sizeof e.why, "vm: the guest's kernel has given up");
    world_event(
        &w, (struct rec_event){.kind = REC_EV_EXITED, .task = "1.1.0", .list = &e, .n_list = 1});
    assert_string_equal(rec_task(&w.rec, "1.1.0")->reason, "vm: the guest's kernel has given up");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_a_drain_waits_only_while_another_replica_serves),
        T(test_a_timeout_of_people_is_the_grace),
        T(test_a_kill_waits_for_nothing),
        T(test_a_signal_is_passed_on_once),
        T(test_a_suspend_error_is_reported_until_a_success),
        T(test_a_pause_is_told_when_the_kernel_says_so),
        T(test_a_paused_one_is_let_go_before_its_stop_signal),
        T(test_what_must_not_run_twice_runs_under_a_lease),
        T(test_a_lease_that_ends_while_it_is_prepared),
        T(test_a_lost_lease_overrides_the_restart_policy),
        T(test_a_lost_lease_is_no_completion),
        T(test_a_standby_without_max_loss_needs_the_lease_only_to_start),
        T(test_an_extension_counts_from_the_end_of_the_lease),
        T(test_a_stopped_dependency_keeps_nobody_waiting),
        T(test_a_guest_writes_its_files_before_it_is_killed),
        T(test_an_end_that_is_explained_has_that_reason),
        T(test_who_goes_on_with_files_waits_until_they_are_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
