// SPDX-License-Identifier: Apache-2.0
/* What the traces (scenarios/preempt*.txt) cannot show: tenants, entries that no planner would make, and a lack of memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/plan/fit.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/placement/preemption.h"
#include "tenancy.h"
#include "tests/lib/made.h"

static int setup(void **state) {
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    tenancy_setup(state);
    struct fixture *f = *state;
    f->client[0] = 2; /* made.h is another client */
    inv.cpu_millis = 1000;
    inv.memory_bytes = 1 << 30;
    made_node(&f->state, "n1", &inv, NULL, 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("other"), true).code, 0);
    return 0;
}

static void plan_all(struct state *s) {
    auto_free struct plan *p = mem_alloc(sizeof *p);
    struct err why;
    void *a;
    assert_non_null(p);
    plan_init(p, s, s->now_ms, UINT64_MAX);
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &a);) assert_int_equal(plan_app(p, a), 0);
    assert_int_equal(made_apply_all(s, p->entries, p->n, &why), 0);
    plan_fini(p);
}

/* An app of one container, which is pending. */
static struct task *want(struct fixture *f, const char *tenant, const char *name, uint32_t cpu,
                         uint32_t priority) {
    Orlop__Choice choice = ORLOP__CHOICE__INIT;
    char key[TENANT_FULL_MAX];
    struct shop s;
    tenancy_shop_init(&s, tenant);
    choice.priority = priority;
    s.app.name = name;
    s.web.choice = &choice;
    s.web.replicas = 1;
    s.web.n_mounts = s.web.n_networks = s.app.n_volumes = s.app.n_networks = 0;
    s.resources.cpu_reservation_millis = s.resources.cpu_limit_millis = cpu;
    assert_string_equal(tenancy_up(f, &s).text, "");
    plan_all(&f->state);
    return rule_newest(&f->state, state_service(&f->state, tenant_full(tenant, name, key), "web"),
                       1);
}

static struct task *run(struct fixture *f, const char *tenant, const char *name, uint32_t cpu,
                        uint32_t priority) {
    struct task *t = want(f, tenant, name, cpu, priority);
    plan_all(&f->state);
    return t;
}

/* VICTIM, SECOND: may be NULL. */
static int claim(struct fixture *f, const struct task *t, const char *node,
                 const struct task *victim, const struct task *second) {
    Orlop__EntryTaskClaim c = ORLOP__ENTRY_TASK_CLAIM__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    const char *ids[] = {victim ? victim->id : NULL, second ? second->id : NULL};
    c.task = t->id;
    c.node = node;
    c.victims = ids;
    c.n_victims = second ? 2 : victim ? 1 : 0;
    e.what_case = ORLOP__ENTRY__WHAT_TASK_CLAIM;
    e.task_claim = &c;
    return tenancy_apply_one(f, &e).code;
}

static void test_a_tenant_takes_from_its_own_alone(void **state) {
    struct fixture *f = *state;
    const struct task *admins = run(f, "", "a", 300, 0), *others = run(f, "other", "b", 300, 0),
                      *own = run(f, "acme", "c", 300, 5),
                      *large = run(f, "acme", "large", 600, 1000);
    assert_null(large->more->preemption);
    assert_int_equal(claim(f, large, "n1", own, others), -ESTALE);
    assert_int_equal(claim(f, large, "n1", own, admins), -ESTALE);
    assert_true(rule_lives(own));
    assert_non_null(preemption_claim(run(f, "acme", "small", 400, 6)));
    assert_string_equal(preemption_left_for(own), "small-web-1, which has priority 6");
    assert_true(rule_lives(admins) && rule_lives(others));
}

static void test_a_tenants_priority_is_no_shield_and_it_learns_no_name(void **state) {
    struct fixture *f = *state;
    const struct task *tenants = run(f, "acme", "a", 1000, 1000);
    assert_non_null(preemption_claim(run(f, "", "secret", 1000, 1)));
    assert_string_equal(preemption_left_for(tenants), "a container of a higher priority");
}

static void test_a_claim_is_done_whole_or_not_at_all(void **state) {
    struct fixture *f = *state;
    const struct task *a = run(f, "", "a", 300, 0), *b = run(f, "", "b", 300, 0),
                      *equal = run(f, "", "equal", 300, 5), *t = want(f, "", "t", 600, 5);
    assert_int_equal(claim(f, t, "n1", NULL, NULL), -ENOSPC);
    assert_int_equal(claim(f, t, "n1", a, NULL), -ENOSPC);
    assert_int_equal(claim(f, t, "n1", a, a), -ESTALE);
    assert_int_equal(claim(f, t, "n1", a, equal), -ESTALE);
    assert_int_equal(claim(f, t, "n2", a, b), -EHOSTDOWN);
    assert_int_equal(claim(f, equal, "n1", a, b), -ECANCELED);
    assert_true(rule_lives(a) && rule_lives(b) && !t->more->preemption);
    assert_int_equal(claim(f, t, "n1", a, b), 0);
    assert_int_equal(a->node->cpu_claimed_millis, 600);
    assert_int_equal(claim(f, t, "", NULL, NULL), 0);
    assert_int_equal(a->node->cpu_claimed_millis, 0);
}

/* Whichever allocation fails: the answer is that, or right, and the next one is right. */
static void test_the_index_survives_a_lack_of_memory(void **state) {
    struct fixture *f = *state;
    const char *const labels
        [] = {"zone=b"},
  *const lines[] = {
      "service db",
      "service web spread=node.labels.zone where=node.id!=n0 prefer=node.id==n2 avoid=service==db"};
    made_node(&f->state, "n2", state_node(&f->state, "n1")->inventory, labels, 1);
    made_app(&f->state, "shop", lines, array_len(lines));
    struct service *svc = state_service(&f->state, "shop", "web");
    int r = -ENOMEM;
    for (unsigned long nth = 1; r < 0; nth++) {
        struct loads loads = {0};
        const struct place p = {.s = &f->state,
                                .svc = svc,
                                .spec = state_spec_of(svc),
                                .def = rule_wanted(svc),
                                .slot = 1,
                                .loads = &loads};
        const struct node *n;
        derived_invalidate(&f->state);
        derived_drop_replica_counts(svc);
        mem_fail_after(nth);
        r = fit_pick(&p, &n);
        mem_fail_after(0);
        assert_true(r == -ENOMEM || (r == 0 && nth > 20));
        if (r < 0) assert_int_equal(fit_pick(&p, &n), 0);
        assert_string_equal(n->name, "n2");
        loads_fini(&loads);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, tenancy_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_tenant_takes_from_its_own_alone),
        TEST(test_a_tenants_priority_is_no_shield_and_it_learns_no_name),
        TEST(test_a_claim_is_done_whole_or_not_at_all),
        TEST(test_the_index_survives_a_lack_of_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
