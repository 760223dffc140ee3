// SPDX-License-Identifier: Apache-2.0
/* Protocol between the scheduler and its `orlop-fetch acme` helper, which must be of the same build.
 * Descriptor 3 is a SOCK_SEQPACKET socket that carries one order and one result. Keys are passed only over this
 * socket, never in arguments or the environment. */
#ifndef ORLOP_PROTO_IPC_ACME_H
#define ORLOP_PROTO_IPC_ACME_H

#include "proto/validate/route.h"

enum {
    ACME_URL_MAX = 1024, /* sizes include the NUL */
    ACME_ROOT_MAX = 16 << 10,
    ACME_EMAIL_MAX = 256,
    ACME_KEY_MAX = 512,
    ACME_REFUSAL_MAX = 600,
    ACME_ORDER_MS = 180000, /* timeout of the whole order */
};

struct acme_order {
    char server[ACME_URL_MAX], root[ACME_ROOT_MAX], email[ACME_EMAIL_MAX];
    char account_key[ACME_KEY_MAX];
    char host[ROUTE_HOST_MAX + 1];
};

struct acme_result {
    char pem[ROUTE_PEM_MAX];        /* on success: certificate chain and key */
    char refusal[ACME_REFUSAL_MAX]; /* on failure: the reason */
};

#endif
