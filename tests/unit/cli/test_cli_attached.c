// SPDX-License-Identifier: Apache-2.0
/* When an attached `up` is over, and when one with -d is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/operations/up/attached_rules.h"
#include "cli/operations/up/wait_started.h"
#include "proto/base/mem.h"

enum { TASKS = 2 };

static char id[TASKS][4] = {"1.1", "1.2"}, service[] = "web", waits[] = "waits for db";

/* An app of one service with two containers. */
struct app {
    Orlop__TaskStatus status[TASKS];
    Orlop__TaskInfo task[TASKS], *tasks[TASKS];
    Orlop__ServiceStatus web, *services[1];
    Orlop__AppStatusAnswer now;
};

static void make(struct app *a, Orlop__TaskState first, Orlop__TaskState second) {
    const Orlop__TaskState states[] = {first, second};
    orlop__service_status__init(&a->web);
    orlop__app_status_answer__init(&a->now);
    for (size_t i = 0; i < TASKS; i++) {
        orlop__task_status__init(&a->status[i]);
        orlop__task_info__init(&a->task[i]);
        a->status[i].state = states[i];
        a->status[i].exit_known = states[i] >= ORLOP__TASK_STATE__COMPLETE;
        a->status[i].exit_code = states[i] == ORLOP__TASK_STATE__FAILED ? 3 : 0;
        a->status[i].started_unix_ms = states[i] >= ORLOP__TASK_STATE__RUNNING;
        a->task[i].task = id[i];
        a->task[i].service = service;
        a->task[i].newest = a->task[i].current = true;
        a->task[i].status = &a->status[i];
        a->tasks[i] = &a->task[i];
    }
    a->web.service = service;
    a->web.tasks = a->tasks;
    a->web.n_tasks = a->web.replicas = TASKS;
    a->services[0] = &a->web;
    a->now.services = a->services;
    a->now.n_services = 1;
    a->now.exists = true;
}

static void test_attached_ends_as_it_is_asked_for(void **) {
    static const struct {
        Orlop__TaskState first, second;
        enum attached_end end;
        bool over;
        int code;
    } cases[] = {
        {ORLOP__TASK_STATE__RUNNING, ORLOP__TASK_STATE__FAILED, ATTACHED_ALL, false, 0},
        {ORLOP__TASK_STATE__COMPLETE, ORLOP__TASK_STATE__FAILED, ATTACHED_ALL, true, 0},
        {ORLOP__TASK_STATE__RUNNING, ORLOP__TASK_STATE__RUNNING, ATTACHED_ANY, false, 0},
        {ORLOP__TASK_STATE__RUNNING, ORLOP__TASK_STATE__COMPLETE, ATTACHED_ANY, true, 0},
        {ORLOP__TASK_STATE__RUNNING, ORLOP__TASK_STATE__FAILED, ATTACHED_ANY, true, 3},
        {ORLOP__TASK_STATE__RUNNING, ORLOP__TASK_STATE__COMPLETE, ATTACHED_FAILURE, false, 0},
        {ORLOP__TASK_STATE__COMPLETE, ORLOP__TASK_STATE__FAILED, ATTACHED_FAILURE, true, 3},
    };
    const char *names[] = {service};
    const struct strv web = {.v = names, .n = 1}, none = {0};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct app a, before;
        int code = -1;
        make(&a, cases[i].first, cases[i].second);
        struct attached how = {.services = &web, .shown = &web, .jobs = &none, .end = cases[i].end};
        assert_int_equal(attached_should_exit(&how, &a.now, &code), cases[i].over);
        assert_int_equal(code, cases[i].code);
        make(&before, ORLOP__TASK_STATE__FAILED, ORLOP__TASK_STATE__FAILED);
        how.before = &before.now; /* these are to be started again */
        assert_false(attached_should_exit(&how, &a.now, &code));
        how.before = NULL;
        how.jobs = &web; /* others wait for it */
        if (cases[i].end != ATTACHED_ALL)
            assert_int_equal(attached_should_exit(&how, &a.now, &code), cases[i].code != 0);
    }
}

static void test_attached_ends_when_nothing_can_come(void **) {
    const char *names[] = {service};
    const struct strv web = {.v = names, .n = 1}, none = {0};
    struct attached how = {.services = &web, .shown = &web, .jobs = &none};
    struct app a;
    int code;
    make(&a, ORLOP__TASK_STATE__PENDING, ORLOP__TASK_STATE__PENDING);
    assert_false(attached_should_exit(&how, &a.now, &code));
    a.task[0].waiting = a.task[1].waiting = waits;
    a.web.failed = true;
    assert_true(attached_should_exit(&how, &a.now, &code));
    how.end = ATTACHED_ANY;
    assert_true(attached_should_exit(&how, &a.now, &code));
    assert_int_equal(code, 1);
    a.now.removing = true;
    assert_true(attached_should_exit(&how, &a.now, &code));
}

static void test_started_is_what_has_run_since(void **) {
    struct app a, before;
    make(&a, ORLOP__TASK_STATE__RUNNING, ORLOP__TASK_STATE__COMPLETE);
    assert_int_equal(started_progress(NULL, &a.web, &a.task[0]), PROGRESS_DONE);
    assert_int_equal(started_progress(NULL, &a.web, &a.task[1]), PROGRESS_DONE);
    make(&before, ORLOP__TASK_STATE__RUNNING, ORLOP__TASK_STATE__COMPLETE);
    assert_int_equal(started_progress(&before.now, &a.web, &a.task[0]), PROGRESS_DONE);
    assert_int_equal(started_progress(&before.now, &a.web, &a.task[1]), PROGRESS_BUSY);
    a.task[0].current = false; /* it is replaced */
    assert_int_equal(started_progress(&before.now, &a.web, &a.task[0]), PROGRESS_BUSY);
    make(&a, ORLOP__TASK_STATE__STARTING, ORLOP__TASK_STATE__REJECTED);
    a.status[1].started_unix_ms = 0;
    assert_int_equal(started_progress(NULL, &a.web, &a.task[0]), PROGRESS_BUSY);
    assert_int_equal(started_progress(NULL, &a.web, &a.task[1]), PROGRESS_FAILED);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_attached_ends_as_it_is_asked_for),
        cmocka_unit_test(test_attached_ends_when_nothing_can_come),
        cmocka_unit_test(test_started_is_what_has_run_since),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
