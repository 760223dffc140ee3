// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/acme.h"

#include <poll.h>
#include <stdio.h>

#include "proto/base/backoff.h"
#include "proto/base/mem.h"
#include "proto/identity/openssl.h"
#include "proto/identity/route_cert.h"
#include "runtime/fetch/acme_client.h"

enum { ACME_FIRST_PAUSE_MS = 100, ACME_PAUSE_MS = 3000, ACME_LOOKS = 40, ACME_REQUEST_MAX = 4096 };
enum { ACME_CREATED = 201 };

static bool status_is(const struct acme_client *t, const char *status) {
    const char *now = acme_text(t->json, "status");
    return now && str_eq(now, status);
}

/* Until what is at URL is BUSY no more. It is the last answer then. */
static bool await_change(struct acme_client *t, const char *url, const char *busy) {
    for (unsigned i = 0; i < ACME_LOOKS; i++) {
        (void) poll(NULL, 0, (int) backoff_nth(i, ACME_FIRST_PAUSE_MS, ACME_PAUSE_MS));
        if (!acme_post(t, url, NULL)) return false;
        if (!status_is(t, busy)) return true;
    }
    return acme_fail(t, "timed out waiting for the ACME server: the status is still \"%s\"", busy);
}

/* One that is there already is found by its key, and may have another address. */
static bool log_in(struct acme_client *t, const json_t *directory) {
    const char *nonces = acme_text(directory, "newNonce");
    json_t *q = json_pack("{sb}", "termsOfServiceAgreed", 1);
    (void) snprintf(t->nonce_url, sizeof t->nonce_url, "%s", nonces ? nonces : "");
    if (*t->order->email)
        (void) json_object_set_new(q, "contact", json_pack("[s+]", "mailto:", t->order->email));
    if (!acme_post(t, acme_text(directory, "newAccount"), q)) return false;
    memcpy(t->account, t->location, sizeof t->account);
    if (t->status == ACME_CREATED || !*t->order->email) return true;
    return acme_post(t, t->account, json_pack("{s[s+]}", "contact", "mailto:", t->order->email));
}

static const json_t *http_challenge(const json_t *authorization) {
    const json_t *all = json_object_get(authorization, "challenges");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *type = acme_text(json_array_get(all, i), "type");
        if (type && str_eq(type, "http-01")) return json_array_get(all, i);
    }
    return NULL;
}

static bool authorize(struct acme_client *t, const char *url) {
    if (!acme_post(t, url, NULL)) return false;
    if (status_is(t, "pending")) {
        const json_t *challenge = http_challenge(t->json);
        if (!challenge) return acme_fail(t, "the ACME server offers no http-01 challenge");
        if (!acme_post(t, acme_text(challenge, "url"), json_object()) ||
            !await_change(t, url, "pending"))
            return false;
    }
    return status_is(t, "valid") ||
           acme_refused(t, json_object_get(http_challenge(t->json), "error"));
}

/* Without a subject, where no long name would fit. */
static bool write_signing_request(const char *pem, const char *host, struct buf *out) {
    char names[ROUTE_HOST_MAX + 16];
    auto_key EVP_PKEY *key = cert__parse_key(pem);
    auto_req X509_REQ *q = X509_REQ_new();
    STACK_OF(X509_EXTENSION) *all = NULL;
    uint8_t *der = NULL;
    (void) snprintf(names, sizeof names, "critical,DNS:%s", host);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);
    bool ok = key && q && e && X509v3_add_ext(&all, e, -1) &&
              X509_REQ_add_extensions(q, all) == 1 && X509_REQ_set_pubkey(q, key) == 1 &&
              X509_REQ_sign(q, key, EVP_sha256()) > 0;
    int n = ok ? i2d_X509_REQ(q, &der) : -1;
    if (n > 0) route_cert_base64url(out, der, (size_t) n);
    OPENSSL_free(der);
    X509_EXTENSION_free(e);
    sk_X509_EXTENSION_pop_free(all, X509_EXTENSION_free);
    return n > 0 && !buf_error(out);
}

static bool finalize(struct acme_client *t, const char *order_url, const char *key) {
    struct buf request;
    buf_init(&request, ACME_REQUEST_MAX);
    bool ok = write_signing_request(key, t->order->host, &request) || acme_fail(t, "out of memory");
    ok = ok && await_change(t, order_url, "pending") &&
         acme_post(t, acme_text(t->json, "finalize"), json_pack("{ss}", "csr", request.data));
    buf_fini(&request);
    if (ok && status_is(t, "processing")) ok = await_change(t, order_url, "processing");
    return ok && (status_is(t, "valid") || acme_refused(t, json_object_get(t->json, "error")));
}

static bool order_one(struct acme_client *t, const json_t *directory, const char *key,
                      char ret[static ROUTE_PEM_MAX]) {
    char order_url[ACME_URL_MAX];
    json_t *q = json_pack("{s[{ssss}]}", "identifiers", "type", "dns", "value", t->order->host);
    if (!acme_post(t, acme_text(directory, "newOrder"), q)) return false;
    memcpy(order_url, t->location, sizeof order_url);
    json_t *one = json_incref(json_array_get(json_object_get(t->json, "authorizations"), 0));
    bool ok = (!one || authorize(t, json_string_value(one))) && finalize(t, order_url, key) &&
              acme_post(t, acme_text(t->json, "certificate"), NULL);
    json_decref(one);
    if (!ok || snprintf(ret, ROUTE_PEM_MAX, "%s\n%s", buf_str(&t->body), key) < ROUTE_PEM_MAX)
        return ok;
    return acme_fail(t, "the ACME server's certificates have more than %d KiB",
                     ROUTE_PEM_MAX >> 10);
}

void acme_get(const struct acme_order *order, struct acme_result *ret) {
    struct acme_client t;
    struct err err = {0};
    char *key = NULL;
    bool ok = acme_open(&t, order, ret->refusal) &&
              (cert_new_key(&key, &err) == 0 || acme_fail(&t, "%s", err.text)) &&
              acme_fetch(&t, order->server);
    json_t *directory = json_incref(t.json);
    if (ok && key && log_in(&t, directory)) (void) order_one(&t, directory, key, ret->pem);
    json_decref(directory);
    cert_forget_key(key);
    acme_close(&t);
}
