// SPDX-License-Identifier: Apache-2.0
/* How many revisions an app keeps, and which of them hold their images. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "scheduler/features/images/state/image_holders.h"
#include "tenancy.h"

enum { DIGEST_MAX = 72, DEPLOYMENTS = STATE_HISTORY_MAX + 5 };

static char *digest_of(int version, char ret[static DIGEST_MAX]) {
    snprintf(ret, DIGEST_MAX, "sha256:%064d", version);
    return ret;
}

/* Without replicas, each release is accepted at once. */
static void deploy_versions(struct fixture *f, struct shop *s, int first, int last) {
    static char digest[DIGEST_MAX];
    s->web.replicas = 0;
    for (int version = first; version <= last; version++) {
        s->web.image_digest = digest_of(version, digest);
        assert_int_equal(tenancy_up(f, s).code, 0);
    }
}

static unsigned holders_of(const struct fixture *f, int version) {
    char digest[DIGEST_MAX];
    return image_holders_of(&f->state, digest_of(version, digest));
}

static void test_only_the_last_revisions_hold_their_images(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_shop_init(&s, "");
    deploy_versions(f, &s, 1, DEPLOYMENTS);

    assert_int_equal(state_app(&f->state, "shop")->n_history, STATE_HISTORY_MAX);
    assert_true(holders_of(f, DEPLOYMENTS) & HOLDER_SERVICE);
    assert_int_equal(holders_of(f, DEPLOYMENTS - 1), HOLDER_REVISION);
    assert_int_equal(holders_of(f, DEPLOYMENTS - 2), HOLDER_OLD_REVISION);
    assert_int_equal(holders_of(f, DEPLOYMENTS - STATE_HISTORY), HOLDER_OLD_REVISION);
    assert_int_equal(holders_of(f, DEPLOYMENTS - STATE_HISTORY - 1), 0);
}

static void test_large_revisions_are_kept_within_a_budget(void **state) {
    static char directory[4000];
    static const char *words[16];
    struct fixture *f = *state;
    struct shop s;
    tenancy_shop_init(&s, "");
    memset(directory, 'x', sizeof directory - 1);
    for (size_t i = 0; i < array_len(words); i++) words[i] = directory;
    s.web.command = words;
    s.web.n_command = array_len(words);
    s.web.has_command = true;
    deploy_versions(f, &s, 1, DEPLOYMENTS);

    const size_t extra = STATE_HISTORY_EXTRA_BYTES / (sizeof directory * array_len(words));
    assert_int_equal(state_app(&f->state, "shop")->n_history, STATE_HISTORY + extra);
}

static void test_a_tenant_keeps_the_short_history(void **state) {
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    deploy_versions(f, &s, 1, DEPLOYMENTS);
    assert_int_equal(state_app(&f->state, "acme@shop")->n_history, STATE_HISTORY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, tenancy_setup, tenancy_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_only_the_last_revisions_hold_their_images),
        TEST(test_large_revisions_are_kept_within_a_budget),
        TEST(test_a_tenant_keeps_the_short_history),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
