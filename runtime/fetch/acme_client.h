// SPDX-License-Identifier: Apache-2.0
/* Signed requests to an ACME server: HTTPS only, no redirects, 64 KiB and 30 s per response. Single-threaded. */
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

    /* The last response. */
    long status;
    struct buf body;
    json_t *json; /* NULL if the body is not JSON */
    char location[ACME_URL_MAX];
};

bool acme_open(struct acme_client *t, const struct acme_order *order, char *refusal);
void acme_close(struct acme_client *t);

/* These return true for a 2xx status. URL may point into the last response; NULL is reported as an error. */
bool acme_fetch(struct acme_client *t, const char *url);
/* Takes ownership of PAYLOAD. NULL sends a POST-as-GET. */
bool acme_post(struct acme_client *t, const char *url, json_t *payload);

/* Both record an error and return false. PROBLEM is an RFC 7807 object, or NULL. */
bool acme_fail(struct acme_client *t, const char *fmt, ...) printf_like(2, 3);
bool acme_refused(struct acme_client *t, const json_t *problem);

/* The string at KEY, or NULL. */
static inline const char *acme_text(const json_t *object, const char *key) {
    return json_string_value(json_object_get(object, key));
}

#endif
