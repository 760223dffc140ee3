// SPDX-License-Identifier: Apache-2.0
/* `--filter` of images. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/images/image_filter.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { HOUR_MS = 3600 * 1000 };
static const int64_t now_ms = 1000000L * HOUR_MS;

/* What FILTERS, with spaces between them, leave: names, and digits of digests without one. */
static const char *left_by(const char *filters, int *ret_code) {
    static char out[256];
    const char *names[] = {"web:1", "ghcr.io/me/web:2"}, *db[] = {"db:1"},
               *labels[] = {"tier=back", "a="};
    Orlop__ImageInfo a = ORLOP__IMAGE_INFO__INIT, b = a, c = a;
    a.digest = "sha256:1111111111111111111111111111111111111111111111111111111111111111";
    a.names = names;
    a.n_names = 2;
    a.created_unix_ms = now_ms - 30L * HOUR_MS;
    b.digest = "sha256:2222222222222222222222222222222222222222222222222222222222222222";
    b.names = db;
    b.n_names = 1;
    b.labels = labels;
    b.n_labels = 2;
    b.created_unix_ms = now_ms - 20L * HOUR_MS;
    c.digest = "sha256:3333333333333333333333333333333333333333333333333333333333333333";
    c.created_unix_ms = now_ms - 10L * HOUR_MS;
    Orlop__ImageInfo *all[] = {&a, &b, &c};
    Orlop__ImageListAnswer list = ORLOP__IMAGE_LIST_ANSWER__INIT;
    list.images = all;
    list.n_images = 3;
    struct strv texts = {0};
    char copy[128], *rest = copy;
    snprintf(copy, sizeof copy, "%s", filters);
    for (char *t; (t = strsep(&rest, " "));) assert_int_equal(strv_add(&texts, t), 0);
    *ret_code = image_filter_apply(&texts, now_ms, &list);
    strv_fini(&texts);
    *out = 0;
    for (size_t i = 0; i < list.n_images; i++) {
        if (!all[i]->n_names)
            snprintf(out + strlen(out), sizeof out - strlen(out), "%.1s ", all[i]->digest + 7);
        for (size_t k = 0; k < all[i]->n_names; k++)
            snprintf(out + strlen(out), sizeof out - strlen(out), "%s ", all[i]->names[k]);
    }
    return out;
}

static void test_filters_mean_what_docker_means(void **) {
    static const struct {
        const char *filters, *left;
    } cases[] = {
        {"dangling=true", "3 "},
        {"dangling=false", "web:1 ghcr.io/me/web:2 db:1 "},
        {"reference=web", "web:1 "},
        {"reference=*", "web:1 db:1 "},
        {"reference=ghcr.io/*/web:2 reference=d?", "ghcr.io/me/web:2 db:1 "},
        {"reference=web label=tier", ""},
        {"label=tier", "db:1 "},
        {"label=tier=back label=a", "db:1 "},
        {"label=tier=front", ""},
        {"label=tie", ""},
        {"label!=tier", "web:1 ghcr.io/me/web:2 3 "},
        {"before=db:1", "web:1 ghcr.io/me/web:2 "},
        {"since=222222222222", "3 "},
        {"since=ghcr.io/me/web:2 before=sha256:333333333333", "db:1 "},
        {"until=15h", "web:1 ghcr.io/me/web:2 db:1 "},
        {"until=15h since=web:1", "db:1 "},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        int code;
        const char *left = left_by(cases[i].filters, &code);
        if (code || !str_eq(left, cases[i].left))
            fail_msg("%s: '%s', code %d", cases[i].filters, left, code);
    }
    int code;
    (void) left_by("before=nobody", &code);
    assert_int_equal(code, EXIT_NOT_FOUND);
}

static void test_what_is_no_filter_is_refused(void **) {
    static const struct usage u = {.line = "image ls", .summary = ""};
    static const struct {
        char *text;
        bool unnamed, ok;
    } cases[] = {
        {"label=a", false, true},     {"label!=a", true, true},
        {"until=24h", true, true},    {"until=soon", true, false},
        {"reference=x", true, false}, {"reference=x", false, true},
        {"color=red", false, false},  {"dangling=perhaps", false, false},
        {"label=", false, false},     {"label", false, false},
        {"dangling=0", false, true},  {"dangling=true", true, true},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        const struct strv texts = {.v = (const char **) (uintptr_t) &cases[i].text, .n = 1};
        int r = image_filter_check(&u, &texts, cases[i].unnamed);
        if ((r == 0) != cases[i].ok) fail_msg("%s: %d", cases[i].text, r);
    }
}

static void test_nothing_is_read_behind_a_short_digest(void **) {
    char digest[] = "sha256\0"
                    "444444444444";
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT, *all[] = {&m};
    Orlop__ImageListAnswer list = {.images = all, .n_images = 1};
    struct strv texts = {0};
    m.digest = digest;
    assert_int_equal(strv_add(&texts, "since=444444444444"), 0);
    assert_int_equal(image_filter_apply(&texts, now_ms, &list), EXIT_NOT_FOUND);
    strv_fini(&texts);
}

static void test_only_what_is_surely_meant_is_pruned(void **) {
    Orlop__ImageInfo disputed = {.digest = "disputed", .disputed = true}, sure = {.digest = "sure"},
                     *rows[] = {&disputed, &sure};
    const Orlop__ImageListAnswer meant = {.images = rows, .n_images = 2};
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    struct arena a;
    arena_init(&a, 1 << 20);
    image_filter_fill_prune_request(&meant, &a, &q);
    assert_true(q.filtered);
    assert_int_equal(q.n_only, 1);
    assert_string_equal(q.only[0], "sure");
    arena_fini(&a);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_filters_mean_what_docker_means),
        cmocka_unit_test(test_what_is_no_filter_is_refused),
        cmocka_unit_test(test_nothing_is_read_behind_a_short_digest),
        cmocka_unit_test(test_only_what_is_surely_meant_is_pruned),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
