// SPDX-License-Identifier: Apache-2.0
/* Which keys a route may have: none that costs the scheduler or the proxy what its owner likes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <openssl/core_names.h>
#include <openssl/param_build.h>

#include "proto/base/mem.h"
#include "proto/identity/openssl.h"
#include "proto/identity/route_cert.h"

enum key_form { FORM_PKCS8, FORM_OLD, FORM_LOCKED };

/* Numbers of the right length are enough: nothing is signed. The one that is called LARGE has 4104 bits.
 * NULL: OpenSSL makes no such key. */
static EVP_PKEY *made_up_rsa(int bits, const char *large) {
    static const char *const names[] = {
        OSSL_PKEY_PARAM_RSA_N,         OSSL_PKEY_PARAM_RSA_E,
        OSSL_PKEY_PARAM_RSA_D,         OSSL_PKEY_PARAM_RSA_FACTOR1,
        OSSL_PKEY_PARAM_RSA_FACTOR2,   OSSL_PKEY_PARAM_RSA_EXPONENT1,
        OSSL_PKEY_PARAM_RSA_EXPONENT2, OSSL_PKEY_PARAM_RSA_COEFFICIENT1};
    BIGNUM *numbers[array_len(names)];
    OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    EVP_PKEY *key = NULL;
    for (size_t i = 0; i < array_len(names); i++) {
        int length = strcmp(names[i], large) == 0 ? 4104 : i ? bits / 2 : bits;
        numbers[i] = BN_new();
        assert_true(BN_set_bit(numbers[i], length - 1) && BN_set_bit(numbers[i], 0));
        assert_true(OSSL_PARAM_BLD_push_BN(b, names[i], numbers[i]));
    }
    OSSL_PARAM *all = OSSL_PARAM_BLD_to_param(b);
    assert_int_equal(EVP_PKEY_fromdata_init(ctx), 1);
    /* Later ones than 3.0 refuse a number that is longer than N. */
    if (EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_KEYPAIR, all) != 1)
        assert_true(OPENSSL_VERSION_PREREQ(3, 1) && *large && strcmp(large, names[0]) != 0);
    for (size_t i = 0; i < array_len(names); i++) BN_free(numbers[i]);
    OSSL_PARAM_free(all);
    OSSL_PARAM_BLD_free(b);
    EVP_PKEY_CTX_free(ctx);
    return key;
}

static void write_certificate(BIO *out, EVP_PKEY *key) {
    auto_key EVP_PKEY *issuer = EVP_EC_gen("P-256");
    auto_x509 X509 *x = X509_new();
    assert_true(X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
                                           (const uint8_t *) "shop.test", -1, -1, 0));
    assert_true(X509_gmtime_adj(X509_getm_notBefore(x), 0) &&
                X509_gmtime_adj(X509_getm_notAfter(x), 60));
    assert_true(X509_set_pubkey(x, key) && X509_sign(x, issuer, EVP_sha256()));
    assert_true(PEM_write_bio_X509(out, x));
}

/* Frees KEY. */
static void expect_key(EVP_PKEY *key, enum key_form form, const char *refusal) {
    BIO *out = BIO_new(BIO_s_mem());
    struct site_times times;
    struct err why = {0};
    char *pem = NULL;
    write_certificate(out, key);
    if (form == FORM_OLD)
        assert_true(PEM_write_bio_PrivateKey_traditional(out, key, NULL, NULL, 0, NULL, NULL));
    else
        assert_true(PEM_write_bio_PrivateKey(out, key,
                                             form == FORM_LOCKED ? EVP_aes_128_cbc() : NULL,
                                             (const uint8_t *) "word", 4, NULL, NULL));
    long len = BIO_get_mem_data(out, &pem);
    int r = route_cert_validate_and_normalize(pem, (size_t) len, "shop.test", &times, NULL, &why);
    assert_string_equal(why.text, refusal);
    assert_int_equal(r < 0, *refusal != 0);
    BIO_free(out);
    EVP_PKEY_free(key);
}

static void test_usual_keys_are_read_in_both_forms(void **) {
    for (enum key_form form = FORM_PKCS8; form <= FORM_OLD; form++) {
        expect_key(EVP_EC_gen("P-256"), form, "");
        expect_key(made_up_rsa(2048, ""), form, "");
        expect_key(made_up_rsa(4096, ""), form, "");
    }
    expect_key(EVP_EC_gen("P-256"), FORM_LOCKED, "no PEM key found, or it has a passphrase");
    expect_key(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"), FORM_PKCS8,
               "the key is neither RSA nor ECDSA");
}

static void test_no_number_of_a_key_is_large(void **) {
    static const char *const names[] = {OSSL_PKEY_PARAM_RSA_N, OSSL_PKEY_PARAM_RSA_E,
                                        OSSL_PKEY_PARAM_RSA_D, OSSL_PKEY_PARAM_RSA_FACTOR1,
                                        OSSL_PKEY_PARAM_RSA_EXPONENT2};
    for (size_t i = 0; i < array_len(names); i++) {
        EVP_PKEY *key = made_up_rsa(2048, names[i]);
        if (key)
            expect_key(key, FORM_PKCS8, "an RSA key must have two primes, and at most 4096 bits");
    }
}

static void test_only_the_curves_of_the_web_are_taken(void **) {
    static const char *const others[] = {"secp256k1", "brainpoolP256r1"};
    expect_key(EVP_EC_gen("P-384"), FORM_PKCS8, "");
    expect_key(EVP_EC_gen("P-521"), FORM_PKCS8, "");
    for (size_t i = 0; i < array_len(others); i++) {
        EVP_PKEY *key = EVP_EC_gen(others[i]); /* not every OpenSSL has them */
        if (key) expect_key(key, FORM_PKCS8, "an ECDSA key must use P-256, P-384 or P-521");
    }
}

static void spell_out_curve(EVP_PKEY *key) {
    assert_true(EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING, "explicit"));
}

/* Frees IN. */
static void expect_refusal(BIO *in, const char *refusal) {
    struct site_times times;
    struct err why = {0};
    char *pem = NULL;
    long len = BIO_get_mem_data(in, &pem);
    assert_int_equal(
        route_cert_validate_and_normalize(pem, (size_t) len, "shop.test", &times, NULL, &why),
        -EINVAL);
    assert_string_equal(why.text, refusal);
    BIO_free(in);
}

/* This one is P-256 and harmless, but to find that out is what may take long. */
static void test_a_curve_that_is_spelled_out_is_not_read(void **) {
    auto_key EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *out = BIO_new(BIO_s_mem());
    write_certificate(out, key);
    spell_out_curve(key);
    assert_true(PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL));
    expect_refusal(out, "an ECDSA key must use a named curve: P-256, P-384 or P-521");
    expect_key(steal_ptr(&key), FORM_PKCS8, "no PEM certificate found");
}

static void test_a_chain_is_short(void **) {
    auto_key EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *out = BIO_new(BIO_s_mem());
    for (int i = 0; i < 11; i++) write_certificate(out, key);
    assert_true(PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL));
    expect_refusal(out, "a chain has at most 10 certificates");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_usual_keys_are_read_in_both_forms),
        cmocka_unit_test(test_no_number_of_a_key_is_large),
        cmocka_unit_test(test_only_the_curves_of_the_web_are_taken),
        cmocka_unit_test(test_a_curve_that_is_spelled_out_is_not_read),
        cmocka_unit_test(test_a_chain_is_short),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
