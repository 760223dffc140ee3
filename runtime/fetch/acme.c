// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/acme.h"

#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timestamp.h"
#include "proto/codec/base64.h"
#include "proto/identity/openssl.h"
#include "proto/identity/route_cert.h"
#include "runtime/fetch/acme_client.h"
#include "runtime/fetch/lego.h"

enum { ACME_FIRST_PAUSE_MS = 100, ACME_PAUSE_MS = 3000, ACME_PAUSE_MAX_S = 60 };
enum { ACME_POLLING_MS = 180000, ACME_REQUEST_MAX = 4096, ACME_CREATED = 201 };

static bool status_is(const struct acme_client *t, const char *status) {
    const char *now = acme_text(t->json, "status");
    return now && str_eq(now, status);
}

/* Polls URL while its status is BUSY. Some CAs send a Retry-After of a day for an order that takes seconds. */
static bool poll_until_status_changes(struct acme_client *t, const char *url, const char *busy) {
    int64_t until_ms = t->persistent ? t->deadline_ms : clock_mono_ms() + ACME_POLLING_MS;
    for (unsigned i = 0; !i || clock_mono_ms() < until_ms; i++) {
        int wait_s =
            t->retry_after_s < ACME_PAUSE_MAX_S ? (int) t->retry_after_s : ACME_PAUSE_MAX_S;
        (void) poll(NULL, 0,
                    wait_s ? wait_s * 1000
                           : (int) backoff_nth(i, ACME_FIRST_PAUSE_MS, ACME_PAUSE_MS));
        if (!acme_post(t, url, NULL)) return false;
        if (!status_is(t, busy)) return true;
    }
    return acme_fail(t, "timed out waiting for the ACME server: the status is still \"%s\"", busy);
}

/* Sends a request that the server accepts only once, and that moves the resource at STATE_URL on from the status FROM.
 * If a response was lost, the server rejects the retry although the request has had its effect. */
static bool post_status_change(struct acme_client *t, const char *url, json_t *payload,
                               const char *state_url, const char *from) {
    return acme_post(t, url, payload) ||
           (t->repeated && !t->transient && acme_post(t, state_url, NULL) && !status_is(t, from));
}

/* --- the account ----------------------------------------------------------------------------- */

/* The server finds an existing account by its key. Some CAs accept an external account key only once. */
static bool find_or_create_account(struct acme_client *t, const char *url) {
    const struct acme_order *o = t->order;
    if (*o->eab_id && acme_post(t, url, json_pack("{sb}", "onlyReturnExisting", 1))) return true;
    if (t->transient) return false;
    json_t *q = json_pack("{sb}", "termsOfServiceAgreed", 1);
    if (*o->email) (void) json_object_set_new(q, "contact", json_pack("[s+]", "mailto:", o->email));
    if (*o->eab_id)
        (void) json_object_set_new(q, "externalAccountBinding", acme_account_binding(t, url));
    if (acme_post(t, url, q)) return true;
    if (!acme_error_is(t, "externalAccountRequired") || *o->eab_id) return false;
    return acme_fail(t, "the ACME server requires external account binding: run `orlop route set "
                        "--eab-id ID --eab-key FILE`");
}

static bool set_up_account(struct acme_client *t, const json_t *directory) {
    const char *nonces = acme_text(directory, "newNonce");
    if (!nonces) return acme_fail(t, "the ACME server's URL is not that of an ACME directory");
    (void) snprintf(t->nonce_url, sizeof t->nonce_url, "%s", nonces);
    if (!find_or_create_account(t, acme_text(directory, "newAccount"))) return false;
    memcpy(t->account, t->location, sizeof t->account);
    if (t->status == ACME_CREATED || !*t->order->email) return true;
    return acme_post(t, t->account, json_pack("{s[s+]}", "contact", "mailto:", t->order->email));
}

/* --- challenges ------------------------------------------------------------------------------ */

static const char *challenge_type(const struct acme_client *t) {
    return *t->order->dns.provider ? "dns-01" : "http-01";
}

/* Searches the last response, which must be an authorization. */
static json_t *find_challenge(const struct acme_client *t) {
    const json_t *all = json_object_get(t->json, "challenges");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *type = acme_text(json_array_get(all, i), "type");
        if (type && str_eq(type, challenge_type(t))) return json_array_get(all, i);
    }
    return NULL;
}

static bool publish_http_challenge(struct acme_client *t, int scheduler, const char *token) {
    static struct acme_result message;
    char ready;
    (void) snprintf(message.token, sizeof message.token, "%s", token);
    return (send(scheduler, &message, sizeof message, MSG_NOSIGNAL) > 0 &&
            recv(scheduler, &ready, 1, 0) == 1) ||
           acme_fail(t, "the scheduler cancelled the order");
}

/* On failure, deactivates the authorization: a retry would get the same token, and some DNS providers reject a
 * record that an interrupted order left. */
static bool publish_dns_challenge(struct acme_client *t, int solver, const char *token,
                                  const char *url) {
    char error[ACME_REFUSAL_MAX];
    if (lego_publish_dns_record(solver, token, error)) return true;
    (void) acme_post(t, url, json_pack("{ss}", "status", "deactivated"));
    return acme_fail(t, "%s", error);
}

static bool solve_challenge(struct acme_client *t, int solver, const char *url) {
    json_auto_t *challenge = json_incref(find_challenge(t));
    const char *token = acme_text(challenge, "token"), *start = acme_text(challenge, "url");
    bool dns = *t->order->dns.provider;
    if (!token || !acme_is_token(token))
        return acme_fail(t, "the ACME server offers no valid %s challenge", challenge_type(t));
    if (!(dns ? publish_dns_challenge(t, solver, token, url)
              : publish_http_challenge(t, solver, token)))
        return false;
    bool ok = post_status_change(t, start, json_object(), start, "pending") &&
              poll_until_status_changes(t, url, "pending");
    if (dns) lego_remove_dns_record(solver);
    return ok;
}

static bool authorize(struct acme_client *t, int solver, const char *url) {
    if (!acme_post(t, url, NULL)) return false;
    if (status_is(t, "pending") && !solve_challenge(t, solver, url)) return false;
    return status_is(t, "valid") ||
           acme_fail_with_problem(t, json_object_get(find_challenge(t), "error"));
}

/* --- the order ------------------------------------------------------------------------------- */

/* The CSR has no subject, because a long hostname would not fit in the common name. */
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
    if (n > 0) base64_append(out, der, (size_t) n, BASE64_JOSE);
    OPENSSL_free(der);
    X509_EXTENSION_free(e);
    sk_X509_EXTENSION_pop_free(all, X509_EXTENSION_free);
    return n > 0 && !buf_error(out);
}

static bool finalize(struct acme_client *t, const char *order_url, const char *key) {
    struct buf request;
    buf_init(&request, ACME_REQUEST_MAX);
    bool ok = write_signing_request(key, t->order->host, &request) || acme_fail(t, "out of memory");
    ok = ok && poll_until_status_changes(t, order_url, "pending");
    t->persistent = true; /* from here on, giving up wastes a certificate of the CA's rate limit */
    ok = ok && post_status_change(t, acme_text(t->json, "finalize"),
                                  json_pack("{ss}", "csr", request.data), order_url, "ready");
    buf_fini(&request);
    if (ok && status_is(t, "processing"))
        ok = poll_until_status_changes(t, order_url, "processing");
    return ok &&
           (status_is(t, "valid") || acme_fail_with_problem(t, json_object_get(t->json, "error")));
}

static bool post_order(struct acme_client *t, const json_t *directory, const char *replaces) {
    return acme_post(t, acme_text(directory, "newOrder"),
                     json_pack("{s[{ssss}]ss*}", "identifiers", "type", "dns", "value",
                               t->order->host, "replaces", replaces));
}

/* `replaces` exempts a renewal from rate limits. The server rejects it if an interrupted order has used it. */
static bool create_order(struct acme_client *t, const json_t *directory) {
    if (*t->order->current_id && acme_text(directory, "renewalInfo")) {
        if (post_order(t, directory, t->order->current_id)) return true;
        if (t->retry_after_s || !t->status) return false;
    }
    return post_order(t, directory, NULL);
}

static bool order_certificate(struct acme_client *t, const json_t *directory, int solver,
                              const char *key, char ret[static ROUTE_PEM_MAX]) {
    char order_url[ACME_URL_MAX];
    if (!set_up_account(t, directory) || !create_order(t, directory)) return false;
    memcpy(order_url, t->location, sizeof order_url);
    json_auto_t *one = json_incref(json_array_get(json_object_get(t->json, "authorizations"), 0));
    bool ok = (!one || authorize(t, solver, json_string_value(one))) &&
              finalize(t, order_url, key) && acme_post(t, acme_text(t->json, "certificate"), NULL);
    if (!ok || snprintf(ret, ROUTE_PEM_MAX, "%s\n%s", buf_str(&t->body), key) < ROUTE_PEM_MAX)
        return ok;
    return acme_fail(t, "the ACME server's certificates have more than %d KiB",
                     ROUTE_PEM_MAX >> 10);
}

/* --- renewal information --------------------------------------------------------------------- */

/* Returns Unix seconds, or 0. */
static int64_t parse_rfc3339(const char *text) {
    int64_t ms;
    return timestamp_parse_ms(text, &ms) == 0 ? ms / 1000 : 0;
}

static bool fetch_renewal_window(struct acme_client *t, const json_t *directory,
                                 struct acme_result *ret) {
    const char *base = acme_text(directory, "renewalInfo");
    if (!base || !*t->order->current_id) return true;
    auto_free char *url =
        mem_printf("%s%s%s", base, str_ends(base, "/") ? "" : "/", t->order->current_id);
    if (!acme_get_with_retries(t, url)) return false;
    const json_t *window = json_object_get(t->json, "suggestedWindow");
    ret->window_start_s = parse_rfc3339(acme_text(window, "start"));
    ret->window_end_s = parse_rfc3339(acme_text(window, "end"));
    return true;
}

void acme_get_cert_or_renewal_info(const struct acme_order *order, int solver,
                                   struct acme_result *ret) {
    struct acme_client t;
    struct err err = {0};
    char *key = NULL;
    bool ok = acme_client_init(&t, order, ret->refusal) && acme_get_with_retries(&t, order->server);
    json_auto_t *directory = json_incref(t.json);
    if (ok && order->renewal_info)
        ok = fetch_renewal_window(&t, directory, ret);
    else if (ok)
        ok = cert_new_key(&key, &err) == 0 ? order_certificate(&t, directory, solver, key, ret->pem)
                                           : acme_fail(&t, "%s", err.text);
    if (ok) *ret->refusal = 0; /* the error of a request that was retried */
    if (ok || t.status >= 400) ret->retry_after_s = t.retry_after_s;
    cert_wipe_and_free_key(key);
    acme_client_fini(&t);
}
