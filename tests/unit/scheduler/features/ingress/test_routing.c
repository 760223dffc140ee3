// SPDX-License-Identifier: Apache-2.0
/* Who may have which route, and when a certificate is due. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"
#include "scheduler/state/persist/state_codec.h"
#include "tenancy.h"

constexpr int64_t NOW_MS = 1700000000000; /* of each entry */
constexpr int64_t DAY_S = 86400;

/* HOST: NULL, it has no route. */
static struct err up_with(struct fixture *f, const char *tenant, const char *app, const char *host,
                          bool of_labels) {
    Orlop__Route r = ORLOP__ROUTE__INIT, *list[] = {&r};
    struct shop s;
    tenancy_shop_init(&s, tenant);
    s.app.name = s.network.name = s.volume.name = app;
    r.host = host;
    r.port = 80;
    r.of_labels = of_labels;
    s.web.routes = list;
    s.web.n_routes = host != NULL;
    return tenancy_up(f, &s);
}

static const struct spec_service *web_of(const struct fixture *f, const char *app) {
    return spec_find(state_app(&f->state, app)->spec, "web");
}

static void test_routes_replace_no_container(void **state) {
    struct fixture *f = *state;
    char hash[SPEC_HASH_MAX];
    assert_int_equal(up_with(f, "", "a", NULL, false).code, 0);
    assert_int_equal(up_with(f, "", "b", "taken.test", false).code, 0);
    memcpy(hash, web_of(f, "a")->hash, sizeof hash);
    assert_int_equal(up_with(f, "", "a", "a.test", true).code, 0);
    assert_string_equal(web_of(f, "a")->hash, hash);
    assert_int_equal(up_with(f, "", "a", "taken.test", true).code, 0); /* labels refuse nothing */
    assert_string_equal(web_of(f, "a")->def->unread_labels,
                        "the route taken.test is that of app b");
    assert_int_equal(web_of(f, "a")->def->n_routes, 0);
    assert_string_equal(web_of(f, "a")->hash, hash);
}

static void test_a_route_is_one_apps_and_a_tenant_has_its_hosts(void **state) {
    struct fixture *f = *state;
    Orlop__Tenant t = tenancy_tenant("acme");
    t.hosts = (const char *[]){"*.acme.test", "one.test"};
    t.n_hosts = 2;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    assert_int_equal(up_with(f, "", "a", "one.test", false).code, 0);
    assert_int_equal(up_with(f, "", "b", "one.test", false).code, -EADDRINUSE);
    assert_string_equal(up_with(f, "acme", "b", "one.test", false).text,
                        "service web: the route one.test is taken");
    assert_int_equal(up_with(f, "", "a", NULL, false).code, 0);
    assert_int_equal(up_with(f, "acme", "b", "one.test", false).code, 0);
    assert_int_equal(up_with(f, "acme", "b", "x.y.acme.test", false).code, 0);
    static const char *const others[] = {"acme.test", "notacme.test", "a.one.test",
                                         "a.acme.test.test"};
    for (size_t i = 0; i < array_len(others); i++)
        assert_int_equal(up_with(f, "acme", "b", others[i], false).code, -EPERM);
    t.hosts[0] = "*";
    assert_int_equal(tenancy_set(f, t, false).code, -EINVAL);
}

static int set_server(struct fixture *f, const char *server, const char *key) {
    Orlop__Routing wanted = ORLOP__ROUTING__INIT;
    Orlop__RouteSetRequest r = ORLOP__ROUTE_SET_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    wanted.acme_server = server;
    r.request = tenancy_request(f);
    r.wanted = &wanted;
    r.account_key = (ProtobufCBinaryData){strlen(key), (uint8_t *) key};
    r.thumbprint = key;
    e.what_case = ORLOP__ENTRY__WHAT_ROUTE_SET;
    e.route_set = &r;
    return tenancy_apply_one(f, &e).code;
}

/* REFUSAL: "", one for 90 days is given. */
static void hear(struct fixture *f, const char *host, const char *refusal) {
    Orlop__EntryCertificate c = ORLOP__ENTRY_CERTIFICATE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    c.host = host;
    c.server = "https://acme.test";
    c.refusal = refusal;
    if (!*refusal) {
        c.pem = (ProtobufCBinaryData){3, (uint8_t *) "pem"};
        c.from_unix_s = NOW_MS / 1000;
        c.until_unix_s = c.from_unix_s + 90 * DAY_S;
    }
    e.what_case = ORLOP__ENTRY__WHAT_CERTIFICATE;
    e.certificate = &c;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
}

static void test_when_a_certificate_is_due(void **state) {
    struct fixture *f = *state;
    const struct state *s = &f->state;
    char turn[TENANT_NAME_MAX] = "";
    assert_int_equal(up_with(f, "", "a", "a.test", false).code, 0);
    assert_null(ingress_next_host_to_order(s, NOW_MS, turn));
    assert_int_equal(set_server(f, "http://acme.test", "first"), -EINVAL);
    assert_int_equal(set_server(f, "https://acme.test", "first"), 0);
    assert_string_equal(ingress_next_host_to_order(s, NOW_MS, turn), "a.test");
    hear(f, "a.test", "");
    assert_null(ingress_next_host_to_order(s, NOW_MS, turn));
    assert_int_equal(ingress_certificate_due_ms(s, "a.test"), NOW_MS + 60 * DAY_S * 1000);
    hear(f, "a.test", "no");
    hear(f, "a.test", "no");
    assert_int_equal(ingress_certificate_due_ms(s, "a.test"),
                     NOW_MS + 2 * (int64_t) INGRESS_PAUSE_MS);
    for (int i = 0; i < 70; i++) hear(f, "a.test", "no");
    assert_int_equal(ingress_certificate_due_ms(s, "a.test"), NOW_MS + INGRESS_PAUSE_MAX_MS);
    assert_int_equal(set_server(f, "https://other.test", "second"), 0);
    assert_string_equal(ingress_next_host_to_order(s, NOW_MS, turn), "a.test");

    static struct state again;
    auto_free uint8_t *bytes = NULL;
    size_t len;
    state_init(&again);
    assert_int_equal(state_encode(s, &bytes, &len), 0);
    assert_int_equal(state_decode(&again, bytes, len, NULL), 0);
    assert_string_equal(ingress_settings(&again)->thumbprint, "first");
    assert_memory_equal(ingress_certificate(&again, "a.test")->last->pem.data, "pem", 3);
    state_fini(&again);
}

static void test_certificates_without_a_route_make_room(void **state) {
    struct fixture *f = *state;
    char host[32];
    assert_int_equal(up_with(f, "", "a", "h0.test", false).code, 0);
    assert_int_equal(set_server(f, "https://acme.test", "key"), 0);
    for (int i = 0; i <= INGRESS_CERTIFICATES_MAX; i++) {
        snprintf(host, sizeof host, "h%d.test", i);
        hear(f, host, "");
    }
    assert_non_null(ingress_certificate(&f->state, "h0.test"));
    assert_null(ingress_certificate(&f->state, "h1.test"));
    assert_non_null(ingress_certificate(&f->state, "h2.test"));
}

static void give_hosts(struct fixture *f, const char *tenant) {
    Orlop__Tenant t = tenancy_tenant(tenant);
    t.hosts = (const char *[]){"*.test"};
    t.n_hosts = 1;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
}

static void test_tenants_take_turns_with_the_acme_server(void **state) {
    struct fixture *f = *state;
    char turn[TENANT_NAME_MAX] = "";
    give_hosts(f, "acme");
    give_hosts(f, "beta");
    assert_int_equal(set_server(f, "https://acme.test", "key"), 0);
    assert_int_equal(up_with(f, "acme", "a", "a1.test", false).code, 0);
    assert_int_equal(up_with(f, "beta", "a", "b.test", false).code, 0);
    assert_string_equal(ingress_next_host_to_order(&f->state, NOW_MS, turn), "a1.test");
    assert_int_equal(up_with(f, "acme", "a", "a2.test", false).code, 0);
    assert_string_equal(ingress_next_host_to_order(&f->state, NOW_MS, turn), "b.test");
    assert_string_equal(ingress_next_host_to_order(&f->state, NOW_MS, turn), "a2.test");
    assert_int_equal(up_with(f, "", "a", "own.test", false).code, 0);
    assert_string_equal(ingress_next_host_to_order(&f->state, NOW_MS, turn), "own.test");
}

static void test_a_tenant_does_not_publish_the_proxies_ports(void **state) {
    struct fixture *f = *state;
    Orlop__StoredRouting stored = ORLOP__STORED_ROUTING__INIT;
    Orlop__Routing wanted = ORLOP__ROUTING__INIT;
    Orlop__Snapshot m = ORLOP__SNAPSHOT__INIT;
    struct shop s;
    wanted.nodes = (const char *[]){"web1"};
    wanted.n_nodes = 1;
    wanted.http_port = 8080;
    wanted.https_port = 8443;
    stored.routing = &wanted;
    m.routing = &stored;
    assert_int_equal(ingress_load_state(&f->state, &m, NULL), 0);
    give_hosts(f, "acme");
    tenancy_shop_init(&s, "acme");
    s.web.ports = s.ports;
    s.web.n_ports = 1;
    s.port.published = 8080;
    assert_string_equal(tenancy_up(f, &s).text,
                        "port 8080/tcp is reserved for routes: choose another one");
    s.port.published = 8443;
    assert_int_equal(tenancy_up(f, &s).code, -EADDRINUSE);
    s.port.published = 8081;
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_no_secret_gets_to_the_proxies_unchecked(void **state) {
    static uint8_t junk[ROUTE_PEM_MAX];
    struct fixture *f = *state;
    Orlop__Route r = ORLOP__ROUTE__INIT, *list[] = {&r};
    Orlop__Content secret = ORLOP__CONTENT__INIT, *secrets[] = {&secret};
    ProtobufCBinaryData pem;
    struct arena a;
    struct shop s;
    tenancy_shop_init(&s, "");
    secret.name = r.certificate = r.key = "junk";
    secret.data = (ProtobufCBinaryData){sizeof junk, junk};
    s.app.secrets = secrets;
    s.app.n_secrets = 1;
    r.host = "a.test";
    r.port = 80;
    r.of_labels = true;
    s.web.routes = list;
    s.web.n_routes = 1;
    assert_non_null(strstr(tenancy_up(f, &s).text, "by labels cannot have a certificate"));
    s.web.n_routes = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    arena_init(&a, SPEC_BUDGET_BYTES);
    assert_int_equal(
        routes_pem_from_secrets(state_app(&f->state, "shop")->spec, &r, &a, &pem, NULL), -EINVAL);
    assert_int_equal(pem.len, 0);
    arena_fini(&a);
}

static Orlop__RouteSetRequest publish_request(struct fixture *f, Orlop__Routing *wanted,
                                              const char *host) {
    Orlop__RouteSetRequest r = ORLOP__ROUTE_SET_REQUEST__INIT;
    orlop__routing__init(wanted);
    wanted->acme_server = "https://acme.test";
    wanted->api_host = host;
    r.request = tenancy_request(f);
    r.wanted = wanted;
    r.account_key = (ProtobufCBinaryData){3, (uint8_t *) "key"};
    r.thumbprint = "key";
    return r;
}

static int publish_api(struct fixture *f, const char *host) {
    Orlop__Routing wanted;
    Orlop__RouteSetRequest r = publish_request(f, &wanted, host);
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = ORLOP__ENTRY__WHAT_ROUTE_SET;
    e.route_set = &r;
    return tenancy_apply_one(f, &e).code;
}

static void test_the_api_host_is_reserved_and_gets_a_certificate(void **state) {
    struct fixture *f = *state;
    char turn[TENANT_NAME_MAX] = "";
    assert_int_equal(up_with(f, "", "a", "a.test", false).code, 0);
    assert_int_equal(publish_api(f, "a.test"), -EADDRINUSE);
    assert_int_equal(publish_api(f, "orlop.test"), 0);
    assert_int_equal(up_with(f, "", "b", "orlop.test", false).code, -EADDRINUSE);
    hear(f, "a.test", "");

    assert_string_equal(ingress_next_host_to_order(&f->state, NOW_MS, turn), "orlop.test");
    const uint64_t view_before = ingress_view_ver(&f->state);
    hear(f, "orlop.test", "");
    assert_true(ingress_view_ver(&f->state) > view_before);
    assert_null(ingress_next_host_to_order(&f->state, NOW_MS, turn));
    assert_string_equal(ingress_next_host_to_order(&f->state, NOW_MS + 60 * DAY_S * 1000, turn),
                        "orlop.test");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, tenancy_setup, tenancy_teardown)
int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_routes_replace_no_container),
        TEST(test_a_route_is_one_apps_and_a_tenant_has_its_hosts),
        TEST(test_when_a_certificate_is_due),
        TEST(test_certificates_without_a_route_make_room),
        TEST(test_tenants_take_turns_with_the_acme_server),
        TEST(test_a_tenant_does_not_publish_the_proxies_ports),
        TEST(test_the_api_host_is_reserved_and_gets_a_certificate),
        TEST(test_no_secret_gets_to_the_proxies_unchecked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
