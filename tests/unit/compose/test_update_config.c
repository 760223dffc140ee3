// SPDX-License-Identifier: Apache-2.0
/* What `update_config` and `rollback_config` mean, and what a cluster with older schedulers gets. */
#include "rig.h"

#include <errno.h>

#include "cli/compose/compose.h"
#include "proto/base/mem.h"

static struct arena arena;

static Orlop__App *load(const char *config) {
    auto_free char *text =
        mem_printf("services: {web: {image: a, deploy: {update_config: %s, rollback_config: %s}}}",
                   config, config);
    const struct compose_options o = {.more = text, .no_files = true, .project_name = "shop"};
    const struct compose_issue *issues;
    struct compose_project *p;
    Orlop__App *app;
    assert_int_equal(compose_load(&o, &p), 0);
    assert_int_equal(compose_to_manifest(p, &arena, &app), 0);
    assert_int_equal(compose_issues(p, &issues), 0);
    compose_project_free(p);
    return app;
}

static void test_only_an_explicit_pause_pauses(void **) {
    const Orlop__Service *s = load("{monitor: 1s}")->services[0];
    assert_int_equal(s->update->failure_action, ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK);
    assert_int_equal(s->rollback->failure_action, ORLOP__UPDATE_CONFIG__ACTION__PAUSE);
    assert_false(s->update->stop_first);

    s = load("{failure_action: pause}")->services[0];
    assert_int_equal(s->update->failure_action, ORLOP__UPDATE_CONFIG__ACTION__PAUSE);
}

static void test_stop_first_applies_to_rollbacks_too(void **) {
    const Orlop__App *app = load("{order: stop-first}");
    assert_true(app->services[0]->update->stop_first && app->services[0]->rollback->stop_first);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_an_explicit_pause_pauses),
        cmocka_unit_test(test_stop_first_applies_to_rollbacks_too),
    };
    arena_init(&arena, 16 << 20);
    const int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&arena);
    return r;
}
