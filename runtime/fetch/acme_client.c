// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/acme_client.h"

#include <curl/curl.h>
#include <openssl/hmac.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "proto/identity/openssl.h"
#include "proto/identity/route_cert.h"
#include "runtime/fetch/trust.h"

enum { ACME_BODY_MAX = 64 << 10, ACME_ANSWER_S = 30, ACME_NONCE_TRIES = 20, ES256_HALF = 32 };
/* One order runs at a time, so longer waits are left to the scheduler. */
enum { ACME_RETRIES = 4, ACME_RETRY_MIN_MS = 500, ACME_RETRY_MAX_MS = 60000 };

#define PROBLEM_PREFIX "urn:ietf:params:acme:error:"

bool acme_fail(struct acme_client *t, const char *fmt, ...) {
    va_list ap;
    va_start(ap, fmt);
    (void) vsnprintf(t->refusal, ACME_REFUSAL_MAX, fmt, ap);
    va_end(ap);
    return false;
}

bool acme_fail_with_problem(struct acme_client *t, const json_t *problem) {
    const char *type = acme_text(problem, "type"), *detail = acme_text(problem, "detail");
    const char *more =
        acme_text(json_array_get(json_object_get(problem, "subproblems"), 0), "detail");
    if (!type)
        return acme_fail(t, "the ACME server responded with HTTP %ld%s", t->status,
                         t->status == 404 ? "; check the URL of its directory" : "");
    if (str_starts(type, PROBLEM_PREFIX)) type += strlen(PROBLEM_PREFIX);
    return acme_fail(t, "the ACME server refuses (%.60s): %s%s%s", type, detail ? detail : "",
                     more ? ": " : "", more ? more : "");
}

bool acme_error_is(const struct acme_client *t, const char *type) {
    const char *urn = acme_text(t->json, "type");
    return urn && str_starts(urn, PROBLEM_PREFIX) && str_eq(urn + strlen(PROBLEM_PREFIX), type);
}

/* --- HTTP ------------------------------------------------------------------------------------ */

static size_t on_acme_body(char *data, size_t one, size_t n, void *ctx) {
    return buf_add(ctx, data, one * n) == 0 ? one * n : 0;
}

static void copy_header(const struct acme_client *t, const char *name,
                        char ret[static ACME_URL_MAX]) {
    struct curl_header *h = NULL;
    bool has = curl_easy_header(t->curl, name, 0, CURLH_HEADER, -1, &h) == CURLHE_OK;
    (void) snprintf(ret, ACME_URL_MAX, "%s", has ? h->value : "");
}

/* Not CURLINFO_RETRY_AFTER, which newer versions of libcurl limit to six hours. */
static uint32_t read_retry_after(const struct acme_client *t) {
    char text[ACME_URL_MAX];
    uint64_t seconds = 0;
    copy_header(t, "Retry-After", text);
    if (*text && str_to_u64(text, UINT64_MAX, &seconds) < 0) {
        int64_t left = (int64_t) curl_getdate(text, NULL) - clock_unix_ms() / 1000;
        seconds = left > 0 ? (uint64_t) left : 0;
    }
    return seconds < ACME_RETRY_AFTER_MAX_S ? (uint32_t) seconds : ACME_RETRY_AFTER_MAX_S;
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

/* Returns true for any response. BODY: NULL for GET. */
static bool perform_http_request(struct acme_client *t, const char *url, const char *body) {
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
    t->status = t->retry_after_s = 0;
    *t->nonce = 0;
    t->transient = code != CURLE_PEER_FAILED_VERIFICATION && code != CURLE_URL_MALFORMAT &&
                   code != CURLE_UNSUPPORTED_PROTOCOL && code != CURLE_WRITE_ERROR;
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        return acme_fail(t,
                         "the ACME server's own certificate is not trusted (%s): set its CA with "
                         "`orlop route set --acme-root`",
                         why);
    if (code != CURLE_OK)
        return acme_fail(t, "the ACME server does not respond: %s",
                         *why ? why : curl_easy_strerror(code));
    (void) curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &t->status);
    copy_header(t, "Replay-Nonce", t->nonce);
    copy_header(t, "Location", t->location);
    t->retry_after_s = read_retry_after(t);
    t->transient = t->status >= 500 || t->status == 408 || (t->status == 429 && t->retry_after_s);
    t->json = json_loadb(buf_str(&t->body), t->body.len, 0, NULL);
    return true;
}

static bool check_success(struct acme_client *t) {
    return t->status / 100 == 2 || acme_fail_with_problem(t, t->json);
}

static bool copy_url(struct acme_client *t, const char *url, char ret[static ACME_URL_MAX]) {
    if (!str_empty(url) && snprintf(ret, ACME_URL_MAX, "%s", url) < ACME_URL_MAX) return true;
    return acme_fail(t, "invalid ACME response: a URL is missing");
}

/* Sleeps before the next retry; N retries were already made. Returns false to give up. */
static bool wait_to_retry(struct acme_client *t, unsigned n) {
    int64_t ms = backoff_nth(n, ACME_RETRY_MIN_MS, ACME_RETRY_MAX_MS);
    if (ms < (int64_t) t->retry_after_s * 1000) ms = (int64_t) t->retry_after_s * 1000;
    if (!t->transient || clock_mono_ms() + ms > t->deadline_ms) return false;
    if (!t->persistent && (n >= ACME_RETRIES || ms > ACME_RETRY_MAX_MS)) return false;
    (void) poll(NULL, 0, (int) ms);
    t->repeated = true;
    return true;
}

bool acme_get_with_retries(struct acme_client *t, const char *url) {
    char own[ACME_URL_MAX];
    if (!copy_url(t, url, own)) return false;
    for (unsigned retries = 0; !perform_http_request(t, own, NULL) || !check_success(t); retries++)
        if (!wait_to_retry(t, retries)) return false;
    return true;
}

/* --- signatures: RFC 7515 -------------------------------------------------------------------- */

/* Signs LEN bytes of TEXT. RET receives the concatenated R and S values. */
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

static bool append_base64url_json(struct buf *out, const json_t *j) {
    char text[4 * ACME_URL_MAX];
    size_t n = j ? json_dumpb(j, text, sizeof text, JSON_COMPACT) : 0;
    if (n <= sizeof text) base64_append(out, text, n, BASE64_JOSE);
    return n && n <= sizeof text;
}

static json_t *protected_header(const struct acme_client *t, const char *url) {
    char jwk[ROUTE_CERT_JWK_MAX], thumbprint[ROUTE_CERT_THUMBPRINT_MAX];
    if (route_cert_acme_account_jwk(t->order->account_key, jwk, thumbprint, NULL) < 0) return NULL;
    return json_pack("{ssssssso}", "alg", "ES256", "nonce", t->nonce, "url", url,
                     *t->account ? "kid" : "jwk",
                     *t->account ? json_string(t->account) : json_loads(jwk, 0, NULL));
}

static bool build_signed_request(const struct acme_client *t, const char *url,
                                 const json_t *payload, struct buf *out) {
    uint8_t signature[2 * ES256_HALF];
    json_t *head = protected_header(t, url);
    struct buf b;
    buf_init(&b, ACME_BODY_MAX);
    bool ok = append_base64url_json(&b, head);
    size_t dot = b.len;
    buf_putc(&b, '.');
    ok = ok && (!payload || append_base64url_json(&b, payload)) && !buf_error(&b) &&
         sign_es256(t->order->account_key, b.data, b.len, signature);
    if (ok) {
        buf_printf(out, "{\"protected\":\"%.*s\",\"payload\":\"%s\",\"signature\":\"", (int) dot,
                   b.data, b.data + dot + 1);
        base64_append(out, signature, sizeof signature, BASE64_JOSE);
        buf_puts(out, "\"}");
    }
    buf_fini(&b);
    json_decref(head);
    return ok && !buf_error(out);
}

json_t *acme_account_binding(const struct acme_client *t, const char *url) {
    const struct acme_order *o = t->order;
    char jwk[ROUTE_CERT_JWK_MAX] = "", thumbprint[ROUTE_CERT_THUMBPRINT_MAX];
    uint8_t mac[EVP_MAX_MD_SIZE];
    unsigned mac_len = 0;
    json_t *head = json_pack("{ssssss}", "alg", "HS256", "kid", o->eab_id, "url", url), *ret = NULL;
    struct buf b;
    buf_init(&b, ACME_BODY_MAX);
    bool ok = route_cert_acme_account_jwk(o->account_key, jwk, thumbprint, NULL) == 0 &&
              append_base64url_json(&b, head);
    size_t dot = b.len;
    buf_putc(&b, '.');
    base64_append(&b, jwk, strlen(jwk), BASE64_JOSE);
    size_t end = b.len;
    ok = ok && HMAC(EVP_sha256(), o->eab_key, (int) o->eab_key_len, (const uint8_t *) b.data, end,
                    mac, &mac_len);
    if (ok) base64_append(&b, mac, mac_len, BASE64_JOSE);
    if (ok && !buf_error(&b))
        ret = json_pack("{ss%ss%ss}", "protected", b.data, dot, "payload", b.data + dot + 1,
                        end - dot - 1, "signature", b.data + end);
    buf_fini(&b);
    json_decref(head);
    return ret;
}

static bool post_once(struct acme_client *t, const char *url, const json_t *payload) {
    struct buf request;
    if (!*t->nonce && !(perform_http_request(t, t->nonce_url, NULL) && check_success(t)))
        return false;
    buf_init(&request, ACME_BODY_MAX);
    bool ok = build_signed_request(t, url, payload, &request)
                  ? perform_http_request(t, url, request.data)
                  : acme_fail(t, "a request to the ACME server cannot be signed");
    buf_fini(&request);
    return ok && check_success(t);
}

/* A badNonce error carries a new nonce, so it is retried immediately. */
bool acme_post(struct acme_client *t, const char *url, json_t *payload) {
    char own[ACME_URL_MAX];
    unsigned nonces = 0, retries = 0;
    bool ok = copy_url(t, url, own);
    t->repeated = false;
    while (ok && !post_once(t, own, payload))
        ok = acme_error_is(t, "badNonce") ? ++nonces < ACME_NONCE_TRIES
                                          : wait_to_retry(t, retries++);
    json_decref(payload);
    return ok;
}

bool acme_client_init(struct acme_client *t, const struct acme_order *order, char *refusal) {
    *t = (struct acme_client){.order = order, .curl = curl_easy_init()};
    t->refusal = refusal;
    t->deadline_ms = clock_mono_ms() + acme_timeout_ms(order) - ACME_RETRY_MAX_MS;
    buf_init(&t->body, ACME_BODY_MAX);
    return t->curl || acme_fail(t, "out of memory");
}

void acme_client_fini(struct acme_client *t) {
    curl_easy_cleanup(t->curl);
    json_decref(t->json);
    buf_fini(&t->body);
}
