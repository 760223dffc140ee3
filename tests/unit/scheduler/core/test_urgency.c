// SPDX-License-Identifier: Apache-2.0
/* Which log entries may use the reserve of a full disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "proto/codec/arena.h"
#include "scheduler/core/urgency.h"
#include "tenancy.h"

static struct arena arena;

/* An entry of the kind FIELD, whose message has only default values. */
static Orlop__Entry *new_entry_of(const ProtobufCFieldDescriptor *field) {
    const ProtobufCMessageDescriptor *type = field->descriptor;
    Orlop__Entry *e = arena_alloc(&arena, sizeof *e);
    assert_non_null(e);
    orlop__entry__init(e);
    e->what_case = (Orlop__Entry__WhatCase) field->id;
    e->leader_start = arena_alloc(&arena, type->sizeof_message); /* any member of the union */
    assert_non_null(e->leader_start);
    protobuf_c_message_init(type, e->leader_start);
    return e;
}

static Orlop__Entry *new_entry(const char *kind) {
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(&orlop__entry__descriptor, kind);
    assert_non_null(field);
    return new_entry_of(field);
}

static enum urgency urgency(const struct fixture *f, Orlop__Entry *e) {
    return urgency_of(&f->state, &e, 1);
}

static Orlop__Entry *new_swap(const char *app, Orlop__Swap__Kind kind) {
    static Orlop__Swap swap;
    Orlop__Entry *e = new_entry("swap_begin");
    orlop__swap__init(&swap);
    swap.app = app;
    swap.kind = kind;
    e->swap_begin->swap = &swap;
    return e;
}

static void test_each_kind_declares_its_urgency(void **state) {
    const struct fixture *f = *state;
    for (unsigned i = 0; i < orlop__entry__descriptor.n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &orlop__entry__descriptor.fields[i];
        if (!(field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)) continue;
        const enum urgency u = urgency_of_entry(&f->state, new_entry_of(field));
        if (u == URGENCY_UNDECLARED)
            fail_msg("the entry %s needs a case in scheduler/core/urgency.c", field->name);
        const bool removes = strstr(field->name, "_remove") || strstr(field->name, "_revoke") ||
                             strstr(field->name, "_stop") || strstr(field->name, "_delete");
        if (removes && u != URGENCY_VITAL) fail_msg("the entry %s must be vital", field->name);
    }
}

static void test_removing_is_vital_and_adding_is_refused(void **state) {
    const struct fixture *f = *state;
    Orlop__Entry *e = new_entry("variable_change");
    assert_int_equal(urgency(f, e), URGENCY_VITAL);
    e->variable_change->n_set = 1;
    assert_int_equal(urgency(f, e), URGENCY_NONE);

    e = new_entry("syslog_set");
    assert_int_equal(urgency(f, e), URGENCY_VITAL);
    e->syslog_set->server = &(Orlop__SyslogServer) ORLOP__SYSLOG_SERVER__INIT;
    assert_int_equal(urgency(f, e), URGENCY_NONE);

    e = new_entry("preview_configure");
    assert_int_equal(urgency(f, e), URGENCY_VITAL);
    e->preview_configure->settings = &(Orlop__PreviewSettings) ORLOP__PREVIEW_SETTINGS__INIT;
    assert_int_equal(urgency(f, e), URGENCY_NONE);

    e = new_entry("sso_change");
    e->sso_change->remove = &(Orlop__SsoRule) ORLOP__SSO_RULE__INIT;
    assert_int_equal(urgency(f, e), URGENCY_VITAL);
    e->sso_change->allow = e->sso_change->remove;
    assert_int_equal(urgency(f, e), URGENCY_NONE);

    e = new_entry("canary_decide");
    e->canary_decide->action = "abort";
    assert_int_equal(urgency(f, e), URGENCY_VITAL);

    e = new_entry("tenant_set");
    assert_int_equal(urgency(f, e), URGENCY_NONE);
    e->tenant_set->access = ORLOP__TENANT_SET_REQUEST__ACCESS__LOCK;
    assert_int_equal(urgency(f, e), URGENCY_VITAL);
}

static void test_rollback_is_vital_but_never_unencrypted(void **state) {
    const struct fixture *f = *state;
    Orlop__Entry *e = new_entry("app_apply");
    assert_int_equal(urgency(f, e), URGENCY_NONE);
    e->app_apply->rollback_to = 1;
    assert_int_equal(urgency(f, e), URGENCY_VITAL);
    assert_false(urgency_allows_plain_text(&f->state, &e, 1));

    e = new_entry("app_remove");
    assert_true(urgency_allows_plain_text(&f->state, &e, 1));
}

static void test_only_the_failover_of_a_tenant_is_vital(void **state) {
    const struct fixture *f = *state;
    assert_int_equal(urgency(f, new_swap("shop", ORLOP__SWAP__KIND__CLONE)), URGENCY_NONE);
    assert_int_equal(urgency(f, new_swap("shop", ORLOP__SWAP__KIND__ROLLBACK)), URGENCY_VITAL);

    Orlop__Entry *e = new_swap("acme@shop", ORLOP__SWAP__KIND__ROLLBACK);
    assert_int_equal(urgency(f, e), URGENCY_ROUTINE);
    e->swap_begin->swap->failover = &(Orlop__Failover) ORLOP__FAILOVER__INIT;
    assert_int_equal(urgency(f, e), URGENCY_VITAL);
}

/* A crash loop can use up the routine share of the reserve. A failover must still start its service. */
static void test_first_start_is_vital_and_a_crash_loop_is_not(void **state) {
    struct fixture *f = *state;
    struct shop shop;
    tenancy_open_shop(f, &shop, "acme");
    assert_int_equal(tenancy_up(f, &shop).code, 0);
    struct task *t = tenancy_run_task(f, "acme@shop", 1);
    t->ready_ms = 0;

    Orlop__TaskStatus running = ORLOP__TASK_STATUS__INIT;
    running.task = t->id;
    running.state = ORLOP__TASK_STATE__RUNNING;
    Orlop__Entry *create = new_entry("task_create"), *assign = new_entry("task_assign");
    Orlop__Entry *status = new_entry("task_status");
    create->task_create->app = "acme@shop";
    create->task_create->service = "web";
    create->task_create->slot = 1;
    assign->task_assign->task = t->id;
    status->task_status->tasks = (Orlop__TaskStatus *[]){&running};
    status->task_status->n_tasks = 1;
    assert_int_equal(urgency(f, create), URGENCY_VITAL);
    assert_int_equal(urgency(f, assign), URGENCY_VITAL);
    assert_int_equal(urgency(f, status), URGENCY_VITAL);

    t->status.restarts = 1;
    assert_int_equal(urgency(f, status), URGENCY_ROUTINE);
    t->status.restarts = 0;
    t->tries = 10;
    assert_int_equal(urgency(f, create), URGENCY_ROUTINE);
    assert_int_equal(urgency(f, assign), URGENCY_ROUTINE);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, tenancy_setup, tenancy_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_each_kind_declares_its_urgency),
        TEST(test_removing_is_vital_and_adding_is_refused),
        TEST(test_rollback_is_vital_but_never_unencrypted),
        TEST(test_only_the_failover_of_a_tenant_is_vital),
        TEST(test_first_start_is_vital_and_a_crash_loop_is_not),
    };
    arena_init(&arena, 1 << 20);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&arena);
    return failed;
}
