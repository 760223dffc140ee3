// SPDX-License-Identifier: Apache-2.0
/* tests/unit/agent/test_reconcile.h - what the test programs of the reconciler share: a world of their
 * own, new for each test. */
#ifndef ORLOP_TESTS_AGENT_TEST_RECONCILE_H
#define ORLOP_TESTS_AGENT_TEST_RECONCILE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "world.h"

#define ALWAYS ORLOP__RESTART_POLICY__CONDITION__ALWAYS
#define ON_FAILURE ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE
#define WANT(x) ORLOP__WANT__WANT_##x
enum { EXIT_1 = 0x100, EXIT_0 = 0, BY_KILL = 9 };

static struct world w;

static int setup(void **state) {
    (void) state;
    world_init(&w, 1);
    return 0;
}
static int teardown(void **state) {
    (void) state;
    mem_fail_after(0);
    world_fini(&w);
    return 0;
}
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

#endif
