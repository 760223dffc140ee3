// SPDX-License-Identifier: Apache-2.0
/* Protocol between the scheduler and its `orlop-fetch acme` helper, which must be of the same build.
 * Descriptor 3 is a SOCK_SEQPACKET socket that carries one order and its result. For an HTTP challenge the helper first
 * sends a result with only the token, and the scheduler responds with one byte once the proxies serve that token.
 * Keys are passed only over this socket, never in arguments or the environment. */
#ifndef ORLOP_PROTO_IPC_ACME_H
#define ORLOP_PROTO_IPC_ACME_H

#include "proto/identity/route_cert.h"
#include "proto/validate/route.h"

enum {
    ACME_URL_MAX = 1024, /* sizes include the NUL */
    ACME_ROOT_MAX = 16 << 10,
    ACME_EMAIL_MAX = 256,
    ACME_KEY_MAX = 512,
    ACME_NAME_MAX = 256,
    ACME_TOKEN_MAX = 129,
    ACME_CREDENTIALS_MAX = 8 << 10,
    ACME_REFUSAL_MAX = 600,
    ACME_RETRY_AFTER_MAX_S = 7 * 86400, /* the longest rate limit window of Let's Encrypt */
    ACME_ORDER_MS = 10 * 60000,         /* timeout of an order */
    ACME_PROPAGATION_MS = 30 * 60000,   /* additional time for a DNS record to become visible */
};

struct acme_dns {
    char provider[ACME_NAME_MAX]; /* "": use the HTTP challenge */
    char resolver[ACME_NAME_MAX];
    char credentials[ACME_CREDENTIALS_MAX]; /* lines of NAME=VALUE */
};

struct acme_order {
    bool renewal_info; /* only fetch the renewal window of CURRENT_ID */
    char server[ACME_URL_MAX], root[ACME_ROOT_MAX], email[ACME_EMAIL_MAX];
    char account_key[ACME_KEY_MAX];
    char eab_id[ACME_NAME_MAX]; /* "": no external account binding */
    uint8_t eab_key[ACME_KEY_MAX];
    size_t eab_key_len;
    char host[ROUTE_HOST_MAX + 1];
    char current_id[ROUTE_CERT_ID_MAX]; /* of the certificate to replace, or "" */
    struct acme_dns dns;
};

struct acme_result {
    char token[ACME_TOKEN_MAX];           /* of an HTTP challenge; the order continues */
    char pem[ROUTE_PEM_MAX];              /* on success: certificate chain and key */
    int64_t window_start_s, window_end_s; /* renewal information; 0: the server has none */
    char refusal[ACME_REFUSAL_MAX];       /* on failure: the reason */
    uint32_t retry_after_s;               /* of the last response; 0: none */
};

static inline int64_t acme_timeout_ms(const struct acme_order *order) {
    return ACME_ORDER_MS + (*order->dns.provider ? ACME_PROPAGATION_MS : 0);
}

/* A challenge token is base64url (RFC 8555, 8.3). */
static inline bool acme_is_token(const char *text) {
    size_t n = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");
    return n && n < ACME_TOKEN_MAX && !text[n];
}

#endif
