// SPDX-License-Identifier: Apache-2.0
/* The host names of previews are valid, distinct, and recognized as their own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/mem.h"
#include "proto/validate/route.h"
#include "scheduler/features/previews/state/hosts.h"

static char hosts[][32] = {"www.a.org", "api.a.org", "api.b.org", "*.a.org",
                           "administration.a.org"};
enum { N_HOSTS = array_len(hosts) };

static void rename_all(char *name, char ret[static N_HOSTS][PREVIEW_HOST_MAX]) {
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT, *services[] = {&service};
    Orlop__Route routes[N_HOSTS], *list[N_HOSTS];
    for (size_t i = 0; i < N_HOSTS; i++) {
        orlop__route__init(list[i] = &routes[i]);
        routes[i].host = hosts[i];
    }
    service.routes = list;
    service.n_routes = N_HOSTS;
    app.name = name;
    app.services = services;
    app.n_services = 1;

    for (size_t i = 0; i < N_HOSTS; i++) {
        preview_further_host(&app, hosts[i], "pre.test", ret[i]);
        assert_int_equal(route_check_host(ret[i], NULL), 0);
        assert_true(route_matches_pattern(ret[i], "*.pre.test"));
        assert_true(preview_owns_host(name, "pre.test", ret[i]));
        for (size_t k = 0; k < i; k++) assert_string_not_equal(ret[i], ret[k]);
    }
}

static void further_hosts_are_distinct(void **) {
    char name[] = "my_shop-a", renamed[N_HOSTS][PREVIEW_HOST_MAX];
    rename_all(name, renamed);
    assert_string_equal(renamed[0], "my-shop-a--www.pre.test");
}

static void the_longest_name_leaves_room_for_a_suffix(void **) {
    char name[PREVIEW_APP_MAX + 1] = "", renamed[N_HOSTS][PREVIEW_HOST_MAX];
    memset(name, 'a', PREVIEW_APP_MAX);
    rename_all(name, renamed);
}

static void a_preview_does_not_own_similar_hosts(void **) {
    static const char *const others[] = {"shop-ab.pre.test",  "shop-a-b.pre.test", "shop.pre.test",
                                         "shop-a.x.pre.test", "shop-a.other.test", "shop-a"};
    assert_true(preview_owns_host("shop-a", "pre.test", "shop-a.pre.test"));
    for (size_t i = 0; i < array_len(others); i++)
        assert_false(preview_owns_host("shop-a", "pre.test", others[i]));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(further_hosts_are_distinct),
                                       cmocka_unit_test(the_longest_name_leaves_room_for_a_suffix),
                                       cmocka_unit_test(a_preview_does_not_own_similar_hosts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
