// SPDX-License-Identifier: Apache-2.0
/* What is read and decided without a registry. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <malloc.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/fetch/auth.h"
#include "runtime/fetch/certificate.h"
#include "runtime/fetch/challenge.h"
#include "runtime/fetch/proxy.h"
#include "runtime/fetch/retry.h"
#include "runtime/fetch/settings.h"
#include "runtime/image/platform.h"

static void test_challenges(void **) {
    static const struct {
        const char *text, *realm, *service;
        bool bearer, basic;
    } cases[] = {
        {"Bearer realm=\"https://a/t?x=1,2\",service=\"s\",scope=\"p\"", "https://a/t?x=1,2", "s",
         1, 0},
        {"bearer service=s , realm=https://a", "https://a", "s", 1, 0},
        {"Negotiate, BASIC realm=\"r\", Bearer realm=\"https://a\", ", "https://a", "", 1, 1},
        {"Negotiate YII=, Basic realm=\"Bearer realm=x\"", "", "", 0, 1},
        {"Bearer realm=\"a\\\"b", "a\"b", "", 1, 0},
        {"Bearer realm=\"1\", Bearer realm=\"2\"", "1", "", 1, 0},
        {"", "", "", 0, 0},
        {"= , =\"", "", "", 0, 0},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct fetch_challenge c;
        fetch_challenge_parse(cases[i].text, &c);
        assert_string_equal(c.realm, cases[i].realm);
        assert_string_equal(c.service, cases[i].service);
        assert_int_equal(c.bearer, cases[i].bearer);
        assert_int_equal(c.basic, cases[i].basic);
    }
}

static void test_realm_that_is_too_long_is_none(void **) {
    char text[2048] = "Bearer realm=";
    struct fetch_challenge c;
    memset(text + 13, 'a', 1500);
    fetch_challenge_parse(text, &c);
    assert_string_equal(c.realm, "");
}

static int settings(const char *text, size_t n, struct fetch_settings *ret, struct err *err) {
    char *own = mem_dup(text, n + 1);
    int r = fetch_settings_parse(&own, n, "file", ret, err);
    mem_free(own);
    return r;
}

static void test_endpoints(void **) {
    static const char text[] =
        "{\"registry-mirrors\":[\"https://m.example/\",\" http://10.1.2.3:80/hub \"],"
        "\"mirrors\":{\"quay.io\":[\"https://harbor.lan/v2/quay\",\"https://v2.example/a/v2/\"],"
        "\"docker.io\":[\"https://last.example\"]},"
        "\"auths\":{\"harbor.lan\":{\"username\":\"me\",\"password\":\"x\"}},"
        "\"insecure-registries\":[\"10.0.0.0/8\",\"http://lan:5000\",\"\",\" b:5000/ "
        "\",\"172.16.5.4/12\","
        "\"[fd00::1]:5000\"]}";
    static const struct {
        const char *registry,
            *urls; /* "!" behind what is insecure, "+" behind what has a login, "/" what is below */
    } cases[] = {
        {"quay.io", "https://harbor.lan+/quay/ https://v2.example/a https://quay.io"},
        {"b:5000", "https://b:5000! http://b:5000!"},
        {"172.17.0.1", "https://172.17.0.1! http://172.17.0.1!"},
        {"[fd00::1]:5000", "https://[fd00::1]:5000! http://[fd00::1]:5000!"},
        {"docker.io", "https://m.example http://10.1.2.3:80/hub! https://last.example "
                      "https://registry-1.docker.io"},
        {"ghcr.io", "https://ghcr.io"},
        {"lan:5000", "https://lan:5000! http://lan:5000!"},
        {"lan:5001", "https://lan:5001"},
        {"10.9.9.9:1", "https://10.9.9.9:1! http://10.9.9.9:1!"},
        {"localhost:5000", "https://localhost:5000! http://localhost:5000!"},
        {"127.1.1.1", "https://127.1.1.1! http://127.1.1.1!"},
        {"localhost.example", "https://localhost.example"},
    };
    struct fetch_settings s;
    assert_int_equal(settings(text, sizeof text - 1, &s, NULL), 0);
    for (size_t i = 0; i < array_len(cases); i++) {
        struct fetch_endpoint e[FETCH_ENDPOINTS_MAX];
        char got[512] = "";
        size_t n = fetch_endpoints(&s, cases[i].registry, e), at = 0;
        for (size_t k = 0; k < n; k++)
            at += (size_t) snprintf(got + at, sizeof got - at, "%s%s%s%s%s%s", k ? " " : "",
                                    e[k].url, e[k].insecure ? "!" : "", e[k].login ? "+" : "",
                                    *e[k].below ? "/" : "", e[k].below);
        assert_string_equal(got, cases[i].urls);
    }
    fetch_settings_fini(&s);
}

static void test_settings_with_a_mistake_name_it(void **) {
    static const struct {
        const char *text, *says;
    } cases[] = {
        {"{\"mirror\":[]}", "file: unknown key \"mirror\""},
        {"{\"registry-mirrors\":[\"m.example\"]}", "file: mirror \"m.example\" does not begin"},
        {"{\"registry-mirrors\":[\"https://me:x@m.example\"]}",
         "file: a mirror URL must have only a host"},
        {"[]", "file: must be an object"},
        {"{\"auths\":{\"a\":{\"password\":SECRET}}}",
         "file is not valid JSON: see line 1, column "},
        {"{\"auths\":{\"a\":{\"auth\":\"YTpi\"}}}", "file: auths: a: \"username\" is missing"},
        {"{\"mirrors\":{\"quay.io/team\":[]}}",
         "file: mirrors: \"quay.io/team\" is not a registry name"},
        {"{\"insecure-registries\":[\"h:*\"]}", "file: insecure-registries: \"h:*\" is invalid"},
        {"{\"insecure-registries\":[\"10.77.*\"]}", "file: insecure-registries: \"10.77.*\""},
        {"{\"insecure-registries\":[\"a,b\"]}", "file: insecure-registries: \"a,b\""},
        {"{\"insecure-registries\":[\"10.0.0.0/33\"]}", "file: insecure-registries: "},
        {"{\"insecure-registries\":[\"h:123456\"]}", "file: insecure-registries: "},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct fetch_settings s = {0};
        struct err err = {0};
        const char *text = cases[i].text;
        assert_int_equal(settings(text, strlen(text), &s, &err), -EINVAL);
        if (!str_starts(err.text, cases[i].says)) fail_msg("%s: %s", text, err.text);
        assert_null(strstr(err.text, "SECRET"));
        assert_int_equal(s.mirrors.n + s.insecure.n, 0);
    }
}

static void test_settings_however_they_were_saved(void **) {
    static const struct {
        const char *text;
        size_t n, insecure;
    } cases[] = {
        {"", 0, 0},
        {"\n", 1, 0},
        {"null", 4, 0},
        {"\xef\xbb\xbf{\"insecure-registries\":[\"a\"]}", 32, 1},
        {"\xff\xfe{\0}\0\n\0", 8, 0},
        {"{\"insecure-registries\":[],\"insecure-registries\":[\"a\"]}", 54, 1},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct fetch_settings s = {0};
        struct err err = {0};
        if (settings(cases[i].text, cases[i].n, &s, &err) < 0) fail_msg("%zu: %s", i, err.text);
        assert_int_equal(s.insecure.n, cases[i].insecure);
        fetch_settings_fini(&s);
    }
}

#define BEGIN "-----BEGIN CERTIFICATE-----"
#define END "-----END CERTIFICATE-----"
static const char body[] = "MIIBbjCCARWgAwIBAgIUaVssZCJQcqPchlI6e9XnOw6ytBEwCgYIKoZIzj0EAwIw\n"
                           "DDEKMAgGA1UEAwwBdDAgFw0yNjEyMjIwMjE1NDdaGA8yMTI2MTEyODAyMTU0N1ow\n"
                           "DDEKMAgGA1UEAwwBdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABH0+hIywelBf\n"
                           "zALErHu7OrRQvznIzy+ora4gWgfgYjmbBYn3Qe2VFJur7SsQfDBnjtoQRglg6c8G\n"
                           "yAWPEwFa0IijUzBRMB0GA1UdDgQWBBTbQVK0WuRgEdO8NNC+HHld/IPRGTAfBgNV\n"
                           "HSMEGDAWgBTbQVK0WuRgEdO8NNC+HHld/IPRGTAPBgNVHRMBAf8EBTADAQH/MAoG\n"
                           "CCqGSM49BAMCA0cAMEQCIB9EY3IejSm9NgjZ4hDx116gUR5uPG56nCXzzA9sbksl\n"
                           "AiAmIulTdBZqgOCKmWolCpbNDOHZApdTer3WhY75AsR1JQ==\n";

/* BODY with BETWEEN instead of each line's end. */
static char *pem(const char *before, const char *between, const char *behind) {
    struct buf b;
    buf_init(&b, 8 << 10);
    (void) buf_printf(&b, "%s" BEGIN "%s", before, between);
    for (const char *c = body; *c; c++) *c == '\n' ? buf_puts(&b, between) : buf_putc(&b, *c);
    (void) buf_printf(&b, END "%s%s", between, behind);
    return buf_take(&b);
}

static char *in_utf16(const char *text, size_t *n) {
    char *wide = mem_zalloc(2 * strlen(text) + 4);
    memcpy(wide, "\xff\xfe", 2);
    for (*n = 2; *text; *n += 2) wide[*n] = *text++;
    return wide;
}

static void test_certificates_in_files_of_all_kinds(void **) {
    static const struct {
        const char *name, *before, *between, *behind;
        int n;
    } cases[] = {
        {"as it should be", "", "\n", "", 1},
        {"of Windows", "\xef\xbb\xbf", "\r\n", "", 1},
        {"with empty lines", "", "\n\n", "", 1},
        {"indented, with a text before", "subject=CN = t\n  ", "\n  ", "", 1},
        {"half of one before", BEGIN "\nMIIB\n", "\n", "", 1},
        {"half of one behind", "", "\n", BEGIN "\nMIIB\n", 1},
        {"a damaged one behind", "", "\n", BEGIN "\nMIIB\n" END "\n", 1},
        {"with other letters in it", "", "*", "", 0},
    };
    auto_free char *good = pem("", "\n", "");
    for (int i = -1; i < (int) array_len(cases); i++) {
        char got[2048] = "";
        auto_fd int fd = memfd_create("ca", MFD_CLOEXEC);
        char *text = i < 0 ? NULL : pem(cases[i].before, cases[i].between, cases[i].behind);
        size_t n = text ? strlen(text) : 0;
        if (i < 0) text = in_utf16(good, &n);
        int found = fetch_write_valid_certs_as_pem(&text, n, fd), want = i < 0 ? 1 : cases[i].n;
        assert_true(pread(fd, got, sizeof got - 1, 0) >= 0);
        if (found != want || !str_eq(got, want ? good : ""))
            fail_msg("%s: %d: %s", i < 0 ? "UTF-16" : cases[i].name, found, got);
        mem_free(text);
    }
}

static void test_whom_no_proxy_names(void **) {
    static const struct {
        const char *list, *host, *port;
        bool direct;
    } cases[] = {
        {NULL, "reg.lan", "443", false},
        {"", "reg.lan", "443", false},
        {"*", "reg.lan", "443", true},
        {"a.lan, REG.lan", "reg.lan", "443", true},
        {"a.lan reg.lan", "reg.lan", "443", true},
        {"reg.lan:5000", "reg.lan", "5000", true},
        {"reg.lan:5000", "reg.lan", "443", false},
        {"lan", "reg.lan", "443", true},
        {"eg.lan", "reg.lan", "443", false},
        {".lan", "reg.lan", "443", true},
        {"*.lan", "reg.lan", "443", true},
        {"*.lan:5000", "reg.lan", "443", false},
        {".reg.lan", "reg.lan", "443", false},
        {"*.reg.lan", "reg.lan", "443", false},
        {"10.77.0.1", "10.77.0.1", "443", true},
        {"10.77.0.1:5443", "10.77.0.1", "5443", true},
        {"10.77.0.1:5443", "10.77.0.1", "443", false},
        {"10.0.0.0/8", "10.77.0.1", "443", true},
        {"10.64.0.0/11", "10.96.0.1", "443", false},
        {"0.0.0.0/0", "10.96.0.1", "443", true},
        {"10.0.0.0/33", "10.0.0.1", "443", false},
        {"2001:db8::/32", "[2001:db8::1]", "443", true},
        {"2001:db8::1", "[2001:db8::1]", "443", true},
        {"[2001:db8::1]:5000", "[2001:db8::1]", "5000", true},
        {"[2001:db8::1]:5000", "[2001:db8::1]", "443", false},
        {"::/0", "10.0.0.1", "443", false},
        {":5000,", "reg.lan", "5000", false},
        {"[", "reg.lan", "5000", false},
    };
    for (size_t i = 0; i < array_len(cases); i++)
        if (fetch_no_proxy_matches(cases[i].list, cases[i].host, cases[i].port) != cases[i].direct)
            fail_msg("\"%s\" for %s:%s", cases[i].list ? cases[i].list : "", cases[i].host,
                     cases[i].port);
}

/* Nothing is connected: these are questions. */
static void test_where_a_registry_may_send_us(void **) {
    static const struct {
        const char *address;
        bool of_tenant, from_afar, from_loopback;
    } cases[] = {
        {"93.184.216.34", true, true, true},
        {"172.32.0.1", true, true, true},
        {"223.255.255.1", true, true, true},
        {"10.0.0.1", false, true, true},
        {"100.100.100.200", false, true, true},
        {"172.31.255.1", false, true, true},
        {"192.168.1.1", false, true, true},
        {"192.0.0.192", false, true, true},
        {"168.63.129.16", false, true, true},
        {"224.0.0.1", false, true, true},
        {"255.255.255.255", false, true, true},
        {"127.0.0.1", false, false, true},
        {"0.0.0.0", false, false, true},
        {"169.254.1.1", false, false, false},
        {"2606:4700::1111", true, true, true},
        {"2001:db8::1", false, true, true},
        {"2001::1", false, true, true},
        {"2002:a00:1::1", false, true, true},
        {"fd00:ec2::254", false, true, true},
        {"fec0::1", false, true, true},
        {"ff02::1", false, true, true},
        {"::1", false, false, true},
        {"fe80::1", false, false, false},
        {"::ffff:93.184.216.34", true, true, true},
        {"::ffff:10.0.0.1", false, true, true},
        {"::ffff:127.0.0.1", false, false, true},
        {"::ffff:169.254.1.1", false, false, false},
        {"64:ff9b::5db8:d822", true, true, true},
        {"64:ff9b::a00:1", false, true, true},
        {"64:ff9b::a9fe:a9fe", false, false, false},
        {"64:ff9b:1::5db8:d822", false, true, true},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct sockaddr_in in = {.sin_family = AF_INET};
        struct sockaddr_in6 in6 = {.sin6_family = AF_INET6};
        const char *a = cases[i].address;
        bool v4 = inet_pton(AF_INET, a, &in.sin_addr) == 1;
        assert_true(v4 || inet_pton(AF_INET6, a, &in6.sin6_addr) == 1);
        const struct sockaddr *p = v4 ? (const void *) &in : (const void *) &in6;
        if (fetch_may_connect(p, FETCH_INTERNET) != cases[i].of_tenant ||
            fetch_may_connect(p, FETCH_NETWORK) != cases[i].from_afar ||
            fetch_may_connect(p, FETCH_MACHINE) != cases[i].from_loopback)
            fail_msg("%s", a);
    }
}

static void test_pauses(void **) {
    const struct fetch_retry p = {.pause_ms = 2000, .wait_ms = 300000, .tries = 5};
    assert_int_equal(fetch_retry_delay_ms(&p, 1, 0, 503, 0), 2000);
    assert_int_equal(fetch_retry_delay_ms(&p, 3, -ECONNRESET, 200, 0), 8000);
    assert_int_equal(fetch_retry_delay_ms(&p, 5, 0, 503, 0), -1);
    assert_int_equal(fetch_retry_delay_ms(&p, 1, 0, 429, 40), 40000);
    assert_int_equal(fetch_retry_delay_ms(&p, 1, 0, 429, 301), -1);
    assert_int_equal(fetch_retry_delay_ms(&p, 1, 0, 404, 0), -1);
    assert_int_equal(fetch_retry_delay_ms(&p, 1, -EKEYREJECTED, 0, 0), -1);
}

static void test_platform_of_an_index(void **) {
    static const struct {
        const char *want, *entries[4]; /* "os/arch/variant" */
        int best;
    } cases[] = {
        {"linux/amd64/v3",
         {"unknown/unknown", "linux/amd64", "linux/amd64/v3", "linux/amd64/v4"},
         2},
        {"linux/amd64/v1", {"linux/amd64/v3", "linux/amd64/v2", NULL}, -1},
        {"linux/arm64", {"windows/arm64", "linux/arm", "linux/arm64/v8"}, 2},
        {"linux/arm/v6", {"linux/arm", "linux/arm/v5", "linux/arm/v6", "linux/arm/v7"}, 2},
        {"linux/s390x", {"linux/amd64", "linux/arm64"}, -1},
        {"linux/s390x", {"", "linux/arm64"}, 0}, /* it names none */
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct image_descriptor d[4] = {0};
        struct image_index_doc doc = {.entries = d};
        struct image_platform p;
        for (; doc.n < 4 && cases[i].entries[doc.n]; doc.n++) {
            struct image_descriptor *e = &d[doc.n];
            e->has_platform = sscanf(cases[i].entries[doc.n], "%15[^/]/%15[^/]/%15s", e->os,
                                     e->arch, e->variant) > 1;
        }
        assert_int_equal(image__platform_parse(cases[i].want, &p, NULL), 0);
        const struct image_descriptor *best = image__platform_choose(&doc, &p);
        assert_int_equal(best ? best - d : -1, cases[i].best);
    }
}

static void test_a_32_bit_image_is_refused_with_the_reason(void **) {
    static const struct {
        const char *want, *there;
        bool sibling;
    } cases[] = {
        {"linux/amd64", "linux/386", true},
        {"linux/amd64", "linux/s390x, linux/386, linux/arm64", true},
        {"linux/amd64", "linux/arm/v7", false},
        {"linux/arm64", "linux/amd64, linux/arm/v7", true},
        {"linux/arm64", "linux/arm", true},
        {"linux/arm64/v9", "linux/arm64/v8.2, linux/386", false},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct image_platform p;
        struct err err = {0};
        assert_int_equal(image__platform_parse(cases[i].want, &p, NULL), 0);
        assert_int_equal(image__platform_mismatch_error(&p, cases[i].there, -ENOEXEC, &err),
                         -ENOEXEC);
        if (!strstr(err.text, cases[i].there) ||
            str_ends(err.text, "does not allow 32-bit programs") != cases[i].sibling)
            fail_msg("%s", err.text);
    }
}

static void test_a_tenant_gets_only_shared_credentials(void **) {
    static const struct fetch_login login;
    char host[] = "Shared.lan:5000";
    const char *hosts[] = {host};
    const struct fetch_settings s = {.shared = {.v = hosts, .n = 1}};
    struct fetch_endpoint e[] = {{.host = "shared.lan:5000", .login = &login},
                                 {.host = "shared.lan", .login = &login}};
    fetch_withhold_credentials(&s, e, 2);
    assert_true(e[0].login && !e[0].withheld);
    assert_true(!e[1].login && e[1].withheld);
}

static bool watching_frees, freed_credentials;

typeof(mem_free) __real_mem_free, __wrap_mem_free;
void __wrap_mem_free(void *p) {
    size_t n = watching_frees && p ? malloc_usable_size(p) : 0;
    if (n && (memmem(p, n, "me:secret", 9) || memmem(p, n, "bWU6c2VjcmV0", 12)))
        freed_credentials = true;
    __real_mem_free(p);
}

static void test_credentials_are_wiped(void **) {
    static const struct fetch_login login = {.user = "me", .password = "secret"};
    static struct fetch_response refused = {.challenge = "Basic realm=x"}, response;
    watching_frees = true;
    for (unsigned failing = 0; failing <= 2; failing++) {
        struct auth a;
        auth_init(&a, &login, "app", false);
        mem_fail_after(failing);
        int r = auth_renew(&a, NULL, &refused, 0, &response, NULL);
        mem_fail_after(0);
        auth_fini(&a);
        assert_int_equal(r, failing ? -ENOMEM : 0);
    }
    watching_frees = false;
    assert_false(freed_credentials);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_credentials_are_wiped),
        cmocka_unit_test(test_a_tenant_gets_only_shared_credentials),
        cmocka_unit_test(test_challenges),
        cmocka_unit_test(test_realm_that_is_too_long_is_none),
        cmocka_unit_test(test_endpoints),
        cmocka_unit_test(test_settings_with_a_mistake_name_it),
        cmocka_unit_test(test_settings_however_they_were_saved),
        cmocka_unit_test(test_certificates_in_files_of_all_kinds),
        cmocka_unit_test(test_whom_no_proxy_names),
        cmocka_unit_test(test_where_a_registry_may_send_us),
        cmocka_unit_test(test_pauses),
        cmocka_unit_test(test_platform_of_an_index),
        cmocka_unit_test(test_a_32_bit_image_is_refused_with_the_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
