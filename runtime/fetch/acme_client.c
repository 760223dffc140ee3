// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/acme_client.h"

#include <curl/curl.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/identity/openssl.h"
#include "proto/identity/route_cert.h"
#include "runtime/fetch/trust.h"

enum { ACME_BODY_MAX = 64 << 10, ACME_ANSWER_S = 30, ACME_NONCE_TRIES = 20, ES256_HALF = 32 };

#define PROBLEM_PREFIX "urn:ietf:params:acme:error:"

bool acme_fail(struct acme_client *t, const char *fmt, ...) {
    va_list ap;
    va_start(ap, fmt);
    (void) vsnprintf(t->refusal, ACME_REFUSAL_MAX, fmt, ap);
    va_end(ap);
    return false;
}

bool acme_refused(struct acme_client *t, const json_t *problem) {
    const char *type = acme_text(problem, "type"), *detail = acme_text(problem, "detail");
    const char *more =
        acme_text(json_array_get(json_object_get(problem, "subproblems"), 0), "detail");
    if (!type)
        return acme_fail(t, "the ACME server refuses without a reason (HTTP %ld)", t->status);
    if (str_starts(type, PROBLEM_PREFIX)) type += strlen(PROBLEM_PREFIX);
    return acme_fail(t, "the ACME server refuses (%.60s): %s%s%s", type, detail ? detail : "",
                     more ? ": " : "", more ? more : "");
}

/* --- HTTP ------------------------------------------------------------------------------------ */

static size_t on_acme_body(char *data, size_t one, size_t n, void *ctx) {
    return buf_add(ctx, data, one * n) == 0 ? one * n : 0;
}

static void keep_header(const struct acme_client *t, const char *name,
                        char ret[static ACME_URL_MAX]) {
    struct curl_header *h = NULL;
    bool has = curl_easy_header(t->curl, name, 0, CURLH_HEADER, -1, &h) == CURLHE_OK;
    (void) snprintf(ret, ACME_URL_MAX, "%s", has ? h->value : "");
}

static void set_options(struct acme_client *t, const char *url, char *why) {
    struct curl_blob root = {(void *) (uintptr_t) t->order->root, strlen(t->order->root),
                             CURL_BLOB_COPY};
    curl_easy_reset(t->curl);
    (void) curl_easy_setopt(t->curl, CURLOPT_URL, url);
    (void) curl_easy_setopt(t->curl, CURLOPT_PROTOCOLS_STR, "https");
    (void) curl_easy_setopt(t->curl, CURLOPT_USERAGENT, "orlop");
    (void) curl_easy_setopt(t->curl, CURLOPT_NOSIGNAL, 1L);
    (void) curl_easy_setopt(t->curl, CURLOPT_TIMEOUT, (long) ACME_ANSWER_S);
    (void) curl_easy_setopt(t->curl, CURLOPT_ERRORBUFFER, why);
    (void) curl_easy_setopt(t->curl, CURLOPT_WRITEFUNCTION, on_acme_body);
    (void) curl_easy_setopt(t->curl, CURLOPT_WRITEDATA, &t->body);
    (void) curl_easy_setopt(t->curl, CURLOPT_CAPATH, NULL);
    (void) curl_easy_setopt(t->curl, CURLOPT_CAINFO, root.len ? NULL : FETCH_CA_FILE);
    if (root.len) (void) curl_easy_setopt(t->curl, CURLOPT_CAINFO_BLOB, &root);
}

/* True: there is an answer, whichever. BODY: NULL for GET. */
static bool exchange(struct acme_client *t, const char *url, const char *body) {
    char why[CURL_ERROR_SIZE] = "";
    struct curl_slist *type = curl_slist_append(NULL, "Content-Type: application/jose+json");
    set_options(t, url, why);
    if (body) (void) curl_easy_setopt(t->curl, CURLOPT_HTTPHEADER, type);
    if (body) (void) curl_easy_setopt(t->curl, CURLOPT_POSTFIELDS, body);
    buf_reset(&t->body);
    CURLcode code = curl_easy_perform(t->curl);
    (void) curl_easy_setopt(t->curl, CURLOPT_ERRORBUFFER, NULL);
    curl_slist_free_all(type);
    json_decref(steal_ptr(&t->json));
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        return acme_fail(t,
                         "the ACME server's own certificate is not trusted (%s): set its CA with "
                         "`orlop route set --acme-root`",
                         why);
    if (code != CURLE_OK)
        return acme_fail(t, "the ACME server does not respond: %s",
                         *why ? why : curl_easy_strerror(code));
    (void) curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &t->status);
    keep_header(t, "Replay-Nonce", t->nonce);
    keep_header(t, "Location", t->location);
    t->json = json_loadb(buf_str(&t->body), t->body.len, 0, NULL);
    return true;
}

static bool is_granted(struct acme_client *t) {
    return t->status / 100 == 2 || acme_refused(t, t->json);
}

static bool keep_url(struct acme_client *t, const char *url, char ret[static ACME_URL_MAX]) {
    if (!str_empty(url) && snprintf(ret, ACME_URL_MAX, "%s", url) < ACME_URL_MAX) return true;
    return acme_fail(t, "invalid ACME response: a URL is missing");
}

bool acme_fetch(struct acme_client *t, const char *url) {
    char own[ACME_URL_MAX];
    return keep_url(t, url, own) && exchange(t, own, NULL) && is_granted(t);
}

/* --- signatures: RFC 7515 -------------------------------------------------------------------- */

/* Of the first LEN bytes at TEXT, as its two numbers. */
static bool sign_es256(const char *pem, const char *text, size_t len,
                       uint8_t ret[static 2 * ES256_HALF]) {
    auto_key EVP_PKEY *key = cert__parse_key(pem);
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    uint8_t der[3 * ES256_HALF];
    const uint8_t *at = der;
    size_t n = sizeof der;
    bool ok = key && md && EVP_DigestSignInit(md, NULL, EVP_sha256(), NULL, key) == 1 &&
              EVP_DigestSign(md, der, &n, (const uint8_t *) text, len) == 1;
    ECDSA_SIG *sig = ok ? d2i_ECDSA_SIG(NULL, &at, (long) n) : NULL;
    ok = sig && BN_bn2binpad(ECDSA_SIG_get0_r(sig), ret, ES256_HALF) > 0 &&
         BN_bn2binpad(ECDSA_SIG_get0_s(sig), ret + ES256_HALF, ES256_HALF) > 0;
    ECDSA_SIG_free(sig);
    EVP_MD_CTX_free(md);
    return ok;
}

static bool add_encoded(struct buf *out, const json_t *j) {
    char text[4 * ACME_URL_MAX];
    size_t n = j ? json_dumpb(j, text, sizeof text, JSON_COMPACT) : 0;
    if (n <= sizeof text) route_cert_base64url(out, text, n);
    return n && n <= sizeof text;
}

static json_t *protected_of(const struct acme_client *t, const char *url) {
    char jwk[ROUTE_CERT_JWK_MAX], thumbprint[ROUTE_CERT_THUMBPRINT_MAX];
    if (route_cert_account(t->order->account_key, jwk, thumbprint, NULL) < 0) return NULL;
    return json_pack("{ssssssso}", "alg", "ES256", "nonce", t->nonce, "url", url,
                     *t->account ? "kid" : "jwk",
                     *t->account ? json_string(t->account) : json_loads(jwk, 0, NULL));
}

static bool write_request(const struct acme_client *t, const char *url, const json_t *payload,
                          struct buf *out) {
    uint8_t signature[2 * ES256_HALF];
    json_t *head = protected_of(t, url);
    struct buf b;
    buf_init(&b, ACME_BODY_MAX);
    bool ok = add_encoded(&b, head);
    size_t dot = b.len;
    buf_putc(&b, '.');
    ok = ok && (!payload || add_encoded(&b, payload)) && !buf_error(&b) &&
         sign_es256(t->order->account_key, b.data, b.len, signature);
    if (ok) {
        buf_printf(out, "{\"protected\":\"%.*s\",\"payload\":\"%s\",\"signature\":\"", (int) dot,
                   b.data, b.data + dot + 1);
        route_cert_base64url(out, signature, sizeof signature);
        buf_puts(out, "\"}");
    }
    buf_fini(&b);
    json_decref(head);
    return ok && !buf_error(out);
}

static bool post_once(struct acme_client *t, const char *url, const json_t *payload) {
    struct buf request;
    if (!*t->nonce && !acme_fetch(t, t->nonce_url)) return false;
    buf_init(&request, ACME_BODY_MAX);
    bool ok = write_request(t, url, payload, &request)
                  ? exchange(t, url, request.data)
                  : acme_fail(t, "a request to the ACME server cannot be signed");
    buf_fini(&request);
    return ok;
}

/* Servers forget their nonces, and send another with the complaint. */
bool acme_post(struct acme_client *t, const char *url, json_t *payload) {
    char own[ACME_URL_MAX];
    bool ok = keep_url(t, url, own), stale = true;
    for (int i = 0; ok && stale && i < ACME_NONCE_TRIES; i++) {
        ok = post_once(t, own, payload);
        const char *type = acme_text(t->json, "type");
        stale = type && str_eq(type, PROBLEM_PREFIX "badNonce");
    }
    json_decref(payload);
    return ok && is_granted(t);
}

bool acme_open(struct acme_client *t, const struct acme_order *order, char *refusal) {
    *t = (struct acme_client){.order = order, .curl = curl_easy_init()};
    t->refusal = refusal;
    buf_init(&t->body, ACME_BODY_MAX);
    return t->curl || acme_fail(t, "out of memory");
}

void acme_close(struct acme_client *t) {
    curl_easy_cleanup(t->curl);
    json_decref(t->json);
    buf_fini(&t->body);
}
