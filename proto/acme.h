// SPDX-License-Identifier: Apache-2.0
/* proto/acme.h - what the scheduler and its `orlop-fetch acme` say to each other.
 *
 * Way      descriptor 3 is a SOCK_SEQPACKET socket: one order, one result. Both are of one build.
 * Secrets  keys go this way alone: no argument, no environment.
 */
#ifndef ORLOP_PROTO_ACME_H
#define ORLOP_PROTO_ACME_H

#include "route.h"

enum {
    ACME_CONTROL = 3,
    ACME_URL_MAX = 1024, /* these with their NUL */
    ACME_ROOT_MAX = 16 << 10,
    ACME_EMAIL_MAX = 256,
    ACME_KEY_MAX = 512,
    ACME_REFUSAL_MAX = 600,
    ACME_ORDER_MS = 180000, /* for all of it */
};

struct acme_order {
    char server[ACME_URL_MAX], root[ACME_ROOT_MAX], email[ACME_EMAIL_MAX];
    char account_key[ACME_KEY_MAX];
    char host[ROUTE_HOST_MAX + 1];
};

struct acme_result {
    char pem[ROUTE_PEM_MAX];        /* the certificates and their key, or ... */
    char refusal[ACME_REFUSAL_MAX]; /* ... why not */
};

#endif
