// SPDX-License-Identifier: Apache-2.0
/* Traefik's labels: messages, closed routes, and the choice among routers. integration/routes/traefik_labels.sh compares the
 * served routes with Traefik's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fnmatch.h>
#include <regex.h>

#include "cli/compose/compose.h"
#include "cli/compose/traefik_labels.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/validate/route_options.h"

#define LABELS(list) "labels: [traefik.enable=true," list "]"
#define ROUTER(text) "'traefik.http.routers." text "',"
#define MIDDLEWARE(text) "'traefik.http.middlewares." text "',"
#define HOST ROUTER("r.rule=Host(`a.test`)")
#define BELOW ROUTER("s.rule=Host(`a.test`) && PathPrefix(`/x`)")
#define USES(text) HOST ROUTER("r.middlewares=m") MIDDLEWARE("m." text)
#define ALLOW "ipallowlist.sourcerange=10.0.0.0/8"
#define REQUESTED "\n    x-orlop: {route: traefik}"
#define SHARED "\n    networks: [n]\nnetworks: {n: {external: true}}"
#define REMEDY "*; change the labels, or set x-orlop.route"
#define CLOSED(text) "*://a.test>80 closed: router r: *" text REMEDY ";requests get 503: *"
#define OPT_IN "; set `x-orlop: {route: traefik}` *"

static const struct {
    const char *service, *pattern;
} cases[] = {
    {LABELS(HOST), "both://a.test>80;"},
    {"labels: [" HOST "]", "both://a.test>80;*traefik.enable is not set*"},
    {"labels: [traefik.enable=false," HOST "]", ""},
    {"deploy: {" LABELS(HOST ROUTER("r.TLS.certresolver=le")) "}", "https://a.test>80;"},
    {LABELS(ROUTER("r.rule=Host(`a.test`,`b.test`)") ROUTER("r.entrypoints=web")),
     "http://a.test>80;http://b.test>80;"},
    {LABELS(HOST) "\n    ports: ['1:9', '2:8', '3:7/udp']", "both://a.test>8;"},
    {LABELS(HOST "traefik.tcp.routers.t.tls=true"), "both://a.test>80;*ignore traefik.tcp.*"},
    {LABELS(USES("compress=true")), "both://a.test>80;*without Traefik's compress*"},
    {LABELS(HOST "traefik.tcp.routers.t.tls=true,traefik.tcp.routers.u.rule=x"),
     "*ignore traefik.tcp.\\* (also used elsewhere)"},
    {LABELS(USES("compress=true") BELOW ROUTER("s.middlewares=n") MIDDLEWARE("n.compress=true")),
     "*compress middleware (also used elsewhere)"},
    {LABELS(HOST "traefik.http.services.s.loadbalancer.responseforwarding.flushinterval=1ms"),
     "both://a.test>80;"},

    {LABELS(HOST) "\n  edge: {image: 'docker.io/library/traefik:v3'}", "none: *own Traefik" OPT_IN},
    {LABELS(HOST) "\n  edge: {image: traefik, profiles: [off]}", "none: *own Traefik" OPT_IN},
    {LABELS(HOST) "\n  who: {image: traefik/whoami}", "both://a.test>80;"},
    {LABELS(HOST) SHARED, "none: *external network*" OPT_IN},
    {LABELS(HOST) REQUESTED SHARED, "both://a.test>80;"},

    {LABELS(""), "none: no label *rule" REMEDY},
    {LABELS(HOST ROUTER("r.entrypoints=inside")), "none: the entry point inside " REMEDY},
    {LABELS(HOST ROUTER("r.service=api@internal")), "none: *api@internal" REMEDY},
    {LABELS(HOST ROUTER("r.middleware=typo")), "none: traefik.http.routers.r.middleware " REMEDY},
    {LABELS(HOST ROUTER("typo.middlewares=auth")), "none: *router typo is missing" REMEDY},
    {LABELS(HOST "traefik.frontend.auth.basic=x"), "none: traefik.frontend.auth" REMEDY},
    {LABELS(ROUTER("r.rule=Host(`a.test`) && !Path(`/x`)")), "none: *uses more than" REMEDY},
    {LABELS(ROUTER("r.rule=Host(`a.test`) || Path(`/x`)")), "none: *needs a Host" REMEDY},
    {LABELS(ROUTER("r.rule=HostRegexp(`^.+`)")), "none: *HostRegexp that is not" REMEDY},
    {LABELS(ROUTER("r.rule=Host(`a.test`")), "none: *no route: *cannot be read" REMEDY},
    {LABELS(USES("redirectscheme.scheme=https") ROUTER("r.service=noop@internal")),
     "none: *only redirect to HTTPS" REMEDY},

    {LABELS(HOST ROUTER("r.middlewares=m@file") MIDDLEWARE("m." ALLOW)), CLOSED("not defined")},
    {LABELS(HOST ROUTER("r.middlewares=auth")) REQUESTED, "router r: middleware auth " REMEDY},
    {LABELS(HOST ROUTER("r.tls.options=clients")), CLOSED("client certificates")},
    {LABELS(USES("plugin.sso.url=x")), CLOSED("plugin.sso.url")},
    {LABELS(USES("basicauth.users=")), CLOSED("no users")},
    {LABELS(USES("basicauth.users=ann:secret")), CLOSED("password hash")},
    {LABELS(USES("basicauth.usersfile=/x")), CLOSED("reads a file")},
    {LABELS(USES("forwardauth.address=https://sso.test")), CLOSED("http://SERVICE")},
    {LABELS(USES("ipallowlist.sourcerange=")), CLOSED("no sourcerange")},
    {LABELS(USES(ALLOW) MIDDLEWARE("m.ipallowlist.ipstrategy.depth=1")), CLOSED("ipstrategy")},
    {LABELS(USES("compress=true") MIDDLEWARE("m." ALLOW)), CLOSED("two types")},
    {LABELS(USES("chain.middlewares=m,m")), CLOSED("cycle")},
    {LABELS(USES("chain.middlewares=n,n") MIDDLEWARE("n." ALLOW)), CLOSED("second of its type")},
    {LABELS(USES("redirectregex.regex=^https://a.test/admin")), "both://a.test>80;"},
    {LABELS(USES("redirectregex.regex=a(?!b)")), CLOSED("lookahead")},
    {LABELS(USES("chain.middlewares=n,o") MIDDLEWARE("n.replacepath.path=/x")
                MIDDLEWARE("o.forwardauth.address=http://a")),
     CLOSED("must come before")},
    {LABELS(USES(ALLOW)) "\n  b: {image: x, " LABELS(MIDDLEWARE("m.compress=true")) "}",
     CLOSED("defined differently")},

    /* No router bypasses the restriction of another that Traefik would choose. */
    {LABELS(USES(ALLOW) ROUTER("s.rule=Host(`a.test`)")), "both://a.test>80 restricted;"},
    {LABELS(USES(ALLOW) BELOW), "both://a.test>80 restricted;both://a.test/x>80;"},
    {LABELS(USES(ALLOW) BELOW ROUTER("r.priority=99")), "*;both://a.test/x>80 restricted;"},
    {LABELS(USES(ALLOW) BELOW ROUTER("s.tls=true")), "*;https://a.test/x>80;"},
    {LABELS(USES(ALLOW) BELOW ROUTER("s.entrypoints=web") ROUTER("s.middlewares=n")
                MIDDLEWARE("n.redirectscheme.scheme=https")),
     "*;https://a.test/x>80 restricted;"},
    {LABELS(HOST ROUTER("s.rule=Host(`*.test`) && PathPrefix(`/x`)") ROUTER("s.middlewares=m")
                MIDDLEWARE("m." ALLOW)),
     "*both://a.test/x>80 restricted;*"},
};

static void print_routes(const Orlop__Service *s, struct buf *out) {
    if (*s->unread_labels) buf_printf(out, "none: %s", s->unread_labels);
    for (size_t i = 0; i < s->n_routes; i++) {
        const Orlop__Route *r = s->routes[i];
        const char *secure = r->http == ORLOP__ROUTE__HTTP__SERVE ? "both" : "https";
        buf_printf(out, "%s://%s%s>%u", r->plain ? "http" : secure, r->host, r->path, r->port);
        if (r->options && r->options->n_allow) buf_puts(out, " restricted");
        if (r->options && route_options_disabled_reason(r->options))
            buf_printf(out, " closed: %s", r->options->closed);
        buf_putc(out, ';');
    }
}

static void convert(const char *service, struct buf *out) {
    auto_free char *text = mem_printf("services:\n  a:\n    image: x\n    %s\n", service);
    const struct compose_options o = {.more = text, .no_files = true, .project_name = "p"};
    const struct compose_issue *first;
    struct compose_project *p;
    Orlop__App *app;
    struct arena a;
    arena_init(&a, 1 << 20);
    if (compose_load(&o, &p) == 0 && compose_to_manifest(p, &a, &app) == 0)
        print_routes(app->services[0], out);
    if (compose_issues(p, &first)) buf_puts(out, first->text);
    arena_fini(&a);
    compose_project_free(p);
}

static void test_each_case(void **) {
    struct buf result;
    int failures = 0;
    buf_init(&result, 4096);
    for (size_t i = 0; i < array_len(cases); i++, buf_reset(&result)) {
        convert(cases[i].service, &result);
        if (fnmatch(cases[i].pattern, buf_str(&result), 0) == 0) continue;
        print_error("%s\n  got:      %s\n  expected: %s\n", cases[i].service, buf_str(&result),
                    cases[i].pattern);
        failures++;
    }
    buf_fini(&result);
    assert_int_equal(failures, 0);
}

/* Returns true if REGEX redirects. POSIX is the same expression for regcomp, where every group captures. */
static bool compare_with_regexec(struct compose_project *c, const char *regex, const char *posix,
                                 const char *origin) {
    const char *target = NULL, *url = cf_printf(c, "%sp/q?r", origin);
    enum traefik_redirect kind = traefik_redirect(c, regex, "https://new/${1}", origin, &target);
    regmatch_t groups[8];
    regex_t compiled;
    if (kind == TRAEFIK_REDIRECT_UNSUPPORTED) return false;
    assert_int_equal(regcomp(&compiled, posix, REG_EXTENDED), 0);
    bool matches = regexec(&compiled, url, array_len(groups), groups, 0) == 0;
    if (matches != (kind != TRAEFIK_REDIRECT_NONE)) fail_msg("%s on %s", regex, url);
    if (matches)
        assert_string_equal(cf_printf(c, "%s/p/q?r", target),
                            cf_printf(c, "https://new/%s", url + groups[compiled.re_nsub].rm_so));
    regfree(&compiled);
    return matches;
}

static void test_a_redirect_is_what_a_regex_engine_computes(void **) {
    static const char *const parts[][6] = {
        {"^https://", "https?://", "^http://", "^https?:\\/\\/", "^http.?://", "^"},
        {"", "www\\.", "(?:www\\.)?", "www.", "w*", "w?"},
        {"", "a\\.test", "a.test", "b.test", "www.a.test", "[^/]+"},
        {"(.*)", "/(.*)", "(.+)$", "/?(.*)$", "/p(.*)", "/(.+)"}};
    static const char *const origins[] = {"http://a.test/", "https://a.test/",
                                          "https://www.a.test/"};
    struct compose_project *c = cf_project_new();
    unsigned redirects = 0;
    for (unsigned n = 0; n < 6 * 6 * 6 * 6; n++) {
        const char *regex = cf_printf(c, "%s%s%s%s", parts[0][n % 6], parts[1][n / 6 % 6],
                                      parts[2][n / 36 % 6], parts[3][n / 216]);
        char *posix = cf_strdup(c, regex), *group = strstr(posix, "(?:");
        if (group) memmove(group + 1, group + 3, strlen(group + 3) + 1);
        for (size_t i = 0; i < array_len(origins); i++)
            redirects += compare_with_regexec(c, regex, posix, origins[i]);
    }
    assert_true(redirects > 100);
    compose_project_free(c);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_case),
        cmocka_unit_test(test_a_redirect_is_what_a_regex_engine_computes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
