// SPDX-License-Identifier: Apache-2.0
/* Each method that writes declares whether it has consequences, and a consent allows only what it names.
 * tests/integration/updates/consequences.sh shows the consequences themselves. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/consequence.h"
#include "proto/model/method.h"

struct public_method {
    const char *name;
    enum method_effect effect;
    const ProtobufCMessageDescriptor *request, *response;
};

static const struct public_method methods[] = {
#define PUBLIC(number, name, need, effect, tenants, by, node, request, flow, response)             \
    {name, effect, request, response},
#define INTERNAL(...)
#include "proto/model/methods.def"
};

/* The writes without a field `consent`, by the reason why they need none. */
static const char *const without_consequences[] = {
    /* They add something, or change a setting that loses nothing. */
    "app-run", "job-run", "app-restart", "webhook-add", "silence-add", "source-key", "preview-open",
    "syslog-set", "sso-change", "route-set", "snapshot-create", "snapshot-verify", "app-clone",
    "snapshot-import", "snapshot-adopt", "snapshot-copy", "sandbox-create", "sandbox-connect",
    "sandbox-timeout", "sandbox-network", "sandbox-pause", "sandbox-snapshot",
    "sandbox-template-create", "sandbox-template-tag", "sandbox-build-start", "sandbox-build-file",
    "image-import", "image-pull", "image-push", "image-tag", "registry-login", "content-create",
    "network-create", "volume-create", "pools", "node-label", "node-rebalance", "node-placement",
    "cluster-init", "ca-rotate", "token-create", "tenant-set", "backup-setup", "backup-run",
    "backup-passphrase", "backup-fetch", "http-open",

    /* They do what the caller says inside a container. */
    "exec", "attach", "copy", "port-forward",

    /* Removing or replacing what they name is their purpose. */
    "webhook-remove", "silence-remove", "source-key-change", "preview-configure", "preview-close",
    "snapshot-remove", "sandbox-remove", "sandbox-template-remove", "image-remove", "image-prune",
    "content-remove", "variable-change", "network-remove", "volume-remove", "data-remove",
    "member-remove", "token-remove", "principal-remove", "user-revoke", "backup-disable",
    "backup-prune", "canary-decide",

    /* A source deploys with app-apply, and an approval is its consent. */
    "source-sync", "source-promote",

    /* They have a plan of their own, and need `force` for the data that it names. */
    "service-failover", "member-recover", "restore", "restore-plan", "backup-restore"};

static const ProtobufCFieldDescriptor *field_of(const ProtobufCMessageDescriptor *m,
                                                const char *name) {
    return m ? protobuf_c_message_descriptor_get_field_by_name(m, name) : NULL;
}

static void test_each_write_declares_its_consequences(void **) {
    const struct strv listed = {.v = (const char **) (uintptr_t) without_consequences,
                                .n = array_len(without_consequences)};
    size_t n_listed = 0;
    for (size_t i = 0; i < array_len(methods); i++) {
        const struct public_method *m = &methods[i];
        if (m->effect != METHOD_WRITES) continue;
        const bool has_consent = field_of(m->request, "consent") != NULL;
        if (has_consent == strv_has(&listed, m->name))
            fail_msg("%s needs either a field `consent` or a reason in this test", m->name);
        if (has_consent && !field_of(m->response, "consequences"))
            fail_msg("the response of %s has no field `consequences`", m->name);
        n_listed += !has_consent;
    }
    assert_int_equal(n_listed, listed.n);
}

/* A client reads the consequences of any response as a Consequences. */
static void test_all_responses_use_the_same_numbers(void **) {
    const ProtobufCMessageDescriptor *common = &orlop__consequences__descriptor;
    for (size_t i = 0; i < array_len(methods); i++) {
        if (!field_of(methods[i].request, "consent")) continue;
        for (unsigned k = 0; k < common->n_fields; k++) {
            const ProtobufCFieldDescriptor *own =
                protobuf_c_message_descriptor_get_field(methods[i].response, common->fields[k].id);
            if (own) assert_string_equal(own->name, common->fields[k].name);
        }
        assert_int_equal(field_of(methods[i].response, "consequences")->id, common->fields[0].id);
    }
}

static size_t count_refused(const struct consequences *list) {
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++) n += list->v[i]->refused ? 1 : 0;
    return n;
}

static void test_consent_allows_only_what_it_names(void **) {
    SCOPED_ARENA(arena, CONSEQUENCES_BUDGET_BYTES);
    struct consequences list = {.arena = &arena};
    consequence_add(&list, CONSEQUENCE_DATA_LOSS, "db", NULL, "one");
    consequence_add(&list, CONSEQUENCE_DATA_LOSS, "db", NULL, "one");
    consequence_add(&list, CONSEQUENCE_DATA_LOSS, "db2", NULL, "two");
    consequence_add(&list, CONSEQUENCE_SECOND_WRITER, "db", NULL, "three");
    consequence_add(&list, CONSEQUENCE_DOWNTIME, "db", NULL, "four");
    assert_int_equal(list.n, 4);
    assert_int_equal(count_refused(&list), 3);

    const char *const others[] = {"data-loss:d", "data-loss:", "data-lossdb", "data", "db", ""};
    for (size_t i = 0; i < array_len(others); i++) consequences_allow(&list, others[i]);
    assert_int_equal(count_refused(&list), 3);
    consequences_allow(&list, "data-loss:db");
    assert_int_equal(count_refused(&list), 2);
    consequences_allow(&list, "data-loss");
    assert_string_equal(consequences_find_refused(list.v, list.n)->text, "three");

    assert_int_equal(consent_check_allow("old-software:db", NULL), 0);
    assert_int_equal(consent_check_allow("downtime", NULL), -EINVAL);
    assert_int_equal(consent_check_allow("data-loss:", NULL), -EINVAL);
}

static void test_a_full_list_hides_no_harm(void **) {
    SCOPED_ARENA(arena, CONSEQUENCES_BUDGET_BYTES);
    struct consequences list = {.arena = &arena};
    for (int i = 0; i < 10 * CONSEQUENCES_MAX; i++)
        consequence_add(&list, CONSEQUENCE_NOTICE, "web", NULL, "notice %d", i);
    consequence_add(&list, CONSEQUENCE_DATA_LOSS, "db", NULL, "the last");
    assert_int_equal(list.n, CONSEQUENCES_MAX + 2);

    consequences_allow(&list, "data-loss:db");
    assert_int_equal(count_refused(&list), 1);
    consequences_allow(&list, "data-loss");
    assert_int_equal(count_refused(&list), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_write_declares_its_consequences),
        cmocka_unit_test(test_all_responses_use_the_same_numbers),
        cmocka_unit_test(test_consent_allows_only_what_it_names),
        cmocka_unit_test(test_a_full_list_hides_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
