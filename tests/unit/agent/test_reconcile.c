// SPDX-License-Identifier: Apache-2.0
/* Scenarios of the node's reconciler: the expected lines are the specification. */
#include "test_reconcile.h"

#include <stdio.h>

#include "proto/base/str.h"

static void test_task_wanted_is_started(void **state) {
    (void) state;
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    world_expect(&w, ""); /* nothing before the keeper's list: it might live */
    world_list(&w, NULL, 0);
    world_expect(&w, "1.1.0 new>waiting\n"
                     "1.1.0 waiting>preparing\n"
                     "1.1.0 ! prepare\n"
                     "1.1.0 = 1.1 PREPARING\n");
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_expect(&w, "1.1.0 preparing>starting\n"
                     "1.1.0 = 1.1 STARTING\n"
                     "1.1.0 ! start\n");
    world_started(&w, "1.1.0", 1);
    world_expect(&w, "1.1.0 starting>running\n"
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.1 RUNNING\n");
}

static unsigned count(const char *app, enum task_state state) {
    const char *id;
    void *value;
    unsigned n = 0;
    for (size_t i = 0; map_next(&w.rec.tasks, &i, &id, &value);) {
        const struct task *t = value;
        n += str_eq(t->st->spec->app, app) && t->state == (int) state;
    }
    return n;
}

/* Of an app with thousands of replicas some start at a time, and another app's is not behind them. */
static void test_a_crowd_starts_one_after_the_other(void **state) {
    (void) state;
    enum { ALL = REC_STARTS + 2 };
    char id[16];
    world_list(&w, NULL, 0);
    for (unsigned i = 0; i <= ALL; i++) {
        snprintf(id, sizeof id, "1.1.%u", i);
        world_want(&w, &(struct world_task){
                           .id = id, .service = "web", .app = i == ALL ? "other" : "crowd"});
        world_simple(&w, REC_EV_PREPARED, id);
    }
    assert_int_equal(count("other", TASK_STARTING), 1);
    assert_int_equal(count("crowd", TASK_STARTING), REC_STARTS);
    world_started(&w, "1.1.0", 1);
    assert_int_equal(count("crowd", TASK_STARTING), REC_STARTS);
    assert_int_equal(count("crowd", TASK_PREPARING), 1);
    world_forget(&w);
}

/* Micro-VMs may boot for minutes. The names of the crowd have the hashes of the others'. */
static void test_a_tenant_takes_no_starts_of_others_by_a_name(void **state) {
    (void) state;
    char id[16], app[32];
    unsigned n = 0;
    const uint64_t both =
        (uint64_t) TENANT_INDEXES * (TENANT_INDEXES - 1); /* in a table of either size */
    do snprintf(app, sizeof app, "t%u@", n++);
    while (str_hash(app, strlen(app)) % both != str_hash("acme@", 5) % both);
    size_t at = strlen(app);
    do snprintf(app + at, sizeof app - at, "a%u", n++);
    while (str_hash(app, strlen(app)) % REC_APP_BUCKETS != str_hash("shop", 4) % REC_APP_BUCKETS);
    world_list(&w, NULL, 0);
    for (unsigned i = 0; i < REC_STARTS + 2; i++) {
        const char *of = i < REC_STARTS ? app : i == REC_STARTS ? "shop" : "acme@a";
        snprintf(id, sizeof id, "1.1.%u", i);
        world_want(&w, &(struct world_task){.id = id, .service = "web", .app = of});
        world_simple(&w, REC_EV_PREPARED, id);
    }
    assert_int_equal(count("shop", TASK_STARTING), 1);
    assert_int_equal(count("acme@a", TASK_STARTING), 1);
    world_forget(&w);
}

/* The kernel counts the mounts of all that are prepared together, and the agent's descriptors. */
static void test_a_tenant_keeps_few_tasks_prepared(void **state) {
    (void) state;
    enum { ALL = REC_PREPARES + 2 };
    char id[16];
    world_list(&w, NULL, 0);
    for (unsigned i = 0; i <= ALL; i++) {
        snprintf(id, sizeof id, "1.1.%u", i);
        world_want(&w, &(struct world_task){
                           .id = id, .service = "web", .app = i == ALL ? "other@a" : "acme@a"});
    }
    assert_int_equal(count("other@a", TASK_PREPARING), 1);
    assert_int_equal(count("acme@a", TASK_PREPARING), REC_PREPARES);
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    assert_int_equal(count("acme@a", TASK_PREPARING), REC_PREPARES);
    assert_int_equal(count("acme@a", TASK_WAITING), 1);
    world_forget(&w);
    /* Nor does one keep its mounts that could not be sent to the keeper. */
    world_event(&w, (struct rec_event){.kind = REC_EV_START_FAILED,
                                       .task = "1.1.0",
                                       .attempt = 1,
                                       .error = -EBUSY,
                                       .phase = "agent",
                                       .text = "too long"});
    world_expect(&w, "1.1.0 starting>waiting busy\n"
                     "1.1.0 ! discard\n"
                     "1.1.0 = 1.1 PREPARING\n"
                     "1.1.0 ! clean 1\n");
}

static void test_task_stop_drains_signals_closes_and_is_gone(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web", .address = 10};
    world_run(&w, &t);
    world_serves(&w, "web", "1.1.1", true);
    t.want = WANT(DRAIN);
    world_want(&w, &t);
    world_expect(&w, "1.1.0 ! forget\n");
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_expect(&w, "1.1.0 running>draining wanted=stop\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.1 STOPPING\n"
                     "1.1.0 ! drain? 1\n");
    world_simple(&w, REC_EV_RESUME, NULL); /* the proxy has responded */
    world_expect(&w, "1.1.0 ! drain? 1\n");
    world_simple(&w, REC_EV_DRAINED, "1.1.0");
    world_expect(&w, "1.1.0 draining>stopping drained\n"
                     "1.1.0 ! signal\n");
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_expect(&w, "1.1.0 stopping>closing ended\n"
                     "1.1.0 ! forget 1\n"
                     "1.1.0 ! close\n");
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_expect(&w, "1.1.0 closing>saving closed\n"
                     "1.1.0 ! save\n");
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_expect(&w, "1.1.0 saving>final saved\n"
                     "1.1.0 = 1.1 SHUTDOWN\n"
                     "1.1.0 ! clean 1\n");
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_expect(&w, "1.1.0 final>releasing\n"
                     "1.1.0 ! save 1\n");
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_expect(&w, "1.1.0 releasing>gone saved\n"
                     "1.1.0 = 1.1 SHUTDOWN gone\n");
    world_gone(&w, "1.1.0");
    world_expect(&w, ""); /* records stay until the scheduler has committed the end */
    world_event(&w, (struct rec_event){.kind = REC_EV_COMMITTED,
                                       .task = "1.1.0",
                                       .gone = true,
                                       .state = ORLOP__TASK_STATE__SHUTDOWN});
    world_expect(&w, "1.1.0 gone>deleting\n"
                     "1.1.0 ! delete\n");
    world_simple(&w, REC_EV_DELETE_FAILED, "1.1.0");
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + REC_RETRY_MS);
    world_tick(&w, REC_RETRY_MS);
    world_tick(&w, REC_RETRY_MS);
    world_expect(&w, "1.1.0 ! delete\n");
    world_simple(&w, REC_EV_HALT, NULL);
    assert_true(rec_halted(&w.rec)); /* the next agent deletes it as well */
    world_simple(&w, REC_EV_DELETED, "1.1.0");
    assert_null(rec_task(&w.rec, "1.1.0"));
}

static void test_task_stop_every_wait_has_its_bound(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web", .address = 10};
    world_run(&w, &t);
    world_serves(&w, "web", "1.1.1", true);
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_forget(&w);
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + REC_DRAIN_CHECK_MS);
    world_tick(&w, DEFAULT_DRAIN_MS);
    world_expect(&w, "1.1.0 draining>stopping forced\n"
                     "1.1.0 ! signal\n");
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + DEFAULT_STOP_GRACE_MS);
    world_tick(&w, DEFAULT_STOP_GRACE_MS);
    world_expect(&w, "1.1.0 stopping>closing grace over\n"
                     "1.1.0 ! close\n");
    world_tick(&w, REC_KILL_MS);
    world_expect(
        &w, "1.1.0 = 1.1 STOPPING: cannot be killed: a process is still running after SIGKILL\n");
    assert_int_equal(rec_next_ms(&w.rec), INT64_MAX);
    world_exited(&w, "1.1.0", 1, BY_KILL);
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_SAVING);
    assert_string_equal(rec_task(&w.rec, "1.1.0")->reason, "killed by signal 9 (SIGKILL)");
}

static const char *reason_after_grace_period(const char *id, int wait_status) {
    struct world_task t = {.id = id, .service = "web"};
    world_run(&w, &t);
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_tick(&w, DEFAULT_STOP_GRACE_MS);
    world_exited(&w, id, 1, wait_status);
    world_simple(&w, REC_EV_CLOSED, id);
    return rec_task(&w.rec, id)->reason;
}

static void test_exit_that_is_read_after_the_grace_period_is_not_called_a_kill(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    assert_string_equal(reason_after_grace_period("1.1.0", 0), "exited with code 0");
    assert_string_equal(reason_after_grace_period("1.2.0", BY_KILL),
                        "killed: still running 10000 ms after its stop signal");
}

static void test_slow_kill_is_not_blamed_on_an_earlier_oom_kill(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web"};
    world_run(&w, &t);
    world_event(&w, (struct rec_event){.kind = REC_EV_OOM, .task = t.id, .attempt = 1, .idx = 1});
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_tick(&w, DEFAULT_STOP_GRACE_MS);
    world_tick(&w, REC_KILL_MS);
    struct rec_entry e = {.task = t.id,
                          .boot = w.tables.info.boot,
                          .attempt = 1,
                          .ended = true,
                          .exit_known = true,
                          .wait_status = BY_KILL,
                          .oom = true};
    world_event(&w,
                (struct rec_event){.kind = REC_EV_EXITED, .task = t.id, .list = &e, .n_list = 1});
    world_simple(&w, REC_EV_CLOSED, t.id);
    assert_string_equal(rec_task(&w.rec, t.id)->reason, "killed by signal 9 (SIGKILL)");
}

/* The answer to CLOSE alone may become "stopped". */
static void test_task_stopped_before_its_start_is_closed_first(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web"};
    world_want(&w, &t);
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_forget(&w);
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_expect(&w, "1.1.0 starting>closing wanted=stop\n"
                     "1.1.0 ! discard\n"
                     "1.1.0 = 1.1 STOPPING\n"
                     "1.1.0 ! close\n");
    world_started(&w, "1.1.0", 1);
    world_expect(&w, "");
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_expect(&w, "1.1.0 closing>saving closed\n"
                     "1.1.0 ! save\n");
}

static void test_task_stop_while_preparing_waits_for_the_job(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    struct world_task t = {.id = "1.1.0", .service = "web"};
    world_want(&w, &t);
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_forget(&w);
    world_tick(&w, 1000);
    world_expect(&w, ""); /* its mounts are being made: not gone */
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_expect(&w, "1.1.0 ! discard\n"
                     "1.1.0 ! clean 1\n");
}

static void test_stop_during_a_restart_keeps_the_last_exit_code(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    for (int prepared = 0; prepared < 2; prepared++) {
        struct world_task t = {
            .id = prepared ? "1.2.0" : "1.1.0", .service = prepared ? "b" : "a", .restart = ALWAYS};
        world_run(&w, &t);
        world_exited(&w, t.id, 1, 2 << 8);
        world_simple(&w, REC_EV_CLEANED, t.id);
        world_tick(&w, 1000);
        if (prepared) world_simple(&w, REC_EV_PREPARED, t.id);
        assert_int_equal(rec_task(&w.rec, t.id)->state, prepared ? TASK_STARTING : TASK_PREPARING);
        t.want = WANT(STOP);
        world_want(&w, &t);
        assert_true(rec_task(&w.rec, t.id)->run.exit_known);
        assert_int_equal(rec_task(&w.rec, t.id)->run.exit_code, 2);
    }
}

static void test_restart_always_backs_off_and_window_resets(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    static const int64_t delays[] = {100, 200, 400, 800};
    for (uint32_t n = 1; n <= array_len(delays); n++) {
        world_exited(&w, "1.1.0", n, EXIT_1);
        world_forget(&w);
        world_simple(&w, REC_EV_CLEANED, "1.1.0");
        world_expect(&w, "");
        assert_int_equal(rec_next_ms(&w.rec), w.now_ms + delays[n - 1]);
        world_tick(&w, delays[n - 1]);
        world_simple(&w, REC_EV_PREPARED, "1.1.0");
        world_started(&w, "1.1.0", n + 1);
    }
    assert_int_equal(rec_task(&w.rec, "1.1.0")->restarts, 4);
    world_forget(&w);
    world_tick(&w, REC_WINDOW_MS);
    world_exited(&w, "1.1.0", 5, EXIT_1);
    world_expect(&w, "1.1.0 running>waiting again\n"
                     "1.1.0 ! forget 1\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.6 PREPARING: exited with code 1; starts again in 100 ms\n"
                     "1.1.0 ! clean 5\n");
}

static void test_late_crashes_are_counted(void **state) {
    static const struct {
        int64_t ran_ms;
        int status;
        uint32_t count;
    } runs[] = {{1, EXIT_1, 0},     {35000, EXIT_1, 1}, {1, EXIT_1, 1},     {35000, BY_KILL, 2},
                {35000, EXIT_0, 0}, {35000, EXIT_1, 1}, {600000, EXIT_1, 0}};
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    for (uint32_t i = 0; i < array_len(runs); i++) {
        world_tick(&w, runs[i].ran_ms);
        world_exited(&w, "1.1.0", i + 1, runs[i].status);
        world_simple(&w, REC_EV_CLEANED, "1.1.0");
        world_tick(&w, 1000);
        world_simple(&w, REC_EV_PREPARED, "1.1.0");
        world_started(&w, "1.1.0", i + 2);
        world_forget(&w);
        assert_int_equal(rec_task(&w.rec, "1.1.0")->run.last.late_crashes, runs[i].count);
    }
}

static void test_restart_back_off_ends_at_a_minute(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    rec_task(&w.rec, "1.1.0")->failures = 40;
    world_exited(&w, "1.1.0", 1, EXIT_1);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + REC_BACKOFF_MAX_MS);
}

static void test_restart_policy_decides_the_end(void **state) {
    (void) state;
    static const struct {
        const char *name;
        Orlop__RestartPolicy__Condition condition;
        uint32_t max;
        int status;
        enum task_state state;
        Orlop__TaskState end;
    } cases[] = {
        {"no, 0", 0, 0, EXIT_0, TASK_SAVING, ORLOP__TASK_STATE__COMPLETE},
        {"no, 1", 0, 0, EXIT_1, TASK_SAVING, ORLOP__TASK_STATE__FAILED},
        {"no, killed", 0, 0, BY_KILL, TASK_SAVING, ORLOP__TASK_STATE__FAILED},
        {"on-failure, 0", ON_FAILURE, 0, EXIT_0, TASK_SAVING, ORLOP__TASK_STATE__COMPLETE},
        {"on-failure, 1", ON_FAILURE, 3, EXIT_1, TASK_WAITING, 0},
        {"always, 0", ALWAYS, 0, EXIT_0, TASK_WAITING, 0},
    };
    world_list(&w, NULL, 0);
    for (size_t i = 0; i < array_len(cases); i++) {
        char id[16];
        snprintf(id, sizeof id, "1.%zu.0", i + 1);
        world_run(&w, &(struct world_task){.id = id,
                                           .service = "web",
                                           .restart = cases[i].condition,
                                           .max_attempts = cases[i].max});
        world_exited(&w, id, 1, cases[i].status);
        const struct task *t = rec_task(&w.rec, id);
        if (t->state != (int) cases[i].state || t->end != cases[i].end)
            fail_msg("%s", cases[i].name);
    }
}

static void test_restart_on_failure_gives_up_after_max(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){
                      .id = "1.1.0", .service = "job", .restart = ON_FAILURE, .max_attempts = 1});
    world_exited(&w, "1.1.0", 1, EXIT_1);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_tick(&w, 100);
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_started(&w, "1.1.0", 2);
    world_forget(&w);
    world_exited(&w, "1.1.0", 2, EXIT_1);
    world_expect(&w, "1.1.0 running>saving\n"
                     "1.1.0 ! forget 1\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.2 STOPPING: exited with code 1\n"
                     "1.1.0 ! save\n"); /* the end is told only when it is on disk */
}

static void test_prepare_failure_rejects_or_is_tried_again(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    world_forget(&w);
    world_event(
        &w, (struct rec_event){
                .kind = REC_EV_PREPARE_FAILED, .task = "1.1.0", .retry = true, .text = "no space"});
    world_expect(&w, "1.1.0 preparing>waiting retry\n"
                     "1.1.0 = 1.1 PREPARING: no space\n"
                     "1.1.0 ! clean 1\n");
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + REC_RETRY_MS);
    world_tick(&w, REC_RETRY_MS);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_forget(&w);
    world_event(&w, (struct rec_event){.kind = REC_EV_PREPARE_FAILED,
                                       .task = "1.1.0",
                                       .text = "image x is not here"});
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_expect(&w, "1.1.0 preparing>saving\n"
                     "1.1.0 ! save\n"
                     "1.1.0 saving>final saved\n"
                     "1.1.0 = 1.1 REJECTED: image x is not here\n"
                     "1.1.0 ! close\n");
}

/* A large image on a slow line: each step of it gives it time again, the same one told twice does not. */
static void test_prepare_that_gets_on_may_take_its_time(void **state) {
    struct rec_event ev = {
        .kind = REC_EV_PREPARE_FAILED, .task = "1.1.0", .retry = true, .moves = true};
    static const char *const texts[] = {"10 %", "20 %", "20 %"};
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    for (size_t i = 0; i < 3; i++) {
        ev.text = texts[i];
        w.now_ms += REC_PREPARE_MS - 2 * REC_RETRY_MS;
        world_event(&w, ev);
        const struct task *t = rec_task(&w.rec, "1.1.0");
        assert_int_equal(t->run.prepare_until_ms > w.now_ms + 2 * REC_RETRY_MS, i < 2);
        world_tick(&w, REC_RETRY_MS);
        world_simple(&w, REC_EV_CLEANED, "1.1.0");
    }
}

static bool reports_setup_blocked(const struct task *t) {
    Orlop__TaskStatus status;
    task_status(t, &status);
    return status.setup_blocked;
}

static void test_restart_outlasts_setup_errors(void **state) {
    static const struct {
        const char *text;
        bool retry, moves, blocked;
    } errors[] = {
        {"no server", true, false, false},
        {"no server", true, false, true}, /* for longer than REC_PREPARE_MS */
        {"pulling", true, true, false},
        {"no device", false, false, true},
    };
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_exited(&w, "1.1.0", 1, EXIT_1);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_tick(&w, REC_RETRY_MS);
    const struct task *t = rec_task(&w.rec, "1.1.0");
    for (size_t i = 0; i < array_len(errors); i++) {
        world_event(&w, (struct rec_event){.kind = REC_EV_PREPARE_FAILED,
                                           .task = "1.1.0",
                                           .retry = errors[i].retry,
                                           .moves = errors[i].moves,
                                           .text = errors[i].text});
        assert_int_equal(t->state, TASK_WAITING);
        world_simple(&w, REC_EV_CLEANED, "1.1.0");
        world_tick(&w, REC_PREPARE_MS);
        assert_int_equal(t->state, TASK_PREPARING);
        assert_int_equal(reports_setup_blocked(t), errors[i].blocked);
    }
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    assert_int_equal(t->state, TASK_STARTING);
    assert_false(reports_setup_blocked(t));
}

static void test_what_held_a_prepare_up_is_over_with_it(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    world_event(&w, (struct rec_event){.kind = REC_EV_PREPARE_FAILED,
                                       .task = "1.1.0",
                                       .retry = true,
                                       .text = "its image is on its way"});
    world_tick(&w, REC_RETRY_MS);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    const struct task *t = rec_task(&w.rec, "1.1.0");
    assert_int_equal(t->state, TASK_STARTING);
    assert_string_equal(t->reason, "");
}

static void test_a_prepare_that_is_put_off_holds_up_no_stop(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    world_forget(&w);
    world_simple(&w, REC_EV_RESUME, NULL); /* its job is under way */
    world_simple(&w, REC_EV_DEFERRED, "1.1.0");
    world_tick(&w, REC_RETRY_MS);
    world_expect(&w, "");
    world_simple(&w, REC_EV_RESUME, NULL);
    world_expect(&w, "1.1.0 ! prepare\n");
    world_simple(&w, REC_EV_DEFERRED, "1.1.0");
    world_simple(&w, REC_EV_HALT, NULL);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_true(rec_halted(&w.rec));
}

static void test_a_start_waits_for_its_client(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "job"});
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_forget(&w);
    world_simple(&w, REC_EV_NO_CLIENT, "1.1.0");
    world_tick(&w, 1000);
    world_expect(&w, "");
    world_simple(&w, REC_EV_CLIENT, "1.1.0");
    world_simple(&w, REC_EV_CLIENT, "1.1.0"); /* a second one starts nothing */
    world_expect(&w, "1.1.0 ! start\n");
    world_simple(&w, REC_EV_NO_CLIENT, "1.1.0"); /* it has left again */
    world_tick(&w, REC_START_MS);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->end, ORLOP__TASK_STATE__FAILED);
}

static void test_command_that_does_not_exist_fails_at_once(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_event(&w, (struct rec_event){.kind = REC_EV_START_FAILED,
                                       .task = "1.1.0",
                                       .error = -ENOENT,
                                       .phase = "exec",
                                       .text = "/bin/nope: No such file"});
    const struct task *t = rec_task(&w.rec, "1.1.0");
    assert_int_equal(t->state, TASK_SAVING);
    assert_int_equal(t->run.exit_code, 127);
    assert_string_equal(t->reason, "exec: /bin/nope: No such file");
}

/* A new list would repeat the stop signals and the starts of all others. */
static void test_name_that_is_taken_is_a_failed_start_as_any(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_event(&w, (struct rec_event){.kind = REC_EV_START_FAILED,
                                       .task = "1.1.0",
                                       .error = -EEXIST,
                                       .phase = "network",
                                       .text = "tunl0: File exists"});
    const struct task *t = rec_task(&w.rec, "1.1.0");
    assert_int_equal(t->state, TASK_WAITING);
    assert_string_equal(t->run.last.how, "network: tunl0: File exists");
}

static void test_start_timeout_closes_before_it_fails(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_forget(&w);
    world_tick(&w, REC_START_MS);
    world_expect(&w, "1.1.0 starting>closing\n"
                     "1.1.0 ! discard\n"
                     "1.1.0 ! close\n");
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->end, ORLOP__TASK_STATE__REJECTED);
}

static void test_stalled_agent_reads_the_response_before_a_start_times_out(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    world_want(&w, &(struct world_task){.id = "1.2.0", .service = "slow"});
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_simple(&w, REC_EV_PREPARED, "1.2.0");
    world_tick(&w, 2 * (int64_t) REC_START_MS);
    world_started(&w, "1.1.0", 1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_RUNNING);
    world_tick(&w, REC_START_MS); /* a second stall extends nothing */
    assert_int_equal(rec_task(&w.rec, "1.2.0")->state, TASK_CLOSING);
}

static void test_view_comes_before_the_start(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.7.0", .service = "web", .assigned_idx = 7});
    world_expect(&w, "1.7.0 new>waiting\n"
                     "1.7.0 = 1.1 ASSIGNED: setting up the network\n");
    world_event(&w, (struct rec_event){.kind = REC_EV_VIEW, .idx = 7});
    world_expect(&w, "1.7.0 waiting>preparing\n"
                     "1.7.0 ! prepare\n"
                     "1.7.0 = 1.1 PREPARING: setting up the network\n");
}

static void test_interlock_waits_until_the_holder_is_gone(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    struct world_task old = {.id = "1.1.0", .service = "db", .address = 10, .volume = "data"};
    world_run(&w, &old);
    world_want(&w, &(struct world_task){.id = "1.2.0", .service = "db", .address = 10});
    world_want(
        &w, &(struct world_task){.id = "1.3.0", .service = "db", .address = 11, .volume = "data"});
    assert_int_equal(rec_task(&w.rec, "1.2.0")->state, TASK_WAITING);
    assert_int_equal(rec_task(&w.rec, "1.3.0")->state,
                     TASK_PREPARING); /* replicas may share a volume */
    old.want = WANT(STOP);
    world_want(&w, &old);
    world_want(
        &w, &(struct world_task){.id = "1.4.0", .service = "db", .address = 12, .volume = "data"});
    assert_int_equal(rec_task(&w.rec, "1.4.0")->state, TASK_WAITING); /* a successor may not */
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.4.0")->state, TASK_WAITING); /* stopped is not gone */
    world_forget(&w);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.2.0")->state, TASK_PREPARING);
    assert_int_equal(rec_task(&w.rec, "1.4.0")->state, TASK_PREPARING);
}

static void test_an_oom_of_a_child_is_told_once_for_each_kill(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_forget(&w);
    struct rec_event oom = {.kind = REC_EV_OOM, .task = "1.1.0", .attempt = 1, .idx = 1};
    world_event(&w, oom);
    world_event(&w, oom);
    oom.idx = 3;
    world_event(&w, oom);
    oom.attempt = 2; /* not this one */
    world_event(&w, oom);
    world_expect(
        &w, "1.1.0 = 1.1 RUNNING: out of memory: the kernel killed 1 process in the container\n"
            "1.1.0 = 1.1 RUNNING: out of memory: the kernel killed 3 processes in the container\n");
    assert_true(rec_task(&w.rec, "1.1.0")->run.oom);
}

static void test_published_ports_are_told_as_silent_until_they_are_listened_on(void **state) {
    (void) state;
    const struct world_task web = {.id = "1.1.0", .service = "web", .restart = ALWAYS, .port = 80};
    const struct task_ports elsewhere = {{80}, {8080}, 1, 1};
    world_list(&w, NULL, 0);
    world_want(&w, &web);
    world_simple(&w, REC_EV_PREPARED, web.id);
    world_forget(&w);
    world_started(&w, web.id, 1);
    world_expect(&w, "1.1.0 starting>running\n"
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.1 RUNNING silent:80\n");
    struct rec_event ev = {.kind = REC_EV_PORTS, .task = web.id, .attempt = 1, .ports = elsewhere};
    world_event(&w, ev);
    world_event(&w, ev); /* is no news */
    ev.ports = (struct task_ports){0};
    world_event(&w, ev);
    ev.ports = elsewhere;
    ev.attempt = 2; /* not this one */
    world_event(&w, ev);
    world_expect(&w, "1.1.0 = 1.1 RUNNING silent:80 heard:8080\n"
                     "1.1.0 = 1.1 RUNNING\n");
}

/* Else each agent's start would make all that serve look as if nobody listened. */
static void test_an_adopted_task_has_no_silent_ports_until_somebody_looked(void **state) {
    (void) state;
    const struct world_task web = {.id = "1.1.0", .service = "web", .restart = ALWAYS, .port = 80};
    world_list(&w, NULL, 0);
    world_run(&w, &web);
    world_restart(&w, 1);
    const struct rec_entry lives = {.task = web.id, .boot = 1, .attempt = 1, .pid = 42};
    world_list(&w, &lives, 1);
    assert_int_equal(rec_task(&w.rec, web.id)->state, TASK_RUNNING);
    assert_int_equal(rec_task(&w.rec, web.id)->run.ports.n_silent, 0);
}

static void test_a_log_that_does_not_arrive_is_the_reason_of_a_running_task(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_forget(&w);
    struct rec_event log = {.kind = REC_EV_LOG_TROUBLE, .task = "1.1.0", .text = "refused"};
    world_event(&w, log);
    log.text = "";
    world_event(&w, log);
    world_event(&w,
                (struct rec_event){.kind = REC_EV_OOM, .task = "1.1.0", .attempt = 1, .idx = 1});
    log.text = "refused again";
    world_event(&w, log);
    world_expect(
        &w, "1.1.0 = 1.1 RUNNING: refused\n"
            "1.1.0 = 1.1 RUNNING\n"
            "1.1.0 = 1.1 RUNNING: out of memory: the kernel killed 1 process in the container\n");
}

static void test_a_failed_post_start_ends_the_attempt_and_says_why(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web"});
    struct rec_event hook = {
        .kind = REC_EV_HOOK_FAILED, .task = "1.1.0", .attempt = 2, .text = "its hook failed"};
    world_event(&w, hook); /* of another attempt */
    assert_false(rec_task(&w.rec, "1.1.0")->run.hook_failed);
    hook.attempt = 1;
    world_event(&w, hook);
    struct rec_entry e = {.task = "1.1.0",
                          .boot = 1,
                          .attempt = 1,
                          .ended = true,
                          .exit_known = true,
                          .wait_status = 9};
    world_list(&w, &e, 1);
    const struct task *t = rec_task(&w.rec, "1.1.0");
    assert_int_equal(t->end, ORLOP__TASK_STATE__FAILED);
    assert_string_equal(t->reason, "its hook failed");
}

/* Whichever allocation fails: -ENOMEM, nothing happened, and the same event again gives the same
 * lines. */
static void test_step_nth_allocation_fails_and_nothing_happened(void **state) {
    (void) state;
    for (unsigned long n = 1; n < 20; n++) {
        struct world a;
        world_init(&a, 1);
        struct rec_entry e = {.task = "7.7.7", .boot = 3, .attempt = 2, .pid = 42};
        mem_fail_after(n);
        world_list(&a, &e, 1);
        mem_fail_after(0);
        bool failed = a.step_error < 0;
        if (failed) {
            assert_int_equal(a.step_error, -ENOMEM);
            world_expect(&a, "");
            assert_false(a.rec.keeper_up);
            world_list(&a, &e, 1);
        }
        world_expect(&a, "7.7.7 new>closing stray\n"
                         "7.7.7 ! close\n");
        world_fini(&a);
        if (!failed) return;
    }
    fail();
}

/* --- shared namespaces --- */

static void test_join_waits_for_the_other_and_follows_it(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    struct world_task vpn = {.id = "1.1.0", .service = "vpn", .restart = ALWAYS, .address = 10};
    world_want(&w, &(struct world_task){.id = "1.2.0", .service = "app", .shares = "vpn"});
    world_expect(
        &w, "1.2.0 new>waiting\n"
            "1.2.0 = 1.1 ASSIGNED: waiting for service vpn to run, whose namespace it shares\n");
    world_run(&w, &vpn);
    world_simple(&w, REC_EV_PREPARED, "1.2.0");
    world_started(&w, "1.2.0", 1);
    world_forget(&w);
    world_exited(&w, "1.1.0", 1, EXIT_1);
    world_expect(&w, "1.1.0 running>waiting again\n"
                     "1.2.0 running>stopping namespace owner exited\n"
                     "1.1.0 ! forget 1\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.2 PREPARING: exited with code 1; starts again in 100 ms\n"
                     "1.1.0 ! clean 1\n"
                     "1.2.0 ! unwatch\n"
                     "1.2.0 ! signal\n");
    world_exited(&w, "1.2.0", 1, BY_KILL); /* it has no restart policy: nobody asks it */
    world_simple(&w, REC_EV_CLEANED, "1.2.0");
    world_expect(
        &w, "1.2.0 stopping>waiting again\n"
            "1.2.0 ! forget 1\n"
            "1.2.0 = 1.2 PREPARING: restarting with service vpn, whose namespace it shares\n"
            "1.2.0 ! clean 1\n"
            "1.2.0 = 1.2 PREPARING: waiting for service vpn to run, whose namespace it shares\n");
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_tick(&w, REC_BACKOFF_MIN_MS);
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_forget(&w);
    world_started(&w, "1.1.0", 2);
    world_expect(&w, "1.1.0 starting>running\n"
                     "1.2.0 waiting>preparing\n"
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.2 RUNNING\n"
                     "1.2.0 ! prepare\n");
    world_simple(&w, REC_EV_PREPARED, "1.2.0");
    world_started(&w, "1.2.0", 2);
    world_forget(&w);
    world_tick(&w, 1000);
    world_expect(&w, "");
}

/* The keeper is asked for what has just ended. */
static void test_join_of_what_has_ended_waits_again(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "vpn", .restart = ALWAYS});
    world_want(&w, &(struct world_task){.id = "1.2.0", .service = "app", .shares = "vpn"});
    world_simple(&w, REC_EV_PREPARED, "1.2.0");
    world_forget(&w);
    world_event(&w, (struct rec_event){.kind = REC_EV_START_FAILED,
                                       .task = "1.2.0",
                                       .attempt = 1,
                                       .error = -ESRCH,
                                       .phase = "clone",
                                       .text = "it does not run"});
    world_expect(&w, "1.2.0 starting>waiting again\n"
                     "1.2.0 = 1.2 PREPARING: clone: it does not run\n"
                     "1.2.0 ! clean 1\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_join_waits_for_the_other_and_follows_it),
        T(test_join_of_what_has_ended_waits_again),
        T(test_task_wanted_is_started),
        T(test_a_crowd_starts_one_after_the_other),
        T(test_a_tenant_takes_no_starts_of_others_by_a_name),
        T(test_a_tenant_keeps_few_tasks_prepared),
        T(test_task_stop_drains_signals_closes_and_is_gone),
        T(test_task_stop_every_wait_has_its_bound),
        T(test_exit_that_is_read_after_the_grace_period_is_not_called_a_kill),
        T(test_slow_kill_is_not_blamed_on_an_earlier_oom_kill),
        T(test_task_stopped_before_its_start_is_closed_first),
        T(test_task_stop_while_preparing_waits_for_the_job),
        T(test_stop_during_a_restart_keeps_the_last_exit_code),
        T(test_restart_always_backs_off_and_window_resets),
        T(test_late_crashes_are_counted),
        T(test_restart_back_off_ends_at_a_minute),
        T(test_restart_policy_decides_the_end),
        T(test_restart_on_failure_gives_up_after_max),
        T(test_prepare_failure_rejects_or_is_tried_again),
        T(test_prepare_that_gets_on_may_take_its_time),
        T(test_restart_outlasts_setup_errors),
        T(test_what_held_a_prepare_up_is_over_with_it),
        T(test_a_prepare_that_is_put_off_holds_up_no_stop),
        T(test_a_start_waits_for_its_client),
        T(test_stalled_agent_reads_the_response_before_a_start_times_out),
        T(test_command_that_does_not_exist_fails_at_once),
        T(test_name_that_is_taken_is_a_failed_start_as_any),
        T(test_start_timeout_closes_before_it_fails),
        T(test_view_comes_before_the_start),
        T(test_interlock_waits_until_the_holder_is_gone),
        T(test_an_oom_of_a_child_is_told_once_for_each_kill),
        T(test_published_ports_are_told_as_silent_until_they_are_listened_on),
        T(test_an_adopted_task_has_no_silent_ports_until_somebody_looked),
        T(test_a_log_that_does_not_arrive_is_the_reason_of_a_running_task),
        T(test_a_failed_post_start_ends_the_attempt_and_says_why),
        T(test_step_nth_allocation_fails_and_nothing_happened),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
