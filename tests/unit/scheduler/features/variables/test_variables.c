// SPDX-License-Identifier: Apache-2.0
/* The replicated state of stored variables, and of replaced age keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "proto/validate/variables.h"
#include "scheduler/features/sources/keys.h"
#include "scheduler/features/sources/state/age_keys.h"
#include "scheduler/features/variables/state/variables.h"
#include "tenancy.h"

static char large[VARIABLE_FILE_MAX + 2];

static Orlop__Variable variable(const char *name, const char *value) {
    Orlop__Variable v = ORLOP__VARIABLE__INIT;
    v.name = name;
    v.value = value;
    return v;
}

static Orlop__Variable file(const char *path, size_t len) {
    Orlop__Variable v = variable(path, "");
    v.file = true;
    v.data = (ProtobufCBinaryData){len, (uint8_t *) large};
    return v;
}

/* Either of SET and REMOVE may have no name. */
static struct err change(struct fixture *f, const char *app, Orlop__Variable set,
                         Orlop__Variable remove) {
    Orlop__VariableChangeRequest r = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    r.app = app;
    r.set = (Orlop__Variable *[]){&set};
    r.n_set = set.name != NULL;
    r.remove = (Orlop__Variable *[]){&remove};
    r.n_remove = remove.name != NULL;
    f->state.applied_idx++;
    return tenancy_ask(f, ORLOP__ENTRY__WHAT_VARIABLE_CHANGE, &r);
}

static struct err set(struct fixture *f, const char *app, Orlop__Variable v) {
    return change(f, app, v, variable(NULL, ""));
}

static const char *listing(const struct state *s, const char *app) {
    static char text[200];
    const Orlop__AppVariables *m = variables_find(s, app);
    *text = '\0';
    for (size_t i = 0; m && i < m->n_variables; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "%s=%s ", m->variables[i]->name,
                 m->variables[i]->value);
    return text;
}

static void test_changes(void **state) {
    struct fixture *f = *state;
    struct state copy;
    assert_int_equal(set(f, "shop", variable("B", "1")).code, 0);
    assert_int_equal(set(f, "shop", file("A", 1)).code, 0);
    assert_int_equal(set(f, "shop", variable("A", "2")).code, 0);
    assert_string_equal(listing(&f->state, "shop"), "A=2 B=1 A= ");

    const uint64_t version = variables_version(&f->state, "shop");
    assert_int_equal(set(f, "shop", variable("A", "2")).code, 0);
    tenancy_expect(change(f, "shop", variable("A", "3"), variable("C", "")), -ENOENT,
                   "no variable C");
    assert_int_equal(variables_version(&f->state, "shop"), version);
    assert_int_equal(change(f, "shop", variable("A", "3"), file("A", 0)).code, 0);
    assert_int_not_equal(variables_version(&f->state, "shop"), version);

    tenancy_expect_snapshot_opens(&f->state, &copy);
    assert_string_equal(listing(&copy, "shop"), "A=3 B=1 ");
    assert_int_equal(variables_usage(&copy, "").all, variables_usage(&f->state, "").all);
    state_fini(&copy);

    assert_int_equal(change(f, "shop", variable(NULL, ""), variable("A", "")).code, 0);
    assert_int_equal(change(f, "shop", variable(NULL, ""), variable("B", "")).code, 0);
    assert_null(variables_find(&f->state, "shop"));
}

static void test_invalid_input(void **state) {
    static const char *const paths[] = {"",   ".",     "./a", "a//b", "a/../b",
                                        "a/", "/../a", "..",  "a\nb"};
    struct fixture *f = *state;
    for (size_t i = 0; i < array_len(paths); i++)
        tenancy_expect(set(f, "shop", file(paths[i], 1)), -EINVAL, "path");
    assert_int_equal(set(f, "shop", file("../../a/.b", 1)).code, 0);
    assert_int_equal(set(f, "shop", file("/etc/shop.env", 1)).code, 0);
    tenancy_expect(set(f, "shop", file(".env", 1)), -EINVAL, "env import");
    tenancy_expect(set(f, "shop", variable("A B", "")), -EINVAL, "name");
    tenancy_expect(set(f, "shop", variable("A", "\xE9")), -EINVAL, "UTF-8");
    tenancy_expect(set(f, "shop", variable("COMPOSE_FILE", "")), -EINVAL, "selects the project");
    tenancy_expect(set(f, "Shop", variable("A", "")), -EINVAL, "app's name");
}

static void test_limits_of_an_app(void **state) {
    struct fixture *f = *state;
    char name[16];
    memset(large, 'x', VARIABLE_VALUE_MAX + 1);
    tenancy_expect(set(f, "shop", variable("A", large)), -EINVAL, "64 KiB");
    assert_int_equal(set(f, "shop", variable("A", large + 1)).code, 0);
    tenancy_expect(set(f, "shop", file("a", VARIABLE_FILE_MAX + 1)), -EINVAL, "500 KiB");
    assert_int_equal(set(f, "shop", file("a", VARIABLE_FILE_MAX)).code, 0);
    tenancy_expect(set(f, "shop", file("b", VARIABLE_FILE_MAX)), -ENOSPC, "1 MiB");

    for (int i = 0; i < VARIABLES_PER_APP; i++) {
        snprintf(name, sizeof name, "V%d", i);
        assert_int_equal(set(f, "many", variable(name, "")).code, 0);
    }
    tenancy_expect(set(f, "many", variable("MORE", "")), -ENOSPC, "1000 variables");
}

/* Adds apps whose names begin with PREFIX until one is refused. */
static struct err fill(struct fixture *f, const char *prefix) {
    struct err why = {0};
    char app[32];
    for (int i = 0; !why.code; i++) {
        snprintf(app, sizeof app, "%sapp%d", prefix, i);
        why = set(f, app, file("a", VARIABLE_FILE_MAX));
    }
    return why;
}

static void test_tenants_and_cluster_limits(void **state) {
    struct fixture *f = *state;
    Orlop__TenantRemoveRequest remove = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    char name[8], prefix[16];
    tenancy_expect(set(f, "t0@shop", variable("A", "")), -ENOENT, "no tenant");
    for (int i = 0; i < 7; i++) {
        snprintf(name, sizeof name, "t%d", i);
        snprintf(prefix, sizeof prefix, "%s@", name);
        assert_int_equal(tenancy_set(f, tenancy_tenant(name), true).code, 0);
        assert_int_equal(fill(f, prefix).code, i < 6 ? -EDQUOT : -ENOSPC);
    }
    tenancy_expect(fill(f, ""), -ENOSPC, "no room");
    assert_non_null(variables_find(&f->state, "app10"));
    assert_int_equal(set(f, "app0", file("a", 1)).code, 0);

    remove.name = "t0";
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_TENANT_REMOVE, &remove).code, 0);
    assert_int_equal(variables_usage(&f->state, "t0").of_tenant, 0);
    assert_non_null(variables_find(&f->state, "t1@app0"));
}

static struct err change_key(struct fixture *f, const char *action) {
    static uint8_t salt[AGE_KEY_SALT_LEN];
    Orlop__SourceKeyChangeRequest r = ORLOP__SOURCE_KEY_CHANGE_REQUEST__INIT;
    salt[0]++;
    r.app = "shop";
    r.action = action;
    r.salt = (ProtobufCBinaryData){sizeof salt, salt};
    return tenancy_ask(f, ORLOP__ENTRY__WHAT_SOURCE_KEY_CHANGE, &r);
}

static void test_age_keys(void **state) {
    struct fixture *f = *state;
    struct source_age_keys first, second, now;
    struct state copy;
    tenancy_expect(change_key(f, "rotate"), -ENOENT, "no key yet");
    memset(f->state.source_seed, 1, sizeof f->state.source_seed);
    assert_true(source_age_keys(&f->state, "shop", &first));
    tenancy_expect(change_key(f, "retire"), -ENOENT, "no previous key");

    assert_int_equal(change_key(f, "rotate").code, 0);
    tenancy_expect(change_key(f, "rotate"), -EBUSY, "--retire");
    tenancy_expect_snapshot_opens(&f->state, &copy);
    assert_true(source_age_keys(&copy, "shop", &second));
    state_fini(&copy);
    assert_string_not_equal(second.recipient, first.recipient);
    assert_string_equal(second.previous_recipient, first.recipient);
    assert_non_null(strstr(second.identities, first.identities));

    assert_int_equal(change_key(f, "retire").code, 0);
    assert_true(source_age_keys(&f->state, "shop", &now));
    assert_string_equal(now.recipient, second.recipient);
    assert_null(strstr(now.identities, first.identities));
}

static int setup(void **state) {
    const int r = tenancy_setup(state);
    ((struct fixture *) *state)->state.rules = STATE_VERSION_NEWEST;
    return r;
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, tenancy_teardown)
    const struct CMUnitTest tests[] = {TEST(test_changes), TEST(test_invalid_input),
                                       TEST(test_limits_of_an_app),
                                       TEST(test_tenants_and_cluster_limits), TEST(test_age_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
