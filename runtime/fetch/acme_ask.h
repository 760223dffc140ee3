// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/acme_ask.h - signed requests to an ACME server: https alone, no redirects.
 *
 * Thread   one.
 * Limits   64 KiB and 30 s an answer.
 */
#ifndef ORLOP_FETCH_ACME_ASK_H
#define ORLOP_FETCH_ACME_ASK_H

#include <jansson.h>

#include "proto/acme.h"
#include "runtime/base/buf.h"

struct acme_talk {
    const struct acme_order *order;
    char *refusal; /* ACME_REFUSAL_MAX bytes: why a function here has returned false */
    void *curl;
    char nonce_url[ACME_URL_MAX], nonce[ACME_URL_MAX];
    char account[ACME_URL_MAX]; /* "": it is not known yet, and requests name its key */

    /* The last answer. */
    long status;
    struct buf body;
    json_t *json; /* NULL: it is none */
    char location[ACME_URL_MAX];
};

bool acme_open(struct acme_talk *t, const struct acme_order *order, char *refusal);
void acme_close(struct acme_talk *t);

/* These are true for a 2xx. URL may be NULL, as when an answer lacks it, and may be of the last answer. */
bool acme_fetch(struct acme_talk *t, const char *url);
/* TAKES PAYLOAD; NULL: it only asks. */
bool acme_post(struct acme_talk *t, const char *url, json_t *payload);

/* Both return false. PROBLEM: as RFC 7807 has it; may be NULL. */
bool acme_fail(struct acme_talk *t, const char *fmt, ...) printf_like(2, 3);
bool acme_refused(struct acme_talk *t, const json_t *problem);

/* The text at KEY; NULL: there is none. */
static inline const char *acme_text(const json_t *object, const char *key) {
    return json_string_value(json_object_get(object, key));
}

#endif
