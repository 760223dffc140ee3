// SPDX-License-Identifier: Apache-2.0
/* The agent's writes to the mapped lease file. The mapping and the reconciler are mocked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/mman.h>

#include "agent/session/lease.h"
#include "runtime/keeper/lease.h"

static struct lease *page;

int lease_open(const char *, struct lease **ret, struct err *err) {
    (void) err;
    page = mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_ptr_not_equal(page, MAP_FAILED);
    *ret = page;
    return 0;
}

int64_t lease_left_ms(const struct lease *l) {
    return l->until_ms == LEASE_NONE ? INT64_MAX : 0;
}

void core_event(struct core *, const struct rec_event *) {
}

static void test_only_a_new_deadline_is_written(void **) {
    static struct core core;
    struct alease *l;
    assert_int_equal(alease_new(&core, &l, NULL), 0);
    alease_renew(l, 1000, false);
    assert_int_equal(page->until_ms, LEASE_NONE);

    assert_int_equal(mprotect(page, sizeof *page, PROT_READ), 0); /* a store now faults */
    alease_renew(l, 2000, false);
    assert_int_equal(mprotect(page, sizeof *page, PROT_READ | PROT_WRITE), 0);

    alease_renew(l, 3000, true); /* a second node has joined */
    assert_int_equal(page->until_ms, 3000 + LEASE_MS);
    alease_close(l);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_a_new_deadline_is_written)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
