// SPDX-License-Identifier: Apache-2.0
#include "route_cert.h"

#include <errno.h>
#include <openssl/core_names.h>
#include <openssl/decoder.h>
#include <openssl/rand.h>
#include <stdio.h>

#include "openssl.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "proto/validate/route.h"

enum { SECURITY_BITS_MIN = 112, RSA_BITS_MAX = 4096, COORDINATE_BYTES = 32 };
enum { CLOCK_SKEW_S = 300, SELF_SIGNED_S = 365 * 86400 };
enum { SITE_CHAIN_MAX = 10 }; /* the size limit allows 50, at milliseconds each to parse */

openssl__auto(site_free_bio, BIO, BIO_free);
#define auto_bio __attribute__((cleanup(site_free_bio)))

/* Prevents OpenSSL's passphrase prompt. */
static int no_passphrase(char *buf, int size, int, void *) {
    if (size > 0) *buf = 0;
    return -1;
}

static X509 *next_certificate(BIO *in) {
    return cert__read_untrusted_pem(in, PEM_STRING_X509, ASN1_ITEM_rptr(X509));
}

/* OpenSSL silently skips a block that does not start at the beginning of a line. */
static BIO *pem_reader(const void *pem, size_t len) {
    static const char begin[] = "-----BEGIN ";
    const char *at = pem;
    BIO *out = len && len <= ROUTE_PEM_MAX ? BIO_new(BIO_s_secmem()) : NULL;
    for (size_t n; out && len; at += n, len -= n) {
        n = 1;
        if ((uint8_t) *at <= ' ' || (uint8_t) *at > '~') continue;
        while (n < len && at[n] != '\r' && at[n] != '\n' && (uint8_t) at[n] <= '~') n++;
        const char *block = *at == '#' ? NULL : memmem(at + 1, n - 1, begin, strlen(begin));
        if (block) n = (size_t) (block - at);
        if (BIO_write(out, at, (int) n) <= 0 || BIO_write(out, "\n", 1) <= 0)
            BIO_free(steal_ptr(&out));
    }
    return out;
}

static bool is_for_host(X509 *x, const char *host) {
    return X509_check_host(x, host, 0, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL) == 1;
}

static int explain_wrong_host(BIO *rest, const char *host, struct err *err) {
    for (int i = 1; i < SITE_CHAIN_MAX; i++) {
        auto_x509 X509 *x = next_certificate(rest);
        if (x && is_for_host(x, host))
            return err_say(err, -EINVAL,
                           "the certificate for %.100s must be the first in the chain", host);
    }
    return err_say(err, -EINVAL, "the certificate is not for %.100s", host);
}

static int64_t seconds_of(const ASN1_TIME *t) {
    struct tm tm = {0};
    return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t) timegm(&tm) : 0;
}

int route_cert_inspect(const void *pem, size_t len, const char *host, struct site_times *ret,
                       struct err *err) {
    if (len > ROUTE_PEM_MAX)
        return err_say(err, -EINVAL, "certificates and key have more than %d KiB",
                       ROUTE_PEM_MAX >> 10);
    auto_bio BIO *in = pem_reader(pem, len);
    auto_x509 X509 *x = next_certificate(in);
    if (!x) return err_say(err, -EINVAL, "no PEM certificate found");
    bool fits = is_for_host(x, host);
    *ret =
        (struct site_times){seconds_of(X509_get0_notBefore(x)), seconds_of(X509_get0_notAfter(x))};
    ERR_clear_error();
    return fits ? 0 : explain_wrong_host(in, host, err);
}

static bool has_strong_key_and_signature(X509 *x) {
    const EVP_PKEY *k = X509_get0_pubkey(x);
    int signature = 0;
    if (!k || EVP_PKEY_get_security_bits(k) < SECURITY_BITS_MIN) return false;
    if (X509_get_extension_flags(x) & EXFLAG_SS) return true; /* self-signatures are not verified */
    return X509_get_signature_info(x, NULL, NULL, &signature, NULL) == 1 &&
           signature >= SECURITY_BITS_MIN;
}

static int copy_certificates(BIO *in, const EVP_PKEY *key, BIO *out, struct err *err) {
    for (int n = 0;; n++) {
        auto_x509 X509 *x = next_certificate(in);
        if (!x) return 0;
        if (n == SITE_CHAIN_MAX)
            return err_say(err, -EINVAL, "a chain has at most %d certificates", SITE_CHAIN_MAX);
        if (n == 0 && X509_check_private_key(x, key) != 1)
            return err_say(err, -EINVAL, "the key does not match the first certificate");
        if (!has_strong_key_and_signature(x))
            return err_say(
                err, -EINVAL,
                "a certificate is too weak: RSA needs 2048 bits, and SHA-1 is not accepted");
        if (PEM_write_bio_X509(out, x) != 1)
            return err_set(err, -ENOMEM, "cannot copy a certificate");
    }
}

/* PKCS #8 may split the key into BER fragments, so the reassembled key is checked too. */
static bool key_has_explicit_curve_params(const uint8_t *der, long len) {
    const uint8_t *at = der, *inner = NULL;
    int n = 0;
    PKCS8_PRIV_KEY_INFO *p8 = d2i_PKCS8_PRIV_KEY_INFO(NULL, &at, len);
    if (p8) (void) PKCS8_pkey_get0(NULL, &inner, &n, NULL, p8); /* cannot fail */
    bool has = cert__has_explicit_curve_params(der, (size_t) len) ||
               (n > 0 && cert__has_explicit_curve_params(inner, (size_t) n));
    PKCS8_PRIV_KEY_INFO_free(p8);
    return has;
}

/* Restricted to TYPE, because decoding a DSA or DH key runs a modular exponentiation whose cost the
 * sender controls. */
static EVP_PKEY *decode_site_key(const char *type, const uint8_t *der, size_t len) {
    EVP_PKEY *key = NULL;
    OSSL_DECODER_CTX *d =
        OSSL_DECODER_CTX_new_for_pkey(&key, "DER", NULL, type, EVP_PKEY_KEYPAIR, NULL, NULL);
    if (d) (void) OSSL_DECODER_from_data(d, &der, &len); /* KEY stays NULL on failure */
    OSSL_DECODER_CTX_free(d);
    return key;
}

/* Returns 0 if the key has no such parameter. */
static int key_param_bits(const EVP_PKEY *key, const char *name) {
    BIGNUM *n = NULL;
    int bits = EVP_PKEY_get_bn_param(key, name, &n) == 1 ? BN_num_bits(n) : 0;
    BN_clear_free(n);
    return bits;
}

/* The shared proxy uses these parameters in every handshake, so their size is limited. The
 * certificate only reveals N and E. */
static bool is_rsa_within_size_limits(const EVP_PKEY *key) {
    static const char *const numbers[] = {
        OSSL_PKEY_PARAM_RSA_N,        OSSL_PKEY_PARAM_RSA_E,       OSSL_PKEY_PARAM_RSA_D,
        OSSL_PKEY_PARAM_RSA_FACTOR1,  OSSL_PKEY_PARAM_RSA_FACTOR2, OSSL_PKEY_PARAM_RSA_EXPONENT1,
        OSSL_PKEY_PARAM_RSA_EXPONENT2};
    for (size_t i = 0; i < array_len(numbers); i++) {
        int bits = key_param_bits(key, numbers[i]);
        if (!bits || bits > RSA_BITS_MAX) return false;
    }
    return !key_param_bits(key, OSSL_PKEY_PARAM_RSA_FACTOR3);
}

/* The curves that browsers support. The proxy rejects some others, which would leave it with a
 * permanent error. */
static bool has_supported_curve(const EVP_PKEY *key) {
    char name[32];
    if (EVP_PKEY_get_group_name(key, name, sizeof name, NULL) != 1) return false;
    return str_eq(name, SN_X9_62_prime256v1) || str_eq(name, SN_secp384r1) ||
           str_eq(name, SN_secp521r1);
}

/* The caller frees *RET, even on failure. */
static int read_site_key(BIO *in, EVP_PKEY **ret, struct err *err) {
    uint8_t *der = NULL;
    char *kind = NULL;
    long len = 0;
    bool unencrypted =
        PEM_bytes_read_bio(&der, &len, &kind, PEM_STRING_EVP_PKEY, in, no_passphrase, NULL) == 1 &&
        !str_eq(kind, PEM_STRING_PKCS8);
    bool own_curve = unencrypted && key_has_explicit_curve_params(der, len);
    if (unencrypted && !own_curve) *ret = decode_site_key("RSA", der, (size_t) len);
    bool rsa = *ret != NULL;
    if (unencrypted && !own_curve && !rsa) *ret = decode_site_key("EC", der, (size_t) len);
    OPENSSL_clear_free(der, (size_t) len);
    OPENSSL_free(kind);
    if (!unencrypted) return err_say(err, -EINVAL, "no PEM key found, or it has a passphrase");
    if (own_curve)
        return err_say(err, -EINVAL, "an ECDSA key must use a named curve: P-256, P-384 or P-521");
    if (!*ret) return err_say(err, -EINVAL, "the key is neither RSA nor ECDSA");
    if (rsa ? is_rsa_within_size_limits(*ret) : has_supported_curve(*ret)) return 0;
    if (!rsa) return err_say(err, -EINVAL, "an ECDSA key must use P-256, P-384 or P-521");
    return err_say(err, -EINVAL, "an RSA key must have two primes, and at most %d bits",
                   RSA_BITS_MAX);
}

static int copy_chain_and_key(const void *pem, size_t len, BIO *out, struct err *err) {
    auto_bio BIO *keys = pem_reader(pem, len), *in = pem_reader(pem, len);
    if (!keys || !in || !out) return err_set(err, -ENOMEM, "cannot read a certificate");
    auto_key EVP_PKEY *key = NULL;
    int r = read_site_key(keys, &key, err);
    if (!r) r = copy_certificates(in, key, out, err);
    if (r < 0 || PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) == 1) return r;
    return err_set(err, -ENOMEM, "cannot copy a key");
}

int route_cert_validate_and_normalize(const void *pem, size_t len, const char *host,
                                      struct site_times *ret, struct buf *clean, struct err *err) {
    auto_bio BIO *out = BIO_new(BIO_s_secmem());
    int r = route_cert_inspect(pem, len, host, ret, err);
    if (!r) r = copy_chain_and_key(pem, len, out, err);
    ERR_clear_error();
    if (r < 0 || !clean) return r;
    char *text = NULL;
    long n = BIO_get_mem_data(out, &text);
    r = buf_add(clean, text, (size_t) n);
    return r < 0 ? err_set(err, r, "cannot copy a certificate") : 0;
}

int route_cert_check_key(const void *pem, size_t len, struct err *err) {
    auto_bio BIO *in = pem_reader(pem, len);
    auto_key EVP_PKEY *key = NULL;
    int r = in ? read_site_key(in, &key, err) : err_say(err, -EINVAL, "no PEM key found");
    ERR_clear_error();
    return r;
}

const char *route_cert_format_time(int64_t unix_s, char buf[static ROUTE_CERT_TIME_MAX]) {
    return timestamp_utc(unix_s, "%Y-%m-%d %H:%M UTC", buf);
}

static int check_validity(const X509 *x, const char *what, int64_t now_s, struct err *err) {
    char at[ROUTE_CERT_TIME_MAX];
    int64_t from_s = seconds_of(X509_get0_notBefore(x)),
            until_s = seconds_of(X509_get0_notAfter(x));
    if (until_s <= now_s)
        return err_say(err, -EINVAL, "the %s expired on %s", what,
                       route_cert_format_time(until_s, at));
    if (from_s <= now_s + CLOCK_SKEW_S) return 0;
    return err_say(err, -EINVAL, "the %s is not valid before %s", what,
                   route_cert_format_time(from_s, at));
}

static bool has_issuer_url(const X509 *x) {
    AUTHORITY_INFO_ACCESS *all = X509_get_ext_d2i(x, NID_info_access, NULL, NULL);
    bool has = false;
    for (int i = 0; i < sk_ACCESS_DESCRIPTION_num(all); i++)
        has |= OBJ_obj2nid(sk_ACCESS_DESCRIPTION_value(all, i)->method) == NID_ad_ca_issuers;
    AUTHORITY_INFO_ACCESS_free(all);
    return has;
}

static bool has_certificate_block(BIO *in) {
    static const char begin[] = "\n-----BEGIN CERTIFICATE-";
    char *text = NULL;
    size_t n = (size_t) BIO_get_mem_data(in, &text);
    return n >= sizeof begin && (memcmp(text, begin + 1, strlen(begin + 1)) == 0 ||
                                 memmem(text, n, begin, strlen(begin)));
}

/* Certificates above the issuer are not checked: clients ignore an expired cross-signature of a root that they trust. */
static int check_chain_of(X509 *leaf, BIO *rest, int64_t now_s, bool need_issuer, struct err *err) {
    auto_x509 X509 *issuer = NULL;
    for (int n = 2; n <= SITE_CHAIN_MAX && has_certificate_block(rest); n++) {
        auto_x509 X509 *x = next_certificate(rest);
        if (!x)
            return err_say(err, -EBADMSG, "certificate %d of the chain is truncated or damaged", n);
        if (!issuer && X509_check_issued(x, leaf) == X509_V_OK) issuer = steal_ptr(&x);
        need_issuer = true;
    }
    int r = check_validity(leaf, "certificate", now_s, err);
    if (r < 0 || X509_get_extension_flags(leaf) & EXFLAG_SS) return r;
    if (issuer) return check_validity(issuer, "issuer's certificate", now_s, err) < 0 ? -EINVAL : 1;
    if (!need_issuer && !has_issuer_url(leaf)) return 0;
    return err_say(err, -EINVAL,
                   "the chain is incomplete: append the issuer's certificate, as in fullchain.pem");
}

int route_cert_check_chain(const void *pem, size_t len, int64_t now_s, bool need_issuer,
                           struct err *err) {
    auto_bio BIO *in = pem_reader(pem, len);
    auto_x509 X509 *leaf = next_certificate(in);
    if (!leaf) return err_say(err, -EBADMSG, "no PEM certificate found");
    int r = check_chain_of(leaf, in, now_s, need_issuer, err);
    ERR_clear_error();
    return r;
}

void route_cert_acme_renewal_id(const void *pem, size_t len, char ret[static ROUTE_CERT_ID_MAX]) {
    auto_bio BIO *in = pem_reader(pem, len);
    auto_x509 X509 *x = next_certificate(in);
    const ASN1_OCTET_STRING *key_id = x ? X509_get0_authority_key_id(x) : NULL;
    uint8_t *serial = NULL;
    int n = key_id ? i2d_ASN1_INTEGER(X509_get0_serialNumber(x), &serial) : 0;
    struct buf id;
    buf_init(&id, ROUTE_CERT_ID_MAX - 1);
    if (n > 2) {
        base64_append(&id, ASN1_STRING_get0_data(key_id), (size_t) ASN1_STRING_length(key_id),
                      BASE64_JOSE);
        buf_putc(&id, '.');
        base64_append(&id, serial + 2, (size_t) n - 2,
                      BASE64_JOSE); /* DER without tag and length */
    }
    snprintf(ret, ROUTE_CERT_ID_MAX, "%s", buf_error(&id) ? "" : buf_str(&id));
    buf_fini(&id);
    OPENSSL_free(serial);
    ERR_clear_error();
}

static bool fill_self_signed(X509 *x, EVP_PKEY *key, const char *host, int64_t now_s) {
    char alt_name[ROUTE_HOST_MAX + 8];
    uint64_t serial;
    uint32_t address;
    snprintf(alt_name, sizeof alt_name, "%s:%s", str_to_ipv4(host, &address) ? "DNS" : "IP", host);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, alt_name);
    X509_NAME *name = X509_get_subject_name(x);
    bool ok = e && RAND_bytes((uint8_t *) &serial, sizeof serial) == 1 &&
              ASN1_INTEGER_set_uint64(X509_get_serialNumber(x), serial | 1) &&
              X509_set_version(x, X509_VERSION_3) && X509_add_ext(x, e, -1) &&
              X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
                                         (const uint8_t *) "Orlop self-signed", -1, -1, 0) &&
              X509_set_issuer_name(x, name) &&
              ASN1_TIME_set(X509_getm_notBefore(x), now_s - CLOCK_SKEW_S) &&
              ASN1_TIME_set(X509_getm_notAfter(x), now_s + SELF_SIGNED_S) &&
              X509_set_pubkey(x, key) && X509_sign(x, key, EVP_sha256()) > 0;
    X509_EXTENSION_free(e);
    return ok;
}

int route_cert_self_sign(const char *host, int64_t now_s, char *ret, size_t size) {
    auto_key EVP_PKEY *key = EVP_EC_gen("P-256");
    auto_x509 X509 *x = X509_new();
    auto_bio BIO *out = BIO_new(BIO_s_secmem());
    size_t n = 0;
    bool ok = key && x && out && fill_self_signed(x, key, host, now_s) &&
              PEM_write_bio_X509(out, x) &&
              PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) &&
              BIO_ctrl_pending(out) < size && BIO_read_ex(out, ret, size - 1, &n);
    ret[n] = 0;
    ERR_clear_error();
    return ok ? 0 : -ENOMEM;
}

int route_cert_check_root(const char *pem, struct err *err) {
    auto_x509 X509 *x = cert__parse(pem);
    if (strstr(pem, "PRIVATE KEY")) return err_say(err, -EINVAL, "it has a private key");
    return x ? 0 : err_say(err, -EINVAL, "no PEM certificate found");
}

static bool add_coordinate(struct buf *out, const EVP_PKEY *k, const char *name) {
    uint8_t bytes[COORDINATE_BYTES];
    BIGNUM *n = NULL;
    bool ok = EVP_PKEY_get_bn_param(k, name, &n) == 1 && BN_bn2binpad(n, bytes, sizeof bytes) > 0;
    BN_free(n);
    if (ok) base64_append(out, bytes, sizeof bytes, BASE64_JOSE);
    return ok;
}

int route_cert_acme_account_jwk(const char *key, char jwk[static ROUTE_CERT_JWK_MAX],
                                char thumbprint[static ROUTE_CERT_THUMBPRINT_MAX],
                                struct err *err) {
    auto_key EVP_PKEY *k = cert__parse_key(key);
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    struct buf b;
    buf_init(&b, ROUTE_CERT_JWK_MAX);
    buf_puts(&b, "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\""); /* RFC 7638 field order */
    bool ok = k && add_coordinate(&b, k, OSSL_PKEY_PARAM_EC_PUB_X);
    buf_puts(&b, "\",\"y\":\"");
    ok = ok && add_coordinate(&b, k, OSSL_PKEY_PARAM_EC_PUB_Y);
    ok = buf_puts(&b, "\"}") == 0 && ok;
    ok = ok && EVP_Digest(b.data, b.len, digest, &n, EVP_sha256(), NULL) == 1;
    snprintf(jwk, ROUTE_CERT_JWK_MAX, "%s", buf_str(&b));
    buf_reset(&b);
    base64_append(&b, digest, n, BASE64_JOSE);
    snprintf(thumbprint, ROUTE_CERT_THUMBPRINT_MAX, "%s", buf_str(&b));
    ok = ok && !buf_error(&b);
    buf_fini(&b);
    ERR_clear_error();
    return ok ? 0 : err_say(err, -EINVAL, "the key of the ACME account cannot be read");
}
