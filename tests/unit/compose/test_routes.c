// SPDX-License-Identifier: Apache-2.0
/* x-orlop.route and Traefik's labels: the routes of a service, or what is said against them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/compose/compose.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"

#define ROUTE(text) "x-orlop: {route: " text "}"
#define OPTION(text) ROUTE("{host: a.test, " text "}")
#define LABELS(...) "labels: [" __VA_ARGS__ "]"
#define RULE(text) "'traefik.http.routers.r.rule=" text "',"
#define HOST RULE("Host(`a.test`)")

static const struct {
    const char *service, *says; /* its beginning, where it ends with a blank */
} cases[] = {
    {ROUTE("Shop.test/api/"), "https://shop.test/api>80;"},
    {"expose: [53/udp, 81]\n    " ROUTE("['http://a.test', 'https://b.test/']"),
     "http://a.test>81;https://b.test>81;"},
    {ROUTE("{host: a.test, path: /x, port: 9, protocol: h2c, tls: false}"),
     "http://a.test/x>9 h2c;"},
    {"ports: ['1:2', '3:4']\n    " ROUTE("a.test"), "5:15: the service has several ports: "},
    {ROUTE("'*.a.test'"), "https://*.a.test>80;"},
    {ROUTE("'a.*.test'"), "4:15: invalid host name \"a.*.test\": "},
    {OPTION("allow: []"), "4:37: `allow` needs at least one address"},
    {OPTION("allow: ''"), "4:15: invalid address \"\": "},
    {OPTION("allow: [10.0.0.0/33]"), "4:15: invalid address "},
    {OPTION("basic_auth: {}"), "4:15: basic authentication needs "},
    {OPTION("basic_auth: {secret: ''}"), "4:15: basic authentication needs "},
    {OPTION("basic_auth: {users: 'a:password'}"), "4:15: unsupported password hash: "},
    {OPTION("basic_auth: {users: "
            "'a:$$2y$$13$$01234567890123456789012345678901234567890123456789012'}"),
     "4:15: the bcrypt cost "},
    {OPTION("forward_auth: {url: ''}"), "4:37: `url` must have the form "},
    {OPTION("forward_auth: {url: 'http://192.0.2.1/'}"), "4:15: forward authentication needs "},
    {OPTION("forward_auth: {url: 'http://a/b c'}"), "4:15: forward authentication needs "},
    {OPTION("rate_limit: {requests: 0}"), "4:15: a rate limit needs "},
    {OPTION("redirect: {to: 'https://'}"), "4:15: invalid redirect target "},
    {OPTION("redirect: {to: '/?a'}"), "4:15: a redirect target with ? "},
    {OPTION("redirect: {to: 'http://A.test/'}"), "4:37: the route redirects to itself"},
    {OPTION("redirect: {to: 'https://a.test/app'}"), "https://a.test>80;"},
    {OPTION("maintenance_page: ./down.html"), "4:37: `maintenance_page` takes the HTML "},
    {OPTION("cors: {}"), "4:37: `cors` needs "},
    {OPTION("cors: {origins: 'https://b.test/'}"), "4:37: invalid origin "},
    {OPTION("cors: {origins: 'https://b.test:443'}"), "4:37: invalid origin "},
    {OPTION("cors: {origins: 'https://B.test'}"), "4:37: invalid origin "},
    {OPTION("cors: {origins: 'http://b.test:443'}"), "https://a.test>80;"},
    {OPTION("cors: {origin_regex: 'a)|(b'}"), "4:37: invalid "},
    {OPTION("redirect_regex: [{match: ^/a, to: /}]"), "4:37: a redirect matches the whole "},
    {OPTION("rewrite_regex: [{match: (a), to: '\\1'}]"),
     "4:15: invalid replacement \"\\1\": it contains a backslash; "},
    {OPTION("cors: {origins: '*', credentials: true}"), "4:37: browsers reject "},
    {OPTION("cors: {origins: '*', headers: \"a\\nb\"}"), "4:15: invalid method or header name "},
    {OPTION("rewrite_regex: [{match: a, to: '/?b'}]"), "4:37: a rewrite changes only "},
    {OPTION("redirect_regex: [{match: '(', to: /}]"), "4:15: invalid regular expression "},
    {OPTION("rewrite_regex: [&r {match: '.{400}', to: /}, *r, *r]"),
     "4:15: the route's options and compiled "},
    {OPTION("add_prefix: v2"), "4:15: invalid prefix "},
    {OPTION("request_headers: {A: \"b\\nC: d\"}"), "4:15: header A contains a line break "},
    {OPTION("response_headers: {Content-Length: 1}"), "4:15: a route cannot change "},
    {ROUTE("'a.test:80'"), "4:15: invalid host name \"a.test:80\": "},
    {ROUTE("'a.test/%[src]'"), "4:15: invalid route path \"/%[src]\": "},
    {ROUTE("a.test/x/../y"), "4:15: invalid route path \"/x/../y\": "},
    {ROUTE("{host: a.test, port: 0}"), "4:15: invalid port 0"},
    {ROUTE("{host: a.test, key: k}"), "4:15: a route needs both "},
    {ROUTE("[a.test, A.test/]"), "4:31: the app has this route already"},
    {"network_mode: host\n    " ROUTE("a.test"),
     "5:15: a service with `network_mode` cannot have a "},

    {LABELS(HOST) "\n    " ROUTE("none"), ""},
    {LABELS(HOST) "\n    " ROUTE("b.test"), "https://b.test>80;"},
};

static void tell_routes(const Orlop__Service *s, struct buf *out) {
    if (*s->unread_labels) buf_printf(out, "unread: %s", s->unread_labels);
    for (size_t i = 0; i < s->n_routes; i++) {
        const Orlop__Route *r = s->routes[i];
        buf_printf(out, "%s://%s%s>%u%s;", r->plain ? "http" : "https", r->host, r->path, r->port,
                   r->h2c ? " h2c" : "");
    }
}

static void tell(const char *service, struct buf *out) {
    char name[40];
    const char *files[] = {name};
    auto_fd int fd = memfd_create("compose", MFD_CLOEXEC);
    assert_true(dprintf(fd, "services:\n  a:\n    image: x\n    %s\n", service) > 0);
    snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    const struct compose_options o = {.files = {files, 1, 1},
                                      .project_name = "p",
                                      .project_directory = "/",
                                      .environ = (char *[]){NULL}};
    const struct compose_issue *first;
    struct compose_project *p;
    Orlop__App *app;
    struct arena a;
    arena_init(&a, 1 << 20);
    if (compose_load(&o, &p) == 0 && compose_to_manifest(p, &a, &app) == 0)
        tell_routes(app->services[0], out);
    else if (compose_issues(p, &first))
        buf_printf(out, "%u:%u: %s", first->line, first->column, first->text);
    arena_fini(&a);
    compose_project_free(p);
}

static void test_each_case(void **) {
    struct buf said;
    int wrong = 0;
    buf_init(&said, 4096);
    for (size_t i = 0; i < array_len(cases); i++, buf_reset(&said)) {
        const char *want = cases[i].says;
        tell(cases[i].service, &said);
        if (str_ends(want, " ") ? str_starts(buf_str(&said), want) : str_eq(buf_str(&said), want))
            continue;
        print_error("%s\n  says: %s\n  not:  %s\n", cases[i].service, buf_str(&said), want);
        wrong++;
    }
    buf_fini(&said);
    assert_int_equal(wrong, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_case)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
