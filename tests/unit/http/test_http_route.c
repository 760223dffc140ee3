// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "cli/docker/dump.h"
#include "cli/node/gateway/server/endpoint.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static void test_path_version_is_optional_and_checked(void **) {
    static const struct {
        const char *path, *rest, *refused;
    } cases[] = {
        {"/info", "/info", NULL},
        {"/v1.24/info", "/info", NULL},
        {"/v1.45/info", "/info", NULL},
        {"/v1.45", "", NULL},
        {"/v1.46/info", NULL, "client version 1.46 is too new."},
        {"/v2.0/info", NULL, "client version 2.0 is too new."},
        {"/v1.23/info", NULL, "client version 1.23 is too old."},
        {"/v0.99/info", NULL, "client version 0.99 is too old."},
        {"/volumes", "/volumes", NULL},
        {"/v1/info", "/v1/info", NULL},
        {"/v1.4567/info", "/v1.4567/info", NULL},
        {"/v1.45x/info", "/v1.45x/info", NULL},
        {"", "", NULL},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct err err = {0};
        const char *rest = endpoint_strip_api_version(cases[i].path, &err);
        if (cases[i].rest) {
            assert_non_null(rest);
            assert_string_equal(rest, cases[i].rest);
        } else {
            assert_null(rest);
            assert_int_equal(err.code, -EINVAL);
            assert_true(str_starts(err.text, cases[i].refused));
        }
    }
}

static void test_pattern_takes_names_with_slashes(void **) {
    static const struct {
        const char *pattern, *path, *name; /* NULL: it does not fit */
    } cases[] = {
        {"/containers/*/json", "/containers/web/json", "web"},
        {"/containers/*/json", "/containers/127.0.0.1:5000/team/x:1/json",
         "127.0.0.1:5000/team/x:1"},
        {"/containers/*/json", "/containers/json", NULL},
        {"/containers/*/json", "/containers//json", NULL},
        {"/containers/*", "/containers/", NULL},
        {"/networks/*", "/networks/a", "a"},
        {"/info", "/info", ""},
        {"/info", "/info/", NULL},
    };
    char name[ENDPOINT_NAME_MAX], longest[ENDPOINT_NAME_MAX + 16] = "/networks/";
    for (size_t i = 0; i < array_len(cases); i++) {
        name[0] = 0;
        assert_int_equal(endpoint_matches(cases[i].pattern, cases[i].path, name),
                         cases[i].name != NULL);
        if (cases[i].name) assert_string_equal(name, cases[i].name);
    }
    memset(longest + 10, 'x', ENDPOINT_NAME_MAX - 1);
    assert_true(endpoint_matches("/networks/*", longest, name));
    longest[10 + ENDPOINT_NAME_MAX - 1] = 'x';
    assert_false(endpoint_matches("/networks/*", longest, name));
}

static void test_filters_of_old_and_new_clients(void **) {
    static const char *const texts[] = {
        "{\"label\":[\"a=b\",\"c\"],\"name\":[\"^web$\"]}",
        "{\"label\":{\"a=b\":true,\"c\":true,\"d\":false},\"name\":{\"^web$\":true}}"};
    json_t *labels = json_pack("{s:s, s:s}", "a", "b", "c", ""), *none = json_object();
    for (size_t i = 0; i < array_len(texts); i++) {
        json_t *f = endpoint_parse_filters(texts[i], ",label,name,", NULL);
        assert_non_null(f);
        assert_true(endpoint_filter_matches_labels(f, labels));
        assert_false(endpoint_filter_matches_labels(f, none));
        assert_true(endpoint_filter_matches_regex(f, "name", "web"));
        assert_false(endpoint_filter_matches_regex(f, "name", "web2"));
        assert_true(endpoint_filter_equals(f, "status", "running"));
        json_decref(f);
    }
    json_decref(labels);
    json_decref(none);
}

static void test_filters_that_are_refused(void **) {
    static const struct {
        const char *text, *why;
    } cases[] = {
        {"{\"lable\":[\"a\"]}", "invalid filter 'lable'"},
        {"{\"\":[\"a\"]}", "invalid filter ''"},
        {"{\"label,name\":[\"a\"]}", "invalid filter 'label,name'"},
        {"{\"label\":\"a\"}", "invalid filter 'label': "},
        {"{\"label\":[1]}", "invalid filter 'label': "},
        {"{\"name\":[\"(web\"]}", "filter 'name': "},
        {"{\"name\":[\"(a{99}){99}\"]}", "filter 'name': "},
        {"{\"name\":[\"a+++++++++\"]}", "filter 'name': "},
        {"{\"name\":[\"(a*)\\\\1\"]}", "filter 'name': "},
        {"{\"name\":[\"[\\\\D]\"]}", "filter 'name': "},
        {"{\"name\":[\"\\\\pL\"]}", "filter 'name': "},
        {"[]", "invalid filters: expected an object"},
        {"{", "invalid filters: "},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct err err = {0};
        assert_null(endpoint_parse_filters(cases[i].text, ",label,name,", &err));
        assert_int_equal(err.code, -EINVAL);
        assert_true(str_starts(err.text, cases[i].why));
    }
}

static void test_images_by_name(void **) {
    static const struct {
        const char *image, *asked;
        bool allowed;
    } cases[] = {
        {"nginx:1.25", "nginx:1.25", true},
        {"nginx:1.25", "nginx", true},
        {"nginx:1.25", "nginx:latest", false},
        {"nginx", "nginx:latest", true},
        {"127.0.0.1:5000/shop/web:2", "127.0.0.1:5000/shop/web", true},
        {"127.0.0.1:5000/shop/web:2", "127.0.0.1", false},
        {"127.0.0.1:5000/shop/web", "127.0.0.1:5000/shop/web:latest", true},
        {"shop/web@sha256:00", "shop/web", true},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        json_t *f = json_pack("{s:[s]}", "ancestor", cases[i].asked);
        assert_int_equal(endpoint_filter_matches_image(f, "ancestor", cases[i].image),
                         cases[i].allowed);
        assert_true(
            endpoint_filter_matches_image(f, "reference", cases[i].image)); /* nobody asked */
        json_decref(f);
    }
}

static void test_flags(void **) {
    assert_true(endpoint_parse_bool(NULL, true));
    assert_false(endpoint_parse_bool(NULL, false));
    assert_true(endpoint_parse_bool("1", false));
    assert_true(endpoint_parse_bool("True", false));
    assert_false(endpoint_parse_bool("False", true));
    assert_false(endpoint_parse_bool("0", true));
    assert_false(endpoint_parse_bool("", true));
}

static void test_json_is_written_as_jansson_does(void **) {
    char all[3000];
    struct buf ours;
    for (size_t i = 0; i < sizeof all; i++) all[i] = (char) (i < 128 ? i : 'x');
    json_t *j = json_pack("{s:s#, s:[i,f,b,n,{},[]], s:{s:s}}", "a\"\n", all, (int) sizeof all, "",
                          -7, 0.5, 1, "\xc3\xa4", "/", "");
    char *theirs = json_dumps(j, JSON_COMPACT);
    buf_init(&ours, 1 << 20);
    dump_json(j, &ours);
    assert_string_equal(buf_str(&ours), theirs);
    buf_fini(&ours);
    mem_free(theirs);
    json_decref(j);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_json_is_written_as_jansson_does),
        cmocka_unit_test(test_path_version_is_optional_and_checked),
        cmocka_unit_test(test_pattern_takes_names_with_slashes),
        cmocka_unit_test(test_filters_of_old_and_new_clients),
        cmocka_unit_test(test_filters_that_are_refused),
        cmocka_unit_test(test_images_by_name),
        cmocka_unit_test(test_flags),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
