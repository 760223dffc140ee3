// SPDX-License-Identifier: Apache-2.0
/* Which certificates may replace a route's current one, the ACME settings, and renewal times. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "proto/identity/openssl.h"
#include "scheduler/features/ingress/renewal_info.h"
#include "scheduler/features/ingress/state/acme_settings.h"
#include "tenancy.h"

enum { PEM_MAX = 1024, DAY_S = 86400 };
#define BOM "\xef\xbb\xbf"

struct pem {
    char text[PEM_MAX];
};

static char *key; /* of all certificates: only names link them here */

/* EXTENSION is that of NID, or NULL. */
static struct pem issue(const char *name, const char *issuer, long from_day, long until_day,
                        int nid, const char *extension) {
    struct pem ret = {0};
    auto_key EVP_PKEY *k = cert__parse_key(key);
    auto_x509 X509 *x = X509_new();
    BIO *out = BIO_new(BIO_s_mem());
    X509_EXTENSION *e = extension ? X509V3_EXT_conf_nid(NULL, NULL, nid, extension) : NULL;
    assert_true(X509_set_version(x, X509_VERSION_3) && (!extension || X509_add_ext(x, e, -1)));
    assert_true(ASN1_INTEGER_set_uint64(X509_get_serialNumber(x), 0x87654321));
    assert_true(X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
                                           (const uint8_t *) name, -1, -1, 0));
    assert_true(X509_NAME_add_entry_by_txt(X509_get_issuer_name(x), "CN", MBSTRING_ASC,
                                           (const uint8_t *) issuer, -1, -1, 0));
    assert_true(X509_gmtime_adj(X509_getm_notBefore(x), from_day * DAY_S) &&
                X509_gmtime_adj(X509_getm_notAfter(x), until_day * DAY_S));
    assert_true(X509_set_pubkey(x, k) && X509_sign(x, k, EVP_sha256()));
    assert_true(PEM_write_bio_X509(out, x) && BIO_read(out, ret.text, PEM_MAX - 1) > 0);
    X509_EXTENSION_free(e);
    BIO_free(out);
    return ret;
}

static struct pem leaf(long from_day, long until_day) {
    return issue("a.test", "ca", from_day, until_day, 0, NULL);
}

static ProtobufCBinaryData bytes_of(const char *text) {
    return (ProtobufCBinaryData){strlen(text), (uint8_t *) (uintptr_t) text};
}

/* ERROR is part of the expected message; NULL: the deployment succeeds. */
static void deploy(struct fixture *f, const char *first, const char *second, const char *key_pem,
                   const char *error) {
    auto_free char *joined = mem_printf("%s%s", first, second);
    Orlop__Route r = ORLOP__ROUTE__INIT, *routes[] = {&r};
    Orlop__Content c = ORLOP__CONTENT__INIT, k = ORLOP__CONTENT__INIT, *secrets[] = {&c, &k};
    struct shop s;
    tenancy_shop_init(&s, "");
    c.name = r.certificate = "chain";
    k.name = r.key = "key";
    c.data = bytes_of(joined);
    k.data = bytes_of(key_pem);
    s.app.secrets = secrets;
    s.app.n_secrets = 2;
    r.host = "a.test";
    r.port = 80;
    s.web.routes = routes;
    s.web.n_routes = 1;
    struct err result = tenancy_up(f, &s);
    if (!error || !strstr(result.text, error)) assert_string_equal(result.text, error ? error : "");
}

static void test_a_working_certificate_is_not_replaced_by_a_broken_one(void **state) {
    struct fixture *f = *state;
    struct pem ca = issue("ca", "root", -9, 99, 0, NULL), good = leaf(-1, 90),
               expired = leaf(-9, -1);
    struct pem early = leaf(1, 90), old_ca = issue("ca", "root", -9, -1, 0, NULL);
    struct pem old_root = issue("root", "older", -9, -1, 0, NULL);
    deploy(f, expired.text, ca.text, key, NULL); /* it replaces nothing */
    deploy(f, good.text, ca.text, key, NULL);
    deploy(f, expired.text, ca.text, key, "secret chain: the certificate expired on 2");
    deploy(f, early.text, ca.text, key, "the certificate is not valid before 2");
    deploy(f, good.text, old_ca.text, key, "the issuer's certificate expired");
    deploy(f, good.text, "", key, "the chain is incomplete");
    deploy(f, good.text, old_root.text, key, "the chain is incomplete");
    deploy(f, ca.text, good.text, key, "must be the first in the chain");
    deploy(f, good.text, ca.text, "junk", "secret key: no PEM key");
    auto_free char *cross_signed = mem_printf("%s%s", ca.text, old_root.text);
    deploy(f, good.text, cross_signed, key, NULL);
    ca.text[200] = 0;
    deploy(f, good.text, ca.text, key, "secret chain: certificate 2 of the chain is truncated");
}

static void test_only_a_private_root_signs_directly(void **state) {
    struct pem first = leaf(-1, 9), second = leaf(-1, 90);
    struct pem public =
        issue("a.test", "ca", -1, 9, NID_info_access, "caIssuers;URI:http://ca.test");
    deploy(*state, first.text, "", key, NULL);
    deploy(*state, second.text, "", key, NULL);
    deploy(*state, public.text, "", key, "the chain is incomplete");
}

static void test_pasted_pem_reads_like_the_original(void **) {
    static const char *const line_ends[] = {"\n",    "\r\n", "\r",      "\n    ",
                                            " \n\t", "\n\n", ("\n" BOM)};
    struct pem ca = issue("ca", "root", -9, 99, 0, NULL), good = leaf(-1, 90);
    auto_free char *original = mem_printf("%s%s%s", good.text, ca.text, key);
    unsigned seed = 1;
    struct site_times times;
    struct buf in, out;
    buf_init(&in, ROUTE_PEM_MAX);
    buf_init(&out, ROUTE_PEM_MAX);
    for (int round = 0; round < 50; round++, buf_reset(&in), buf_reset(&out)) {
        if (round % 2) buf_puts(&in, BOM);
        for (const char *at = original; *at; at++) {
            if (*at != '\n')
                buf_putc(&in, *at);
            else if (round % 3 || !str_starts(at, "\n-----BEGIN"))
                buf_puts(&in, line_ends[(size_t) rand_r(&seed) % array_len(line_ends)]);
        }
        assert_int_equal(
            route_cert_validate_and_normalize(in.data, in.len, "a.test", &times, &out, NULL), 0);
        assert_string_equal(out.data, original);
        assert_int_equal(route_cert_check_chain(in.data, in.len, times.from_s, true, NULL), 1);
    }
    buf_fini(&in);
    buf_fini(&out);
}

/* The values of RFC 9773, 4.1. */
static void test_the_identifier_keeps_the_serial_numbers_leading_zero(void **) {
    char id[ROUTE_CERT_ID_MAX];
    struct pem pem = issue("a.test", "ca", -1, 9, NID_authority_key_identifier,
                           "DER:3016801469885B6B87464041E1B37B847BA0AE2CDE01C8D4");
    route_cert_acme_renewal_id(pem.text, strlen(pem.text), id);
    assert_string_equal(id, "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE");
}

static int64_t pick(const Orlop__EntryCertificate *c, int64_t start_s, int64_t end_s) {
    static struct acme_result result;
    result.window_start_s = start_s;
    result.window_end_s = end_s;
    return renewal_info_pick_renewal_time(c, &result);
}

static void test_the_renewal_time_is_in_the_window_and_before_expiry(void **) {
    Orlop__EntryCertificate c = ORLOP__ENTRY_CERTIFICATE__INIT;
    c.pem = bytes_of("pem");
    c.from_unix_s = 1000;
    c.until_unix_s = 2000;
    c.renew_unix_s = pick(&c, 1600, 1700);
    assert_in_range(c.renew_unix_s, 1600, 1699);
    assert_int_equal(pick(&c, 1600, 1700), 0);
    assert_in_range(pick(&c, 1, 10), 1, 9);
    assert_in_range(pick(&c, 1800, INT64_MAX), 1800, 1899);
    assert_int_equal(pick(&c, 3000, 4000), 0);
    assert_int_equal(pick(&c, 1500, 1500), 0);
    assert_int_equal(pick(&c, INT64_MIN, 1500), 0);
}

static void test_dns_credentials_belong_to_their_provider(void **) {
    static const char *const invalid[] = {"../A=b\n", "=b\n", "A\n", "A=b\nC", "a=b\n"};
    Orlop__AcmeDns one = ORLOP__ACME_DNS__INIT, two = ORLOP__ACME_DNS__INIT;
    Orlop__Routing stored = ORLOP__ROUTING__INIT, wanted = ORLOP__ROUTING__INIT;
    Orlop__StoredRouting m = ORLOP__STORED_ROUTING__INIT;
    Orlop__RouteSetRequest r = ORLOP__ROUTE_SET_REQUEST__INIT;
    one.provider = "one";
    one.domains = (const char *[]){"lan.test"};
    one.n_domains = 1;
    two.provider = "two";
    stored.acme_dns = wanted.acme_dns = &one;
    m.routing = &stored;
    m.dns_credentials = bytes_of("A=b=c\n");
    r.wanted = &wanted;
    assert_int_equal(acme_settings_check(&m, NULL), 0);
    assert_int_equal(acme_settings_merge(&m, &r).dns_credentials.len, 6);
    wanted.acme_dns = &two;
    assert_int_equal(acme_settings_merge(&m, &r).dns_credentials.len, 0);
    for (size_t i = 0; i < array_len(invalid); i++) {
        m.dns_credentials = bytes_of(invalid[i]);
        assert_int_equal(acme_settings_check(&m, NULL), -EINVAL);
    }
    assert_true(acme_settings_use_dns(&stored, "lan.test"));
    assert_true(acme_settings_use_dns(&stored, "a.b.lan.test"));
    assert_true(acme_settings_use_dns(&stored, "*.other.test"));
    assert_false(acme_settings_use_dns(&stored, "wlan.test"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, tenancy_setup, tenancy_teardown)
int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_working_certificate_is_not_replaced_by_a_broken_one),
        TEST(test_only_a_private_root_signs_directly),
        cmocka_unit_test(test_pasted_pem_reads_like_the_original),
        cmocka_unit_test(test_the_identifier_keeps_the_serial_numbers_leading_zero),
        cmocka_unit_test(test_the_renewal_time_is_in_the_window_and_before_expiry),
        cmocka_unit_test(test_dns_credentials_belong_to_their_provider),
    };
    if (cert_new_key(&key, NULL) < 0) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    cert_wipe_and_free_key(key);
    return failed;
}
