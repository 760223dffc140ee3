// SPDX-License-Identifier: Apache-2.0
/* Whatever a tenant does, the leader, a follower, and one that has read a snapshot go on alike. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/defaults.h"
#include "scheduler/features/snapshots/state/selection.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/admission/credentials_extract.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

static struct fixture other;

static int teardown(void **state) {
    state_fini(&other.state);
    return tenancy_teardown(state);
}

static void open_shop(struct fixture *f, struct shop *s) {
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(s, "acme");
    s->network.subnet = "10.80.4.0/24";
    assert_int_equal(tenancy_up(f, s).code, 0);
}

/* OTHER has read the snapshot of F. */
static void start_other(const struct fixture *f) {
    auto_free uint8_t *bytes = NULL;
    struct err why = {0};
    size_t len;
    other = *f;
    state_init(&other.state);
    assert_int_equal(state_encode(&f->state, &bytes, &len), 0);
    if (state_decode(&other.state, bytes, len, &why) < 0) fail_msg("%s", why.text);
}

static void test_a_snapshot_under_way_keeps_no_revision_in_the_state(void **state) {
    struct fixture *f = *state;
    struct choice c;
    struct shop s;
    open_shop(f, &s);
    start_other(f);
    const struct app *a = state_app(&f->state, "acme@shop");
    assert_int_equal(selection_make(&c, a, NULL, 0, 0, NULL), 0);
    for (uint32_t i = 0; i <= STATE_HISTORY; i++) {
        assert_int_equal(tenancy_scale(f, "acme@shop", i).code, 0);
        assert_int_equal(tenancy_scale(&other, "acme@shop", i).code, 0);
    }
    assert_int_equal(a->n_history, state_app(&other.state, "acme@shop")->n_history);
    assert_int_equal(c.spec->revision, 1);
    selection_fini(&c);
}

static int is_free(const struct fixture *f, uint32_t address) {
    const struct network *n = state_network_named(&f->state, "acme", "shop_default");
    return net_address_free(&f->state, n, address, NULL, NULL);
}

static void test_the_same_addresses_are_reserved(void **state) {
    struct fixture *f = *state;
    struct shop s;
    open_shop(f, &s);
    s.joined.ipv4_address = "10.80.4.9";
    assert_int_equal(tenancy_run_once(f, &s, "before").code, 0);
    assert_int_equal(tenancy_scale(f, "acme@shop", 1).code, 0);
    s.joined.ipv4_address = "10.80.4.10";
    assert_int_equal(tenancy_run_once(f, &s, "after").code, 0);
    start_other(f);
    assert_int_equal(is_free(&other, 0x0a500409), is_free(f, 0x0a500409));
    assert_int_equal(is_free(&other, 0x0a50040a), -EADDRINUSE);
}

/* A container is still in the first network of that name, and the second has gone. */
static void test_a_name_means_the_same_network(void **state) {
    struct fixture *f = *state;
    Orlop__TaskAddress at = ORLOP__TASK_ADDRESS__INIT, *list = &at;
    struct shop s;
    open_shop(f, &s);
    struct task *t = tenancy_run_task(f, "acme@shop", 1);
    struct network *first = state_network_named(&f->state, "acme", "shop_default");
    at.network = first->id;
    at.address = 0x0a500409;
    assert_int_equal(task__set_addresses(t, &list, 1), 0);
    assert_int_equal(net_hold(&f->state, first, at.address, t->node), 0);
    s.network.subnet = "10.80.8.0/24";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    s.network.subnet = "";
    s.network.name = "third";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    start_other(f);
    s.app.name = "blog";
    s.network.name = "shop_default";
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(tenancy_up(&other, &s).code, 0);
}

static void test_a_removed_volume_that_was_made_anew_keeps_its_home(void **state) {
    struct fixture *f = *state;
    struct shop s;
    open_shop(f, &s);
    assert_int_equal(state__add_volume_tombstone(&f->state, "acme@old", f->state.applied_idx), 0);
    s.volume.name = "old";
    assert_int_equal(tenancy_run_once(f, &s, "once").code, 0);
    struct task *t = tenancy_run_task_of(f, state_service(&f->state, "acme@shop", "once"), 1);
    assert_int_equal(locality_record_task(&f->state, t), 0);
    start_other(f);
    assert_non_null(locality_node(&other.state, "acme@old"));
}

/* The snapshot has a service that the app has no more. */
static void test_a_swap_holds_the_same_services(void **state) {
    struct fixture *f = *state;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    struct shop s;
    open_shop(f, &s);
    w.id = 1;
    w.app = "acme@shop";
    w.phase = ORLOP__SWAP__PHASE__STOPPING;
    w.services = (const char *[]){"db"};
    w.n_services = 1;
    assert_int_equal(snaps__set_swap(&f->state, &w), 0);
    assert_int_equal(tenancy_run_once(f, &s, "db").code, 0);
    start_other(f);
    assert_int_equal(state_service(&other.state, w.app, "db")->held,
                     state_service(&f->state, w.app, "db")->held);
}

/* --- beside a scheduler of release 0.2.0 ----------------------------------------------------- */

static void test_a_label_is_met_as_the_older_one_has_it(void **state) {
    struct fixture *f = *state;
    struct shop s;
    open_shop(f, &s);
    struct node *n = tenancy_run_task(f, "acme@shop", 1)->node;
    assert_int_equal(state__set_label(n, "disk", "SSD"), 0);
    assert_true(rule_meets(n, "node.labels.disk == ssd"));
    f->state.rules = 1;
    assert_false(rule_meets(n, "node.labels.disk == ssd"));
}

static void test_the_newer_rules_begin_with_the_same_statuses(void **state) {
    struct fixture *f = *state;
    struct shop s;
    struct plan p;
    open_shop(f, &s);
    struct task *lost = tenancy_run_task(f, "acme@shop", 1),
                *kept = tenancy_run_task(f, "acme@shop", 2);
    f->state.rules = 1;
    lost->status.anonymous = true;
    plan_init(&p, &f->state, 0, 0);
    plan_state_version(&p);
    lost->status.anonymous = false; /* from here on it is a follower, with another snapshot */
    kept->status.anonymous = true;
    kept->status.n_silent_ports = 1;
    assert_int_equal(tenancy_apply_one(f, p.entries[0]).code, 0);
    plan_fini(&p);
    assert_true(lost->status.anonymous);
    assert_false(kept->status.anonymous || kept->status.n_silent_ports);
}

int main(void) {
#define TEST(f) cmocka_unit_test_setup_teardown(f, tenancy_setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_snapshot_under_way_keeps_no_revision_in_the_state),
        TEST(test_the_same_addresses_are_reserved),
        TEST(test_a_name_means_the_same_network),
        TEST(test_a_removed_volume_that_was_made_anew_keeps_its_home),
        TEST(test_a_swap_holds_the_same_services),
        TEST(test_a_label_is_met_as_the_older_one_has_it),
        TEST(test_the_newer_rules_begin_with_the_same_statuses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
