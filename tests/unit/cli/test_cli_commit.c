// SPDX-License-Identifier: Apache-2.0
/* Lines of a Dockerfile that `orlop commit --change` puts into an image's config. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/operations/containers/commit_config.h"
#include "proto/base/mem.h"

/* What LINE makes of an image with PATH; "refused". */
static const char *config_after(const char *line) {
    static char text[512];
    json_t *config = json_pack("{s:[s]}", "Env", "PATH=/bin");
    bool taken = commit_apply_instruction(config, line);
    char *dumped = json_dumps(config, JSON_COMPACT | JSON_SORT_KEYS);
    snprintf(text, sizeof text, "%s", taken ? dumped : "refused");
    mem_free(dumped);
    json_decref(config);
    return text;
}

static void test_changes(void **) {
    static const char *const cases[][2] = {
        {"ENV A=1 B=2", "{\"Env\":[\"PATH=/bin\",\"A=1\",\"B=2\"]}"},
        {"env PATH=/a:/b", "{\"Env\":[\"PATH=/a:/b\"]}"},
        {"ENV A=\"1 2\" B='x\\y' C=p\\ q",
         "{\"Env\":[\"PATH=/bin\",\"A=1 2\",\"B=x\\\\y\",\"C=p q\"]}"},
        {"ENV A one \"and\" more", "{\"Env\":[\"PATH=/bin\",\"A=one \\\"and\\\" more\"]}"},
        {"LABEL \"a b\"=c d=", "{\"Env\":[\"PATH=/bin\"],\"Labels\":{\"a b\":\"c\",\"d\":\"\"}}"},
        {"USER me", "{\"Env\":[\"PATH=/bin\"],\"User\":\"me\"}"},
        {"ENV A=1 B", "refused"},
        {"ENV A", "refused"},
        {"ENV =1", "refused"},
        {"USER \xff", "refused"},
        {"RUN true", "refused"},
    };
    for (size_t i = 0; i < array_len(cases); i++)
        assert_string_equal(config_after(cases[i][0]), cases[i][1]);
}

static void test_a_member_of_another_type_is_replaced(void **) {
    json_t *config =
        json_pack("{s:i, s:[], s:s, s:b}", "Env", 1, "Labels", "Volumes", "v", "ExposedPorts", 1);
    assert_true(commit_apply_instruction(config, "LABEL a=b") &&
                commit_apply_instruction(config, "ENV A=1") &&
                commit_apply_instruction(config, "VOLUME /v") &&
                commit_apply_instruction(config, "EXPOSE 80"));
    auto_free char *text = json_dumps(config, JSON_COMPACT | JSON_SORT_KEYS);
    assert_string_equal(text, "{\"Env\":[\"A=1\"],\"ExposedPorts\":{\"80/tcp\":{}},"
                              "\"Labels\":{\"a\":\"b\"},\"Volumes\":{\"/v\":{}}}");
    json_decref(config);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_changes),
                                       cmocka_unit_test(test_a_member_of_another_type_is_replaced)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
