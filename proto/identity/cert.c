// SPDX-License-Identifier: Apache-2.0
#include "cert.h"

#include <errno.h>
#include <openssl/bn.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "openssl.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* Maps OpenSSL's error to -ENOMEM or -EBADMSG. Clears the thread's error queue, so that a later
 * caller does not see a stale error. */
static int openssl_error(struct err *err, const char *what) {
    unsigned long code = ERR_peek_last_error();
    bool memory = ERR_GET_REASON(code) == ERR_R_MALLOC_FAILURE;
    char text[160];
    ERR_error_string_n(code, text, sizeof text);
    ERR_clear_error();
    return memory ? err_set(err, -ENOMEM, "cannot %s", what)
                  : err_say(err, -EBADMSG, "cannot %s: %s", what, text);
}

/* --- PEM ------------------------------------------------------------------------------------- */

/* Prevents a password prompt. Orlop's keys are not encrypted. */
static int no_password(char *, int, int, void *) {
    return -1;
}

static BIO *pem_reader(const char *pem) {
    size_t n = strnlen(pem, CERT_PEM_MAX * 8);
    return BIO_new_mem_buf(pem, (int) n);
}

/* Explicit curve parameters contain a field type OID under 1.2.840.10045.1. An OID has only one
 * encoding, even in BER, so a byte search finds it. */
bool cert__has_explicit_curve_params(const uint8_t *der, size_t len) {
    static const uint8_t field_type[] = {0x2a, 0x86, 0x48, 0xce, 0x3d, 0x01};
    return memmem(der, len, field_type, sizeof field_type) != NULL;
}

void *cert__read_untrusted_pem(BIO *in, const char *kind, const ASN1_ITEM *item) {
    uint8_t *der = NULL;
    long len = 0;
    bool good = in && PEM_bytes_read_bio(&der, &len, NULL, kind, in, no_password, NULL) == 1 &&
                !cert__has_explicit_curve_params(der, (size_t) len);
    const uint8_t *at = der;
    void *value = good ? ASN1_item_d2i(NULL, &at, len, item) : NULL;
    OPENSSL_free(der);
    ERR_clear_error();
    return value;
}

X509 *cert__parse(const char *pem) {
    BIO *in = pem_reader(pem);
    X509 *x = in ? PEM_read_bio_X509(in, NULL, no_password, NULL) : NULL;
    BIO_free(in);
    ERR_clear_error();
    return x;
}

EVP_PKEY *cert__parse_key(const char *pem) {
    BIO *in = pem_reader(pem);
    EVP_PKEY *k = in ? PEM_read_bio_PrivateKey(in, NULL, no_password, NULL) : NULL;
    BIO_free(in);
    ERR_clear_error();
    return k;
}

STACK_OF(X509) * cert__parse_all(const char *pem) {
    STACK_OF(X509) *all = sk_X509_new_null();
    BIO *in = pem_reader(pem);
    for (X509 *x; all && in && (x = PEM_read_bio_X509(in, NULL, no_password, NULL));)
        if (!sk_X509_push(all, x)) X509_free(x);
    BIO_free(in);
    ERR_clear_error();
    return all;
}

/* Frees OUT. */
static int bio_to_string(BIO *out, bool written, char **ret, struct err *err) {
    char *data;
    long n = BIO_get_mem_data(out, &data);
    char *text = written ? mem_strndup(data, (size_t) n) : NULL;
    BIO_free(out);
    if (!written) return openssl_error(err, "write PEM");
    if (!text) return err_set(err, -ENOMEM, "cannot write PEM");
    *ret = text;
    return 0;
}

static int write_cert(const X509 *x, char **ret, struct err *err) {
    BIO *out = BIO_new(BIO_s_mem());
    return bio_to_string(out, out && PEM_write_bio_X509(out, x) == 1, ret, err);
}

/* --- keys ------------------------------------------------------------------------------------ */

int cert__write_key(const EVP_PKEY *k, char **ret_key, struct err *err) {
    BIO *out = BIO_new(BIO_s_secmem());
    bool written = out && PEM_write_bio_PKCS8PrivateKey(out, k, NULL, NULL, 0, NULL, NULL) == 1;
    return bio_to_string(out, written, ret_key, err);
}

int cert_new_key(char **ret_key, struct err *err) {
    auto_key EVP_PKEY *k = EVP_EC_gen("P-256");
    return k ? cert__write_key(k, ret_key, err) : openssl_error(err, "generate a key");
}

void cert_wipe_and_free_key(char *key) {
    if (key) OPENSSL_cleanse(key, strlen(key));
    mem_free(key);
}

/* --- issuing --------------------------------------------------------------------------------- */

static bool add_name(X509_NAME *n, const char *field, const char *value) {
    return X509_NAME_add_entry_by_txt(n, field, MBSTRING_UTF8, (const unsigned char *) value, -1,
                                      -1, 0) == 1;
}

static bool add_extension(X509 *x, X509 *issuer, int nid, const char *value) {
    X509V3_CTX ctx;
    X509V3_set_ctx_nodb(&ctx);
    X509V3_set_ctx(&ctx, issuer, x, NULL, NULL, 0);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    bool added = e && X509_add_ext(x, e, -1) == 1;
    X509_EXTENSION_free(e);
    return added;
}

static bool set_serial(X509 *x) {
    uint64_t serial;
    return RAND_bytes((unsigned char *) &serial, sizeof serial) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(x), serial >> 1 | 1) == 1;
}

static X509 *new_cert_between(EVP_PKEY *subject_key, int64_t from_s, int64_t until_s) {
    X509 *x = X509_new();
    if (x && X509_set_version(x, X509_VERSION_3) == 1 && set_serial(x) &&
        ASN1_TIME_set(X509_getm_notBefore(x), from_s) &&
        ASN1_TIME_set(X509_getm_notAfter(x), until_s) && X509_set_pubkey(x, subject_key) == 1)
        return x;
    X509_free(x);
    return NULL;
}

static X509 *new_leaf_cert(EVP_PKEY *subject_key, int64_t now_s, unsigned days) {
    return new_cert_between(subject_key, now_s - CERT_EARLY_S, now_s + (int64_t) days * 86400);
}

/* A CA certificate is never renewed, so its validity must not depend on the clock at its creation. */
static X509 *new_ca_cert(EVP_PKEY *subject_key) {
    static const int64_t no_expiry_s = INT64_C(253402300799); /* RFC 5280, 4.1.2.5 */
    return new_cert_between(subject_key, 0, no_expiry_s);
}

/* Adds the CA extensions and signs. There is no path length limit, because a CA cross-signs its
 * successor. */
static bool sign_ca(X509 *x, X509 *issuer, EVP_PKEY *issuer_key) {
    return X509_set_issuer_name(x, X509_get_subject_name(issuer)) == 1 &&
           add_extension(x, issuer, NID_basic_constraints, "critical,CA:TRUE") &&
           add_extension(x, issuer, NID_key_usage, "critical,keyCertSign") &&
           add_extension(x, issuer, NID_subject_key_identifier, "hash") &&
           X509_sign(x, issuer_key, EVP_sha256()) > 0;
}

int cert_new_ca(const char *key, char **ret_cert, struct err *err) {
    auto_key EVP_PKEY *k = cert__parse_key(key);
    if (!k)
        return err_say(err, -EBADMSG,
                       "cannot create a CA: the private key supplied for it is damaged");
    auto_x509 X509 *x = new_ca_cert(k);
    char name[CERT_NAME_MAX + 1];
    uint32_t id;
    if (!x || RAND_bytes((unsigned char *) &id, sizeof id) != 1)
        return openssl_error(err, "create a CA");
    snprintf(name, sizeof name, "Orlop CA %08x", id);
    if (!add_name(X509_get_subject_name(x), "CN", name) || !sign_ca(x, x, k))
        return openssl_error(err, "create a CA");
    return write_cert(x, ret_cert, err);
}

int cert_cross_sign(const char *cert, const char *by_cert, const char *by_key, char **ret_cert,
                    struct err *err) {
    auto_x509 X509 *of = cert__parse(cert), *by = cert__parse(by_cert);
    auto_key EVP_PKEY *by_k = cert__parse_key(by_key);
    if (!of || !by || !by_k)
        return err_say(err, -EBADMSG, "cannot cross-sign a CA: a certificate or key is damaged");
    auto_x509 X509 *x = new_ca_cert(X509_get0_pubkey(of));
    if (!x || X509_set_subject_name(x, X509_get_subject_name(of)) != 1 || !sign_ca(x, by, by_k))
        return openssl_error(err, "sign a CA");
    return write_cert(x, ret_cert, err);
}

int cert_create_csr(const char *key, char **ret_request, struct err *err) {
    auto_key EVP_PKEY *k = cert__parse_key(key);
    if (!k)
        return err_say(err, -EBADMSG, "cannot create a certificate request: the key is damaged");
    auto_req X509_REQ *r = X509_REQ_new();
    if (!r || X509_REQ_set_pubkey(r, k) != 1 || X509_REQ_sign(r, k, EVP_sha256()) <= 0)
        return openssl_error(err, "create a certificate request");
    BIO *out = BIO_new(BIO_s_mem());
    return bio_to_string(out, out && PEM_write_bio_X509_REQ(out, r) == 1, ret_request, err);
}

/* Returns REQUEST's public key, or NULL unless it is P-256 and the signature proves possession. */
static EVP_PKEY *verified_csr_public_key(const char *request) {
    BIO *in = pem_reader(request);
    auto_req X509_REQ *r =
        cert__read_untrusted_pem(in, PEM_STRING_X509_REQ, ASN1_ITEM_rptr(X509_REQ));
    BIO_free(in);
    EVP_PKEY *k = r ? X509_REQ_get_pubkey(r) : NULL;
    char group[32] = "";
    if (k && EVP_PKEY_get_id(k) == EVP_PKEY_EC)
        (void) EVP_PKEY_get_group_name(k, group, sizeof group, NULL); /* "" on failure */
    bool good = str_eq(group, "prime256v1") && X509_REQ_verify(r, k) == 1;
    ERR_clear_error();
    if (good) return k;
    EVP_PKEY_free(k);
    return NULL;
}

static const char *ext_key_usage_of(enum role role) {
    return role == ROLE_SCHEDULER ? "serverAuth,clientAuth" : "clientAuth";
}

int cert_issue(const char *ca_cert, const char *ca_key, const char *request,
               const struct cert_grant *grant, char **ret_cert, struct err *err) {
    auto_x509 X509 *ca = cert__parse(ca_cert);
    auto_key EVP_PKEY *ca_k = cert__parse_key(ca_key), *k = verified_csr_public_key(request);
    if (!ca || !ca_k) return err_say(err, -EIO, "cannot sign a certificate: the CA is damaged");
    if (!k) return err_say(err, -EBADMSG, "the request for a certificate is malformed");
    auto_x509 X509 *x = new_leaf_cert(k, grant->now_s, grant->days);
    X509_NAME *name = x ? X509_get_subject_name(x) : NULL;
    char id[17];
    snprintf(id, sizeof id, "%016lx", (unsigned long) grant->id);
    if (!name || !add_name(name, "OU", role_name(grant->role)) ||
        !add_name(name, "CN", grant->name) || !add_name(name, "serialNumber", id) ||
        X509_set_issuer_name(x, X509_get_subject_name(ca)) != 1 ||
        !add_extension(x, ca, NID_basic_constraints, "critical,CA:FALSE") ||
        !add_extension(x, ca, NID_key_usage, "critical,digitalSignature") ||
        !add_extension(x, ca, NID_ext_key_usage, ext_key_usage_of(grant->role)) ||
        X509_sign(x, ca_k, EVP_sha256()) <= 0)
        return openssl_error(err, "sign a certificate");
    return write_cert(x, ret_cert, err);
}

int cert_issue_server(const char *ca_cert, const char *ca_key, const char *key, const char *names,
                      int64_t now_s, char **ret_cert, struct err *err) {
    auto_x509 X509 *ca = cert__parse(ca_cert);
    auto_key EVP_PKEY *ca_k = cert__parse_key(ca_key), *k = cert__parse_key(key);
    if (!ca || !ca_k || !k)
        return err_say(err, -EIO, "cannot sign a certificate: a key is damaged");
    auto_x509 X509 *x = new_leaf_cert(k, now_s, CERT_DAYS);
    if (!x || !add_name(X509_get_subject_name(x), "CN", "Docker's API") ||
        X509_set_issuer_name(x, X509_get_subject_name(ca)) != 1 ||
        !add_extension(x, ca, NID_basic_constraints, "critical,CA:FALSE") ||
        !add_extension(x, ca, NID_key_usage, "critical,digitalSignature") ||
        !add_extension(x, ca, NID_ext_key_usage, "serverAuth") ||
        !add_extension(x, ca, NID_subject_alt_name, names) || X509_sign(x, ca_k, EVP_sha256()) <= 0)
        return openssl_error(err, "sign a certificate");
    return write_cert(x, ret_cert, err);
}

/* --- inspection ------------------------------------------------------------------------------ */

static bool hash_key(const EVP_PKEY *k, uint8_t ret[static CERT_KEY_LEN]) {
    unsigned char *der = NULL;
    int n = k ? i2d_PUBKEY(k, &der) : 0;
    bool known = n > 0 && EVP_Digest(der, (size_t) n, ret, NULL, EVP_sha256(), NULL) == 1;
    OPENSSL_free(der);
    return known;
}

/* Returns "" if the field is missing or contains a NUL byte. */
static void get_name(const X509_NAME *n, int nid, char ret[static CERT_NAME_MAX + 1]) {
    int len = X509_NAME_get_text_by_NID(n, nid, ret, CERT_NAME_MAX + 1);
    if (len < 0 || strnlen(ret, CERT_NAME_MAX + 1) != (size_t) len) *ret = 0;
}

static int64_t seconds_of(const ASN1_TIME *t) {
    int days = 0, seconds = 0;
    ASN1_TIME *zero = ASN1_TIME_set(NULL, 0);
    bool known = zero && ASN1_TIME_diff(&days, &seconds, zero, t) == 1;
    ASN1_TIME_free(zero);
    return known ? (int64_t) days * 86400 + seconds : 0;
}

void cert__inspect(const X509 *x, struct cert_info *ret) {
    char role[CERT_NAME_MAX + 1], id[CERT_NAME_MAX + 1];
    *ret = (struct cert_info){0};
    const X509_NAME *subject = X509_get_subject_name(x);
    get_name(subject, NID_commonName, ret->name);
    get_name(subject, NID_organizationalUnitName, role);
    get_name(X509_get_issuer_name(x), NID_commonName, ret->issuer);
    ret->role = role_of_name(role);
    get_name(subject, NID_serialNumber, id);
    ret->id = strtoull(id, NULL, 16);
    ret->from_s = seconds_of(X509_get0_notBefore(x));
    ret->until_s = seconds_of(X509_get0_notAfter(x));
    if (!hash_key(X509_get0_pubkey(x), ret->key)) memset(ret->key, 0, sizeof ret->key);
    ERR_clear_error();
}

int cert_inspect(const char *pem, struct cert_info *ret, struct err *err) {
    auto_x509 X509 *x = cert__parse(pem);
    if (!x) return err_say(err, -EBADMSG, "the certificate is damaged");
    cert__inspect(x, ret);
    return 0;
}

bool cert_is_past_half_life(const struct cert_info *info, int64_t now_s) {
    return now_s > info->from_s + (info->until_s - info->from_s) / 2;
}

int cert_pem_fingerprint(const char *pem, uint8_t ret[static CERT_PIN_LEN], struct err *err) {
    auto_x509 X509 *x = cert__parse(pem);
    if (!x || !cert__fingerprint(x, ret))
        return err_say(err, -EBADMSG, "the certificate is damaged");
    return 0;
}

bool cert__fingerprint(const X509 *x, uint8_t ret[static CERT_PIN_LEN]) {
    uint8_t digest[EVP_MAX_MD_SIZE];
    if (X509_digest(x, EVP_sha256(), digest, NULL) != 1) return false;
    memcpy(ret, digest, CERT_PIN_LEN);
    return true;
}

int cert_csr_key_hash(const char *request, uint8_t ret[static CERT_KEY_LEN], struct err *err) {
    auto_key EVP_PKEY *k = verified_csr_public_key(request);
    return hash_key(k, ret) ? 0
                            : err_say(err, -EBADMSG, "the request for a certificate is malformed");
}
