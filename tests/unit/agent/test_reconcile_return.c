// SPDX-License-Identifier: Apache-2.0
/* The node's reconciler when something was stopped or has died and comes back: the agent, the keeper, the
 * machine, a task. */
#include "test_reconcile.h"

#include <stdio.h>

static void test_agent_restart_adopts_what_runs(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_event(&w, (struct rec_event){.kind = REC_EV_HEALTH,
                                       .task = "1.1.0",
                                       .attempt = 1,
                                       .health = ORLOP__HEALTH__HEALTH_HEALTHY});
    world_restart(&w, 1);
    world_forget(&w);
    struct rec_entry e = {.task = "1.1.0", .boot = 1, .attempt = 1, .pid = 42};
    world_list(&w, &e, 1);
    world_expect(&w, "1.1.0 new>running\n"
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.1 RUNNING\n"
                     "1.1.0 ! describe\n");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->run.health, ORLOP__HEALTH__HEALTH_HEALTHY);
}

static void test_agent_restart_handles_an_exit_meanwhile(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "job"});
    world_restart(&w, 1);
    world_forget(&w);
    struct rec_entry e = {.task = "1.1.0",
                          .boot = 1,
                          .attempt = 1,
                          .ended = true,
                          .exit_known = true,
                          .wait_status = 0x700};
    world_list(&w, &e, 1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_SAVING);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->run.exit_code, 7);
}

/* Killed between start record and go byte: the keeper's list knows an attempt that never ran. */
static void test_start_cut_off_by_the_keepers_death_is_no_end(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "job"});
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_simple(&w, REC_EV_KEEPER_LOST, NULL);
    struct rec_entry e = {.task = "1.1.0",
                          .boot = 1,
                          .attempt = 1,
                          .ended = true,
                          .exit_known = true,
                          .never_ran = true,
                          .wait_status = 127 << 8};
    world_list(&w, &e, 1);
    const struct task *t = rec_task(&w.rec, "1.1.0");
    assert_int_equal(t->attempt, 2);
    assert_int_equal(t->restarts, 0);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_started(&w, "1.1.0", 2);
    assert_int_equal(t->state, TASK_RUNNING);
}

/* A START that a dead agent left behind has the same id as the repeated one. */
static void test_agent_restart_repeats_the_same_attempt(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_simple(&w, REC_EV_PREPARED, "1.1.0"); /* noted, START sent, agent dies */
    world_restart(&w, 1);
    world_list(&w, NULL, 0);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->attempt, 1);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_forget(&w);
    world_event(&w, (struct rec_event){.kind = REC_EV_START_FAILED,
                                       .task = "1.1.0",
                                       .error = -EALREADY,
                                       .phase = "start",
                                       .text = "there is such an attempt"});
    world_expect(&w, "- ! relist\n");
    struct rec_entry e = {.task = "1.1.0", .boot = 1, .attempt = 1, .pid = 42};
    world_list(&w, &e, 1);
    world_expect(&w, "1.1.0 starting>running\n" /* what was prepared stays: `exec` needs it */
                     "1.1.0 ! watch\n"
                     "1.1.0 = 1.1 RUNNING\n");
}

static void test_start_on_a_full_disk_is_retried_without_a_restart_policy(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "migrate"});
    world_simple(&w, REC_EV_PREPARED, "1.1.0");
    world_event(&w, (struct rec_event){.kind = REC_EV_START_FAILED,
                                       .task = "1.1.0",
                                       .attempt = 1,
                                       .error = -ENOSPC,
                                       .phase = "log",
                                       .text = "No space left on device"});
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->attempt, 2);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->restarts, 0);
}

static void test_agent_restart_after_close_never_starts_again(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_restart(&w, 1);
    struct rec_entry e = {.task = "1.1.0", .boot = 1, .attempt = 1, .ended = true, .closed = true};
    world_list(&w, &e, 1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_CLOSING);
}

static void test_reboot_starts_again_in_order_without_a_scheduler(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0",
                                       .service = "web",
                                       .restart = ALWAYS,
                                       .depends = "db",
                                       .condition = ORLOP__DEPENDENCY__CONDITION__HEALTHY});
    world_run(&w, &(struct world_task){.id = "1.2.0", .service = "db", .restart = ALWAYS});
    world_restart(&w, 2);
    world_list(&w, NULL, 0);
    world_expect(&w, "1.1.0 new>waiting reboot\n"
                     "1.2.0 new>waiting reboot\n"
                     "1.2.0 waiting>preparing\n"
                     "1.1.0 = 2.1 PREPARING: waiting for service db, at most 30 s\n"
                     "1.2.0 = 2.1 PREPARING: restarting after a reboot\n"
                     "1.1.0 = 2.1 PREPARING: waiting for service db, at most 30 s\n"
                     "1.2.0 ! prepare\n");
    world_event(&w, (struct rec_event){.kind = REC_EV_PREPARED,
                                       .task = "1.2.0",
                                       .health = ORLOP__HEALTH__HEALTH_STARTING});
    world_started(&w, "1.2.0", 1);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_WAITING);
    world_event(&w, (struct rec_event){.kind = REC_EV_HEALTH,
                                       .task = "1.2.0",
                                       .attempt = 1,
                                       .health = ORLOP__HEALTH__HEALTH_HEALTHY});
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_PREPARING);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->restarts, 1);
}

static void test_reboot_dependency_wait_ends_after_30_s(void **state) {
    (void) state;
    world_want(&w, &(struct world_task){
                       .id = "1.2.0", .service = "db", .restart = ALWAYS, .assigned_idx = 99});
    world_want(&w, &(struct world_task){.id = "1.1.0",
                                        .service = "web",
                                        .restart = ALWAYS,
                                        .depends = "db",
                                        .condition = ORLOP__DEPENDENCY__CONDITION__STARTED});
    world_restart(&w, 2);
    world_list(&w, NULL, 0);
    world_forget(&w);
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + REC_DEPENDS_MS);
    world_tick(&w, REC_DEPENDS_MS);
    world_expect(&w,
                 "1.1.0 waiting>preparing\n"
                 "1.1.0 = 2.1 PREPARING: starting although service db is not ready: waited 30 s\n"
                 "1.1.0 ! prepare\n"
                 "1.1.0 = 2.1 PREPARING: starting although service db is not ready: waited 30 s\n");
}

static size_t preparing_of(const char *app) {
    size_t n = 0;
    void *value;
    for (size_t i = 0; map_next(&w.rec.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        n += t->state == TASK_PREPARING && strcmp(t->st->spec->app, app) == 0;
    }
    return n;
}

/* Each of these dependencies is compared with all tasks, on the loop that everybody's heartbeats need. */
static void test_reboot_tenants_tasks_with_much_to_look_at_take_turns(void **state) {
    (void) state;
    enum { MANY = 60, COST = MANY * WORLD_DEPENDS_MAX };
    static const char *const others[] = {"shop", "globex@shop"};
    char id[16];
    for (size_t i = 0; i < MANY + array_len(others); i++) {
        snprintf(id, sizeof id, "1.1.%zu", i);
        world_want(&w, &(struct world_task){.id = id,
                                            .app = i < MANY ? "acme@shop" : others[i - MANY],
                                            .service = "web",
                                            .restart = ALWAYS,
                                            .depends = "none",
                                            .depends_times = WORLD_DEPENDS_MAX});
    }
    world_restart(&w, 2);
    world_list(&w, NULL, 0);
    assert_int_equal(preparing_of(others[0]) + preparing_of(others[1]), 2);
    size_t n = preparing_of("acme@shop");
    assert_in_range(n, 1, REC_CHECKS_BURST_MS * REC_CHECKS_PER_MS / COST + 1);
    while (n < MANY) {
        world_forget(&w);
        world_tick(&w, rec_next_ms(&w.rec) - w.now_ms);
        assert_int_equal(preparing_of("acme@shop"), ++n);
    }
}

/* Of MANY like T, so many are prepared in one step. */
static size_t prepared_at_once(struct world_task t, size_t many) {
    char id[32];
    t.id = id;
    t.app = "acme@shop";
    t.service = "web";
    t.restart = ALWAYS;
    for (size_t i = 0; i < many; i++) {
        snprintf(id, sizeof id, "1.1.%zu", i);
        world_want(&w, &t);
    }
    world_restart(&w, 2);
    world_list(&w, NULL, 0);
    return preparing_of(t.app);
}

enum { AT_ONCE = REC_CHECKS_BURST_MS * REC_CHECKS_PER_MS };

/* For each of these, all tasks are searched before it is prepared. */
static void test_reboot_tenants_tasks_with_borrowed_volumes_take_turns(void **state) {
    (void) state;
    enum { MANY = 100 };
    size_t n = prepared_at_once((struct world_task){.borrows = LIMIT_MOUNTS}, MANY);
    assert_in_range(n, 1, AT_ONCE / (MANY * LIMIT_MOUNTS) + 1);
}

static void test_reboot_tenants_tasks_take_turns_while_many_volumes_go(void **state) {
    (void) state;
    enum { MANY = 150, GOING = 4 * 8192 }; /* so many that fewer than REC_PREPARES have a turn */
    for (size_t i = 0; i < GOING; i++)
        assert_int_equal(strv_add(&w.tables.volumes_gone, "acme@old"), 0);
    size_t n = prepared_at_once((struct world_task){.volume = "acme@data"}, MANY);
    assert_in_range(n, 1, AT_ONCE / GOING + 1);
}

/* Each of them is compared with each of every replica that leaves. */
static void test_reboot_tenants_replicas_with_many_volumes_take_turns(void **state) {
    (void) state;
    enum { MANY = 8 };
    const struct world_task t = {.volume = "acme@data", .volume_times = LIMIT_MOUNTS};
    assert_in_range(prepared_at_once(t, MANY), 1,
                    AT_ONCE / (MANY * LIMIT_MOUNTS * LIMIT_MOUNTS) + 1);
}

static const struct world_task init_task = {.id = "1.1.0", .service = "init"};
static const struct world_task needs_init = {.id = "1.2.0",
                                             .service = "web",
                                             .restart = ALWAYS,
                                             .depends = "init",
                                             .condition = ORLOP__DEPENDENCY__CONDITION__STARTED};

/* "web" has crashed: its next attempt, when the back-off is over. */
static enum task_state after_a_crash(void) {
    world_exited(&w, "1.2.0", 1, EXIT_1);
    world_simple(&w, REC_EV_CLEANED, "1.2.0");
    world_tick(&w, REC_BACKOFF_MIN_MS);
    return (enum task_state) rec_task(&w.rec, "1.2.0")->state;
}

static void end_init(void) {
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_SAVED, "1.1.0");
}

static void test_crash_does_not_wait_for_a_dependency_that_has_ended(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &init_task);
    world_run(&w, &needs_init);
    end_init();
    assert_int_equal(after_a_crash(), TASK_PREPARING);
}

/* The ended one is kept for its logs; another has its place. */
static void test_crash_waits_for_a_dependency_that_is_still_to_come(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &init_task);
    world_run(&w, &needs_init);
    end_init();
    world_want(&w, &(struct world_task){.id = "1.3.0", .service = "init"});
    assert_int_equal(after_a_crash(), TASK_WAITING);
    world_simple(&w, REC_EV_PREPARED, "1.3.0");
    world_started(&w, "1.3.0", 1);
    assert_int_equal(rec_task(&w.rec, "1.2.0")->state, TASK_PREPARING);
}

static void test_crash_does_not_wait_for_a_dependency_without_replicas(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &needs_init);
    assert_int_equal(after_a_crash(), TASK_PREPARING);
}

static void becomes_healthy(uint32_t attempt) {
    world_event(&w, (struct rec_event){.kind = REC_EV_HEALTH,
                                       .task = "1.1.0",
                                       .attempt = attempt,
                                       .health = ORLOP__HEALTH__HEALTH_HEALTHY});
}

static void starts(uint32_t attempt) {
    world_event(&w, (struct rec_event){.kind = REC_EV_PREPARED,
                                       .task = "1.1.0",
                                       .health = ORLOP__HEALTH__HEALTH_STARTING});
    world_started(&w, "1.1.0", attempt);
}

static void crashes(uint32_t attempt) {
    world_exited(&w, "1.1.0", attempt, EXIT_1);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_tick(&w, 2 * REC_BACKOFF_MIN_MS);
}

/* It may end first, as what it needs is not back yet. What is healthy and then ends has no such credit. */
static void test_reboot_knows_what_was_healthy_until_it_is_again(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "db", .restart = ALWAYS});
    becomes_healthy(1);
    assert_false(rec_task(&w.rec, "1.1.0")->was_healthy);
    world_restart(&w, 2);
    world_list(&w, NULL, 0);
    starts(1);
    assert_true(rec_task(&w.rec, "1.1.0")->was_healthy);
    crashes(1);
    starts(2);
    assert_true(rec_task(&w.rec, "1.1.0")->was_healthy);
    becomes_healthy(2);
    crashes(2);
    starts(3);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_RUNNING);
    assert_false(rec_task(&w.rec, "1.1.0")->was_healthy);
}

/* Whether it ran cannot be known. */
static void test_reboot_ends_restart_no(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "job"});
    world_restart(&w, 2);
    world_forget(&w);
    world_list(&w, NULL, 0);
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_expect(&w, "1.1.0 new>saving\n"
                     "1.1.0 = 2.0 STOPPING: stopped by a reboot, exit code unknown\n"
                     "1.1.0 ! save\n"
                     "1.1.0 saving>final saved\n"
                     "1.1.0 = 2.0 FAILED: stopped by a reboot, exit code unknown\n"
                     "1.1.0 ! close\n");
}

static void test_keeper_restart_sends_again_what_was_not_answered(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_want(&w, &(struct world_task){.id = "1.1.0", .service = "a"});
    world_simple(&w, REC_EV_PREPARED, "1.1.0"); /* START under way */
    world_run(&w,
              &(struct world_task){.id = "1.2.0", .service = "b"}); /* its exit record is lost */
    struct world_task c = {.id = "1.3.0", .service = "c"};
    world_run(&w, &c);
    c.want = WANT(STOP);
    world_want(&w, &c); /* signal sent */
    world_simple(&w, REC_EV_KEEPER_LOST, NULL);
    world_forget(&w);
    struct rec_entry e = {.task = "1.3.0", .boot = 1, .attempt = 1, .pid = 44};
    world_list(&w, &e, 1);
    world_expect(
        &w, "1.2.0 running>saving\n"
            "1.2.0 ! forget 1\n"
            "1.2.0 ! unwatch\n"
            "1.2.0 = 1.1 STOPPING: exit code unknown: the container monitor did not record it\n"
            "1.1.0 ! start\n"
            "1.2.0 ! save\n"
            "1.3.0 ! signal\n");
}

static void test_stray_is_killed_and_deleted_in_silence(void **state) {
    (void) state;
    struct rec_entry e = {.task = "7.7.7", .boot = 3, .attempt = 2, .pid = 42};
    world_list(&w, &e, 1);
    assert_int_equal(rec_strays(&w.rec), 1);
    world_exited(&w, "7.7.7", 2, BY_KILL);
    world_simple(&w, REC_EV_CLOSED, "7.7.7");
    world_simple(&w, REC_EV_CLEANED, "7.7.7");
    world_simple(&w, REC_EV_DELETED, "7.7.7");
    world_expect(&w, "7.7.7 new>closing stray\n"
                     "7.7.7 ! close\n"
                     "7.7.7 closing>saving closed\n"
                     "7.7.7 saving>final stray\n"
                     "7.7.7 ! clean 2\n"
                     "7.7.7 final>releasing\n"
                     "7.7.7 releasing>gone stray\n"
                     "7.7.7 gone>deleting\n"
                     "7.7.7 ! delete\n");
    assert_int_equal(rec_strays(&w.rec), 0);
}

static void test_halt_while_waiting_to_start_again_tells_no_stop(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    world_exited(&w, "1.1.0", 1, EXIT_1);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_simple(&w, REC_EV_HALT, NULL);
    const struct task *t = rec_task(&w.rec, "1.1.0");
    assert_int_equal(t->state, TASK_HALTED);
    assert_int_equal(t->attempt, 2);
    /* attempt 2 is started by the next agent, so 2 must not have been told as stopping */
    assert_int_equal(task_wire_state(t), ORLOP__TASK_STATE__PREPARING);
}

static void test_halt_stops_dependants_first_and_keeps_tasks(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "db", .restart = ALWAYS});
    world_run(&w, &(struct world_task){.id = "1.2.0",
                                       .service = "web",
                                       .restart = ALWAYS,
                                       .depends = "db",
                                       .condition = ORLOP__DEPENDENCY__CONDITION__STARTED});
    world_simple(&w, REC_EV_HALT, NULL);
    world_expect(&w, "1.2.0 running>stopping node stopping\n"
                     "1.2.0 ! note\n"
                     "1.2.0 ! unwatch\n"
                     "1.2.0 ! signal\n");
    world_tick(&w, DEFAULT_STOP_GRACE_MS);
    world_expect(&w, "1.2.0 ! signal 9\n");
    world_exited(&w, "1.2.0", 1, BY_KILL);
    world_expect(&w, "1.2.0 stopping>halted node stopping\n"
                     "1.1.0 running>stopping node stopping\n"
                     "1.2.0 ! forget 1\n"
                     "1.2.0 = 1.1 STOPPING: the node was stopped\n"
                     "1.2.0 ! note\n"
                     "1.2.0 ! clean 1\n"
                     "1.1.0 ! note\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 ! signal\n");
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_false(rec_halted(&w.rec));
    world_simple(&w, REC_EV_CLEANED, "1.2.0");
    assert_true(rec_halted(&w.rec));
    world_restart(&w, 1); /* `orlop dev` again, in the same boot */
    world_forget(&w);
    world_list(&w, NULL, 0);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->attempt, 2);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_PREPARING);
}

/* It chooses its grace, how long it drains, and who waits for whom. All others are down meanwhile. */
static void test_halt_waits_a_minute_at_most_for_a_tenant(void **state) {
    static const struct world_task all[] = {
        {.id = "1.1.0", .app = "acme@a", .service = "db"},
        {.id = "1.2.0", .app = "acme@a", .service = "web", .depends = "db"},
        {.id = "1.3.0", .service = "own"},
    };
    const int64_t day_ms = 86400000;
    (void) state;
    world_list(&w, NULL, 0);
    for (size_t i = 0; i < array_len(all); i++) {
        struct world_task t = all[i];
        t.orders = (Orlop__TaskOrders){.has_timeout = true, .timeout_ms = (uint64_t) day_ms};
        world_run(&w, &t);
    }
    world_simple(&w, REC_EV_HALT, NULL);
    assert_int_equal(rec_next_ms(&w.rec), w.rec.now_ms + REC_HALT_MS);
    world_tick(&w, REC_HALT_MS);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->state, TASK_STOPPING);
    world_forget(&w);
    world_tick(&w, REC_KILL_MS);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->deadline_ms, w.rec.now_ms + REC_KILL_MS);
    world_expect(&w, "1.1.0 ! signal 9\n"
                     "1.2.0 ! signal 9\n");
}

static void test_halt_ends_the_drain_of_a_tenant(void **state) {
    struct world_task t = {.id = "1.1.0", .app = "acme@a", .service = "web", .address = 10};
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &t);
    t.want = WANT(STOP);
    world_want(&w, &t);
    rec_task(&w.rec, t.id)->deadline_ms += 86400000;
    world_simple(&w, REC_EV_HALT, NULL);
    world_tick(&w, REC_HALT_MS - 1);
    assert_int_equal(rec_task(&w.rec, t.id)->state, TASK_DRAINING);
    world_tick(&w, 1);
    assert_int_equal(rec_task(&w.rec, t.id)->state, TASK_STOPPING);
}

/* A migration that traps TERM and ends half way with 0 has not completed. */
static void test_halt_makes_no_completion_of_an_exit_with_0(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "done"});
    world_run(&w, &(struct world_task){.id = "1.2.0", .service = "migrate"});
    world_run(&w, &(struct world_task){.id = "1.3.0", .service = "again", .restart = ON_FAILURE});
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_HALT, NULL);
    world_exited(&w, "1.2.0", 1, EXIT_0);
    world_exited(&w, "1.3.0", 1, EXIT_0);
    assert_int_equal(rec_task(&w.rec, "1.1.0")->end, ORLOP__TASK_STATE__COMPLETE);
    assert_int_equal(rec_task(&w.rec, "1.2.0")->end, ORLOP__TASK_STATE__FAILED);
    assert_string_equal(rec_task(&w.rec, "1.2.0")->reason, "the node was stopped");
    assert_int_equal(rec_task(&w.rec, "1.3.0")->state, TASK_HALTED);
}

/* The agent dies between the signal and the end; the next one is not told to stop the node. */
static void test_halt_cut_off_makes_no_completion_either(void **state) {
    (void) state;
    static const char *const ids[] = {"1.1.0", "1.2.0", "1.3.0", "1.4.0"};
    struct rec_entry e[array_len(ids)];
    world_list(&w, NULL, 0);
    for (size_t i = 0; i < array_len(ids); i++) {
        world_run(&w, &(struct world_task){
                          .id = ids[i], .service = "job", .restart = i % 2 ? ON_FAILURE : 0});
        e[i] = (struct rec_entry){
            .task = ids[i], .boot = 1, .attempt = 1, .ended = i < 2, .exit_known = i < 2};
    }
    world_simple(&w, REC_EV_HALT, NULL);
    world_restart(&w, 1);
    world_list(&w, e, array_len(ids));
    world_exited(&w, ids[2], 1, EXIT_0);
    world_exited(&w, ids[3], 1, EXIT_0);
    for (size_t i = 0; i < array_len(ids); i++) {
        const struct task *t = rec_task(&w.rec, ids[i]);
        assert_int_equal(t->state, i % 2 ? TASK_WAITING : TASK_SAVING);
        assert_int_equal(t->end, i % 2 ? 0 : ORLOP__TASK_STATE__FAILED);
        assert_int_equal(t->attempt, i % 2 ? 2 : 1);
    }
}

/* --- what an earlier agent has started --- */

static void adopt(const struct world_task *t) {
    const struct rec_entry e = {.task = t->id, .boot = 1, .attempt = 1, .pid = 42};
    world_list(&w, NULL, 0);
    world_run(&w, t);
    world_restart(&w, 1);
    world_list(&w, &e, 1);
    world_forget(&w);
}

static void described(int error) {
    world_event(&w, (struct rec_event){
                        .kind = REC_EV_DESCRIBED, .task = "1.1.0", .attempt = 1, .error = error});
}

static void test_an_adopted_task_is_described_until_its_health_can_be_checked(void **state) {
    (void) state;
    adopt(&(struct world_task){.id = "1.1.0", .service = "web"});
    described(-EIO);
    world_expect(&w, "");
    assert_int_equal(rec_next_ms(&w.rec), w.now_ms + REC_RETRY_MS);
    world_tick(&w, REC_RETRY_MS);
    world_expect(&w, "1.1.0 ! describe\n");
    assert_int_equal(rec_next_ms(&w.rec), INT64_MAX);
    described(0);
    world_expect(&w, "1.1.0 ! probe\n");
}

static void stop_adopted(void) {
    struct world_task t = {.id = "1.1.0", .service = "web", .pre_stop = true};
    adopt(&t);
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_expect(&w, "1.1.0 running>stopping wanted=stop\n"
                     "1.1.0 ! unwatch\n"
                     "1.1.0 = 1.1 STOPPING\n");
}

static void test_a_stop_signal_waits_for_the_description_and_for_pre_stop(void **state) {
    (void) state;
    const struct rec_entry e = {.task = "1.1.0", .boot = 1, .attempt = 1, .pid = 42};
    stop_adopted();
    described(0);
    world_expect(&w, "1.1.0 ! pre_stop\n");
    world_event(&w,
                (struct rec_event){.kind = REC_EV_PRE_STOP_OVER, .task = "1.1.0", .attempt = 2});
    world_expect(&w, "");
    world_event(&w,
                (struct rec_event){.kind = REC_EV_PRE_STOP_OVER, .task = "1.1.0", .attempt = 1});
    world_expect(&w, "1.1.0 ! signal\n");
    world_simple(&w, REC_EV_KEEPER_LOST, NULL);
    world_list(&w, &e, 1);
    world_expect(&w, "1.1.0 ! signal\n"); /* it may not have been passed on; the hooks have run */
}

static void test_what_cannot_be_described_gets_its_signal_without_hooks(void **state) {
    (void) state;
    stop_adopted();
    described(-EIO);
    world_expect(&w, "1.1.0 ! signal\n");
}

static void test_a_late_description_is_not_that_of_the_next_attempt(void **state) {
    (void) state;
    adopt(&(struct world_task){.id = "1.1.0", .service = "web", .restart = ALWAYS});
    crashes(1);
    starts(2);
    world_forget(&w);
    described(-EIO);
    world_tick(&w, REC_RETRY_MS);
    world_expect(&w, "");
}

/* Nothing waits for the job that describes it, nor for probes, hooks or the look at its connections. */
static void test_no_late_answer_brings_back_a_deleted_task(void **state) {
    (void) state;
    const struct rec_entry e = {.task = "1.1.0", .boot = 1, .attempt = 1, .ended = true};
    stop_adopted();
    world_tick(&w, DEFAULT_STOP_GRACE_MS);
    static const enum rec_event_kind way[] = {REC_EV_CLOSED, REC_EV_SAVED, REC_EV_CLEANED,
                                              REC_EV_SAVED};
    for (size_t i = 0; i < array_len(way); i++) world_simple(&w, way[i], "1.1.0");
    world_gone(&w, "1.1.0");
    world_event(&w, (struct rec_event){.kind = REC_EV_COMMITTED,
                                       .task = "1.1.0",
                                       .gone = true,
                                       .state = ORLOP__TASK_STATE__SHUTDOWN});
    world_deleted(&w, "1.1.0");
    world_forget(&w);
    for (enum rec_event_kind kind = REC_EV_PREPARED; kind <= REC_EV_DELETE_FAILED; kind++) {
        world_event(
            &w,
            (struct rec_event){
                .kind = kind, .task = "1.1.0", .attempt = 1, .text = "", .list = &e, .n_list = 1});
        assert_int_equal(map_len(&w.rec.tasks), 0);
    }
    world_expect(&w, "");
}

/* Who shares its network goes on using its address until the links are gone. */
static void test_a_tenants_connections_are_forgotten_when_its_links_are_gone(void **state) {
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){
                      .id = "1.1.0", .app = "acme@shop", .service = "vpn", .address = 10});
    world_exited(&w, "1.1.0", 1, EXIT_0);
    world_simple(&w, REC_EV_SAVED, "1.1.0");
    world_simple(&w, REC_EV_CLOSED, "1.1.0");
    world_forget(&w);
    world_simple(&w, REC_EV_CLEANED, "1.1.0");
    world_expect(&w, "1.1.0 final>releasing\n"
                     "1.1.0 ! forget 1\n"
                     "1.1.0 ! save 1\n");
}

/* Who shares its network has a long grace. Its links would lead into the network of whoever gets its addresses. */
static void test_the_attempt_before_a_stored_end_is_cleaned_too(void **state) {
    struct world_task t = {.id = "1.1.0", .service = "web", .restart = ALWAYS, .address = 7};
    const struct rec_entry e = {
        .task = t.id, .boot = 1, .attempt = 1, .ended = true, .closed = true};
    Orlop__TaskStatus end;
    (void) state;
    world_list(&w, NULL, 0);
    world_run(&w, &t);
    world_exited(&w, t.id, 1, BY_KILL);
    t.want = WANT(STOP);
    world_want(&w, &t);
    world_simple(&w, REC_EV_CLOSED, t.id);
    world_simple(&w, REC_EV_SAVED, t.id);
    const struct task before = *rec_task(&w.rec, t.id);
    task_status(&before, &end);
    assert_int_equal(end.attempt, 2);
    ((struct astore_task *) map_get(&w.tables.tasks, t.id))->end = &end;
    world_restart(&w, 1);
    world_list(&w, &e, 1);
    world_forget(&w);
    assert_int_equal(rec_task(&w.rec, t.id)->dirty, 2); /* it may have been prepared */
    world_simple(&w, REC_EV_CLEANED, t.id);
    world_expect(&w, "1.1.0 ! clean 1\n");
    world_simple(&w, REC_EV_CLEANED, t.id);
    assert_int_equal(rec_task(&w.rec, t.id)->state, TASK_RELEASING);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_the_attempt_before_a_stored_end_is_cleaned_too),
        T(test_a_tenants_connections_are_forgotten_when_its_links_are_gone),
        T(test_agent_restart_adopts_what_runs),
        T(test_an_adopted_task_is_described_until_its_health_can_be_checked),
        T(test_a_stop_signal_waits_for_the_description_and_for_pre_stop),
        T(test_what_cannot_be_described_gets_its_signal_without_hooks),
        T(test_a_late_description_is_not_that_of_the_next_attempt),
        T(test_no_late_answer_brings_back_a_deleted_task),
        T(test_agent_restart_handles_an_exit_meanwhile),
        T(test_start_cut_off_by_the_keepers_death_is_no_end),
        T(test_agent_restart_repeats_the_same_attempt),
        T(test_agent_restart_after_close_never_starts_again),
        T(test_reboot_starts_again_in_order_without_a_scheduler),
        T(test_reboot_dependency_wait_ends_after_30_s),
        T(test_crash_does_not_wait_for_a_dependency_that_has_ended),
        T(test_crash_waits_for_a_dependency_that_is_still_to_come),
        T(test_crash_does_not_wait_for_a_dependency_without_replicas),
        T(test_start_on_a_full_disk_is_retried_without_a_restart_policy),
        T(test_reboot_ends_restart_no),
        T(test_reboot_tenants_tasks_with_much_to_look_at_take_turns),
        T(test_reboot_tenants_tasks_with_borrowed_volumes_take_turns),
        T(test_reboot_tenants_tasks_take_turns_while_many_volumes_go),
        T(test_reboot_tenants_replicas_with_many_volumes_take_turns),
        T(test_reboot_knows_what_was_healthy_until_it_is_again),
        T(test_keeper_restart_sends_again_what_was_not_answered),
        T(test_stray_is_killed_and_deleted_in_silence),
        T(test_halt_while_waiting_to_start_again_tells_no_stop),
        T(test_halt_stops_dependants_first_and_keeps_tasks),
        T(test_halt_waits_a_minute_at_most_for_a_tenant),
        T(test_halt_ends_the_drain_of_a_tenant),
        T(test_halt_makes_no_completion_of_an_exit_with_0),
        T(test_halt_cut_off_makes_no_completion_either),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
