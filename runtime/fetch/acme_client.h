// SPDX-License-Identifier: Apache-2.0
/* Signed requests to an ACME server: HTTPS only, no redirects, 64 KiB and 30 s per response. Single-threaded.
 * Connection failures and the statuses 408, 429 and 5xx are retried with back-off, never before Retry-After. */
#ifndef ORLOP_RUNTIME_FETCH_ACME_CLIENT_H
#define ORLOP_RUNTIME_FETCH_ACME_CLIENT_H

#include <jansson.h>

#include "proto/base/buf.h"
#include "proto/ipc/acme.h"

struct acme_client {
    const struct acme_order *order;
    char *refusal; /* ACME_REFUSAL_MAX bytes: why a function here has returned false */
    void *curl;
    char nonce_url[ACME_URL_MAX], nonce[ACME_URL_MAX];
    char account[ACME_URL_MAX]; /* account URL; while "", requests carry the public key */
    int64_t deadline_ms;        /* monotonic; no retry starts later */
    bool persistent;            /* retry until the deadline, instead of a few times */

    /* The last response. */
    long status;            /* 0: there was none */
    bool transient;         /* a retry may succeed */
    bool repeated;          /* the server may have received the request more than once */
    uint32_t retry_after_s; /* 0: none */
    struct buf body;
    json_t *json; /* NULL if the body is not JSON */
    char location[ACME_URL_MAX];
};

bool acme_client_init(struct acme_client *t, const struct acme_order *order, char *refusal);
void acme_client_fini(struct acme_client *t);

/* These return true for a 2xx status. URL may point into the last response; NULL is reported as an error. */
bool acme_get_with_retries(struct acme_client *t, const char *url);
/* Takes ownership of PAYLOAD. NULL sends a POST-as-GET. */
bool acme_post(struct acme_client *t, const char *url, json_t *payload);

/* The externalAccountBinding for a request to the newAccount URL (RFC 8555, 7.3.4), or NULL. */
json_t *acme_account_binding(const struct acme_client *t, const char *url);
/* Whether the last response is an ACME error of TYPE, such as "badNonce". */
bool acme_error_is(const struct acme_client *t, const char *type);

/* Both record an error and return false. PROBLEM is an RFC 7807 object, or NULL. */
bool acme_fail(struct acme_client *t, const char *fmt, ...) printf_like(2, 3);
bool acme_fail_with_problem(struct acme_client *t, const json_t *problem);

/* The string at KEY, or NULL. */
static inline const char *acme_text(const json_t *object, const char *key) {
    return json_string_value(json_object_get(object, key));
}

#endif
