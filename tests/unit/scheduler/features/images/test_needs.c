// SPDX-License-Identifier: Apache-2.0
/* Which images a node gets: whoever has its keys collects no others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scheduler/features/images/image_authz.h"
#include "scheduler/features/images/leader.h"
#include "scheduler/state/spec.h"

static char mine[] = "sha256:1", volume[] = "sha256:2", theirs[] = "sha256:3";

/* One task on "a", which has an image as a volume too; one on "b". */
static void test_a_node_needs_what_runs_there(void **) {
    static struct sched s;
    static struct images_leader images;
    struct node a = {.name = (char[]){"a"}}, b = {.name = (char[]){"b"}};
    Orlop__Mount mount = ORLOP__MOUNT__INIT, bind = mount, *mounts[] = {&mount, &bind};
    Orlop__Service on_a = ORLOP__SERVICE__INIT, on_b = ORLOP__SERVICE__INIT;
    struct spec_service def_a = {.def = &on_a}, def_b = {.def = &on_b};
    struct task tasks[] = {{.node = &a, .def = &def_a}, {.node = &b, .def = &def_b}};
    s.feature_data[feature_index(&images_feature)] = &images;
    mount.image_digest = volume;
    on_a.image_digest = mine;
    on_a.mounts = mounts;
    on_a.n_mounts = 2;
    on_b.image_digest = theirs;
    for (size_t i = 0; i < 2; i++) {
        list_init(&tasks[i].node->tasks);
        list_add_tail(&tasks[i].node->tasks, &tasks[i].node_link);
        assert_int_equal(map_set(&s.state.nodes, tasks[i].node->name, tasks[i].node), 0);
    }
    assert_true(image_authz_node_may_fetch(&s, "a", mine));
    assert_true(image_authz_node_may_fetch(&s, "a", volume));
    assert_false(image_authz_node_may_fetch(&s, "a", theirs));
    assert_false(image_authz_node_may_fetch(&s, "a", ""));
    assert_false(image_authz_node_may_fetch(&s, "b", mine));
    assert_true(image_authz_node_may_fetch(&s, "b", theirs));
    assert_false(image_authz_node_may_fetch(&s, "c", theirs));
    map_fini(&s.state.nodes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_needs_what_runs_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
