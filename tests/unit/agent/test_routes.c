// SPDX-License-Identifier: Apache-2.0
/* The commands for the proxy, from what it says it has. With HAProxy itself: tests/integration/routes/routes.sh. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "agent/ingress/config.h"
#include "agent/ingress/diff.h"
#include "agent/ingress/health.h"
#include "agent/ingress/options.h"
#include "agent/ingress/server_changes.h"
#include "proto/base/mem.h"
#include "proto/validate/route_options.h"
#include "proto/validate/route_regex.h"

#define READY "0x1 ?ready yes\n"
#define SERVER(backend, name, admin) "4 " backend " 1 " name " 10.80.0.2 2 " admin " 1 1\n"
#define POOL " pool-max-conn 10000 pool-purge-delay 1s"

/* Route shop.test/api, port 80; 10.80.0.2 serves, and 10.80.0.3 does not. */
struct view {
    Orlop__Route route;
    Orlop__ViewRouteName name, *names[2];
    Orlop__Endpoint endpoints[2], *list[2];
    Orlop__ViewService service;
    Orlop__ViewRoute *lost;
    Orlop__ViewProxy proxy;
};

static void view_init(struct view *v) {
    *v = (struct view){
        .route = ORLOP__ROUTE__INIT,
        .name = ORLOP__VIEW_ROUTE_NAME__INIT,
        .proxy = ORLOP__VIEW_PROXY__INIT,
        .names = {&v->name},
        .endpoints = {{.address = 0x0a500002, .serving = true}, {.address = 0x0a500003}},
        .list = {&v->endpoints[0], &v->endpoints[1]},
        .service = {.routes = v->names, .n_routes = 1, .endpoints = v->list, .n_endpoints = 2}};
    v->route.host = "shop.test";
    v->route.path = "/api";
    v->route.port = 80;
    v->name.route = &v->route;
}

/* Returns the fault. */
static struct err expect_steps(struct view *v, const char *const has[static ROUTE_DIFF_QUERIES],
                               const char *want) {
    char *answers[ROUTE_DIFF_QUERIES];
    struct route_table t;
    struct route_diff s;
    for (size_t i = 0; i < ROUTE_DIFF_QUERIES; i++) answers[i] = mem_strdup(has[i] ? has[i] : "");
    assert_int_equal(table_make(&t, &(Orlop__ViewService *){&v->service}, 1, &v->proxy), 0);
    t.lost = &v->lost;
    t.n_lost = v->lost != NULL;
    assert_int_equal(route_diff_plan(&t, ROUTE_DIFF_SMALL_BACKENDS, answers, &s), 0);
    for (size_t i = 0; i < s.commands.len; i++)
        if (!s.commands.data[i]) s.commands.data[i] = ';';
    assert_string_equal(buf_str(&s.commands), want);
    struct err fault = s.fault;
    route_diff_fini(&s);
    table_fini(&t);
    for (size_t i = 0; i < ROUTE_DIFF_QUERIES; i++) mem_free(answers[i]);
    return fault;
}
#define HAS(...) ((const char *const[ROUTE_DIFF_QUERIES]){__VA_ARGS__})

static void test_servers_come_before_the_map_and_ready_comes_last(void **) {
    struct view v;
    view_init(&v);
    expect_steps(&v, HAS(""),
                 "add server b0/10.80.0.2-80-h1 10.80.0.2:80" POOL
                 ";enable server b0/10.80.0.2-80-h1;"
                 "add map routes shop.test/api/ b0:tls:shop.test/api/:;add map routes ?ready yes;");
    expect_steps(&v,
                 HAS(READY "0x2 shop.test/api/ b7:tls:shop.test/api/:\n",
                     "1\n# be_id a b c d e f g\n" SERVER("b7", "10.80.0.2-80-h1", "0")),
                 "");
}

static void test_who_leaves_goes_after_who_comes_and_is_deleted_later(void **) {
    const char *map = READY "0x2 shop.test/api/ b7:tls:shop.test/api/:\n";
    struct view v;
    view_init(&v);
    expect_steps(
        &v, HAS(map, SERVER("b7", "10.80.0.3-80-h1", "0") SERVER("b7", "10.80.0.2-80-h1", "1")),
        "enable server b7/10.80.0.2-80-h1;disable server b7/10.80.0.3-80-h1;");
    const char *left = SERVER("b7", "10.80.0.3-80-h1", "1") SERVER("b7", "10.80.0.2-80-h1", "0");
    expect_steps(&v, HAS(map, left), "del server b7/10.80.0.3-80-h1;");
    v.lost = &(Orlop__ViewRoute){.address = 0x0a500000, .prefix_len = 28};
    expect_steps(&v, HAS(map, left),
                 "shutdown sessions server b7/10.80.0.3-80-h1;del server b7/10.80.0.3-80-h1;");
}

static void test_a_backend_with_another_apps_servers_is_not_taken(void **) {
    struct view v;
    view_init(&v);
    v.service.n_endpoints = 0;
    expect_steps(&v, HAS(READY "0x2 old.test/ b0:tls\n", SERVER("b1", "10.80.4.2-80-h1", "0")),
                 "add map routes shop.test/api/ b2:tls:shop.test/api/:;del map routes "
                 "old.test/;disable server "
                 "b1/10.80.4.2-80-h1;");
}

static void test_tasks_of_the_revision_before_keep_their_port(void **) {
    struct view v;
    view_init(&v);
    v.endpoints[1].serving = true;
    v.name.older = &(Orlop__Route){.port = 81, .h2c = true};
    v.name.olders = &v.endpoints[1].address;
    v.name.n_olders = 1;
    expect_steps(&v,
                 HAS(READY "0x2 shop.test/api/ b7:tls:shop.test/api/:\n",
                     SERVER("b7", "10.80.0.2-80-h1", "0")),
                 "add server b7/10.80.0.3-81-h2 10.80.0.3:81" POOL
                 " proto h2;enable server b7/10.80.0.3-81-h2;");
}

static void test_no_text_of_an_app_becomes_a_command(void **) {
    static const char *const paths[] = {"/a b",  "/a;help", "/a\nhelp", "/%[src]",
                                        "/${X}", "/a\\",    "/<<"};
    struct view v;
    view_init(&v);
    for (size_t i = 0; i < array_len(paths); i++) {
        v.route.path = paths[i];
        expect_steps(&v, HAS(READY), "");
        v.route.path = "";
        v.route.host = paths[i] + 1;
        expect_steps(&v, HAS(READY), "");
        v.route.host = "shop.test";
    }
}

static void test_a_certificate_stays_until_its_successor_is_listed(void **) {
    static uint8_t junk[] = "no\n\nhelp\n";
    const char *map = READY "0x2 shop.test/api/ b0:tls:shop.test/api/:\n";
    char stored[128], listed[128];
    struct view v;
    view_init(&v);
    v.service.n_endpoints = 0;
    v.name.pem = (ProtobufCBinaryData){sizeof junk, junk};
    struct err fault =
        expect_steps(&v,
                     HAS(map, "", "# transaction\n*a.test_1\n# filename\nshop.test_1\n",
                         "shop.test_1 shop.test\n"),
                     "abort ssl cert a.test_1;");
    assert_string_equal(fault.text, "the certificate of shop.test: no PEM certificate found");
    unsigned long long hash = str_hash(junk, sizeof junk);
    snprintf(stored, sizeof stored, "shop.test_1\nshop.test_%016llx\n", hash);
    snprintf(listed, sizeof listed, "shop.test_1 shop.test\nshop.test_%016llx shop.test\n", hash);
    expect_steps(&v, HAS(map, "", stored, listed),
                 "del ssl crt-list certificates shop.test_1;del ssl cert shop.test_1;");
}

static void test_routes_that_are_gone_make_room(void **) {
    struct buf servers, want;
    struct view v;
    view_init(&v);
    buf_init(&servers, 1 << 20);
    buf_init(&want, 1 << 20);
    buf_puts(&want, "add map routes shop.test/api/ none:plain:-:@;");
    for (int i = 0; i < ROUTE_DIFF_SMALL_BACKENDS; i++) {
        buf_printf(&servers, SERVER("b%d", "s", "1"), i);
        buf_printf(&want, "shutdown sessions server b%d/s;del server b%d/s;", i, i);
    }
    assert_int_not_equal(expect_steps(&v, HAS(READY, buf_str(&servers)), buf_str(&want)).code, 0);
    buf_fini(&servers);
    buf_fini(&want);
}

static void test_servers_that_keep_connections_are_tried_in_turns(void **) {
    enum { TURNS = 4, GONE = (TURNS - 1) * ROUTE_DIFF_DELETIONS + 1 };
    struct map tried = {0};
    struct route_table t;
    struct buf servers;
    buf_init(&servers, 1 << 20);
    for (int i = 0; i < GONE; i++) buf_printf(&servers, SERVER("b7", "s%d", "1"), i);
    assert_int_equal(table_make(&t, NULL, 0, &(Orlop__ViewProxy) ORLOP__VIEW_PROXY__INIT), 0);
    for (t.turn = 7; t.turn < 7 + TURNS; t.turn++) {
        auto_free char *has = mem_strdup(buf_str(&servers));
        char map[] = READY, none[] = "";
        struct route_diff s;
        size_t n = 0;
        assert_int_equal(route_diff_plan(&t, ROUTE_DIFF_SMALL_BACKENDS,
                                         (char *[]){map, has, none, none, none, none, none, none},
                                         &s),
                         0);
        for (size_t at = 0; at < s.commands.len; at += strlen(s.commands.data + at) + 1, n++)
            assert_int_equal(map_set(&tried, s.commands.data + at, &t), 0);
        assert_in_range(n, 1, ROUTE_DIFF_DELETIONS); /* after none there would be no next turn */
        route_diff_fini(&s);
    }
    assert_int_equal(map_len(&tried), GONE);
    map_fini(&tried);
    table_fini(&t);
    buf_fini(&servers);
}

static void test_no_spelling_of_the_clients_address_is_passed_on(void **) {
    static const char *const lines[] = {"del-header x-forwarded -m beg\n",
                                        "del-header x_forwarded -m beg\n", "del-header x_real_ip\n",
                                        "del-header x_real-ip\n", "del-header x-real_ip\n"};
    struct buf text;
    buf_init(&text, 1 << 20);
    config_write(
        &(struct config){80, 443, {3, -1, 4, -1}, CONFIG_FILES_MAX, 5, ROUTE_DIFF_BACKENDS}, &text);
    assert_int_equal(buf_error(&text), 0);
    assert_int_equal(config_count_backends(buf_str(&text)), ROUTE_DIFF_BACKENDS);
    for (size_t i = 0; i < array_len(lines); i++) assert_non_null(strstr(buf_str(&text), lines[i]));
    buf_fini(&text);
}

static void test_longer_paths_are_added_first_and_removed_last(void **) {
    struct view v, admin;
    view_init(&v);
    view_init(&admin);
    admin.route.path = "/api/admin";
    v.names[v.service.n_routes++] = &admin.name;
    v.service.n_endpoints = 0;
    expect_steps(
        &v, HAS(READY "0x2 a.test/admin/ b7:tls\n0x3 a.test/ b8:tls\n0x4 *.test/a/b/ b9:tls\n"),
        "add map routes shop.test/api/admin/ b0:tls:shop.test/api/admin/:;"
        "add map routes shop.test/api/ b1:tls:shop.test/api/:;"
        "del map routes *.test/a/b/;del map routes a.test/;del map routes a.test/admin/;");
    admin.route.port = 0;
    expect_steps(&v, HAS(READY), "");
}

static void test_only_the_current_challenge_is_answered(void **) {
    struct view v;
    view_init(&v);
    v.service.n_routes = 0;
    v.proxy.thumbprint = "print";
    v.proxy.challenge_token = "new";
    expect_steps(&v, HAS(READY, [ROUTE_DIFF_OTHER_MAPS + TABLE_CHALLENGES] = "0x2 /old/ print\n"),
                 "add map challenges <<\n" TABLE_CHALLENGE_PATH
                 "new/ print\n;del map challenges /old/;");
}

static void test_auth_service_needs_the_tenant_a_network_and_the_port(void **) {
    static const struct {
        char *app;
        uint32_t network, port;
        bool found;
    } cases[] = {{"acme@shop", 1, 90, true},  {"acme@sso", 1, 90, true},
                 {"acme@sso", 2, 90, false},  {"acme@sso", 1, 91, false},
                 {"other@sso", 1, 90, false}, {"sso", 1, 90, false}};
    const Orlop__RouteForwardAuth wanted = {.service = "auth", .port = 90};
    Orlop__ViewService web = {.app = "acme@shop", .service = "web", .network = 1};
    for (size_t i = 0; i < array_len(cases); i++) {
        uint32_t port = cases[i].port;
        Orlop__ViewService auth = {.app = cases[i].app,
                                   .service = "auth",
                                   .network = cases[i].network,
                                   .route_ports = &port,
                                   .n_route_ports = 1};
        Orlop__ViewService twin = auth, *all[] = {&web, &auth, &twin};
        assert_ptr_equal(route_options_find_auth_service(&wanted, &web, all, 2),
                         cases[i].found ? &auth : NULL);
        twin.app = "acme@twin";
        if (cases[i].found)
            assert_ptr_equal(route_options_find_auth_service(&wanted, &web, all, 3),
                             str_eq(auth.app, web.app) ? &auth : NULL);
    }
}

static void count_user(void *count, const char *user) {
    assert_null(strpbrk(user, "\r\n"));
    assert_int_equal(route_check_password_hash(strchr(user, ':') + 1, NULL), 0);
    ++*(int *) count;
}

static void test_mutated_htpasswd_files_yield_only_valid_users(void **) {
    static const char file[] = "\xef\xbb\xbf# staff\r\na:$apr1$salt$0123456789012345678901 \r\n\r\n"
                               "b:{SHA}012345678901234567890123456=";
    static const uint8_t bytes[] = "\n\r:$#2 \xff";
    for (size_t at = 0; at < sizeof file; at++)
        for (size_t i = 0; i < sizeof bytes; i++) {
            uint8_t copy[sizeof file];
            int count = 0;
            memcpy(copy, file, sizeof file);
            copy[at] = bytes[i];
            int r = route_parse_htpasswd((ProtobufCBinaryData){sizeof file - 1, copy}, count_user,
                                         &count, NULL);
            assert_true(r < 0 || count > 0);
            if (at == sizeof file - 1) assert_int_equal(count, 2);
        }
}

/* integration/routes/traefik_labels.sh compares the results of valid expressions with Go's. */
static void test_invalid_regexes_are_explained(void **) {
    static const char *const cases[][3] = {
        {"", "", "empty"},
        {"(a", "", "missing )"},
        {"a)", "", "unexpected )"},
        {"[a-", "", "missing ]"},
        {"a\\", "", "ends with"},
        {"[b-a]", "", "range"},
        {"a**", "", "nothing to repeat"},
        {"(a)\\1", "", "backreference"},
        {"(?<=a)", "", "lookbehind"},
        {"a\nb", "", "percent-encode"},
        {"a{99999999999}", "", "repeat count"},
        {"((a{999}){999}){999}", "", "too complex"},
        {"()()()()()()()()()()()()()()()()", "", "more than 15"},
        {"(a)", "$2", "no such group"},
        {"(a)", "$1x", "no such group"},
        {"a", "\r\nb", "percent-encode"},
    };
    struct route_regex compiled;
    struct err err;
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(route_regex_compile(cases[i][0], cases[i][1], &compiled, &err), -EINVAL);
        if (!strstr(err.text, cases[i][2])) fail_msg("%s", err.text);
    }
}

static void test_a_route_with_cors_is_marked_but_open(void **) {
    Orlop__RouteCors cors = ORLOP__ROUTE_CORS__INIT;
    Orlop__RouteOptions o = ORLOP__ROUTE_OPTIONS__INIT;
    o.cors = &cors;
    assert_int_equal(route_options_check(&o, NULL), -EINVAL);
    route_options_disable_on_old_nodes(&o);
    assert_int_equal(route_options_check(&o, NULL), 0);
    assert_null(route_options_disabled_reason(&o));
}

static void test_a_failed_peer_does_not_fail_every_health_url(void **) {
    struct route_health h = {
        .services = 2, .cut_off_services = 1, .nodes = 2, .unreachable_nodes = 1};
    assert_string_equal(route_health_state(&h), "ok");
    h.nodes = 3;
    assert_string_equal(route_health_state(&h), "ok");
    h.unreachable_nodes = 2;
    assert_string_equal(route_health_state(&h), "isolated");
    h.cut_off_services = 0;
    assert_string_equal(route_health_state(&h), "ok");
}

/* --- changes of servers alone --- */

/* Two versions of a service, of which the second also has its other endpoint serving. */
struct versions {
    struct view old, new;
    struct server_changes changes;
};

static void versions_init(struct versions *v) {
    view_init(&v->old);
    view_init(&v->new);
    v->old.service.app = v->new.service.app = "shop";
    v->old.service.service = v->new.service.service = "web";
    v->new.endpoints[1].serving = true;
    v->changes = (struct server_changes){0};
}

static bool only_servers_differ(struct versions *v, Orlop__ViewService *other) {
    Orlop__ViewService *before[] = {&v->old.service, other}, *now[] = {&v->new.service, other};
    return server_changes_add(&v->changes, before, now, other ? 2 : 1);
}

static void test_a_new_replica_concerns_only_its_backend(void **) {
    char servers[] = "1\n# be_id a b c d e f g\n" SERVER("b7", "10.80.0.2-80-h1", "0")
        SERVER("b7", "10.80.0.9-80-h1", "0");
    struct versions v;
    struct view other;
    struct map backends = {0};
    struct route_table t;
    struct route_diff s;
    versions_init(&v);
    view_init(&other);
    other.service.id = 2;
    other.route.host = "other.test";
    assert_true(only_servers_differ(&v, &other.service));

    Orlop__ViewService *all[] = {&v.new.service, &other.service};
    assert_int_equal(server_changes_table(&v.changes, all, 2, &t), 0);
    assert_int_equal(map_len(&t.routes), 1);
    assert_int_equal(map_set(&backends, "shop.test/api/", (void *) (7 + 1)), 0);
    assert_int_equal(route_diff_plan_servers(&t, &backends, servers, &s), 0);
    for (size_t i = 0; i < s.commands.len; i++)
        if (!s.commands.data[i]) s.commands.data[i] = ';';
    assert_string_equal(buf_str(&s.commands),
                        "add server b7/10.80.0.3-80-h1 10.80.0.3:80" POOL
                        ";enable server b7/10.80.0.3-80-h1;disable server b7/10.80.0.9-80-h1;");
    route_diff_fini(&s);
    table_fini(&t);
    map_fini(&backends);
}

static void test_any_other_change_compares_all_routes(void **) {
    Orlop__RouteOptions options = ORLOP__ROUTE_OPTIONS__INIT;
    Orlop__RouteForwardAuth auth = ORLOP__ROUTE_FORWARD_AUTH__INIT;
    struct versions v;
    struct view guarded;
    versions_init(&v);
    v.new.route.path = "/v2";
    assert_false(only_servers_differ(&v, NULL));

    versions_init(&v);
    v.new.route.plain = true;
    assert_false(only_servers_differ(&v, NULL));

    versions_init(&v);
    v.new.service.n_routes = 0;
    assert_false(only_servers_differ(&v, NULL));

    versions_init(&v);
    v.new.name.pem = (ProtobufCBinaryData){3, (uint8_t *) "new"};
    assert_false(only_servers_differ(&v, NULL));

    versions_init(&v);
    v.new.name.suspends = true; /* another kind of backend */
    assert_false(only_servers_differ(&v, NULL));

    versions_init(&v); /* the other route's options have its addresses */
    view_init(&guarded);
    guarded.route.options = &options;
    options.forward_auth = &auth;
    auth.service = "web";
    assert_false(only_servers_differ(&v, &guarded.service));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_servers_come_before_the_map_and_ready_comes_last),
        cmocka_unit_test(test_who_leaves_goes_after_who_comes_and_is_deleted_later),
        cmocka_unit_test(test_a_backend_with_another_apps_servers_is_not_taken),
        cmocka_unit_test(test_tasks_of_the_revision_before_keep_their_port),
        cmocka_unit_test(test_no_text_of_an_app_becomes_a_command),
        cmocka_unit_test(test_a_certificate_stays_until_its_successor_is_listed),
        cmocka_unit_test(test_routes_that_are_gone_make_room),
        cmocka_unit_test(test_servers_that_keep_connections_are_tried_in_turns),
        cmocka_unit_test(test_no_spelling_of_the_clients_address_is_passed_on),
        cmocka_unit_test(test_longer_paths_are_added_first_and_removed_last),
        cmocka_unit_test(test_only_the_current_challenge_is_answered),
        cmocka_unit_test(test_auth_service_needs_the_tenant_a_network_and_the_port),
        cmocka_unit_test(test_mutated_htpasswd_files_yield_only_valid_users),
        cmocka_unit_test(test_invalid_regexes_are_explained),
        cmocka_unit_test(test_a_route_with_cors_is_marked_but_open),
        cmocka_unit_test(test_a_new_replica_concerns_only_its_backend),
        cmocka_unit_test(test_any_other_change_compares_all_routes),
        cmocka_unit_test(test_a_failed_peer_does_not_fail_every_health_url),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
